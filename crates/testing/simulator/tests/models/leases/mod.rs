// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule F10: three nodes, of which one holds a lease.
//!
//! Time advances in rounds, in which each node sends a beacon. A round is so long that the holder's term and its peers' expiry end in the
//! same one, so any lost round shows. Faults happen between any two beacons.

use messages::core::{ClusterNode, Incarnation, Member, Membership};
use model::Instant;
use model::sbd::LeaseTimes;
use sbd::core::lease::{Beacon, Input, Lease, RingSettings};
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::BTreeMap;
use std::time::Duration;

const EXPIRY_IS_TRUE: &str = "a lease that is reported as expired has reset its node";
const EXPIRES: &str = "a lease is reported as expired";
const HOLDER: usize = 0;
/// This timeout gives a term of 2.4 s, and an expiry of 3.37 s.
const WATCHDOG: Duration = Duration::from_secs(2);
const ROUND: Duration = Duration::from_millis(1_150);
/// The short rounds before the first fault, in which the lease begins, and all rounds.
const CALM_ROUNDS: u32 = 3;
const ROUNDS: u32 = CALM_ROUNDS + 5;
const SETTINGS: RingSettings =
    RingSettings { detection: Duration::ZERO, has_small_quorums: false, expected_votes: None };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// The next node sends its beacon, if it can.
    Turn,
    /// This node is cut off, and the others are together; `None` merges all.
    Isolate(Option<usize>),
    /// A node takes no input until it resumes.
    Stall(usize),
    Resume,
    /// A peer's SBD exits, while its Corosync runs on.
    Exit(usize),
    /// An SBD starts. On the holder's machine, that is a boot without a lease.
    Start(usize),
    /// The holder's machine boots with an SBD that knows no leases.
    BootWithout,
    /// The holder asks for a longer term, or (below) for none.
    Lengthen,
    Release,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Delivery {
    Ring { number: u8, members: [bool; 3], lives: [Option<u8>; 3] },
    Beacon(usize, Beacon),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct World {
    /// `None` while no SBD runs.
    leases: [Option<Lease>; 3],
    lives: [u8; 3],
    is_holder_up: bool,
    order: [usize; 3],
    turns: u32,
    isolated: Option<usize>,
    ring: u8,
    /// The stalled node, and what waits for it.
    stalled: Option<(usize, Vec<Delivery>)>,
    /// The holder has been in a majority since its last reset.
    may_have_resources: bool,
    faults_left: u32,
}

impl World {
    fn new(order: [usize; 3], faults: u32) -> World {
        let mut world = World {
            leases: [None, None, None],
            lives: [0; 3],
            is_holder_up: false,
            order,
            turns: 0,
            isolated: None,
            ring: 0,
            stalled: None,
            may_have_resources: false,
            faults_left: faults,
        };
        (0..3).for_each(|node| world.step(Step::Start(node)));
        world.leases[HOLDER].as_mut().unwrap().set_wanted(true);
        (0..3 * CALM_ROUNDS).for_each(|_| world.step(Step::Turn));
        assert!(world.leases[HOLDER].as_ref().unwrap().deadline().is_some());
        world
    }

    fn now(&self) -> Instant {
        let calm = (self.turns / 3).min(CALM_ROUNDS - 1);
        Instant::since_origin(LeaseTimes::INTERVAL_MIN * calm + ROUND * (self.turns / 3 - calm))
    }

    fn are_connected(&self, a: usize, b: usize) -> bool {
        let is_apart = |node| self.isolated == Some(node) || node == HOLDER && !self.is_holder_up;
        a == b || !is_apart(a) && !is_apart(b)
    }

    fn is_stalled(&self, node: usize) -> bool {
        self.stalled.as_ref().is_some_and(|(stalled, _)| *stalled == node)
    }

    fn deliver(&mut self, to: usize, delivery: Delivery) {
        if let Some((_, waiting)) = self.stalled.as_mut().filter(|(stalled, _)| *stalled == to) {
            return waiting.push(delivery);
        }
        let input = match delivery {
            Delivery::Beacon(from, beacon) => Input::Beacon(from as u32, beacon),
            Delivery::Ring { number, members, lives } => {
                let member = |node: usize| Member {
                    process: lives[node].filter(|_| members[node]).map(|life| Incarnation(life.into())),
                    ..Member::new(ClusterNode { id: node as u32, name: "n".into() }, members[node], false)
                };
                let quorate = members.iter().filter(|it| **it).count() > 1;
                Input::Membership(Membership {
                    generation: 0,
                    ring: number.into(),
                    quorate,
                    nodes: (0..3).map(member).collect(),
                })
            }
        };
        let now = self.now();
        self.leases[to].iter_mut().for_each(|lease| lease.handle(now, input.clone()));
    }

    fn announce(&mut self) {
        self.ring += 1;
        self.may_have_resources |= (1..3).any(|peer| self.are_connected(HOLDER, peer));
        let lives = [0, 1, 2].map(|node| self.leases[node].as_ref().map(|_| self.lives[node]));
        for node in 0..3 {
            let members = [0, 1, 2].map(|other| self.are_connected(node, other));
            self.deliver(node, Delivery::Ring { number: self.ring, members, lives });
        }
    }

    fn end(&mut self, node: usize) {
        self.leases[node] = None;
        self.stalled.take_if(|(stalled, _)| *stalled == node);
        self.may_have_resources &= node != HOLDER;
        self.is_holder_up &= node != HOLDER;
        self.announce();
    }

    fn take_turn(&mut self) {
        let (node, now) = (self.order[self.turns as usize % 3], self.now());
        let is_stalled = self.is_stalled(node);
        if let Some(beacon) = self.leases[node].as_mut().filter(|_| !is_stalled).and_then(|it| it.poll(now)) {
            for to in Vec::from_iter((0..3).filter(|to| self.are_connected(node, *to))) {
                self.deliver(to, Delivery::Beacon(node, beacon.clone()));
            }
        }
        self.turns += 1;
        if self.leases[HOLDER].as_ref().and_then(Lease::deadline).is_some_and(|at| at <= self.now()) {
            self.end(HOLDER);
        }
    }

    fn step(&mut self, step: Step) {
        let now = self.now();
        let holder = self.leases[HOLDER].as_mut();
        match step {
            Step::Turn => self.take_turn(),
            Step::Isolate(node) => {
                self.isolated = node;
                self.announce();
            }
            Step::Stall(node) => self.stalled = Some((node, Vec::new())),
            Step::Resume => {
                let (node, waiting) = self.stalled.take().unwrap();
                waiting.into_iter().for_each(|delivery| self.deliver(node, delivery));
            }
            Step::Exit(node) => self.end(node),
            Step::Start(node) => {
                self.lives[node] += 1;
                self.is_holder_up |= node == HOLDER;
                let mut lease = Lease::new(u64::from(self.lives[node]) * 100, WATCHDOG);
                lease.handle(now, Input::Joined(node as u32));
                lease.handle(now, Input::Settings(SETTINGS));
                self.leases[node] = Some(lease);
                self.announce();
            }
            Step::BootWithout => {
                self.is_holder_up = true;
                self.announce();
            }
            Step::Lengthen => holder.unwrap().set_watchdog(WATCHDOG + 2 * ROUND),
            Step::Release => holder.unwrap().set_wanted(false),
        }
    }

    /// Whether a peer reports the holder's lease as expired in the current ring; the fencer ignores any other report. Of a member that
    /// has booted without leases, that speaks only for its earlier life.
    fn is_reported(&self) -> bool {
        let counts = |peer: &usize| self.leases[HOLDER].is_some() || !self.are_connected(HOLDER, *peer);
        let mut reports = (1..3).filter(counts).filter_map(|peer| Some(self.leases[peer].as_ref()?.report()));
        reports.any(|it| it.ring == u64::from(self.ring) && it.expired.contains(&(HOLDER as u32)))
    }
}

struct Leases {
    faults: u32,
}

impl Model for Leases {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        let whole = [[0, 1, 2], [2, 1, 0]].map(|order| World::new(order, self.faults));
        let with_one_apart = whole.iter().flat_map(|world| {
            (0..3).map(|node| {
                let mut world = world.clone();
                world.step(Step::Isolate(Some(node)));
                world
            })
        });
        with_one_apart.chain(whole.clone()).collect()
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        let runs = |node: &usize| world.leases[*node].is_some();
        steps.extend((world.turns < 3 * ROUNDS).then_some(Step::Turn));
        steps.extend(world.stalled.as_ref().map(|_| Step::Resume));
        steps.extend((1..3).filter(|node| !runs(node)).map(Step::Start));
        if world.faults_left > 0 {
            let partitions = [None, Some(0), Some(1), Some(2)].into_iter();
            steps.extend(partitions.filter(|it| *it != world.isolated).map(Step::Isolate));
            steps.extend((0..3).filter(|node| runs(node) && world.stalled.is_none()).map(Step::Stall));
            steps.extend((1..3).filter(runs).map(Step::Exit));
            steps.extend([Step::Lengthen, Step::Release].into_iter().filter(|_| runs(&HOLDER)));
            steps.extend((!runs(&HOLDER)).then_some(Step::Start(HOLDER)));
            steps.extend((!world.is_holder_up).then_some(Step::BootWithout));
        }
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        let mut next = world.clone();
        next.faults_left -= u32::from(!matches!(step, Step::Turn | Step::Resume | Step::Start(1..)));
        next.step(step);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Leases>> {
        vec![
            Property::always(EXPIRY_IS_TRUE, |_, world: &World| {
                !(world.is_reported() && world.may_have_resources)
            }),
            Property::sometimes(EXPIRES, |_, world: &World| world.is_reported()),
        ]
    }
}

/// Explores the model up to the first violation. Returns the examples of the properties.
fn check(faults: u32) -> BTreeMap<&'static str, Vec<Step>> {
    let checker = Leases { faults }.checker().finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join();
    println!("leases, {faults} faults: {} states", checker.unique_state_count());
    checker.discoveries().into_iter().map(|(name, path)| (name, path.into_actions())).collect()
}

#[test]
fn an_expired_lease_means_a_reset() {
    let faults = std::env::var("SYSTOLE_MODEL_FAULTS")
        .map_or(if crate::IS_SAMPLE { 1 } else { 2 }, |text| text.parse().unwrap());
    let mut found = check(faults);
    assert!(found.remove(EXPIRES).is_some() && found.is_empty(), "{found:?}");
}

#[cfg(feature = "flaws")]
#[test]
fn mutants_report_a_running_holder_as_reset() {
    use model::Flaw::{LeaseByMinority, LeaseForgotten, LeaseFromAnswer};
    crate::with_mutants(|| {
        for flaw in [LeaseFromAnswer, LeaseByMinority, LeaseForgotten] {
            model::flaw::put_back(Some(flaw));
            let found = check(2);
            assert!(found.contains_key(EXPIRY_IS_TRUE), "{flaw:?}: {found:?}");
        }
    });
}
