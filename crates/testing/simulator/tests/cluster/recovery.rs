// SPDX-License-Identifier: GPL-2.0-or-later
//! Rules T7, F6 and L9: what speeds recovery up, or makes it safer, does no harm. A case with a mutant has to fail with it.

use super::stage::{self, assert_lawful, dc, dummy, logged, started, tail, watched};
use messages::cib::{Command, option};
use model::Flaw;
use simulator::World;
use simulator::machines::{What, boot};
use std::time::Duration;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const MINUTE: Duration = Duration::from_secs(60);

/// Runs a case, which returns whether the cluster did right; then again with the mutant, if mutants are compiled in.
#[cfg_attr(not(feature = "flaws"), expect(unused_variables))]
fn assert_catches(flaw: Flaw, case: fn() -> (World, bool)) {
    let (world, is_right) = case();
    assert!(is_right, "{}", tail(&world));
    assert_lawful(&world);
    #[cfg(feature = "flaws")]
    crate::with_mutants(|| {
        model::flaw::put_back(Some(flaw));
        let (world, is_right) = case();
        assert!(!is_right, "{flaw:?} is not caught\n{}", tail(&world));
    });
}

fn cluster(resources: &str, constraints: &str) -> World {
    let mut cib = stage::cib(&NODES, &[("node-action-limit", "8")], resources);
    let constraints = xml::parse(&format!("<constraints>{constraints}</constraints>")).unwrap();
    *cib.child_or_insert("configuration").child_or_insert("constraints") = constraints;
    started(&NODES, &cib)
}

/// Returns a resource whose start may take long.
fn slow(id: &str) -> String {
    let monitor = format!("<op id='{id}-monitor' name='monitor' interval='10s'/>");
    dummy(id, &format!("{monitor}<op id='{id}-start' name='start' interval='0' timeout='300s'/>"))
}

/// Returns a constraint that keeps a resource on the DC, or off it.
fn place(id: &str, on_dc: bool) -> String {
    format!(
        "<rsc_location id='{id}-place' rsc='{id}'><rule id='{id}-rule' score='-INFINITY'>\
         <expression id='{id}-dc' attribute='#is_dc' operation='ne' value='{on_dc}'/></rule></rsc_location>"
    )
}

#[test]
fn clients_stop_before_their_lost_server_starts_again() {
    let client = |id: &str| place(id, true) + &format!("<rsc_order id='db-{id}' first='db' then='{id}'/>");
    let resources = watched("db") + &watched("app") + &slow("batch");
    let mut world = cluster(&resources, &(place("db", false) + &client("app") + &client("batch")));
    world.physics.slow.insert(("batch".into(), "start".into()), MINUTE);
    world.run_for(MINUTE / 2);
    let server = world.physics.runs_on("db")[0].to_owned();
    let known = world.physics.facts().len();
    world.crash(&server);
    world.run_for(2 * MINUTE);
    let position = |what: What| world.physics.facts()[known..].iter().position(|fact| fact.what == what);
    let start = position(What::Starting("db".into())).unwrap();
    let is_right =
        ["app", "batch"].map(|id| position(What::Stopped(id.into())).is_some_and(|stop| stop < start));
    assert_eq!(is_right, [true; 2], "{}", tail(&world));
    assert_lawful(&world);
}

#[test]
fn a_node_shuts_down_although_some_start_is_always_in_progress() {
    assert_catches(Flaw::OverlapStarvesShutdown, || {
        let mut world = cluster(&(slow("a") + &slow("b")), &(place("a", true) + &place("b", true)));
        for (id, takes_s) in [("a", 17), ("b", 29)] {
            world.physics.slow.insert((id.into(), "start".into()), Duration::from_secs(takes_s));
            world.physics.not_started.insert(id.into());
        }
        world.run_for(MINUTE);
        let dc = dc(&mut world, "n1").unwrap();
        let leaving = NODES.into_iter().find(|node| *node != dc).unwrap();
        world.shut_down(leaving);
        // Pacemaker waits for the longer start, and once more if a failure aborts the transition with the shutdown.
        world.run_for(Duration::from_secs(70));
        let has_left = !world.runs(leaving, messages::core::Service::Controld);
        (world, has_left)
    });
}

#[test]
fn a_node_that_may_have_been_reset_gets_ten_minutes_to_boot() {
    assert_catches(Flaw::RetryResetsBootingNode, || {
        let cib = stage::cib(&NODES, &[("cluster-recheck-interval", "0")], &watched("web"));
        let mut world = started(&NODES, &cib);
        world.run_for(MINUTE / 2);
        let victim = world.physics.runs_on("web")[0].to_owned();
        world.physics.misreporting_switch.insert(victim.clone());
        world.crash(&victim);
        world.run_for(MINUTE);
        let requests = |world: &World| logged(world, "Requesting fencing (reboot)");
        let mut attempts = Vec::new();
        for minutes in [10, 6] {
            let before = requests(&world);
            world.run_for(minutes * MINUTE);
            attempts.push(requests(&world) - before);
        }
        boot(&mut world, &victim, &cib);
        let is_served = world.run_until(MINUTE, |world| !world.physics.runs_on("web").is_empty());
        (world, is_served && attempts == [0, 1])
    });
}

#[test]
fn a_machine_that_has_left_a_fenced_source_starts_in_the_same_transition() {
    let meta = checker::sample::pairs("meta_attributes", "vm", &[("allow-migrate", "true")]);
    let resources = watched("app") + &watched("vm").replace("<operations>", &(meta + "<operations>"));
    let together = "<rsc_colocation id='near' rsc='vm' with-rsc='app' score='100'/>";
    let mut world = cluster(&resources, &(place("app", false) + together));
    world.run_for(MINUTE / 2);
    let source = world.physics.runs_on("vm")[0].to_owned();
    world.physics.slow.insert(("vm".into(), "migrate_to".into()), MINUTE / 4);
    world.physics.stop_fails.insert(("app".into(), source.clone()));
    let ban =
        xml::parse(&format!("<rsc_location id='ban' rsc='vm' node='{source}' score='-INFINITY'/>")).unwrap();
    stage::ask(
        &mut world,
        &source,
        &Command::new("cib_create", 1, option::SYNC).section("constraints").data(ban),
    );
    world.physics.fail("app", None);
    world.run_for(MINUTE);
    let steps = ["Result of migrate_to", "Requesting fencing", "Interrupted migration"];
    assert_eq!(steps.map(|text| logged(&world, text) > 0), [true, true, false], "{}", tail(&world));
    assert_eq!(world.physics.runs_on("vm").len(), 1);
    assert_lawful(&world);
}
