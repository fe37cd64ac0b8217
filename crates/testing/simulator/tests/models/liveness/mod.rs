// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the liveness code exhaustively on three nodes: no verdict lets the DC go on while a node runs a resource that the CIB
//! does not show. `SYSTOLE_MODEL_FAULTS` sets the number of faults.

mod world;

use stateright::{Checker, HasDiscoveries, Model, Path, Property};
use world::{Action, World};

struct Liveness {
    faults: u8,
    boots: u8,
    /// The steps before the search begins.
    opening: &'static [Action],
}

impl Model for Liveness {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        // The resource runs on the DC, or on another node.
        let mut worlds = [0, 1].map(|host| World::settled(host, self.faults, self.boots));
        for world in &mut worlds {
            self.opening.iter().for_each(|&action| world.apply(action));
        }
        worlds.into()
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

/// Returns the shortest path to a violation, and the number of states.
fn check(model: Liveness) -> (Option<Path<World, Action>>, usize) {
    let checker = model.checker().threads(1).finish_when(HasDiscoveries::Any).spawn_bfs().join();
    (checker.discoveries().into_values().next(), checker.unique_state_count())
}

#[test]
fn no_verdict_overlooks_a_running_resource() {
    let faults = std::env::var("SYSTOLE_MODEL_FAULTS")
        .map_or(if crate::IS_SAMPLE { 1 } else { 2 }, |text| text.parse().unwrap());
    let began = std::time::Instant::now();
    let (violation, states) = check(Liveness { faults, boots: faults, opening: &[] });
    println!("liveness, {faults} faults: {states} states in {:.1?}", began.elapsed());
    assert_eq!(violation.map(Path::into_actions), None);
    assert!(states > 1_000, "the model is stuck");
}

#[cfg(feature = "flaws")]
#[test]
fn mutants_overlook_a_running_resource() {
    use model::{Flaw, flaw};
    crate::with_mutants(|| {
        for mutant in [Flaw::NeverSeenIsDown, Flaw::LostWithDc] {
            flaw::put_back(Some(mutant));
            // One path is enough. Without this opening, the search takes millions of states to find it.
            let opening = &[Action::Crash(0), Action::Boot(0)];
            let (violation, states) = check(Liveness { faults: 3, boots: 1, opening });
            let path = violation.unwrap_or_else(|| panic!("{} is not caught", mutant.name()));
            let (mut world, actions) = (path.clone().into_states().remove(0), path.into_actions());
            println!("{}: after {states} states, {actions:?}", mutant.name());
            flaw::put_back(None);
            actions.into_iter().for_each(|action| world.apply(action));
            assert!(!world.overlooks_a_resource(), "the path to {} fails without it as well", mutant.name());
        }
    });
}
