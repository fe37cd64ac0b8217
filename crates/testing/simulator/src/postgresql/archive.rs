// SPDX-License-Identifier: GPL-2.0-or-later
//! The archive, and the administrator's restores from it. Each record is a segment of its own.

use super::ledger::Check;
use super::node::{Folder, Presence, name};
use super::wal::Wal;
use super::world::{Applied, require};
use super::{Id, World};
use replication::{Fork, Log, Shelf, Timeline};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Archive {
    /// The WAL of each timeline, with that of its ancestors. The first to be stored under a number stays.
    histories: BTreeMap<Timeline, Wal>,
    /// Those that a recovery with a target has begun.
    restored: BTreeSet<Timeline>,
    /// A base backup from before the first election.
    pub backup: Folder,
}

/// The archive's WAL and last timeline, which a forced promotion has to respect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Owed {
    last_timeline: Timeline,
    wal: Wal,
}

impl Owed {
    pub fn diverges_from(&self, own: &Wal) -> bool {
        !self.wal.starts_with(own) && !own.starts_with(&self.wal)
    }
}

impl Archive {
    pub fn new(backup: Folder) -> Archive {
        Archive { histories: [(1, backup.wal.clone())].into(), restored: BTreeSet::new(), backup }
    }

    pub fn last_timeline(&self) -> Timeline {
        self.histories.keys().next_back().copied().unwrap_or_default()
    }
}

impl Shelf for &Archive {
    fn segment_bytes(&self) -> u64 {
        1
    }

    fn history(&mut self, timeline: Timeline) -> Option<Vec<Fork>> {
        let Some(log) = self.histories.get(&timeline).map(Wal::log) else {
            return (timeline < self.last_timeline()).then(Vec::new);
        };
        let children = log.forks.iter().skip(1).chain([&log.end]);
        let fork = |(&at, child): (_, &replication::Position)| Fork {
            at,
            is_targeted: self.restored.contains(&child.timeline),
        };
        Some(log.forks.iter().zip(children).map(fork).collect())
    }

    fn has_segment(&mut self, timeline: Timeline, number: u64) -> bool {
        self.histories.get(&timeline).is_some_and(|wal| number < wal.end().lsn.0)
    }
}

impl World {
    pub(super) fn archive_wal(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.report.as_ref()?.primary().is_some())?;
        let (wal, mut archive) = (node.writer().and(node.wal())?, self.archive.clone()?);
        let Log { end, forks } = wal.log();
        for point in forks.into_iter().chain([end]) {
            let (own, stored) = (wal.up_to(point.lsn), archive.histories.entry(point.timeline).or_default());
            if own.starts_with(stored) {
                *stored = own;
            }
        }
        require(Some(&archive) != self.archive.as_ref())?;
        self.archive = Some(archive);
        // The manual has the administrator make sure that the lost members are off, so nobody decides by an outdated survey.
        for id in self.ids() {
            let node = self.node_mut(id);
            (node.worker.archive.holdings, node.owed) = (None, Owed::default());
        }
        Some(())
    }

    pub(super) fn survey(&mut self, id: Id) -> Applied {
        let view = self.observe(id, true);
        require(self.node(id).is_active() && view.archive.is_configured)?;
        let survey = self.node(id).worker.member.clone().decide(&view).survey?;
        let holdings = Some(survey.run(&mut self.archive.as_ref()?));
        require(holdings != view.archive.holdings)?;
        self.node_mut(id).worker.archive.holdings = holdings;
        Some(())
    }

    /// Gets one record.
    pub(super) fn fetch(&mut self, id: Id, goal: &Log) -> Applied {
        let mut wal = self.node(id).wal()?.clone();
        let timeline = goal.forks.iter().find(|fork| fork.lsn > wal.end().lsn).unwrap_or(&goal.end).timeline;
        let stored = self.archive.as_ref()?.histories.get(&timeline);
        let Some(source) = stored.filter(|stored| stored.starts_with(&wal) && **stored != wal) else {
            self.node_mut(id).worker.archive.is_exhausted = true;
            return None;
        };
        wal.receive(source);
        let (node, end) = (self.node_mut(id), wal.end());
        (node.disk.folder.as_mut()?.wal, node.worker.archive.fetched) = (wal, end.lsn);
        let recovery = self.recovery_mut(id)?;
        recovery.aim = recovery.aim.max(end.timeline);
        Some(())
    }

    /// The newest history is owed, unless a restore has begun it that the member has missed, or the member is known to have another.
    pub(super) fn owed(&self, id: Id) -> Option<Owed> {
        let (archive, node) = (self.archive.as_ref()?, self.node(id));
        let (&last_timeline, newest) = archive.histories.last_key_value()?;
        let own = node.wal()?;
        let is_restored = archive.restored.iter().any(|&it| newest.has_timeline(it) && !own.has_timeline(it));
        let is_owed =
            !is_restored && last_timeline > node.end().timeline && node.era() >= Some(node.announced);
        let wal =
            if is_owed || !is_restored && newest.starts_with(own) { newest.clone() } else { Wal::default() };
        Some(Owed { last_timeline, wal })
    }

    pub(super) fn check_forced(&mut self, id: Id, timeline: Timeline) {
        let Owed { last_timeline, wal } = std::mem::take(&mut self.node_mut(id).owed);
        if self.node(id).wal().is_some_and(|own| !own.starts_with(&wal)) {
            self.ledger.fail(Check::ArchiveCounts, format!("{} lacks the archive's {}", name(id), wal.end()));
        } else if timeline <= last_timeline {
            self.ledger.fail(
                Check::UniqueTimelines,
                format!("timeline {timeline} follows the archive's {last_timeline}"),
            );
        }
    }

    /// The backup tool restores up to the middle of the newest history, and `systole postgresql restore` names the node.
    pub(super) fn restore_from_archive(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(self.nodes().all(|node| !node.is_active()) && self.restorer.is_none())?;
        require(
            node.presence == Presence::Managed
                && node.disk.record.is_some()
                && self.wanted.contains(name(id)),
        )?;
        require(self.link.as_ref().is_none_or(|link| link.allows_promotion(id)))?;
        let (_, newest) = self.archive.as_ref()?.histories.last_key_value()?;
        let wal = newest.up_to(replication::Lsn(newest.end().lsn.0.div_ceil(2)));
        self.damage(id, Presence::Managed);
        self.node_mut(id).disk.folder = Some(Folder { wal, is_in_recovery: true, ..Folder::default() });
        self.restorer = Some(id);
        Some(())
    }

    /// PostgreSQL takes the first timeline of which the archive has no history file.
    pub(super) fn end_recovery(&mut self, id: Id) -> Applied {
        let mut folder = self.node(id).disk.folder.clone()?;
        let archive = self.archive.as_mut()?;
        let timeline = archive.last_timeline() + 1;
        archive.restored.insert(timeline);
        let reign = self.ledger.begin_reign(None, timeline, &folder.wal);
        folder.wal.append(timeline, reign);
        let node = self.node_mut(id);
        node.disk.folder = Some(Folder { is_in_recovery: false, checkpointed: timeline, ..folder });
        node.worker.end_job();
        Some(())
    }
}
