// SPDX-License-Identifier: GPL-2.0-or-later
//! All nodes, and the dispatch of actions.

use super::archive::Archive;
use super::ledger::Ledger;
use super::link::Link;
use super::node::{Folder, Node, Presence, Word, name};
use super::wal::Wal;
use super::{Action, Id};
use crate::checks::Violation;
use model::Instant;
use replication::{Goal, Names, Source, Timeline};
use std::ops::Range;
use std::sync::Arc;

/// The data on the nodes when the agent first runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Opening {
    /// The first has a stopped database, and the others have nothing.
    Founding,
    /// The first runs a primary, from which the other members stream under another manager.
    Adoption,
    /// All members have the same stopped standby, as another manager leaves them.
    Standbys,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Setup {
    /// At most eight.
    pub nodes: usize,
    /// The nodes beyond these are spare.
    pub members: usize,
    pub opening: Opening,
    pub can_rewind: bool,
    /// Counts only with two nodes.
    pub has_witness: bool,
    /// Without one, no member is sick, and a standby counts as stalled at any time.
    pub has_clock: bool,
    pub has_archive: bool,
    pub needs_second_copy: bool,
}

impl Setup {
    /// Returns a new database on all nodes, without any of the options.
    pub const fn of(nodes: usize) -> Setup {
        Setup {
            nodes,
            members: nodes,
            opening: Opening::Founding,
            can_rewind: true,
            has_witness: false,
            has_clock: false,
            has_archive: false,
            needs_second_copy: false,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    /// The model check's states share the nodes that an action has not changed.
    nodes: Vec<Arc<Node>>,
    pub(super) wanted: Names,
    pub(super) can_rewind: bool,
    /// `None` unless there are two nodes.
    pub(super) link: Option<Link>,
    pub(super) ledger: Ledger,
    pub(super) clock: Option<Instant>,
    pub(super) archive: Option<Archive>,
    /// The node that has the attribute of a restore.
    pub(super) restorer: Option<Id>,
    pub(super) needs_second_copy: bool,
    pub(super) has_bad_settings: bool,
}

impl World {
    pub fn new(setup: Setup) -> World {
        let mut world = World {
            nodes: (0..setup.nodes).map(|_| Arc::new(Node::new(None))).collect(),
            wanted: (0..setup.members).map(|id| name(id).clone()).collect(),
            can_rewind: setup.can_rewind,
            link: (setup.nodes == 2).then(|| Link::new(setup.has_witness)),
            ledger: Ledger::default(),
            clock: setup.has_clock.then(Instant::default),
            archive: None,
            restorer: None,
            needs_second_copy: setup.needs_second_copy,
            has_bad_settings: false,
        };
        let mut wal = Wal::default();
        let reign = world.ledger.begin_reign(Some(Default::default()), 1, &wal);
        wal.append(1, reign);
        let folder = Folder { wal, checkpointed: 1, ..Folder::default() };
        world.node_mut(0).disk.folder = Some(folder.clone());
        world.archive =
            setup.has_archive.then(|| Archive::new(Folder { is_standby: true, ..folder.clone() }));
        if setup.opening == Opening::Standbys {
            for id in 0..setup.members {
                world.node_mut(id).disk.folder = Some(Folder { is_standby: true, ..folder.clone() });
            }
        }
        if setup.opening == Opening::Adoption {
            world.node_mut(0).goal = Goal::Primary;
            world.become_primary(0, reign);
            for id in 1..setup.members {
                world.node_mut(id).disk.folder = Some(folder.clone());
                world.start(id, Default::default());
                world.node_mut(id).server.settings.source =
                    Some(Source { node: name(0).clone(), timeline: None });
            }
            (0..setup.members).for_each(|id| world.node_mut(id).server.is_foreign = true);
        }
        world
    }

    pub const fn ids(&self) -> Range<Id> {
        0..self.nodes.len()
    }

    pub(super) fn node(&self, id: Id) -> &Node {
        &self.nodes[id]
    }

    pub(super) fn node_mut(&mut self, id: Id) -> &mut Node {
        Arc::make_mut(&mut self.nodes[id])
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().map(Arc::as_ref)
    }

    pub fn highest_reserved(&self) -> Timeline {
        self.nodes().filter_map(|node| Some(node.disk.record.as_ref()?.reserved)).max().unwrap_or(0)
    }

    /// Returns the first property that was violated.
    pub fn violation(&self) -> Option<Violation> {
        self.ledger.violation()
    }

    /// Returns whether the action was enabled. [`Action::Recover`] and [`Action::Ordeal`] need a [`Run`](super::Run).
    pub fn apply(&mut self, action: Action) -> bool {
        let applied = match action {
            Action::Decide(id) => self.decide(id, true),
            Action::DecideBlind(id) => self.decide(id, false),
            Action::Perform(id) => self.perform(id),
            Action::Hold(id) => self.hold(id),
            Action::EndJob(id) => self.end_job(id),
            Action::Deliver(from, to)
                if self.is_abandoned(from) || self.is_abandoned(to) || self.is_apart() =>
            {
                self.deliver(from, to, Word::default())
            }
            Action::Deliver(from, to) | Action::Leak(from, to) => {
                self.deliver(from, to, self.node(from).word())
            }
            Action::Checkpoint(id) => self.checkpoint(id),
            Action::DeliverLate(from, to) => self.deliver(from, to, self.node(from).delayed.clone()),
            Action::Hide(from, to) => self.deliver(from, to, Word::default()),
            Action::Waive(id) => self.waive(id),
            Action::Leave(id) => self.leave(id),
            Action::Split => self.split(),
            Action::Rule(id) => self.rule(id),
            Action::FencePeer(id) => self.fence_peer(id),
            Action::Meet => self.meet(),
            Action::CountMeeting(id) => self.count_meeting(id),
            Action::ToggleContest => self.toggle_contest(),
            Action::Delay(id) => self.delay(id),
            Action::Advance(id) => self.advance(id),
            Action::Receive(id) => self.receive(id),
            Action::Write(id) => self.write(id),
            Action::Notice(id) => self.notice(id),
            Action::Expire(id) => self.expire(id),
            Action::Disconnect(id) => self.disconnect(id),
            Action::Promote(id) => require(self.node(id).score > 0).and_then(|()| self.promote(id)),
            Action::Constrain(id) => self.promote(id),
            Action::Demote(id) => self.demote(id),
            Action::Demoted(id) => self.demoted(id),
            Action::Restart(id) => self.reset(id, Presence::Managed),
            Action::PowerOff(id) => self.reset(id, Presence::Off),
            Action::Abandon(id) => self.abandon(id),
            Action::Want(bits) => self.want(bits),
            Action::AcceptLoss(id) => self.accept_loss(id),
            Action::Crash(id) => self.crash(id),
            Action::KillWorker(id) => self.kill_worker(id),
            Action::Recycle(id) => self.recycle(id),
            Action::Lose(id, loss) => self.lose(id, loss),
            Action::BackUp(id) => self.back_up(id),
            Action::Restore(id) => self.restore(id),
            Action::RollBack(id) => self.roll_back(id),
            Action::PromoteByHand(id) => self.promote_by_hand(id),
            Action::Survey(id) => self.survey(id),
            Action::Tick => self.tick(),
            Action::Reload(id) => self.reload(id),
            Action::Archive(id) => self.archive_wal(id),
            Action::Stop(id) => self.stop(id),
            Action::StopAll => self.stop_all(),
            Action::Probe(id) => self.probe(id),
            Action::GiveWay(id) => self.give_way(id),
            Action::GiveUp(id) => self.give_up(id),
            Action::RestoreDatabase(id) => self.restore_from_archive(id),
            Action::SpoilSettings => require(!std::mem::replace(&mut self.has_bad_settings, true)),
            Action::MendSettings => require(std::mem::take(&mut self.has_bad_settings)),
            Action::Sicken(id, sickness) => self.sicken(id, sickness),
            Action::Mute(id) => self.mute(id),
            Action::Heal(id) => self.heal(id),
            Action::Recover(_) | Action::Ordeal(_) => None,
        };
        applied.is_some()
    }
}

/// The result of an action: `None` if it was not enabled, and has changed nothing.
pub(super) type Applied = Option<()>;

pub(super) fn require(condition: bool) -> Applied {
    condition.then_some(())
}
