// SPDX-License-Identifier: GPL-2.0-or-later
//! Passes a remote node's SBD state on: to the fencer as evidence, and to the scheduler as a node attribute.
//!
//! A node that announces nothing is treated as Pacemaker treats it (`crmd_remote_proxy_cb` in `controld_execd_state.c`): when a
//! program there connects to the cluster, its executor gets `fencing-watchdog-timeout` to validate, and exits if it cannot.

use crate::core::context::RemoteWatchdogs;
use crate::core::daemons::Attribute;
use messages::core::Service;
use messages::fencer::{Command, RemoteReport, Reply, Request, SbdState, WATCHDOG_ID, options};
use model::CompatLevel;
use scheduler::WATCHDOG_PROBLEM;
use std::time::Duration;
use xml::Element;

/// Time for the CIB's last changes to reach SBD through the connection. SBD resets the node unless it has seen that the
/// resources have stopped, and the DC learns of that at the same moment.
const STOP_DELAY: Duration = Duration::from_secs(1);

/// The last announcement of a connected remote node. Guests have none: they are fenced through their container.
#[derive(Clone, Copy, Debug)]
pub(super) struct Watchdog {
    state: SbdState,
    /// SBD is still starting, and the node no longer holds requests back for it.
    is_overdue: bool,
    /// The highest level that the node's SBD reads; `None` for any.
    limit: Option<CompatLevel>,
    /// The call that asks the fencer whether watchdog fencing applies to the node.
    list_call: Option<i32>,
}

impl Watchdog {
    /// Reads the executor's reply to the registration, or a later notification.
    pub fn of(message: &Element) -> Watchdog {
        Watchdog {
            state: SbdState::of(message),
            is_overdue: message.attr("overdue") == Some("true"),
            limit: CompatLevel::of_attribute(message.attr(SbdState::LIMIT_ATTRIBUTE)),
            list_call: None,
        }
    }

    /// Corrects the announcement for the cluster's level, which the remote node does not know.
    fn at(self, level: CompatLevel) -> Watchdog {
        match self.state {
            SbdState::Armed { .. } if self.limit.is_some_and(|limit| limit < level) => {
                Watchdog { state: SbdState::OldLibraries, ..self }
            }
            _ => self,
        }
    }

    /// Returns how long the connection's stop has to wait.
    pub const fn stop_delay(self) -> Duration {
        // `Stopped` is announced with the shutdown request, when an SBD with disks still waits for the resources to stop.
        let is_watching =
            matches!(self.state, SbdState::Armed { .. } | SbdState::UsesDisks | SbdState::Stopped);
        if is_watching { STOP_DELAY } else { Duration::ZERO }
    }

    /// Returns why the node should get no resources if the watchdog is its only fencing.
    fn problem(self) -> Option<&'static str> {
        match self.state {
            SbdState::Starting if !self.is_overdue => None,
            SbdState::Unannounced | SbdState::Stopped => None,
            state => state.problem(),
        }
    }
}

impl RemoteWatchdogs<'_> {
    pub(super) fn announced(&mut self, name: &str, notification: &Element) {
        let Some(remote) = self.remotes.get_mut(name).filter(|remote| remote.watchdog.is_some()) else {
            return;
        };
        let limit = remote.watchdog.and_then(|watchdog| watchdog.limit);
        remote.watchdog = Some(Watchdog { limit, ..Watchdog::of(notification) });
        if remote.agent.is_active && !remote.agent.is_taken_over() {
            self.publish(name);
        }
    }

    pub(super) fn publish(&mut self, name: &str) {
        let Some(watchdog) = self.remotes.get_mut(name).and_then(|remote| remote.watchdog) else { return };
        let watchdog = watchdog.at(self.view.compat());
        self.report(name, RemoteReport::State(watchdog.state));
        if watchdog.state != SbdState::Unannounced {
            self.attrd().set(&[match watchdog.problem() {
                Some(problem) => Attribute::set(name, WATCHDOG_PROBLEM, problem),
                None => Attribute::unset(name, WATCHDOG_PROBLEM),
            }]);
        }
    }

    /// Repeats what a restarted fencer may have missed.
    pub fn publish_all(&mut self) {
        for name in self.remotes.hosted() {
            self.publish(&name);
        }
    }

    /// Reports the end of a connection, unless another controller hosts it now.
    pub(super) fn disconnected(&mut self, name: &str, report: RemoteReport) {
        let Some(remote) = self.remotes.get_mut(name) else { return };
        if remote.watchdog.take().is_some() && !remote.agent.is_taken_over() {
            self.report(name, report);
        }
    }

    fn report(&mut self, name: &str, report: RemoteReport) {
        if self.fencer.is_connected() {
            let request = Request::RemoteWatchdog { node: name.to_owned(), report };
            self.io.call(
                Service::Fenced,
                false,
                Command::new(request, 0, options::DISCARD_REPLY, 0).to_xml(),
            );
        }
    }

    /// Begins the validation on a node that announces nothing.
    pub(super) fn check_unannounced(&mut self, name: &str) {
        if self.view.options.watchdog_timeout.is_none() || !self.fencer.is_connected() {
            return;
        }
        let call = self.io.next_call();
        let watchdog = self.remotes.get_mut(name).and_then(|remote| remote.watchdog.as_mut());
        let Some(watchdog) = watchdog.filter(|watchdog| watchdog.state == SbdState::Unannounced) else {
            return;
        };
        watchdog.list_call = Some(call);
        let list =
            Request::Execute { device: WATCHDOG_ID.to_owned(), action: "list".to_owned(), target: None };
        self.io.call_numbered(
            Service::Fenced,
            call,
            true,
            Command::new(list, call, options::SYNC, 0).to_xml(),
        );
    }

    /// Continues the validation, if this is the fencer's list of the nodes that use watchdog fencing. An empty list means all.
    pub fn targets_listed(&mut self, call: i32, message: &Element) -> Option<()> {
        let mut remotes = self.remotes.known.values();
        let remote = remotes
            .find(|remote| remote.watchdog.is_some_and(|watchdog| watchdog.list_call == Some(call)))?;
        let result = Reply::from_xml(message)?.result;
        let targets: Vec<&str> = result.output.as_deref().unwrap_or_default().split_whitespace().collect();
        if result.is_ok()
            && (targets.is_empty() || targets.iter().any(|name| name.eq_ignore_ascii_case(&remote.name)))
        {
            let link = self.remotes.link_to(&remote.name)?;
            let data = Element::new("lrmd_op")
                .with_attr("lrmd_watchdog", self.view.options.watchdog_timeout.as_ref()?);
            let check =
                Element::new("lrmd_command").with_attr("t", "lrmd").with_attr("lrmd_op", "lrmd_check");
            let call = self.io.next_call();
            self.remotes.send_request(
                self.io,
                link,
                call,
                check.with_child(Element::new("lrmd_calldata").with_child(data)),
            );
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_sbd_that_cannot_read_the_cib_is_no_evidence() {
        let reply = Element::new("lrmd_reply").with_attr(SbdState::ATTRIBUTE, "armed 5");
        let limited = Watchdog::of(&reply.clone().with_attr(SbdState::LIMIT_ATTRIBUTE, "3.20.0"));
        assert_eq!(limited.at(CompatLevel::V3_0_0).problem(), None);
        assert_eq!(limited.at(CompatLevel::V3_0_2).state, SbdState::OldLibraries);
        assert_eq!(Watchdog::of(&reply).at(CompatLevel::V3_0_2).problem(), None);
    }
}
