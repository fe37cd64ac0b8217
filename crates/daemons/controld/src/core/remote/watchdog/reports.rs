// SPDX-License-Identifier: GPL-2.0-or-later
//! Handles a remote node's reports.

use super::Watchdog;
use crate::core::context::RemoteWatchdogs;
use messages::core::Service;
use messages::fencer::{Command, RemoteReport, Reply, Request, SbdState, WATCHDOG_ID, options};
use model::NodeName;
use xml::Element;

impl RemoteWatchdogs<'_> {
    pub(in crate::core::remote) fn announced(&mut self, name: &str, notification: &Element) {
        let Some(remote) = self.remotes.get_mut(name).filter(|remote| remote.watchdog.is_some()) else {
            return;
        };
        let limit = remote.watchdog.and_then(|watchdog| watchdog.limit);
        remote.watchdog = Some(Watchdog { limit, ..Watchdog::of(notification) });
        if remote.agent.is_active && !remote.agent.is_taken_over() {
            self.publish(name);
        }
    }

    pub(in crate::core::remote) fn publish(&mut self, name: &str) {
        let Some(watchdog) = self.remotes.get_mut(name).and_then(|remote| remote.watchdog) else { return };
        let watchdog = watchdog.at(self.view.compat());
        self.report(name, RemoteReport::State(watchdog.state));
        if watchdog.state != SbdState::Unannounced {
            self.publish_problem(name, watchdog.problem());
        }
    }

    /// Repeats what a restarted fencer may have missed.
    pub fn publish_all(&mut self) {
        for name in self.remotes.hosted() {
            self.publish(&name);
        }
    }

    /// Reports the end of a connection, unless another controller hosts it now.
    pub(in crate::core::remote) fn disconnected(&mut self, name: &str, report: RemoteReport) {
        self.remotes.watchdog_problems.remove(name);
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
    pub(in crate::core::remote) fn check_unannounced(&mut self, name: &str) {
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
            && (targets.is_empty() || targets.iter().any(|name| NodeName::same(name, &remote.name)))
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
