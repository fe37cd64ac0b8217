// SPDX-License-Identifier: GPL-2.0-or-later
//! Two arbiters and a witness in virtual time.

use super::*;
use messages::core::{ClusterNode, Member};
use model::witness::Basis;

const STEP: Duration = Duration::from_millis(10);

fn place(url: &str) -> Place {
    Place { url: url.to_owned(), secret: String::new(), certificate: String::new() }
}

/// Node 1 serves, unless a test says otherwise.
struct Pair {
    now: Instant,
    nodes: [Option<Arbiter>; 2],
    disks: [Option<Pact>; 2],
    records: std::collections::BTreeMap<String, Record>,
    is_reachable: [bool; 2],
    /// The node's requests arrive, but their answers do not.
    is_deaf: [bool; 2],
    is_read_only: bool,
    is_disk_full: [bool; 2],
    latency: Duration,
    /// Requests, each with the time at which the witness has it, and then answers.
    requests: Vec<(Instant, usize, Place, Option<Swap>)>,
    inputs: Vec<(Instant, usize, Input)>,
    ring: u64,
    is_cut: bool,
    /// By node: whether Corosync has had no membership with the peer since it started. `wait_for_all` then withholds quorum.
    is_new: [bool; 2],
    has_two_node: bool,
    wanted: Option<Place>,
    serving: usize,
}

impl Pair {
    fn ready() -> Pair {
        let mut pair = Pair {
            now: Instant::default(),
            nodes: [None, None],
            disks: [None, None],
            records: Default::default(),
            is_reachable: [true; 2],
            is_deaf: [false; 2],
            is_read_only: false,
            is_disk_full: [false; 2],
            latency: STEP,
            requests: Vec::new(),
            inputs: Vec::new(),
            ring: 0,
            is_cut: false,
            is_new: [true; 2],
            has_two_node: true,
            wanted: Some(place("a")),
            serving: 0,
        };
        pair.boot(0);
        pair.boot(1);
        assert_eq!(pair.after(5), [Some(Condition::Ready); 2]);
        pair
    }

    fn boot(&mut self, node: usize) {
        self.is_new[node] = true;
        self.nodes[node] =
            Some(Arbiter::new(node as u32 + 1, self.ring * 10, self.disks[node].clone(), None, self.now));
        self.tell(
            node,
            Input::Settings(RingSettings {
                detection: Duration::from_millis(2250),
                has_quorum_device: false,
            }),
        );
        self.form_rings();
    }

    fn crash(&mut self, node: usize) {
        self.nodes[node] = None;
        self.inputs.retain(|(_, to, _)| *to != node);
        self.requests.retain(|(_, from, ..)| *from != node);
        self.form_rings();
    }

    fn stop(&mut self, node: usize) {
        self.tell(node, Input::Stop { has_cib: false });
        self.after(1);
        assert!(self.nodes[node].is_none());
        self.crash(node);
    }

    fn cut(&mut self, is_cut: bool) {
        self.is_cut = is_cut;
        self.form_rings();
    }

    fn are_together(&self) -> bool {
        !self.is_cut && self.nodes.iter().all(Option::is_some)
    }

    fn form_rings(&mut self) {
        self.ring += 4;
        self.inputs.retain(|(_, _, input)| !matches!(input, Input::Statement(..)));
        for node in 0..2 {
            self.is_new[node] &= !self.are_together();
            let member = |other: usize| {
                let is_there = other == node || self.are_together();
                Member::new(ClusterNode { id: other as u32 + 1, name: "n".into() }, is_there, is_there)
            };
            let nodes = vec![member(0), member(1)];
            self.tell(
                node,
                Input::Membership(Membership {
                    generation: 0,
                    ring: self.ring,
                    quorate: self.are_together() || self.has_two_node && !self.is_new[node],
                    basis: Basis::Votes,
                    nodes,
                }),
            );
        }
        self.show_cib();
    }

    fn show_cib(&mut self) {
        for node in 0..2 {
            let (wanted, is_peer_online, serves) =
                (self.wanted.clone(), self.are_together(), node == self.serving);
            self.tell(
                node,
                Input::Situation(Some(Situation {
                    wanted,
                    is_online: true,
                    is_peer_online,
                    serves,
                    ..Situation::default()
                })),
            );
        }
    }

