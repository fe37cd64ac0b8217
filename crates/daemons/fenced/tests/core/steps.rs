// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps of a fencing operation: choice of peers, timeouts and fallback.

use crate::world::{World, all_and, all_but, configuration, device, failed, off_by};
use fenced::core::Run;
use messages::core::{ClusterNode, Input};
use messages::fencer::{ActionResult, Command, Fence, FenceNotice, OpState, Request, SupportFlags, options};
use model::{ExecStatus, OffEvidence};

const ALL: &[(&str, &str)] = &[("pcmk_host_list", "n1 n2 n3")];

fn levels(of: &[&str]) -> String {
    let level = |(index, devices): (usize, &&str)| {
        format!("<fencing-level id='l{index}' target='n3' index='{}' devices='{devices}'/>", index + 1)
    };
    let levels: String = of.iter().enumerate().map(level).collect();
    format!("<fencing-topology>{levels}</fencing-topology>")
}

/// Nodes n1 and n2 with these devices, and n3, which is dead.
fn with(devices: &str, more: &str) -> World {
    let mut world = World::new(3, configuration(devices, more)).start();
    world.kill("n3");
    world
}

/// Returns time, action and agent of each run: `5 off fence_a`.
fn times(world: &World) -> Vec<String> {
    world.runs.iter().map(|(ms, _, run)| format!("{} {} {}", ms / 1_000, run.action, run.agent)).collect()
}

/// The first capable peer has failed while the others' host checks are pending.
#[test]
fn a_late_peer_is_tried_after_the_first_fails() {
    let mut world = World::new(3, configuration(&device("a", &[]), ""));
    world.capabilities = Ok(all_and(SupportFlags::LIST));
    world.agents = Box::new(|node, run| match (run.action.as_str(), node) {
        ("list", node) => {
            let listed = ActionResult { output: Some("n1 n2 n3".into()), ..ActionResult::ok() };
            (if node == "n2" { 10_000 } else { 100 }, listed)
        }
        (_, "n1") => (100, failed("no route to host")),
        _ => (1_000, ActionResult::ok()),
    });
    let mut world = world.start();
    world.kill("n3");
    let asker = world.connect("n1", 1, true);
    let call = world.fence("n1", asker, "n3", "off");
    world.pass(9_000);
    assert_eq!(world.answer("n1", asker, call), None);
    world.pass(3_000);
    assert_eq!(world.answer("n1", asker, call), off_by(OffEvidence::Device));
    assert_eq!(world.agent_actions().last().unwrap(), "n2 off n3 fence_a");
}

#[test]
fn an_unconfirmed_on_makes_the_next_reboot_repeat_its_off_steps() {
    for (on_ms, expected) in [(100, "a b"), (200_000, "a b a b")] {
        let mut world = with(&(device("a", ALL) + &device("b", ALL)), &levels(&["a,b"]));
        world.agents =
            Box::new(move |_, run| (if run.action == "on" { on_ms } else { 15_000 }, ActionResult::ok()));
        for node in ["n1", "n2"] {
            world.runs.clear();
            let asker = world.connect(node, 1, true);
            let call = world.fence(node, asker, "n3", "reboot");
            world.pass(300_000);
            assert!(world.answer(node, asker, call).unwrap().is_ok());
        }
        let offs = world.runs.iter().filter(|(_, _, run)| run.action == "off");
        assert_eq!(offs.map(|(_, _, run)| &*run.device).collect::<Vec<_>>().join(" "), expected);
    }
}

#[test]
fn a_success_that_comes_late_is_one() {
    let mut world = with(&(device("a", ALL) + &device("b", ALL)), &levels(&["a", "b"]));
    world.agents = Box::new(|_, _| (30_000, ActionResult::ok()));
    let asker = world.connect("n1", 1, true);
    let call = world.fence("n1", asker, "n3", "off");
    world.pass(29_000);
    assert_eq!(world.agent_actions(), ["n1 off n3 fence_a", "n2 off n3 fence_a"], "n1 had 24 seconds");
    world.pass(2_000);
    assert_eq!(world.answer("n1", asker, call), off_by(OffEvidence::Device));
}

