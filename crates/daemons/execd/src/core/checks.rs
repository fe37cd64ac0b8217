// SPDX-License-Identifier: GPL-2.0-or-later
//! Repeats the check of a running resource, and reports one that keeps failing as a failure of its monitor (rule T19).
//!
//! A check runs for as long as a recurring monitor finds the resource active, so whatever cancels the monitors ends it too. It changes
//! nothing, and therefore does not queue behind an agent, which may hang with the service.

use super::operation::{Ended, Op, OpNumber};
use super::tolerance::Streak;
use super::watches::is_candidate;
use super::{Effect, Executor, Try};
use messages::core::{EffectId, Level, Output};
use messages::inspection::Answer;
use model::check::{Check, NEVER_PASSED_REASON, Target};
use model::{ExecStatus, Instant, Now, OcfCode};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
enum Phase {
    Due(Instant),
    Asking { effect: EffectId, began: Instant },
}

#[derive(Debug)]
struct Repetition {
    check: Check,
    /// The monitor whose results speak for the check.
    monitor: OpNumber,
    phase: Phase,
    streak: Streak,
    /// The result that replaces the monitor's successes until the check passes again.
    failure: Option<Ended>,
}

#[derive(Debug, Default)]
pub(super) struct Checks {
    by_resource: BTreeMap<String, Repetition>,
    due: BTreeSet<(Instant, String)>,
    asking: BTreeMap<EffectId, String>,
    /// The check that each resource has last passed on this node. One that never has may be a typing mistake. An entry outlives
    /// a clean-up.
    passed: BTreeMap<String, Target>,
}

impl Checks {
    pub fn next_timeout(&self) -> Option<Instant> {
        self.due.first().map(|(at, _)| *at)
    }

    pub fn note_passed(&mut self, id: &str, target: &Target) {
        if self.passed.get(id) != Some(target) {
            self.passed.insert(id.to_owned(), target.clone());
        }
    }

    pub fn forget(&mut self, id: &str) {
        self.passed.remove(id);
    }

    fn of(&self, id: &str, monitor: OpNumber) -> Option<&Repetition> {
        self.by_resource.get(id).filter(|it| it.monitor == monitor)
    }

    pub fn failure_of(&self, id: &str, monitor: OpNumber) -> Option<Ended> {
        self.of(id, monitor)?.failure.clone()
    }

    pub fn doubt_of(&self, id: &str, monitor: OpNumber) -> Option<&str> {
        self.of(id, monitor)?.streak.doubt()
    }

    pub fn check_state(&self) -> Result<(), String> {
        let is_listed = |(id, repetition): (&String, &Repetition)| match repetition.phase {
            Phase::Due(at) => self.due.contains(&(at, id.clone())),
            Phase::Asking { effect, .. } => self.asking.get(&effect) == Some(id),
        };
        let is_sound = self.due.len() + self.asking.len() == self.by_resource.len()
            && self.by_resource.iter().all(is_listed);
        if is_sound { Ok(()) } else { Err("a check is neither due nor running, or is both".to_owned()) }
    }
}

/// Clients see only the promoted instance of a promotable clone.
fn finds_service(monitor: &Op) -> bool {
    let is_promoted =
        matches!(monitor.last_rc(), Some(OcfCode::RUNNING_PROMOTED | OcfCode::DEGRADED_PROMOTED));
    monitor.has_found_active() && (is_promoted || !monitor.is_of_promotable())
}

impl Executor {
    fn wanted_check(&self, id: &str) -> Option<(OpNumber, &Check)> {
        let check = self.watches.supervision(id)?.check.as_ref()?;
        let monitors = self
            .resources
            .get(id)?
            .recurring
            .iter()
            .filter_map(|number| Some((*number, self.ops.get(number)?)));
        let serves = |(number, op): &(OpNumber, &Op)| {
            is_candidate(op)
                && (finds_service(op) || self.checks.of(id, *number).is_some_and(|it| it.failure.is_some()))
        };
        monitors.filter(serves).min_by_key(|(number, _)| *number).map(|(number, _)| (number, check))
    }

