// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a resource's recurring monitor early when an event suggests that the resource has failed.
//!
//! A resource is watched while its monitor succeeds and the controller's policy allows it. A subscription ends with its
//! first event and is renewed after the next monitor, which coalesces bursts. An event only shortens the monitor's
//! interval; the monitor then queues behind other operations as always (rule T4).

use super::relapses::Relapses;
use super::{Decision, Scene};
use crate::core::Effect;
use crate::core::operation::{Op, OpNumber, State};
use messages::core::{EffectId, Level};
use messages::execd::{WatchOverride, WatchPolicy};
use model::Instant;
use std::collections::BTreeMap;
use std::time::Duration;
use triggers::{PidFile, Target, Trigger};

/// The delay of the monitor after each of several events in a row that the agent has not confirmed. The later runs find
/// a failure that the agent sees only after a moment. After the last, the resource falls back to polling.
const BACKOFF: [Duration; 4] =
    [Duration::ZERO, Duration::from_millis(50), Duration::from_millis(250), Duration::from_secs(1)];

/// The time without an event or error after which a subscription counts as stable: the backoff starts over, and the
/// next fallback is logged again.
pub(in crate::core) const STABLE_AFTER: Duration = Duration::from_secs(30);

/// The end of a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchEvent {
    /// The target is gone; the text says how.
    Triggered(Trigger),
    /// The target cannot be watched; the text says why.
    Unavailable(String),
}

pub(super) enum Reaction {
    Handled,
    /// The event has not advanced this monitor, because the service has failed before.
    Unheeded(OpNumber),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Subscription {
    Open {
        effect: EffectId,
        since: Instant,
    },
    /// An event has arrived while the monitor was running, which may have looked too early. It runs once more.
    Repeat {
        delay: Duration,
    },
    /// The monitor's next run was moved forward from `regular`.
    Advanced {
        regular: Instant,
    },
    /// Waiting for the monitor's next result.
    Ended,
}

#[derive(Debug)]
pub(super) struct Watch {
    monitor: OpNumber,
    target: Target,
    subscription: Subscription,
    /// Events since the subscription was last stable.
    recent_events: usize,
    is_fallback_logged: bool,
}

/// Returns the monitor that events would run, and the target to watch.
fn wanted(scene: &Scene<'_>) -> Option<(OpNumber, Target)> {
    let policy = scene.policy.filter(|policy| policy.enabled)?;
    let agent = Some(&scene.resource?.agent).filter(|agent| !agent.class.eq_ignore_ascii_case("stonith"))?;
    // Only one monitor runs, because each that fails adds to the fail count.
    let (number, op) = scene
        .active_monitors()
        .min_by_key(|(_, op)| op.exec.interval)
        .filter(|(_, op)| op.has_found_active())?;
    let target = match policy.overrides.get(WatchPolicy::key(scene.id)) {
        Some(WatchOverride::Off) => return None,
        Some(WatchOverride::PidFile(path)) => Target::PidFile(PidFile::Path(path.clone())),
        None => Target::of(agent, scene.id, &op.exec.parameters)?,
    };
    Some((number, target))
}

impl Watch {
    /// Starts, renews or ends a watch. `finished` is the operation that has just had a result.
    pub fn update(
        current: Option<Watch>,
        finished: Option<OpNumber>,
        scene: &mut Scene<'_>,
    ) -> Option<Watch> {
        let wanted = wanted(scene);
        match current {
            Some(mut watch)
                if wanted.as_ref().is_some_and(|it| (it.0, &it.1) == (watch.monitor, &watch.target)) =>
            {
                if finished == Some(watch.monitor) {
                    watch.renew(scene);
                }
                return Some(watch);
            }
            Some(watch) => watch.end(finished, scene),
            None => {}
        }
        let (monitor, target) = wanted?;
        let mut watch = Watch {
            monitor,
            target,
            subscription: Subscription::Ended,
            recent_events: 0,
            is_fallback_logged: false,
        };
        watch.renew(scene);
        Some(watch)
    }

    pub fn effect(&self) -> Option<EffectId> {
        if let Subscription::Open { effect, .. } = self.subscription { Some(effect) } else { None }
    }

