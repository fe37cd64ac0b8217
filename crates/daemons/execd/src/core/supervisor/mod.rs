// SPDX-License-Identifier: GPL-2.0-or-later
//! Supervises one running service: its readiness, events, checks and tolerated failures (rule T9).
//!
//! [`Supervisor::observe`] is the table of transitions. It sees the resource's operations through a [`Scene`], changes none, and leaves its
//! [`Decision`]s there. A start passes through `readiness` and `probation`. Then `watch` and `check` may find a failure before the monitor,
//! `health` decides whether one is reported, and `relapses` recognizes a series.

mod check;
mod health;
mod probation;
mod readiness;
mod relapses;
mod scene;
mod watch;

pub(super) use probation::{must_settle, supersedes_start};
pub(super) use scene::{Decision, Scene};
pub(super) use watch::STABLE_AFTER;
pub use watch::WatchEvent;

use super::operation::{Ended, Op, OpNumber};
use check::Repetition;
use health::Health;
use messages::core::{EffectId, Level};
use messages::inspection::Answer;
use model::check::Target;
use model::{ExecStatus, Instant, Interval};
use probation::{Probation, Sentence};
use readiness::Readiness;
use relapses::Relapses;
use std::collections::BTreeMap;
use watch::{Reaction, Watch};

#[derive(Debug)]
pub(super) enum Signal {
    /// An agent has completed the last call of an execution.
    Completed(OpNumber, Ended),
    /// The answer of the check, or (below) of the agent's monitor, for which an execution has waited.
    Tried(Answer),
    Monitored(Ended),
    /// An operation has a result, which is yet to be reported.
    Ended(OpNumber, Ended),
    /// A start has been reported.
    Started(Box<Op>, Ended),
    /// Any operation's result has been reported.
    Reported(OpNumber),
    /// The answer to a repetition of the check.
    Checked(EffectId, Answer),
    Event(EffectId, WatchEvent),
    /// The time of [`Supervisor::due`] has come.
    Due,
    /// The policy has changed.
    Configured,
    /// The cluster or an administrator acts on the service, so nothing that is found later says anything about its last start.
    TakenOver,
    Unregistered,
}

#[derive(Debug, Default)]
enum Phase {
    /// The last start, if any, stands.
    #[default]
    Steady,
    /// A start's success is withheld until the check passes.
    Starting(Box<Readiness>),
    /// A unit's start has been reported, and can still fail.
    Probation(Box<Probation>),
}

#[derive(Debug, Default)]
pub(super) struct Supervisor {
    phase: Phase,
    watch: Option<Watch>,
    check: Option<Repetition>,
    /// The check that has last passed on this node. One that never has may be a typing mistake. This outlives a clean-up.
    passed: Option<Target>,
    monitors: BTreeMap<OpNumber, Health>,
    relapses: Relapses,
}

impl Supervisor {
    pub fn observe(&mut self, signal: Signal, scene: &mut Scene<'_>) {
        let starting = |readiness: Option<Box<Readiness>>| readiness.map_or(Phase::Steady, Phase::Starting);
        self.phase = match (std::mem::take(&mut self.phase), signal) {
            (phase, Signal::Completed(number, ended)) => {
                Readiness::begin(number, ended, scene).map_or(phase, Phase::Starting)
            }
            (Phase::Starting(readiness), Signal::Tried(answer)) => {
                starting(readiness.tried(answer, &mut self.passed, scene))
            }
            (Phase::Starting(readiness), Signal::Monitored(found)) => {
                starting(readiness.monitored(&found, scene))
            }
            // Its monitor has survived a kill.
            (Phase::Starting(readiness), Signal::Ended(number, ended)) if readiness.holds(number) => {
                self.weigh(number, ended, scene);
                Phase::Steady
            }
            (phase, Signal::Started(start, ended)) => {
                Probation::begin(*start, &ended, scene).map_or(phase, Phase::Probation)
            }
            (Phase::Probation(mut probation), Signal::Due) => {
                probation.look_if_due(scene);
                self.ask_if_due(scene);
                Phase::Probation(probation)
            }
            (Phase::Probation(probation), Signal::Ended(number, ended)) => {
                self.end_on_probation(probation, number, ended, scene)
            }
            (Phase::Probation(probation), Signal::TakenOver) => {
                probation.end(scene);
                Phase::Steady
            }
            (phase, signal) => {
                self.observe_running(signal, scene);
                phase
            }
        };
    }

    /// The transitions that do not depend on the phase.
    fn observe_running(&mut self, signal: Signal, scene: &mut Scene<'_>) {
        match signal {
            Signal::Ended(number, ended) => self.weigh(number, ended, scene),
            Signal::Reported(number) => {
                scene.active_monitor(number).into_iter().for_each(|monitor| self.relapses.reported(monitor));
                self.follow_monitors(Some(number), scene);
            }
            Signal::Checked(effect, answer) => self.checked(effect, answer, scene),
            Signal::Event(effect, event) => {
                let reaction =
                    self.watch.as_mut().map(|watch| watch.ended(effect, event, &self.relapses, scene));
                if let Some(Reaction::Unheeded(monitor)) = reaction {
                    self.relapses.disregard_event(monitor);
                }
            }
            Signal::Due => self.ask_if_due(scene),
            Signal::Configured => self.follow_monitors(None, scene),
            Signal::Unregistered => self.relapses = Relapses::default(),
            Signal::Completed(..) | Signal::Started(..) | Signal::TakenOver => {}
            Signal::Tried(_) | Signal::Monitored(_) => {
                scene.log(Level::Error, format!("No operation of {} waits for its check", scene.id));
            }
        }
    }

