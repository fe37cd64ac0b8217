// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the liveness code exhaustively on three nodes: no verdict lets the DC go on while a node runs a resource that the CIB
//! does not show. `SYSTOLE_MODEL_FAULTS` sets the number of faults.
#![allow(clippy::unwrap_used)] // a missing part of the state must fail the test

mod world;

use stateright::{Checker, Model, Property};
use world::{Action, World};

struct Liveness {
    faults: u8,
}

impl Model for Liveness {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        // The resource runs on the DC, or on another node.
        [0, 1].map(|host| World::settled(host, self.faults)).into()
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        world.actions(actions);
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.apply(action);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("never clean while running", |_, world: &World| !world.overlooks_a_resource()),
            Property::always("invariants", |_, world: &World| world.keeps_invariants()),
        ]
    }
}

/// Returns the first violated property with its shortest path, and the number of states.
fn check(faults: u8) -> (Option<String>, usize) {
    let checker = Liveness { faults }
        .checker()
        .threads(1)
        .finish_when(stateright::HasDiscoveries::Any)
        .spawn_bfs()
        .join();
    let found = checker.discoveries().into_iter().next();
    (
        found.map(|(property, path)| format!("{property}: {:?}", path.into_actions())),
        checker.unique_state_count(),
    )
}

/// One test, because a mutant affects the whole process.
#[test]
fn no_verdict_overlooks_a_running_resource() {
    let faults = std::env::var("SYSTOLE_MODEL_FAULTS").map_or(2, |text| text.parse().unwrap());
    let began = std::time::Instant::now();
    let (violation, states) = check(faults);
    println!("liveness, {faults} faults: {states} states in {:.1?}", began.elapsed());
    assert_eq!(violation, None);
    assert!(states > 100, "the model is stuck");
    for mutant in [model::Flaw::NeverSeenIsDown, model::Flaw::LostWithDc] {
        model::flaw::put_back(Some(mutant));
        let (violation, states) = check(3);
        println!("{}: after {states} states, {violation:?}", mutant.name());
        assert!(violation.is_some(), "{} is not caught", mutant.name());
    }
}
