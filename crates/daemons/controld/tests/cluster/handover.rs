// SPDX-License-Identifier: GPL-2.0-or-later
//! A DC whose scheduler is gone for good: somebody else has to lead, and soon.

use crate::idle_cluster;
use crate::plan::for_one_resource;
use crate::world::World;
use messages::core::{Input, Service};
use model::ExitCode;
use std::time::Duration;

const SCHEDULER: Service = Service::Schedulerd;

/// How long it takes until something is so, in seconds.
fn until(world: &mut World, mut so: impl FnMut(&World) -> bool) -> u64 {
    let start = world.now;
    while !so(world) {
        assert!(world.now - start < Duration::from_secs(3600), "{:#?}", world.tail());
        world.run_for(Duration::from_secs(1));
    }
    (world.now - start).as_secs()
}

#[test]
fn a_dc_without_a_scheduler_lets_another_lead() {
    let mut world = idle_cluster();
    world.input(0, Input::ServiceDown { service: SCHEDULER });
    world.kill(2);
    let took = until(&mut world, |world| !world.fenced.is_empty());
    assert!(took <= 30, "fenced after {took} s");
    assert_eq!(world.fenced, ["n3"]);
    world.run_for(Duration::from_secs(5));
    // Its own services go on all the while.
    assert_eq!(world.states(), ["S_NOT_DC", "S_IDLE", "off"], "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n1".into())]);

    // There is nobody else: it leads, and plans as soon as it can.
    world.kill(1);
    world.run_for(Duration::from_secs(5));
    assert_eq!(world.states()[0], "S_POLICY_ENGINE", "{:#?}", world.tail());
    world.input(0, Input::ServiceUp { service: SCHEDULER });
    assert_eq!(world.fenced, ["n3", "n2"], "{:#?}", world.tail());
}

#[test]
fn a_scheduler_that_is_soon_back_changes_nothing() {
    let mut world = idle_cluster();
    world.input(0, Input::ServiceDown { service: SCHEDULER });
    world.kill(2);
    world.run_for(Duration::from_secs(10));
    world.input(0, Input::ServiceUp { service: SCHEDULER });
    world.run_for(Duration::from_secs(60));
    assert_eq!((world.states(), world.fenced.len()), (vec!["S_IDLE", "S_NOT_DC", "off"], 1));
}

#[test]
fn a_node_leaves_in_good_order_without_its_scheduler() {
    let mut world = idle_cluster();
    world.input(0, Input::ServiceDown { service: SCHEDULER });
    world.input(0, Input::Shutdown);
    let took = until(&mut world, |world| world.nodes[0].exit.is_some());
    assert!(took <= 30, "ended after {took} s");
    assert_eq!(world.nodes[0].exit, Some(ExitCode::OK));
    world.run_for(Duration::from_secs(5));
    assert!(world.fenced.is_empty(), "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n2".into())]);
}

#[test]
fn who_is_alone_leads_all_the_same_and_ends_if_asked_to() {
    let mut world = World::new(&["n1"], Box::new(for_one_resource));
    world.boot(0);
    world.run_for(Duration::from_secs(60));
    world.input(0, Input::ServiceDown { service: SCHEDULER });
    world.run_for(Duration::from_secs(600));
    assert_eq!(world.states(), ["S_IDLE"]);
    world.input(0, Input::Shutdown);
    let took = until(&mut world, |world| world.nodes[0].exit.is_some());
    assert!(took <= 30, "ended after {took} s");
    assert!(world.has_logged("Cannot shut down gracefully without the scheduler"));
}

#[test]
fn with_no_scheduler_anywhere_the_first_that_is_back_leads() {
    let mut world = idle_cluster();
    for node in 0..3 {
        world.input(node, Input::ServiceDown { service: SCHEDULER });
    }
    world.run_for(Duration::from_secs(900));
    world.kill(1);
    world.input(2, Input::ServiceUp { service: SCHEDULER });
    let took = until(&mut world, |world| !world.fenced.is_empty());
    assert!(took <= 180, "fenced after {took} s");
}

#[test]
fn a_scheduler_that_does_not_answer_is_as_good_as_none() {
    let mut world = idle_cluster();
    world.thoughtful.insert(0);
    world.kill(2);
    let took = until(&mut world, |world| !world.fenced.is_empty());
    assert!(took <= 130, "fenced after {took} s");
    assert_eq!((world.dc(), world.nodes[0].exit), (Some(1), None));
}

#[test]
fn the_oldest_version_lets_another_lead_though_it_wins_elections() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.older.insert(0);
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    assert_eq!(world.states(), ["S_IDLE", "S_NOT_DC", "S_NOT_DC"], "{:#?}", world.tail());
    world.input(0, Input::ServiceDown { service: SCHEDULER });
    let took = until(&mut world, |world| world.dc().is_some_and(|dc| dc != 0));
    assert!(took <= 60, "another led after {took} s");
    // Newer ones cannot take it in, as it could not follow them: what it ran goes on elsewhere, after its fencing.
    world.run_for(Duration::from_secs(60));
    assert_eq!(world.fenced, ["n1"], "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n2".into())]);
}

#[test]
fn a_node_without_a_fencer_stays_ineligible_when_other_daemons_respawn() {
    let mut world = World::new(&["n1", "n2", "n3", "n4", "n5"], Box::new(for_one_resource));
    world.boot_all();
    world.run_for(Duration::from_secs(30));
    world.input(0, Input::ServiceDown { service: Service::Fenced });
    world.kill(4);
    world.run_for(Duration::from_secs(30));
    assert_eq!((world.dc(), world.fenced.len()), (Some(1), 1), "{:#?}", world.tail());
    for service in [SCHEDULER, Service::Attrd] {
        world.input(0, Input::ServiceDown { service });
        world.input(0, Input::ServiceUp { service });
    }
    world.kill(1);
    let took = until(&mut world, |world| world.fenced.len() == 2);
    assert!(took <= 5, "fenced after {took} s");
}

#[test]
fn a_dc_of_last_resort_soon_yields_again() {
    let mut world = idle_cluster();
    for node in 0..2 {
        world.input(node, Input::ServiceDown { service: Service::Fenced });
    }
    world.kill(2);
    until(&mut world, |world| world.dc() == Some(1));
    until(&mut world, |world| world.dc() == Some(0));
    world.input(1, Input::ServiceUp { service: Service::Fenced });
    let took = until(&mut world, |world| !world.fenced.is_empty());
    assert!(took <= 30, "fenced after {took} s");
}
