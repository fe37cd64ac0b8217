// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes of which nobody knows what they do: never seen, lost together with the DC, silent, with another controller than
//! before. What they may run starts nowhere else until they are off.

use crate::idle_cluster;
use crate::plan::{Plan, for_one_resource};
use crate::world::World;
use messages::core::{Input, Service};
use model::ExitCode;
use std::time::Duration;
use xml::Element;

#[test]
fn a_node_never_seen_is_fenced_before_anything_starts() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.boot(0);
    world.boot(1);
    // It serves all the while, cut off from the others.
    world.running.insert(("web".into(), "n3".into()));
    world.run_for(Duration::from_secs(30));
    assert_eq!(world.fenced, ["n3"], "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n1".into())]);
    let state = world.node_state(2).unwrap();
    assert_eq!((state.attr("join"), state.attr("expected")), (Some("down"), Some("down")));
    assert_eq!((state.attr("in_ccm"), state.attr("crmd")), (Some("0"), None));

    // It comes back, and is welcome.
    world.boot(2);
    world.run_for(Duration::from_secs(30));
    assert_eq!(world.node_state(2).unwrap().attr("join"), Some("member"), "{:#?}", world.tail());
    assert_eq!(world.fenced.len(), 1);
}

#[test]
fn who_comes_a_little_later_than_quorum_is_not_fenced() {
    let with_quorum = |cib: &Element| match cib.attr("have-quorum") {
        Some("true" | "1") => for_one_resource(cib),
        _ => Plan::new().graph(),
    };
    for late_by in [1, 30] {
        let mut world = World::new(&["n1", "n2", "n3"], Box::new(with_quorum));
        world.boot(0);
        world.run_for(Duration::from_secs(30));
        assert!(world.dc().is_some() && world.fenced.is_empty(), "{:#?}", world.tail());
        world.boot(1);
        world.run_for(Duration::from_secs(late_by));
        world.boot(2);
        world.run_for(Duration::from_secs(30));
        assert_eq!(world.fenced.len(), usize::from(late_by > 5), "{late_by}: {:#?}", world.tail());
        assert_eq!(world.running.len(), 1, "{late_by}: {:#?}", world.tail());
    }
}

#[test]
fn nothing_is_written_of_a_node_never_seen() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.stuck = 1_000;
    world.boot(0);
    world.boot(1);
    world.run_for(Duration::from_secs(30));
    assert!(world.node_state(2).is_none(), "{:?}", world.node_state(2));
    // Nor when the others vote, join and come and go.
    world.kill(1);
    world.boot(1);
    world.run_for(Duration::from_secs(60));
    world.kill(0);
    world.run_for(Duration::from_secs(60));
    assert!(world.node_state(2).is_none(), "{:?}", world.node_state(2));
    assert!(world.running.is_empty(), "{:?}", world.running);
}

#[test]
fn a_controller_that_took_anothers_place_joins_anew() {
    // The DC's too: the others must not go on following a process that knows nothing of it.
    for replaced in [2, 0] {
        let mut world = idle_cluster();
        let before = world.log.len();
        world.boot(replaced);
        world.run_for(Duration::from_secs(30));
        assert!(world.dc().is_some(), "{:#?}", world.tail());
        let name = world.nodes[replaced].node.name.to_string();
        let since = |text: &str| world.log.iter().skip(before).any(|(_, _, line)| line.contains(text));
        assert!(since(&format!("Node {name} is no longer a peer")), "{:#?}", world.tail());
        assert_eq!(world.node_state(replaced).unwrap().attr("join"), Some("member"));
        // It knows nothing of what runs there, so that is looked at anew.
        let probe = format!("{name} web_monitor_0");
        assert_eq!(world.executed.iter().filter(|line| **line == probe).count(), 2, "{:?}", world.executed);
    }
}

#[test]
fn a_controller_that_ends_again_and_again_is_not_waited_for() {
    let mut world = idle_cluster();
    for _ in 0..2 {
        world.behead(2);
        world.run_for(Duration::from_secs(1));
        assert!(world.fenced.is_empty(), "{:#?}", world.tail());
        world.boot(2);
        world.run_for(Duration::from_secs(40));
    }
    world.behead(2);
    world.run_for(Duration::from_secs(1));
    world.boot(2);
    world.run_for(Duration::from_secs(1));
    world.behead(2);
    world.run_for(Duration::from_millis(100));
    assert_eq!(world.fenced, ["n3"], "{:#?}", world.tail());
}

