// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule T11 and the other corrections: every pair of `first-action` and `then-action`, and the limits.
//!
//! With `SYSTOLE_ROUNDS=11` or more, each pair meets every combination of changes.

mod check;
mod constraints;
mod scene;

pub use check::broken_orderings;

use crate::invariants;
use constraints::Step;
use scene::{Kind, Scene, State};
use scheduler::{Correction, Need, Options, Precedence};

fn order(first: &str, first_step: Step, then: &str, then_step: Step, more: &str) -> String {
    let (first_step, then_step) = (first_step.name(), then_step.name());
    format!(
        "<rsc_order id='{first}-{then}' first='{first}' first-action='{first_step}' then='{then}' then-action='{then_step}' {more}/>"
    )
}

#[test]
fn every_pair_of_actions_holds_for_every_kind_and_change() {
    let sides = || {
        let all = Kind::ALL.into_iter().flat_map(|kind| Step::ALL.map(|step| (kind, step)));
        all.filter(|(kind, step)| kind.is_promotable() || matches!(step, Step::Start | Step::Stop))
    };
    let changes = State::ALL.map(|one| State::ALL.map(|other| [one, other])).concat();
    let rounds = std::env::var("SYSTOLE_ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(1);
    let (stride, mut found) = (11_usize.div_ceil(rounds), Vec::new());
    let pairs = sides().flat_map(|one| sides().map(move |other| (one, other)));
    for (number, ((first, first_step), (then, then_step))) in pairs.enumerate() {
        let all = changes.iter().flat_map(|it| [(it, ""), (it, "symmetrical='false'")]);
        for (states, symmetry) in all.skip(number % stride).step_by(stride) {
            let mut scene = Scene::new(&order("a", first_step, "b", then_step, symmetry));
            scene.add("a", first, states[0]);
            scene.add("b", then, states[1]);
            let case = format!("{first:?} {first_step:?}, {then:?} {then_step:?}, {states:?} {symmetry}");
            found.extend(invariants::violations(&scene.cluster()).iter().map(|it| format!("{case}: {it}")));
        }
    }
    assert!(found.is_empty(), "{} violations:\n{}", found.len(), found.join("\n"));
}

/// Each of `count` clones is promoted after the one before, and the role of the first moves.
fn chain_of_promotions(count: usize) -> Scene {
    let link =
        |at: usize| order(&format!("d{}", at - 1), Step::Promote, &format!("d{at}"), Step::Promote, "");
    let mut scene = Scene::new(&String::from_iter((1..count).map(link)));
    for at in 0..count {
        scene.add(&format!("d{at}"), Kind::Promotable, if at == 0 { State::Moves } else { State::Steady });
    }
    scene
}

#[test]
fn a_dependent_is_demoted_before_the_role_of_its_provider_moves() {
    let cluster = chain_of_promotions(2).cluster();
    let plan = scheduler::plan(&cluster, &Options::default());
    let mut steps = invariants::executed(&plan.graph);
    steps.retain(|step| step.contains("mote") || step.starts_with("d1"));
    let expected = [
        "d1-r_demote_0 n1",
        "d0-r_demote_0 n1",
        "d0-r_promote_0 n2",
        "d1-r_promote_0 n1",
        "d1-r_monitor_9000 n1",
    ];
    assert_eq!(steps, expected);
    let [dependent, after] = ["d1-r:0", "d0"].map(|name| cluster.resource_named(name).unwrap());
    assert!(plan.corrections.contains(&Correction::Demote { dependent, after }), "{:?}", plan.corrections);
    assert_eq!(broken_orderings(&cluster, &plan.graph), [""; 0]);

    let uncorrected = scheduler::plan_as_pacemaker(&cluster, &Options::default());
    assert_eq!(
        broken_orderings(&cluster, uncorrected.graph()),
        ["d0-d1: d1-r:0 goes on without its provider"]
    );
}

#[test]
fn no_instance_is_promoted_beside_one_whose_demotion_an_ordering_blocks() {
    let mut scene = Scene::new(&order("a", Step::Promote, "b", Step::Demote, "symmetrical='false'"));
    scene.add("a", Kind::Interleaved, State::Moves);
    scene.add("b", Kind::Promotable, State::Moves);
    assert_eq!(invariants::violations(&scene.cluster()), [""; 0]);
}

#[test]
fn an_interleaved_instance_is_demoted_when_the_only_provider_is_lost_on_another_node() {
    let mut scene = Scene::new(&order("a", Step::Promote, "b", Step::Promote, ""));
    scene.add("a", Kind::Promotable, State::Lost);
    scene.add("b", Kind::Interleaved, State::Steady);
    assert_eq!(invariants::violations(&scene.cluster()), [""; 0]);
}

#[test]
fn an_asymmetrical_ordering_also_blocks_interleaved_instances() {
    for (first, then) in [
        (Step::Start, Step::Start),
        (Step::Start, Step::Promote),
        (Step::Promote, Step::Start),
        (Step::Promote, Step::Promote),
    ] {
        for state in [State::Steady, State::Begins, State::Moves, State::Failed, State::Lost] {
            let mut scene = Scene::new(&order("a", first, "b", then, "symmetrical='false'"));
            scene.add("a", Kind::Promotable, State::Ends);
            scene.add("b", Kind::Interleaved, state);
            assert_eq!(invariants::violations(&scene.cluster()), [""; 0], "{first:?} {then:?} {state:?}");
        }
    }
}

#[test]
fn a_dependent_stops_before_its_lost_provider_starts_if_either_is_a_bundle() {
    for (provider, dependent) in [("a", "b-podman-0"), ("a-podman-0", "b")] {
        let mut scene = Scene::new(&order("a", Step::Start, "b", Step::Start, ""));
        for (id, name, state) in [("a", provider, State::Begins), ("b", dependent, State::Steady)] {
            if id == name { scene.add(id, Kind::Primitive, state) } else { scene.add_bundle(id, state) }
        }
        let plan = scheduler::plan(&scene.cluster(), &Options::default());
        let stop_first = format!("{dependent}_stop_0 on n1 precedes {provider}_start_0");
        let mut texts = plan.corrections.iter().map(|it| it.text(&scene.cluster(), &plan.actions));
        assert!(texts.any(|text| text.starts_with(&stop_first)), "{:?}", plan.corrections);
    }
}

#[test]
fn the_check_finds_a_missing_edge_and_a_missing_provider() {
    let mut scene = Scene::new(&order("a", Step::Start, "b", Step::Start, ""));
    scene.add("a", Kind::Primitive, State::Begins);
    scene.add("b", Kind::Primitive, State::Begins);
    let cluster = scene.cluster();
    let mut graph = scheduler::plan(&cluster, &Options::default()).graph;
    assert_eq!(broken_orderings(&cluster, &graph), [""; 0]);
    graph.synapses.iter_mut().for_each(|synapse| synapse.inputs.clear());
    assert_eq!(broken_orderings(&cluster, &graph), ["a-b: a_start_0 on n1 does not precede b_start_0 on n1"]);
    graph.synapses.retain(|synapse| synapse.actions[0].identity.operation_key != "a_start_0");
    assert_eq!(broken_orderings(&cluster, &graph), ["a-b: b begins without its provider"]);
}

#[test]
fn a_chain_beyond_the_limit_of_plans_is_an_issue() {
    for (count, expected) in [(9, None), (10, Some("d9-r:0"))] {
        let cluster = chain_of_promotions(count).cluster();
        let plan = scheduler::plan(&cluster, &Options::default());
        let omitted = plan.corrections.iter().find_map(|correction| match correction {
            Correction::RestartOmitted { resource } => Some(&*cluster.resource(*resource).id),
            _ => None,
        });
        assert_eq!(omitted, expected);
        let is_reported =
            plan.issues.iter().any(|it| it.message.contains("incomplete: d9-r:0 should restart"));
        assert_eq!(is_reported, expected.is_some());
        assert_eq!(broken_orderings(&cluster, &plan.graph).is_empty(), expected.is_none());
    }
}

#[test]
fn an_ordering_that_would_close_a_loop_is_an_issue() {
    // The stop of `b` has to precede the start of `a`, which is lost, and also to follow it.
    let after_start = "<rsc_order id='loop' first='a' then='b' then-action='stop' symmetrical='false'/>";
    let mut scene = Scene::new(&(order("a", Step::Start, "b", Step::Start, "") + after_start));
    scene.add("a", Kind::Primitive, State::Begins);
    scene.add("b", Kind::Primitive, State::Steady);
    let plan = scheduler::plan(&scene.cluster(), &Options::default());
    assert!(matches!(
        plan.corrections[..],
        [Correction::OrderOmitted(Precedence { need: Need::Dependency, .. })]
    ));
    let text = "The transition is incomplete: b_stop_0 on n1 should precede a_start_0 on n1 for a mandatory ordering, but \
                orderings would form a loop";
    assert!(plan.issues.iter().any(|issue| issue.message == text), "{:?}", plan.issues);
}
