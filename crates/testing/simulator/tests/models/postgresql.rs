// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the PostgreSQL agent's core exhaustively on three members and on a pair, from a whole cluster. `SYSTOLE_MODEL_FAULTS` sets the
//! number of faults.
//!
//! A member's turn is atomic here: it reads the reports, decides and acts. The simulator's seeds interleave those too.

use simulator::postgresql::{Action, Id, Loss, Run, Setup, World};
use stateright::{Checker, HasDiscoveries, Model, Path, Property};

const THREE: Setup = Setup::of(3);
const PAIR: Setup = Setup { has_witness: true, ..Setup::of(2) };

/// The reports that a member reads in its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sight {
    Present,
    /// Also across a failed fencing.
    Leaked,
    /// The report of this node is the delayed one.
    Late(Id),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Move {
    Turn(Id, Sight),
    /// A standby receives all that its source has.
    Stream(Id),
    Write(Id),
    /// The cluster manager may choose any member.
    Promote(Id),
    /// The arbiters, the fencing or a boot move on.
    Cluster(Action),
    Fault(Action),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    world: World,
    faults: u8,
    writes: u8,
    /// Without a witness, two nodes could fence each other for ever, and each boot makes new states.
    fencings: u8,
    /// The node whose report was delayed last.
    delayed: Option<Id>,
}

impl State {
    /// Returns whether the move was enabled.
    fn apply(&mut self, next: Move) -> bool {
        let world = &mut self.world;
        let is_applied = match next {
            Move::Turn(id, sight) => turn(world, id, sight),
            Move::Stream(id) => {
                std::iter::repeat(Action::Receive(id)).take_while(|&it| world.apply(it)).count() > 0
            }
            Move::Write(id) => {
                self.writes -= 1;
                world.apply(Action::Write(id))
            }
            Move::Promote(id) => world.apply(Action::Constrain(id)),
            Move::Cluster(action) => {
                self.fencings -= u8::from(matches!(action, Action::FencePeer(_)));
                world.apply(action)
            }
            Move::Fault(Action::Leave(id)) => {
                self.faults -= 1;
                world.apply(Action::Deliver(1 - id, id));
                let is_applied = world.apply(Action::Leave(id));
                forget_reports(world, id);
                is_applied
            }
            Move::Fault(action) => {
                self.faults -= 1;
                if let Action::Delay(id) = action {
                    self.delayed = Some(id);
                }
                world.apply(action)
            }
        };
        for id in world.ids() {
            world.apply(Action::Notice(id));
        }
        is_applied
    }
}

fn turn(world: &mut World, id: Id, sight: Sight) -> bool {
    let mut is_active = false;
    for action in [Action::Advance, Action::Reload, Action::EndJob, Action::Checkpoint] {
        is_active |= world.apply(action(id));
    }
    for from in world.ids() {
        world.apply(match sight {
            Sight::Late(late) if late == from => Action::DeliverLate(from, id),
            Sight::Leaked => Action::Leak(from, id),
            _ => Action::Deliver(from, id),
        });
    }
    is_active |= world.apply(Action::Decide(id));
    is_active |= world.apply(Action::Waive(id));
    world.apply(Action::Perform(id));
    forget_reports(world, id);
    is_active
}

/// They are read again in the next turn, and would only tell equal states apart.
fn forget_reports(world: &mut World, id: Id) {
    for from in world.ids() {
        world.apply(Action::Hide(from, id));
    }
}

#[derive(Clone, Copy)]
struct Database {
    setup: Setup,
    /// Two candidates can outbid each other for ever. The first primary has timeline 2.
    timeline_max: u32,
    faults: u8,
    can_fencing_fail: bool,
    /// Whether each state is also run to its recovery, which takes most of the time.
    checks_liveness: bool,
}

impl Model for Database {
    type State = State;
    type Action = Move;

    fn init_states(&self) -> Vec<State> {
        let mut run = Run::new(World::new(self.setup));
        run.apply(Action::Recover(0));
        let mut world = run.world;
        assert!(world.is_whole());
        world.ids().for_each(|id| forget_reports(&mut world, id));
        vec![State { world, faults: self.faults, writes: 1, fencings: 2, delayed: None }]
    }

