// SPDX-License-Identifier: GPL-2.0-or-later
//! PostgreSQL's behaviour: starts, promotions, streaming, and the acknowledgement of commits.

use super::ledger::Check;
use super::node::{Link, Postgres, Process, Recovery, Writer, id as id_of, name};
use super::wal::ReignId;
use super::world::{Applied, require};
use super::{Id, Sickness, World};
use replication::{Era, Goal, Lsn, Settings, Timeline};

impl World {
    /// A start removes the history files of timelines that the log has not reached.
    pub(super) fn start(&mut self, id: Id, settings: Settings) -> Applied {
        require(self.node(id).server.process == Process::Stopped)?;
        let has_bad_settings = self.has_bad_settings;
        let node = self.node_mut(id);
        let folder = node.disk.folder.as_mut()?;
        folder.is_standby = true;
        if has_bad_settings && !std::mem::take(&mut node.worker.falls_back) {
            node.server =
                Postgres { process: Process::Crashed, has_refused_settings: true, ..Postgres::default() };
            return Some(());
        }
        let recovery =
            Recovery { replayed: None, aim: folder.wal.end().timeline, link: Link::Down, promotion: None };
        node.server = Postgres { process: Process::Standby(recovery), settings, ..Postgres::default() };
        Some(())
    }

    pub(super) fn configure(&mut self, id: Id, settings: Settings) -> Applied {
        require(self.node(id).server.is_running())?;
        if self.node(id).server.settings.source != settings.source {
            self.disconnect(id);
        }
        let server = &mut self.node_mut(id).server;
        (server.settings, server.is_foreign) = (settings, false);
        if !self.names_standbys(id) {
            self.reload(id);
        }
        self.acknowledge(id);
        Some(())
    }

    fn names_standbys(&self, id: Id) -> bool {
        self.node(id).server.settings.quorum.as_ref().is_some_and(|quorum| quorum.needed > 0)
    }

    pub(super) fn reload(&mut self, id: Id) -> Applied {
        let waits = self.names_standbys(id);
        require(self.node(id).writer()?.waits != waits)?;
        self.writer_mut(id)?.waits = waits;
        Some(())
    }

    pub(super) fn end_process(&mut self, id: Id, process: Process) {
        let node = self.node_mut(id);
        node.server = Postgres { process, ..Postgres::default() };
        node.sickness.take_if(|(sickness, _)| *sickness == Sickness::CommitsHang);
        for other in self.ids() {
            if self.source_of(other) == Some(id) {
                self.disconnect(other);
            }
        }
    }

    pub(super) fn advance(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        if node.server.is_stopping || node.goal == Goal::Handover && node.server.is_running() {
            self.end_process(id, Process::Stopped);
            return Some(());
        }
        let (recovery, end) = (node.recovery()?, node.end().lsn);
        if let Some(timeline) = recovery.promotion {
            return self.leave_recovery(id, node.era(), timeline);
        }
        require(recovery.replayed != Some(end))?;
        self.recovery_mut(id)?.replayed = Some(end);
        Some(())
    }

    /// `era` is `None` without an election.
    pub(super) fn leave_recovery(&mut self, id: Id, era: Option<Era>, timeline: Timeline) -> Applied {
        let mut folder = self.node(id).disk.folder.clone()?;
        if era.is_some_and(|era| era < self.node(id).announced_at_promotion) {
            self.ledger.fail(Check::ReplacedStaysAway, format!("{} is promoted in an earlier era", name(id)));
        }
        if era.is_some_and(|era| era.timeline == timeline) {
            self.check_forced(id, timeline);
        }
        let reign = self.ledger.begin_reign(era, timeline, &folder.wal);
        folder.wal.append(timeline, reign);
        folder.is_standby = false;
        self.node_mut(id).disk.folder = Some(folder);
        self.become_primary(id, reign);
        self.acknowledge(id);
        Some(())
    }

    pub(super) fn become_primary(&mut self, id: Id, reign: ReignId) {
        let writer =
            Writer { reign, senders: Default::default(), is_overdue: false, waits: self.names_standbys(id) };
        self.node_mut(id).server.process = Process::Primary(writer);
    }

    pub(super) fn write(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        let (reign, timeline) = (node.writer()?.reign, node.end().timeline);
        require(self.takes_writes(id))?;
        self.node_mut(id).disk.folder.as_mut()?.wal.append(timeline, reign);
        self.acknowledge(id);
        Some(())
    }

    pub(super) fn checkpoint(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        let timeline = node.writer().map(|_| node.end().timeline)?;
        require(node.disk.folder.as_ref()?.checkpointed != timeline)?;
        self.node_mut(id).disk.folder.as_mut()?.checkpointed = timeline;
        Some(())
    }

