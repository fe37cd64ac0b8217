// SPDX-License-Identifier: GPL-2.0-or-later
//! The evidence that a record has been superseded (rule D2). A record cannot show that itself, since an older snapshot or
//! another volume brings data and record back together.

use crate::{Condition, Era, Position, Record, Report, Timeline, View};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A node's note of its last record, on another disk than the record's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Stamp {
    system: u64,
    era: Era,
    /// `None` if the data was not complete. It may have confirmed commits all the same.
    held: Option<Position>,
    /// The timeline and version of its members. The commits of a member that is alone do not raise `held`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    members: Option<(Timeline, u32)>,
}

impl Stamp {
    /// Returns the stamp once `new` has replaced `old`. A superseded record does not become current by a further change.
    pub fn after(stamp: Option<Stamp>, old: Option<&Record>, new: &Record) -> Stamp {
        let (system, era) = (new.system, new.members.era);
        let held = (new.condition == Condition::Complete).then_some(new.held);
        let is_continued = held.is_some() && old.is_some_and(|old| old.members.era == era);
        let is_stale = |stamp: &Stamp| is_continued && old.is_some_and(|old| stamp.supersedes(old));
        let members = Some((new.members.timeline, new.members.version));
        stamp.filter(is_stale).unwrap_or(Stamp { system, era, held, members })
    }

    pub(crate) const fn system(&self) -> u64 {
        self.system
    }

    pub(crate) const fn era(&self) -> Era {
        self.era
    }

    /// Returns the last timeline that the node is known to have been on.
    pub(crate) fn timeline(&self) -> Timeline {
        self.held.map_or(self.era.timeline, |held| held.timeline)
    }

    pub const fn is_complete(&self) -> bool {
        self.held.is_some()
    }

    /// Whether `record` claims complete data, although its node has had a later one.
    pub fn supersedes(&self, record: &Record) -> bool {
        let is_later = self.held.is_none_or(|held| (self.era, held) > (record.members.era, record.held));
        let members = &record.members;
        let has_later_set =
            self.era == members.era && self.members > Some((members.timeline, members.version));
        self.system == record.system && record.condition == Condition::Complete && (is_later || has_later_set)
    }
}

impl View {
    /// Returns the highest position that any other member knows `node` to have held.
    pub(crate) fn witnessed(&self, record: &Record, node: &NodeName) -> Position {
        let reported = self.peers_of(record).filter_map(|(_, report)| report.witnessed.get(node));
        reported.chain(record.witnessed.get(node)).max().copied().unwrap_or_default()
    }

    /// Whether this member has had a later record than its present one.
    pub fn is_superseded(&self) -> bool {
        self.record.as_ref().is_some_and(|record| {
            self.stamp.is_some_and(|stamp| stamp.supersedes(record))
                || record.condition == Condition::Complete && record.held < self.witnessed(record, &self.node)
        })
    }

    /// Whether a voter's log ends before a position that it is known to have held. It may not have heard of that yet.
    pub(crate) fn refutes(&self, record: &Record, node: &NodeName, report: &Report) -> bool {
        let is_same_era = report.members.as_ref().is_some_and(|it| it.era == record.members.era);
        is_same_era && report.log.as_ref().is_some_and(|log| log.end < self.witnessed(record, node))
    }

