// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule T1: the scheduler waits briefly for the fail counts that the DC has sent.

use crate::idle_cluster;
use crate::world::World;
use std::time::Duration;

const FAIL_COUNT: &str = "fail-count-web#monitor_10000";

/// Returns a cluster whose attribute manager has not written the count of a failure on n1, and the number of plans before that.
fn after_failure() -> (World, usize) {
    let mut world = idle_cluster();
    world.forgetful.insert(world.dc().unwrap());
    let plans = world.plans;
    world.fail_monitor(0, "web");
    (world, plans)
}

fn write_attribute(world: &mut World, node_id: u32, name: &str) {
    let id = format!("{node_id}-{}", name.replace('#', "."));
    let pair = format!("<nvpair id='{id}' name='{name}' value='1'/>");
    let set = format!("<instance_attributes id='status-{node_id}'>{pair}</instance_attributes>");
    let attributes = format!("<transient_attributes id='{node_id}'>{set}</transient_attributes>");
    world.modify("status", &format!("<status><node_state id='{node_id}'>{attributes}</node_state></status>"));
}

#[test]
fn the_scheduler_runs_once_the_count_is_in_the_cib() {
    let (mut world, plans) = after_failure();
    write_attribute(&mut world, 1, "last-failure-web#monitor_10000");
    write_attribute(&mut world, 2, FAIL_COUNT);
    assert_eq!(world.plans, plans, "{:#?}", world.tail());
    write_attribute(&mut world, 1, FAIL_COUNT);
    assert_eq!(world.plans, plans + 1, "{:#?}", world.tail());
}

#[test]
fn a_count_that_never_arrives_delays_recovery_only_briefly() {
    let (mut world, plans) = after_failure();
    world.run_for(Duration::from_millis(240));
    assert_eq!(world.plans, plans);
    world.run_for(Duration::from_millis(20));
    assert_eq!(world.plans, plans + 1, "{:#?}", world.tail());
}
