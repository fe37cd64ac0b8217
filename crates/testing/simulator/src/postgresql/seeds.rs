// SPDX-License-Identifier: GPL-2.0-or-later
//! Draws a plan from a seed. Faults mask each other, so each seed has only some kinds, at a rate of its own.

use super::node::{Presence, Process};
use super::{Action, Id, Loss, Opening, Plan, Run, Setup, Sickness, World};
use crate::checks::Violation;
use replication::Step;
use rng::Rng;
use std::collections::HashSet;

/// The numbers of periods of faults that a plan can have. A recovery follows each period.
const PERIODS: [usize; 6] = [1, 2, 2, 3, 3, 8];
/// The most draws in a period, for each node.
const DRAWS: usize = 4_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    Crash,
    PowerOff,
    KillWorker,
    Demote,
    Constrain,
    Blind,
    Reports,
    Disconnect,
    Recycle,
    Want,
    Abandon,
    LoseData,
    LoseRecord,
    Restore,
    ByHand,
    AcceptLoss,
    Drain,
    StopAll,
    Settings,
    /// This needs a clock, and (below) this an archive.
    Sickness,
    RestoreDatabase,
    /// Only a seed with a pair has these.
    Leave,
    Split,
    Witness,
}

/// Each kind, and one in how many seeds has it.
const TROUBLES: [(Trouble, u64); 21] = [
    (Trouble::Crash, 2),
    (Trouble::PowerOff, 2),
    (Trouble::KillWorker, 2),
    (Trouble::Demote, 1),
    (Trouble::Constrain, 2),
    (Trouble::Blind, 4),
    (Trouble::Reports, 2),
    (Trouble::Disconnect, 3),
    (Trouble::Recycle, 5),
    (Trouble::Want, 3),
    (Trouble::Abandon, 3),
    (Trouble::LoseData, 8),
    (Trouble::LoseRecord, 6),
    (Trouble::Restore, 6),
    (Trouble::ByHand, 8),
    (Trouble::AcceptLoss, 5),
    (Trouble::Drain, 4),
    (Trouble::StopAll, 6),
    (Trouble::Settings, 8),
    (Trouble::Sickness, 3),
    (Trouble::RestoreDatabase, 6),
];

/// One in this many seeds begins with two members.
const PAIR_RARITY: u64 = 3;

struct Generator {
    /// The fewest members that the administrator asks for.
    members_min: usize,
    rng: Rng,
    run: Run,
    actions: Vec<Action>,
    troubles: Vec<Trouble>,
    /// The ordinary actions that do not get their turn at present.
    stalled: HashSet<Action>,
    /// The pairs of nodes between which reports pass at present, even if one is abandoned.
    leaks: HashSet<(Id, Id)>,
}

impl Plan {
    /// Returns the plan of a seed, up to its first violation.
    pub fn of(seed: u64) -> (Plan, Option<Violation>) {
        let mut rng = Rng::new(seed);
        let is_pair = seed % PAIR_RARITY == PAIR_RARITY - 1;
        let members = if is_pair { 2 } else { *rng.one_of(&[3, 3, 3, 4, 5]) };
        let drawn = TROUBLES.into_iter().filter(|(_, rarity)| rng.one_in(*rarity));
        let mut troubles: Vec<Trouble> = drawn.map(|(trouble, _)| trouble).collect();
        if is_pair {
            // A pair depends on fencing (rule D19).
            troubles.retain(|trouble| *trouble != Trouble::Abandon);
            troubles.extend(
                [Trouble::Leave, Trouble::Split, Trouble::Witness].into_iter().filter(|_| !rng.one_in(3)),
            );
        }
        let favourite = *rng.one_of(&troubles);
        troubles.extend(vec![favourite; rng.below(8)]);
        if troubles.contains(&Trouble::Abandon) {
            // A member that has forgotten its vote can follow a primary that was not fenced.
            troubles.retain(|trouble| *trouble != Trouble::LoseRecord);
        }
        let nodes = members + if troubles.contains(&Trouble::Want) { 1 + rng.below(2) } else { 0 };
        let opening =
            *rng.one_of(&[Opening::Founding, Opening::Founding, Opening::Adoption, Opening::Standbys]);
        let can_rewind = !rng.one_in(6);
        let setup = Setup {
            nodes,
            members,
            opening,
            can_rewind,
            has_witness: is_pair && !rng.one_in(4),
            has_clock: troubles.contains(&Trouble::Sickness) || rng.one_in(4),
            has_archive: troubles.contains(&Trouble::RestoreDatabase) || rng.one_in(2),
            needs_second_copy: rng.one_in(8),
        };
        let run = Run::new(World::new(setup));
        let mut generator = Generator {
            members_min: members.min(3),
            rng,
            run,
            actions: Vec::new(),
            troubles,
            stalled: HashSet::new(),
            leaks: HashSet::new(),
        };
        for period in 0..=*generator.rng.one_of(&PERIODS) {
            if period > 0 || generator.rng.one_in(4) {
                generator.period();
            }
            let order = generator.rng.roll(1_000);
            generator.apply(Action::Recover(order));
            if setup.has_clock {
                let faults = generator.rng.roll(1_000_000);
                generator.apply(Action::Ordeal(faults));
                generator.apply(Action::Recover(order));
            }
        }
        (Plan { setup, actions: generator.actions }, generator.run.world.violation())
    }
}