    /// Begins, replaces or ends the repetition of a resource's check.
    pub(super) fn update_check(&mut self, id: &str, now: Instant) {
        let wanted = self.wanted_check(id);
        if self.checks.by_resource.get(id).map(|it| (it.monitor, &it.check)) == wanted {
            return;
        }
        let wanted = wanted.map(|(monitor, check)| (monitor, check.clone()));
        match self.checks.by_resource.remove(id).map(|old| old.phase) {
            Some(Phase::Due(at)) => _ = self.checks.due.remove(&(at, id.to_owned())),
            Some(Phase::Asking { effect: run, .. }) => {
                self.checks.asking.remove(&run);
                let id = self.next_effect();
                self.outputs.push_back(Output::Effect { id, effect: Effect::Kill { run } });
            }
            None => {}
        }
        if let Some((monitor, check)) = wanted {
            let repetition = Repetition {
                check,
                monitor,
                phase: Phase::Due(now),
                streak: Streak::default(),
                failure: None,
            };
            self.checks.by_resource.insert(id.to_owned(), repetition);
            self.checks.due.insert((now, id.to_owned()));
        }
        self.update_marks(id);
    }

    pub(super) fn ask_due_checks(&mut self, now: Instant) {
        while self.checks.next_timeout().is_some_and(|at| at <= now)
            && let Some((_, id)) = self.checks.due.pop_first()
        {
            let effect = self.next_effect();
            let Some(repetition) = self.checks.by_resource.get_mut(&id) else { continue };
            repetition.phase = Phase::Asking { effect, began: now };
            let attempt = Try::of(&repetition.check, Duration::ZERO);
            self.outputs.push_back(Output::Effect { id: effect, effect: Effect::Check(attempt) });
            self.checks.asking.insert(effect, id);
        }
    }

    /// Handles the answer to a try, of a running resource or of one that starts.
    pub(super) fn check_answered(&mut self, effect: EffectId, answer: Answer, now: Now) {
        let Some(id) = self.checks.asking.get(&effect).cloned() else {
            return self.readiness_answered(effect, answer, now);
        };
        // A cancelled monitor may still be running, and the stop that follows it has to wait.
        self.update_check(&id, now.instant);
        if self.checks.asking.remove(&effect).is_some() {
            self.judge_check(&id, answer, now);
            self.update_marks(&id);
        }
    }

    fn judge_check(&mut self, id: &str, answer: Answer, now: Now) {
        let tolerated = self.watches.supervision(id).map_or(0, |it| it.tolerated_checks());
        let Some(repetition) = self.checks.by_resource.get_mut(id) else { return };
        let Repetition { check, monitor, phase, streak, failure } = repetition;
        let Phase::Asking { began, .. } = *phase else { return };
        let next = now.instant.max(began + check.interval);
        *phase = Phase::Due(next);
        self.checks.due.insert((next, id.to_owned()));
        let doubt = match answer {
            Answer::Passed => {
                let has_recovered = std::mem::take(streak).doubt().is_some() | failure.take().is_some();
                let target = check.target.clone();
                self.checks.note_passed(id, &target);
                if has_recovered {
                    self.log(Level::Notice, format!("The check of {id} passes again"));
                }
                return;
            }
            _ if failure.is_some() => return,
            Answer::Unknown(why) => format!("the check cannot be run: {why}"),
            Answer::Failed(why) if self.checks.passed.get(id) != Some(&check.target) => {
                format!("{NEVER_PASSED_REASON}{why}")
            }
            Answer::Failed(why) if !streak.exceeds(tolerated, began) => {
                format!("the check has failed: {why}")
            }
            Answer::Failed(why) => {
                let (number, is_promoted) =
                    (*monitor, self.ops.get(monitor).is_some_and(Op::is_of_promotable));
                let rc = if is_promoted { OcfCode::FAILED_PROMOTED } else { OcfCode::UNKNOWN_ERROR };
                let ended = Ended::new(rc, ExecStatus::Done, Some(format!("Check failed: {why}")));
                let ended = failure.insert(streak.conclude(ended, now.instant)).clone();
                self.update_doubt(number);
                self.track_relapses(number, &ended, now.instant);
                self.report_result(number, &ended, false, now);
                return self.update_watch(id, Some(number), now.instant);
            }
        };
        if let Some(doubt) = streak.mark(doubt, now.instant) {
            self.log(Level::Warning, format!("Not recovering {id} although {doubt}"));
        }
    }
}