    fn tell(&mut self, node: usize, input: Input) {
        let Some(arbiter) = &mut self.nodes[node] else { return };
        let actions = arbiter.handle(self.now, input);
        arbiter.check_invariants().unwrap();
        for action in actions {
            match action {
                Action::Send(statement) if self.are_together() => {
                    self.inputs.push((self.now, 1 - node, Input::Statement(node as u32 + 1, statement)))
                }
                Action::Save(_) if self.is_disk_full[node] => {}
                Action::Save(pact) => {
                    self.disks[node] = pact;
                    self.inputs.push((self.now, node, Input::Saved));
                }
                Action::Ask(place, swap, _) => {
                    self.requests.push((self.now + self.latency / 2, node, place, swap))
                }
                Action::Exit => self.nodes[node] = None,
                Action::Send(_) | Action::CancelWaitForAll | Action::Log(..) => {}
            }
        }
    }

    fn serve(&mut self, node: usize, url: String, swap: Option<Swap>) -> Answer {
        let record = self.records.get(&url).copied();
        let version = record.map(|record| format!("{record:?}"));
        match swap {
            _ if !self.is_reachable[node] => Answer::Failed("no route".to_owned()),
            None => Answer::Read(Sight { record, version }),
            Some(_) if self.is_read_only => Answer::Failed("denied".to_owned()),
            Some(swap) if swap.expected != version => Answer::Conflict,
            Some(swap) => {
                self.records.insert(url, swap.record);
                Answer::Written(format!("{:?}", swap.record))
            }
        }
    }

    fn after(&mut self, seconds: u32) -> [Option<Condition>; 2] {
        for _ in 0..seconds * 100 {
            self.now = self.now + STEP;
            let now = self.now;
            for (_, node, place, swap) in Vec::from_iter(self.requests.extract_if(.., |(at, ..)| *at <= now))
            {
                let answer = self.serve(node, place.url, swap);
                let answer = if self.is_deaf[node] { Answer::Failed("timed out".to_owned()) } else { answer };
                self.inputs.push((now + self.latency / 2, node, Input::Answer(answer)));
            }
            for (_, node, input) in Vec::from_iter(self.inputs.extract_if(.., |(at, ..)| *at <= now)) {
                self.tell(node, input);
            }
            for node in 0..2 {
                if self.nodes[node]
                    .as_ref()
                    .and_then(|it| it.next_timeout(Instant::since_origin(now.elapsed() - STEP)))
                    .is_some_and(|at| at <= now)
                {
                    self.tell(node, Input::Tick);
                }
            }
        }
        [0, 1].map(|node| Some(self.nodes[node].as_ref()?.report()?.condition))
    }

    fn verdicts_after(&mut self, seconds: u32) -> [Option<Verdict>; 2] {
        self.after(seconds);
        [0, 1].map(|node| self.nodes[node].as_ref()?.ruling()?.verdict())
    }
}

#[test]
fn the_serving_node_wins_a_split_also_with_a_slow_witness() {
    for (serving, latency_ms) in [(0, 10), (1, 10), (0, 300), (1, 300)] {
        let mut pair = Pair::ready();
        (pair.serving, pair.latency) = (serving, Duration::from_millis(latency_ms));
        pair.show_cib();
        for wait_s in [1, 59, 61] {
            assert_eq!(pair.after(wait_s + 5), [Some(Condition::Ready); 2]);
            pair.cut(true);
            assert_eq!(pair.verdicts_after(1)[serving], Some(Verdict::Won));
            assert_eq!(pair.after(2)[1 - serving], Some(Condition::Outrun));
            pair.cut(false);
        }
    }
}

#[test]
fn a_serving_node_that_receives_nothing_leaves_the_record_to_its_peer() {
    let mut pair = Pair::ready();
    pair.is_deaf[0] = true;
    pair.cut(true);
    assert_eq!(pair.verdicts_after(5), [Some(Verdict::Lost), Some(Verdict::Won)]);
}

