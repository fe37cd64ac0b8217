// SPDX-License-Identifier: GPL-2.0-or-later
//! The liveness properties: once all nodes are back and every step gets its turn, the cluster becomes whole by itself.

use super::ledger::Check;
use super::node::{Presence, Process, id as id_of, name};
use super::{Action, Id, Run, World};
use replication::{ArchiveUse, Condition, Consent, Goal, Obstacle, Proof, Stage, State, Step};
use rng::Rng;
use std::collections::BTreeSet;

/// In a round, each node takes one turn.
const ROUNDS_MAX: u32 = 400;
/// The rounds after which a promotion is given up, or a primary is overdue.
pub(super) const PATIENCE: u32 = 30;

impl Run {
    pub(super) fn recover(&mut self, seed: u64) {
        let mut rng = Rng::new(seed);
        self.apply(Action::MendSettings);
        for id in self.world.ids() {
            self.apply(Action::Heal(id));
            if self.world.node(id).presence != Presence::Managed || self.world.node(id).is_stopped {
                self.apply(Action::Restart(id));
            }
        }
        self.apply(Action::Meet);
        if self.settle(&mut rng) || self.call_administrator(&mut rng) {
            return;
        }
        // A forced promotion that the others have missed leaves two histories, and the administrator has to choose.
        if !self.world.nodes().any(|node| node.obstacle() == Some(&Obstacle::LaterEra)) {
            let nodes: Vec<_> = self.world.ids().map(|id| self.world.describe(id)).collect();
            self.world.ledger.fail(Check::BecomesWhole, nodes.join("; "));
        }
    }

    /// Applies the remedy for what damaged disks can cause. Returns whether that has helped, or no usable data is left.
    fn call_administrator(&mut self, rng: &mut Rng) -> bool {
        // A restore that was interrupted is given up, as the manual says.
        let is_unfinished = |id: &Id| self.world.node(*id).obstacle() == Some(&Obstacle::UnfinishedRecovery);
        let unfinished = Vec::from_iter(self.world.ids().filter(is_unfinished));
        for &id in &unfinished {
            self.world.node_mut(id).disk.folder = None;
            self.apply(Action::Restart(id));
        }
        if !unfinished.is_empty() && self.settle(rng) {
            return true;
        }
        let lacks_votes = self.world.lacks_votes();
        // A candidate that has lost its record cannot release its voters, but the next election does.
        let is_pledged = self.world.nodes().any(|node| matches!(node.obstacle(), Some(Obstacle::Pledged(_))));
        if !self.world.ledger.has_damage() || !(lacks_votes || is_pledged) {
            return false;
        }
        if let Some(promoted) = self.world.promoted() {
            self.apply(Action::Restart(promoted));
        }
        if lacks_votes {
            let Some(best) = self.world.best_survivor() else { return true };
            self.apply(Action::AcceptLoss(best));
            if self.settle(rng) || !self.world.node(best).worker.archive.is_exhausted {
                return self.world.is_whole();
            }
            // The archive has another history under a number of the member's own. The command fails, and names the option.
            let node = self.world.node_mut(best);
            (node.consent, node.owed) =
                (Some(Consent { position: node.end(), archive: ArchiveUse::Ignored }), Default::default());
        }
        self.settle(rng)
    }

    /// Returns whether the cluster has become whole, and all workers rest.
    fn settle(&mut self, rng: &mut Rng) -> bool {
        let is_healthy = |id: &Id| self.world.has_vote(*id) && !self.world.node(*id).is_being_repaired();
        let mut healthy: BTreeSet<Id> = self.world.ids().filter(is_healthy).collect();
        let (mut reign, mut age, mut idle, mut calm) = (None, 0, 0, 0);
        for _ in 0..ROUNDS_MAX {
            let now = self.world.promoted().map(|id| (id, self.world.node(id).writer().is_some()));
            (reign, age) = (now, if now == reign { age + 1 } else { 0 });
            healthy.retain(|&id| !self.world.has_reason_to_copy(id));
            for &id in healthy
                .iter()
                .filter(|&&id| self.world.node(id).worker.step == Some(Step::Replace))
                .collect::<Vec<_>>()
            {
                self.world.ledger.fail(Check::NoNeedlessCopy, self.world.describe(id));
            }
            let is_active = self.round(age > PATIENCE, rng);
            idle = if is_active { 0 } else { idle + 1 };
            // With a clock, the workers' own timers can keep every round active.
            let rests = self.world.is_whole() && self.world.nodes().all(|node| node.worker.step.is_none());
            calm = if rests { calm + 1 } else { 0 };
            if !is_active && self.world.is_whole() || calm > PATIENCE {
                return true;
            }
            if idle > PATIENCE + 1 {
                break;
            }
        }
        false
    }

    /// Gives each node and the cluster manager a turn. Returns whether anything has happened. `is_late` ends the patience with a promotion.
    pub(super) fn round(&mut self, is_late: bool, rng: &mut Rng) -> bool {
        let mut order: Vec<Id> = self.world.ids().collect();
        (1..order.len()).for_each(|last| order.swap(last, rng.below(last + 1)));
        self.apply(Action::Tick);
        order.into_iter().fold(false, |is_active, id| is_active | self.turn(id)) | self.manage(is_late, rng)
    }

