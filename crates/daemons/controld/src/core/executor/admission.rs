// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds a node's probes, starts and promotions back until its SBD guards it, and the members of its ring know so (rule F4).

use crate::core::context::Operations;
use crate::core::timer::ADMISSION_TIMEOUT;
use messages::core::Service;
use messages::execd::{Agent, OpResult};
use messages::fencer::{Command, Reply, Request};
use model::{Flaw, Instant, flaw};
use xml::Element;

/// An action of the DC that has not begun.
#[derive(Clone, Debug)]
struct Held {
    op: OpResult,
    agent: Agent,
    action: Element,
}

#[derive(Clone, Debug, Default)]
enum Stage {
    #[default]
    Unasked,
    Asked {
        ring: u64,
        call: i32,
        deadline: Instant,
        held: Vec<Held>,
    },
    Granted {
        ring: u64,
    },
}

#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Admission {
    stage: Stage,
    was_granted: bool,
}

impl Admission {
    pub fn deadline(&self) -> Option<Instant> {
        if let Stage::Asked { deadline, .. } = self.stage { Some(deadline) } else { None }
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

    /// Without quorum, SBD guards nothing. What may start then is declared to need no fencing.
    fn needs_admission(&self, op: &OpResult) -> bool {
        let is_probe = op.action == "monitor" && op.interval.is_zero();
        (is_probe || matches!(op.action.as_str(), "start" | "promote"))
            && self.view.config.have_watchdog
            && !self.executor.site.is_remote()
            && self.view.peers.is_quorate()
            && !self.view.options.is_disarmed
            && !matches!(self.executor.admission.stage, Stage::Granted { ring } if ring == self.view.ring)
            && !flaw::has(Flaw::StartsUnadmitted)
    }

    /// Returns whether the operation has to wait. It then runs or is refused later.
    pub(super) fn hold_for_admission(&mut self, op: &OpResult, agent: &Agent, action: &Element) -> bool {
        if let Stage::Asked { held, .. } = &self.executor.admission.stage
            && held.iter().any(|earlier| earlier.op.resource == op.resource)
        {
            self.refuse_held("A later action has overtaken it");
        }
        if !self.needs_admission(op) {
            return false;
        }
        let new = Held { op: op.clone(), agent: agent.clone(), action: action.clone() };
        if let Stage::Asked { held, .. } = &mut self.executor.admission.stage {
            held.push(new);
        } else {
            let (call, deadline) = (self.io.next_call(), self.io.now.instant + ADMISSION_TIMEOUT);
            self.executor.admission.stage =
                Stage::Asked { ring: self.view.ring, call, deadline, held: vec![new] };
            self.ask_for_admission();
        }
        true
    }

    /// Sends the open request, also to a fencer that has been respawned.
    pub fn ask_for_admission(&mut self) {
        if let Stage::Asked { ring, call, .. } = self.executor.admission.stage
            && self.fencer.is_connected()
        {
            let request = Command::new(Request::Admit { ring }, call, 0, 0);
            self.io.call_numbered(Service::Fenced, call, false, request.to_xml());
        }
    }

    /// Returns whether the fencer's reply is that to the open request.
    pub fn admission_answered(&mut self, reply: &Reply) -> bool {
        let admission = &mut self.executor.admission;
        let Stage::Asked { ring, call, held, .. } = &mut admission.stage else { return false };
        if *call != reply.call_id {
            return false;
        }
        if reply.result.is_ok() {
            let held = std::mem::take(held);
            *admission = Admission { stage: Stage::Granted { ring: *ring }, was_granted: true };
            for Held { op, agent, action } in held {
                self.run_operation(&op.resource, agent, &op.action, &action);
            }
        } else {
            self.refuse_held("The fencer cannot announce the state of SBD");
        }
        true
    }

    /// Ends what the last input has outdated. A new DC knows nothing of the held actions, and may plan them elsewhere.
    /// Returns whether any was refused.
    pub fn review_admission(&mut self) -> bool {
        let view = &*self.view;
        let reason = match self.executor.admission.stage {
            Stage::Unasked => return false,
            Stage::Granted { .. } => {
                if view.options.is_disarmed {
                    self.executor.admission.stage = Stage::Unasked;
                }
                return false;
            }
            Stage::Asked { ring, .. } if ring != view.ring || !view.peers.is_quorate() => {
                "The membership has changed"
            }
            Stage::Asked { .. } if !view.state.allows_operations() => {
                "Controller cannot attempt actions at this time"
            }
            Stage::Asked { deadline, .. } if deadline <= self.io.now.instant => {
                "The fencer has not announced the state of SBD"
            }
            Stage::Asked { .. } => return false,
        };
        self.refuse_held(reason);
        true
    }

    fn refuse_held(&mut self, reason: &str) {
        if let Stage::Asked { held, .. } = std::mem::take(&mut self.executor.admission.stage) {
            held.into_iter().for_each(|Held { op, .. }| self.refuse_operation(op, reason));
        }
    }
}