#[test]
fn a_node_lost_together_with_the_dc_is_fenced_though_it_ran_nothing() {
    let mut world = World::new(&["n1", "n2", "n3", "n4", "n5"], Box::new(for_one_resource));
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    world.lose(&[0, 4]);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.fenced, ["n1", "n5"], "{:#?}", world.tail());

    // Who has said goodbye is not.
    world.boot(0);
    world.boot(4);
    world.run_for(Duration::from_secs(30));
    let leader = world.dc().unwrap();
    world.input(4, Input::Shutdown);
    world.run_for(Duration::from_secs(1));
    assert_eq!(world.nodes[4].exit, Some(ExitCode::OK), "{:#?}", world.tail());
    world.kill(leader);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.fenced.len(), 3, "{:?}", world.fenced);

    // But to have left once is no excuse for ever.
    world.boot(4);
    world.run_for(Duration::from_secs(30));
    world.lose(&[world.dc().unwrap(), 4]);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.fenced.iter().filter(|node| *node == "n5").count(), 2, "{:?}", world.fenced);
}

#[test]
fn a_node_seen_for_a_moment_is_as_unknown_as_one_never_seen() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.stuck = 1_000;
    world.boot(0);
    world.boot(1);
    world.run_for(Duration::from_secs(30));
    assert!(world.running.is_empty() && world.fenced.is_empty());
    // Its controller is there, and gone again before it has joined.
    world.frozen.insert(2);
    world.boot(2);
    world.run_for(Duration::from_secs(1));
    world.stuck = 0;
    world.kill(2);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.fenced, ["n3"], "{:#?}", world.tail());
}

#[test]
fn a_silent_controller_holds_up_a_join_for_minutes_and_is_fenced() {
    for moment in ["Sending join-1 offer to n3", "Confirming join-1: sending local operation history to n2"] {
        let mut world = idle_cluster();
        let start = world.now;
        world.freeze_at = Some((moment, 2));
        world.kill(0);
        while world.fenced.len() < 2 && world.now < start + Duration::from_secs(3600) {
            world.run_for(Duration::from_secs(1));
        }
        assert_eq!(world.fenced, ["n1", "n3"], "{:#?}", world.tail());
        assert!(world.now - start < Duration::from_secs(200), "{:?}", world.now - start);
        assert!(world.has_logged("Node n3 has not answered in time"), "{:#?}", world.tail());
        assert_eq!(world.states()[1], "S_IDLE");
        assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n2".into())]);
    }
}

/// As long as n3 is there, it is asked to cancel a monitor. That is recorded nowhere.
fn for_cancelling(cib: &Element) -> Element {
    let is_there = |state: &Element| state.id() == Some("3") && state.attr("join") == Some("member");
    let wanted = cib.descendants().any(|node| node.attr("description") == Some("cancel"));
    if !wanted || !cib.child("status").unwrap().elements_named("node_state").any(is_there) {
        return for_one_resource(cib);
    }
    let mut plan = Plan::new();
    plan.operation("db", "cancel", 10_000, ("3", "n3"), &[]);
    plan.graph()
}

#[test]
fn who_neither_sends_results_nor_answers_is_lost() {
    for controller_answers in [true, false] {
        let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_cancelling));
        world.boot_all();
        world.run_for(Duration::from_secs(30));
        world.silent.insert("n3".into());
        if !controller_answers {
            world.frozen.insert(2);
        }
        world.modify("nodes", "<nodes><node id='3' uname='n3' description='cancel'/></nodes>");
        world.run_for(Duration::from_secs(600));
        assert!(world.has_logged("Node n3 did not send cancel result"), "{:#?}", world.tail());
        let fenced: &[&str] = if controller_answers { &[] } else { &["n3"] };
        assert_eq!(world.fenced, fenced, "{:#?}", world.tail());
    }
}

#[test]
fn who_is_silent_need_be_found_out_by_one_dc_only() {
    let mut world = World::new(&["n1", "n2", "n3", "n4"], Box::new(for_one_resource));
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    world.stuck = 1_000;
    world.freeze_at = Some(("Sending join-1 offer to n3", 2));
    world.kill(0);
    world.run_for(Duration::from_secs(300));
    assert!(world.has_logged("Node n3 has not answered in time"), "{:#?}", world.tail());
    let second = world.dc().unwrap();
    world.kill(second);
    world.run_for(Duration::from_secs(5));
    // It neither waits for a vote nor for an answer of that node.
    let third = world.dc().unwrap();
    assert!(third != second && world.states()[third] != "S_INTEGRATION", "{:#?}", world.tail());
}