#[test]
fn a_node_that_has_just_started_leaves_the_record_until_its_peer_can_have_missed_it() {
    let mut pair = Pair::ready();
    // Node 1 still has the old ring, and node 2's links are not up yet.
    let unaware = pair.nodes[0].take();
    pair.boot(1);
    assert_eq!(pair.after(2)[1], Some(Condition::Pairing));
    pair.nodes[0] = unaware;
    pair.cut(true);
    assert_eq!(pair.verdicts_after(5), [Some(Verdict::Won), Some(Verdict::Lost)]);
}

#[test]
fn the_serving_node_wins_at_once_also_without_two_node() {
    let mut pair = Pair::ready();
    pair.has_two_node = false;
    pair.cut(true);
    assert_eq!(pair.verdicts_after(1)[0], Some(Verdict::Won));
}

#[test]
fn a_survivor_needs_the_witness_once_in_each_boot() {
    let mut pair = Pair::ready();
    pair.crash(0);
    assert_eq!(pair.verdicts_after(1), [None, Some(Verdict::Won)]);
    pair.is_reachable = [false; 2];
    assert_eq!(pair.verdicts_after(100), [None, Some(Verdict::Won)]);
    let last = pair.nodes[1].as_ref().unwrap().ruling();
    pair.nodes[1] = Some(Arbiter::new(2, 1, pair.disks[1].clone(), last, pair.now));
    pair.form_rings();
    assert_eq!(pair.verdicts_after(1), [None, Some(Verdict::Won)], "only the arbiter has restarted");
    pair.crash(1);
    pair.boot(1);
    assert_eq!(pair.verdicts_after(10), [None, Some(Verdict::Lost)]);
    pair.is_reachable = [true; 2];
    assert_eq!(pair.verdicts_after(3), [None, Some(Verdict::Won)]);
}

#[test]
fn a_restored_disk_wins_nothing_even_if_the_peer_cannot_write_the_record() {
    for has_stopped_last in [true, false] {
        let mut pair = Pair::ready();
        if has_stopped_last {
            pair.stop(0);
            pair.after(2);
        }
        let snapshot = pair.disks[1].clone();
        pair.boot(0);
        assert_eq!(pair.after(40), [Some(Condition::Ready); 2]);
        pair.is_reachable[0] = false;
        pair.stop(1);
        (pair.disks[1], pair.is_cut) = (snapshot, true);
        pair.boot(1);
        assert_eq!(pair.verdicts_after(30), [Some(Verdict::Won), Some(Verdict::Lost)]);
        pair.is_reachable[0] = true;
        pair.cut(false);
        assert_eq!(pair.after(10), [Some(Condition::Ready); 2]);
    }
}

#[test]
fn a_node_that_goes_on_without_the_witness_exposes_snapshots_when_that_returns() {
    let mut pair = Pair::ready();
    let snapshot = pair.disks[1].clone();
    pair.is_reachable = [false; 2];
    pair.after(30);
    pair.crash(1);
    pair.after(10);
    pair.is_reachable = [true; 2];
    pair.after(3);
    (pair.disks[1], pair.is_cut) = (snapshot, true);
    pair.boot(1);
    assert_eq!(pair.verdicts_after(30), [Some(Verdict::Contested), Some(Verdict::Lost)]);
    pair.cut(false);
    assert_eq!(pair.after(10), [Some(Condition::Ready); 2]);
}

#[test]
fn a_node_that_alone_lacks_the_witness_loses_a_split() {
    for lacking in [0, 1] {
        let mut pair = Pair::ready();
        pair.is_reachable[lacking] = false;
        let conditions = pair.after(60);
        assert_eq!(
            [conditions[lacking], conditions[1 - lacking]],
            [Some(Condition::Unreachable), Some(Condition::Ready)]
        );
        pair.cut(true);
        let verdicts = pair.verdicts_after(5);
        assert_eq!([verdicts[lacking], verdicts[1 - lacking]], [Some(Verdict::Lost), Some(Verdict::Won)]);
    }
}

