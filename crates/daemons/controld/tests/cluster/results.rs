// SPDX-License-Identifier: GPL-2.0-or-later
//! Which results count for which actions.

use crate::plan::Plan;
use crate::world::World;
use messages::controller::Envelope;
use messages::core::{Input, Service};
use model::{Interval, OpKey};
use std::time::Duration;
use xml::Element;

/// Two nodes; `db` is watched and `web` runs on n2, and the third plan moves it to n1.
fn moving() -> World {
    let mut step = 0;
    let planner = move |_: &Element| {
        step += 1;
        let mut plan = Plan::new();
        match step {
            1 => {
                plan.operation("db", "monitor", 10_000, ("2", "n2"), &[]);
                plan.operation("web", "start", 0, ("2", "n2"), &[]);
            }
            3 => {
                let stop = plan.operation("web", "stop", 0, ("2", "n2"), &[]);
                plan.operation("web", "start", 0, ("1", "n1"), &[stop]);
            }
            _ => {}
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2"], Box::new(planner));
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    while world.plans < 2 {
        configure(&mut world);
    }
    assert_eq!(world.plans, 2);
    world
}

/// A change that calls for another plan.
fn configure(world: &mut World) {
    let value = world.plans;
    world.modify(
        "crm_config",
        &format!("<crm_config><cluster_property_set id='x'><nvpair id='y' name='a' value='{value}'/></cluster_property_set></crm_config>"),
    );
}

/// The executor of n2 has another result of an operation that it knows by this key.
fn result(world: &mut World, resource: &str, action: &str, interval_ms: u64, key: &str) {
    result_on(world, 1, &OpKey::new(resource, action, Interval::from_ms(interval_ms)), key, 0);
}

fn result_on(world: &mut World, node: usize, operation: &OpKey, key: &str, rc: i32) {
    let OpKey { resource, operation: action, interval } = operation;
    let interval_ms = interval.as_ms();
    let event = format!(
        "<lrmd_notify lrmd_op='lrmd_rsc_exec' lrmd_callid='1' lrmd_exec_rc='{rc}' lrmd_exec_op_status='0' \
         lrmd_rsc_id='{resource}' lrmd_rsc_action='{action}' lrmd_rsc_interval='{interval_ms}' \
         lrmd_run_time='1700000099' lrmd_rsc_userdata_str='{key}'/>"
    );
    let message = xml::parse(&event).unwrap();
    world.input(node, Input::ServiceEvent { service: Service::Execd, message });
}

#[test]
fn a_result_from_before_the_scheduler_began_anew_confirms_nothing() {
    let mut world = moving();
    let key = world.history(1, "db", "db_monitor_10000").unwrap().attr("transition-key").unwrap().to_owned();
    world.input(0, Input::ServiceDown { service: Service::Schedulerd });
    world.forgotten = world.plans;
    world.input(0, Input::ServiceUp { service: Service::Schedulerd });
    world.silent.insert("n2".into());
    configure(&mut world);
    assert_eq!((world.states()[0], world.plans), ("S_TRANSITION_ENGINE", 3));
    // The stop is under way on n2, where web still runs; it is action 1 of transition 1, as was the monitor of db. If that
    // were taken for it, web would start on n1 now.
    assert!(key.starts_with("1:1:0:"), "{key}");
    result(&mut world, "db", "monitor", 10_000, &key);
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n2".into())]);
    world.run_for(Duration::from_secs(1));
    assert_eq!(world.states()[0], "S_TRANSITION_ENGINE");
}

#[test]
fn a_result_of_something_else_confirms_nothing_whatever_its_key_says() {
    let mut world = moving();
    world.silent.insert("n2".into());
    configure(&mut world);
    assert_eq!(world.states()[0], "S_TRANSITION_ENGINE");
    let key = world.history(1, "web", "web_last_0").unwrap().attr("transition-key").unwrap().to_owned();
    result(&mut world, "db", "monitor", 10_000, &key);
    world.run_for(Duration::from_secs(1));
    assert_eq!(world.states()[0], "S_TRANSITION_ENGINE", "{:#?}", world.tail());
    assert_eq!(world.running.len(), 1);
    result(&mut world, "web", "stop", 0, &key);
    assert_eq!(world.states()[0], "S_IDLE", "{:#?}", world.tail());
}

#[test]
fn a_monitor_that_is_to_begin_much_later_holds_up_nothing() {
    let mut step = 0;
    let planner = move |_: &Element| {
        step += 1;
        let mut plan = Plan::new();
        if step == 1 {
            plan.operation("db", "monitor", 10_000, ("2", "n2"), &[]);
            plan.set_meta("start_delay", 3_600_000);
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2"], Box::new(planner));
    world.silent.insert("n2".into());
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    assert!(
        world.has_logged("Faking confirmation of db_monitor_10000: execution postponed for over 5 minutes")
    );
    assert_eq!(world.states()[0], "S_IDLE", "{:#?}", world.tail());
    let plans = world.plans;
    configure(&mut world);
    assert_eq!(world.plans, plans + 1);
}

#[test]
fn a_monitor_that_fails_while_its_transition_goes_on_is_not_overlooked() {
    let mut step = 0;
    let planner = move |_: &Element| {
        step += 1;
        let mut plan = Plan::new();
        if step == 1 {
            plan.operation("db", "monitor", 10_000, ("2", "n2"), &[]);
            plan.operation("web", "start", 0, ("3", "n3"), &[]);
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(planner));
    world.silent.insert("n3".into());
    world.running.insert(("db".into(), "n2".into()));
    world.boot_all();
    world.run_for(Duration::from_secs(25));
    let key_of = |world: &World, node: usize, resource: &str, entry: &str| {
        world.history(node, resource, entry).unwrap().attr("transition-key").unwrap().to_owned()
    };
    let monitor = "db_monitor_10000".parse().unwrap();
    let (db, web) = (key_of(&world, 1, "db", "db_monitor_10000"), key_of(&world, 2, "web", "web_last_0"));
    // The executor tells of changes only: it will not say so again.
    result_on(&mut world, 1, &monitor, &db, 7);
    assert_eq!((world.states()[0], world.plans), ("S_TRANSITION_ENGINE", 2));
    result_on(&mut world, 2, &"web_start_0".parse().unwrap(), &web, 0);
    assert_eq!(world.plans, 3, "{:#?}", world.tail());
    let counted =
        world.attributes.iter().filter(|(_, name, _)| name == "fail-count-db#monitor_10000").count();
    assert_eq!(counted, 1);
}

/// An administrator asks a node's controller for something about an action on that node.
fn ask(world: &mut World, node: usize, request: (&str, &str), resource: &str, operation: &str) {
    let (id, name) = ((node + 1).to_string(), format!("n{}", node + 1));
    let mut plan = Plan::new();
    plan.operation(resource, operation, 0, (&id, &name), &[]);
    let action = plan.graph().descendants().find(|element| element.name() == "rsc_op").unwrap().clone();
    let request = Envelope::request(request.0, "r".into(), request.1, "me");
    let client = world.connect(node, 1, true);
    world.ask(node, client, request.to_host(&name).with_payload(action));
}

#[test]
fn a_controller_without_an_executor_records_no_failure_for_an_order() {
    let mut world = moving();
    world.without_executor.insert(1);
    world.boot(1);
    world.settle();
    ask(&mut world, 1, ("lrm_invoke", "lrmd"), "web", "stop");
    assert!(world.history(1, "web", "web_last_failure_0").is_none());
    assert!(world.has_logged("Not requesting local execution of stop operation for web"));
}

/// The scheduler goes by the numbers of calls: a failure that stays the last of them is recovered from for ever.
#[test]
fn a_failure_of_something_that_did_not_run_is_older_than_what_is_done_about_it() {
    let mut world = moving();
    ask(&mut world, 1, ("lrm_fail", "crmd"), "mail", "monitor");
    ask(&mut world, 1, ("lrm_invoke", "lrmd"), "mail", "stop");
    let call =
        |entry| world.history(1, "mail", entry).unwrap().attr("call-id").unwrap().parse::<i32>().unwrap();
    assert!(call("mail_last_failure_0") < call("mail_last_0"));
}

#[test]
fn digests_that_a_client_writes_cause_no_election_and_outlast_one() {
    let mut is_first = true;
    let planner = move |_: &Element| {
        let mut plan = Plan::new();
        if std::mem::take(&mut is_first) {
            plan.operation("web", "start", 0, ("2", "n2"), &[]);
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2"], Box::new(planner));
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    let elections = |world: &World| world.has_logged("Populating nodes and starting an election");
    let set = |name: &str| {
        format!(
            "<status><node_state id='2'><lrm id='2'><lrm_resources><lrm_resource id='web'>\
             <lrm_rsc_op id='web_last_0' {name}='changed'/></lrm_resource></lrm_resources></lrm></node_state></status>"
        )
    };
    world.modify_as("cibadmin", "status", &set("op-digest"));
    assert!(!elections(&world));
    world.modify_as("cibadmin", "status", &set("exit-reason"));
    world.run_for(Duration::from_secs(30));
    assert!(elections(&world));
    let entry = world.history(1, "web", "web_last_0").unwrap();
    assert_eq!((entry.attr("op-digest"), entry.attr("exit-reason")), (Some("changed"), Some("")));
}
