// SPDX-License-Identifier: GPL-2.0-or-later
//! The true history of promotions and commits, and the safety properties.

use super::node::{Node, name};
use super::wal::{ReignId, Wal};
use super::{Id, World};
use crate::checks::{Kind, Violation};
use model::NodeName;
use replication::{Era, Lsn, Members, Timeline};
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Check {
    CommitsSurvive,
    MajorityStores,
    CopiesRemain,
    UniqueTimelines,
    ValidSteps,
    BecomesWhole,
    NoNeedlessCopy,
    ArchiveCounts,
    ReplacedStaysAway,
    SecondCopy,
    CommitsGoOn,
    NoNeedlessFailover,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Reign {
    /// `None` after a promotion by hand. Nothing is promised for its commits.
    era: Option<Era>,
    timeline: Timeline,
    /// The log at the promotion.
    base: Wal,
    /// The last commit that was acknowledged. A log that has it has all earlier ones.
    acknowledged: Option<Lsn>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Ledger {
    reigns: Vec<Reign>,
    /// The nodes whose data or record a fault has ever spoiled.
    damaged: BTreeSet<Id>,
    failure: Option<(Check, String)>,
}

impl Ledger {
    pub(super) fn fail(&mut self, check: Check, text: String) {
        self.failure.get_or_insert((check, text));
    }

    pub(super) fn violation(&self) -> Option<Violation> {
        let (check, text) = self.failure.clone()?;
        let (kind, check) = match check {
            Check::CommitsSurvive => (Kind::Safety, "commits survive"),
            Check::MajorityStores => (Kind::Safety, "a majority stores"),
            Check::CopiesRemain => (Kind::Safety, "copies remain"),
            Check::UniqueTimelines => (Kind::Safety, "unique timelines"),
            Check::ValidSteps => (Kind::Safety, "valid steps"),
            Check::BecomesWhole => (Kind::Liveness, "becomes whole"),
            Check::NoNeedlessCopy => (Kind::Liveness, "no needless copy"),
            Check::ArchiveCounts => (Kind::Safety, "the archive counts"),
            Check::ReplacedStaysAway => (Kind::Safety, "no replaced history"),
            Check::SecondCopy => (Kind::Safety, "a second copy"),
            Check::CommitsGoOn => (Kind::Liveness, "commits go on"),
            Check::NoNeedlessFailover => (Kind::Liveness, "no needless failover"),
        };
        Some(Violation { kind, check, text })
    }

    pub(super) fn note_damage(&mut self, id: Id) {
        self.damaged.insert(id);
    }

    pub(super) fn has_damage(&self) -> bool {
        !self.damaged.is_empty()
    }

    pub(super) fn begin_reign(&mut self, era: Option<Era>, timeline: Timeline, base: &Wal) -> ReignId {
        if era.is_some() && self.reigns.iter().any(|it| (it.era, it.timeline) == (era, timeline)) {
            self.fail(Check::UniqueTimelines, format!("timeline {timeline} begins twice"));
        }
        self.reigns.push(Reign { era, timeline, base: base.clone(), acknowledged: None });
        self.check_commits();
        (self.reigns.len() - 1) as ReignId
    }

    /// The commits of a primary that was promoted by hand are not recorded.
    pub(super) fn counts(&self, id: ReignId) -> bool {
        self.reigns[usize::from(id)].era.is_some()
    }

    pub(super) fn acknowledge(&mut self, primary: &NodeName, id: ReignId, lsn: Lsn, is_on_majority: bool) {
        let reign = &mut self.reigns[usize::from(id)];
        if reign.era.is_none() || reign.acknowledged >= Some(lsn) {
            return;
        }
        reign.acknowledged = Some(lsn);
        if !is_on_majority {
            self.fail(
                Check::MajorityStores,
                format!("{primary} acknowledges {}, which a minority has", lsn.0),
            );
        }
        self.check_commits();
    }

    fn commits(&self) -> impl Iterator<Item = (ReignId, &Reign, Lsn)> {
        (0..).zip(&self.reigns).filter_map(|(id, reign)| Some((id, reign, reign.acknowledged?)))
    }

    /// Holds for every elected primary of a later timeline, even before it is confirmed.
    fn check_commits(&mut self) {
        let lost = self.commits().find_map(|(id, reign, lsn)| {
            let mut later =
                self.reigns.iter().filter(|it| it.era == reign.era && it.timeline > reign.timeline);
            let heir = later.find(|it| !it.base.holds(id, lsn))?;
            Some(format!("timeline {} lacks the commit {}:{}", heir.timeline, reign.timeline, lsn.0))
        });
        if let Some(text) = lost {
            self.fail(Check::CommitsSurvive, text);
        }
    }
}

impl World {
    /// Returns the timeline and the end of the newest acknowledged commit.
    pub fn last_commit(&self) -> Option<(Timeline, Lsn)> {
        self.ledger.commits().last().map(|(_, reign, lsn)| (reign.timeline, lsn))
    }

    /// A member without data reports no database, so nobody takes its set over.
    pub(super) fn newest_members(&self) -> Option<&Members> {
        let with_data = self.nodes().filter(|node| node.disk.folder.is_some());
        with_data.filter_map(|node| Some(&node.disk.record.as_ref()?.members)).max()
    }

    /// Counts the copies of each reign's last commit. The agent is not to blame for those that a fault may have taken. A
    /// folder that is set aside counts only after a forced promotion.
    pub(super) fn copies(&self) -> Vec<usize> {
        let era = self.newest_members().map(|members| members.era);
        let count = |(reign, Reign { era: written, .. }, lsn): (ReignId, &Reign, Lsn)| {
            let has_copy = |node: &Node| {
                let set_aside = node.disk.set_aside.iter().filter(|_| *written != era);
                node.wal().into_iter().chain(set_aside).any(|wal| wal.holds(reign, lsn))
            };
            self.ids().filter(|id| self.ledger.damaged.contains(id) || has_copy(self.node(*id))).count()
        };
        self.ledger.commits().map(count).collect()
    }

    pub(super) fn check_copies(&mut self, id: Id, before: &[usize]) {
        let majority = self.newest_members().map_or(1, Members::majority);
        let counts = self.copies().into_iter().zip(before).zip(self.ledger.commits());
        let mut endangered = counts.filter(|((after, before), _)| after < *before && *after < majority);
        let text = endangered.next().map(|((after, _), (_, reign, lsn))| {
            format!("{} leaves {after} copies of the commit {}:{}", name(id), reign.timeline, lsn.0)
        });
        drop(endangered);
        if let Some(text) = text {
            self.ledger.fail(Check::CopiesRemain, text);
        }
    }
}
