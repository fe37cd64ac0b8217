// SPDX-License-Identifier: GPL-2.0-or-later
//! The availability of a whole cluster: commits go on while its faults last, if those spare enough members.

use super::ledger::Check;
use super::node::{id as id_of, name};
use super::{Action, Id, Run, Sickness};
use replication::Goal;
use rng::Rng;

/// In a round, a second passes, and each worker takes one step.
const ROUNDS_MAX: u32 = 120;
/// The rounds in a row in which a client has to be served. A primary that gives way without need does so sooner.
const SERVED_ROUNDS: u32 = 20;

const SICKNESSES: [Sickness; 5] = [
    Sickness::DiskHangs,
    Sickness::TablesFail,
    Sickness::CommitsHang,
    Sickness::CardFails,
    Sickness::CardFails,
];

impl Run {
    /// Returns whether the cluster was whole.
    pub(super) fn ordeal(&mut self, seed: u64) -> bool {
        let world = &self.world;
        let Some(primary) = world.promoted().filter(|&id| {
            world.is_whole() && world.node(id).goal == Goal::Primary && world.wanted.contains(name(id))
        }) else {
            return false;
        };
        let is_pair = world.wanted.len() == 2;
        if world.clock.is_none()
            || world.node(primary).writer().is_some_and(|it| !world.ledger.counts(it.reign))
            || is_pair && world.needs_second_copy
            || world.nodes().any(|it| it.sickness.is_some())
        {
            return false;
        }
        let (mut rng, members) = (Rng::new(seed), Vec::from_iter(world.wanted.iter().map(id_of)));
        let mut victims =
            Vec::from_iter((0..((members.len() - 1) / 2).max(1)).map(|_| *rng.one_of(&members)));
        if rng.one_in(2) {
            victims[0] = primary;
        }
        if rng.one_in(4) {
            self.apply(Action::SpoilSettings);
        }
        let keeps_role = match rng.below(8) {
            0 | 1 => self.stop_and_start(&victims, &mut rng),
            2 => self.blackout(&victims, &mut rng),
            3 => self.apply(Action::Sicken(primary, Sickness::WalIsFull)),
            _ => self.strike(primary, &victims, &mut rng),
        };
        if !self.serve(&mut rng) {
            let nodes = Vec::from_iter(self.world.ids().map(|id| self.world.describe(id)));
            self.world.ledger.fail(Check::CommitsGoOn, nodes.join("; "));
        } else if keeps_role && self.world.promoted() != Some(primary) {
            self.world.ledger.fail(Check::NoNeedlessFailover, self.world.describe(primary));
        }
        true
    }

    /// The next three return whether the primary is spared.
    fn strike(&mut self, primary: Id, victims: &[Id], rng: &mut Rng) -> bool {
        if rng.one_in(3) {
            self.apply(Action::Mute(primary));
        }
        for &victim in victims {
            let sicken = Action::Sicken(victim, *rng.one_of(&SICKNESSES));
            self.apply(*rng.one_of(&[
                sicken,
                sicken,
                sicken,
                Action::PowerOff(victim),
                Action::Stop(victim),
                Action::Crash(victim),
            ]));
        }
        if rng.one_in(2) {
            // One more commit is in flight.
            self.apply(Action::Write(primary));
        }
        if self.world.node(primary).has(Sickness::CardFails) && rng.one_in(2) {
            // A rule on the clients' router demotes it, at any point of its own judgement.
            (0..rng.below(8)).for_each(|_| _ = self.round(false, rng));
            self.apply(Action::Demote(primary));
        }
        !victims.contains(&primary)
    }

    fn stop_and_start(&mut self, victims: &[Id], rng: &mut Rng) -> bool {
        self.apply(Action::StopAll);
        (0..rng.below(3)).for_each(|_| _ = self.round(false, rng));
        for id in self.world.ids().filter(|id| !victims.contains(id)) {
            self.apply(Action::Restart(id));
        }
        false
    }

    fn blackout(&mut self, victims: &[Id], rng: &mut Rng) -> bool {
        let has_tie_breaker =
            self.world.wanted.len() > 2 || self.world.link.as_ref().is_some_and(|it| it.has_verdicts());
        let stay_off = if has_tie_breaker && rng.one_in(2) { victims } else { &[] };
        self.world.ids().for_each(|id| _ = self.apply(Action::PowerOff(id)));
        for id in self.world.ids().filter(|id| !stay_off.contains(id)) {
            self.apply(Action::Restart(id));
        }
        self.apply(Action::Meet);
        false
    }

    fn serve(&mut self, rng: &mut Rng) -> bool {
        let (mut served, mut reign, mut age) = (0, None, 0);
        for round in 0.. {
            let now = self.world.promoted().map(|id| (id, self.world.node(id).writer().is_some()));
            (reign, age) = (now, if now == reign { age + 1 } else { 0 });
            for id in self.world.ids() {
                self.apply(Action::Rule(id));
                self.apply(Action::FencePeer(id));
            }
            let before = self.world.last_commit();
            let reached = self.world.promoted().filter(|&id| self.world.are_connected(id, id));
            let has_written = reached.is_some_and(|id| self.apply(Action::Write(id)));
            self.round(age > super::recovery::PATIENCE, rng);
            served = if has_written && self.world.last_commit() != before { served + 1 } else { 0 };
            if served == SERVED_ROUNDS || served == 0 && round >= ROUNDS_MAX {
                break;
            }
        }
        served > 0
    }
}
