// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a resource's recurring monitor early when an event suggests that the resource has failed.
//!
//! A resource is watched while its monitor succeeds and the controller's policy allows it. A subscription ends with its
//! first event and is renewed after the next monitor, which coalesces bursts. An event only shortens the monitor's
//! interval; the monitor then queues behind other operations as always (rule T4).
//!
//! After a failure, an event advances the monitor only once the resource has lasted for an interval. So a crash loop adds to
//! the fail count no faster than with polling (rule T9). An earlier event only dates the failure, and marks the resource (rule T18).

use super::operation::{Op, OpNumber, State};
use super::{Effect, Executor, Resource};
use messages::core::{ClientId, EffectId, Level, Output};
use messages::execd::{Notify, WatchOverride, WatchPolicy};
use model::check::Supervision;
use model::status::HAS_FAILED_META;
use model::{Flaw, Instant, flaw};
use std::collections::BTreeMap;
use std::time::Duration;
use triggers::{PidFile, Target};

/// The delay of the monitor after each of several events in a row that the agent has not confirmed. The later runs find
/// a failure that the agent sees only after a moment. After the last, the resource falls back to polling.
const BACKOFF: [Duration; 4] =
    [Duration::ZERO, Duration::from_millis(50), Duration::from_millis(250), Duration::from_secs(1)];

/// The time without an event or error after which a subscription counts as stable: the backoff starts over, and the
/// next fallback is logged again.
const STABLE_AFTER: Duration = Duration::from_secs(30);

