// SPDX-License-Identifier: GPL-2.0-or-later
//! Rehearsals: tests of whether a given node's fencer can use a device.
//!
//! The peer receives an ordinary fencing request with a read-only action, so Pacemaker's fencers answer too.

use super::io::{Io, ReplyTo};
use super::nodes::Nodes;
use super::timers::Timer;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, Fence, Request};
use model::ExecStatus;
use std::collections::BTreeMap;
use std::time::Duration;

/// The read-only actions.
pub(super) const READ_ONLY_ACTIONS: [&str; 3] = ["status", "monitor", "list"];
/// The timeout for requests that specify none.
const TIMEOUT_S: u32 = 60;
/// Added to the timeout for message delivery.
const SLACK: Duration = Duration::from_secs(5);

/// A request that awaits the peer's result.
#[derive(Clone, Debug)]
struct Rehearsal {
    reply_to: ReplyTo,
    command: Command,
}

/// The rehearsals in progress, by ID.
#[derive(Clone, Debug, Default)]
pub(super) struct Rehearsals(BTreeMap<String, Rehearsal>);

impl Rehearsals {
    /// Handles a client's request to test a device on `host`.
    pub(super) fn start(
        &mut self,
        io: &mut Io,
        nodes: &Nodes,
        reply_to: ReplyTo,
        command: Command,
        host: &str,
        fence: Fence,
    ) {
        let problem = if !nodes.has_joined() {
            Some(super::not_joined())
        } else if !READ_ONLY_ACTIONS.contains(&fence.action.as_str()) {
            let reason = format!("'{}' cannot be rehearsed (expected status, monitor or list)", fence.action);
            Some(ActionResult::bad_request(reason))
        } else if !nodes.is_active(host) {
            let reason = format!("There is no fencer on {host}");
            Some(ActionResult::not_done(ExecStatus::NotConnected, reason))
        } else {
            None
        };
        if let Some(problem) = problem {
            return io.reply(&reply_to, &command, problem);
        }
        let id = io.next_id();
        let timeout_s = if command.timeout_s == 0 { TIMEOUT_S } else { command.timeout_s };
        let mut asked = Command::new(Request::Fence(fence), command.call_id, 0, timeout_s);
        asked.client = command.client.clone();
        asked.remote_op = Some(id.clone());
        asked.origin = Some(nodes.local_name().to_owned());
        self.0.insert(id.clone(), Rehearsal { reply_to, command });
        io.set_timer(Timer::Rehearsal(id), Duration::from_secs(timeout_s.into()) + SLACK);
        io.send(Some(host), asked.to_peer_xml());
    }

    /// Forwards a result to the client. Returns false if the ID is not that of a rehearsal.
    pub(super) fn answered(&mut self, io: &mut Io, id: &str, result: &ActionResult) -> bool {
        let Some(Rehearsal { reply_to, command }) = self.0.remove(id) else { return false };
        io.timers.clear(&Timer::Rehearsal(id.to_owned()));
        io.reply(&reply_to, &command, result.clone());
        true
    }

    pub(super) fn timed_out(&mut self, io: &mut Io, id: &str) {
        io.log(Level::Notice, format!("Rehearsal {id} timed out"));
        let reason = "Peer fencer did not reply within timeout";
        self.answered(io, id, &ActionResult::not_done(ExecStatus::Timeout, reason));
    }
}
