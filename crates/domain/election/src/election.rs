// SPDX-License-Identifier: GPL-2.0-or-later
//! The state machine of one node's elections.

use crate::age::CachedAge;
use crate::concessions::{Concessions, Held};
use crate::rank::{Criterion, Rank};
use crate::storm::StormDetector;
use crate::{ElectionState, Output, Vote, VoteKind};
use messages::controller::{Envelope, References};
use messages::core::{ClusterNode, Level};
use model::{FeatureSet, Flaw, Instant, NodeName, Now, WallTime, flaw};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

/// The default of `election-timeout`: how long a candidate waits for no-votes.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(120);

/// For this long after a loss, a node concedes to worse votes too: the winner will outvote them. Pacemaker's
/// `LOSS_DAMPEN`.
const LOSS_DAMPENING: Duration = Duration::from_secs(2);

/// The least time that a round stays open, so that responsive peers can answer even if the election is overdue.
const ROUND_MIN: Duration = Duration::from_secs(10);

/// [`ElectionState`], with the data that exists only in each state.
#[derive(Clone, Debug, Hash)]
enum State {
    Idle,
    Challenged {
        /// The deadline of the round that was interrupted, if there was one.
        deadline: Option<Instant>,
    },
    InProgress(Round),
    Won,
    Lost {
        /// The key of the peer whose vote was conceded to last, unless that loss is final (rule E3).
        rival: Option<NodeName>,
    },
}

/// The local node's open round.
#[derive(Clone, Debug, Hash)]
struct Round {
    started_at: Instant,
    /// The election's deadline. New rounds inherit it: peers without a leader keep calling for elections, and would
    /// otherwise prolong the wait for an unresponsive peer for ever.
    deadline: Instant,
    /// Keys of the peers that have conceded, and of the local node once its own vote has been delivered.
    supporters: BTreeSet<NodeName>,
    /// The local vote has not been delivered yet, so all nodes receive it after the message that is being handled.
    is_vote_in_flight: bool,
}

/// One node's part in a series of elections.
#[derive(Clone, Debug)]
pub struct Election {
    system: String,
    local: ClusterNode,
    feature_set: FeatureSet,
    timeout: Duration,
    is_ineligible: bool,
    /// Keys of the active peers, including the local node if it is one.
    members: BTreeSet<NodeName>,
    /// The number of the local node's latest round.
    round: u64,
    state: State,
    /// The time since which each member has owed an answer, across elections.
    unanswered_since: BTreeMap<NodeName, Instant>,
    /// The time of the last concession, or of a better vote that has crossed the local one.
    last_loss: Option<Instant>,
    concessions: Concessions,
    age: CachedAge,
    storm: StormDetector,
    references: References,
    outputs: VecDeque<Output>,
}

/// Covers everything that decides the election's behaviour, so that a model checker can tell states apart.
impl Hash for Election {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Election {
            system: _,
            storm: _,
            references: _,
            outputs: _,
            local,
            feature_set,
            timeout,
            is_ineligible,
            members,
            round,
            state,
            unanswered_since,
            last_loss,
            concessions,
            age,
        } = self;
        (
            local.id,
            feature_set,
            timeout,
            is_ineligible,
            members,
            round,
            state,
            unanswered_since,
            last_loss,
            concessions,
            age,
        )
            .hash(hasher);
    }
}

impl Election {
    /// Creates an election among the daemons whose messages name `system` (`crmd`, `attrd`).
    pub fn new(system: &str, local: ClusterNode, feature_set: FeatureSet) -> Election {
        Election {
            system: system.to_owned(),
            local,
            feature_set,
            timeout: DEFAULT_TIMEOUT,
            is_ineligible: false,
            members: BTreeSet::new(),
            round: 0,
            state: State::Idle,
            unanswered_since: BTreeMap::new(),
            last_loss: None,
            concessions: Concessions::default(),
            age: CachedAge::default(),
            storm: StormDetector::default(),
            references: References::default(),
            outputs: VecDeque::new(),
        }
    }

    /// The local node's state.
    pub fn state(&self) -> ElectionState {
        match self.state {
            State::Idle => ElectionState::Idle,
            State::Challenged { .. } => ElectionState::Challenged,
            State::InProgress(_) => ElectionState::InProgress,
            State::Won => ElectionState::Won,
            State::Lost { .. } => ElectionState::Lost,
        }
    }

    /// Sets the feature set for later comparisons.
    pub fn set_feature_set(&mut self, feature_set: FeatureSet) {
        self.feature_set = feature_set;
    }

    /// Sets whether the local node must not lead. An ineligible node concedes to every vote, and its own votes have age
    /// zero: by calling [`Election::start`], it has another node elected.
    pub fn set_ineligible(&mut self, is_ineligible: bool) {
        self.is_ineligible = is_ineligible;
    }

