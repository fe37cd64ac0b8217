// SPDX-License-Identifier: GPL-2.0-or-later
//! The probes that leave no trace in the history unless they have found something: the check of a migration's target (rule L9), and
//! those of a parked node (rule P2). The end of a second copy takes the same way, and never leaves one (rule T21).

use super::agent_of;
use crate::core::context::Operations;
use messages::execd::OpResult;
use model::known_agents::ARRIVAL_META;
use model::status::shows_active;
use model::unit::END_COPY_ACTION;
use model::{ExecStatus, OcfCode};
use scheduler::LOOKOUT_META;
use xml::Element;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum QuietProbe {
    /// A record could look newer than the migration that follows, by the clock of another node.
    Arrival,
    /// A failure would get the node fenced again.
    Lookout,
}

impl QuietProbe {
    pub fn of(op: &OpResult) -> Option<QuietProbe> {
        let has = |meta: &str| op.parameters.contains_key(&format!("CRM_meta_{meta}"));
        if op.action == END_COPY_ACTION {
            Some(QuietProbe::Lookout)
        } else if op.action != "monitor" || !op.interval.is_zero() {
            None
        } else if has(ARRIVAL_META) {
            Some(QuietProbe::Arrival)
        } else {
            has(LOOKOUT_META).then_some(QuietProbe::Lookout)
        }
    }

    fn has_found_something(self, result: &OpResult) -> bool {
        match self {
            QuietProbe::Arrival => (result.status, result.rc) != (ExecStatus::Done, OcfCode::NOT_RUNNING),
            QuietProbe::Lookout => result.action == "monitor" && shows_active(result.rc, result.status),
        }
    }
}

impl Operations<'_> {
    /// Probes a resource on a parked node, or ends its second copy, unless an operation of it is in progress.
    pub(super) fn look_out(&mut self, action: &Element) {
        let Some(primitive) = action.child("primitive") else { return };
        let Some((id, agent)) = self.executor.id_of(primitive).zip(agent_of(primitive)) else { return };
        let is_busy = self.executor.ops.iter().any(|op| op.result.resource == id && !op.recurs());
        if is_busy || self.view.shutting_down || !self.executor.connected {
            return;
        }
        let probe = self.new_operation(action, &id, "monitor");
        if !probe.parameters.contains_key(&format!("CRM_meta_{END_COPY_ACTION}")) {
            self.begin(&agent, probe, None);
        } else if self.confirms_second_copy(&id) {
            self.begin(&agent, OpResult { action: END_COPY_ACTION.to_owned(), ..probe }, None);
        }
    }

    /// Handles the result of a quiet probe that has found nothing. Returns whether it is one.
    pub(super) fn ends_quietly(&mut self, result: &OpResult) -> bool {
        let probe = QuietProbe::of(result).filter(|probe| !probe.has_found_something(result));
        if probe == Some(QuietProbe::Arrival) {
            self.acknowledge(None, "tengine", result);
        } else if result.action == END_COPY_ACTION {
            self.second_copy_ended(result);
        }
        probe.is_some()
    }
}
