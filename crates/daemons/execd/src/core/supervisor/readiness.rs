// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds back the success of a start, a migration or a promotion until the resource's check passes.

use super::{Decision, Scene};
use crate::core::operation::{Ended, Op, OpNumber};
use crate::core::{Effect, Run, Try, milliseconds};
use messages::core::Level;
use messages::inspection::Answer;
use model::check::{Check, Target};
use model::{ExecStatus, Instant, Interval, OcfCode};
use std::collections::BTreeMap;
use std::time::Duration;

/// The limits of the pause between two tries. It is an eighth of the wait so far, and so delays a start by no more than that.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The time between two questions to the agent whether the service still runs.
const MONITOR_INTERVAL: Duration = Duration::from_secs(1);

/// An action that its agent has completed, and that waits for the check. Each step returns it for as long as it does.
#[derive(Debug)]
pub(super) struct Readiness {
    number: OpNumber,
    success: Ended,
    check: Check,
    monitor: Run,
    since: Instant,
    /// No try begins after this time; `None` if there is no limit.
    deadline: Option<Instant>,
    monitored_at: Instant,
    /// The reason of the last failed try.
    complaint: String,
}

/// Whether clients can expect the service after this action.
fn opens_service(op: &Op) -> bool {
    match op.exec.action.as_str() {
        "start" | "migrate_from" => !op.is_of_promotable(),
        action => action == "promote",
    }
}

impl Readiness {
    pub fn begin(number: OpNumber, ended: Ended, scene: &mut Scene<'_>) -> Option<Box<Readiness>> {
        let op = scene.ops.get(&number).filter(|op| ended.is_ok() && !op.cancelled && opens_service(op));
        let check = scene.settings().and_then(|settings| settings.check.as_ref());
        let (Some(op), Some(check), Some(resource)) = (op, check, scene.resource) else {
            scene.decide(Decision::Release(number, ended));
            return None;
        };
        let now = scene.now;
        let timeout = Some(Duration::from_millis(op.exec.timeout_ms)).filter(|it| !it.is_zero());
        let limits =
            [timeout.map(|it| op.began().unwrap_or(now) + it), check.start_timeout.map(|it| now + it)];
        let mut parameters = op.exec.parameters.clone();
        parameters.insert("CRM_meta_name".to_owned(), "monitor".to_owned());
        let monitor = Run {
            agent: resource.agent.clone(),
            resource: scene.id.to_owned(),
            action: "monitor".to_owned(),
            parameters,
            timeout_ms: milliseconds(check.timeout),
        };
        scene.decide(Decision::Withhold(number, Effect::Check(Try::of(check, Duration::ZERO))));
        Some(Box::new(Readiness {
            number,
            success: ended,
            check: check.clone(),
            monitor,
            since: now,
            deadline: limits.into_iter().flatten().min(),
            monitored_at: now,
            complaint: String::new(),
        }))
    }

    pub fn holds(&self, number: OpNumber) -> bool {
        self.number == number
    }

    pub fn tried(
        mut self: Box<Self>,
        answer: Answer,
        passed: &mut Option<Target>,
        scene: &mut Scene<'_>,
    ) -> Option<Box<Self>> {
        match answer {
            Answer::Passed => {
                *passed = Some(self.check.target.clone());
                self.success.has_passed_check = true;
            }
            _ if self.is_cancelled(scene) => self.success = Ended::cancelled(None),
            // The repetition marks the monitor if that lasts.
            Answer::Unknown(why) => {
                let text = format!("Not waiting for the check of {}, which cannot be run: {why}", scene.id);
                scene.log(Level::Warning, text);
            }
            Answer::Failed(why) => {
                self.complaint = why;
                return self.keep_waiting(scene);
            }
        }
        self.release(None, scene)
    }

    /// Handles the result of the agent's monitor between two tries. Only "not running" is definite.
    pub fn monitored(mut self: Box<Self>, found: &Ended, scene: &mut Scene<'_>) -> Option<Box<Self>> {
        if (found.status, found.rc) == (ExecStatus::Done, OcfCode::NOT_RUNNING) {
            let state = found.reason.as_deref().unwrap_or(&self.complaint);
            let reason = format!("The service has ended before its check passed: {state}");
            return self.release(Some(reason), scene);
        }
        self.monitored_at = scene.now;
        self.keep_waiting(scene)
    }

    fn keep_waiting(mut self: Box<Self>, scene: &mut Scene<'_>) -> Option<Box<Self>> {
        if self.is_cancelled(scene) {
            self.success = Ended::cancelled(None);
            return self.release(None, scene);
        }
        // An administrator who corrects or removes the check need not wait for the deadline.
        let Some(check) = scene.settings().and_then(|settings| settings.check.as_ref()) else {
            return self.release(None, scene);
        };
        self.check.clone_from(check);
        let waited = scene.now.since(self.since);
        if self.deadline.is_some_and(|at| at <= scene.now) {
            let waited = Interval::from_ms(waited.as_secs() * 1000).readable();
            let reason = format!("Check has not passed within {waited}: {}", self.complaint);
            return self.release(Some(reason), scene);
        }
        let effect = match scene.now.since(self.monitored_at) >= MONITOR_INTERVAL {
            true => Effect::Run(self.monitor.clone()),
            false => Effect::Check(Try::of(&self.check, (waited / 8).clamp(PAUSE_MIN, PAUSE_MAX))),
        };
        scene.decide(Decision::Withhold(self.number, effect));
        Some(self)
    }

    fn is_cancelled(&self, scene: &Scene<'_>) -> bool {
        scene.ops.get(&self.number).is_none_or(|op| op.cancelled)
    }

    fn release(self, failure: Option<String>, scene: &mut Scene<'_>) -> Option<Box<Self>> {
        let ended = match failure {
            Some(reason) => Ended { rc: OcfCode::UNKNOWN_ERROR, reason: Some(reason), ..self.success },
            None => self.success,
        };
        scene.decide(Decision::Release(self.number, ended));
        None
    }

    pub fn check_invariants(&self, ops: &BTreeMap<OpNumber, Op>) -> Result<(), &'static str> {
        let is_running = ops.get(&self.number).is_some_and(|op| op.state.is_active());
        if is_running { Ok(()) } else { Err("withholds the result of an operation that is not running") }
    }
}
