// SPDX-License-Identifier: GPL-2.0-or-later
//! Begins and ends the runs of a monitor.

use super::{Monitor, Phase};
use crate::core::context::Connections;
use messages::core::Level;
use messages::execd::{Command, Request};
use model::{ExecStatus, OcfCode};
use std::time::Duration;

/// Stands in for a missing or tiny timeout, which no reply could meet.
const POKE_TIMEOUT_MIN: Duration = Duration::from_secs(1);

impl Connections<'_> {
    /// Fails the connection if a poke has timed out; otherwise runs the monitors that may run.
    pub(in crate::core::remote) fn run_monitors(&mut self, name: &str) {
        let now = self.io.now.instant;
        let link = self.remotes.link_to(name);
        let Some(remote) = self.remotes.get_mut(name) else { return };
        let is_late =
            |monitor: &Monitor| matches!(monitor.phase, Phase::Poked { deadline, .. } if deadline <= now);
        if remote.agent.monitors.iter().any(is_late) {
            self.io.log(Level::Info, format!("Timed out waiting for remote poke response from {name}"));
            return self.connection_failed(name, ExecStatus::Timeout, "Remote executor did not respond");
        }
        let mut monitors = std::mem::take(&mut remote.agent.monitors);
        monitors.retain_mut(|monitor| {
            if !monitor.may_run(now) {
                return true;
            }
            let Some(effect) = link else {
                let text = Some("Remote connection inactive".to_owned());
                self.connection_result(&monitor.op, OcfCode::NOT_RUNNING, ExecStatus::Done, text);
                return false;
            };
            let call = self.io.next_call();
            let timeout = Duration::from_millis(monitor.op.exec.timeout_ms).max(POKE_TIMEOUT_MIN);
            monitor.phase = Phase::Poked { call, deadline: now + timeout };
            self.remotes.send_request(self.io, effect, call, Command::new(Request::Poke).to_xml());
            true
        });
        if let Some(remote) = self.remotes.get_mut(name) {
            remote.agent.monitors = monitors;
        }
    }

    /// Processes a reply if it answers a poke, and returns whether it did.
    pub(in crate::core::remote) fn poke_answered(&mut self, name: &str, answered: i32) -> bool {
        let now = self.io.now.instant;
        let Some(remote) = self.remotes.get_mut(name) else { return false };
        let monitors = &mut remote.agent.monitors;
        let awaits =
            |monitor: &Monitor| matches!(monitor.phase, Phase::Poked { call, .. } if call == answered);
        let Some(place) = monitors.iter().position(awaits) else { return false };
        let Monitor { op, has_reported, .. } = monitors.remove(place);
        let unreported = (!has_reported).then(|| op.clone());
        if !op.exec.interval.is_zero() {
            let phase = Phase::DueAt(now + Duration::from(op.exec.interval));
            monitors.push(Monitor { op, phase, has_reported: true });
        }
        if let Some(op) = unreported {
            self.connection_result(&op, OcfCode::OK, ExecStatus::Done, None);
        }
        true
    }

    /// Ends all monitors of a connection with that result.
    pub(in crate::core::remote) fn end_monitors(
        &mut self,
        name: &str,
        rc: OcfCode,
        status: ExecStatus,
        reason: Option<&str>,
    ) {
        let Some(remote) = self.remotes.get_mut(name) else { return };
        for monitor in std::mem::take(&mut remote.agent.monitors) {
            self.connection_result(&monitor.op, rc, status, reason.map(str::to_owned));
        }
    }
}