    fn renew(&mut self, scene: &mut Scene<'_>) {
        match self.subscription {
            Subscription::Repeat { delay } => self.advance_monitor(delay, scene),
            Subscription::Advanced { .. } | Subscription::Ended => {
                let effect = scene.begin(Effect::Watch(self.target.clone()));
                self.subscription = Subscription::Open { effect, since: scene.now };
            }
            Subscription::Open { .. } => {}
        }
    }

    fn end(&self, finished: Option<OpNumber>, scene: &mut Scene<'_>) {
        let is_waiting =
            scene.ops.get(&self.monitor).is_some_and(|op| matches!(op.state, State::Waiting { .. }));
        match self.subscription {
            Subscription::Open { effect: watch, .. } => _ = scene.begin(Effect::Unwatch { watch }),
            Subscription::Advanced { regular } if is_waiting && finished != Some(self.monitor) => {
                scene.decide(Decision::Reschedule(self.monitor, regular));
            }
            _ => {}
        }
    }

    /// Handles the end of a subscription.
    pub fn ended(
        &mut self,
        effect: EffectId,
        event: WatchEvent,
        relapses: &Relapses,
        scene: &mut Scene<'_>,
    ) -> Reaction {
        let since = match self.subscription {
            Subscription::Open { effect: own, since } if own == effect => since,
            _ => return Reaction::Handled,
        };
        self.subscription = Subscription::Ended;
        if scene.now.since(since) >= STABLE_AFTER {
            (self.recent_events, self.is_fallback_logged) = (0, false);
        }
        let must_wait =
            scene.ops.get(&self.monitor).is_some_and(|monitor| relapses.must_keep_interval(monitor));
        match (event, BACKOFF.get(self.recent_events)) {
            (WatchEvent::Triggered(Trigger { text, age }), _) if must_wait => {
                scene.decide(Decision::Suspect(self.monitor, age));
                let text =
                    format!("Leaving {} to its next monitor, since it has failed before: {text}", scene.id);
                scene.log(Level::Notice, text);
                return Reaction::Unheeded(self.monitor);
            }
            (WatchEvent::Triggered(Trigger { text, age }), Some(delay)) => {
                scene.decide(Decision::Suspect(self.monitor, age));
                let level = if self.recent_events == 0 { Level::Info } else { Level::Debug };
                self.recent_events += 1;
                scene.log(level, format!("Monitoring {} early: {text}", scene.id));
                self.advance_monitor(*delay, scene);
            }
            (WatchEvent::Triggered(Trigger { text, .. }), None) => {
                self.fall_back(format!("its monitor succeeds despite repeated events ({text})"), scene);
            }
            (WatchEvent::Unavailable(reason), _) => self.fall_back(reason, scene),
        }
        Reaction::Handled
    }

    fn advance_monitor(&mut self, delay: Duration, scene: &mut Scene<'_>) {
        self.subscription = match scene.ops.get(&self.monitor).map(|op| op.state) {
            Some(State::Waiting { until: regular }) => {
                scene.decide(Decision::Reschedule(self.monitor, regular.min(scene.now + delay)));
                Subscription::Advanced { regular }
            }
            Some(State::Running { .. }) => Subscription::Repeat { delay },
            // A queued monitor has yet to look.
            _ => Subscription::Ended,
        };
    }

    /// Each regular monitor is followed by another, silent attempt to subscribe.
    fn fall_back(&mut self, reason: String, scene: &mut Scene<'_>) {
        if !std::mem::replace(&mut self.is_fallback_logged, true) {
            scene.decide(Decision::FallBack(reason));
        }
    }

    pub fn check_invariants(&self, ops: &BTreeMap<OpNumber, Op>) -> Result<(), &'static str> {
        match ops.get(&self.monitor).filter(|op| op.has_found_active()) {
            None => Err("is watched without a successful monitor"),
            Some(op) if matches!(self.subscription, Subscription::Repeat { .. }) && !op.state.is_active() => {
                Err("waits for a monitor that is not running")
            }
            Some(_) => Ok(()),
        }
    }
}
