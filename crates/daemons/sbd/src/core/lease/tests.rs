// SPDX-License-Identifier: GPL-2.0-or-later
//! Inquisitors with leases in virtual time. The model check is in the simulator's tests.

use super::{Beacon, Input, RingSettings};
use crate::core::inquisitor::{Action, Event, Inquisitor, InquisitorConfig, ServantExit, Subject};
use messages::core::{ClusterNode, Member, Membership};
use messages::fencer::{OwnLease, SbdState};
use model::Instant;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

const STEP_MS: u64 = 10;
/// Corosync's detection time with a `token` of one second.
const DETECTION_MS: u64 = 2_250;
const SETTINGS: RingSettings = RingSettings {
    detection: Duration::from_millis(DETECTION_MS),
    has_small_quorums: false,
    expected_votes: None,
};

struct Node {
    sbd: Inquisitor,
    fed_at_ms: u64,
    reset_at_ms: Option<u64>,
    has_exited: bool,
}

/// Nodes 0 to n - 1.
struct Cluster {
    nodes: Vec<Node>,
    watchdog_ms: u64,
    now_ms: u64,
    /// The nodes that are cut off, each by itself.
    cut: BTreeSet<usize>,
    /// The nodes whose SBD knows no leases.
    bystanders: BTreeSet<usize>,
    /// Until then the ring delivers nothing, and the Pacemaker servants (below) report nothing.
    stalled_until_ms: u64,
    silent_until_ms: u64,
    queue: VecDeque<(usize, Beacon)>,
}

impl Cluster {
    fn new(size: usize, watchdog_s: u64, bystanders: &[usize]) -> Cluster {
        let terms = InquisitorConfig {
            subjects: vec![Subject::Pacemaker, Subject::Cluster],
            disks_decide: true,
            has_watchdog: true,
            watchdog: Duration::from_secs(watchdog_s),
            warn: Duration::ZERO,
            report_timeout: Duration::from_secs(4),
            restart_interval: Duration::from_secs(5),
            restarts_max: 1,
        };
        let node = |_| Node {
            sbd: Inquisitor::new(terms.clone(), Instant::default(), 1),
            fed_at_ms: 0,
            reset_at_ms: None,
            has_exited: false,
        };
        let mut cluster = Cluster {
            nodes: (0..size).map(node).collect(),
            watchdog_ms: watchdog_s * 1000,
            now_ms: 0,
            cut: BTreeSet::new(),
            bystanders: bystanders.iter().copied().collect(),
            stalled_until_ms: 0,
            silent_until_ms: 0,
            queue: VecDeque::new(),
        };
        for index in (0..size).filter(|index| !bystanders.contains(index)) {
            cluster.handle(index, Event::UsesLeases(true));
            cluster.handle(index, Event::Active(true));
            cluster.handle(index, Event::Lease(Input::Joined(index as u32)));
        }
        cluster.set(SETTINGS);
        cluster.announce();
        cluster.pass(5_000);
        cluster
    }

    fn handle(&mut self, index: usize, event: Event) {
        let node = &mut self.nodes[index];
        if node.reset_at_ms.is_some() || self.bystanders.contains(&index) && matches!(event, Event::Lease(_))
        {
            return;
        }
        for action in node.sbd.handle(Instant::since_origin(Duration::from_millis(self.now_ms)), event) {
            match action {
                Action::Feed => node.fed_at_ms = self.now_ms,
                Action::Send(beacon) => {
                    self.queue.push_back((index, Beacon::from_xml(&beacon.to_xml()).unwrap()))
                }
                Action::Panic(_) => node.reset_at_ms = Some(self.now_ms),
                Action::End { .. } => node.has_exited = true,
                _ => {}
            }
        }
    }

    fn set(&mut self, settings: RingSettings) {
        (0..self.nodes.len()).for_each(|index| self.handle(index, Event::Lease(Input::Settings(settings))));
    }

    fn are_connected(&self, a: usize, b: usize) -> bool {
        a == b || !self.cut.contains(&a) && !self.cut.contains(&b)
    }

    fn announce(&mut self) {
        for index in 0..self.nodes.len() {
            let member = |other: usize| {
                let is_member = self.are_connected(index, other);
                let node = ClusterNode { id: other as u32, name: format!("n{other}").as_str().into() };
                Member::new(node, is_member, is_member && !self.bystanders.contains(&other))
            };
            let nodes: Vec<Member> = (0..self.nodes.len()).map(member).collect();
            let quorate = 2 * nodes.iter().filter(|it| it.is_member()).count() > nodes.len();
            let membership = Membership { generation: self.now_ms, ring: self.now_ms, quorate, nodes };
            self.handle(index, Event::Lease(Input::Membership(membership)));
        }
    }