impl Generator {
    fn apply(&mut self, action: Action) {
        if self.run.apply(action) {
            self.actions.push(action);
        }
    }

    fn period(&mut self) {
        let nodes = self.run.world.ids().len();
        let calm = *self.rng.one_of(&[30, 100, 300, 1_000]) * nodes as u64;
        let malice = *self.rng.one_of(&[3, 6, 20]);
        for _ in 0..self.rng.below(DRAWS * nodes) {
            if self.rng.one_in(calm) {
                self.stall();
            }
            let (id, other) = (self.rng.below(nodes), self.rng.below(nodes));
            let action = match self.rng.one_in(calm) {
                true => self.fault(id, other),
                false => self.ordinary(id, other),
            };
            if self.stalled.contains(&action) {
                continue;
            }
            let is_critical = matches!(action, Action::Perform(_)) && self.is_critical(id);
            self.apply(action);
            if is_critical && self.rng.one_in(malice) {
                self.stall();
            }
            if is_critical && self.rng.one_in(malice) {
                let victim = *self.rng.one_of(&[id, self.run.world.promoted().unwrap_or(id)]);
                let fault = self.fault(victim, other);
                self.apply(fault);
            }
        }
    }

    /// Whether the node's next step opens a short window, which random faults would seldom hit.
    fn is_critical(&self, id: Id) -> bool {
        matches!(
            self.run.world.node(id).worker.step,
            Some(Step::Store(_) | Step::Promote(_) | Step::Rewind(..) | Step::Replace | Step::Announce(_))
        )
    }

    fn stall(&mut self) {
        self.stalled.clear();
        self.leaks.clear();
        let (ids, rarity) = (self.run.world.ids(), *self.rng.one_of(&[3, 6, 20]));
        for id in ids.clone() {
            let own = [
                Action::Receive,
                Action::Receive,
                Action::Restart,
                Action::EndJob,
                Action::Notice,
                Action::Reload,
            ];
            self.stalled.extend(own.into_iter().filter(|_| self.rng.one_in(rarity)).map(|action| action(id)));
            self.leaks.extend(ids.clone().filter(|_| self.rng.one_in(rarity)).map(|to| (id, to)));
            if self.members_min == 2 {
                let of_pair = [Action::Rule(id), Action::FencePeer(id), Action::Waive(id), Action::Meet];
                self.stalled.extend(of_pair.into_iter().filter(|_| self.rng.one_in(rarity)));
            }
            let rare = [Action::Decide, Action::Perform, Action::Advance].into_iter();
            self.stalled.extend(rare.filter(|_| self.rng.one_in(3 * rarity)).map(|action| action(id)));
            self.stalled.extend(
                ids.clone().filter(|_| self.rng.one_in(2 * rarity)).map(|to| Action::Deliver(id, to)),
            );
        }
    }