    fn end_on_probation(
        &mut self,
        probation: Box<Probation>,
        number: OpNumber,
        ended: Ended,
        scene: &mut Scene<'_>,
    ) -> Phase {
        let phase = match probation.judge(number, &ended, scene) {
            Sentence::Open => Phase::Probation(probation),
            Sentence::Passed => Phase::Steady,
            Sentence::Failed => {
                self.relapses.failed(Interval::default(), scene.now);
                probation.fail(number, &ended, scene);
                return Phase::Steady;
            }
        };
        self.weigh(number, ended, scene);
        phase
    }

    /// Decides what is reported for an operation.
    fn weigh(&mut self, number: OpNumber, mut ended: Ended, scene: &mut Scene<'_>) {
        let op = scene.own_op(number).filter(|op| !op.cancelled && ended.status != ExecStatus::Cancelled);
        if let Some(monitor) = op.filter(|op| op.is_health_monitor()) {
            ended = self.monitors.entry(number).or_default().weigh_monitor(monitor, ended, scene);
            let of_check = self.check.as_ref().and_then(|check| check.health_for(number)?.failure());
            ended = of_check.filter(|_| ended.is_active()).cloned().unwrap_or(ended);
            self.relapses.monitored(number, monitor, &ended, scene.now);
        } else if op.is_some_and(|op| op.exec.action == "start") {
            self.relapses.started();
        }
        scene.decide(Decision::Report(number, ended));
    }

    /// Events and checks last as long as a monitor finds the service, so whatever cancels the monitors ends them too.
    fn follow_monitors(&mut self, finished: Option<OpNumber>, scene: &mut Scene<'_>) {
        self.monitors.retain(|number, _| scene.own_op(*number).is_some());
        self.watch = Watch::update(self.watch.take(), finished, scene);
        self.check = Repetition::update(self.check.take(), scene);
    }

    fn ask_if_due(&mut self, scene: &mut Scene<'_>) {
        self.check.iter_mut().for_each(|check| check.ask_if_due(scene));
    }

    fn checked(&mut self, effect: EffectId, answer: Answer, scene: &mut Scene<'_>) {
        // A cancelled monitor may still be running, and the stop that follows it has to wait.
        self.check = Repetition::update(self.check.take(), scene);
        let failure =
            self.check.as_mut().and_then(|check| check.answered(effect, answer, &mut self.passed, scene));
        if let Some((number, failure)) = failure
            && let Some(monitor) = scene.own_op(number)
        {
            self.relapses.monitored(number, monitor, &failure, scene.now);
            scene.decide(Decision::FailMonitor(number, failure));
        }
    }

    /// Returns the time at which it needs [`Signal::Due`].
    pub fn due(&self) -> Option<Instant> {
        let look = if let Phase::Probation(probation) = &self.phase { probation.due() } else { None };
        look.into_iter().chain(self.check.as_ref().and_then(Repetition::due)).min()
    }

    /// Returns the effects whose [`Signal::Event`] and [`Signal::Checked`] it awaits.
    pub fn awaited(&self) -> [Option<EffectId>; 2] {
        [self.watch.as_ref().and_then(Watch::effect), self.check.as_ref().and_then(Repetition::effect)]
    }

    /// Returns the start that can still fail.
    pub fn start_on_probation(&self) -> Option<&Op> {
        if let Phase::Probation(probation) = &self.phase { Some(probation.start()) } else { None }
    }

    /// Whether the results of these monitors are to say that the service keeps failing.
    pub fn is_failing(&self, monitors: &[OpNumber]) -> bool {
        self.relapses.is_failing(monitors)
    }

    /// Returns the withheld failure that a monitor's results are to name.
    pub fn doubt(&self, monitor: OpNumber) -> Option<&str> {
        let of_check = self.check.as_ref().and_then(|check| check.health_for(monitor)?.doubt());
        of_check.or_else(|| self.monitors.get(&monitor)?.doubt())
    }

    /// Whether it has anything to keep for a resource that is not registered.
    pub fn has_memory(&self) -> bool {
        self.passed.is_some() || self.is_busy()
    }

    pub fn is_busy(&self) -> bool {
        !matches!(self.phase, Phase::Steady) || self.watch.is_some() || self.check.is_some()
    }

    /// # Errors
    /// The first relation to the operations that does not hold.
    pub fn check_invariants(&self, ops: &BTreeMap<OpNumber, Op>) -> Result<(), &'static str> {
        match &self.phase {
            Phase::Steady => {}
            Phase::Starting(readiness) => readiness.check_invariants(ops)?,
            Phase::Probation(probation) => probation.check_invariants(ops)?,
        }
        self.watch.iter().try_for_each(|watch| watch.check_invariants(ops))
    }
}
