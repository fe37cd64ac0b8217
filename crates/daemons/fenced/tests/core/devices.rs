// SPDX-License-Identifier: GPL-2.0-or-later
//! Device registration, host checks and queries.

use crate::world::{World, all_and, configuration, device, failed, off_by};
use messages::core::{ClientId, ClusterNode, Input};
use messages::fencer::{
    ActionResult, Command, Device, OpState, QueryReply, Request, SupportFlags, Topic, options,
};
use model::{ExecStatus, ExitCode, OffEvidence};

const ALL: &[(&str, &str)] = &[("pcmk_host_list", "n1 n2")];

fn devices(world: &mut World, name: &str, client: ClientId, target: Option<&str>) -> Vec<String> {
    let request = Request::Query { target: target.map(str::to_owned), action: Some("off".into()) };
    let command = Command::new(request, 900, options::SYNC, 20);
    world.pass(0);
    let answer = world.call(name, client, command).unwrap();
    QueryReply::from_xml(&answer).unwrap().devices.into_iter().map(|device| device.id).collect()
}

fn registered(id: &str) -> Request {
    let parameters = [("pcmk_host_list".to_owned(), "n1 n2".to_owned())];
    let (namespace, provides) = (None, None);
    Request::RegisterDevice(Device {
        id: id.into(),
        agent: format!("fence_{id}"),
        namespace,
        provides,
        parameters: parameters.into(),
    })
}

#[test]
fn devices_follow_the_cib() {
    let mut world = World::new(2, configuration(&(device("a", ALL) + &device("b", ALL)), "")).start();
    let client = world.connect("n1", 1, true);
    assert_eq!(devices(&mut world, "n1", client, None), ["a", "b"]);
    assert_eq!(devices(&mut world, "n1", client, Some("n2")), ["a", "b"]);
    assert!(devices(&mut world, "n1", client, Some("n9")).is_empty());
    let ban = "<constraints><rsc_location id='l' rsc='b' node='n1' score='-INFINITY'/></constraints>";
    world.change_cib(configuration(&(device("b", ALL) + &device("c", ALL)), ban));
    assert_eq!(devices(&mut world, "n1", client, None), ["c"]);
    let other = world.connect("n2", 2, true);
    assert_eq!(devices(&mut world, "n2", other, None), ["b", "c"]);
}

/// With another address or plug, another machine would lose its power.
#[test]
fn agents_are_told_what_counts_on_their_node_at_that_time() {
    let set = |id: &str, rule: &str, plug: u32| {
        format!(
            "<instance_attributes id='{id}' score='{plug}'>{rule}<nvpair id='{id}-v' name='outlet' value='{plug}'/>\
             </instance_attributes>"
        )
    };
    let on_n2 = "<rule id='r'><expression id='e' attribute='#uname' operation='eq' value='n2'/></rule>";
    let later = "<rule id='s'><date_expression id='d' operation='gt' start='1970-01-02 03:50:00Z'/></rule>";
    let sets = set("low", "", 1) + &set("high", "", 2) + &set("there", on_n2, 3) + &set("then", later, 4);
    let device = format!("<primitive id='a' class='stonith' type='fence_a'>{sets}</primitive>");
    let mut world = World::new(2, configuration(&device, "")).start();
    let (one, two) = (world.connect("n1", 1, true), world.connect("n2", 2, true));
    let mut outlets = || {
        for (name, client) in [("n1", one), ("n2", two)] {
            let status =
                Request::Execute { device: "a".into(), action: "status".into(), target: Some("n9".into()) };
            world.call(name, client, Command::new(status, 77, 0, 20));
        }
        world.pass(1_000);
        let runs = world.runs.drain(..).map(|(_, _, run)| run.parameters["outlet"].clone());
        let outlets = runs.collect::<Vec<_>>().join(" ");
        world.pass(3_600_000);
        outlets
    };
    assert_eq!(outlets(), "2 3");
    assert_eq!(outlets(), "4 4");
}

