// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates plans of operations. Each round has one, mostly with faults before it or in its course, and then the repairs.

use crate::fault::Fault;
use crate::scenario::{Moment, Scenario};
use crate::task::Task;
use crate::topology::Topology;
use crate::workload::Workload;
use messages::core::Service;
use rng::Rng;
use std::time::Duration;

const ROUNDS: u32 = 5;
/// Long enough for the repairs, the end of all leases, and the quiet after which old causes explain nothing.
const ROUND: Duration = Duration::from_secs(1200);
const FIRST_AT: Duration = Duration::from_secs(400);
const REPAIR_AFTER: Duration = Duration::from_secs(300);
const UNDRAIN_AFTER: Duration = Duration::from_secs(800);

struct Dice {
    rng: Rng,
    nodes: Vec<String>,
    resources: Vec<String>,
    has_stops: bool,
}

/// Generates a seed's plan of operations. Every second seed has the feature `services`, and every fourth also stops and cleans up.
pub fn operations(seed: u64, nodes: usize) -> Scenario {
    let mut topology = Topology::default();
    if seed % 2 == 1 {
        topology.add(crate::topology::Feature::Services);
    }
    let guards = format!("Seed {seed}: operations on {nodes} nodes.");
    let mut scenario = Scenario {
        guards,
        absent: Vec::new(),
        faults: Vec::new(),
        ..super::plan(topology, seed, nodes, Some(0))
    };
    let resources = Workload::of(&scenario).resources();
    let mut dice = Dice {
        rng: Rng::new(seed ^ 0x0_9E4A_7E00),
        nodes: scenario.names(),
        resources,
        has_stops: seed % 4 == 3,
    };
    // About the time that an operation takes.
    let course = scenario.agents_take.unwrap_or(Duration::from_millis(200)) * 4;
    for start in (0..ROUNDS).map(|round| FIRST_AT + ROUND * round) {
        let (desk, resource) = (dice.node(), dice.rng.one_of(&dice.resources).clone());
        let task = dice.task(&desk, resource.clone());
        let (drained, course) = match &task {
            Task::Drain(node) => (vec![node.clone()], course),
            Task::Update(_, nodes) => (nodes.clone(), course + Duration::from_secs(100)),
            Task::RollingRestart(_) => (Vec::new(), course * 3),
            _ => (Vec::new(), course),
        };
        let sequel = match &task {
            Task::Stop(resource) => Some(Task::Start(resource.clone())),
            _ => None,
        };
        let mut add = |at, fault| scenario.faults.push(Moment { at, fault });
        add(start, Fault::Operate(desk.clone(), task));
        for _ in 0..dice.rng.roll(3) {
            let offset = dice.rng.span(course);
            add(
                if dice.rng.one_in(5) { start - offset / 4 } else { start + offset },
                dice.fault(resource.clone()),
            );
        }
        let repairs =
            [Fault::Mend, Fault::Heal].into_iter().chain(dice.nodes.iter().cloned().map(Fault::Start));
        repairs.for_each(|repair| add(start + REPAIR_AFTER, repair));
        if let Some(task) = sequel {
            add(start + UNDRAIN_AFTER, Fault::Operate(desk.clone(), task));
        }
        for (node, turn) in drained.into_iter().zip(0..) {
            add(
                start + UNDRAIN_AFTER + Duration::from_secs(100) * turn,
                Fault::Operate(desk.clone(), Task::Undrain(node)),
            );
        }
    }
    // The scenario's text has milliseconds.
    scenario
        .faults
        .iter_mut()
        .for_each(|it| it.at = Duration::new(it.at.as_secs(), it.at.subsec_millis() * 1_000_000));
    scenario.faults.sort_by_key(|moment| moment.at);
    scenario
}

impl Dice {
    fn node(&mut self) -> String {
        self.rng.one_of(&self.nodes).clone()
    }

    fn task(&mut self, desk: &str, resource: String) -> Task {
        let node = self.node();
        match self.rng.roll(if self.has_stops { 12 } else { 9 }) {
            0 | 1 => Task::Restart(resource, self.rng.one_in(3).then_some(node)),
            2 | 3 => Task::RollingRestart(resource),
            4 | 5 => Task::Move(resource, self.rng.one_in(2).then_some(node)),
            6 => Task::Drain(node),
            9 | 10 => Task::Stop(resource),
            11 => Task::CleanUp(self.rng.one_in(2).then_some(resource)),
            _ => {
                let mut nodes = vec![node];
                nodes.extend(Some(self.node()).filter(|next| next != desk && !nodes.contains(next)));
                Task::Update(if self.rng.one_in(3) { 100 } else { 0 }, nodes)
            }
        }
    }

    fn fault(&mut self, resource: String) -> Fault {
        let node = self.node();
        match self.rng.roll(14) {
            0 | 1 => Fault::Crash(node),
            2 => Fault::Split(vec![node]),
            3 => Fault::Stop(node),
            4 => Fault::Kill(
                *self.rng.one_of(&[Service::Based, Service::Controld, Service::Attrd]),
                node,
                Duration::from_secs(1),
            ),
            5 => Fault::Fail(resource),
            6 => Fault::NoStart(resource, node),
            7 => Fault::NoStop(resource, node),
            8 => Fault::Refresh,
            9 | 10 => Fault::Calendar(node, *self.rng.one_of(&[-3600, 3600])),
            11 => Fault::Cancel,
            _ => Fault::KillWorker,
        }
    }
}
