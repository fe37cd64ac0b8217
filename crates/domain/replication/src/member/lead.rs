// SPDX-License-Identifier: GPL-2.0-or-later
//! The primary: its confirmation by a majority, and changes of the members (rules D8, D11 and D17 to D20).

use super::{Course, Member, Step, configure, found};
use crate::{Goal, Log, Lsn, Members, Names, Obstacle, Primary, Record, Settings, Stage, State, View};
use model::{Flaw, NodeName, flaw};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Leadership {
    is_confirmed: bool,
    /// A version of the members, and the end of the WAL after it had taken effect. No commit beyond that was confirmed by
    /// an earlier version.
    barrier: Option<(u32, Lsn)>,
    /// The same for two members, once every session is known to wait for the standby.
    last_alone: Option<(u32, Lsn)>,
    /// The end of the WAL at the previous decision, while this member is alone of two.
    previous_end: Option<Lsn>,
    /// Whether a standby has held the commits up. A paused replay may have been the reason.
    has_stalled: bool,
}

impl Leadership {
    pub(super) fn stage(&self, view: &View) -> Stage {
        match (self.is_confirmed, view.is_overdue) {
            (true, _) => Stage::Confirmed,
            (false, true) => Stage::Overdue,
            (false, false) => Stage::Unconfirmed,
        }
    }

    /// Adds to `primary` what the other member of a pair has to know.
    fn step(
        &mut self,
        view: &View,
        record: &Record,
        log: &Log,
        flushed: &BTreeMap<NodeName, Lsn>,
        primary: &mut Primary,
    ) -> Option<Step> {
        let members = &record.members;
        let quorum = view.quorum(members);
        if let Some(step) = configure(view, Settings { source: None, quorum }) {
            return Some(step);
        }
        self.barrier = self.barrier.filter(|(version, _)| *version == members.version);
        let (_, barrier) = *self.barrier.get_or_insert((members.version, log.end.lsn));
        let has_all =
            |node: &NodeName| *node == view.node || flushed.get(node).is_some_and(|lsn| *lsn >= barrier);
        let votes =
            |node: &NodeName| *node == view.node || view.peers.get(node).is_some_and(|it| it.has_vote);
        self.is_confirmed = members.has_majority(|node| has_all(node) && votes(node));
        let is_lone_half = members.names.len() == 1 && view.wanted.as_ref().is_some_and(|it| it.len() == 2);
        let previous_end = std::mem::replace(&mut self.previous_end, is_lone_half.then_some(log.end.lsn));
        self.has_stalled |= view.pair.is_stalled;
        let (has_stalled, last_alone) = (self.has_stalled, self.last_alone(view, members, log));
        let has_lone_commits =
            |node: &NodeName| last_alone.is_some() && flushed.get(node).copied() >= last_alone;
        let is_second = |node: &NodeName| members.names.len() == 2 && members.names.contains(node);
        // Each commit will wait for this one standby, and the barrier can be hours old.
        let keeps_pace = |node: &NodeName| {
            let is_sound = view.peers.get(node).is_some_and(|it| {
                it.state == State::Streaming && it.ailment.is_none() && !(it.is_paused && has_stalled)
            });
            !is_lone_half || is_sound && previous_end.is_some() && flushed.get(node).copied() >= previous_end
        };
        let is_current = |node: &NodeName| {
            let report =
                view.peers.get(node).filter(|it| it.has_vote && it.members.as_ref() == Some(members));
            *node == view.node
                || has_all(node)
                    && report.is_some()
                    && keeps_pace(node)
                    && (!is_second(node) || has_lone_commits(node) || flaw::has(Flaw::PgGrowsUnproven))
                || flaw::has(Flaw::PgMembersChangeAtOnce)
        };
        let mut next = next_members(view, members, is_current).filter(|_| members.has_majority(is_current));
        let store = |members| Step::Store(Record { members, ..record.clone() });
        if let Some(partner) = members.partner(&view.node) {
            if view.pair.is_taken(record) {
                return Some(store(next.unwrap_or_else(|| members.toggled(partner))));
            }
            primary.asks_for_waiver = next.take().is_some() || view.pair.is_stalled;
            // Rule D18.
            if has_lone_commits(partner) && view.may_confirm(record) {
                primary.confirms = view.peers.get(partner).and_then(|report| report.tenure);
            }
        }
        // Until then, `pg_rewind` misreads the timeline of this server, as its source and as its target.
        let is_awaited = view.is_overdue || view.peers.values().any(|report| report.state == State::Diverged);
        if self.is_confirmed && is_awaited && !is_checkpointed(view, members) {
            return Some(Step::Checkpoint);
        }
        next.map(store)
    }

