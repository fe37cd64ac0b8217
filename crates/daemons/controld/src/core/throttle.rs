// SPDX-License-Identifier: GPL-2.0-or-later
//! How much may be under way at once: on each node, and in the cluster.
//!
//! Decides: how busy this node is and how many operations it takes, which all controllers are told; and as DC, what that means
//! for the walk. Given: readings of the machine's load, `load-threshold`, `node-action-limit`, what others say. Leaves to
//! others: reading the load (the shell), holding actions back ([`graph::walk`]), which never holds back fencing.

use super::Effect;
use super::context::Context;
use super::dc::Dc;
use messages::controller::Envelope;
use messages::core::{EffectId, Level, Output};
use model::Instant;
use std::collections::BTreeMap;
use std::time::Duration;

/// How often the load is looked at.
const PAUSE: Duration = Duration::from_secs(30);

/// How busy a machine is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Load {
    /// Its processors.
    pub cores: u32,
    /// In hundredths: how many processes wanted to run, on average, in the last minute. None if nobody knows.
    pub average: Option<u32>,
    /// All the processor time that the node's CIB manager has used. It works in one thread, and may be at its end long before
    /// the machine is.
    pub cib_time: Option<Duration>,
}

/// How busy a node is, as controllers tell each other.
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

    /// The number it has in messages.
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

/// What a node takes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Capacity {
    mode: Mode,
    max: u32,
}

impl Capacity {
    /// How many operations may be under way there; one always may.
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
pub(super) struct Throttle {
    /// What nodes have told, by name in lower case.
    nodes: BTreeMap<String, Capacity>,
    /// How many operations this node takes at most.
    own_max: u32,
    measure_at: Option<Instant>,
    cib_time: Option<(Instant, Duration)>,
    told: Option<Capacity>,
    measured: u64,
}

impl Default for Throttle {
    fn default() -> Throttle {
        Throttle {
            nodes: BTreeMap::new(),
            own_max: 2,
            measure_at: None,
            cib_time: None,
            told: None,
            measured: 0,
        }
    }
}

impl Throttle {
    pub fn next_timeout(&self) -> Option<Instant> {
        self.measure_at
    }

    /// Somebody has come who has not heard how busy this node is.
    pub fn tell_again(&mut self) {
        self.told = None;
    }

    /// Of a node that has not told yet, it is thought that it is like this one, and not quite idle.
    fn jobs_on(&self, node: &str) -> u32 {
        let unknown = Capacity { mode: Mode::Low, max: self.own_max };
        self.nodes.get(&node.to_ascii_lowercase()).copied().unwrap_or(unknown).jobs()
    }

    /// The share of one processor that the CIB manager has used since the last reading, in percent.
    fn cib_share(&mut self, now: Instant, time: Option<Duration>) -> Option<u128> {
        let before = std::mem::replace(&mut self.cib_time, time.map(|time| (now, time)));
        let ((then, before), time) = before.zip(time)?;
        let passed = now.since(then).as_millis();
        // It may have been started anew.
        let used = time.checked_sub(before)?.as_millis();
        (passed > 0).then(|| used * 100 / passed)
    }
}

/// The first limits that a value does not pass end the climb.
fn climb(value: u128, limits: [u128; 4]) -> Mode {
    let passed = limits.into_iter().take_while(|limit| value > *limit).count();
    Mode::ALL.into_iter().nth(passed).unwrap_or(Mode::Extreme)
}

impl Context {
    /// Looks at the load if it is time to.
    pub fn measure_load(&mut self) {
        if self.throttle.measure_at.is_some_and(|at| at > self.now.instant) {
            return;
        }
        self.throttle.measure_at = Some(self.now.instant + PAUSE);
        self.throttle.measured += 1;
        let id = EffectId(self.throttle.measured);
        self.outputs.push_back(Output::Effect { id, effect: Effect::MeasureLoad });
    }

