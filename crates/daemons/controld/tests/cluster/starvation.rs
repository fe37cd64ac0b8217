// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule T6: changes that overtake every scheduler run.

use crate::idle_cluster;
use crate::plan::Plan;
use crate::world::World;
use messages::core::{Input, Service};
use std::time::Duration;

const PROPERTY: (&str, &str) = (
    "crm_config",
    "<crm_config><cluster_property_set id='s'><nvpair id='p' name='p' value='NOW'/></cluster_property_set></crm_config>",
);
const ATTRIBUTE: (&str, &str) = (
    "status",
    "<status><node_state id='2'><transient_attributes id='2'><instance_attributes id='status-2'>\
     <nvpair id='p' name='p' value='NOW'/></instance_attributes></transient_attributes></node_state></status>",
);
const TICKET: (&str, &str) =
    ("status", "<status><tickets><ticket_state id='t' last-granted='NOW'/></tickets></status>");

/// Returns a cluster that has lost its DC, on which `web` ran, and whose scheduler has not answered yet.
fn after_node_loss() -> World {
    let mut world = idle_cluster();
    world.held_answers = Some(Vec::new());
    world.kill(0);
    world.run_for(Duration::from_secs(10));
    world
}

/// Makes a change every 100 ms, each just before the scheduler's answer arrives.
fn overtake(world: &mut World, (section, change): (&str, &str), times: u32) {
    for _ in 0..times {
        let answers = world.held_answers.replace(Vec::new()).unwrap();
        assert!(!answers.is_empty(), "the last change has caused no scheduler run");
        world.modify(section, &change.replace("NOW", &world.now.as_millis().to_string()));
        for message in answers {
            world.input(world.dc().unwrap(), Input::ServiceEvent { service: Service::Schedulerd, message });
        }
        world.run_for(Duration::from_millis(100));
    }
}

#[test]
fn recovery_advances_by_one_step_for_each_outdated_run() {
    for change in [PROPERTY, ATTRIBUTE] {
        let mut world = after_node_loss();
        overtake(&mut world, change, 20);
        assert!(world.fenced.is_empty(), "a short burst discards the runs");
        overtake(&mut world, change, 1);
        assert_eq!(world.fenced, ["n1"], "{:#?}", world.tail());
        assert!(world.running.is_empty(), "the start needs a newer input");
        overtake(&mut world, change, 5);
        assert_eq!(world.running, [("web".into(), "n2".into())].into(), "{:#?}", world.tail());
    }
}

#[test]
fn a_ticket_change_always_discards_the_run() {
    let mut world = after_node_loss();
    overtake(&mut world, PROPERTY, 20);
    overtake(&mut world, TICKET, 50);
    assert!(world.fenced.is_empty());
}

/// Returns a cluster whose every plan announces the start of `db`, with `variable` as a part of the notification.
fn announcing(variable: fn(u64) -> u64) -> World {
    let mut plans = 0;
    let planner = move |_: &xml::Element| {
        plans += 1;
        let mut plan = Plan::new();
        let notify = plan.operation("db", "notify", 0, ("1", "n1"), &[]);
        plan.last().child_mut("attributes").unwrap().set_attr("CRM_meta_notify_type", "pre");
        plan.set_meta("notify_start_uname", variable(plans));
        plan.operation("db", "start", 0, ("2", "n2"), &[notify]);
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2"], Box::new(planner));
    world.held_answers = Some(Vec::new());
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    world
}

#[test]
fn pre_notifications_do_not_starve_their_action() {
    let mut world = announcing(|_| 1);
    overtake(&mut world, ATTRIBUTE, 23);
    assert_eq!(world.executed, ["n1 db_notify_0", "n1 db_notify_0", "n2 db_start_0"], "{:#?}", world.tail());
}

#[test]
fn a_pre_notification_with_other_variables_is_sent() {
    let mut world = announcing(|plan| plan);
    overtake(&mut world, ATTRIBUTE, 25);
    assert_eq!(world.executed, ["n1 db_notify_0"; 5], "{:#?}", world.tail());
}