#[test]
fn clients_may_register_devices_if_they_are_privileged() {
    let mut world = World::new(2, configuration("", "")).start();
    let (root, stranger) = (world.connect("n1", 1, true), world.connect("n1", 2, false));
    let refused = world.ask("n1", stranger, registered("x")).result;
    assert_eq!((refused.exit, refused.status), (ExitCode::INSUFFICIENT_PRIV, ExecStatus::Invalid));
    assert!(devices(&mut world, "n1", root, None).is_empty());
    let subscribe = Request::Subscribe { topic: Topic::DeviceRegistered, activate: true };
    world.call("n1", stranger, Command::new(subscribe, 0, options::SYNC, 0));
    assert!(world.ask("n1", root, registered("x")).result.is_ok());
    assert_eq!(devices(&mut world, "n1", root, None), ["x"]);
    assert!(!world.nodes["n1"].told.is_empty(), "those who want to know are told");
    let refused = world.ask("n1", stranger, Request::RemoveDevice { id: "x".into() }).result;
    assert_eq!(refused.exit, ExitCode::INSUFFICIENT_PRIV);
    assert!(world.ask("n1", root, Request::RemoveDevice { id: "x".into() }).result.is_ok());
    assert!(devices(&mut world, "n1", root, None).is_empty());
}

#[test]
fn a_device_that_the_cib_has_too_stays_when_the_executor_stops_it() {
    let mut world = World::new(1, configuration(&device("a", ALL), "")).start();
    let client = world.connect("n1", 1, true);
    let monitor = || Request::Execute { device: "a".into(), action: "monitor".into(), target: None };
    let refused = world.ask("n1", client, monitor()).result;
    assert_eq!(
        (refused.status, refused.reason.as_deref()),
        (ExecStatus::NoFenceDevice, Some("'a' not active"))
    );
    world.ask("n1", client, registered("a"));
    let command = Command::new(monitor(), 55, 0, 20);
    world.call("n1", client, command);
    world.pass(1_000);
    assert_eq!(world.answer("n1", client, 55), Some(ActionResult::ok()));
    world.ask("n1", client, Request::RemoveDevice { id: "a".into() });
    assert_eq!(devices(&mut world, "n1", client, None), ["a"]);
    let missing = Request::Execute { device: "z".into(), action: "monitor".into(), target: None };
    assert_eq!(world.ask("n1", client, missing).result.reason.as_deref(), Some("'z' not found"));
}

#[test]
fn a_monitor_may_take_as_long_as_its_device_says() {
    let slow = device("a", &[("pcmk_host_list", "n2"), ("pcmk_monitor_timeout", "120s")]);
    let mut world = World::new(1, configuration(&slow, "")).start();
    let client = world.connect("n1", 1, true);
    let parameters = [("pcmk_host_list", "n2"), ("pcmk_monitor_timeout", "120s")]
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    let started = Device {
        id: "a".into(),
        agent: "fence_a".into(),
        parameters: parameters.into(),
        ..Device::default()
    };
    world.ask("n1", client, Request::RegisterDevice(started));
    let monitor = Request::Execute { device: "a".into(), action: "monitor".into(), target: None };
    world.call("n1", client, Command::new(monitor, 55, 0, 20));
    assert_eq!(world.runs[0].2.timeout_s, 120);
}

#[test]
fn a_query_waits_for_agents_that_have_not_described_themselves() {
    let mut world = World::new(2, configuration(&device("a", ALL), ""));
    world.describe_ms = 3_000;
    let mut world = world.start();
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    let call = world.fence("n1", client, "n2", "reboot");
    world.pass(2_900);
    assert!(world.agent_actions().is_empty());
    world.pass(1_100);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::Device));
}

#[test]
fn an_agent_that_cannot_describe_itself_is_told_and_used_all_the_same() {
    let mut world = World::new(2, configuration(&device("a", ALL), ""));
    world.capabilities = Err("/usr/sbin/fence_a: No such file or directory".into());
    let mut world = world.start();
    let reason = "/usr/sbin/fence_a: No such file or directory";
    assert!(world.has_logged(&format!("Could not retrieve metadata for fencing agent fence_a: {reason}")));
    let missing = ActionResult::not_done(ExecStatus::NotInstalled, reason);
    let result = missing.clone();
    world.agents = Box::new(move |_, _| (10, result.clone()));
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    let call = world.fence("n1", client, "n2", "reboot");
    world.pass(30_000);
    assert_eq!(world.answer("n1", client, call), Some(missing));
    assert_eq!(world.agent_actions()[0], "n1 off n2 fence_a", "nothing says that it can reboot");
}

