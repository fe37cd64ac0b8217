// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds requests back until the configuration is current, and until the CIB manager has checked the client's ACLs.
//!
//! An outdated device may power off another machine, and an outdated list of devices may skip an unfencing. So a
//! request that the scheduler has planned needs a configuration at least as new as the plan's, on the owner and on
//! every peer. Any other request waits for the changes that this fencer knows of.

use super::Fencer;
use super::job::ReplyTo;
use super::timers::Timer;
use messages::core::{ClientId, Level};
use messages::fencer::{ActionResult, Command, QueryReply, Request, is_fencing_action, options};
use model::{ExecStatus, Now};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

/// The time that a request waits for the CIB manager. Well below the default `fencing-timeout`, which leaves time for
/// other peers.
const CIB_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits the requests of ordinary users that wait.
const WAITING_MAX: usize = 1000;

#[derive(Debug, PartialEq, Eq)]
enum Awaits {
    Configuration,
    /// The reply to this call of the CIB manager.
    AclCheck(i32),
}

#[derive(Debug)]
struct Waiting {
    reply_to: ReplyTo,
    command: Command,
    /// The user whose ACLs apply; `None` for peers and privileged clients.
    user: Option<String>,
    awaits: Awaits,
}

/// Requests that wait, in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct Admission(BTreeMap<u64, Waiting>);

impl Admission {
    /// Returns the numbers of the requests, which are those of their timers.
    pub fn numbers(&self) -> impl Iterator<Item = u64> {
        self.0.keys().copied()
    }
}

/// Returns the node whose state a request changes; `*` for all.
fn affected_node(command: &Command) -> Option<&str> {
    match &command.request {
        Request::Fence(fence) => Some(&fence.target),
        // An agent that gets no target uses its own parameters, and actions beyond these three are the agent's to
        // define.
        Request::Execute { action, target, .. }
            if !super::rehearsal::READ_ONLY_ACTIONS.contains(&action.as_str()) =>
        {
            Some(target.as_deref().unwrap_or("*"))
        }
        Request::History { target, .. } if command.options & options::CLEANUP != 0 => {
            Some(target.as_deref().unwrap_or("*"))
        }
        _ => None,
    }
}

impl Fencer {
    /// Handles a client's request; `user` is `None` for a privileged client.
    pub(super) fn admit_client(
        &mut self,
        client: ClientId,
        user: Option<String>,
        command: Command,
        now: Now,
    ) {
        let is_restricted = user.is_some() && affected_node(&command).is_some();
        let fences =
            matches!(command.request, Request::Fence(_)) && command.options & options::MANUAL_ACK == 0;
        if is_restricted && self.admission.0.len() >= WAITING_MAX {
            let reason =
                format!("More than {WAITING_MAX} requests wait for the CIB manager: try again later");
            self.reply(&ReplyTo::Client(client), &command, ActionResult::not_done(ExecStatus::Error, reason));
        } else if is_restricted || fences {
            self.admit(ReplyTo::Client(client), user, command, now);
        } else {
            self.carry_out(client, user.is_none(), command, now);
        }
    }

    /// Handles a request that depends on the configuration.
    pub(super) fn admit(&mut self, reply_to: ReplyTo, user: Option<String>, command: Command, now: Now) {
        let (number, is_current) = (self.next_number(), self.cib.is_current(command.planned_with));
        let waiting = Waiting { reply_to, command, user, awaits: Awaits::Configuration };
        self.timers.set(Timer::Admission(number), now.instant, CIB_TIMEOUT);
        if is_current {
            self.check_acls(number, waiting, now);
        } else {
            self.admission.0.insert(number, waiting);
            self.read_cib_now();
        }
    }

    /// Continues the requests for which the configuration has become current.
    pub(super) fn admit_waiting(&mut self, now: Now) {
        let is_ready = |waiting: &Waiting| {
            waiting.awaits == Awaits::Configuration && self.cib.is_current(waiting.command.planned_with)
        };
        let all = std::mem::take(&mut self.admission.0);
        let (ready, others): (BTreeMap<_, _>, _) =
            all.into_iter().partition(|(_, waiting)| is_ready(waiting));
        self.admission.0 = others;
        for (number, waiting) in ready {
            self.check_acls(number, waiting, now);
        }
    }