    /// Cuts nodes off one after the other, each at the last moment before the ring has formed without the one before.
    fn lose(&mut self, nodes: &[usize]) {
        self.cut.extend(nodes);
        self.stalled_until_ms = self.now_ms + DETECTION_MS * nodes.len() as u64;
        self.pass(self.stalled_until_ms - self.now_ms - STEP_MS);
        self.announce();
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / STEP_MS {
            self.now_ms += STEP_MS;
            for index in 0..self.nodes.len() {
                let node = &mut self.nodes[index];
                if !node.has_exited && self.now_ms >= node.fed_at_ms + self.watchdog_ms {
                    node.reset_at_ms.get_or_insert(self.now_ms);
                }
                if self.now_ms % 250 == STEP_MS {
                    self.handle(index, Event::Healthy(1));
                    self.handle(
                        index,
                        if self.now_ms < self.silent_until_ms { Event::Tick } else { Event::Healthy(0) },
                    );
                }
                if self.nodes[index]
                    .sbd
                    .next_timeout()
                    .is_some_and(|at| at.elapsed().as_millis() <= self.now_ms.into())
                {
                    self.handle(index, Event::Tick);
                }
            }
            while self.now_ms >= self.stalled_until_ms
                && let Some((from, beacon)) = self.queue.pop_front()
            {
                for to in Vec::from_iter((0..self.nodes.len()).filter(|to| self.are_connected(from, *to))) {
                    self.handle(to, Event::Lease(Input::Beacon(from as u32, beacon.clone())));
                }
            }
        }
    }

    fn reset(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|index| self.nodes[*index].reset_at_ms.is_some()).collect()
    }

    fn own(&self, index: usize) -> OwnLease {
        self.nodes[index].sbd.leases().unwrap().own
    }

    /// Returns the time at which node 0 first knows of an expired lease; `None` if it does not within a minute.
    fn await_expiry(&mut self) -> Option<u64> {
        (0..60_000 / STEP_MS).find_map(|_| {
            self.pass(STEP_MS);
            (!self.nodes[0].sbd.leases()?.expired.is_empty()).then_some(self.now_ms)
        })
    }
}

#[test]
fn a_node_that_is_cut_off_is_reset_before_the_announced_wait_ends() {
    for (watchdog_s, phase_ms) in
        [1, 5, 20].into_iter().flat_map(|it| (0..300).step_by(70).map(move |ms| (it, ms)))
    {
        let mut cluster = Cluster::new(3, watchdog_s, &[]);
        cluster.pass(phase_ms);
        let (OwnLease::Held { wait_ms }, cut_at) = (cluster.own(2), cluster.now_ms) else {
            panic!("no lease")
        };
        cluster.lose(&[2]);
        let known_at = cluster.await_expiry().unwrap();
        assert_eq!(cluster.reset(), [2]);
        assert!(cluster.nodes[2].reset_at_ms.unwrap() + 700 < known_at);
        assert!(known_at <= cut_at + u64::from(wait_ms) + 2 * STEP_MS, "{known_at} {cut_at} {wait_ms}");
    }
}

#[test]
fn the_others_survive_two_losses_in_a_row() {
    for (watchdog_s, phase_ms) in
        [1, 5].into_iter().flat_map(|it| (0..300).step_by(30).map(move |ms| (it, ms)))
    {
        let mut cluster = Cluster::new(5, watchdog_s, &[]);
        cluster.pass(phase_ms);
        cluster.lose(&[3, 4]);
        cluster.pass(30_000);
        assert_eq!(cluster.reset(), [3, 4]);
    }
}

#[test]
fn members_without_leases_confirm_but_do_not_testify() {
    let mut cluster = Cluster::new(3, 5, &[1]);
    cluster.lose(&[2]);
    assert_eq!((cluster.await_expiry(), cluster.reset()), (None, vec![2]));
    assert!(matches!(cluster.own(0), OwnLease::Held { .. }));
}

#[test]
fn a_longer_term_counts_only_once_a_majority_knows_it() {
    let longer = RingSettings { detection: Duration::from_secs(10), ..SETTINGS };
    for is_confirmed in [false, true] {
        let mut cluster = Cluster::new(3, 5, &[]);
        cluster.handle(2, Event::Lease(Input::Settings(longer)));
        cluster.pass(if is_confirmed { 2_000 } else { 0 });
        let cut_at = cluster.now_ms;
        cluster.lose(&[2]);
        let known_at = cluster.await_expiry().unwrap();
        assert_eq!((cluster.reset(), known_at - cut_at > 20_000), (vec![2], is_confirmed));
    }
}