    fn actions(&self, state: &State, moves: &mut Vec<Move>) {
        let world = &state.world;
        if self.setup.nodes == 2 {
            moves.extend(moves_of_pair(state));
        }
        let leaked = world.ids().any(|id| world.is_abandoned(id)).then_some(Sight::Leaked);
        for id in world.ids() {
            let late = state.delayed.filter(|late| *late != id).map(Sight::Late);
            moves.extend(
                [Some(Sight::Present), leaked, late].into_iter().flatten().map(|it| Move::Turn(id, it)),
            );
            moves.extend([Move::Stream(id), Move::Promote(id)]);
            moves.extend((state.writes > 0).then_some(Move::Write(id)));
            // With two faults, a pair has only those of its nodes and its network. The seeds combine the others.
            if state.faults > 0 && (self.setup.nodes > 2 || self.faults == 1) {
                let faults = [Action::Restart(id), Action::KillWorker(id), Action::Lose(id, Loss::Data)];
                let abandon = self.can_fencing_fail.then_some(Action::Abandon(id));
                let of_promoted = [Action::Delay(id), Action::Expire(id)].into_iter().chain(abandon);
                let of_promoted = of_promoted.filter(|_| world.promoted() == Some(id));
                moves.extend(faults.into_iter().chain(of_promoted).map(Move::Fault));
            }
        }
    }

    fn next_state(&self, state: &State, next: Move) -> Option<State> {
        let mut state = state.clone();
        state.apply(next).then_some(state)
    }

    fn within_boundary(&self, state: &State) -> bool {
        state.world.highest_reserved() <= self.timeline_max
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("safety", |_, state: &State| state.world.violation().is_none()),
            Property::always("liveness", |model: &Database, state: &State| {
                let mut run = Run::new(state.world.clone());
                !model.checks_liveness || !run.apply(Action::Recover(0)) || run.world.violation().is_none()
            }),
        ]
    }
}

fn moves_of_pair(state: &State) -> Vec<Move> {
    let mut cluster = vec![Action::Meet];
    let mut faults = vec![Action::Split, Action::ToggleContest];
    for id in state.world.ids() {
        cluster.push(Action::Rule(id));
        cluster.extend((state.fencings > 0).then_some(Action::FencePeer(id)));
        cluster.extend(state.world.is_off(id).then_some(Action::Restart(id)));
        faults.extend([Action::PowerOff(id), Action::Leave(id)]);
    }
    let faults = faults.into_iter().filter(|_| state.faults > 0).map(Move::Fault);
    cluster.into_iter().map(Move::Cluster).chain(faults).collect()
}

fn faults(default: u8) -> u8 {
    std::env::var("SYSTOLE_MODEL_FAULTS").map_or(default, |text| text.parse().unwrap())
}

/// Returns the shortest path to a violation, and the number of states.
fn check(model: Database) -> (Option<Path<State, Move>>, usize) {
    // A pair's states are slow to compute, so a sample has only the nearest.
    let steps_max = if crate::IS_SAMPLE && model.setup.nodes == 2 { 10_000 } else { usize::MAX };
    let checker = model
        .checker()
        .target_state_count(steps_max)
        .threads(1)
        .finish_when(HasDiscoveries::Any)
        .spawn_bfs()
        .join();
    (checker.discoveries().into_values().next(), checker.unique_state_count())
}

#[test]
fn no_commit_is_lost_and_every_state_recovers() {
    let is_full = !crate::IS_SAMPLE;
    holds(Database {
        setup: THREE,
        timeline_max: 4,
        faults: faults(1),
        can_fencing_fail: is_full,
        checks_liveness: is_full,
    });
}

#[test]
fn a_pair_loses_no_commit_and_recovers() {
    for has_witness in [true, false] {
        holds(Database {
            setup: Setup { has_witness, ..PAIR },
            timeline_max: 4,
            faults: faults(1),
            can_fencing_fail: false,
            checks_liveness: !crate::IS_SAMPLE,
        });
    }
}

fn holds(model: Database) {
    let (began, Database { setup, faults, .. }) = (std::time::Instant::now(), model);
    let (violation, states) = check(model);
    println!("postgresql, {setup:?}, {faults} faults: {states} states in {:.1?}", began.elapsed());
    assert_eq!(violation.map(Path::into_actions), None);
    assert!(states > 1_000, "the model is stuck");
}

/// The other mutants need more faults or members, and are left to the seeds.
#[cfg(feature = "flaws")]
#[test]
fn mutants_lose_a_commit() {
    use model::{Flaw, flaw};
    crate::with_mutants(|| {
        let three = Database {
            setup: THREE,
            timeline_max: 4,
            faults: 1,
            can_fencing_fail: true,
            checks_liveness: false,
        };
        let pair = Database { setup: PAIR, timeline_max: 3, faults: 2, can_fencing_fail: false, ..three };
        for (mutant, model) in [
            (Flaw::PgMinorityElects, three),
            (Flaw::PgVotesAttached, three),
            (Flaw::PgReusesTimeline, three),
            (Flaw::PgSkipsAncestry, three),
            (Flaw::PgFollowsOlder, three),
            (Flaw::PgAloneUnproven, pair),
            (Flaw::PgSurvivorUnproven, pair),
        ] {
            flaw::put_back(Some(mutant));
            let (violation, states) = check(model);
            let path = violation.unwrap_or_else(|| panic!("{} is not caught", mutant.name()));
            println!("{}: after {states} states, {:?}", mutant.name(), path.into_actions());
        }
    });
}
