// SPDX-License-Identifier: GPL-2.0-or-later
//! Elections among several nodes, their messages delivered in one order.

use crate::{Election, ElectionState, Output};
use messages::controller::Envelope;
use messages::core::ClusterNode;
use model::{FeatureSet, Instant, Now, WallTime};
use std::collections::VecDeque;
use std::time::Duration;

struct Peer {
    election: Election,
    node: ClusterNode,
    version: FeatureSet,
    cpu: Duration,
    won: usize,
}

struct World {
    peers: Vec<Peer>,
    now: Duration,
    wire: VecDeque<(usize, Option<String>, xml::Element)>,
    delivered: usize,
}

impl World {
    fn new(nodes: &[(&str, FeatureSet, u64)]) -> World {
        let mut peers: Vec<Peer> = Vec::new();
        for (index, &(name, version, cpu_s)) in nodes.iter().enumerate() {
            let node = ClusterNode { id: index as u32 + 1, name: name.into() };
            let election = Election::new("crmd", node.clone(), version);
            peers.push(Peer { election, node, version, cpu: Duration::from_secs(cpu_s), won: 0 });
        }
        let mut world = World { peers, now: Duration::from_secs(100), wire: VecDeque::new(), delivered: 0 };
        let all: Vec<usize> = (0..world.peers.len()).collect();
        world.members(&all);
        world
    }

    fn members(&mut self, up: &[usize]) {
        let nodes: Vec<ClusterNode> = up.iter().map(|&index| self.peers[index].node.clone()).collect();
        for &index in up {
            self.peers[index].election.set_members(&nodes);
            self.drain(index);
        }
    }

    fn now(&self, index: usize) -> Now {
        Now {
            instant: Instant::since_origin(self.now),
            wall: WallTime::from_secs(1_700_000_000),
            cpu: self.peers[index].cpu,
        }
    }

    fn start(&mut self, index: usize) {
        let now = self.now(index);
        self.peers[index].election.start(now);
        self.drain(index);
    }

    fn drain(&mut self, index: usize) {
        while let Some(output) = self.peers[index].election.poll() {
            let version = self.peers[index].version;
            match output {
                Output::Broadcast(message) => {
                    self.wire.push_back((index, None, message.to_xml("test", version)));
                }
                Output::Send { to, message } => {
                    self.wire.push_back((index, Some(to.to_string()), message.to_xml("test", version)));
                }
                Output::Challenged => self.start(index),
                Output::Won => self.peers[index].won += 1,
                Output::Lost { .. } | Output::Log { .. } => {}
            }
        }
        self.peers[index].election.check_invariants().unwrap();
    }

    fn run(&mut self, up: &[usize]) {
        while let Some((from, to, message)) = self.wire.pop_front() {
            self.delivered += 1;
            assert!(self.delivered < 1000, "the election never ends");
            let from = self.peers[from].node.name.clone();
            for &index in up {
                let name = self.peers[index].node.name.clone();
                if to.as_deref().is_none_or(|to| to == &*name) {
                    let now = self.now(index);
                    let envelope = Envelope::from_xml(&message).unwrap();
                    self.peers[index].election.on_message(now, &from, &envelope, true);
                    self.drain(index);
                }
            }
        }
    }

    fn states(&self) -> Vec<ElectionState> {
        self.peers.iter().map(|peer| peer.election.state()).collect()
    }
}

const OLD: FeatureSet = FeatureSet::new(3, 16, 1);
const NEW: FeatureSet = FeatureSet::new(3, 20, 5);

#[test]
fn equals_elect_the_first_name_whoever_calls() {
    for caller in 0..3 {
        let mut world = World::new(&[("b", NEW, 1), ("A", NEW, 1), ("c", NEW, 1)]);
        world.start(caller);
        world.run(&[0, 1, 2]);
        assert_eq!(
            world.states(),
            [ElectionState::Lost, ElectionState::Won, ElectionState::Lost],
            "caller {caller}"
        );
        assert_eq!(world.peers.iter().map(|peer| peer.won).sum::<usize>(), 1);
    }
}

#[test]
fn lower_feature_set_beats_work_done_beats_name() {
    let mut world = World::new(&[("a", NEW, 9), ("b", OLD, 0), ("c", NEW, 5)]);
    world.start(0);
    world.run(&[0, 1, 2]);
    assert_eq!(world.states()[1], ElectionState::Won);

    let mut world = World::new(&[("a", NEW, 0), ("b", NEW, 1), ("c", NEW, 5)]);
    world.start(0);
    world.run(&[0, 1, 2]);
    assert_eq!(world.states(), [ElectionState::Lost, ElectionState::Lost, ElectionState::Won]);
}