#[test]
fn a_controller_that_never_finishes_starting_holds_up_one_join_only() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.stuck = 1_000;
    world.without_executor.insert(2);
    world.boot_all();
    world.run_for(Duration::from_secs(300));
    assert!(world.has_logged("Node n3 has not answered in time"), "{:#?}", world.tail());
    // It does answer the votes of this election.
    world.kill(0);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.states()[2], "S_STARTING");
    assert!(world.dc() == Some(1) && world.states()[1] != "S_INTEGRATION", "{:#?}", world.tail());

    world.input(2, Input::ServiceUp { service: Service::Execd });
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.states()[2], "S_NOT_DC", "{:#?}", world.tail());
}

#[test]
fn plans_wait_a_moment_for_the_controller_of_a_machine_that_comes() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(|_| Plan::new().graph()));
    world.boot(0);
    world.boot(1);
    world.run_for(Duration::from_secs(300));
    let plans = world.plans;
    world.behead(2);
    world.modify("crm_config", "<crm_config><cluster_property_set id='x'/></crm_config>");
    world.run_for(Duration::from_secs(2));
    assert_eq!(world.plans, plans, "{:#?}", world.tail());
    world.run_for(Duration::from_secs(2));
    assert!(world.plans > plans, "{:#?}", world.tail());
}

#[test]
fn a_controller_that_finds_its_voice_again_is_welcome() {
    let mut world = idle_cluster();
    // Without fencing nobody ends it.
    world.stuck = 1_000;
    world.freeze_at = Some(("Sending join-1 offer to n3", 2));
    world.kill(0);
    world.run_for(Duration::from_secs(300));
    assert_eq!(world.node_state(2).unwrap().attr("crmd"), Some("0"), "{:#?}", world.tail());
    world.thaw(2);
    world.run_for(Duration::from_secs(5));
    let state = world.node_state(2).unwrap();
    assert_eq!((state.attr("join"), state.attr("expected")), (Some("member"), Some("member")));
    assert_ne!(state.attr("crmd"), Some("0"));
    assert_eq!(world.states()[2], "S_NOT_DC");
}

/// `web` runs on n3, and n1 leads.
fn led_from_elsewhere() -> World {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    for node in [2, 0, 1] {
        world.boot(node);
        world.run_for(Duration::from_secs(30));
    }
    world.modify_as("cibadmin", "nodes", "<nodes><node id='2' uname='n2' description='x'/></nodes>");
    world.run_for(Duration::from_secs(30));
    assert_eq!(world.states(), ["S_IDLE", "S_NOT_DC", "S_NOT_DC"], "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n3".into())]);
    world.fenced.clear();
    world
}

/// A human has had a node switched off, and every fencer tells its controller.
fn fenced_by_hand(world: &mut World, node: &str) {
    let notice = format!(
        "<notify t='st_notify' subt='st_notify_fence' st_op='st_notify_fence' rc-code='0' op-status='0'>\
         <st_calldata><st_notify_fence state='2' st_target='{node}' st_device_action='off' st_delegate='n1' \
         st_remote_op='x' st_origin='n1' st_clientname='stonith_admin'/></st_calldata></notify>"
    );
    for index in 0..2 {
        let message = xml::parse(&notice).unwrap();
        world.input(index, Input::ServiceEvent { service: Service::Fenced, message });
    }
}

#[test]
fn what_is_fenced_by_hand_is_written_down_though_only_the_cib_knows_it() {
    let mut world = idle_cluster();
    world.stuck = 1_000;
    world.modify("nodes", "<nodes><node id='9' uname='n9'/></nodes>");
    let plans = world.plans;
    fenced_by_hand(&mut world, "n9");
    let state = world.cib.child("status").unwrap().child_with_id("node_state", "9").unwrap();
    let said = ["in_ccm", "join", "expected"].map(|name| state.attr(name).unwrap());
    assert_eq!(said, ["0", "down", "down"]);
    assert!(world.plans > plans);
}

#[test]
fn who_was_fenced_and_is_back_already_keeps_what_it_runs() {
    let mut world = led_from_elsewhere();
    let executed = world.executed.len();
    fenced_by_hand(&mut world, "n3");
    world.run_for(Duration::from_secs(60));
    assert_eq!(world.executed.len(), executed, "{:?}", world.executed);
    assert_eq!(world.node_state(2).unwrap().attr("expected"), Some("member"));
    assert!(world.history(2, "web", "web_last_0").is_some());

    // Long after that it is lost for another reason.
    world.kill(2);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.fenced, ["n3"]);
}

#[test]
fn who_is_seen_to_be_gone_after_its_fencing_need_not_be_fenced_again() {
    let mut world = led_from_elsewhere();
    fenced_by_hand(&mut world, "n3");
    world.run_for(Duration::from_secs(2));
    world.kill(2);
    world.run_for(Duration::from_secs(1));
    assert!(world.fenced.is_empty(), "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n1".into())]);
}
