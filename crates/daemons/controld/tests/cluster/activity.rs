// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's report of what it is waiting for. n1 is the DC, and runs `web`.

use crate::idle_cluster;
use crate::plan::for_one_resource;
use crate::world::World;
use messages::activity::{self, Action, Activity, Attempt, Fencing, Wait};
use messages::controller::Envelope;
use messages::core::{Input, Service};
use std::time::Duration;

/// Asks on a node. That must change and log nothing.
fn ask(world: &mut World, node: usize, is_privileged: bool) -> Activity {
    let (cib, logged) = (world.cib.clone(), world.log.len());
    let client = world.connect(node, 5, is_privileged);
    world.to_clients.clear();
    world.ask(node, client, activity::request("r".into(), "test"));
    world.settle();
    assert_eq!((&world.cib, &world.log[logged..]), (&cib, &[][..]));
    let mut replies =
        world.to_clients.iter().filter_map(|(_, message)| Envelope::from_xml(message).ok()?.payload);
    let report = Activity::from_ping_response(&replies.next().expect("a reply")).expect("a report");
    assert!(replies.next().is_none(), "one controller answers");
    report
}

/// A cluster whose n2 has not answered its probe of `web` for five seconds or more.
fn probing() -> World {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.silent.insert("n2".into());
    world.boot_all();
    world.run_for(Duration::from_secs(8));
    world
}

#[test]
fn an_idle_dc_reports_the_cib_version_on_any_node() {
    let mut world = idle_cluster();
    for node in 0..3 {
        let report = ask(&mut world, node, true);
        assert_eq!(report.waits, []);
        assert_eq!(report.idle.unwrap().cib_version, activity::cib_version(&world.cib));
    }
}

#[test]
fn an_action_is_reported_with_its_age() {
    let mut world = probing();
    let age = |world: &mut World| match &ask(world, 2, true).waits[..] {
        [Wait::Action(Action { resource: Some(id), task, node, age: Some(age), timeout: Some(_) })] => {
            assert_eq!([id, task, node], ["web", "probe", "n2"]);
            *age
        }
        waits => panic!("{waits:?}"),
    };
    let before = age(&mut world);
    world.run_for(Duration::from_secs(3));
    assert_eq!(age(&mut world), before + Duration::from_secs(3));
}

#[test]
fn failed_fencing_is_reported_with_its_error_and_next_attempt() {
    let mut world = idle_cluster();
    world.stuck = 1000;
    world.kill(2);
    world.run_for(Duration::from_millis(30_250));
    match &ask(&mut world, 1, true).waits[..] {
        [
            Wait::Fencing(Fencing {
                node,
                failures: 10..,
                last_error: Some(_),
                attempt: Attempt::After(_),
                ..
            }),
        ] => {
            assert_eq!(node, "n3");
        }
        waits => panic!("{waits:?}"),
    }
}

#[test]
fn a_controller_that_cannot_relay_answers_itself() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.boot(0);
    world.run_for(Duration::from_secs(1));
    assert_eq!(ask(&mut world, 0, true).waits, [Wait::Quorum, Wait::Election]);
    let mut world = idle_cluster();
    world.input(1, Input::QuorumUnknown);
    assert_eq!(ask(&mut world, 1, true).waits, [Wait::QuorumReport]);
}

#[test]
fn acls_decide_whether_a_resource_is_named() {
    for (permission, shown) in [("read", 1), ("deny", 0)] {
        let mut world = probing();
        let configuration = format!(
            "<configuration><crm_config><cluster_property_set id='acl'><nvpair id='on' name='enable-acl' value='true'/>\
             </cluster_property_set></crm_config><resources><primitive id='web' class='lsb' type='web'/></resources>\
             <acls><acl_role id='role'><acl_permission id='w' kind='{permission}' reference='web'/>\
             <acl_permission id='r' kind='read' xpath='/cib'/></acl_role>\
             <acl_target id='alice'><role id='role'/></acl_target></acls></configuration>"
        );
        world.modify("configuration", &configuration);
        world.run_for(Duration::from_secs(1));
        let actions =
            |report: &Activity| report.waits.iter().filter(|wait| matches!(wait, Wait::Action(_))).count();
        let all = actions(&ask(&mut world, 2, true));
        let report = ask(&mut world, 2, false);
        assert!(all > 0 && report.is_restricted, "{report:?}");
        assert_eq!((actions(&report), report.omitted), (all * shown, all * (1 - shown)));
    }
}

#[test]
fn lost_and_unanswered_requests_to_the_scheduler_are_reported_until_it_answers() {
    let lost = |world: &mut World| match ask(world, 1, true).waits.first() {
        Some(&Wait::Unanswered { lost, .. }) => Some(lost),
        _ => None,
    };
    let reconnect = |world: &mut World| {
        world.input(0, Input::ServiceDown { service: Service::Schedulerd });
        world.input(0, Input::ServiceUp { service: Service::Schedulerd });
        world.run_for(Duration::from_secs(1));
    };
    let mut world = idle_cluster();
    world.held_answers = Some(Vec::new());
    world.kill(2);
    world.run_for(Duration::from_secs(10));
    assert_eq!(lost(&mut world), None);
    world.run_for(Duration::from_secs(30));
    assert_eq!(lost(&mut world), Some(0));
    reconnect(&mut world);
    assert_eq!(lost(&mut world), Some(1));
    world.held_answers = None;
    reconnect(&mut world);
    assert_eq!(lost(&mut world), None);
}