    fn ordinary(&mut self, id: Id, other: Id) -> Action {
        let node = self.run.world.node(id);
        let is_due = match node.presence {
            Presence::Managed if node.is_stopped => self.rng.one_in(6),
            Presence::Managed => node.server.process == Process::Crashed,
            Presence::Off => self.rng.one_in(8),
            Presence::Abandoned => self.rng.one_in(30),
        };
        if self.members_min == 2 && self.rng.one_in(10) {
            return match self.rng.below(12) {
                0..3 => Action::Rule(id),
                3 | 4 => Action::FencePeer(id),
                5 if self.rng.one_in(4) => Action::Meet,
                _ => Action::Waive(id),
            };
        }
        match self.rng.below(36) {
            32 => *self.rng.one_of(&[Action::Tick, Action::Tick, Action::GiveWay(id), Action::Probe(id)]),
            33 if self.rng.one_in(4) => *self.rng.one_of(&[Action::Archive(id), Action::Reload(id)]),
            34 if self.rng.one_in(4) => Action::Survey(id),
            35 if self.troubles.contains(&Trouble::RestoreDatabase) => Action::RestoreDatabase(id),
            0..5 => Action::Decide(id),
            5..10 => Action::Perform(id),
            10..13 => Action::Advance(id),
            13..16 => Action::Receive(id),
            16 => Action::EndJob(id),
            17 => Action::Notice(id),
            18 => Action::Demoted(id),
            19 if self.troubles.contains(&Trouble::Constrain) && self.rng.one_in(8) => Action::Constrain(id),
            19 => Action::Promote(id),
            20 if is_due => Action::Restart(id),
            21 if self.rng.one_in(3) => Action::Write(id),
            22 if self.rng.one_in(10) => Action::Expire(id),
            23 if self.rng.one_in(10) => Action::Hold(id),
            24 if node.writer().is_none() && self.rng.one_in(20) => Action::Demote(id),
            25 if self.rng.one_in(4) => Action::Checkpoint(id),
            _ if self.leaks.contains(&(other, id)) => Action::Leak(other, id),
            _ => Action::Deliver(other, id),
        }
    }

    fn fault(&mut self, id: Id, other: Id) -> Action {
        let promoted = self.run.world.promoted().unwrap_or(id);
        let victim = if self.rng.one_in(3) { id } else { promoted };
        match self.rng.one_of(&self.troubles) {
            Trouble::Crash => Action::Crash(victim),
            Trouble::PowerOff => Action::PowerOff(victim),
            Trouble::KillWorker => Action::KillWorker(id),
            Trouble::Demote | Trouble::Constrain => Action::Demote(promoted),
            Trouble::Blind => Action::DecideBlind(victim),
            Trouble::Reports => *self.rng.one_of(&[
                Action::Hide(victim, other),
                Action::Delay(victim),
                Action::DeliverLate(id, other),
            ]),
            Trouble::Disconnect => Action::Disconnect(id),
            Trouble::Recycle => Action::Recycle(victim),
            Trouble::Want => {
                let sets = (0..=u8::MAX >> (8 - self.run.world.ids().len()))
                    .filter(|bits: &u8| (self.members_min..=5).contains(&(bits.count_ones() as usize)));
                Action::Want(*self.rng.one_of(&sets.collect::<Vec<_>>()))
            }
            Trouble::Abandon => Action::Abandon(promoted),
            Trouble::LoseData => Action::Lose(id, Loss::Data),
            Trouble::LoseRecord => {
                Action::Lose(id, *self.rng.one_of(&[Loss::Record, Loss::Both, Loss::Both]))
            }
            Trouble::Restore => {
                // An older record is as forgetful of a vote as a lost one.
                let may_forget = other.is_multiple_of(2) && !self.troubles.contains(&Trouble::Abandon);
                let restore = if may_forget { Action::RollBack(id) } else { Action::Restore(id) };
                *self.rng.one_of(&[Action::BackUp(id), restore])
            }
            Trouble::ByHand => Action::PromoteByHand(id),
            Trouble::AcceptLoss => Action::AcceptLoss(id),
            Trouble::Drain => Action::Stop(id),
            Trouble::StopAll | Trouble::RestoreDatabase => Action::StopAll,
            Trouble::Settings => *self.rng.one_of(&[Action::SpoilSettings, Action::MendSettings]),
            Trouble::Sickness => {
                let all =
                    [Sickness::DiskHangs, Sickness::TablesFail, Sickness::CommitsHang, Sickness::CardFails];
                let sicken = Action::Sicken(victim, *self.rng.one_of(&all));
                *self.rng.one_of(&[
                    sicken,
                    sicken,
                    Action::Mute(promoted),
                    Action::Heal(id),
                    Action::Heal(other),
                ])
            }
            Trouble::Leave => Action::Leave(id),
            Trouble::Split => Action::Split,
            Trouble::Witness => *self.rng.one_of(&[Action::CountMeeting(id), Action::ToggleContest]),
        }
    }
}