#[test]
fn an_unresponsive_peer_delays_until_the_timeout_or_its_exit() {
    let mut world = World::new(&[("a", NEW, 1), ("b", NEW, 1), ("c", NEW, 1)]);
    world.start(0);
    world.run(&[0, 1]);
    assert_eq!(world.states()[0], ElectionState::InProgress);
    let deadline = world.peers[0].election.next_timeout().unwrap();
    assert_eq!(deadline.elapsed(), Duration::from_secs(220));
    let mut timed_out = world.peers[0].election.clone();
    timed_out.tick(Now { instant: deadline, ..Now::default() });
    assert_eq!(timed_out.state(), ElectionState::Won);

    world.members(&[0, 1]);
    assert_eq!((world.states()[0], world.peers[0].won), (ElectionState::Won, 1));
}

/// Nodes without a leader call for elections long before an unresponsive peer times out.
#[test]
fn calls_for_more_elections_do_not_prolong_the_wait_for_an_unresponsive_peer() {
    let mut world = World::new(&[("a", NEW, 9), ("b", NEW, 5), ("c", NEW, 7)]);
    world.start(0);
    for _ in 0..14 {
        world.run(&[0, 1]);
        assert_eq!(world.states()[0], ElectionState::InProgress);
        world.now += Duration::from_secs(8);
        world.start(1);
    }
    world.run(&[0, 1]);
    let deadline = world.peers[0].election.next_timeout().unwrap();
    assert_eq!(
        deadline.elapsed(),
        Duration::from_secs(100 + 14 * 8 + 10),
        "the last round, too, can be answered"
    );
}

/// Leaders change in quick succession when each lacks a daemon. They do not each wait the whole timeout for the
/// same peer.
#[test]
fn the_timeout_counts_across_elections_until_the_peer_answers() {
    let mut world = World::new(&[("a", NEW, 5), ("b", NEW, 9), ("c", NEW, 1)]);
    let left = |world: &World| world.peers[0].election.next_timeout().unwrap().elapsed() - world.now;
    world.start(0);
    world.run(&[0, 1]);
    assert_eq!(world.states()[0], ElectionState::Lost);
    world.peers[1].election.set_ineligible(true);
    for (pause, wait) in [(50, 70), (100, 10)] {
        world.peers[0].election.stop();
        world.now += Duration::from_secs(pause);
        world.start(0);
        world.run(&[0, 1]);
        assert_eq!(left(&world), Duration::from_secs(wait));
    }

    // The whole timeout applies to a responsive peer, and to the other one once it has answered or been replaced.
    let mut replaced = world.peers[0].election.clone();
    replaced.stop();
    replaced.forget_vote("c");
    world.peers[0].election.stop();
    world.start(0);
    world.run(&[0, 2]);
    assert_eq!(left(&world), Duration::from_secs(120));
    for election in [world.peers[0].election.clone(), replaced] {
        world.peers[0].election = election;
        world.peers[0].election.stop();
        world.start(0);
        world.run(&[0, 1]);
        assert_eq!(left(&world), Duration::from_secs(120));
    }
}

#[test]
fn two_callers_at_once_still_make_one_winner() {
    let mut world = World::new(&[("a", NEW, 1), ("b", NEW, 1), ("c", NEW, 1)]);
    for index in [2, 1, 0] {
        world.start(index);
    }
    world.run(&[0, 1, 2]);
    assert_eq!(world.states(), [ElectionState::Won, ElectionState::Lost, ElectionState::Lost]);
}

