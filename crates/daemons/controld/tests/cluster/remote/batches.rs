// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule T10: the arrival of a remote node does not cancel the connections that wait for a limit.

use super::Remote;
use crate::plan::Plan;
use crate::world::World;
use messages::core::{Core, Input};
use std::time::Duration;
use xml::Element;

const NAMES: [&str; 3] = ["r1", "r2", "r3"];

/// Plans the connections one at a time, but nothing once the first has begun.
fn planner(cib: &Element) -> Element {
    let has = |id| cib.descendants().any(|element| element.id() == Some(id));
    let mut plan = Plan::new();
    if has("connect") && !has("r1_last_0") {
        for name in NAMES {
            plan.operation(name, "start", 0, ("1", "n1"), &[]);
            plan.last().child_mut("primitive").unwrap().set_attr("type", "remote");
            plan.last().child_mut("attributes").unwrap().set_attr("server", "10.0.0.9");
        }
    }
    plan.graph().with_attr("batch-limit", 1)
}

/// Returns a cluster whose first connection waits for the remote node's answer.
fn connecting() -> (World, Remote) {
    let mut world = World::new(&["n1", "n2"], Box::new(planner));
    let remote = Remote::new(&world);
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    for name in NAMES {
        world.modify(
            "status",
            &format!("<status><node_state id='{name}' uname='{name}' remote_node='true'/></status>"),
        );
    }
    world.modify("crm_config", "<crm_config><cluster_property_set id='connect'/></crm_config>");
    world.settle();
    (world, remote)
}

#[test]
fn a_scheduler_run_ends_the_batch() {
    for (delay_ms, has_planned) in [(50, false), (150, true)] {
        let (mut world, mut remote) = connecting();
        let plans = world.plans;
        world.write_attribute("r3", "site", "a");
        world.run_for(Duration::from_millis(delay_ms));
        assert_eq!(world.plans > plans, has_planned, "{:#?}", world.tail());
        remote.carry(&mut world);
        remote.run_for(&mut world, Duration::from_secs(1));
        assert_eq!(world.has_logged("Remote node r2: connected"), !has_planned, "{:#?}", world.tail());
    }
}

#[test]
fn the_batch_deadline_does_not_stay_due_while_the_quorum_is_unknown() {
    let (mut world, _) = connecting();
    let dc = world.dc().unwrap();
    world.write_attribute("r3", "site", "a");
    world.settle();
    world.input(dc, Input::QuorumUnknown);
    world.now += Duration::from_secs(1);
    world.input(dc, Input::Tick);
    assert!(world.nodes[dc].core.next_timeout().is_none_or(|at| at.elapsed() > world.now));
}

#[test]
fn the_next_connection_starts_unless_something_else_has_changed() {
    for has_changed in [false, true] {
        let (mut world, mut remote) = connecting();
        if has_changed {
            world.write_attribute("n1", "standby", "on");
        }
        world.write_attribute("r3", "site", "a");
        world.settle();
        remote.carry(&mut world);
        remote.run_for(&mut world, Duration::from_secs(1));
        assert!(world.has_logged("aborted by transient_attributes.r3"), "{:#?}", world.tail());
        assert_eq!(world.has_logged("Remote node r2: connected"), !has_changed, "{:#?}", world.tail());
    }
}