#[test]
fn devices_that_list_their_targets_are_asked_and_believed_for_a_minute() {
    let mut world = World::new(2, configuration(&device("a", &[]), ""));
    world.capabilities = Ok(all_and(SupportFlags::LIST));
    let mut world = world.start();
    world.agents = Box::new(|_, run| match run.action.as_str() {
        "list" => (100, ActionResult { output: Some("n1,\nn2,on\n".into()), ..ActionResult::ok() }),
        _ => (100, ActionResult::ok()),
    });
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    let call = world.fence("n1", client, "n2", "off");
    world.pass(1_000);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::Device));
    world.fence("n1", client, "n2", "reboot");
    world.pass(1_000);
    assert_eq!(world.agent_actions(), ["n1 list - fence_a", "n1 off n2 fence_a", "n1 reboot n2 fence_a"]);
    let call = world.fence("n1", client, "n9", "off");
    world.pass(1_000);
    assert_eq!(world.answer("n1", client, call).unwrap().status, ExecStatus::NoFenceDevice);
}

/// A whole rack loses power, and the device uses a dynamic list.
#[test]
fn one_list_is_enough_for_all_who_wait_for_it() {
    let mut world = World::new(3, configuration(&device("a", &[]), ""));
    world.capabilities = Ok(all_and(SupportFlags::LIST));
    let mut world = world.start();
    world.agents = Box::new(|_, run| match run.action.as_str() {
        "list" => (4_000, ActionResult { output: Some("n1 n2 n3".into()), ..ActionResult::ok() }),
        _ => (100, ActionResult::ok()),
    });
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    world.kill("n3");
    let calls = ["n2", "n3"].map(|node| world.fence("n1", client, node, "off"));
    world.pass(5_000);
    assert_eq!(
        calls.map(|call| world.answer("n1", client, call)),
        [off_by(OffEvidence::Device), off_by(OffEvidence::Device)]
    );
    assert_eq!(world.agent_actions(), ["n1 list - fence_a", "n1 off n2 fence_a", "n1 off n3 fence_a"]);
}

/// An agent may advertise an action that its device does not support.
#[test]
fn devices_that_cannot_list_after_all_are_asked_for_a_status() {
    let mut world = World::new(2, configuration(&device("a", &[]), ""));
    world.capabilities = Ok(all_and(SupportFlags::LIST));
    let mut world = world.start();
    world.agents = Box::new(|_, run| match run.action.as_str() {
        "list" => (100, failed("not by this firmware")),
        _ => (100, ActionResult::ok()),
    });
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    for _ in 0..2 {
        let call = world.fence("n1", client, "n2", "off");
        world.pass(5_000);
        assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::Device));
        world.change_cib(configuration(&device("a", &[]), ""));
    }
    let lists = world.agent_actions().iter().filter(|agent_action| agent_action.contains("list")).count();
    assert_eq!(lists, 2, "two tries, and never again");
}

#[test]
fn devices_that_know_a_status_are_asked_for_it() {
    let mut world = World::new(2, configuration(&device("a", &[]), "")).start();
    world.agents = Box::new(|_, run| match (run.action.as_str(), run.target.as_deref()) {
        ("status", Some("n2")) => (100, ActionResult { exit: ExitCode::new(2), ..ActionResult::ok() }),
        ("status", _) => (100, failed("unknown plug")),
        _ => (100, ActionResult::ok()),
    });
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    let call = world.fence("n1", client, "n2", "off");
    world.pass(1_000);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::Device));
    let call = world.fence("n1", client, "n9", "off");
    world.pass(10_000);
    assert_eq!(world.answer("n1", client, call).unwrap().status, ExecStatus::NoFenceDevice);
}

