// SPDX-License-Identifier: GPL-2.0-or-later
//! Load throttling. Each controller announces its load and its job limit; the DC limits each node's jobs and the cluster's batch
//! size accordingly. [`graph::walk`] holds the actions back, but never fencing.

use crate::core::liveness::Peers;
use crate::core::timer::LOAD_INTERVAL;
use crate::core::{Effect, Io, Load, NodeId, View};
use graph::walk::Walk;
use messages::controller::Envelope;
use messages::core::{EffectId, Level, Output};
use model::{Instant, NodeName};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The throttle mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    Negligible,
    Low,
    Medium,
    High,
    Extreme,
}

impl Mode {
    const ALL: [Mode; 5] = [Mode::Negligible, Mode::Low, Mode::Medium, Mode::High, Mode::Extreme];

    /// Returns the value of `crm-limit-mode`.
    fn value(self) -> u32 {
        match self {
            Mode::Negligible => 0,
            Mode::Low => 0x1,
            Mode::Medium => 0x10,
            Mode::High => 0x100,
            Mode::Extreme => 0x1000,
        }
    }

    fn as_str(self) -> &'static str {
        match self {
            Mode::Negligible => "negligible",
            Mode::Low => "low",
            Mode::Medium => "medium",
            Mode::High => "high",
            Mode::Extreme => "extreme",
        }
    }
}

/// A node's mode and job limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Capacity {
    mode: Mode,
    max: u32,
}

impl Capacity {
    /// Returns how many operations may run there at once: at least one.
    fn jobs(self) -> u32 {
        let jobs = match self.mode {
            Mode::Negligible => self.max,
            Mode::Low => self.max / 2,
            Mode::Medium => self.max / 4,
            Mode::High | Mode::Extreme => 1,
        };
        jobs.max(1)
    }
}

#[derive(Clone, Debug)]
pub(in crate::core) struct Throttle {
    /// The nodes' announcements, by name.
    nodes: BTreeMap<NodeName, Capacity>,
    /// This node's job limit.
    own_max: u32,
    measure_at: Option<Instant>,
    cib_time: Option<(Instant, Duration)>,
    announced: Option<Capacity>,
    /// The controllers that have appeared since that announcement.
    uninformed: BTreeSet<NodeId>,
    measured: u64,
}

impl Default for Throttle {
    fn default() -> Throttle {
        Throttle {
            nodes: BTreeMap::new(),
            own_max: 2,
            measure_at: None,
            cib_time: None,
            announced: None,
            uninformed: BTreeSet::new(),
            measured: 0,
        }
    }
}

impl Throttle {
    pub fn deadline(&self) -> Option<Instant> {
        self.measure_at
    }

    pub fn controller_appeared(&mut self, node: NodeId) {
        self.uninformed.insert(node);
    }

    /// A node without an announcement is assumed to be like this one, under low load.
    fn jobs_on(&self, node: &str) -> u32 {
        let unknown = Capacity { mode: Mode::Low, max: self.own_max };
        self.nodes.get(&node.into()).copied().unwrap_or(unknown).jobs()
    }

    /// Returns the share of one processor that the CIB manager has used since the last measurement, in percent.
    fn cib_share(&mut self, now: Instant, time: Option<Duration>) -> Option<u128> {
        let before = std::mem::replace(&mut self.cib_time, time.map(|time| (now, time)));
        let ((then, before), time) = before.zip(time)?;
        let passed = now.since(then).as_millis();
        // The CIB manager may have been restarted.
        let used = time.checked_sub(before)?.as_millis();
        (passed > 0).then(|| used * 100 / passed)
    }
}

/// Returns the mode after the last limit that the value exceeds.
fn mode_by_limits(value: u128, limits: [u128; 4]) -> Mode {
    let passed = limits.into_iter().take_while(|limit| value > *limit).count();
    Mode::ALL.into_iter().nth(passed).unwrap_or(Mode::Extreme)
}

impl Throttle {
    /// Requests a measurement, and schedules the next.
    pub fn measure(&mut self, io: &mut Io) {
        self.measure_at = Some(io.now.instant + LOAD_INTERVAL);
        self.measured += 1;
        let id = EffectId(self.measured);
        io.push(Output::Effect { id, effect: Effect::MeasureLoad });
    }

    /// Handles a measurement, and announces any change.
    pub fn measured(&mut self, io: &mut Io, view: &View, load: &Load) {
        let configured = view.config.node_action_limit.unwrap_or(view.options.node_action_limit);
        let max = if configured > 0 { configured } else { load.cores.saturating_mul(2).max(1) };
        self.own_max = max;
        let mode = self.mode_of(io, view, load);
        let capacity = Capacity { mode, max };
        if self.announced == Some(capacity) {
            return;
        }
        let was =
            self.announced.replace(capacity).map_or("undetermined", |announced| announced.mode.as_str());
        io.log(Level::Info, format!("New throttle mode: {} load (was {was})", mode.as_str()));
        self.announce(io);
    }

    /// Repeats the announcement if the DC has missed it. No other controller needs it, and each message wakes all nodes.
    pub fn inform_dc(&mut self, io: &mut Io, view: &View) {
        let dc = view.dc.as_ref().and_then(|dc| view.peers.by_name(&dc.name));
        if dc.is_some_and(|dc| self.uninformed.contains(dc.id())) {
            self.announce(io);
        }
    }