#[test]
fn the_former_term_outlasts_the_stall_after_shortened_timeouts() {
    let mut cluster = Cluster::new(3, 5, &[]);
    let usual = cluster.own(0);
    cluster.set(RingSettings { detection: Duration::from_secs(7), ..SETTINGS });
    cluster.pass(2_000);
    cluster.set(SETTINGS);
    cluster.pass(1_000);
    cluster.stalled_until_ms = cluster.now_ms + 10_000;
    cluster.pass(30_000);
    assert_eq!((cluster.reset(), cluster.own(0)), (vec![], usual));
}

#[test]
fn a_lease_ends_where_a_minority_can_have_quorum_or_the_option_is_off() {
    let changes: [fn(&mut Cluster); 3] = [
        |cluster| cluster.set(RingSettings { has_small_quorums: true, ..SETTINGS }),
        |cluster| cluster.set(RingSettings { expected_votes: Some(2), ..SETTINGS }),
        |cluster| cluster.handle(2, Event::UsesLeases(false)),
    ];
    for change in changes {
        let mut cluster = Cluster::new(3, 5, &[]);
        change(&mut cluster);
        cluster.pass(1_000);
        cluster.lose(&[2]);
        assert_eq!((cluster.await_expiry(), cluster.reset()), (None, vec![]));
    }
}

#[test]
fn a_clean_stop_needs_no_majority_but_an_exit_with_resources_does() {
    let mut cluster = Cluster::new(3, 5, &[]);
    cluster.handle(0, Event::Ended(0, ServantExit::CleanStop));
    cluster.handle(0, Event::UsesLeases(false));
    cluster.cut.extend([0, 1]);
    cluster.handle(1, Event::Stop);
    cluster.pass(20_000);
    assert_eq!((cluster.reset(), cluster.nodes[1].has_exited), (vec![1, 2], false));

    let mut cluster = Cluster::new(3, 5, &[]);
    cluster.handle(1, Event::Stop);
    cluster.pass(2_000);
    assert!(cluster.nodes[1].has_exited && cluster.reset().is_empty());
}

#[test]
fn a_short_watchdog_bears_with_the_daemons_as_long_as_the_default() {
    for (silence_ms, survives) in [(8_000, true), (10_000, false)] {
        let mut cluster = Cluster::new(3, 1, &[]);
        assert_eq!(cluster.nodes[0].sbd.state(), SbdState::Armed { timeout_s: 5 });
        cluster.silent_until_ms = cluster.now_ms + silence_ms;
        cluster.pass(20_000);
        assert_eq!(cluster.reset().is_empty(), survives, "{silence_ms}");
    }
}

#[test]
fn a_watchdog_that_rounds_up_lengthens_the_term() {
    let mut cluster = Cluster::new(3, 5, &[]);
    cluster.watchdog_ms = 7_000;
    cluster.handle(2, Event::WatchdogTimeout(Duration::from_secs(7)));
    cluster.pass(2_000);
    let (OwnLease::Held { wait_ms: usual }, OwnLease::Held { wait_ms }) = (cluster.own(0), cluster.own(2))
    else {
        panic!("no lease")
    };
    assert!(wait_ms >= usual + 2_000 && cluster.reset().is_empty());
}

#[test]
fn a_test_lets_the_watchdog_of_an_idle_node_fire_and_is_timed() {
    let mut cluster = Cluster::new(3, 5, &[]);
    cluster.handle(2, Event::Active(false));
    [1, 2].into_iter().for_each(|node| cluster.handle(node, Event::TestWatchdog));
    cluster.pass(5_000);
    assert_eq!(cluster.reset(), [2]);
    cluster.lose(&[2]);
    let [(2, test)] = cluster.nodes[0].sbd.leases().unwrap().tested[..] else { panic!("no result") };
    assert!((4_850..=5_000).contains(&test.unfed_ms) && test.timeout_ms == 5_000, "{test:?}");
}

#[test]
fn a_watchdog_that_does_not_fire_is_fed_again() {
    let mut cluster = Cluster::new(3, 5, &[]);
    cluster.watchdog_ms = 13_000;
    cluster.handle(2, Event::Active(false));
    cluster.handle(2, Event::TestWatchdog);
    cluster.pass(30_000);
    assert!(cluster.reset().is_empty());
}

#[test]
fn a_damaged_beacon_claims_nothing() {
    let read = |text: &str| Beacon::from_xml(&xml::parse(text).unwrap());
    assert_eq!(read("<lease number='x' list='1'/>"), None);
    let text = "<lease number='1' list='1' term-ms='18446744073709551615'><heard node='2' number='3' expired-ms='-1'/></lease>";
    let beacon = read(text).unwrap();
    assert_eq!((beacon.term, beacon.heard[&2].expired_for), (None, None));
}
