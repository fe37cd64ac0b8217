// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows a primary's commits: whether they wait for standbys, and whether there is reason for a trial commit (rule D15).

use super::signs::{Commits, Round, Signs, Trial};
use crate::lasting::Lasting;
use crate::{Lsn, Position, Reports, State};
use model::{Instant, NodeName};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Flow {
    /// The position beyond which too few standbys store the WAL.
    unstored: Lasting<Lsn>,
    /// The same for the replay, while a commit waits and none completes, as with `synchronous_commit=remote_apply`.
    unreplayed: Lasting<(Lsn, u64)>,
    /// Sessions write, and none completes.
    unfinished: Lasting<u64>,
    unanswered: Lasting,
    /// A standby may be out of reach, although its sender is still there.
    half_open: Lasting,
    /// The positions that the standbys report.
    held: Lasting<BTreeMap<NodeName, Position>>,
    committed_at: Option<Instant>,
}

impl Flow {
    pub fn observe(&mut self, now: Instant, node: &NodeName, round: &Round, signs: &Signs, peers: &Reports) {
        if let Trial::Committed(ago) = signs.trial {
            self.committed_at = Some(Instant::since_origin(now.elapsed().saturating_sub(ago)));
        }
        // A standby that has no report any more has got nothing.
        let mut held = self.held.get().cloned().unwrap_or_default();
        held.extend(peers.iter().map(|(other, report)| (other.clone(), report.held)));
        self.held.observe(now, Some(held));
        self.unanswered.holds(now, round.commits.is_none());
        let mut followers = round.report.primary().into_iter().flat_map(|primary| primary.followers.keys());
        let has_left = |other| peers.get(other).is_some_and(|report| report.state == State::Connecting);
        self.half_open.holds(now, followers.any(|other| signs.links.lacks_carrier || has_left(other)));
        let Some(Commits { flushed, confirmed, activity }) = round.commits else {
            return self.observe_reports(now, node, round, peers);
        };
        // A standby that disconnects takes its position with it, which is no progress.
        let stored = confirmed.flushed.max(self.unstored.get().copied().unwrap_or_default());
        self.unstored.observe(now, (confirmed.flushed < flushed).then_some(stored));
        let awaits_replay = activity.has_waiter && confirmed.replayed < confirmed.flushed;
        self.unreplayed.observe(now, awaits_replay.then_some((confirmed.replayed, activity.completed)));
        self.unfinished.observe(now, activity.has_writer.then_some(activity.completed));
    }

    /// Without an answer of the server, only the standbys' own word shows that commits wait for them.
    fn observe_reports(&mut self, now: Instant, node: &NodeName, round: &Round, peers: &Reports) {
        (self.unreplayed, self.unfinished) = Default::default();
        let stuck_at = self.unstored.get().copied();
        let confirms = |other: &NodeName| {
            let report = peers.get(other).filter(|report| report.state == State::Streaming);
            other == node || report.is_some_and(|report| stuck_at.is_none_or(|lsn| report.held.lsn > lsn))
        };
        let is_confirmed = round.report.members.as_ref().is_none_or(|members| members.has_majority(confirms));
        self.unstored.observe(now, (!is_confirmed).then(|| stuck_at.unwrap_or_default()));
    }

    /// Returns the time for which the standbys have not got on, although there is more.
    pub fn held_up_for(&self, now: Instant) -> Option<Duration> {
        self.unstored.lasted(now).max(self.unreplayed.lasted(now))
    }

    /// Returns the time for which the server has not answered, no writing session has got to its end, or a standby may be gone.
    pub fn in_doubt_for(&self, now: Instant) -> Option<Duration> {
        self.unanswered.lasted(now).max(self.unfinished.lasted(now)).max(self.half_open.lasted(now))
    }

    /// Returns the time since a standby has last reported new WAL.
    pub fn standstill(&self, now: Instant) -> Duration {
        self.held.lasted(now).unwrap_or_default()
    }

    /// Returns the part of a time in which no trial commit has completed.
    pub fn without_commit(&self, now: Instant, time: Duration) -> Duration {
        self.committed_at.map_or(time, |at| time.min(now.since(at)))
    }
}