#[test]
fn the_requested_delay_is_for_the_first_device_only() {
    let slow = [("pcmk_host_list", "n3"), ("pcmk_delay_base", "2s")];
    let mut world = with(&(device("a", &slow) + &device("b", &slow)), "");
    world.agents = Box::new(|_, run: &Run| match run.agent.as_str() {
        "fence_a" => (0, failed("no")),
        _ => (0, ActionResult::ok()),
    });
    let asker = world.connect("n1", 1, true);
    let fence = Fence { target: "n3".into(), action: "off".into(), delay_s: 5, ..Fence::default() };
    world.call("n1", asker, Command::new(Request::Fence(fence), 9, 0, 20));
    world.pass(20_000);
    assert_eq!(times(&world), ["7 off fence_a", "8 off fence_a", "10 off fence_b"]);
    assert_eq!(world.answer("n1", asker, 9), off_by(OffEvidence::Device));
    // Two devices with 20 and 2 seconds each, the delay, and a margin.
    assert!(world.has_logged("Total timeout set to 58s for peer's fencing targeting n3"));
}

#[test]
fn a_remapped_reboot_uses_the_settings_of_off() {
    let rules = [
        ("pcmk_host_list", "n3"),
        ("pcmk_reboot_retries", "5"),
        ("pcmk_off_retries", "1"),
        ("pcmk_reboot_timeout", "50s"),
        ("pcmk_off_timeout", "7s"),
    ];
    let mut world = World::new(3, configuration(&device("a", &rules), ""));
    world.capabilities = Ok(all_but(&[SupportFlags::REBOOT]));
    world.agents = Box::new(|_, _| (0, failed("no")));
    let mut world = world.start();
    world.kill("n3");
    let asker = world.connect("n1", 1, true);
    world.fence("n1", asker, "n3", "reboot");
    world.pass(20_000);
    assert_eq!(world.agent_actions(), ["n1 off n3 fence_a", "n2 off n3 fence_a"], "each node tries once");
    assert_eq!(world.runs[0].2.timeout_s, 7);
    let gives_up = "Attempted to execute agent fence_a (off) the maximum number of times (1) allowed";
    assert!(world.has_logged(gives_up));
}

/// Only the target can run `on` with these devices, and it is off.
#[test]
fn a_reboot_by_two_devices_has_the_time_of_off_and_ignores_that_on_fails() {
    let of = |id: &str, off_s: &str| {
        device(id, &[("pcmk_host_list", "n3"), ("pcmk_off_timeout", off_s), ("pcmk_reboot_timeout", "90")])
    };
    let mut world = World::new(3, configuration(&(of("a", "1") + &of("b", "2")), &levels(&["a,b"])));
    let mut can = all_but(&[]);
    can.on_target = vec!["on".into()];
    world.capabilities = Ok(can);
    world.agents = Box::new(|_, _| (100, ActionResult::ok()));
    let mut world = world.start();
    world.kill("n3");
    let asker = world.connect("n1", 1, true);
    let call = world.fence("n1", asker, "n3", "reboot");
    world.pass(3_000);
    assert_eq!(world.agent_actions(), ["n1 off n3 fence_a", "n1 off n3 fence_b"]);
    assert_eq!(world.answer("n1", asker, call), off_by(OffEvidence::Device));
    for text in [
        "Fencing device 'a' requires actions (on) to be executed on target",
        "Total timeout set to 3s for peer's fencing targeting n3",
        "Remapped 'off' targeting n3 complete, remapping to 'on'",
        "Ignoring a 'on' failure (no capable peers) targeting n3 after successful 'off'",
        "Ignoring b 'on' failure (no capable peers) targeting n3 after successful 'off'",
        "Undoing remap of reboot targeting n3",
    ] {
        assert!(world.has_logged(text), "{text}");
    }
}

#[test]
fn no_time_is_too_long() {
    let forever =
        [("pcmk_host_list", "n3"), ("pcmk_off_timeout", "9999999h"), ("pcmk_delay_max", "9999999h")];
    let mut world = with(&(device("a", &forever) + &device("b", ALL)), &levels(&["a,b", "b"]));
    let asker = world.connect("n1", 1, true);
    for (call, delay_s) in [(7, i32::MAX), (8, i32::MIN)] {
        let fence = Fence { target: "n3".into(), action: "off".into(), delay_s, ..Fence::default() };
        world.call("n1", asker, Command::new(Request::Fence(fence), call, 0, u32::MAX));
        world.pass(20_000);
    }
    assert_eq!(world.answer("n1", asker, 7), None, "it waits as long as it was told");
    assert_eq!(world.answer("n1", asker, 8), off_by(OffEvidence::Device), "no delay is wanted");
}

