// SPDX-License-Identifier: GPL-2.0-or-later
//! The first record of a new or adopted database (rule D10).

use super::{Course, Step};
use crate::{Condition, Members, Names, Pledge, Record, Report, State, View};

/// Leaves the server as it is: a start would make the data a standby's, and a running one may stream under another manager.
pub(super) fn without_record(view: &View) -> Course {
    (State::Waiting, founding_record(view).map(Step::Store))
}

/// Returns a record with this node as the only member, if all wanted members show that no other can have newer data.
pub(super) fn founding_record(view: &View) -> Option<Record> {
    let (data, log, wanted) = (view.data.as_ref()?, view.log()?, view.wanted.as_ref()?);
    let is_copy = |report: &Report| {
        let is_prefix = report.log.as_ref().is_some_and(|it| log.contains(it.end));
        report.system == Some(data.system) && !report.was_primary && is_prefix
    };
    let yields = |report: &Report| report.members.is_none() && (report.system.is_none() || is_copy(report));
    let all_yield = wanted.iter().all(|node| *node == view.node || view.peers.get(node).is_some_and(yields));
    let timeline = log.end.timeline;
    (!data.is_standby && wanted.contains(&view.node) && all_yield).then(|| Record {
        system: data.system,
        members: Members { timeline, names: Names::from([view.node.clone()]), ..Members::default() },
        reserved: timeline,
        floor: timeline,
        pledge: Some(Pledge { timeline, candidate: view.node.clone() }),
        condition: Condition::Complete,
        held: log.end,
    })
}