    /// Fencing needs the right to record it: the CIB manager tries that change as the user, without making it.
    fn check_acls(&mut self, number: u64, mut waiting: Waiting, now: Now) {
        let restricted = waiting.user.as_deref().filter(|_| self.acls_are_enabled);
        let Some((user, node)) = restricted.zip(affected_node(&waiting.command)) else {
            return self.proceed(number, waiting, now);
        };
        let by_number = waiting.command.options & options::TARGET_IS_NODE_ID != 0;
        let name = if by_number { self.name_of(node) } else { node.to_owned() };
        let known = self.configured_names.iter().find(|(_, known)| known.eq_ignore_ascii_case(&name));
        let id = known.map_or(name, |(id, _)| id.to_string());
        let state = Element::new("node_state").with_attr("id", id).with_attr("node_fenced", now.wall.secs);
        waiting.awaits = Awaits::AclCheck(self.try_status_change(user, state));
        self.admission.0.insert(number, waiting);
    }

    /// Handles a reply of the CIB manager, if it is to an ACL check.
    pub(super) fn acls_checked(&mut self, call: i32, result: Result<(), String>, now: Now) {
        let found = self.admission.0.iter().find(|(_, waiting)| waiting.awaits == Awaits::AclCheck(call));
        let number = found.map(|(number, _)| *number);
        let Some((number, waiting)) = number.and_then(|number| self.admission.0.remove_entry(&number)) else {
            return;
        };
        match result {
            Ok(()) => self.proceed(number, waiting, now),
            Err(problem) => self.deny(number, &waiting, &problem),
        }
    }

    fn deny(&mut self, number: u64, waiting: &Waiting, problem: &str) {
        self.timers.clear(&Timer::Admission(number));
        let (user, node) = (waiting.user.as_deref(), affected_node(&waiting.command));
        let reason = format!(
            "User {} needs write access to the node_state of {} ({problem})",
            user.unwrap_or_default(),
            node.filter(|node| *node != "*").unwrap_or("all nodes")
        );
        self.log(Level::Warning, format!("Rejecting request {}: {reason}", waiting.command.request.op()));
        self.reply(&waiting.reply_to, &waiting.command, ActionResult::not_permitted(reason));
    }

    pub(super) fn admission_timed_out(&mut self, number: u64, now: Now) {
        let Some(waiting) = self.admission.0.remove(&number) else { return };
        // The unread change may be the one that enables ACLs.
        if waiting.user.is_some() {
            return self.deny(number, &waiting, "the CIB manager does not answer");
        }
        // Without a plan, no configuration is known to be too old, and the node may have to be fenced just now.
        let Some(planned) = waiting.command.planned_with else { return self.proceed(number, waiting, now) };
        let reason = format!("The fencer on {} has not received configuration {planned}", self.local_name());
        self.log(Level::Warning, format!("Refusing request {}: {reason}", waiting.command.request.op()));
        let Waiting { reply_to, command, .. } = waiting;
        match &command.request {
            Request::Query { target, action } if action.as_deref().is_some_and(is_fencing_action) => {
                let (remote_op, target) = (command.remote_op.clone(), target.clone());
                let reply = QueryReply { remote_op, target, devices: Vec::new() };
                self.answer(&reply_to, &command, reply.to_xml(&command));
            }
            // An empty reply would claim that no device here has to unfence the target. A relay is passed to the next
            // peer.
            Request::Query { .. } | Request::Relay(_) => {}
            _ => self.reply(&reply_to, &command, ActionResult::not_done(ExecStatus::Error, reason)),
        }
    }

    fn proceed(&mut self, number: u64, Waiting { reply_to, command, user, .. }: Waiting, now: Now) {
        self.timers.clear(&Timer::Admission(number));
        match (reply_to, command.request.clone()) {
            (ReplyTo::Client(client), _) => self.carry_out(client, user.is_none(), command, now),
            (ReplyTo::Peer(peer), Request::Relay(fence)) => self.relayed(&peer, command, fence, now),
            (peer, Request::Query { target, action }) => self.query(peer, command, target, action, now),
            (ReplyTo::Peer(_), _) => {}
        }
    }
}
