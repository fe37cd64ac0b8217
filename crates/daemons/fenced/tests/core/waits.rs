// SPDX-License-Identifier: GPL-2.0-or-later
//! No wait for SBD is shorter than the target's timeouts demand (rule F9).

use crate::watchdog::configuration;
use crate::world::{World, device};
use messages::fencer::{ActionResult, SbdState};
use model::reset_time::{DiskTimeouts, Timeouts};

const ARMED: SbdState = SbdState::Armed { timeout_s: 5 };
/// Corosync's defaults on three nodes.
const DEFAULTS: Timeouts = Timeouts { uncertainty_s: 9, driver_s: 0, latest_s: 0, slowness_s: 0, disk: None };

fn with_timeouts(mut world: World, own: Timeouts, of_target: Timeouts) -> World {
    for (name, timeouts) in [("n1", own), ("n2", own), ("n3", of_target)] {
        world.machine(name).timeouts = timeouts;
    }
    world
}

fn diskless(option: &str, own: Timeouts, of_target: Timeouts) -> World {
    with_timeouts(World::new(3, configuration(option, "", "")).with_sbd(ARMED), own, of_target)
}

/// The agent takes `msgwait`.
fn with_disk(agent: &str, msgwait_s: u32, uncertainty_s: u32) -> World {
    let timeouts =
        Timeouts { uncertainty_s, disk: Some(DiskTimeouts { watchdog_s: 5, msgwait_s }), ..DEFAULTS };
    let cib = configuration("0", &device(agent, &[("pcmk_host_check", "none")]), "");
    let mut world = World::new(3, cib).with_sbd(SbdState::UsesDisks);
    world.agents = Box::new(move |_, _| (u64::from(msgwait_s) * 1000, ActionResult::ok()));
    with_timeouts(world, timeouts, timeouts).start()
}

/// Returns the whole seconds until the lost n3 counts as fenced. `meanwhile` follows the request.
fn seconds_to_fence(mut world: World, meanwhile: impl FnOnce(&mut World)) -> u64 {
    let (client, began) = (world.connect("n1", 1, true), world.now.instant);
    world.kill("n3");
    let call = world.fence("n1", client, "n3", "reboot");
    meanwhile(&mut world);
    for _ in 0..2000 {
        world.pass(100);
        if let Some(result) = world.answer("n1", client, call) {
            assert!(result.is_ok() && result.evidence.is_some(), "{:#?}", world.log);
            return world.now.instant.since(began).as_secs();
        }
    }
    panic!("no result: {:#?}", world.log);
}

#[test]
fn a_short_option_is_lengthened_and_a_long_one_kept() {
    for (option, expected_s) in [("10s", 19), ("-1", 19), ("30s", 30)] {
        assert_eq!(seconds_to_fence(diskless(option, DEFAULTS, DEFAULTS).start(), |_| {}), expected_s);
    }
}

#[test]
fn the_longer_timeouts_of_target_and_owner_count() {
    let slow_ring = Timeouts { uncertainty_s: 40, ..DEFAULTS };
    let slow_driver = Timeouts { driver_s: 60, ..DEFAULTS };
    for (own, of_target, expected_s) in [
        (DEFAULTS, slow_ring, 50),
        (slow_ring, DEFAULTS, 50),
        (DEFAULTS, slow_driver, 74),
        (slow_driver, DEFAULTS, 19),
    ] {
        assert_eq!(seconds_to_fence(diskless("10s", own, of_target).start(), |_| {}), expected_s);
    }
}

#[test]
fn a_pacemaker_node_is_taken_to_have_the_local_timeouts() {
    let mut world = diskless("10s", DEFAULTS, Timeouts::default());
    world.machine("n3").is_legacy = true;
    assert_eq!(seconds_to_fence(world.start(), |_| {}), 19);
}

#[test]
fn a_reload_that_is_noticed_late_prolongs_the_wait() {
    let world = diskless("10s", DEFAULTS, DEFAULTS).start();
    assert_eq!(seconds_to_fence(world, |world| world.machine("n1").timeouts.uncertainty_s = 30), 40);
}

#[test]
fn a_short_msgwait_is_lengthened_even_beyond_the_fencing_timeout() {
    for (agent, msgwait_s, uncertainty_s, expected_s) in
        [("disks", 10, 9, 19), ("sbd", 10, 90, 100), ("disks", 19, 9, 19), ("ipmi", 10, 9, 10)]
    {
        assert_eq!(
            seconds_to_fence(with_disk(agent, msgwait_s, uncertainty_s), |_| {}),
            expected_s,
            "{agent}"
        );
    }
}

#[test]
fn a_new_boot_ends_the_wait_beyond_msgwait() {
    let reboot = |world: &mut World| {
        world.pass(15_000);
        world.machine("n3").boot += 1;
        world.join("n3");
    };
    assert_eq!(seconds_to_fence(with_disk("disks", 10, 90), reboot), 15);
}

#[test]
fn a_disarmed_cluster_refuses_to_fence() {
    let option = "<crm_config><cluster_property_set id='o'><nvpair id='d' name='fencing-disarmed' value='1+60'/>\
                  </cluster_property_set></crm_config>";
    let cib = crate::world::configuration(&device("ipmi", &[("pcmk_host_check", "none")]), option);
    let mut world = World::new(3, cib).start();
    let client = world.connect("n1", 1, true);
    let call = world.fence("n1", client, "n3", "reboot");
    world.pass(500);
    let reason = world.answer("n1", client, call).unwrap().reason;
    assert_eq!(reason.as_deref(), Some("Fencing is suspended: run 'systole disarm --end' first"));
    assert!(world.runs.is_empty());
}
