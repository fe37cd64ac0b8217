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

#[test]
fn the_scheduler_runs_once_the_count_is_in_the_cib() {
    let (mut world, plans) = after_failure();
    world.write_attribute("n1", "last-failure-web#monitor_10000", "1");
    world.write_attribute("n2", FAIL_COUNT, "1");
    world.settle();
    assert_eq!(world.plans, plans, "{:#?}", world.tail());
    world.write_attribute("n1", FAIL_COUNT, "1");
    world.settle();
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
