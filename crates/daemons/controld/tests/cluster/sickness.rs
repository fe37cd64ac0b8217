// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports of trouble with a machine.

use crate::world::World;
use crate::{idle_cluster, set_option};
use controld::core::{Checkup, Event};
use messages::core::{EffectId, Input};
use std::time::Duration;

#[test]
fn a_wrong_clock_and_a_hung_disk_are_reported_until_they_are_repaired() {
    let mut world = idle_cluster();
    let follower = usize::from(world.dc() == Some(0));
    let behind = "#clock-problem=its clock is 60 s behind the DC's";
    for (lead_s, disk_problem, expected) in [
        (4, None, &[][..]),
        (-60, None, &[behind]),
        (-61, Some("writes hang"), &["#disk-problem=writes hang", behind]),
        (1, None, &["#disk-problem=", "#clock-problem="]),
        (0, None, &[]),
    ] {
        world.attributes.clear();
        world.clock_leads_s.insert(follower, lead_s);
        let event =
            Event::Checkup(Checkup { disk_problem: disk_problem.map(str::to_owned), ..Checkup::default() });
        world.input(follower, Input::Done { effect: EffectId(1), event });
        let updates: Vec<_> =
            world.attributes.iter().map(|(_, name, value)| format!("{name}={value}")).collect();
        assert_eq!(updates, expected);
    }
}

/// Runs a checkup on a node, and returns the number of messages that it has caused.
fn examine(world: &mut World, index: usize) -> usize {
    world.messages = 0;
    world.input(index, Input::Done { effect: EffectId(1), event: Event::Checkup(Checkup::default()) });
    world.messages
}

#[test]
fn followers_ask_for_the_time_only_if_the_dcs_announcement_is_missing_or_differs() {
    let mut world = idle_cluster();
    let dc = world.dc().unwrap();
    let (follower, followers) = (usize::from(dc == 0), world.nodes.len() - 1);
    assert_eq!(examine(&mut world, follower), 0, "the join has told the time");
    for _ in 0..3 {
        assert_eq!(examine(&mut world, dc), 1);
        world.run_for(Duration::from_secs(30));
        assert_eq!(examine(&mut world, follower), 0);
    }
    world.run_for(Duration::from_secs(15));
    assert_eq!(examine(&mut world, follower), 2);

    world.attributes.clear();
    world.clock_leads_s.insert(dc, 60);
    assert_eq!(examine(&mut world, dc), 1 + 2 * followers);
    let reports = Vec::from_iter(world.attributes.iter().map(|(_, _, value)| value.as_str()));
    assert_eq!(reports, vec!["its clock is 60 s behind the DC's"; followers]);
    assert_eq!([examine(&mut world, dc), examine(&mut world, follower)], [1, 0]);
}

#[test]
fn the_dc_announces_no_time_while_a_node_is_unresponsive() {
    let mut world = idle_cluster();
    world.stuck = u32::MAX;
    set_option(&mut world, "join-integration-timeout", "5s");
    world.freeze_at = Some(("Sending join-1 offer to n3", 2));
    world.kill(0);
    world.run_for(Duration::from_secs(10));
    let dc = world.dc().unwrap();
    assert_eq!(examine(&mut world, dc), 0);

    world.thaw(2);
    world.run_for(Duration::from_secs(10));
    let dc = world.dc().unwrap();
    assert_eq!(examine(&mut world, dc), 1);
}

#[test]
fn a_lasting_difference_of_the_node_lists_is_reported_until_it_is_repaired() {
    let mut world = idle_cluster();
    let dc = world.dc().unwrap();
    let follower = usize::from(dc == 0);
    let round = |world: &mut World| {
        world.attributes.clear();
        (0..world.nodes.len()).for_each(|index| _ = examine(world, (dc + index) % world.nodes.len()));
        Vec::from_iter(world.attributes.iter().map(|(node, name, value)| format!("{node} {name}={value}")))
    };
    world.last_nodes_votes.insert(follower, 2);
    world.membership();
    world.settle();
    assert_eq!(round(&mut world), [""; 0], "a reload may be under way");
    let report = format!("n{} #node-list-problem=", follower + 1);
    let start = format!("{report}its node list differs from that of the DC, n{}, at node ID 3;", dc + 1);
    assert!(matches!(&round(&mut world)[..], [only] if only.starts_with(&start)), "{:?}", world.attributes);

    world.last_nodes_votes.clear();
    world.membership();
    world.settle();
    assert_eq!(round(&mut world), [report]);
}

