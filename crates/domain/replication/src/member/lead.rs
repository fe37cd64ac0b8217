// SPDX-License-Identifier: GPL-2.0-or-later
//! The primary: its confirmation by a majority, and changes of the members (rules D8 and D11).

use super::{Course, Member, Step, configure, found};
use crate::{Goal, Log, Lsn, Members, Obstacle, Primary, Quorum, Record, Settings, Stage, State, View};
use model::{Flaw, NodeName, flaw};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Leadership {
    is_confirmed: bool,
    /// A version of the members, and the end of the WAL after it had taken effect. No commit beyond that was confirmed by
    /// an earlier version.
    barrier: Option<(u32, Lsn)>,
}

impl Leadership {
    pub(super) fn stage(&self, view: &View) -> Stage {
        match (self.is_confirmed, view.is_overdue) {
            (true, _) => Stage::Confirmed,
            (false, true) => Stage::Overdue,
            (false, false) => Stage::Unconfirmed,
        }
    }

    fn step(
        &mut self,
        view: &View,
        record: &Record,
        log: &Log,
        flushed: &BTreeMap<NodeName, Lsn>,
    ) -> Option<Step> {
        let members = &record.members;
        let quorum = Quorum::of(&view.node, members, members.timeline);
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
        // Until then, `pg_rewind` misreads the timeline of this server, as its source and as its target.
        let is_awaited = view.is_overdue || view.peers.values().any(|report| report.state == State::Diverged);
        if self.is_confirmed && is_awaited && !is_checkpointed(view, members) {
            return Some(Step::Checkpoint);
        }
        let is_current = |node: &NodeName| {
            let report =
                view.peers.get(node).filter(|it| it.has_vote && it.members.as_ref() == Some(members));
            *node == view.node || has_all(node) && report.is_some() || flaw::has(Flaw::PgMembersChangeAtOnce)
        };
        let members = next_members(view, members, is_current).filter(|_| members.has_majority(is_current))?;
        Some(Step::Store(Record { members, ..record.clone() }))
    }
}

impl Member {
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
        let step = leadership.step(view, record, log, flushed);
        let is_checkpointed = is_checkpointed(view, &record.members);
        (
            State::Primary(Primary { stage: leadership.stage(view), is_checkpointed, ..Primary::default() }),
            step,
        )
    }
}

fn is_checkpointed(view: &View, members: &Members) -> bool {
    view.data.as_ref().is_some_and(|data| data.checkpointed == members.timeline)
}

/// Changes one member, so that any majorities of the two sets overlap. All wanted members join before one leaves, and no
/// change makes commits wait.
fn next_members(view: &View, members: &Members, is_current: impl Fn(&NodeName) -> bool) -> Option<Members> {
    let wanted = view.wanted.as_ref()?;
    let changes: Vec<&NodeName> = match wanted.is_subset(&members.names) {
        true => members.names.difference(wanted).filter(|node| **node != view.node).collect(),
        false => wanted.difference(&members.names).filter(|node| is_current(node)).collect(),
    };
    changes.into_iter().map(|node| members.toggled(node)).find(|next| next.has_majority(&is_current))
}
