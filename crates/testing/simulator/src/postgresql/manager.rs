// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster manager: goals, restarts, the delivery of reports, and the administrator's requests.

use super::node::{Presence, Process, Word, Worker, name};
use super::world::{Applied, require};
use super::{Id, World};
use replication::{ArchiveUse, Consent, Goal, Prospect, State};

impl World {
    /// Returns the node that the cluster manager takes for promoted, or is promoting or demoting.
    pub fn promoted(&self) -> Option<Id> {
        self.nodes().position(|node| node.presence == Presence::Managed && node.goal != Goal::Standby)
    }

    pub(super) fn promote(&mut self, id: Id) -> Applied {
        require(self.node(id).presence == Presence::Managed && self.promoted().is_none())?;
        require(
            self.node(id).is_active() && self.link.as_ref().is_none_or(|link| link.allows_promotion(id)),
        )?;
        let node = self.node_mut(id);
        (node.goal, node.announced_at_promotion) = (Goal::Primary, node.announced);
        Some(())
    }

    pub(super) fn demote(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        let is_promoted = node.goal == Goal::Primary || node.goal == Goal::Standby && node.writer().is_some();
        require(node.presence == Presence::Managed && is_promoted)?;
        let node = self.node_mut(id);
        (node.goal, node.server.is_stopping) = (Goal::Handover, node.server.is_running());
        Some(())
    }

    pub(super) fn demoted(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.goal == Goal::Handover && !node.server.is_running() && node.worker.step.is_none())?;
        self.end_process(id, Process::Stopped);
        self.node_mut(id).goal = Goal::Standby;
        Some(())
    }

    /// Ends the server and the worker. The others lose the report only when they hear of that.
    pub(super) fn reset(&mut self, id: Id, presence: Presence) -> Applied {
        require(presence != Presence::Off || self.node(id).presence != Presence::Off)?;
        self.end_process(id, Process::Stopped);
        if let (Some(link), Presence::Off) = (&mut self.link, presence) {
            link.power_off(id);
        }
        let node = self.node_mut(id);
        if presence == Presence::Off {
            (node.consent, node.session) = (None, node.session + 1);
            node.peers.clear();
            node.waivers.clear();
        }
        (node.presence, node.goal, node.worker) = (presence, Goal::Standby, Worker::default());
        (node.report, node.score, node.is_stopped) = (None, 0, false);
        self.restorer.take_if(|restorer| *restorer == id);
        self.share_cib();
        Some(())
    }

    /// The nodes of a partition have the same CIB.
    pub(super) fn share_cib(&mut self) {
        let joined = Vec::from_iter(
            self.ids().filter(|&id| self.node(id).presence == Presence::Managed && !self.is_apart()),
        );
        let newest = joined.iter().map(|&id| self.node(id).announced).max().unwrap_or_default();
        for id in joined {
            if self.node(id).announced != newest {
                self.node_mut(id).announced = newest;
            }
        }
    }

    pub(super) fn stop(&mut self, id: Id) -> Applied {
        self.leave(id)?;
        self.node_mut(id).is_stopped = true;
        Some(())
    }

    pub(super) fn stop_all(&mut self) -> Applied {
        require(self.nodes().any(|node| node.is_active()) && self.ids().all(|id| !self.is_abandoned(id)))?;
        for id in self.ids() {
            if self.node(id).is_active() {
                self.reset(id, Presence::Managed);
                self.node_mut(id).is_stopped = true;
            }
        }
        Some(())
    }

    pub(super) fn give_up(&mut self, id: Id) -> Applied {
        require(self.promoted() == Some(id))?;
        self.node_mut(id).not_promoted_at = self.clock;
        self.reset(id, Presence::Managed)
    }

    pub(super) fn abandon(&mut self, id: Id) -> Applied {
        require(self.node(id).presence == Presence::Managed)?;
        self.node_mut(id).presence = Presence::Abandoned;
        Some(())
    }

    pub fn is_off(&self, id: Id) -> bool {
        self.node(id).presence == Presence::Off
    }

    pub fn is_abandoned(&self, id: Id) -> bool {
        self.node(id).presence == Presence::Abandoned
    }

    pub(super) fn deliver(&mut self, from: Id, to: Id, Word { report, waiver }: Word) -> Applied {
        let receiver = self.node(to);
        let is_new =
            (receiver.peers.get(&from), receiver.waivers.get(&from)) != (report.as_ref(), waiver.as_ref());
        require(from != to && receiver.presence != Presence::Off && is_new)?;
        let receiver = self.node_mut(to);
        receiver.peers.remove(&from);
        receiver.waivers.remove(&from);
        receiver.peers.extend(report.map(|it| (from, it)));
        receiver.waivers.extend(waiver.map(|it| (from, it)));
        Some(())
    }

    pub(super) fn delay(&mut self, id: Id) -> Applied {
        self.node_mut(id).delayed = Some(self.node(id).word()).filter(|word| word.report.is_some())?;
        Some(())
    }

    pub(super) fn want(&mut self, bits: u8) -> Applied {
        // Otherwise the founder could be left out, and the others would begin a database of their own.
        require(self.nodes().filter(|node| node.disk.record.is_some()).count() >= self.wanted.len().min(3))?;
        let ids = self.ids().filter(|id| bits >> id & 1 == 1);
        require(ids.clone().any(|id| self.node(id).disk.record.is_some()))?;
        self.wanted = ids.map(|id| name(id).clone()).collect();
        Some(())
    }

    pub(super) fn accept_loss(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.presence == Presence::Managed && self.promoted().is_none())?;
        let position = node.wal()?.end();
        // The command waits until it can say what the archive has.
        if self.archive.is_some() {
            let report = node.report.as_ref().filter(|it| it.state == State::Waiting)?;
            let is_read = node.worker.archive.holdings.as_ref().is_some_and(|it| it.of == position);
            require(is_read && report.prospect.is_some_and(|it| it != Prospect::Pending))?;
            self.node_mut(id).owed = self.owed(id)?;
            // The member gives up its vote, and may set its data aside.
            self.ledger.note_damage(id);
        }
        self.node_mut(id).consent = Some(Consent { position, archive: ArchiveUse::Any });
        Some(())
    }
}
