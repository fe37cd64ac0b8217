// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule T10: the arrival of a remote node does not cancel the connections that wait for a limit.

use super::Remote;
use crate::plan::Plan;
use crate::world::World;
use std::time::Duration;
use xml::Element;

/// Plans two connections, one at a time, but nothing once the first has begun.
fn planner(cib: &Element) -> Element {
    let has = |id| cib.descendants().any(|element| element.id() == Some(id));
    let mut plan = Plan::new();
    if has("connect") && !has("r1_last_0") {
        for name in ["r1", "r2"] {
            plan.operation(name, "start", 0, ("1", "n1"), &[]);
            plan.last().child_mut("primitive").unwrap().set_attr("type", "remote");
            plan.last().child_mut("attributes").unwrap().set_attr("server", "10.0.0.9");
        }
    }
    plan.graph().with_attr("batch-limit", 1)
}

#[test]
fn the_next_connection_starts_unless_something_else_has_changed() {
    for has_changed in [false, true] {
        let mut world = World::new(&["n1", "n2"], Box::new(planner));
        let mut remote = Remote::new(&world);
        world.boot_all();
        world.run_for(Duration::from_secs(30));
        world.modify("status", "<status><node_state id='r1' uname='r1' remote_node='true'/></status>");
        world.modify("crm_config", "<crm_config><cluster_property_set id='connect'/></crm_config>");
        world.settle();
        if has_changed {
            world.write_attribute("n1", "standby", "on");
        }
        remote.run_for(&mut world, Duration::from_secs(1));
        assert!(world.has_logged("aborted by transient_attributes.r1"), "{:#?}", world.tail());
        assert_eq!(world.has_logged("Remote node r2: connected"), !has_changed, "{:#?}", world.tail());
    }
}
