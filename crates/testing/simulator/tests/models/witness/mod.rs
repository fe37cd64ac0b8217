// SPDX-License-Identifier: GPL-2.0-or-later
//! Rules W1 to W7: whatever the arbiters try, a node that has won has no rival, and has missed nothing.

mod promises;
mod world;

use arbiter::core::Aim;
use arbiter::core::Concession::Nothing;
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::BTreeMap;
use world::Step::{Answer, Concede, GiveUp, Land, LetGo, Merge, MoveTo, Split, Write};
use world::{Start, Step, World};

const NO_RIVAL: &str = "the peer of a winner has not gone on since their last meeting";
const WINS_IN_TURN: &str = "a node wins after its peer has";

/// A state, and the steps from there to where the search begins.
type Opening = (Start, &'static [Step]);

const RETURNED: Opening = (Start::Returned, &[]);
const YIELDED: Opening = (Start::Yielded, &[]);
const LETTING_GO: Opening = (Start::Returned, &[LetGo(0)]);
/// The witness has yet to get a write that was given up.
const LATE_FREE: Opening = (Start::Returned, &[LetGo(0), Write(0, Aim::Free), GiveUp(0)]);
const LATE_CLAIM: Opening = (Start::Ready, &[Split(false), Write(1, Aim::Take), GiveUp(1), Merge]);
const MOVING: Opening = (Start::Contesting, &[MoveTo(1, Some(1)), Concede(0, Nothing), Concede(1, Nothing)]);
/// The record is two generations ahead of the nodes' snapshots. In that of node 0 it holds the record, and (below) it has conceded nothing.
const FREED: Opening = (
    Start::Returned,
    &[LetGo(0), Write(0, Aim::Free), Land(0), Answer(0), Write(1, Aim::Free), Land(1), Answer(1)],
);
const RENEWED: Opening =
    (Start::Ready, &[Write(0, Aim::Free), Land(0), Answer(0), Write(0, Aim::Free), Land(0), Answer(0)]);
const OPENINGS: [Opening; 12] = [
    FREED,
    RENEWED,
    (Start::Ready, &[]),
    (Start::Ready, &[Split(false)]),
    (Start::Contesting, &[]),
    (Start::Reinstalled, &[]),
    RETURNED,
    YIELDED,
    LETTING_GO,
    LATE_FREE,
    LATE_CLAIM,
    MOVING,
];

struct Witness {
    starts: Vec<Opening>,
    /// Limits the faults and the arbiters' initiatives together.
    moves: u32,
}

impl Model for Witness {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        self.starts.iter().map(|(start, story)| World::new(*start, story)).collect()
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        steps.extend(world.steps(self.moves));
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        world.after(step)
    }

    fn properties(&self) -> Vec<Property<Witness>> {
        vec![
            Property::always(NO_RIVAL, |_, world: &World| !world.has_rivals),
            Property::sometimes(WINS_IN_TURN, |_, world: &World| world.have_both_won()),
        ]
    }
}

fn check(starts: Vec<Opening>, moves: u32) -> BTreeMap<&'static str, Vec<Step>> {
    let checker =
        Witness { starts, moves }.checker().finish_when(HasDiscoveries::AnyFailures).spawn_dfs().join();
    println!("witness, {moves} moves: {} states", checker.unique_state_count());
    checker.discoveries().into_iter().map(|(name, path)| (name, path.into_actions())).collect()
}

#[test]
fn a_winner_has_no_rival() {
    let moves = std::env::var("SYSTOLE_MODEL_FAULTS")
        .map_or(if crate::IS_SAMPLE { 2 } else { 3 }, |text| text.parse().unwrap());
    let mut found = check(OPENINGS.to_vec(), moves);
    assert!(found.remove(WINS_IN_TURN).is_some() && found.is_empty(), "{found:?}");
}

#[cfg(feature = "flaws")]
#[test]
fn mutants_of_the_witness_are_caught() {
    use model::Flaw::*;
    crate::with_mutants(|| {
        for (flaw, opening) in [
            (WitnessReadWins, LATE_FREE),
            (WitnessRetractsAlone, YIELDED),
            (WitnessClaimsWhileBound, YIELDED),
            (WitnessTrustsOldRecord, RETURNED),
            (WitnessPlacesDiffer, MOVING),
            (WitnessTrustsDisk, FREED),
            (WitnessTrustsSnapshot, RENEWED),
        ] {
            model::flaw::put_back(Some(flaw));
            let found = check(vec![opening], 3);
            assert!(found.contains_key(NO_RIVAL), "{flaw:?}: {found:?}");
        }
        model::flaw::put_back(Some(LeaseOfEarlierRing));
        assert!(promises::counts_released_promise());
    });
}
