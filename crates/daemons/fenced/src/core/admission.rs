// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds requests back until the configuration is current, and until the CIB manager has checked the client's ACLs.
//!
//! An outdated device may power off another machine, and an outdated list of devices may skip an unfencing. So a
//! request that the scheduler has planned needs a configuration at least as new as the plan's, on the owner and on
//! every peer. Any other request waits for the changes that this fencer knows of.

use super::cib::Link;
use super::io::{Io, ReplyTo};
use super::nodes::Nodes;
use super::timers::Timer;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, QueryReply, Request, is_fencing_action, options};
use model::ExecStatus;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time that a request waits for the CIB manager. Well below the default `fencing-timeout`, which leaves time for
/// other peers.
const CIB_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits the requests of ordinary users that wait.
const WAITING_MAX: usize = 1000;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Awaits {
    Configuration,
    /// The reply to this call of the CIB manager.
    AclCheck(i32),
}

/// A request with its sender.
#[derive(Clone, Debug)]
pub(super) struct Incoming {
    pub reply_to: ReplyTo,
    pub command: Command,
    /// The user whose ACLs apply; `None` for peers and privileged clients.
    pub user: Option<String>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Admission {
    /// By the numbers of their timers, which is the order of their arrival.
    waiting: BTreeMap<u64, (Incoming, Awaits)>,
    /// `enable-acl` is assumed until the configuration has been read.
    acls_are_disabled: bool,
}

impl Admission {
    pub fn configure(&mut self, acls_are_enabled: bool) {
        self.acls_are_disabled = !acls_are_enabled;
    }

    pub fn validate(&self, io: &Io) -> Result<(), String> {
        match self.waiting.keys().find(|number| !io.timers.is_set(&Timer::Admission(**number))) {
            Some(number) => Err(format!("request {number} waits for the CIB manager without a timeout")),
            None => Ok(()),
        }
    }
}

/// Decides on requests. Each method returns the request that may proceed now.
pub(super) struct Gate<'a> {
    pub admission: &'a mut Admission,
    pub cib: &'a mut Link,
    pub io: &'a mut Io,
    pub nodes: &'a Nodes,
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

impl Gate<'_> {
    pub fn admit_client(&mut self, request: Incoming) -> Option<Incoming> {
        let command = &request.command;
        let is_restricted = request.user.is_some() && affected_node(command).is_some();
        let fences =
            matches!(command.request, Request::Fence(_)) && command.options & options::MANUAL_ACK == 0;
        if is_restricted && self.admission.waiting.len() >= WAITING_MAX {
            let reason =
                format!("More than {WAITING_MAX} requests wait for the CIB manager: try again later");
            self.io.reply(&request.reply_to, command, ActionResult::not_done(ExecStatus::Error, reason));
            return None;
        }
        if is_restricted || fences { self.admit(request) } else { Some(request) }
    }

    /// Handles a request that depends on the configuration.
    pub fn admit(&mut self, request: Incoming) -> Option<Incoming> {
        let number = self.io.next_number();
        self.io.set_timer(Timer::Admission(number), CIB_TIMEOUT);
        if self.cib.is_current(request.command.planned_with) {
            return self.check_acls(number, request);
        }
        self.admission.waiting.insert(number, (request, Awaits::Configuration));
        self.cib.read_now(self.io);
        None
    }

    /// Continues the requests for which the configuration has become current, up to the first that may proceed.
    pub fn next_ready(&mut self) -> Option<Incoming> {
        loop {
            let (&number, _) = self.admission.waiting.iter().find(|(_, (request, awaits))| {
                *awaits == Awaits::Configuration && self.cib.is_current(request.command.planned_with)
            })?;
            let (request, _) = self.admission.waiting.remove(&number)?;
            if let Some(request) = self.check_acls(number, request) {
                return Some(request);
            }
        }
    }

    /// Fencing needs the right to record it: the CIB manager tries that change as the user, without making it.
    fn check_acls(&mut self, number: u64, request: Incoming) -> Option<Incoming> {
        let restricted = request.user.as_deref().filter(|_| !self.admission.acls_are_disabled);
        let Some((user, node)) = restricted.zip(affected_node(&request.command)) else {
            self.io.timers.clear(&Timer::Admission(number));
            return Some(request);
        };
        let by_number = request.command.options & options::TARGET_IS_NODE_ID != 0;
        let id = self.nodes.id_of(if by_number { self.nodes.name_of(node) } else { node.to_owned() });
        let state = node_state::new(id).with_attr("node_fenced", self.io.now.wall.secs);
        let call = self.cib.try_status_change(self.io, self.nodes.local_name(), user, state);
        self.admission.waiting.insert(number, (request, Awaits::AclCheck(call)));
        None
    }

    /// Handles a reply of the CIB manager, if it is to an ACL check.
    pub fn acls_checked(&mut self, call: i32, result: Result<(), String>) -> Option<Incoming> {
        let waiting = &mut self.admission.waiting;
        let (&number, _) = waiting.iter().find(|(_, (_, awaits))| *awaits == Awaits::AclCheck(call))?;
        let (request, _) = waiting.remove(&number)?;
        self.io.timers.clear(&Timer::Admission(number));
        if let Err(problem) = result {
            self.deny(&request, &problem);
            return None;
        }
        Some(request)
    }

    fn deny(&mut self, waiting: &Incoming, problem: &str) {
        let (user, node) = (waiting.user.as_deref(), affected_node(&waiting.command));
        let reason = format!(
            "User {} needs write access to the node_state of {} ({problem})",
            user.unwrap_or_default(),
            node.filter(|node| *node != "*").unwrap_or("all nodes")
        );
        self.io.log(Level::Warning, format!("Rejecting request {}: {reason}", waiting.command.request.op()));
        self.io.reply(&waiting.reply_to, &waiting.command, ActionResult::not_permitted(reason));
    }

    pub fn timed_out(&mut self, number: u64) -> Option<Incoming> {
        let (waiting, _) = self.admission.waiting.remove(&number)?;
        // The unread change may be the one that enables ACLs.
        if waiting.user.is_some() {
            self.deny(&waiting, "the CIB manager does not answer");
            return None;
        }
        // Without a plan, no configuration is known to be too old, and the node may have to be fenced just now.
        let Some(planned) = waiting.command.planned_with else { return Some(waiting) };
        let reason =
            format!("The fencer on {} has not received configuration {planned}", self.nodes.local_name());
        self.io.log(Level::Warning, format!("Refusing request {}: {reason}", waiting.command.request.op()));
        let Incoming { reply_to, command, .. } = waiting;
        match &command.request {
            Request::Query { target, action } if action.as_deref().is_some_and(is_fencing_action) => {
                let (remote_op, target) = (command.remote_op.clone(), target.clone());
                let reply = QueryReply { remote_op, target, devices: Vec::new() };
                self.io.answer(&reply_to, &command, reply.to_xml(&command));
            }
            // An empty reply would claim that no device here has to unfence the target. A relay is passed to the next
            // peer.
            Request::Query { .. } | Request::Relay(_) => {}
            _ => self.io.reply(&reply_to, &command, ActionResult::not_done(ExecStatus::Error, reason)),
        }
        None
    }
}
