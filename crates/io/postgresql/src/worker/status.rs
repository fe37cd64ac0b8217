// SPDX-License-Identifier: GPL-2.0-or-later
//! The status that the worker sends to a waiting action.

use crate::channel::Status;
use replication::{Names, Outcome, Report, Reports, State, View, forecast, without_primary};

/// `reports` include the member's own, which is `report`.
pub fn of(view: &View, reports: &Reports, report: Report, is_server_working: bool) -> Status {
    let is_source_starting = matches!(forecast(&view.node, reports), Outcome::Behind(node)
        if reports.get(&node).is_some_and(|it| it.state == State::Starting));
    let objection = match view.peers.iter().find(|(_, it)| it.primary().is_some()) {
        _ if report.state == State::Crashed => None,
        Some((node, _)) => Some(format!("{node} is still the primary")),
        None => without_primary(&view.node, reports, &view.wanted.clone().unwrap_or_default(), &Names::new()),
    };
    let is_outdated =
        std::fs::read_link("/proc/self/exe").is_ok_and(|it| it.to_string_lossy().ends_with(" (deleted)"));
    Status { report, is_working: is_server_working || is_source_starting, objection, is_outdated }
}