/// No fencer may ever have seen the node.
#[test]
fn a_human_can_confirm_that_a_node_is_off_which_only_the_cib_knows() {
    let nodes = "<nodes><node id='1' uname='n1'/><node id='9' uname='n9'/></nodes>";
    let mut world = World::new(1, configuration("", nodes)).start();
    let asker = world.connect("n1", 1, true);
    let fence = Fence { target: "n9".into(), action: "off".into(), ..Fence::default() };
    world.call("n1", asker, Command::new(Request::Fence(fence), 9, options::MANUAL_ACK, 0));
    world.pass(0);
    assert_eq!(world.notices("n1", asker)[0].target, "n9");
    let by_number = Request::History { target: Some("9".into()), known: None };
    let command = Command::new(by_number, 10, options::SYNC | options::TARGET_IS_NODE_ID, 20);
    let history = world.call("n1", asker, command).unwrap();
    let entry = history.descendants().find(|entry| entry.attr("st_delegate").is_some()).unwrap();
    assert_eq!((entry.attr("st_target"), entry.attr("st_delegate")), (Some("n9"), Some("a human")));
}

#[test]
fn what_makes_no_sense_in_a_device_is_told_when_it_is_read() {
    let world = with(&device("a", &[("pcmk_host_check", "guess"), ("pcmk_off_timeout", "long")]), "");
    for text in ["pcmk_host_check is 'guess', expected", "pcmk_off_timeout is 'long', expected a duration"] {
        assert!(world.has_logged(&format!("n1: Fence device 'a': {text}")), "{text}");
    }
}

#[test]
fn no_capable_peer_is_not_a_device_failure() {
    let mut world = with(&device("a", &[("pcmk_host_list", "n1")]), &levels(&["a"]));
    let asker = world.connect("n1", 1, true);
    let call = world.fence("n1", asker, "n3", "off");
    world.pass(1_000);
    assert_eq!(world.answer("n1", asker, call).unwrap().status, ExecStatus::NoFenceDevice);
}

/// Pacemaker's fencer reports a reboot with two devices in this form.
#[test]
fn the_delegate_defaults_to_the_sender() {
    let mut world = with("", "");
    let asker = world.connect("n1", 1, true);
    for (id, status) in [("op-1", ExecStatus::Done), ("op-2", ExecStatus::NoFenceDevice)] {
        let result = ActionResult { status, ..ActionResult::ok() };
        let state = if result.is_ok() { OpState::Done } else { OpState::Failed };
        let notice = FenceNotice {
            remote_op: id.into(),
            state,
            target: "n3".into(),
            action: "reboot".into(),
            delegate: None,
            origin: "n2".into(),
            client_id: Some("c".into()),
            client_name: Some("stonith_admin.7".into()),
            lasted_ms: Some(7_000),
            result,
        };
        let from = ClusterNode { id: 2, name: "n2".into() };
        world.feed("n1", Input::ClusterMessage { from, message: notice.to_broadcast(1, false) });
    }
    let notices = world.notices("n1", asker);
    let delegates = notices.iter().map(|notice| notice.delegate.as_deref());
    assert_eq!(delegates.collect::<Vec<_>>(), [Some("n2"), None]);
    // The operation was unknown to this fencer.
    assert_eq!(notices[0].lasted_ms, Some(7_000));
}

#[test]
fn a_hung_target_does_not_delay_its_fencing() {
    for topology in [String::new(), levels(&["a"])] {
        let mut world = World::new(3, configuration(&device("a", ALL), &topology)).start();
        world.machine("n3").is_hung = true;
        let asker = world.connect("n1", 1, true);
        let call = world.fence("n1", asker, "n3", "off");
        world.pass(3_000);
        assert_eq!(world.answer("n1", asker, call), off_by(OffEvidence::Device));
    }
}
