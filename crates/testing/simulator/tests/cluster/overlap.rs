// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule T7: recovery, fencing and joins go on beside a slow action, and what depends on that action waits.

use crate::cluster::stage::{self, assert_lawful, dc, dummy, started, tail};
use simulator::World;
use simulator::machines::{What, boot};
use std::time::Duration;
use xml::Element;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const SLOW: Duration = Duration::from_secs(200);

/// `web`, and the group of `db` and `app`.
fn cib() -> Element {
    let resource = |id: &str| {
        let operations = format!(
            "<op id='{id}-monitor' name='monitor' interval='1s'/><op id='{id}-start' name='start' interval='0' timeout='300s'/>"
        );
        dummy(id, &operations)
    };
    stage::cib(
        &NODES,
        &[],
        &format!("{}<group id='shop'>{}{}</group>", resource("web"), resource("db"), resource("app")),
    )
}

fn runs(world: &World, resource: &str) -> bool {
    !world.physics.runs_on(resource).is_empty()
}

fn count(world: &World, what: &What) -> usize {
    world.physics.facts().iter().filter(|fact| fact.what == *what).count()
}

/// Returns a cluster in which `web` runs and `db` is starting, and the node of `db`.
fn during_slow_start() -> (World, String) {
    let mut world = started(&NODES, &cib());
    world.physics.slow.insert(("db".into(), "start".into()), SLOW);
    assert!(world.run_until(Duration::from_secs(30), |world| runs(world, "web")), "{}", tail(&world));
    world.run_for(Duration::from_secs(10));
    let starting = world.physics.facts().iter().find(|fact| fact.what == What::Starting("db".into()));
    let node = starting.unwrap().node.clone();
    (world, node)
}

fn assert_group_follows(mut world: World) {
    assert!(!runs(&world, "app"), "{}", tail(&world));
    assert!(world.run_until(SLOW, |world| runs(world, "app")), "{}", tail(&world));
    assert_eq!(count(&world, &What::Starting("db".into())), 1, "{}", tail(&world));
    assert_eq!((world.done_too_early(), world.overtaken()), (&[][..], &[][..]));
    assert_lawful(&world);
}

#[test]
fn a_failed_service_is_recovered_during_an_unrelated_start() {
    let (mut world, _) = during_slow_start();
    for _ in 0..3 {
        world.physics.fail("web", None);
        assert!(world.run_until(Duration::from_millis(1500), |world| runs(world, "web")), "{}", tail(&world));
        world.run_for(Duration::from_secs(5));
    }
    assert_group_follows(world);
}

#[test]
fn a_node_is_fenced_and_rejoins_during_an_unrelated_start() {
    let (mut world, busy) = during_slow_start();
    let dc = dc(&mut world, "n1").unwrap();
    let victim = NODES.into_iter().find(|node| **node != busy && **node != dc).unwrap();
    for round in 1..=2 {
        world.crash(victim);
        let is_recovered = |world: &mut World| count(world, &What::Confirmed) == round && runs(world, "web");
        assert!(world.run_until(Duration::from_secs(15), is_recovered), "{}", tail(&world));
        world.run_for(Duration::from_secs(2));
        boot(&mut world, victim, &cib());
        world.run_for(Duration::from_secs(20));
    }
    assert_group_follows(world);
}
