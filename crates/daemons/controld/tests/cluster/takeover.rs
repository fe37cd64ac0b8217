// SPDX-License-Identifier: GPL-2.0-or-later
//! What a new DC knows of what the old one has begun.

use crate::plan::Plan;
use crate::world::World;
use messages::core::{Input, Service};
use std::time::Duration;
use xml::Element;

const UUID: &str = "00000000-0000-4000-8000-000000000000";

/// Three nodes; `a` leads, and has `z` do something with `web` that takes long, after it was started there (or not). The next
/// to lead is `b`.
fn busy(operation: &'static str, started: bool) -> World {
    let mut step = usize::from(!started);
    let planner = move |_: &Element| {
        step += 1;
        let mut plan = Plan::new();
        match step {
            1 => {
                plan.operation("web", "start", 0, ("2", "z"), &[]);
            }
            2 => {
                plan.operation("web", operation, 0, ("2", "z"), &[]);
            }
            _ => {}
        }
        plan.graph()
    };
    let mut world = World::new(&["a", "z", "b"], Box::new(planner));
    if !started {
        world.silent.insert("z".into());
    }
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    if started {
        world.silent.insert("z".into());
        world.modify("crm_config", "<crm_config><cluster_property_set id='x'/></crm_config>");
    }
    assert_eq!(world.executed.last().unwrap(), &format!("z web_{operation}_0"));
    assert_eq!(world.states()[0], "S_TRANSITION_ENGINE");
    world
}

/// The executor of `z` is done with what it was at.
fn end(world: &World, operation: &str, call: u32) -> Input<controld::core::Event> {
    let entry = if operation.starts_with("migrate") { "web_migrate_to_0" } else { "web_last_0" };
    let key = world.history(1, "web", entry).unwrap().attr("transition-key").unwrap();
    let event = format!(
        "<lrmd_notify lrmd_op='lrmd_rsc_exec' lrmd_callid='{call}' lrmd_exec_rc='0' lrmd_exec_op_status='0' \
         lrmd_rsc_id='web' lrmd_rsc_action='{operation}' lrmd_rsc_interval='0' lrmd_run_time='1700000040' \
         lrmd_rsc_userdata_str='{key}'/>"
    );
    Input::ServiceEvent { service: Service::Execd, message: xml::parse(&event).unwrap() }
}

fn operation<'a>(world: &'a World, entry: &str) -> Option<(&'a str, &'a str)> {
    let entry = world.history(1, "web", entry)?;
    Some((entry.attr("operation")?, entry.attr("op-status")?))
}

#[test]
fn what_was_begun_is_known_to_the_next_dc() {
    // What makes a resource run, or more of it, is under way with the key it was begun with.
    for (begun, started, entry) in [
        ("start", false, "web_last_0"),
        ("promote", true, "web_last_0"),
        ("migrate_to", true, "web_migrate_to_0"),
        ("migrate_from", false, "web_migrate_from_0"),
    ] {
        let mut world = busy(begun, started);
        let before = world.history(1, "web", entry).unwrap().clone();
        world.kill(0);
        world.run_for(Duration::from_secs(1));
        assert_eq!(world.states(), ["off", "S_NOT_DC", "S_IDLE"], "{:#?}", world.tail());
        assert_eq!(operation(&world, entry), Some((begun, "-1")));
        let after = world.history(1, "web", entry).unwrap();
        for name in ["transition-key", "last-rc-change", "call-id", "rc-code"] {
            assert_eq!(after.attr(name), before.attr(name), "{name} of {begun}");
        }
        assert!(after.attr("transition-key").unwrap().ends_with(UUID));
    }
    // What ends something leaves it as it was until it has ended.
    for begun in ["stop", "demote", "monitor"] {
        let mut world = busy(begun, true);
        world.kill(0);
        world.run_for(Duration::from_secs(1));
        assert_eq!(operation(&world, "web_last_0"), Some(("start", "0")), "{begun}");
        let plans = world.plans;
        let result = end(&world, begun, 2);
        world.input(1, result);
        assert_eq!(operation(&world, "web_last_0"), Some((begun, "0")));
        assert!(world.plans > plans, "a result of the old DC's calls for another plan");
    }
}

#[test]
fn a_result_that_comes_while_the_history_is_on_its_way_is_not_lost() {
    for begun in ["start", "stop"] {
        let mut world = busy(begun, begun == "stop");
        let call = if begun == "stop" { 2 } else { 1 };
        world.interjection = Some(("Confirming join-1: sending local", 1, end(&world, begun, call)));
        world.kill(0);
        world.run_for(Duration::from_secs(1));
        assert!(world.interjection.is_none());
        assert_eq!(world.states(), ["off", "S_NOT_DC", "S_IDLE"], "{:#?}", world.tail());
        assert_eq!(operation(&world, "web_last_0"), Some((begun, "0")), "{:#?}", world.tail());
    }
}

#[test]
fn old_dc_lost_before_the_status_is_read_is_recorded_as_lost() {
    let mut world = World::new(&["a", "z", "b"], Box::new(|_| Plan::new().graph()));
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    let old_dc = world.dc().unwrap();
    world.held_cib_replies = Some(Vec::new());
    world.behead(old_dc);
    world.settle();
    world.kill(old_dc);
    world.settle();
    let dc = world.dc().unwrap();
    let replies = world.held_cib_replies.take().unwrap();
    assert!(!replies.is_empty());
    for message in replies {
        world.input(dc, Input::ServiceEvent { service: Service::Based, message });
    }
    world.run_for(Duration::from_secs(5));
    let state = world.node_state(old_dc).unwrap();
    let attributes = ["in_ccm", "crmd", "expected"].map(|name| state.attr(name).unwrap());
    assert_eq!(attributes, ["0", "0", "member"]);
    assert_eq!(world.states()[dc], "S_IDLE");
}