#[test]
fn a_node_that_just_lost_does_not_start_another_round() {
    let mut world = World::new(&[("a", NEW, 1), ("b", NEW, 1)]);
    world.start(0);
    world.run(&[0, 1]);
    assert_eq!(world.states(), [ElectionState::Won, ElectionState::Lost]);
    // Node a is replaced by a node with a later name: b is better but has only just lost.
    let late = ClusterNode { id: 9, name: "z".into() };
    let vote = Envelope::request("vote", "r".into(), "crmd", "crmd")
        .with_extra("election-owner", 9)
        .with_extra("election-id", 1)
        .with_extra("election-age-sec", 0)
        .with_extra("election-age-nano-sec", 5);
    let vote = Envelope::from_xml(&vote.to_xml("test", NEW)).unwrap();
    let local = world.peers[1].node.clone();
    world.peers[1].election.set_members([&local, &late]);
    let now = world.now(1);
    let mut cleared = world.peers[1].election.clone();
    assert_eq!(world.peers[1].election.on_message(now, "z", &vote, true), ElectionState::Lost);
    cleared.clear_dampening();
    assert_eq!(cleared.on_message(now, "z", &vote, true), ElectionState::Challenged);
}

#[test]
fn invalid_votes_change_nothing() {
    let mut world = World::new(&[("a", NEW, 1), ("b", NEW, 1)]);
    world.start(0);
    let now = world.now(0);
    let base = || Envelope::request("vote", "r".into(), "crmd", "crmd").with_extra("election-owner", 2);
    let round = |value: &str| base().with_extra("election-id", value);
    let age = |value: &str| round("1").with_extra("election-age-sec", value);
    for bad in [
        base(),
        round("-1"),
        round("x"),
        age("1"),
        age("-1").with_extra("election-age-nano-sec", 0),
        Envelope::request("noop", "r".into(), "crmd", "crmd"),
    ] {
        let bad = Envelope::from_xml(&bad.to_xml("test", NEW)).unwrap();
        assert_eq!(world.peers[0].election.on_message(now, "b", &bad, true), ElectionState::InProgress);
    }
    // Nor does a valid vote from a node that is not a member.
    let outsider = age("99").with_extra("election-age-nano-sec", 0);
    let outsider = Envelope::from_xml(&outsider.to_xml("test", NEW)).unwrap();
    assert_eq!(world.peers[0].election.on_message(now, "nobody", &outsider, true), ElectionState::InProgress);
}

#[test]
fn a_node_that_cannot_win_sends_a_no_vote() {
    let mut world = World::new(&[("a", NEW, 1), ("b", NEW, 1)]);
    world.start(1);
    let (_, _, vote) = world.wire.pop_front().unwrap();
    let vote = Envelope::from_xml(&vote).unwrap();
    let now = world.now(0);
    assert_eq!(world.peers[0].election.on_message(now, "b", &vote, false), ElectionState::Lost);
    let sent = std::iter::from_fn(|| world.peers[0].election.poll()).any(
        |output| matches!(&output, Output::Send { to, message } if &**to == "b" && message.task == "no-vote"),
    );
    assert!(sent);
}

#[test]
fn ages_that_a_vote_cannot_tell_apart_are_equal() {
    let set = FeatureSet::new(3, 20, 5);
    let mut world = World::new(&[("a", set, 1), ("b", set, 1), ("c", set, 1)]);
    for (index, nanos) in [(0, 700), (1, 800), (2, 900)] {
        world.peers[index].cpu += Duration::from_nanos(nanos);
    }
    for index in 0..3 {
        world.start(index);
    }
    world.run(&[0, 1, 2]);
    assert_eq!(world.peers.iter().map(|peer| peer.won).sum::<usize>(), 1);
}

#[test]
fn the_vote_of_a_process_that_is_gone_does_not_count() {
    let mut world = World::new(&[("a", NEW, 3), ("b", NEW, 2), ("c", NEW, 1)]);
    world.start(0);
    // `c` has not answered yet when the process of `b` that had voted is replaced.
    world.run(&[0, 1]);
    world.peers[0].election.forget_vote("B");
    let c = Envelope::request("no-vote", "r".into(), "crmd", "crmd")
        .with_extra("election-owner", 1)
        .with_extra("election-id", 1)
        .to_xml("test", NEW);
    let now = world.now(0);
    let answer = Envelope::from_xml(&c).unwrap();
    world.peers[0].election.on_message(now, "c", &answer, true);
    assert_eq!(world.states()[0], ElectionState::InProgress);
    world.peers[0].election.on_message(now, "b", &answer, true);
    assert_eq!(world.states()[0], ElectionState::Won);
}

#[test]
fn an_ineligible_node_has_another_elected() {
    let mut world = World::new(&[("a", NEW, 9), ("b", NEW, 2), ("c", NEW, 1)]);
    world.start(0);
    world.run(&[0, 1, 2]);
    assert_eq!(world.states()[0], ElectionState::Won);
    world.now += Duration::from_secs(10);
    world.peers[0].election.set_ineligible(true);
    world.start(0);
    world.run(&[0, 1, 2]);
    assert_eq!(world.states(), [ElectionState::Lost, ElectionState::Won, ElectionState::Lost]);
}