#[test]
fn a_node_without_the_witness_follows_a_peer_that_concedes_a_contest() {
    let mut pair = Pair::ready();
    pair.is_reachable[0] = false;
    pair.after(60);
    let heard = pair.nodes[0].as_ref().unwrap().protocol.peer().unwrap().clone();
    pair.tell(0, Input::Statement(2, Statement { concession: Concession::Contest, ..heard }));
    assert_eq!(pair.disks[0].as_ref().unwrap().bound, Concession::Contest);
}

#[test]
fn a_survivor_whose_disk_was_full_goes_on_after_a_boot() {
    let mut pair = Pair::ready();
    pair.crash(1);
    pair.after(30);
    pair.is_disk_full[0] = true;
    pair.after(90);
    pair.crash(0);
    pair.is_disk_full[0] = false;
    pair.boot(0);
    assert_eq!(pair.verdicts_after(30)[0], Some(Verdict::Won));
}

#[test]
fn a_slow_witness_gets_the_time_that_the_peer_has_granted() {
    let mut pair = Pair::ready();
    let paces = |pair: &Pair| {
        pair.nodes.each_ref().map(|node| node.as_ref()?.ruling().map(|it| (it.is_slow, it.is_peer_slow)))
    };
    pair.latency = Duration::from_millis(2200);
    assert_eq!((pair.after(15), paces(&pair)), ([Some(Condition::Slow); 2], [Some((true, true)); 2]));
    pair.latency = STEP;
    assert_eq!((pair.after(15), paces(&pair)), ([Some(Condition::Ready); 2], [Some((false, false)); 2]));
    pair.latency = Duration::from_millis(2200);
    pair.after(15);
    pair.crash(1);
    assert_eq!(pair.verdicts_after(4), [None; 2]);
    assert_eq!(pair.verdicts_after(5), [Some(Verdict::Won), None]);
    assert!(pair.disks[0].as_ref().unwrap().is_peer_slow);
}

#[test]
fn after_a_blackout_only_a_node_that_has_missed_nothing_starts() {
    let mut pair = Pair::ready();
    pair.nodes = [None, None];
    pair.crash(0);
    pair.crash(1);
    pair.boot(1);
    assert_eq!(pair.after(4), [None, Some(Condition::Holding)]);
    pair.crash(1);
    pair.boot(0);
    assert_eq!(pair.after(2), [Some(Condition::Outrun), None]);
    let situation = Situation { overruled_ring: Some(pair.ring), ..Situation::default() };
    pair.tell(0, Input::Situation(Some(situation)));
    assert_eq!(pair.after(1), [Some(Condition::Holding), None]);
    pair.is_cut = true;
    pair.boot(1);
    assert_eq!(pair.verdicts_after(1), [Some(Verdict::Won), Some(Verdict::Lost)]);
}

#[test]
fn an_override_beats_the_yield_that_the_other_node_remembers() {
    for has_claimed in [true, false] {
        let mut pair = Pair::ready();
        pair.is_reachable = [has_claimed; 2];
        pair.stop(0);
        pair.after(2);
        pair.crash(1);
        (pair.is_reachable, pair.is_cut) = ([true; 2], true);
        pair.boot(0);
        assert_eq!(pair.after(2), [Some(Condition::Outrun), None]);
        let situation = Situation { overruled_ring: Some(pair.ring), ..Situation::default() };
        pair.tell(0, Input::Situation(Some(situation)));
        pair.after(1);
        pair.boot(1);
        for wait_s in [1, 30] {
            assert_eq!(pair.verdicts_after(wait_s), [Some(Verdict::Won), Some(Verdict::Lost)]);
        }
    }
}

#[test]
fn a_node_outlasts_a_peer_whose_disk_is_full() {
    for meets_again in [true, false] {
        let mut pair = Pair::ready();
        (pair.is_disk_full[0], pair.serving) = (true, 1);
        pair.show_cib();
        assert_eq!(pair.after(30)[0], Some(Condition::Unsaved));
        if meets_again {
            pair.form_rings();
        } else {
            pair.is_reachable = [false; 2];
        }
        pair.after(20);
        pair.is_reachable = [true; 2];
        pair.after(5);
        pair.crash(0);
        assert_eq!(pair.verdicts_after(2), [None, Some(Verdict::Won)]);
    }
}

