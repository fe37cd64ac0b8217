// SPDX-License-Identifier: GPL-2.0-or-later
//! How much is under way at once.

use crate::plan::Plan;
use crate::world::World;
use model::ExecStatus;
use std::time::Duration;
use xml::Element;

/// Two nodes with two processors each, the second one so busy; ten resources are to start there, and `n3` to be fenced.
fn recovering(busy: u32, option: (&str, &str)) -> World {
    let planner = |cib: &Element| {
        let mut plan = Plan::new();
        let fenced = cib.child("status").unwrap().child_with_id("node_state", "3").is_some();
        for number in 0..10 {
            plan.operation(&format!("r{number}"), "start", 0, ("2", "n2"), &[]);
        }
        if !fenced {
            plan.fence(("3", "n3"), &[]);
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(planner));
    let (name, value) = option;
    world.modify("crm_config", &format!("<crm_config><cluster_property_set id='x'><nvpair id='y' name='{name}' value='{value}'/></cluster_property_set></crm_config>"));
    world.silent.insert("n2".into());
    world.busy.insert(1, busy);
    world.boot(0);
    world.boot(1);
    world.run_for(Duration::from_secs(25));
    world
}

#[test]
fn a_node_is_given_as_much_as_it_bears() {
    for (busy, option, under_way) in [
        (0, ("load-threshold", "80%"), 4),
        (200, ("load-threshold", "80%"), 2),
        (300, ("load-threshold", "80%"), 1),
        (10_000, ("load-threshold", "80%"), 1),
        (10_000, ("load-threshold", "0%"), 4),
        (0, ("node-action-limit", "7"), 7),
    ] {
        let world = recovering(busy, option);
        assert_eq!(world.executed.len(), under_way, "{busy} {option:?}: {:?}", world.executed);
        assert_eq!(world.fenced, ["n3"], "fencing waits for nobody");
    }
}

#[test]
fn a_node_that_has_calmed_down_is_given_more() {
    let mut world = recovering(10_000, ("load-threshold", "80%"));
    assert_eq!(world.executed.len(), 1);
    world.busy.insert(1, 0);
    world.run_for(Duration::from_secs(30));
    assert_eq!(world.executed.len(), 4, "{:#?}", world.tail());
}

#[test]
fn a_dc_that_missed_an_announcement_learns_it_in_the_join() {
    let planner = |_: &Element| {
        let mut plan = Plan::new();
        for number in 0..10 {
            plan.operation(&format!("r{number}"), "start", 0, ("2", "n2"), &[]);
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2"], Box::new(planner));
    world.silent.insert("n2".into());
    world.busy.insert(1, 10_000);
    world.older.insert(0);
    world.boot(1);
    world.run_for(Duration::from_millis(100));
    world.boot(0);
    world.run_for(Duration::from_secs(25));
    assert_eq!((world.dc(), world.executed.len()), (Some(0), 1), "{:#?}", world.tail());
}

#[test]
fn a_new_follower_causes_no_announcements_of_the_others() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(|_| Plan::new().graph()));
    for index in 0..3 {
        world.boot(index);
        world.run_for(Duration::from_secs(60));
    }
    let received = world.log.iter().filter(|(node, _, text)| node == "n1" && text.contains("new job limit"));
    assert_eq!(received.count(), 3);
}

/// A start that fails every time, and a scheduler that always hopes for the best.
#[test]
fn what_never_succeeds_is_not_tried_at_full_speed() {
    let planner = |cib: &Element| {
        let mut plan = Plan::new();
        if cib.child("status").unwrap().child_with_id("node_state", "3").is_some() {
            plan.operation("r", "start", 0, ("1", "n1"), &[]);
        } else {
            plan.fence(("3", "n3"), &[]);
        }
        plan.graph()
    };
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(planner));
    world.results.insert("r_start_0".into(), (ExecStatus::Done, 1));
    world.boot_all();
    world.run_for(Duration::from_secs(60));
    assert!((50..80).contains(&world.plans), "{} plans in a minute", world.plans);
    assert!(world.has_logged("backing off between transitions"));
    // A lost node is another matter.
    let dc = world.dc().unwrap();
    let other = (0..3).find(|index| *index != dc && *index != 0).unwrap();
    let before = world.plans;
    world.lose(&[other]);
    world.run_for(Duration::from_millis(500));
    assert!(world.plans > before, "{:#?}", world.tail());
}