#[test]
fn softdog_is_reported() {
    let mut world = idle_cluster();
    world.attributes.clear();
    let event = Event::Checkup(Checkup { has_softdog: true, ..Checkup::default() });
    world.input(0, Input::Done { effect: EffectId(1), event });
    assert!(matches!(&world.attributes[..], [(_, name, _)] if name == "#softdog-problem"));
}

#[test]
fn a_dead_quorum_device_is_reported_until_corosync_has_its_vote() {
    let mut world = idle_cluster();
    let mut is_reported = |lacks_device_vote| {
        world.attributes.clear();
        let event = Event::Checkup(Checkup { lacks_device_vote, ..Checkup::default() });
        world.input(0, Input::Done { effect: EffectId(1), event });
        world
            .attributes
            .iter()
            .find(|(_, name, _)| name == "#quorum-device-problem")
            .map(|(.., value)| !value.is_empty())
    };
    assert_eq!(
        [Some(false), Some(true), None, Some(false)].map(&mut is_reported),
        [None, Some(true), None, Some(false)]
    );
}

#[test]
fn a_virtual_watchdog_is_reported_where_nodes_are_fenced_by_it() {
    let mut world = idle_cluster();
    world.modify(
        "crm_config",
        "<crm_config><cluster_property_set id='s'><nvpair id='w' name='stonith-watchdog-timeout' value='20s'/>\
         </cluster_property_set></crm_config>",
    );
    world.run_for(Duration::from_secs(1));
    world.attributes.clear();
    let checkup = Checkup { has_virtual_watchdog: true, ..Checkup::default() };
    world.input(1, Input::Done { effect: EffectId(0), event: Event::Checkup(checkup) });
    assert!(matches!(&world.attributes[..], [(_, name, _)] if name == "#hypervisor-problem"));
}

#[test]
fn a_short_wait_is_no_problem_under_a_dc_that_lengthens_it() {
    let mut world = idle_cluster();
    world.attributes.clear();
    let sbd = Some(controld::core::SbdTimeouts { watchdog_s: 5, msgwait_s: Some(10), uncertainty_s: 9 });
    for index in [0, 1, 2, 0, 1, 2] {
        let event = Event::Checkup(Checkup { sbd, ..Checkup::default() });
        world.input(index, Input::Done { effect: EffectId(1), event });
    }
    assert_eq!(world.attributes, []);
}

#[test]
fn an_sbd_that_watches_another_node_is_reported() {
    let mut world = idle_cluster();
    for (name, reports) in [("N1", 0), ("alias", 0), ("n2", 1)] {
        world.attributes.clear();
        let event = Event::Checkup(Checkup { foreign_sbd_name: Some(name.into()), ..Checkup::default() });
        world.input(0, Input::Done { effect: EffectId(1), event });
        assert_eq!(
            world.attributes.iter().filter(|(_, name, _)| name == "#sbd-settings-problem").count(),
            reports
        );
    }
}

#[test]
fn diskless_sbd_on_two_nodes_is_reported_until_it_is_known_to_be_gone() {
    let mut world = idle_cluster();
    let reports = [Some(true), None, Some(false)].map(|is_diskless_pair| {
        world.attributes.clear();
        let event = Event::Checkup(Checkup { is_diskless_pair, ..Checkup::default() });
        world.input(0, Input::Done { effect: EffectId(1), event });
        world
            .attributes
            .iter()
            .find(|(_, name, _)| name == "#sbd-pair-problem")
            .map(|(.., value)| !value.is_empty())
    });
    assert_eq!(reports, [Some(true), None, Some(false)]);
    let is_reported =
        |world: &World| world.attributes.iter().any(|(_, name, _)| name == "#foreign-sbd-pair-problem");
    assert!(!is_reported(&world));
    let checkup = Checkup { is_diskless_pair: Some(true), has_foreign_sbd: true, ..Checkup::default() };
    world.input(0, Input::Done { effect: EffectId(1), event: Event::Checkup(checkup) });
    assert!(is_reported(&world));
}
