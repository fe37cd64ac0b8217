// SPDX-License-Identifier: GPL-2.0-or-later
//! A mock of a Pacemaker peer, with the rules of `election_count_vote()` in `lib/cluster/election.c` (2.1.5 and 3.0.2).

use election::{DEFAULT_TIMEOUT, ElectionState, Output, Vote, VoteKind};
use messages::controller::Envelope;
use messages::core::ClusterNode;
use model::{Instant, Now};
use std::collections::{BTreeSet, VecDeque};
use std::hash::{Hash, Hasher};
use std::time::Duration;

/// Has the methods of [`election::Election`] that an owner calls. All nodes have the same feature set.
#[derive(Clone, Debug)]
pub struct Pacemaker {
    local: ClusterNode,
    state: ElectionState,
    round: u64,
    members: BTreeSet<String>,
    voted: BTreeSet<String>,
    deadline: Option<Instant>,
    last_loss: Option<Instant>,
    outputs: VecDeque<Output>,
}

impl Hash for Pacemaker {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.state as u8, self.round, &self.members, &self.voted, self.deadline, self.last_loss)
            .hash(hasher);
    }
}

fn message(task: &str, owner: &str, round: u64) -> Envelope {
    Envelope::request(task, task.into(), "attrd", "attrd")
        .with_extra("election-owner", owner)
        .with_extra("election-id", round)
}

impl Pacemaker {
    pub fn new(local: ClusterNode) -> Pacemaker {
        Pacemaker {
            local,
            state: ElectionState::Idle,
            round: 0,
            members: BTreeSet::new(),
            voted: BTreeSet::new(),
            deadline: None,
            last_loss: None,
            outputs: VecDeque::new(),
        }
    }

    pub fn state(&self) -> ElectionState {
        self.state
    }

    pub fn set_members(&mut self, members: &[ClusterNode]) {
        self.members = members.iter().map(|node| node.name.to_string()).collect();
        self.voted.retain(|name| self.members.contains(name));
        self.check();
    }

    pub fn clear_dampening(&mut self) {
        self.last_loss = None;
    }

    pub fn start(&mut self, now: Now) {
        self.enter(ElectionState::InProgress);
        self.round += 1;
        self.deadline = Some(now.instant + DEFAULT_TIMEOUT);
        let vote = message("vote", &self.local.id.to_string(), self.round)
            .with_extra("election-age-sec", now.cpu.as_secs())
            .with_extra("election-age-nano-sec", now.cpu.subsec_micros());
        self.outputs.push_back(Output::Broadcast(vote));
    }

    pub fn on_message(&mut self, now: Now, from: &str, envelope: &Envelope, _can_win: bool) -> ElectionState {
        let vote = Vote::read(envelope).unwrap();
        let is_superseded = vote.owner == self.local.id.to_string() && vote.round != self.round;
        if is_superseded || !self.members.contains(from) {
            return self.state;
        }
        let is_better = (Some(now.cpu), from) > (vote.age, &*self.local.name);
        let is_dampened = self.last_loss.is_some_and(|at| now.instant.since(at) <= Duration::from_secs(2));
        if vote.kind == VoteKind::NoVote || from == &*self.local.name {
            if self.state == ElectionState::InProgress {
                self.voted.insert(from.to_owned());
                self.check();
            }
        } else if is_better && !is_dampened {
            self.last_loss = None;
            self.enter(ElectionState::Challenged);
            self.outputs.push_back(Output::Challenged);
        } else {
            self.last_loss = Some(now.instant);
            self.enter(ElectionState::Lost);
            let message = message("no-vote", &vote.owner, vote.round);
            self.outputs
                .extend([Output::Send { to: from.into(), message }, Output::Lost { to: from.into() }]);
        }
        self.state
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        self.deadline
    }

    pub fn tick(&mut self, now: Now) {
        if self.deadline.is_some_and(|deadline| deadline <= now.instant) {
            self.win();
        }
    }

    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn check(&mut self) {
        if self.state == ElectionState::InProgress && self.voted.len() >= self.members.len() {
            self.win();
        }
    }

    fn win(&mut self) {
        self.enter(ElectionState::Won);
        self.outputs.push_back(Output::Won);
    }

    fn enter(&mut self, state: ElectionState) {
        (self.state, self.deadline) = (state, None);
        self.voted.clear();
    }
}
