// SPDX-License-Identifier: GPL-2.0-or-later
//! One node of the model: an election, and an owner that calls it when the attribute manager would (rule E5).
//!
//! The owner has no fallback timer, so an election that ends without a winner stays that way, and the checker sees it.

use super::pacemaker::Pacemaker;
use election::{Election, ElectionState, Output};
use messages::controller::Envelope;
use messages::core::ClusterNode;
use model::{FeatureSet, Instant, Now};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

const NAMES: [&str; 3] = ["a", "b", "c"];
const FEATURE_SET: FeatureSet = FeatureSet::new(3, 20, 5);

/// A set of nodes, by index.
pub type Members = [bool; 3];

/// An event that the cluster layer delivers.
#[derive(Clone, Debug, PartialEq, Hash)]
pub enum Delivery {
    Membership(Members),
    Vote(usize, Arc<Hashed<Wire>>),
    /// The sender has won (a `sync-response` of the writer, a join offer of the DC).
    Announcement(usize),
}

impl Delivery {
    /// Identifies the event. A message names the round's owner, but not always its sender.
    pub fn key(&self) -> u64 {
        match self {
            Delivery::Membership([a, b, c]) => 4 + u64::from(*a) + 2 * u64::from(*b) + 4 * u64::from(*c),
            Delivery::Vote(from, message) => message.1 ^ *from as u64,
            Delivery::Announcement(from) => *from as u64,
        }
    }
}

/// A message with its recipient; `None` for all.
pub type Sent = (Option<usize>, Delivery);

/// A value with its hash, which most steps of the model leave unchanged.
#[derive(Clone, Debug)]
pub struct Hashed<T>(pub T, u64);

impl<T: Hash> Hashed<T> {
    pub fn new(value: T) -> Arc<Hashed<T>> {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        Arc::new(Hashed(value, hasher.finish()))
    }
}

impl<T> Hashed<T> {
    pub fn hash_value(&self) -> u64 {
        self.1
    }
}

impl<T> Hash for Hashed<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.1);
    }
}

impl<T> PartialEq for Hashed<T> {
    fn eq(&self, other: &Hashed<T>) -> bool {
        self.1 == other.1
    }
}

/// An election message. Its reference is not part of the state.
#[derive(Clone, Debug)]
pub struct Wire(Envelope);

impl Hash for Wire {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.0.task, &self.0.extra).hash(hasher);
    }
}

#[derive(Clone, Debug, Hash)]
enum Voter {
    Systole(Box<Election>),
    Pacemaker(Box<Pacemaker>),
}

/// Calls the same method of either implementation.
macro_rules! voter {
    ($voter:expr, $($call:tt)*) => {
        match $voter {
            Voter::Systole(election) => election.$($call)*,
            Voter::Pacemaker(peer) => peer.$($call)*,
        }
    };
}

/// The leader, as far as a node knows.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub enum Leader {
    Unknown,
    /// The node has conceded to this one.
    Presumed(usize),
    /// This one has announced its win.
    Confirmed(usize),
}

#[derive(Clone, Debug, Hash)]
pub struct Node {
    index: usize,
    voter: Voter,
    members: Members,
    pub leader: Leader,
    pub is_ineligible: bool,
    pub cpu: Duration,
    /// The number of rounds that this process has started.
    pub rounds: u8,
    /// The first failure of the election's `check_invariants()`.
    pub invariants: Result<(), String>,
}

fn cluster_node(index: usize) -> ClusterNode {
    ClusterNode { id: index as u32 + 1, name: NAMES[index].into() }
}

fn index_of(name: &str) -> usize {
    NAMES.iter().position(|known| *known == name).unwrap()
}

impl Node {
    pub fn new(index: usize, is_pacemaker: bool, cpu: Duration) -> Node {
        let voter = match is_pacemaker {
            true => Voter::Pacemaker(Box::new(Pacemaker::new(cluster_node(index)))),
            false => Voter::Systole(Box::new(Election::new("attrd", cluster_node(index), FEATURE_SET))),
        };
        let (members, leader) = ([false; 3], Leader::Unknown);
        Node { index, voter, members, leader, is_ineligible: false, cpu, rounds: 0, invariants: Ok(()) }
    }

    pub fn is_pacemaker(&self) -> bool {
        matches!(self.voter, Voter::Pacemaker(_))
    }

