// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule L6: how long the cluster waits for a member on which only Corosync runs.

use super::stage::{self, assert_lawful, logged, started, tail, watched};
use messages::cib::{Command, option};
use messages::core::Service;
use simulator::World;
use std::time::Duration;
use xml::Element;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const MINUTE: Duration = Duration::from_secs(60);
const TIMEOUT: [(&str, &str); 1] = [("node-pending-timeout", "2min")];

fn cib(options: &[(&str, &str)]) -> Element {
    stage::cib(&NODES, options, &watched("web"))
}

/// Stops the cluster software everywhere, and starts it again on all nodes but n3.
fn restarted_without_n3(cib: &Element) -> World {
    let mut world = started(&NODES, cib);
    world.run_for(MINUTE);
    NODES.iter().for_each(|node| world.shut_down(node));
    world.run_for(MINUTE);
    ["n1", "n2"].iter().for_each(|node| world.power_on(node));
    world
}

/// Returns the number of the service's copies, and of the fencings.
fn outcome(world: &World) -> (usize, usize) {
    assert_lawful(world);
    (world.physics.runs_on("web").len(), logged(world, "Requesting fencing"))
}

/// The others cannot tell this from a node that has outlived them, and has left the service running.
#[test]
fn without_a_timeout_nothing_starts_and_nothing_is_fenced() {
    let mut world = restarted_without_n3(&cib(&[]));
    world.run_for(20 * MINUTE);
    assert_eq!(outcome(&world), (0, 0), "{}", tail(&world));
}

#[test]
fn the_timeout_ends_the_wait_by_fencing() {
    let mut world = restarted_without_n3(&cib(&TIMEOUT));
    world.run_for(MINUTE * 3 / 2);
    assert_eq!(outcome(&world), (0, 0), "{}", tail(&world));
    world.run_for(MINUTE);
    assert_eq!(outcome(&world), (1, 1), "{}", tail(&world));
}

#[test]
fn the_timeout_does_not_run_in_maintenance() {
    let mut world = restarted_without_n3(&cib(&[TIMEOUT[0], ("maintenance-mode", "true")]));
    world.run_for(10 * MINUTE);
    let query = Command::new("cib_replace", 1, option::SYNC).section("crm_config");
    let options = cib(&TIMEOUT).descend(&["configuration", "crm_config"]).unwrap().clone();
    stage::ask(&mut world, "n1", &query.data(options));
    world.run_for(MINUTE * 3 / 2);
    assert_eq!(outcome(&world), (0, 0), "{}", tail(&world));
    world.run_for(MINUTE);
    assert_eq!(outcome(&world), (1, 1), "{}", tail(&world));
}

#[test]
fn a_step_of_the_clock_does_not_end_the_timeout() {
    let plan = "# Step.\nnodes 3\nseed 2\n20 option node-pending-timeout 2min\n40 stop n1\n40 stop n2\n40 stop n3\n\
                100 start n1\n100 start n2\n110 calendar n1 300\n110 calendar n2 300\n111 change n1\n200 heal";
    let record = simulator::watch(&plan.parse().unwrap()).record.join("\n");
    let (before, _) = record.split_once("-- heal").unwrap();
    assert!(!before.contains("Requesting fencing"), "{before}");
}

#[test]
fn a_node_that_only_votes_is_neither_awaited_nor_fenced() {
    let ban = "<rsc_location id='quorum-only' rsc-pattern='.*' node='n3' score='-INFINITY' resource-discovery='never'/>";
    let mut cib = cib(&TIMEOUT);
    cib.child_or_insert("configuration").child_or_insert("constraints").push(xml::parse(ban).unwrap());
    let mut world = restarted_without_n3(&cib);
    for span in [MINUTE, 20 * MINUTE] {
        world.run_for(span);
        assert_eq!(outcome(&world), (1, 0), "{}", tail(&world));
    }
}

#[test]
fn a_node_that_was_seen_to_stop_is_not_fenced_by_a_later_dc() {
    let mut world = started(&NODES, &cib(&TIMEOUT));
    world.run_for(MINUTE);
    world.shut_down("n3");
    for node in ["n1", "n2"] {
        world.run_for(MINUTE);
        world.shut_down(node);
        world.run_for(MINUTE);
        world.power_on(node);
    }
    world.run_for(20 * MINUTE);
    assert_eq!(outcome(&world), (1, 0), "{}", tail(&world));
}

#[test]
fn a_controller_that_ends_before_its_join_does_not_end_the_timeout() {
    let mut world = started(&NODES, &cib(&TIMEOUT));
    world.run_for(MINUTE);
    world.shut_down("n3");
    world.run_for(MINUTE);
    world.hold_back("n3", Duration::from_secs(5));
    world.power_on("n3");
    world.run_for(Duration::from_secs(3));
    assert!(world.runs("n3", Service::Controld));
    world.kill("n3", Service::Controld, 60 * MINUTE);
    world.run_for(MINUTE);
    assert_eq!(outcome(&world), (1, 0), "{}", tail(&world));
    let shop = xml::parse(&watched("shop")).unwrap();
    stage::ask(
        &mut world,
        "n1",
        &Command::new("cib_create", 1, option::SYNC).section("resources").data(shop),
    );
    world.run_for(3 * MINUTE);
    assert_eq!(world.physics.runs_on("shop").len(), 1, "{}", tail(&world));
}