#[test]
fn a_survivor_keeps_its_quorum_when_its_dead_peer_is_removed_and_added() {
    let mut pair = Pair::ready();
    pair.crash(1);
    pair.after(2);
    let nodes = vec![Member::new(ClusterNode { id: 1, name: "n".into() }, true, true)];
    let alone = Membership { generation: 0, ring: pair.ring, quorate: true, basis: Basis::Votes, nodes };
    pair.tell(0, Input::Membership(alone));
    pair.disks[1] = None;
    pair.form_rings();
    assert_eq!((pair.verdicts_after(5), &pair.disks[0]), ([None; 2], &None));
    pair.boot(1);
    assert_eq!(pair.after(10), [Some(Condition::Ready); 2]);
}

#[test]
fn a_clean_stop_needs_no_witness_and_a_restart_of_the_service_concedes_nothing() {
    let mut pair = Pair::ready();
    pair.tell(0, Input::Stop { has_cib: true });
    assert_eq!(pair.disks[0].as_ref().unwrap().bound, Concession::Nothing);
    pair.crash(0);
    pair.boot(0);
    assert_eq!(pair.after(5), [Some(Condition::Ready); 2]);
    pair.is_reachable = [false; 2];
    pair.stop(0);
    assert_eq!(pair.verdicts_after(1), [None, Some(Verdict::Won)]);
    pair.stop(1);
    pair.is_reachable = [true; 2];
    pair.boot(0);
    assert_eq!(pair.after(5), [Some(Condition::Outrun), None]);
    pair.boot(1);
    assert_eq!(pair.after(5), [Some(Condition::Ready); 2]);
}

#[test]
fn without_a_usable_witness_both_do_as_without_one() {
    for (is_reachable, is_read_only) in [([false; 2], false), ([true; 2], true)] {
        let mut pair = Pair::ready();
        (pair.is_reachable, pair.is_read_only) = (is_reachable, is_read_only);
        pair.after(if is_read_only { 25 } else { 12 });
        pair.cut(true);
        assert_eq!(pair.verdicts_after(0), [Some(Verdict::Contested); 2]);
        (pair.is_reachable, pair.is_read_only) = ([true; 2], false);
        assert_eq!(pair.verdicts_after(10), [Some(Verdict::Contested); 2]);
        pair.cut(false);
        assert_eq!(pair.after(5), [Some(Condition::Ready); 2]);
    }
}

#[test]
fn an_emptied_or_restored_witness_is_repaired_by_both_and_claimed_by_neither() {
    for is_emptied in [true, false] {
        let mut pair = Pair::ready();
        let backup = if is_emptied { Default::default() } else { pair.records.clone() };
        pair.after(70);
        pair.records = backup.clone();
        assert_eq!(pair.after(7), [Some(Condition::Ready); 2]);
        pair.crash(0);
        pair.after(2);
        pair.crash(1);
        pair.records = backup;
        pair.boot(0);
        assert_eq!(pair.after(5), [Some(Condition::Damaged), None]);
    }
}

#[test]
fn a_dead_witness_is_replaced_and_removed() {
    let mut pair = Pair::ready();
    pair.is_reachable = [false; 2];
    assert_eq!(pair.after(20), [Some(Condition::Unreachable); 2]);
    (pair.wanted, pair.is_reachable) = (Some(place("b")), [true; 2]);
    pair.show_cib();
    assert_eq!(pair.after(5), [Some(Condition::Ready); 2]);
    assert_eq!(pair.nodes[1].as_ref().unwrap().report().unwrap().place, place("b").id());
    pair.wanted = None;
    pair.show_cib();
    assert_eq!((pair.after(1), pair.disks), ([None; 2], [None, None]));
}

#[test]
fn a_reinstalled_node_claims_nothing_before_it_has_met_its_peer() {
    let mut pair = Pair::ready();
    pair.nodes = [None, None];
    pair.disks[0] = None;
    pair.boot(0);
    assert_eq!((pair.verdicts_after(5), pair.records["a"].holder), ([Some(Verdict::Lost), None], None));
    pair.boot(1);
    assert_eq!(pair.after(5), [Some(Condition::Ready); 2]);
}
