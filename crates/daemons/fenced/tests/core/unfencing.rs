// SPDX-License-Identifier: GPL-2.0-or-later
//! Unfencing uses all devices that require it, whether or not they are in a level.

use crate::world::{World, all_and, all_but, configuration, device, failed};
use fenced::core::Run;
use messages::fencer::{ActionResult, Command, Fence, Request, SupportFlags, options};
use model::ExecStatus;

const LOCAL: &[(&str, &str)] = &[("pcmk_host_list", "n1")];

/// Creates one node whose agents unfence automatically. Those whose names begin with `bad` fail.
fn world(devices: &[&str], levels: &[&str]) -> World {
    let devices: String = devices.iter().map(|id| device(id, LOCAL)).collect();
    let level = |(index, devices): (usize, &&str)| {
        format!("<fencing-level id='l{index}' target='n1' index='{}' devices='{devices}'/>", index + 1)
    };
    let levels: String = levels.iter().enumerate().map(level).collect();
    let mut world =
        World::new(1, configuration(&devices, &format!("<fencing-topology>{levels}</fencing-topology>")));
    world.capabilities = Ok(all_and(SupportFlags::AUTO_UNFENCE));
    world.agents = Box::new(|_, run: &Run| {
        (100, if run.agent.starts_with("fence_bad") { failed("no") } else { ActionResult::ok() })
    });
    world.start()
}

fn unfence(world: &mut World) -> ActionResult {
    let asker = world.connect("n1", 1, true);
    let fence = Fence { target: "n1".into(), action: "on".into(), ..Fence::default() };
    world.call("n1", asker, Command::new(Request::Fence(fence), 5, options::ALLOW_SELF_FENCING, 3));
    world.pass(60_000);
    world.answer("n1", asker, 5).unwrap()
}

fn used(world: &World) -> String {
    let mut used: Vec<&str> = world.runs.iter().map(|(_, _, run)| run.device.as_str()).collect();
    used.dedup();
    used.join(" ")
}

#[test]
fn all_devices_unfence_that_demand_it() {
    let mut both = world(&["a", "b"], &[]);
    assert!(unfence(&mut both).is_ok());
    assert_eq!(used(&both), "a b");
    assert!(both.has_logged("Fencing device 'a' requires unfencing"));
    let mut one_fails = world(&["a", "bad"], &[]);
    assert_eq!(unfence(&mut one_fails).reason.as_deref(), Some("no"));
}

#[test]
fn levels_hold_no_device_back_that_demands_it() {
    let mut two_levels = world(&["a", "b", "c"], &["a", "b"]);
    assert!(unfence(&mut two_levels).is_ok());
    assert_eq!(used(&two_levels), "a b c");
    // Three devices, c included, which is in no level.
    assert!(two_levels.has_logged("Total timeout set to 10s for peer's fencing targeting n1"));
}

/// An example is a device that registers a node's keys on a shared disk.
#[test]
fn on_target_actions_run_only_on_the_target() {
    let mut world = World::new(2, configuration(&device("a", &[("pcmk_host_list", "n1 n2 n9")]), ""));
    let mut can = all_but(&[]);
    can.on_target = vec!["on".into()];
    world.capabilities = Ok(can);
    let mut world = world.start();
    let asker = world.connect("n1", 1, true);
    let mut unfence = |target: &str| {
        let call = world.fence("n1", asker, target, "on");
        world.pass(30_000);
        (world.answer("n1", asker, call).unwrap().status, world.agent_actions().join(", "))
    };
    assert_eq!(unfence("n9"), (ExecStatus::NoFenceDevice, String::new()));
    assert_eq!(unfence("n2"), (ExecStatus::Done, "n2 on n2 fence_a".to_owned()));
}