    /// The load is known: tells everybody if they have to know.
    pub fn load_measured(&mut self, load: &Load) {
        let configured = self.config.node_action_limit.unwrap_or(self.options.node_action_limit);
        let max = if configured > 0 { configured } else { load.cores.saturating_mul(2).max(1) };
        self.throttle.own_max = max;
        let mode = self.mode_of(load);
        let capacity = Capacity { mode, max };
        if self.throttle.told == Some(capacity) {
            return;
        }
        let was = self.throttle.told.replace(capacity).map_or("undetermined", |told| told.mode.as_str());
        self.log(Level::Info, format!("New throttle mode: {} load (was {was})", mode.as_str()));
        let message = self
            .request("throttle", "crmd", "crmd")
            .with_extra("crm-limit-mode", mode.value())
            .with_extra("crm-limit-max", max);
        self.send(&message, "throttle_send_command");
    }

    fn mode_of(&mut self, load: &Load) -> Mode {
        let target = u128::from(self.options.load_threshold);
        let share = self.throttle.cib_share(self.now.instant, load.cib_time);
        let most = if load.cores == 1 { 40 } else { 95 };
        let most = if target > 0 { target.min(most) } else { most };
        // In thousandths, as the limits are no whole percents.
        let limits = [most * 8, most * 9, most * 10, most * 15];
        let of_cib = share.map_or(Mode::Negligible, |share| climb(share * 10, limits));
        // A single processor is busy long before one process always wants it.
        let cores = if load.cores == 1 { 6 } else { u128::from(load.cores) * 10 };
        let limits = [12, 16, 20].map(|factor| target * cores * factor);
        let [low, medium, high] = limits;
        let average = load.average.filter(|_| target > 0).map(|average| u128::from(average) * 100);
        let of_machine =
            average.map_or(Mode::Negligible, |average| climb(average, [low, medium, high, u128::MAX]));
        let shares = [("CIB", of_cib, share.unwrap_or(0)), ("CPU", of_machine, average.unwrap_or(0) / 100)];
        for (what, mode, hundredths) in shares.into_iter().filter(|(_, mode, _)| *mode >= Mode::High) {
            let how = if mode == Mode::Extreme { "Extreme" } else { "High" };
            let text = format!("{how} {what} load detected: {}.{:02}", hundredths / 100, hundredths % 100);
            self.log(Level::Notice, text);
        }
        of_cib.max(of_machine)
    }

    /// A controller says how busy its node is.
    pub fn note_load(&mut self, message: &Envelope) {
        let number = |name: &str| message.extra(name).and_then(|text| text.parse::<u32>().ok());
        let Some(node) = message.src.as_deref().filter(|node| self.peers.by_name(node).is_some()) else {
            return;
        };
        let (Some(mode), Some(max)) = (number("crm-limit-mode"), number("crm-limit-max")) else { return };
        // What is not known is thought to be worse than what is.
        let mode = Mode::ALL.into_iter().find(|known| known.value() == mode).unwrap_or(Mode::High);
        let capacity = Capacity { mode, max };
        self.throttle.nodes.insert(node.to_ascii_lowercase(), capacity);
        let text = format!(
            "Node {node} has {} load and supports at most {max} jobs; new job limit {}",
            mode.as_str(),
            capacity.jobs()
        );
        self.log(Level::Debug, text);
    }
}

impl Dc {
    /// Tells the walk how much its nodes take.
    pub fn limit_walk(&mut self, cx: &Context) {
        let Some(walk) = &mut self.walk else { return };
        let mut busiest = Mode::Negligible;
        let mut count = 0;
        for node in cx.peers.active() {
            walk.limit_jobs(&node.name, Some(cx.throttle.jobs_on(&node.name)));
            count += 1;
            if let Some(told) = cx.throttle.nodes.get(&node.name.to_ascii_lowercase()) {
                busiest = busiest.max(told.mode);
            }
        }
        // All nodes write into one CIB, so one that is out of breath slows them all down.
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
        let config = crate::core::Config {
            compat: model::CompatLevel::NEWEST.into(),
            uuid: "x".into(),
            readable_level: None,
            infrastructure: "x".into(),
            have_watchdog: false,
            start_in_standby: None,
            node_action_limit: None,
            respawned: false,
        };
        let mut cx = Context::new(config, model::Now::default());
        let mut mode =
            |cores, average| cx.mode_of(&Load { cores, average: Some(average), cib_time: None }).as_str();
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
        assert_eq!(climb(960, [760, 855, 950, 1425]), Mode::High);
    }
}