    fn announce(&mut self, io: &mut Io) {
        let Some(Capacity { mode, max }) = self.announced else { return };
        self.uninformed.clear();
        let message = io
            .request("throttle", "crmd", "crmd")
            .with_extra("crm-limit-mode", mode.value())
            .with_extra("crm-limit-max", max);
        io.send(&message, "throttle_send_command");
    }

    fn mode_of(&mut self, io: &mut Io, view: &View, load: &Load) -> Mode {
        let target = u128::from(view.options.load_threshold);
        let share = self.cib_share(io.now.instant, load.cib_time);
        let most = if load.cores == 1 { 40 } else { 95 };
        let most = if target > 0 { target.min(most) } else { most };
        // In thousandths, because the limits are not whole percentages.
        let limits = [most * 8, most * 9, most * 10, most * 15];
        let of_cib = share.map_or(Mode::Negligible, |share| mode_by_limits(share * 10, limits));
        // A single processor is saturated well below a load of 1.
        let cores = if load.cores == 1 { 6 } else { u128::from(load.cores) * 10 };
        let limits = [12, 16, 20].map(|factor| target * cores * factor);
        let [low, medium, high] = limits;
        let average = load.average.filter(|_| target > 0).map(|average| u128::from(average) * 100);
        let of_machine = average
            .map_or(Mode::Negligible, |average| mode_by_limits(average, [low, medium, high, u128::MAX]));
        let shares = [("CIB", of_cib, share.unwrap_or(0)), ("CPU", of_machine, average.unwrap_or(0) / 100)];
        for (what, mode, hundredths) in shares.into_iter().filter(|(_, mode, _)| *mode >= Mode::High) {
            let how = if mode == Mode::Extreme { "Extreme" } else { "High" };
            let text = format!("{how} {what} load detected: {}.{:02}", hundredths / 100, hundredths % 100);
            io.log(Level::Notice, text);
        }
        of_cib.max(of_machine)
    }

    /// Handles a `throttle` message.
    pub fn peer_announced(&mut self, io: &mut Io, view: &View, message: &Envelope) {
        let number = |name: &str| message.extra(name).and_then(|text| text.parse::<u32>().ok());
        let Some(node) = message.src.as_deref().filter(|node| view.peers.by_name(node).is_some()) else {
            return;
        };
        let (Some(mode), Some(max)) = (number("crm-limit-mode"), number("crm-limit-max")) else { return };
        // An unknown mode counts as high.
        let mode = Mode::ALL.into_iter().find(|known| known.value() == mode).unwrap_or(Mode::High);
        let capacity = Capacity { mode, max };
        self.nodes.insert(node.into(), capacity);
        let text = format!(
            "Node {node} has {} load and supports at most {max} jobs; new job limit {}",
            mode.as_str(),
            capacity.jobs()
        );
        io.log(Level::Debug, text);
    }

    /// Sets the job and batch limits of a transition.
    pub fn limit(&self, walk: &mut Walk, peers: &Peers) {
        let mut busiest = Mode::Negligible;
        let mut count = 0;
        for node in peers.active() {
            walk.limit_jobs(&node.name, Some(self.jobs_on(&node.name)));
            count += 1;
            if let Some(announced) = self.nodes.get(&node.name) {
                busiest = busiest.max(announced.mode);
            }
        }
        // All nodes write to one CIB, so an overloaded node slows down all.
        let fitting = match busiest {
            Mode::Extreme => Some(count / 4),
            Mode::High => Some(count / 2),
            _ => None,
        };
        let configured =
            walk.graph().options.batch_limit.trim().parse::<u32>().ok().filter(|&limit| limit > 0);
        walk.limit_batch(fitting.map(|limit| limit.max(1)).into_iter().chain(configured).min());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_node_takes_less_but_never_nothing() {
        let jobs = |mode, max| Capacity { mode, max }.jobs();
        assert_eq!(Mode::ALL.map(|mode| jobs(mode, 16)), [16, 8, 4, 1, 1]);
        assert_eq!(Mode::ALL.map(|mode| jobs(mode, 0)), [1; 5]);
    }

    #[test]
    fn the_load_of_a_machine_is_seen_by_its_processors() {
        let mut cx = crate::core::Context::new(crate::core::Config::for_test(), model::Now::default());
        let mut mode = |cores, average| {
            cx.throttle
                .mode_of(&mut cx.io, &cx.view, &Load { cores, average: Some(average), cib_time: None })
                .as_str()
        };
        // load-threshold is 80 %: 1.2, 1.6 and 2 times that of 4 processors are 3.84, 5.12 and 6.4.
        let averages = [384, 385, 513, 641, 100_000];
        assert_eq!(averages.map(|average| mode(4, average)), ["negligible", "low", "medium", "high", "high"]);
        assert_eq!([57, 58, 77, 97].map(|average| mode(1, average)), ["negligible", "low", "medium", "high"]);
    }

    #[test]
    fn a_cib_manager_at_its_end_counts_though_the_machine_is_idle() {
        let mut throttle = Throttle::default();
        let at = |secs| Instant::since_origin(Duration::from_secs(secs));
        let used = |secs| Some(Duration::from_secs(secs));
        assert_eq!(throttle.cib_share(at(10), used(5)), None);
        assert_eq!(throttle.cib_share(at(40), used(20)), Some(50));
        assert_eq!(throttle.cib_share(at(70), used(3)), None, "another process");
        assert_eq!(mode_by_limits(960, [760, 855, 950, 1425]), Mode::High);
    }
}
