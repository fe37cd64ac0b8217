// SPDX-License-Identifier: GPL-2.0-or-later
//! Relations between pacemakerd's fields that hold after every input.

use super::child::{Child, Process};
use super::{CHECKS_MAX, Pacemakerd, PendingEffect, Phase, Purpose};
use model::{Flaw, flaw};

impl Pacemakerd {
    pub(super) fn check_state(&self) -> Result<(), String> {
        let is_check =
            |asked: &&PendingEffect| matches!(asked, PendingEffect::Check { purpose: Purpose::Check, .. });
        let checks = self.asked.values().filter(is_check).count();
        if checks != usize::from(self.is_checking) {
            return Err(format!("{checks} liveness checks are pending (is_checking: {})", self.is_checking));
        }
        let phase = self.phase;
        let is_any_running = self.children.iter().any(|child| child.process != Process::None);
        let is_consistent = match phase {
            Phase::Waiting => !is_any_running,
            Phase::Held { .. } => self.waits_for_sbd,
            Phase::Running => self.next_check.is_some() && !self.is_fatal,
            Phase::Stopping { .. } => self.next_check.is_some() && is_any_running,
            Phase::Settling { .. } | Phase::ReportingShutdown { .. } => self.waits_for_sbd,
            Phase::Looking | Phase::Stopped => true,
        };
        if !is_consistent {
            return Err(format!("phase {phase:?} contradicts the state: {self:?}"));
        }
        self.children.iter().enumerate().try_for_each(|(index, child)| self.check_child(index, child))
    }

    fn check_child(&self, index: usize, child: &Child) -> Result<(), String> {
        let name = child.service.program();
        // Otherwise its exit would go unnoticed. The mutant that ignores exits is left for the simulator's liveness
        // checks to find.
        if let Process::Starting { by } | Process::Running { by: Some(by), .. } = child.process
            && self.asked.get(&by) != Some(&PendingEffect::Start { child: index })
            && !flaw::has(Flaw::NoRespawn)
        {
            return Err(format!("no effect reports the exit of {name}"));
        }
        if child.checks_failed >= CHECKS_MAX {
            return Err(format!("{name} has failed {} checks, and was not killed", child.checks_failed));
        }
        if child.is_stopping && matches!(self.phase, Phase::Looking | Phase::Held { .. } | Phase::Running) {
            return Err(format!("{name} was asked to stop in phase {:?}", self.phase));
        }
        Ok(())
    }
}
