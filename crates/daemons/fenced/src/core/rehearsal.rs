// SPDX-License-Identifier: GPL-2.0-or-later
//! Rehearsals: tests of whether a given node's fencer can use a device.
//!
//! The peer receives an ordinary fencing request with a read-only action, so Pacemaker's fencers answer too.

use super::Fencer;
use super::job::ReplyTo;
use super::timers::Timer;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, Fence, Request};
use model::{ExecStatus, Now};
use std::time::Duration;

/// The read-only actions.
pub(super) const READ_ONLY_ACTIONS: [&str; 3] = ["status", "monitor", "list"];
/// The timeout for requests that specify none.
const TIMEOUT_S: u32 = 60;
/// Added to the timeout for message delivery.
const SLACK: Duration = Duration::from_secs(5);

/// A request that awaits the peer's result.
#[derive(Debug)]
pub(super) struct Rehearsal {
    reply_to: ReplyTo,
    command: Command,
}

impl Fencer {
    /// Handles a client's request to test a device on `host`.
    pub(super) fn rehearse(
        &mut self,
        reply_to: ReplyTo,
        command: Command,
        host: &str,
        fence: Fence,
        now: Now,
    ) {
        let problem = if self.local.is_none() {
            Some(super::not_joined())
        } else if !READ_ONLY_ACTIONS.contains(&fence.action.as_str()) {
            let reason = format!("'{}' cannot be rehearsed (expected status, monitor or list)", fence.action);
            Some(ActionResult::bad_request(reason))
        } else if !self.is_active(host) {
            let reason = format!("There is no fencer on {host}");
            Some(ActionResult::not_done(ExecStatus::NotConnected, reason))
        } else {
            None
        };
        if let Some(problem) = problem {
            return self.reply(&reply_to, &command, problem);
        }
        let id = self.ids.next(now.wall);
        let timeout_s = if command.timeout_s == 0 { TIMEOUT_S } else { command.timeout_s };
        let mut asked = Command::new(Request::Fence(fence), command.call_id, 0, timeout_s);
        asked.client = command.client.clone();
        asked.remote_op = Some(id.clone());
        asked.origin = Some(self.local_name().to_owned());
        self.rehearsals.insert(id.clone(), Rehearsal { reply_to, command });
        self.timers.set(Timer::Rehearsal(id), now.instant, Duration::from_secs(timeout_s.into()) + SLACK);
        self.send(Some(host), asked.to_peer_xml());
    }

    /// Forwards a result to the client. Returns false if the ID is not that of a rehearsal.
    pub(super) fn rehearsed(&mut self, id: &str, result: &ActionResult) -> bool {
        let Some(Rehearsal { reply_to, command }) = self.rehearsals.remove(id) else { return false };
        self.timers.clear(&Timer::Rehearsal(id.to_owned()));
        self.reply(&reply_to, &command, result.clone());
        true
    }

    pub(super) fn rehearsal_timed_out(&mut self, id: &str) {
        self.log(Level::Notice, format!("Rehearsal {id} timed out"));
        let reason = "Peer fencer did not reply within timeout";
        self.rehearsed(id, &ActionResult::not_done(ExecStatus::Timeout, reason));
    }
}