#[test]
fn nobody_leads_at_once_if_the_ineligible_node_has_the_lowest_feature_set() {
    // Newer nodes could not admit it, so they concede, and elect one of themselves only after their owners' timeout.
    let mut world = World::new(&[("a", OLD, 9), ("b", NEW, 2)]);
    world.peers[0].election.set_ineligible(true);
    world.start(0);
    world.run(&[0, 1]);
    assert_eq!(world.states(), [ElectionState::Lost, ElectionState::Lost]);
    world.now += Duration::from_secs(20);
    world.start(1);
    world.run(&[0, 1]);
    assert_eq!(world.states(), [ElectionState::Lost, ElectionState::Won]);
}

/// The model check has nodes of one feature set only.
#[test]
fn a_crossing_vote_is_ignored_unless_its_feature_set_is_lower() {
    for (version, expected) in [(NEW, ElectionState::InProgress), (OLD, ElectionState::Lost)] {
        let mut world = World::new(&[("a", version, 9), ("b", NEW, 1)]);
        world.start(0);
        world.start(1);
        let vote = Envelope::from_xml(&world.wire[0].2).unwrap();
        let now = world.now(1);
        assert_eq!(world.peers[1].election.on_message(now, "a", &vote, true), expected);
    }
}

#[test]
fn a_no_vote_from_the_rival_voids_a_loss_unless_its_feature_set_is_lower() {
    for (version, expected) in [(NEW, ElectionState::Challenged), (OLD, ElectionState::Lost)] {
        let mut world = World::new(&[("a", version, 9), ("b", NEW, 1)]);
        world.start(1);
        world.start(0);
        world.run(&[1]);
        assert_eq!(world.states()[1], ElectionState::Lost);
        // A dampened Pacemaker node concedes although its own vote is in flight.
        let no_vote = Envelope::request("no-vote", "r".into(), "crmd", "crmd")
            .with_extra("election-owner", 2)
            .with_extra("election-id", 1);
        let no_vote = Envelope::from_xml(&no_vote.to_xml("test", version)).unwrap();
        let now = world.now(1);
        assert_eq!(world.peers[1].election.on_message(now, "a", &no_vote, true), expected);
    }
}

#[test]
fn many_candidates_cause_few_messages_each() {
    let names = Vec::from_iter((0..32).map(|index| format!("n{index}")));
    let all = Vec::from_iter(0..names.len());
    for step in [5, 13, 21, 31] {
        // Cubes modulo 47 are distinct, and in no order.
        let nodes = (1_u64..).zip(&names).map(|(index, name)| (name.as_str(), NEW, index.pow(3) * step % 47));
        let mut world = World::new(&Vec::from_iter(nodes));
        all.iter().for_each(|index| world.start(*index));
        world.run(&all);
        let oldest = world.peers.iter().map(|peer| peer.cpu).max();
        assert!(world.peers.iter().all(|peer| peer.won == usize::from(Some(peer.cpu) == oldest)));
        assert!(world.peers.iter().all(|peer| peer.election.next_timeout().is_none()));
        assert!(world.delivered <= 4 * all.len(), "step {step}: {} messages", world.delivered);
    }
}

#[test]
fn a_held_no_vote_is_sent_if_the_favourite_leaves_or_does_not_vote_again() {
    for sees_it_leave in [true, false] {
        let mut world = World::new(&[("a", NEW, 9), ("b", NEW, 5), ("c", NEW, 1)]);
        world.start(0);
        world.start(1);
        world.run(&[1, 2]);
        let others = [1, 2].map(|index| world.peers[index].node.clone());
        world.peers[1].election.set_members(&others);
        assert_eq!(world.states()[1], ElectionState::InProgress);
        if sees_it_leave {
            world.peers[2].election.set_members(&others);
        } else {
            world.now += Duration::from_millis(250);
            let now = world.now(2);
            assert_eq!(world.peers[2].election.next_timeout(), Some(now.instant));
            world.peers[2].election.tick(now);
        }
        world.drain(2);
        world.run(&[1, 2]);
        assert_eq!(world.states()[1], ElectionState::Won);
    }
}