/// The end of a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchEvent {
    /// The target is gone; the text says how.
    Triggered(triggers::Trigger),
    /// The target cannot be watched; the text says why.
    Unavailable(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Subscribed {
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
    Unsubscribed,
}

#[derive(Debug)]
struct Watch {
    monitor: OpNumber,
    target: Target,
    phase: Phase,
    /// Events since the subscription was last stable.
    recent_events: usize,
    is_fallback_logged: bool,
}

/// The watched resources.
#[derive(Debug, Default)]
pub(super) struct Watches {
    /// Whether the shell implements [`Effect::Watch`].
    pub is_supported: bool,
    /// The current policy and its sender. Without one, as under Pacemaker's controller, unmanaged resources cannot be
    /// told from others, so none is watched.
    policy: Option<(ClientId, WatchPolicy)>,
    by_resource: BTreeMap<String, Watch>,
    /// The reason and time of the last logged fallback. A lost source gives all its resources the same reason.
    last_fallback: Option<(String, Instant)>,
}

impl Watches {
    pub fn has_policy(&self) -> bool {
        self.policy.is_some()
    }

    pub fn supervision(&self, id: &str) -> Option<&Supervision> {
        self.policy.as_ref()?.1.supervised.get(WatchPolicy::key(id))
    }

    /// Whether a new policy excludes a resource that the current one does not.
    pub fn is_excluded_by(&self, new: &WatchPolicy, id: &str) -> bool {
        let allows = |policy: &WatchPolicy| {
            policy.enabled && policy.overrides.get(WatchPolicy::key(id)) != Some(&WatchOverride::Off)
        };
        self.policy.as_ref().is_some_and(|(_, current)| allows(current)) && !allows(new)
    }
}

impl Executor {
    pub(super) fn set_watch_policy(&mut self, policy: Option<(ClientId, WatchPolicy)>, now: Instant) {
        // The guard outlasts its controller, and the cluster's services.
        if let Some((_, new)) = &policy
            && self.watches.policy.as_ref().is_none_or(|(_, old)| old.guarded != new.guarded)
        {
            let id = self.next_effect();
            self.outputs.push_back(Output::Effect { id, effect: Effect::Guard(new.guarded.clone()) });
        }
        self.watches.policy = policy;
        for resource in self.resources.keys().cloned().collect::<Vec<_>>() {
            self.update_watch(&resource, None, now);
            self.update_check(&resource, now);
        }
    }

    pub(super) fn report_second_copies(&mut self) {
        if let Some((client, _)) = self.watches.policy {
            self.notify_client(client, Notify::SecondCopies(self.second_copies.clone()).to_xml());
        }
    }

    pub(super) fn drop_watch_policy_of(&mut self, client: ClientId, now: Instant) {
        if self.watches.policy.as_ref().is_some_and(|(sender, _)| *sender == client) {
            self.set_watch_policy(None, now);
        }
    }

    /// Returns the monitor that events would run, and the target to watch.
    fn wanted_watch(&self, id: &str) -> Option<(OpNumber, Target)> {
        let (_, policy) = self.watches.policy.as_ref().filter(|(_, policy)| policy.enabled)?;
        let resource =
            self.resources.get(id).filter(|known| !known.agent.class.eq_ignore_ascii_case("stonith"))?;
        let ops = resource.recurring.iter().filter_map(|number| Some((*number, self.ops.get(number)?)));
        // Only one monitor runs, because each that fails adds to the fail count.
        let (number, op) = ops.filter(|(_, op)| is_candidate(op)).min_by_key(|(_, op)| op.exec.interval)?;
        if !op.has_found_active() {
            return None;
        }
        let target = match policy.overrides.get(WatchPolicy::key(id)) {
            Some(WatchOverride::Off) => return None,
            Some(WatchOverride::PidFile(path)) => Target::PidFile(PidFile::Path(path.clone())),
            None => Target::of(&resource.agent, id, &op.exec.parameters)?,
        };
        Some((number, target))
    }

    /// Starts, renews or ends a resource's watch. `finished` is the operation that has just had a result.
    pub(super) fn update_watch(&mut self, id: &str, finished: Option<OpNumber>, now: Instant) {
        if let Some(monitor) = finished.and_then(|number| self.ops.get(&number)).filter(|op| is_candidate(op))
            && let Some(resource) = self.resources.get_mut(id)
        {
            resource.has_failed =
                !monitor.has_found_active() || resource.has_failed && !monitor.has_stayed_active();
        }
        let wanted = self.wanted_watch(id);
        let current = self.watches.by_resource.get(id);
        if current.map(|watch| (watch.monitor, &watch.target))
            != wanted.as_ref().map(|(op, target)| (*op, target))
        {
            self.end_watch(id, finished);
            let Some((monitor, target)) = wanted else { return };
            let watch = Watch {
                monitor,
                target,
                phase: Phase::Unsubscribed,
                recent_events: 0,
                is_fallback_logged: false,
            };
            self.watches.by_resource.insert(id.to_owned(), watch);
            return self.subscribe(id, now);
        }
        match current.filter(|watch| Some(watch.monitor) == finished).map(|watch| watch.phase) {
            Some(Phase::Repeat { delay }) => self.advance_monitor(id, delay, now),
            Some(Phase::Advanced { .. } | Phase::Unsubscribed) => self.subscribe(id, now),
            Some(Phase::Subscribed { .. }) | None => {}
        }
    }

    fn subscribe(&mut self, id: &str, now: Instant) {
        let effect = self.next_effect();
        let Some(watch) = self.watches.by_resource.get_mut(id) else { return };
        watch.phase = Phase::Subscribed { effect, since: now };
        self.outputs.push_back(Output::Effect { id: effect, effect: Effect::Watch(watch.target.clone()) });
    }

    fn end_watch(&mut self, id: &str, finished: Option<OpNumber>) {
        let Some(Watch { monitor, phase, .. }) = self.watches.by_resource.remove(id) else { return };
        let is_waiting = self.ops.get(&monitor).is_some_and(|op| matches!(op.state, State::Waiting { .. }));
        match phase {
            Phase::Subscribed { effect: watch, .. } => {
                let id = self.next_effect();
                self.outputs.push_back(Output::Effect { id, effect: Effect::Unwatch { watch } });
            }
            Phase::Advanced { regular } if is_waiting && finished != Some(monitor) => {
                self.set_state(monitor, State::Waiting { until: regular });
            }
            _ => {}
        }
    }

    pub(super) fn watch_ended(&mut self, effect: EffectId, event: WatchEvent, now: Instant) {
        let found = self.watches.by_resource.iter_mut().find_map(|(id, watch)| match watch.phase {
            Phase::Subscribed { effect: own, since } if own == effect => Some((id.clone(), watch, since)),
            _ => None,
        });
        let Some((id, watch, since)) = found else { return };
        watch.phase = Phase::Unsubscribed;
        if now.since(since) >= STABLE_AFTER {
            (watch.recent_events, watch.is_fallback_logged) = (0, false);
        }
        let resource = self.resources.get(&id);
        if let WatchEvent::Triggered(triggers::Trigger { text, age }) = &event
            && let Some(monitor) = self.ops.get_mut(&watch.monitor)
            && resource.is_some_and(|resource| must_keep_interval(resource, monitor))
        {
            (monitor.trigger, monitor.has_unheeded_event) = (Some((now, *age)), true);
            self.log(
                Level::Notice,
                format!("Leaving {id} to its next monitor, since it has failed before: {text}"),
            );
            return self.update_marks(&id);
        }
        match (event, BACKOFF.get(watch.recent_events)) {
            (WatchEvent::Triggered(triggers::Trigger { text: event, age }), Some(delay)) => {
                if let Some(monitor) = self.ops.get_mut(&watch.monitor) {
                    monitor.trigger = Some((now, age));
                }
                let level = if watch.recent_events == 0 { Level::Info } else { Level::Debug };
                watch.recent_events += 1;
                self.log(level, format!("Monitoring {id} early: {event}"));
                self.advance_monitor(&id, *delay, now);
            }
            (WatchEvent::Triggered(triggers::Trigger { text: event, .. }), None) => {
                self.fall_back(&id, format!("its monitor succeeds despite repeated events ({event})"), now);
            }
            (WatchEvent::Unavailable(reason), _) => self.fall_back(&id, reason, now),
        }
    }

    fn advance_monitor(&mut self, id: &str, delay: Duration, now: Instant) {
        let Some(watch) = self.watches.by_resource.get_mut(id) else { return };
        let monitor = watch.monitor;
        match self.ops.get(&monitor).map(|op| op.state) {
            Some(State::Waiting { until: regular }) => {
                watch.phase = Phase::Advanced { regular };
                self.set_state(monitor, State::Waiting { until: regular.min(now + delay) });
            }
            Some(State::Running { .. }) => watch.phase = Phase::Repeat { delay },
            // A queued monitor has yet to look.
            _ => watch.phase = Phase::Unsubscribed,
        }
    }

    /// Logs that only polling remains. Each regular monitor is followed by another, silent attempt to subscribe.
    fn fall_back(&mut self, id: &str, reason: String, now: Instant) {
        let Watches { by_resource, last_fallback, .. } = &mut self.watches;
        let Some(watch) = by_resource.get_mut(id) else { return };
        let is_repeated =
            last_fallback.as_ref().is_some_and(|(last, at)| *last == reason && now.since(*at) < STABLE_AFTER);
        if !std::mem::replace(&mut watch.is_fallback_logged, true) && !is_repeated {
            let text = format!("Falling back to polling for {id}: {reason}");
            *last_fallback = Some((reason, now));
            self.log(Level::Notice, text);
        }
    }

    pub(super) fn check_watches(&self) -> Result<(), String> {
        for (id, watch) in &self.watches.by_resource {
            let Some(op) = self.ops.get(&watch.monitor).filter(|op| op.has_found_active()) else {
                return Err(format!("{id} is watched without a successful monitor"));
            };
            if matches!(watch.phase, Phase::Repeat { .. }) && !op.state.is_active() {
                return Err(format!("the watch of {id} waits for a monitor that is not running"));
            }
        }
        Ok(())
    }
}

/// Whether a resource has failed, on whichever node, and has not lasted for an interval of this monitor since (rule T9).
fn must_keep_interval(resource: &Resource, monitor: &Op) -> bool {
    let has_failed =
        resource.has_failed || monitor.exec.parameters.contains_key(&format!("CRM_meta_{HAS_FAILED_META}"));
    has_failed && !monitor.has_stayed_active() && !flaw::has(Flaw::EventsAfterFailure)
}

/// Whether an operation is a monitor of an active role that has had a result.
pub(super) fn is_candidate(op: &Op) -> bool {
    op.is_health_monitor() && !op.cancelled && op.last_rc().is_some()
}
