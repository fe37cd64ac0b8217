// SPDX-License-Identifier: GPL-2.0-or-later
//! The first record of a new or adopted database (rule D10).

use super::{Course, Step};
use crate::{Condition, Members, Names, Obstacle, Pledge, Position, Record, Report, State, Timeline, View};
use model::NodeName;
use std::collections::BTreeMap;

/// Leaves the server as it is: a start would make the data a standby's, and a running one may stream under another manager.
pub(super) fn without_record(view: &View) -> Course {
    let record = founding_record(view);
    // An old copy may lie under the mount point of a missing volume. A restore leaves the folder of the record in place.
    let is_known = |record: &Record| view.stamp.is_some_and(|stamp| stamp.system() == record.system);
    if !view.has_had_record && record.as_ref().is_some_and(is_known) {
        return (State::Blocked(Obstacle::OtherVolume), None);
    }
    (State::Waiting, record.map(Step::Store))
}

/// Returns a record with this node as the only member, if all wanted members show that no other can have newer data.
fn founding_record(view: &View) -> Option<Record> {
    let (data, log, wanted) = (view.data.as_ref()?, view.log()?, view.wanted.as_ref()?);
    // Of standbys with equal logs, one must go first, and their logs must not grow meanwhile.
    let is_copy = |node: &NodeName, report: &Report| {
        let Some(end) = report.log.as_ref().map(|it| it.end) else { return false };
        let is_second = report.is_frozen && view.is_frozen() && (end != log.end || *node > view.node);
        report.system == Some(data.system)
            && !report.was_primary
            && log.contains(end)
            && (!data.is_standby || is_second)
    };
    let yields = |node: &NodeName| {
        view.peers
            .get(node)
            .is_some_and(|it| it.members.is_none() && (it.state == State::Empty || is_copy(node, it)))
    };
    let all_yield = wanted.iter().all(|node| *node == view.node || yields(node));
    // An empty member may have had commits that a standby lacks, and a node that is no longer wanted may be the primary.
    let has_data = |node: &&NodeName| view.peers.get(*node).is_none_or(|it| it.state != State::Empty);
    let is_recorded = view.peers.values().any(|it| it.system == Some(data.system) && it.members.is_some());
    let is_proved = !data.is_standby || wanted.iter().filter(has_data).count() > wanted.len() / 2;
    let all_yield = all_yield && is_proved && !is_recorded;
    let mut record = first_record(&view.node, data.system, log.end.timeline);
    // A database that begins anew has not been replaced by a restore in its former life (rule D21).
    record.members.era = view.announced?;
    (wanted.contains(&view.node) && all_yield).then_some(record)
}

pub(super) fn first_record(node: &NodeName, system: u64, timeline: Timeline) -> Record {
    Record {
        system,
        members: Members { timeline, names: Names::from([node.clone()]), ..Members::default() },
        reserved: timeline,
        floor: timeline,
        pledge: Some(Pledge { timeline, candidate: node.clone() }),
        earlier: Vec::new(),
        condition: Condition::Complete,
        held: Position::default(),
        witnessed: BTreeMap::new(),
        archived: None,
    }
}
