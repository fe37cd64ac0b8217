// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds a node's probes, starts and promotions back until its SBD guards it, and the members of its ring know so (rule F4). A migration
//! waits for the same of its target, where it runs the resource before that node's controller is asked.

use crate::core::context::Operations;
use crate::core::timer::ADMISSION_TIMEOUT;
use messages::core::Service;
use messages::execd::{Agent, OpResult};
use messages::fencer::{Command, Reply, Request};
use model::{ExecStatus, Flaw, Instant, OcfCode, flaw};
use xml::Element;

/// The requests in a row that may fail before the node gives way to others. A stall of Corosync outlasts fewer.
const FAILURES_MAX: u32 = 3;

/// An action of the DC that has not begun.
#[derive(Clone, Debug)]
struct Held {
    op: OpResult,
    agent: Agent,
    action: Element,
}

/// The node that an operation brings a resource to.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Host {
    Local,
    Target(String),
}

/// An open request to the fencer.
#[derive(Clone, Debug)]
struct Asked {
    host: Host,
    ring: u64,
    call: i32,
    deadline: Instant,
    held: Vec<Held>,
}

#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Admission {
    /// At most one for each host.
    open: Vec<Asked>,
    /// The ring in which this node is admitted.
    granted_in: Option<u64>,
    was_granted: bool,
    /// This node's requests that have failed since it was last admitted.
    failures: u32,
}

impl Admission {
    pub fn deadline(&self) -> Option<Instant> {
        self.open.iter().map(|asked| asked.deadline).min()
    }
}

impl Operations<'_> {
    /// Whether the other nodes may count on an announcement from before this controller's start.
    pub(super) fn may_be_misjudged(&self) -> bool {
        self.view.config.have_watchdog
            && self.view.options.watchdog_timeout.is_some()
            && !self.executor.site.is_remote()
            && !self.executor.admission.was_granted
    }

    /// Returns the node whose admission an operation has to wait for. That of a target is not kept, since its daemons can restart within a ring.
    fn unadmitted_host(&self, op: &OpResult) -> Option<Host> {
        // Without quorum, SBD guards nothing. What may start then is declared to need no fencing.
        if !self.view.config.have_watchdog
            || self.executor.site.is_remote()
            || !self.view.peers.is_quorate()
            || self.view.options.is_disarmed
            || flaw::has(Flaw::StartsUnadmitted)
        {
            return None;
        }
        match op.action.as_str() {
            "migrate_to" => op.parameters.get("CRM_meta_migrate_target").cloned().map(Host::Target),
            "start" | "promote" | "monitor" if op.interval.is_zero() => {
                (self.executor.admission.granted_in != Some(self.view.ring)).then_some(Host::Local)
            }
            _ => None,
        }
    }

    /// Returns whether the operation has to wait. It then runs or is refused later.
    pub(super) fn hold_for_admission(&mut self, op: &OpResult, agent: &Agent, action: &Element) -> bool {
        self.refuse_held("A later action has overtaken it", |asked| {
            asked.held.iter().any(|earlier| earlier.op.resource == op.resource)
        });
        let Some(host) = self.unadmitted_host(op) else { return false };
        let new = Held { op: op.clone(), agent: agent.clone(), action: action.clone() };
        if let Some(asked) = self.executor.admission.open.iter_mut().find(|asked| asked.host == host) {
            asked.held.push(new);
        } else {
            let (call, deadline) = (self.io.next_call(), self.io.now.instant + ADMISSION_TIMEOUT);
            let asked = Asked { host, ring: self.view.ring, call, deadline, held: vec![new] };
            self.ask(&asked);
            self.executor.admission.open.push(asked);
        }
        true
    }

    /// Repeats the open requests to a fencer that has been respawned.
    pub fn ask_for_admission(&mut self) {
        self.executor.admission.open.clone().iter().for_each(|asked| self.ask(asked));
    }

    fn ask(&mut self, &Asked { ref host, ring, call, .. }: &Asked) {
        let request = match host {
            Host::Local => Request::Admit { ring },
            Host::Target(node) => Request::AwaitAdmission { node: node.clone() },
        };
        if self.fencer.is_connected() {
            self.io.call_numbered(Service::Fenced, call, false, Command::new(request, call, 0, 0).to_xml());
        }
    }

    /// Returns whether the fencer's reply is that to an open request.
    pub fn admission_answered(&mut self, reply: &Reply) -> bool {
        let is_answered = |asked: &Asked| asked.call == reply.call_id;
        if !reply.result.is_ok() {
            return self.fail_requests(is_answered);
        }
        let admission = &mut self.executor.admission;
        let Some(asked) = admission.open.extract_if(.., |asked| is_answered(asked)).next() else {
            return false;
        };
        if asked.host == Host::Local {
            (admission.granted_in, admission.was_granted, admission.failures) = (Some(asked.ring), true, 0);
        }
        for Held { op, agent, action } in asked.held {
            self.run_admitted(op, agent, &action);
        }
        true
    }

    /// Ends what the last input has outdated. A new DC knows nothing of the held actions, and may plan them elsewhere.
    /// Returns whether any was refused.
    pub fn review_admission(&mut self) -> bool {
        if self.view.options.is_disarmed {
            self.executor.admission.granted_in = None;
        }
        let (ring, is_quorate, now) = (self.view.ring, self.view.peers.is_quorate(), self.io.now.instant);
        let is_idle = !self.view.state.allows_operations();
        self.refuse_held("The membership has changed", |asked| asked.ring != ring || !is_quorate)
            | self.refuse_held("Controller cannot attempt actions at this time", |_| is_idle)
            | self.fail_requests(|asked| asked.deadline <= now)
    }

    /// Ends the selected requests, and returns whether there was any. A node whose fencer cannot run would block its resources for ever.
    /// So in the end its probes run, which bring nothing here, and its starts and promotions fail, which moves them elsewhere.
    fn fail_requests(&mut self, selects: impl Fn(&Asked) -> bool) -> bool {
        const REASON: &str = "The fencer has not announced the state of SBD";
        let Admission { open, failures, .. } = &mut self.executor.admission;
        let is_own = |asked: &Asked| asked.host == Host::Local && selects(asked);
        *failures = failures.saturating_add(open.iter().any(is_own).into());
        let hopeless = open.extract_if(.., |asked| *failures >= FAILURES_MAX && is_own(asked)).next();
        let was_hopeless = hopeless.is_some();
        for Held { mut op, agent, action } in hopeless.into_iter().flat_map(|asked| asked.held) {
            if op.action == "monitor" {
                self.run_admitted(op, agent, &action);
            } else {
                self.synthesize(&mut op, ExecStatus::Done, OcfCode::UNKNOWN_ERROR, REASON);
                self.report(&agent, op);
            }
        }
        self.refuse_held(REASON, selects) || was_hopeless
    }

    /// Ends the selected requests, and returns whether there was any.
    fn refuse_held(&mut self, reason: &str, selects: impl Fn(&Asked) -> bool) -> bool {
        let ended = Vec::from_iter(self.executor.admission.open.extract_if(.., |asked| selects(asked)));
        let was_any = !ended.is_empty();
        ended
            .into_iter()
            .flat_map(|asked| asked.held)
            .for_each(|held| self.refuse_operation(held.op, reason));
        was_any
    }
}