    fn turn(&mut self, id: Id) -> bool {
        let mut is_active = false;
        for from in self.world.ids() {
            is_active |= self.apply(Action::Deliver(from, id));
        }
        let of_server = [Action::Advance, Action::Reload, Action::EndJob, Action::Perform, Action::Notice];
        for action in
            of_server.into_iter().chain([Action::Demoted, Action::Waive, Action::Probe, Action::Survey])
        {
            is_active |= self.apply(action(id));
        }
        while self.apply(Action::Receive(id)) {
            is_active = true;
        }
        is_active | self.apply(Action::Decide(id))
    }

    /// Does what the cluster manager would, if anything.
    fn manage(&mut self, is_late: bool, rng: &mut Rng) -> bool {
        let world = &self.world;
        let repair = world.ids().find_map(|id| {
            let node = world.node(id);
            let is_unelected = node.obstacle() == Some(&Obstacle::Unelected);
            let is_reported_crashed = node.report.as_ref().is_some_and(|it| it.state == State::Crashed);
            let is_ailing = node.report.as_ref().is_some_and(|it| it.is_ailing_primary());
            match (&node.server.process, node.goal) {
                // The monitor asks the worker.
                (Process::Crashed, _) if node.server.has_refused_settings && !is_reported_crashed => None,
                (Process::Crashed, _) => Some(Action::Restart(id)),
                (_, Goal::Primary) if is_ailing && node.score < 0 => Some(Action::GiveWay(id)),
                (Process::Primary(_), Goal::Standby) => Some(Action::Demote(id)),
                (Process::Primary(_), Goal::Primary) if is_unelected => Some(Action::Demote(id)),
                (Process::Primary(writer), Goal::Primary) => {
                    (is_late && !writer.is_overdue).then_some(Action::Expire(id))
                }
                (_, Goal::Primary) => is_late.then_some(Action::GiveUp(id)),
                _ => None,
            }
        });
        let best = world.nodes().map(|node| node.score).max();
        let favourites: Vec<Id> = world.ids().filter(|&id| Some(world.node(id).score) == best).collect();
        let promotion = Action::Promote(*rng.one_of(&favourites));
        repair.is_some_and(|repair| self.apply(repair)) | self.apply(promotion)
    }
}

impl World {
    /// Whether a confirmed primary has the wanted members, and each of them streams with a vote. A primary that is not
    /// wanted stays a member. Each of a pair could go on without the other.
    pub fn is_whole(&self) -> bool {
        let Some(primary) = self.promoted() else { return false };
        let Some(report) = self.node(primary).report.as_ref() else { return false };
        let mut wanted = self.wanted.clone();
        wanted.insert(name(primary).clone());
        let follows = |id: Id| {
            let node = self.node(id);
            let is_streaming =
                node.report.as_ref().is_some_and(|it| it.state == State::Streaming && it.has_vote);
            id == primary || is_streaming && node.wal() == self.node(primary).wal()
        };
        let has_mandate = |id: Id| self.node(id).report.as_ref().is_some_and(|it| it.proof == Proof::Present);
        report.primary().is_some_and(|it| it.stage == Stage::Confirmed)
            && report.members.as_ref().is_some_and(|members| members.names == wanted)
            && wanted.iter().map(id_of).all(follows)
            && (wanted.len() != 2 || wanted.iter().map(id_of).all(has_mandate))
    }

    fn lacks_votes(&self) -> bool {
        self.newest_members().is_none_or(|members| {
            !members.has_majority(|name| {
                self.has_vote(id_of(name)) && self.node(id_of(name)).era() == Some(members.era)
            })
        })
    }

    fn best_survivor(&self) -> Option<Id> {
        let is_usable = |id: &Id| {
            let node = self.node(*id);
            node.wal().is_some()
                && node.disk.record.as_ref().is_some_and(|it| it.condition != Condition::Unusable)
        };
        self.ids().filter(is_usable).max_by_key(|&id| (self.node(id).era(), self.node(id).end()))
    }

    /// Whether neither streaming nor a rewind can bring this member to a present primary (rule D9).
    fn has_reason_to_copy(&self, id: Id) -> bool {
        let node = self.node(id);
        // A forced promotion replaces a member that has diverged from the archive (rule D22).
        let has_diverged =
            node.consent.is_some() && node.wal().is_some_and(|own| node.owed.diverges_from(own));
        has_diverged
            || self.nodes().any(|primary| {
                let (Some(writer), Some(theirs), Some(own)) =
                    (primary.writer(), &primary.disk.folder, node.wal())
                else {
                    return false;
                };
                let is_confirmed = primary
                    .report
                    .as_ref()
                    .and_then(|it| it.primary())
                    .is_some_and(|it| it.stage == Stage::Confirmed);
                node.era() != primary.era()
                    || match theirs.wal.starts_with(own) {
                        true => own.end().lsn < theirs.oldest,
                        false => !self.can_rewind || writer.is_overdue && !is_confirmed,
                    }
            })
    }
}