    /// Sets how long a candidate waits for no-votes.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.timeout = timeout;
    }

    /// Sets the active peers, including the local node if it is one. A candidate wins if all of them have conceded.
    pub fn set_members<'a>(&mut self, members: impl IntoIterator<Item = &'a ClusterNode>) {
        self.members = members.into_iter().map(|node| node.name.clone()).collect();
        self.unanswered_since.retain(|name, _| self.members.contains(name));
        let released = self.concessions.retain(|name| self.members.contains(name));
        self.answer(released);
        if let State::InProgress(round) = &mut self.state {
            round.supporters.retain(|name| self.members.contains(name));
        }
        self.win_if_unanimous();
    }

    /// Forgets a peer's answer, or the lack of one, because its process has exited or been replaced.
    pub fn forget_vote(&mut self, name: &str) {
        self.unanswered_since.remove(&NodeName::from(name));
        let released = self.concessions.retain(|other| *other != name);
        self.answer(released);
        if let State::InProgress(round) = &mut self.state {
            round.supporters.remove(&NodeName::from(name));
        }
    }

    /// Ends the dampening after a loss, because the winner is gone.
    pub fn clear_dampening(&mut self) {
        self.last_loss = None;
    }

    /// Starts a round by voting for the local node. Does nothing while that is not an active peer.
    pub fn start(&mut self, now: Now) {
        if !self.is_member(&self.local.name) {
            return self.log(Level::Debug, "Cannot vote yet: local node not connected to cluster".into());
        }
        let deadline = self.deadline().unwrap_or(now.instant + self.timeout);
        self.state = State::InProgress(Round {
            started_at: now.instant,
            deadline,
            supporters: BTreeSet::new(),
            is_vote_in_flight: true,
        });
        self.round += 1;
        self.concessions = Concessions::default();
        // Peers owe no answer to a vote that follows a better one (rule E7).
        if !self.has_just_lost(now) {
            for name in &self.members {
                self.unanswered_since.entry(name.clone()).or_insert(now.instant);
            }
        }
        // A candidate does not expect another node to win (rule E2).
        self.last_loss.take_if(|_| !flaw::has(Flaw::MutualLoss));
        let age = if self.is_ineligible { Duration::ZERO } else { self.age.get(now) };
        let vote = self
            .request(now.wall, VoteKind::Vote)
            .with_extra("election-owner", self.local.id)
            .with_extra("election-id", self.round)
            .with_extra("election-age-sec", age.as_secs())
            // Microseconds in every release, despite the name.
            .with_extra("election-age-nano-sec", age.subsec_micros());
        self.log(Level::Debug, format!("Started election round {}", self.round));
        self.outputs.push_back(Output::Broadcast(vote));
    }

    /// Abandons an undecided election. A win or a loss stands.
    pub fn stop(&mut self) {
        if matches!(self.state, State::InProgress(_) | State::Challenged { .. }) {
            self.state = State::Idle;
        }
    }

    /// Handles a `vote` or `no-vote`, and returns the new state. `from` is the sender according to the cluster layer;
    /// `can_win` is false while the owner starts or stops.
    pub fn on_message(&mut self, now: Now, from: &str, message: &Envelope, can_win: bool) -> ElectionState {
        match Vote::read(message) {
            Ok(vote) => self.on_vote(now, from, &vote, can_win && !self.is_ineligible),
            Err(error) => {
                self.log(Level::Warning, format!("Invalid {} message from {from}: {error}", message.task));
            }
        }
        self.state()
    }

    /// Sends overdue no-votes, and declares the local node the winner if its round has timed out.
    pub fn tick(&mut self, now: Now) {
        let released = self.concessions.take_overdue(now.instant);
        self.answer(released);
        if self.round_timeout().is_some_and(|deadline| deadline <= now.instant) {
            let round = self.round;
            self.win(format!("Declaring local node as winner after election round {round} timed out"));
        }
    }

    /// The time at which to call [`Election::tick`].
    pub fn next_timeout(&self) -> Option<Instant> {
        self.round_timeout().into_iter().chain(self.concessions.deadline()).min()
    }

    fn round_timeout(&self) -> Option<Instant> {
        let State::InProgress(round) = &self.state else { return None };
        let missing = self.members.difference(&round.supporters);
        let asked_at =
            missing.map(|name| self.unanswered_since.get(name).copied().unwrap_or(round.started_at)).max();
        let overdue = asked_at.map_or(round.deadline, |at| round.deadline.min(at + self.timeout));
        Some(overdue.max(round.started_at + self.timeout.min(ROUND_MIN)))
    }

    /// Returns the next output.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Checks the relations between the fields.
    ///
    /// # Errors
    ///
    /// Describes the first relation that does not hold.
    pub fn check_invariants(&self) -> Result<(), String> {
        if let Some(name) = self.unanswered_since.keys().find(|name| !self.members.contains(*name)) {
            return Err(format!("election: an answer is expected from {name}, which is not a member"));
        }
        if self.round == 0 && matches!(self.state, State::InProgress(_) | State::Won) {
            return Err(format!("election: state {:?} without a vote", self.state()));
        }
        let State::InProgress(round) = &self.state else { return Ok(()) };
        if round.is_vote_in_flight && round.supporters.contains(&self.local.name) {
            return Err("election: the local vote is counted before its delivery".into());
        }
        if let Some(name) = round.supporters.difference(&self.members).next() {
            return Err(format!("election: the vote of {name} is counted, but it is not a member"));
        }
        if let Some(name) = round.supporters.iter().find(|name| self.unanswered_since.contains_key(*name)) {
            return Err(format!("election: {name} has both answered and not answered"));
        }
        if self.is_unanimous() {
            return Err(format!("election: round {} is unanimous, but still open", self.round));
        }
        Ok(())
    }

    fn on_vote(&mut self, now: Now, from: &str, vote: &Vote, can_win: bool) {
        self.unanswered_since.remove(&NodeName::from(from));
        let is_own_round = vote.owner == self.local.id.to_string();
        if !can_win && vote.kind == VoteKind::NoVote {
            // Conceding to a no-vote would make two such nodes answer each other for ever.
            self.log_processed(vote, from, "Not eligible");
        } else if !can_win {
            self.concede(now, vote, from, "Not eligible");
        } else if !self.is_member(&self.local.name) {
            self.concede(now, vote, from, "We are not part of the cluster");
        } else if is_own_round && vote.round != self.round {
            self.log_processed(vote, from, "Superseded");
        } else if !self.is_member(from) {
            self.log_processed(vote, from, "Peer is not part of our cluster");
        } else if vote.kind == VoteKind::Vote && !self.is_local(from) {
            self.on_rival_vote(now, from, vote);
        } else if is_own_round {
            self.on_support(vote, from);
        } else {
            let Vote { round, kind, owner, .. } = vote;
            let text = format!(
                "Cannot count election round {round} {kind} from {from} because we did not start election (node ID {owner} did)"
            );
            self.log(Level::Warning, text);
        }
    }

    /// Concedes to a peer's vote, or challenges it.
    fn on_rival_vote(&mut self, now: Now, from: &str, vote: &Vote) {
        let (is_better, criterion) = self.compare(now, from, vote);
        if !is_better && (criterion == Criterion::Version || flaw::has(Flaw::MutualLoss)) {
            // Final: a DC with our feature set could not admit that peer.
            return self.concede(now, vote, from, criterion.name());
        }
        if is_better && let Some(warning) = self.storm.count_win(now.instant, self.members.len()) {
            self.log(Level::Warning, warning);
        }
        if let State::InProgress(Round { is_vote_in_flight: true, started_at, .. }) = self.state {
            if !is_better {
                // As in `start`, no answers are owed after a better vote.
                self.unanswered_since.retain(|_, since| *since != started_at);
                // That peer will outvote this node, and all worse ones (rule E8).
                self.last_loss = Some(now.instant);
                self.concessions.favour(from, vote);
            }
            // The peer receives our vote after its own, and either concedes or votes again (rule E2).
            self.log_processed(vote, from, "We have just voted");
        } else if !is_better {
            self.concede_revocably(now, vote, from, criterion);
        } else if self.is_dampened(now, vote) {
            let (Vote { round, owner, .. }, seconds) = (vote, LOSS_DAMPENING.as_secs());
            let text = format!(
                "Ignoring election round {round} (started by node ID {owner}) pass vs {from} because we lost less than {seconds}s ago"
            );
            self.log(Level::Info, text);
            self.concede_revocably(now, vote, from, criterion);
        } else {
            self.log_result("pass", vote, from, criterion.name());
            self.challenge();
        }
    }

    /// Counts a no-vote, or the local node's own vote, for its latest round.
    fn on_support(&mut self, vote: &Vote, from: &str) {
        match &mut self.state {
            State::InProgress(round) => {
                round.is_vote_in_flight &= vote.kind != VoteKind::Vote;
                round.supporters.insert(NodeName::from(from));
                self.log_processed(vote, from, "Recorded");
                self.win_if_unanimous();
            }
            // The peer sent this after the vote that we conceded to, so it is no longer a candidate (rule E3).
            State::Lost { rival: Some(rival) } if *rival == from && !flaw::has(Flaw::MutualLoss) => {
                self.log(
                    Level::Info,
                    format!("Voting again because {from} and the local node conceded to each other"),
                );
                self.challenge();
            }
            _ => self.log_processed(vote, from, "No election in progress"),
        }
    }

    /// Returns whether the local node is a better leader than the voter, and by which criterion.
    fn compare(&mut self, now: Now, from: &str, vote: &Vote) -> (bool, Criterion) {
        let own = Rank::new(self.feature_set, self.age.get(now), self.local.name.clone());
        let other = Rank::of_vote(from, vote);
        (own >= other, own.deciding_criterion(&other))
    }

    /// Whether to leave a worse vote to the node that has just won. A vote of age zero may be from that very node,
    /// which has become ineligible (rule E4).
    fn is_dampened(&self, now: Now, vote: &Vote) -> bool {
        self.has_just_lost(now) && (vote.age != Some(Duration::ZERO) || flaw::has(Flaw::MutualLoss))
    }

    fn has_just_lost(&self, now: Now) -> bool {
        self.last_loss.is_some_and(|at| now.instant.since(at) <= LOSS_DAMPENING)
    }

    fn deadline(&self) -> Option<Instant> {
        match &self.state {
            State::Challenged { deadline } => *deadline,
            State::InProgress(round) => Some(round.deadline),
            State::Idle | State::Won | State::Lost { .. } => None,
        }
    }

    fn is_unanimous(&self) -> bool {
        let State::InProgress(round) = &self.state else { return false };
        !self.members.is_empty() && round.supporters.len() >= self.members.len()
    }

    fn win_if_unanimous(&mut self) {
        if self.is_unanimous() {
            self.win("Election won by local node".into());
        }
    }

    fn win(&mut self, text: String) {
        self.log(Level::Info, text);
        self.last_loss = None;
        self.state = State::Won;
        self.outputs.push_back(Output::Won);
    }

    fn challenge(&mut self) {
        self.last_loss = None;
        self.state = State::Challenged { deadline: self.deadline() };
        self.outputs.push_back(Output::Challenged);
    }

    fn concede(&mut self, now: Now, vote: &Vote, from: &str, reason: &str) {
        if !self.is_local(from) {
            self.send_no_vote(now.wall, vote, from);
        }
        self.lose(now, vote, from, reason);
    }

    fn concede_revocably(&mut self, now: Now, vote: &Vote, from: &str, criterion: Criterion) {
        if !self.has_just_lost(now) {
            self.concessions.forget_favourite();
        }
        if !self.concessions.hold(now, from, vote) {
            self.send_no_vote(now.wall, vote, from);
        }
        self.lose(now, vote, from, criterion.name());
        self.state = State::Lost { rival: Some(NodeName::from(from)) };
    }

    fn lose(&mut self, now: Now, vote: &Vote, from: &str, reason: &str) {
        self.log_result("lost", vote, from, reason);
        self.last_loss = Some(now.instant);
        self.state = State::Lost { rival: None };
        self.outputs.push_back(Output::Lost { to: Arc::from(from) });
    }

    fn answer(&mut self, released: BTreeMap<NodeName, Held>) {
        for (to, held) in released {
            self.send_no_vote(held.received, &held.vote, &to);
        }
    }

    fn send_no_vote(&mut self, date: WallTime, vote: &Vote, to: &str) {
        let message = self
            .request(date, VoteKind::NoVote)
            .to_host(to)
            .with_extra("election-owner", &vote.owner)
            .with_extra("election-id", vote.round);
        self.outputs.push_back(Output::Send { to: Arc::from(to), message });
    }

    fn request(&mut self, date: WallTime, kind: VoteKind) -> Envelope {
        let reference = self.references.next(kind.task(), &self.system, date);
        Envelope::request(kind.task(), reference, &self.system, &self.system)
    }

    fn is_local(&self, name: &str) -> bool {
        NodeName::same(name, &self.local.name)
    }

    fn is_member(&self, name: &str) -> bool {
        self.members.contains(&NodeName::from(name))
    }

    fn log_result(&mut self, result: &str, vote: &Vote, from: &str, reason: &str) {
        let Vote { round, owner, kind, .. } = vote;
        let text = format!(
            "Election round {round} (started by node ID {owner}) {result}: {kind} from {from} ({reason})"
        );
        self.log(Level::Info, text);
    }

    fn log_processed(&mut self, vote: &Vote, from: &str, reason: &str) {
        let (Vote { round, kind, .. }, current) = (vote, self.round);
        let text = format!(
            "Processed election round {round} {kind} (current round {current}) from {from} ({reason})"
        );
        self.log(Level::Debug, text);
    }

    fn log(&mut self, level: Level, text: String) {
        self.outputs.push_back(Output::Log { level, text });
    }
}