/// A rehearsal tests a device on any node without fencing.
#[test]
fn a_device_can_be_tried_on_every_node() {
    let mut world = World::new(3, configuration(&device("a", &[("pcmk_host_map", "n3:7")]), "")).start();
    world.agents = Box::new(|node, run| match (node, run.action.as_str(), run.alias.as_deref()) {
        ("n2", "status", Some("7")) => (300, ActionResult::ok()),
        _ => (300, failed("wrong password")),
    });
    let client = world.connect("n1", 1, true);
    let mut ask = |host: &str, device: &str, action: &str| {
        let request = Request::Rehearse {
            host: host.into(),
            device: device.into(),
            action: action.into(),
            target: "n3".into(),
        };
        let call_id = 70 + i32::try_from(world.now.instant.elapsed().as_millis()).unwrap();
        assert!(world.call("n1", client, Command::new(request, call_id, 0, 5)).is_none());
        world.pass(20_000);
        world.answer("n1", client, call_id).unwrap()
    };
    assert!(ask("n2", "a", "status").is_ok());
    assert_eq!(ask("n1", "a", "status").reason.as_deref(), Some("wrong password"));
    assert_eq!(ask("n2", "b", "status").status, ExecStatus::NoFenceDevice);
    assert_eq!(ask("n9", "a", "status").reason.as_deref(), Some("There is no fencer on n9"));
    assert!(ask("n2", "a", "reboot").reason.unwrap().contains("cannot be rehearsed"));
    assert!(world.history("n1", client).is_empty());
}

#[test]
fn history_is_shared_with_who_joins_and_can_be_erased() {
    let mut world = World::new(3, configuration(&device("a", &[("pcmk_host_check", "none")]), "")).start();
    world.kill("n3");
    let client = world.connect("n1", 1, true);
    world.fence("n1", client, "n3", "reboot");
    world.pass(2_000);
    world.join("n3");
    let newcomer = world.connect("n3", 3, true);
    let history = world.history("n3", newcomer);
    assert_eq!((history.len(), history[0].state, history[0].target.as_str()), (1, OpState::Done, "n3"));
    let erase = Command::new(
        Request::History { target: None, known: None },
        44,
        options::SYNC | options::CLEANUP,
        20,
    );
    assert!(world.call("n3", newcomer, erase).is_some());
    world.pass(0);
    assert!(world.history("n1", client).is_empty() && world.history("n3", newcomer).is_empty());
}

/// A peer that loses the owner marks the operation as failed. The owner's state wins.
#[test]
fn a_fencing_goes_on_though_others_have_missed_who_asked() {
    let mut world = World::new(3, configuration(&device("a", &[("pcmk_host_check", "none")]), "")).start();
    world.agents = Box::new(|_, _| (10_000, ActionResult::ok()));
    let client = world.connect("n1", 1, true);
    world.kill("n3");
    let call = world.fence("n1", client, "n3", "off");
    world.pass(2_000);
    world.overlook("n2", "n1");
    assert!(world.history("n1", client)[0].state.is_pending());
    world.pass(10_000);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::Device));
    assert_eq!(world.history("n1", client)[0].state, OpState::Done);
}

#[test]
fn invalid_requests_are_answered() {
    let mut world = World::new(1, configuration("", "")).start();
    let client = world.connect("n1", 1, true);
    for text in
        ["<x/>", "<x t='stonith-ng' st_op='st_fence'/>", "<x t='stonith-ng' st_op='tea' st_callid='3'/>"]
    {
        let message = xml::parse(text).unwrap();
        world.feed(
            "n1",
            Input::ClientMessage { client, request: 7, wants_response: true, message: message.clone() },
        );
        let from = ClusterNode { id: 1, name: "n1".into() };
        world.feed("n1", Input::ClusterMessage { from, message });
    }
    let text =
        "<x t='stonith-ng' st_op='st_level_add' st_callid='4'><fencing-level index='999' target='n1'/></x>";
    let message = xml::parse(text).unwrap();
    world.feed("n1", Input::ClientMessage { client, request: 8, wants_response: true, message });
    assert_eq!(world.response(8).unwrap().attr("rc-code"), Some("2"), "an invalid parameter");
    let dance = messages::fencer::Fence { target: "n1".into(), action: "dance".into(), ..Default::default() };
    let refused = world.ask("n1", client, Request::Fence(dance)).result;
    assert_eq!(
        refused.reason.as_deref(),
        Some("Invalid fencing action 'dance' (expected off, reboot or on)")
    );
}

#[test]
fn nothing_is_fenced_before_the_cluster_is_joined() {
    let mut world = World::new(1, configuration("", ""));
    let client = world.connect("n1", 1, true);
    let fence = messages::fencer::Fence { target: "n2".into(), action: "off".into(), ..Default::default() };
    let refused = world.ask("n1", client, Request::Fence(fence)).result;
    assert_eq!(refused.status, ExecStatus::NotConnected);
}