    /// Returns a position beyond which no commit was acknowledged without the other of two members (rule D11).
    fn last_alone(&mut self, view: &View, members: &Members, log: &Log) -> Option<Lsn> {
        self.last_alone.take_if(|(version, _)| *version != members.version || !view.is_synchronous);
        view.is_synchronous.then(|| self.last_alone.get_or_insert((members.version, log.end.lsn)).1)
    }
}

impl Member {
    /// A primary of a pair needs no SQL to go on alone.
    pub(super) fn without_answer(&self, view: &View) -> Course {
        let mut state = self.leading(view, None);
        let (State::Primary(primary), Some(record), Goal::Primary) = (&mut state, &view.record, view.goal)
        else {
            return (state, None);
        };
        let members = &record.members;
        let step = match members.partner(&view.node) {
            _ if record.won(&view.node).is_none() || flaw::has(Flaw::PgNeedsConnection) => None,
            Some(partner) if view.pair.is_taken(record) => {
                Some(Step::Store(Record { members: members.toggled(partner), ..record.clone() }))
            }
            Some(_) => {
                primary.asks_for_waiver = view.pair.is_stalled;
                None
            }
            None if members.majority() == 1 => {
                configure(view, Settings { source: None, quorum: view.quorum(members) })
            }
            None => None,
        };
        (state, step)
    }

    pub(super) fn as_primary(&mut self, view: &View, flushed: &BTreeMap<NodeName, Lsn>) -> Course {
        self.campaign = None;
        let Some(record) = &view.record else { return found::without_record(view) };
        // The voters of a later winner never follow this primary, even if that winner was not promoted.
        let own = &record.members;
        let same_database = view.peers.values().filter(|report| report.system == Some(record.system));
        let is_superseded = same_database
            .filter_map(|report| report.members.as_ref())
            .any(|members| members.era == own.era && members.timeline > own.timeline);
        let is_elected = |log: &&Log| {
            !is_superseded && super::has_vote(view) && record.won(&view.node) == Some(log.end.timeline)
        };
        let Some(log) = view.log().filter(is_elected).filter(|_| view.goal == Goal::Primary) else {
            // Nobody follows it. The monitor reports its role, and the cluster manager demotes it.
            return (State::Blocked(Obstacle::Unelected), None);
        };
        let leadership = self.leadership.get_or_insert_default();
        let mut primary =
            Primary { is_checkpointed: is_checkpointed(view, &record.members), ..Primary::default() };
        let step = leadership.step(view, record, log, flushed, &mut primary);
        (State::Primary(Primary { stage: leadership.stage(view), ..primary }), step)
    }
}

fn is_checkpointed(view: &View, members: &Members) -> bool {
    view.data.as_ref().is_some_and(|data| data.checkpointed == members.timeline)
}

/// Changes one member, so that any majorities of the two sets overlap. All wanted members join before one leaves, and no
/// change makes commits wait.
fn next_members(view: &View, members: &Members, is_current: impl Fn(&NodeName) -> bool) -> Option<Members> {
    let wanted = view.wanted.as_ref()?;
    let is_wanted_pair = |names: &Names| names == wanted && names.len() == 2;
    // A majority of the larger set before may still know nothing of this one.
    if is_wanted_pair(&members.names) && !members.is_pair {
        return Some(Members { is_pair: true, ..members.followed_by(wanted.clone()) });
    }
    let changes: Vec<&NodeName> = match wanted.is_subset(&members.names) {
        true => members.names.difference(wanted).filter(|node| **node != view.node).collect(),
        false => wanted.difference(&members.names).filter(|node| is_current(node)).collect(),
    };
    let next =
        changes.into_iter().map(|node| members.toggled(node)).find(|next| next.has_majority(&is_current))?;
    Some(Members { is_pair: members.names.len() == 1 && is_wanted_pair(&next.names), ..next })
}
