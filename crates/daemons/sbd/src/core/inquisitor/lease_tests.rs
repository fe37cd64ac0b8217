// SPDX-License-Identifier: GPL-2.0-or-later
//! An inquisitor whose two peers confirm its beacons, until they are cut off.

use super::tests::inquisitor;
use super::*;
use crate::core::lease::{Input, RingSettings, Route};
use crate::core::trust::Timer;
use messages::core::{ClusterNode, Member, Membership};
use messages::lease::{Beacon, Heard};
use model::lease::{Proof, Standing};

const HARDWARE: ArmedWatchdog = ArmedWatchdog {
    timer: Timer::Hardware,
    timeout: Duration::from_secs(5),
    pretimeout: Duration::ZERO,
    setup: 7,
};
const PUNCTUAL: Proof = Proof::Passed { fired_ms: 4_900, setup: Some(7) };

struct Node {
    sbd: Inquisitor,
    ms: u64,
    is_cut_off: bool,
    orders: Vec<(u64, Action)>,
}

impl Node {
    /// Returns a node that has run for two seconds, and whose term is 2.2 s more than its watchdog needs.
    fn new(watchdog: ArmedWatchdog, proof: Proof, is_kept: bool) -> Node {
        let mut node = Node { sbd: inquisitor(0, true, true), ms: 0, is_cut_off: false, orders: Vec::new() };
        let settings = RingSettings {
            detection: Duration::from_millis(1_920),
            has_small_quorums: false,
            expected_votes: None,
        };
        let nodes = (1..=3).map(|id| Member::new(ClusterNode { id, name: "n".into() }, true, true)).collect();
        let membership =
            Membership { generation: 0, ring: 4, quorate: true, basis: Default::default(), nodes };
        for input in
            [Input::Joined { node: 1, session: 1 }, Input::Settings(settings), Input::Membership(membership)]
        {
            node.take(Event::Lease(input));
        }
        for event in
            [Event::UsesLeases(true), Event::Armed(watchdog), Event::Proof(proof), Event::Kept(is_kept)]
        {
            node.take(event);
        }
        node.pass(2_000);
        node
    }

    fn now(&self) -> Instant {
        Instant::since_origin(Duration::from_millis(self.ms))
    }

    fn take(&mut self, event: Event) {
        for order in self.sbd.handle(self.now(), event) {
            self.orders.push((self.ms, order.clone()));
            let Action::Send(outgoing) = order else { continue };
            let route = if outgoing.is_through_corosync { Route::Corosync } else { Route::Direct };
            let heard =
                Heard { session: 1, number: outgoing.beacon.number, is_withheld: false, expired_for: None };
            let answer =
                Beacon { heard: [(1, heard)].into(), term: None, is_urgent: false, ..outgoing.beacon };
            for from in if self.is_cut_off { Vec::new() } else { vec![1, 2, 3] } {
                self.take(Event::Lease(Input::Beacon(from, route, answer.clone())));
            }
        }
    }

    /// Passes time in which the servants are healthy.
    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / 20 {
            self.ms += 20;
            [Event::Formed(0), Event::Healthy(0), Event::Healthy(1)]
                .into_iter()
                .for_each(|event| self.take(event));
        }
    }

    fn last(&self, wanted: &Action) -> Option<u64> {
        self.orders.iter().rfind(|(_, order)| order == wanted).map(|(ms, _)| *ms)
    }

    fn standing(&self) -> Standing {
        self.sbd.leases(self.now()).standing
    }
}

const RESET: Action = Action::Panic(PanicAction::Timeout);

#[test]
fn the_watchdog_fires_by_the_deadline_as_it_was_measured() {
    for (fired_ms, needs_ms, announced_s) in [(4_900, 5_000, 5), (9_700, 9_700, 10)] {
        let mut node = Node::new(HARDWARE, Proof::Passed { fired_ms, setup: Some(7) }, true);
        assert_eq!(node.sbd.state(), SbdState::Armed { timeout_s: announced_s });
        node.is_cut_off = true;
        node.pass(20_000);
        let [fed, flushed, reset] = [Action::Feed, Action::Flush, RESET].map(|it| node.last(&it).unwrap());
        assert!((2_000 + 1_920..=2_000 + 2_160).contains(&(reset - needs_ms)), "{reset}");
        assert!(fed + needs_ms <= reset && fed + needs_ms + 150 > reset, "{fed}, {reset}");
        assert!(fed < flushed && flushed + 2_000 < reset, "{flushed}, {reset}");
    }
}

#[test]
fn a_node_without_a_proved_and_kept_watchdog_risks_nothing() {
    for (watchdog, proof, is_kept, standing) in [
        (HARDWARE, Proof::Untested, true, Standing::Untested),
        (HARDWARE, Proof::Failed, true, Standing::FailedTest),
        (ArmedWatchdog { setup: 8, ..HARDWARE }, PUNCTUAL, true, Standing::OtherSetup),
        (ArmedWatchdog { timer: Timer::Virtual, ..HARDWARE }, PUNCTUAL, true, Standing::VirtualMachine),
        (HARDWARE, PUNCTUAL, false, Standing::TooFewPeers),
    ] {
        let mut node = Node::new(watchdog, proof, is_kept);
        assert_eq!(node.standing(), standing);
        node.is_cut_off = true;
        node.pass(20_000);
        assert_eq!((node.last(&RESET), node.last(&Action::Feed)), (None, Some(node.ms)));
    }
}

#[test]
fn a_node_with_resources_exits_only_when_a_majority_has_released_it() {
    for is_cut_off in [false, true] {
        let mut node = Node::new(HARDWARE, PUNCTUAL, true);
        node.is_cut_off = is_cut_off;
        [Event::Active(true), Event::Stop].into_iter().for_each(|event| node.take(event));
        node.pass(20_000);
        let ends = [RESET, Action::End { is_good: true }].map(|it| node.last(&it).is_some());
        assert_eq!(ends, [is_cut_off, !is_cut_off]);
    }
}

#[test]
fn a_clean_stop_ends_the_lease_and_the_node_is_armed_again_once_its_peers_know() {
    for (is_cut_off, state) in [(false, SbdState::Armed { timeout_s: 5 }), (true, SbdState::Starting)] {
        let mut node = Node::new(HARDWARE, PUNCTUAL, true);
        node.is_cut_off = is_cut_off;
        node.take(Event::Ended(0, ServantExit::CleanStop));
        node.pass(20_000);
        assert_eq!((node.last(&RESET), node.sbd.state()), (None, state));
    }
}

#[test]
fn a_pretimeout_shortens_the_time_between_feedings() {
    let watchdog =
        ArmedWatchdog { timeout: Duration::from_secs(10), pretimeout: Duration::from_secs(9), ..HARDWARE };
    assert_eq!(Node::new(watchdog, Proof::Untested, false).sbd.tick_interval(), Duration::from_millis(250));
}