    pub fn state(&self) -> ElectionState {
        voter!(&self.voter, state())
    }

    pub fn next_timeout(&self) -> Option<Instant> {
        voter!(&self.voter, next_timeout())
    }

    pub fn call(&mut self, now: Now) -> Vec<Sent> {
        self.start(now);
        self.drain(now)
    }

    pub fn tick(&mut self, now: Now) -> Vec<Sent> {
        voter!(&mut self.voter, tick(now));
        self.drain(now)
    }

    pub fn set_ineligible(&mut self, now: Now, is_ineligible: bool) -> Vec<Sent> {
        self.is_ineligible = is_ineligible;
        if let Voter::Systole(election) = &mut self.voter {
            election.set_ineligible(is_ineligible);
        }
        let has_other_leader = match self.leader {
            Leader::Unknown => false,
            Leader::Presumed(leader) => is_ineligible && leader != self.index,
            Leader::Confirmed(leader) => leader != self.index,
        };
        if !has_other_leader || matches!(self.state(), ElectionState::InProgress | ElectionState::Won) {
            self.start(now);
        }
        self.drain(now)
    }

    pub fn deliver(&mut self, now: Now, delivery: &Delivery) -> Vec<Sent> {
        match *delivery {
            Delivery::Membership(members) => return self.membership(now, members),
            Delivery::Vote(from, ref message) => {
                let was_lost = self.state() == ElectionState::Lost;
                let leader = self.leader;
                voter!(&mut self.voter, on_message(now, NAMES[from], &message.0.0, true));
                let sent = self.drain(now);
                // Pacemaker presumes the first node that it loses to, not the last (`attrd_handle_election_op()`).
                if self.is_pacemaker() && was_lost && self.state() == ElectionState::Lost {
                    self.leader = leader;
                }
                return sent;
            }
            Delivery::Announcement(_) if self.state() == ElectionState::Won => self.start(now),
            Delivery::Announcement(from) => self.leader = Leader::Confirmed(from),
        }
        self.drain(now)
    }

    fn membership(&mut self, now: Now, members: Members) -> Vec<Sent> {
        let before = std::mem::replace(&mut self.members, members);
        let nodes: Vec<ClusterNode> = (0..3).filter(|index| members[*index]).map(cluster_node).collect();
        voter!(&mut self.voter, set_members(&nodes));
        let mut sent = self.drain(now);
        if matches!(self.leader, Leader::Presumed(leader) | Leader::Confirmed(leader) if !members[leader]) {
            self.leader = Leader::Unknown;
            voter!(&mut self.voter, clear_dampening());
        }
        if self.leader == Leader::Unknown && self.state() != ElectionState::InProgress {
            sent.extend(self.call(now));
        }
        if self.state() == ElectionState::Won {
            let joined = (0..3).filter(|index| members[*index] && !before[*index]);
            sent.extend(joined.map(|peer| (Some(peer), Delivery::Announcement(self.index))));
        }
        sent
    }

    fn start(&mut self, now: Now) {
        self.rounds += 1;
        voter!(&mut self.voter, start(now));
    }

    fn drain(&mut self, now: Now) -> Vec<Sent> {
        let index = self.index;
        let stamped = |message| {
            let message = Envelope { version: Some(FEATURE_SET.to_string()), ..message };
            Delivery::Vote(index, Hashed::new(Wire(message)))
        };
        let mut sent = Vec::new();
        while let Some(output) = voter!(&mut self.voter, poll()) {
            match output {
                Output::Broadcast(message) => sent.push((None, stamped(message))),
                Output::Send { to, message } => sent.push((Some(index_of(&to)), stamped(message))),
                Output::Challenged => {
                    self.leader = Leader::Unknown;
                    self.start(now);
                }
                Output::Won => {
                    self.leader = Leader::Confirmed(index);
                    sent.extend(
                        (0..3)
                            .filter(|peer| *peer != index)
                            .map(|peer| (Some(peer), Delivery::Announcement(index))),
                    );
                }
                Output::Lost { to } => self.leader = Leader::Presumed(index_of(&to)),
                Output::Log { .. } => {}
            }
        }
        if let (Voter::Systole(election), Ok(())) = (&self.voter, &self.invariants) {
            self.invariants = election.check_invariants();
        }
        sent
    }
}
