// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests wait for a current configuration, and need the right to record their result.

use crate::world::{World, all_but, configuration, device};
use messages::fencer::{ActionResult, Command, ConfigVersion, Fence, Request, SupportFlags, options};
use model::ExitCode;
use xml::Element;

const ALL: (&str, &str) = ("pcmk_host_list", "n1 n2 n3");

/// Requests fencing on n1 as the controller does, with the current epoch.
fn request_planned(world: &mut World, target: &str, action: &str) -> ActionResult {
    let client = world.connect("n1", 1, true);
    let fence = Fence { target: target.into(), action: action.into(), ..Fence::default() };
    let planned_with = Some(ConfigVersion::of(&Element::new("cib").with_attr("epoch", world.epoch)));
    world.call("n1", client, Command { planned_with, ..Command::new(Request::Fence(fence), 5, 0, 20) });
    world.pass(60_000);
    world.answer("n1", client, 5).unwrap()
}

/// A cluster with the device `power`, to which `san` is being added. Only a node itself can unfence with `san`.
fn adding_san(topology: &str) -> World {
    let mut world = World::new(3, configuration(&device("power", &[ALL]), "")).start();
    let mut san = all_but(&[]);
    san.flags.insert(SupportFlags::AUTO_UNFENCE);
    san.on_target = vec!["on".into()];
    world.capabilities = Ok(san);
    world.begin_cib_change(configuration(&(device("power", &[ALL]) + &device("san", &[ALL])), topology));
    world
}

#[test]
fn a_new_device_unfences_with_or_without_a_level() {
    let level =
        "<fencing-topology><fencing-level id='l' index='1' target='n2' devices='san'/></fencing-topology>";
    for topology in [level, ""] {
        let mut world = adding_san(topology);
        assert!(request_planned(&mut world, "n2", "on").is_ok());
        assert_eq!(world.agent_actions(), ["n2 on n2 fence_san"]);
    }
}

#[test]
fn unfencing_fails_while_the_target_lacks_the_configuration() {
    let mut world = adding_san("");
    world.machine("n2").stale_cib = Some((configuration(&device("power", &[ALL]), ""), 1));
    assert!(!request_planned(&mut world, "n2", "on").is_ok());
    assert!(world.runs.is_empty());
}

#[test]
fn no_fencer_uses_a_device_older_than_the_plan() {
    let old = configuration(&device("old", &[ALL]), "");
    for (stale, agent_actions) in [("n2", vec!["n1 off n3 fence_new"]), ("n1", vec![])] {
        let mut world = World::new(3, old.clone()).start();
        world.machine(stale).stale_cib = Some((old.clone(), 1));
        world.begin_cib_change(configuration(&device("new", &[ALL]), ""));
        assert_eq!(request_planned(&mut world, "n3", "off").is_ok(), !agent_actions.is_empty());
        assert_eq!(world.agent_actions(), agent_actions);
    }
}

#[test]
fn a_request_without_a_plan_waits_for_the_last_change() {
    let mut world = World::new(3, configuration(&device("old", &[ALL]), "")).start();
    world.begin_cib_change(configuration(&device("new", &[ALL]), ""));
    let client = world.connect("n1", 1, true);
    world.fence("n1", client, "n3", "off");
    world.pass(5_000);
    assert_eq!(world.agent_actions(), ["n1 off n3 fence_new"]);
}

#[test]
fn acls_cover_every_way_to_fence() {
    let off = Fence { target: "n3".into(), action: "off".into(), ..Fence::default() };
    let execute =
        |action: &str| Request::Execute { device: "power".into(), action: action.into(), target: None };
    let requests = [
        (Request::Fence(off.clone()), 0, true),
        (Request::Fence(off), options::MANUAL_ACK, true),
        (execute("reboot"), 0, true),
        (Request::History { target: None, known: None }, options::CLEANUP, true),
        (Request::History { target: None, known: None }, 0, false),
        (execute("list"), 0, false),
    ];
    for (request, flags, needs_right) in requests {
        for (acls, user) in [(true, "watcher"), (true, "operator"), (false, "watcher")] {
            let option = format!(
                "<crm_config><cluster_property_set id='o'><nvpair id='a' name='enable-acl' value='{acls}'/>
                 </cluster_property_set></crm_config>"
            );
            let mut world = World::new(3, configuration(&device("power", &[ALL]), &option)).start();
            world.writers = vec!["operator"];
            let client = world.connect_as("n1", 1, user, "stonith_admin");
            world.call("n1", client, Command::new(request.clone(), 5, flags, 20));
            world.pass(5_000);
            let is_denied = needs_right && acls && user == "watcher";
            let expected = if is_denied { ExitCode::INSUFFICIENT_PRIV } else { ExitCode::OK };
            assert_eq!(world.answer("n1", client, 5).unwrap().exit, expected, "{request:?} by {user}");
            assert!(!is_denied || world.runs.is_empty());
        }
    }
}