    /// The receiver connects to whatever server runs on its source's node.
    pub(super) fn receive(&mut self, id: Id) -> Applied {
        let from = self.source_of(id)?;
        require(self.are_connected(id, from) && self.takes_writes(id))?;
        let (node, source) = (self.node(id), self.node(from));
        let (recovery, own, theirs) = (node.recovery()?, node.wal()?, source.disk.folder.as_ref()?);
        let available = match &source.server.process {
            Process::Primary(_) => theirs.wal.end().lsn,
            _ => source.recovery()?.replayed?,
        };
        require(recovery.replayed.is_some())?;
        let can_follow = theirs.wal.starts_with(own) && theirs.wal.has_timeline(recovery.aim);
        let link = match own.end().lsn {
            end if end < theirs.oldest && recovery.link != Link::Streaming => Link::Down,
            _ if can_follow => Link::Streaming,
            _ => Link::Futile,
        };
        let (mut wal, aim) = (own.clone(), if can_follow { theirs.wal.end().timeline } else { recovery.aim });
        if (link, aim) == (recovery.link, recovery.aim) {
            require(link == Link::Streaming && own.end().lsn < available)?;
            wal.receive(&theirs.wal);
        }
        let confirmation = (node.server.settings.source.as_ref()?.timeline, wal.end().lsn);
        self.node_mut(id).disk.folder.as_mut()?.wal = wal;
        let recovery = self.recovery_mut(id)?;
        (recovery.link, recovery.aim) = (link, aim);
        if let Some(writer) = self.writer_mut(from).filter(|_| link != Link::Down) {
            writer.senders.insert(id, confirmation);
            self.acknowledge(from);
        }
        Some(())
    }

    pub(super) fn disconnect(&mut self, id: Id) -> Applied {
        require(self.node(id).recovery()?.link != Link::Down)?;
        self.recovery_mut(id)?.link = Link::Down;
        Some(())
    }

    pub(super) fn notice(&mut self, id: Id) -> Applied {
        // Without a packet from the other end, a sender stays for a minute.
        require(!self.node(id).has(Sickness::CardFails) || !self.is_idle(id))?;
        let mut senders = self.node(id).writer()?.senders.clone();
        senders.retain(|&standby, _| {
            self.source_of(standby) == Some(id)
                && self.node(standby).recovery().is_some_and(|it| it.link != Link::Down)
        });
        require(senders != self.node(id).writer()?.senders)?;
        self.writer_mut(id)?.senders = senders;
        Some(())
    }

    fn is_idle(&self, id: Id) -> bool {
        self.confirmed(id).is_some_and(|(lsn, _)| lsn == self.node(id).end().lsn)
    }

    pub(super) fn expire(&mut self, id: Id) -> Applied {
        require(!self.node(id).writer()?.is_overdue)?;
        self.writer_mut(id)?.is_overdue = true;
        Some(())
    }

    /// Returns the end of the commits that wait for no standby any more, and the nodes that may have counted for that.
    pub(super) fn confirmed(&self, id: Id) -> Option<(Lsn, Vec<Id>)> {
        let node = self.node(id);
        let (writer, end) = (node.writer()?, node.end().lsn);
        let Some(quorum) = node.server.settings.quorum.as_ref().filter(|_| writer.waits) else {
            return Some((end, vec![id]));
        };
        let named = writer.flushed(quorum.timeline).filter(|(name, _)| quorum.standbys.contains(*name));
        let mut flushed: Vec<Lsn> = named.map(|(_, flushed)| flushed.min(end)).chain([end]).collect();
        flushed.sort_unstable_by(|a, b| b.cmp(a));
        Some((*flushed.get(quorum.needed)?, quorum.standbys.iter().map(id_of).chain([id]).collect()))
    }

    /// Every record counts as a commit.
    fn acknowledge(&mut self, id: Id) -> Applied {
        let (node, (lsn, members)) = (self.node(id), self.confirmed(id)?);
        let reign = node.writer()?.reign;
        require(node.wal()?.holds(reign, lsn))?;
        let copies = members
            .iter()
            .filter(|&&it| self.node(it).wal().is_some_and(|wal| wal.holds(reign, lsn)))
            .count();
        // The only member may wait for any one of those that are to join.
        let is_joined =
            self.needs_second_copy && node.server.settings.quorum.as_ref().is_some_and(|it| it.needed == 1);
        let before = self.last_commit();
        self.ledger.acknowledge(name(id), reign, lsn, copies > members.len() / 2 || is_joined && copies > 1);
        // The first primary may have run before the agent did.
        if self.needs_second_copy && copies < 2 && reign > 0 && self.last_commit() != before {
            self.ledger.fail(Check::SecondCopy, format!("{} acknowledges {} alone", name(id), lsn.0));
        }
        Some(())
    }

    pub(super) fn source_of(&self, id: Id) -> Option<Id> {
        self.node(id).server.settings.source.as_ref().map(|source| id_of(&source.node))
    }

    pub(super) fn recovery_mut(&mut self, id: Id) -> Option<&mut Recovery> {
        if let Process::Standby(recovery) = &mut self.node_mut(id).server.process {
            Some(recovery)
        } else {
            None
        }
    }

    pub(super) fn writer_mut(&mut self, id: Id) -> Option<&mut Writer> {
        if let Process::Primary(writer) = &mut self.node_mut(id).server.process { Some(writer) } else { None }
    }
}
