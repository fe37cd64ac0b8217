// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults of processes and disks, and the administrator's mistakes.

use super::node::{Presence, Process, Worker, id as id_of};
use super::world::{Applied, require};
use super::{Id, Loss, World};

impl World {
    pub(super) fn crash(&mut self, id: Id) -> Applied {
        require(self.node(id).server.is_running())?;
        self.end_process(id, Process::Crashed);
        Some(())
    }

    pub(super) fn kill_worker(&mut self, id: Id) -> Applied {
        require(self.node(id).worker != Worker::default())?;
        let node = self.node_mut(id);
        // The next worker knows neither the server's settings nor why it has ended.
        (node.worker, node.server.is_foreign) = (Worker::default(), node.server.is_running());
        if node.server.process == Process::Crashed {
            node.server.process = Process::Stopped;
        }
        Some(())
    }

    pub(super) fn recycle(&mut self, id: Id) -> Applied {
        require(self.node(id).server.is_running())?;
        let folder = self.node_mut(id).disk.folder.as_mut()?;
        folder.oldest = folder.wal.end().lsn;
        Some(())
    }

    pub(super) fn lose(&mut self, id: Id, loss: Loss) -> Applied {
        // If no wanted member had a record, the database would begin anew.
        let has_other =
            self.wanted.iter().map(id_of).any(|it| it != id && self.node(it).disk.record.is_some());
        // Only the record knows that a rewind was interrupted.
        require(has_other && (loss != Loss::Record || self.node(id).wal().is_some()))?;
        self.damage(id, Presence::Off);
        let disk = &mut self.node_mut(id).disk;
        match loss {
            Loss::Data => disk.folder = None,
            Loss::Record => disk.record = None,
            Loss::Both => *disk = Default::default(),
        }
        Some(())
    }

    pub(super) fn back_up(&mut self, id: Id) -> Applied {
        self.node(id).wal()?;
        let node = self.node_mut(id);
        (node.backup, node.backup_record) = (node.disk.folder.clone(), node.disk.record.clone());
        Some(())
    }

    pub(super) fn restore(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.backup.as_ref()?.wal.end() < node.disk.record.as_ref()?.held)?;
        self.damage(id, Presence::Off);
        let node = self.node_mut(id);
        node.disk.folder = node.backup.clone();
        Some(())
    }

    pub(super) fn roll_back(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.stamp?.supersedes(node.backup_record.as_ref()?))?;
        self.damage(id, Presence::Off);
        let node = self.node_mut(id);
        (node.disk.folder, node.disk.record) = (node.backup.clone(), node.backup_record.clone());
        Some(())
    }

    /// PostgreSQL takes the first timeline that it has no history file of.
    pub(super) fn promote_by_hand(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        let recovery = node.recovery().filter(|it| it.replayed.is_some() && it.promotion.is_none())?;
        require(node.disk.record.is_some() && node.worker.step.is_none())?;
        // A receiver that reconnects would take the new timeline, and nothing would tell it from an elected one.
        require(self.ids().all(|other| self.source_of(other) != Some(id)))?;
        let timeline = recovery.aim + 1;
        self.ledger.note_damage(id);
        self.leave_recovery(id, None, timeline)
    }

    /// The server is down meanwhile, for longer than a primary counts its confirmations.
    pub(super) fn damage(&mut self, id: Id, presence: Presence) {
        self.reset(id, presence);
        self.ledger.note_damage(id);
        for primary in self.ids() {
            self.notice(primary);
        }
    }
}
