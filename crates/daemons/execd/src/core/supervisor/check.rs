// SPDX-License-Identifier: GPL-2.0-or-later
//! Repeats the check of a running service. It changes nothing, and therefore does not queue behind an agent, which may hang with the
//! service.

use super::Scene;
use super::health::{Finding, Health, Judgement};
use crate::core::operation::{Ended, Op, OpNumber};
use crate::core::{Effect, Try};
use messages::core::{EffectId, Level};
use messages::inspection::Answer;
use model::check::{Check, NEVER_PASSED_REASON, Supervision, Target};
use model::{ExecStatus, Instant, OcfCode};
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
enum Turn {
    Due(Instant),
    Asking { effect: EffectId, began: Instant },
}

#[derive(Debug)]
pub(super) struct Repetition {
    check: Check,
    /// The monitor whose results speak for the check. A failure replaces its successes until the check passes again.
    monitor: OpNumber,
    turn: Turn,
    health: Health,
}

impl Repetition {
    /// Begins, keeps, replaces or ends a repetition.
    pub fn update(current: Option<Repetition>, scene: &mut Scene<'_>) -> Option<Repetition> {
        let has_failed = |number| current.as_ref().and_then(|it| it.health_for(number)?.failure()).is_some();
        let wanted = scene.settings().and_then(|settings| {
            let check = settings.check.as_ref()?;
            let serving =
                scene.active_monitors().filter(|(number, op)| finds_service(op) || has_failed(*number));
            Some((serving.map(|(number, _)| number).min()?, check))
        });
        if current.as_ref().map(|it| (it.monitor, &it.check)) == wanted {
            return current;
        }
        if let Some(run) = current.and_then(|it| it.effect()) {
            scene.begin(Effect::Kill { run });
        }
        let (monitor, check) = wanted?;
        Some(Repetition {
            check: check.clone(),
            monitor,
            turn: Turn::Due(scene.now),
            health: Health::Healthy,
        })
    }

    pub fn due(&self) -> Option<Instant> {
        if let Turn::Due(at) = self.turn { Some(at) } else { None }
    }

    pub fn effect(&self) -> Option<EffectId> {
        if let Turn::Asking { effect, .. } = self.turn { Some(effect) } else { None }
    }

    pub fn health_for(&self, monitor: OpNumber) -> Option<&Health> {
        (self.monitor == monitor).then_some(&self.health)
    }

    pub fn ask_if_due(&mut self, scene: &mut Scene<'_>) {
        if self.due().is_some_and(|at| at <= scene.now) {
            let effect = scene.begin(Effect::Check(Try::of(&self.check, Duration::ZERO)));
            self.turn = Turn::Asking { effect, began: scene.now };
        }
    }

    /// Returns the monitor and its failure, if that is to be reported now.
    pub fn answered(
        &mut self,
        effect: EffectId,
        answer: Answer,
        passed: &mut Option<Target>,
        scene: &mut Scene<'_>,
    ) -> Option<(OpNumber, Ended)> {
        let began = match self.turn {
            Turn::Asking { effect: own, began } if own == effect => began,
            // The repetition that has asked was replaced.
            Turn::Asking { .. } | Turn::Due(_) => return None,
        };
        self.turn = Turn::Due(scene.now.max(began + self.check.interval));
        let finding = match answer {
            Answer::Passed => {
                if !matches!(self.health, Health::Healthy) {
                    scene.log(Level::Notice, format!("The check of {} passes again", scene.id));
                }
                *passed = Some(self.check.target.clone());
                Finding::Definite
            }
            Answer::Unknown(why) => Finding::Inconclusive(format!("the check cannot be run: {why}")),
            Answer::Failed(why) if passed.as_ref() != Some(&self.check.target) => {
                Finding::Inconclusive(format!("{NEVER_PASSED_REASON}{why}"))
            }
            Answer::Failed(why) => self.failure(&why, began, scene),
        };
        match self.health.observe(finding, scene.now) {
            Judgement::Failed(failure) => return Some((self.monitor, *failure)),
            Judgement::Withheld(Some(mark)) => {
                scene.log(Level::Warning, format!("Not recovering {} although {mark}", scene.id));
            }
            Judgement::Withheld(None) | Judgement::Clear => {}
        }
        None
    }

    fn failure(&self, why: &str, began: Instant, scene: &Scene<'_>) -> Finding {
        let is_promoted = scene.own_op(self.monitor).is_some_and(Op::is_of_promotable);
        let rc = if is_promoted { OcfCode::FAILED_PROMOTED } else { OcfCode::UNKNOWN_ERROR };
        Finding::Failure {
            result: Box::new(Ended::new(rc, ExecStatus::Done, Some(format!("Check failed: {why}")))),
            began,
            tolerated: scene.settings().map_or(0, Supervision::tolerated_checks),
            mark: format!("the check has failed: {why}"),
        }
    }
}

/// Clients see only the promoted instance of a promotable clone.
fn finds_service(monitor: &Op) -> bool {
    let is_promoted =
        matches!(monitor.last_rc(), Some(OcfCode::RUNNING_PROMOTED | OcfCode::DEGRADED_PROMOTED));
    monitor.has_found_active() && (is_promoted || !monitor.is_of_promotable())
}