    /// Returns the next value of [`Record::witnessed`].
    pub fn testimony(&self, record: &Record) -> BTreeMap<NodeName, Position> {
        let held = |node: &NodeName| {
            let voter = self.peers_of(record).find(|(other, report)| *other == node && report.has_vote);
            voter.map(|(_, report)| report.held).unwrap_or_default().max(self.witnessed(record, node))
        };
        let others = record.members.names.iter().filter(|node| **node != self.node);
        others
            .map(|node| (node.clone(), held(node)))
            .filter(|(_, held)| *held != Position::default())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::tests::log;
    use crate::view::tests::{peer, standby};
    use crate::{Goal, Member, Pledge, State, Step};

    fn at(lsn: u64) -> Position {
        log(&[(1, lsn)]).end
    }

    fn has_vote(view: &View) -> bool {
        Member::default().decide(view).report.has_vote
    }

    #[test]
    fn a_volume_has_no_vote_once_its_node_has_run_on_another() {
        let mut view = standby(&[(1, 10)]);
        let own = view.record.clone().unwrap();
        view.stamp = Some(Stamp::after(None, None, &own));
        assert!(has_vote(&view));
        for condition in [Condition::CatchingUp, Condition::Complete] {
            let other = Record { condition, held: at(20), ..own.clone() };
            view.stamp = Some(Stamp::after(view.stamp, None, &other));
            assert!(!has_vote(&view), "{condition:?}");
            let changed = Record { reserved: 9, ..own.clone() };
            assert_eq!(Some(Stamp::after(view.stamp, Some(&own), &changed)), view.stamp);
        }
    }

    #[test]
    fn a_volume_from_before_its_member_went_on_alone_has_no_vote() {
        let mut view = crate::pair::tests::paired();
        let own = view.record.clone().unwrap();
        let alone = Record { members: own.members.toggled(&"b".into()), ..own.clone() };
        let rejoined = Record { members: alone.members.toggled(&"b".into()), ..own.clone() };
        let stamp = Stamp::after(Some(Stamp::after(None, Some(&own), &alone)), Some(&alone), &rejoined);
        view.stamp = Some(stamp);
        assert!(!has_vote(&view) && !stamp.supersedes(&rejoined));
        view.peers.insert("b".into(), Report { members: Some(rejoined.members), ..peer(&[(1, 10)]) });
        let step = Member::default().decide(&view).step;
        assert!(!matches!(step, Some(Step::Store(_))), "the newer set would give it its vote back");
    }

    #[test]
    fn a_stamp_of_0_3_0_opens() {
        let text =
            r#"{"system":7,"era":{"number":0,"timeline":0,"origin":0},"held":{"timeline":3,"lsn":80}}"#;
        assert_eq!(serde_json::to_string(&serde_json::from_str::<Stamp>(text).unwrap()).unwrap(), text);
    }

    #[test]
    fn a_forced_promotion_after_a_rollback_takes_no_timeline_that_was_used_since() {
        let mut view = View { goal: Goal::Primary, ..standby(&[(1, 10)]) };
        let later = Record { held: log(&[(6, 20)]).end, ..view.record.clone().unwrap() };
        view.stamp = Some(Stamp::after(None, None, &later));
        view.consent = crate::view::tests::consent(&view);
        let Some(Step::Store(pledged)) = Member::default().decide(&view).step else { panic!() };
        assert_eq!(pledged.pledge.map(|pledge| pledge.timeline), Some(7));
    }

    #[test]
    fn a_copy_under_a_missing_volume_founds_nothing() {
        let member = standby(&[(1, 10)]);
        let stamp = member.record.as_ref().map(|record| Stamp::after(None, None, record));
        let peers =
            ["b", "c"].map(|node| (node.into(), Report { state: State::Empty, ..Report::default() })).into();
        let data = member.data.clone().map(|data| crate::Data { is_standby: false, ..data });
        let copy = View { record: None, data, peers, server: crate::Server::Stopped, ..member };
        for (stamp, has_had_record, founds) in
            [(stamp, false, false), (stamp, true, true), (None, false, true)]
        {
            let step = Member::default().decide(&View { stamp, has_had_record, ..copy.clone() }).step;
            assert_eq!(matches!(step, Some(Step::Store(_))), founds);
        }
    }

    #[test]
    fn a_database_that_begins_anew_takes_over_the_announced_era() {
        let member = standby(&[(1, 10)]);
        let peers =
            ["b", "c"].map(|node| (node.into(), Report { state: State::Empty, ..Report::default() })).into();
        let data = member.data.clone().map(|data| crate::Data { is_standby: false, ..data });
        let announced = Some(Era::of(&"b".into(), 2, 5));
        let view = View { record: None, data, peers, announced, server: crate::Server::Stopped, ..member };
        let Some(Step::Store(record)) = Member::default().decide(&view).step else { panic!() };
        assert!(has_vote(&View { record: Some(record), ..view }));
    }

    #[test]
    fn the_way_out_is_named_once_no_member_has_a_vote() {
        let superseded = Report { has_vote: false, state: State::Waiting, ..peer(&[(1, 10)]) };
        let wanted = crate::Names::from(["a".into(), "b".into(), "c".into()]);
        let mut reports = crate::Reports::new();
        for node in &wanted {
            reports.insert(node.clone(), superseded.clone());
            let reason =
                crate::without_primary(&"a".into(), &reports, &wanted, &crate::Names::new()).unwrap();
            assert_eq!(reason.contains("--accept-loss"), reports.len() == wanted.len(), "{reason}");
        }
    }

    #[test]
    fn a_restored_database_begins_with_a_new_stamp() {
        let founded = standby(&[(1, 10)]).record.unwrap();
        let before = Stamp::after(None, None, &Record { held: at(20), ..founded.clone() });
        assert!(!Stamp::after(Some(before), None, &founded).supersedes(&founded));
    }

    #[test]
    fn a_restored_machine_has_no_vote_if_another_member_remembers_more() {
        let mut view = standby(&[(1, 10)]);
        for (remembered, expected) in [(10, true), (11, false)] {
            let witnessed = [("a".into(), at(remembered))].into();
            view.peers.insert("b".into(), Report { witnessed, ..peer(&[(1, 10)]) });
            assert_eq!(has_vote(&view), expected);
        }
    }

    #[test]
    fn a_candidate_does_not_count_a_voter_that_it_knows_to_have_held_more() {
        let mut view = View { goal: Goal::Primary, ..standby(&[(1, 10)]) };
        view.peers.insert("b".into(), Report { held: at(20), ..peer(&[(1, 20)]) });
        let testimony = view.testimony(view.record.as_ref().unwrap());
        assert_eq!(testimony, [("b".into(), at(20))].into());

        view.peers.insert("b".into(), peer(&[(1, 10)]));
        let Some(Step::Store(pledged)) = Member::default().decide(&view).step else { panic!() };
        assert_eq!(pledged.pledge, Some(Pledge { timeline: 2, candidate: "a".into() }));
        view.record.as_mut().unwrap().witnessed = testimony.clone();
        let decision = Member::default().decide(&view);
        assert_eq!((decision.report.state, decision.step), (State::Waiting, None));
        assert_eq!(view.testimony(view.record.as_ref().unwrap()), testimony);
    }
}
