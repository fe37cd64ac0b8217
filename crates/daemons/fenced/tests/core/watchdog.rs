// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes that are fenced by their own watchdogs: they are told, if they can be, and waited for.

use crate::world::{World, device, failed, off_by};
use messages::fencer::{ActionResult, Device, Request, SbdState};
use model::{ExecStatus, ExitCode, OffEvidence};
use xml::Element;

pub fn configuration(timeout: &str, resources: &str, topology: &str) -> Element {
    let text = format!(
        "<configuration><crm_config><cluster_property_set id='o'><nvpair id='w' name='stonith-watchdog-timeout' \
         value='{timeout}'/></cluster_property_set></crm_config><resources>{resources}</resources>{topology}</configuration>"
    );
    xml::parse(&text).unwrap()
}

/// Three nodes whose watchdogs wait five seconds.
fn world(cib: Element) -> World {
    World::new(3, cib).with_sbd(SbdState::Armed { timeout_s: 5 }).start()
}

#[test]
fn who_is_gone_is_waited_for() {
    let mut world = world(configuration("10s", "", ""));
    let client = world.connect("n1", 1, true);
    world.kill("n3");
    let call = world.fence("n1", client, "n3", "reboot");
    world.pass(9_900);
    assert_eq!(world.answer("n1", client, call), None, "it may still write");
    world.pass(200);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::WatchdogWaited));
    assert!(world.has_logged("Waiting 10s for n3 to self-fence (reboot)"));
    let other = world.connect("n2", 2, true);
    assert_eq!(world.history("n2", other)[0].delegate.as_deref(), Some("n3"));
}

#[test]
fn who_is_there_is_told_and_waited_for() {
    let mut world = world(configuration("10s", "", ""));
    let client = world.connect("n1", 1, true);
    let call = world.fence("n1", client, "n3", "off");
    world.pass(100);
    assert_eq!(world.ends, [("n3".to_owned(), ExitCode::PANIC)], "{:?}", world.log);
    world.kill("n3");
    world.pass(9_000);
    assert_eq!(world.answer("n1", client, call), None);
    world.pass(1_000);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::WatchdogWaited));
    assert!(world.runs.is_empty(), "there is no agent for this");
}

#[test]
fn devices_come_first_and_the_watchdog_when_they_fail() {
    let mut world = world(configuration("10s", &device("ipmi", &[("pcmk_host_check", "none")]), ""));
    let client = world.connect("n1", 1, true);
    let call = world.fence("n1", client, "n3", "reboot");
    world.pass(1_500);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::Device));
    assert!(world.ends.is_empty());
    world.kill("n3");
    world.agents = Box::new(|_, _| (100, failed("no power there, either")));
    let call = world.fence("n1", client, "n3", "off");
    world.pass(5_000);
    assert_eq!(world.answer("n1", client, call), None);
    world.pass(15_000);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::WatchdogWaited));
}

#[test]
fn levels_name_it_among_others() {
    let topology = "<fencing-topology><fencing-level id='l1' index='1' target='n3' devices='ipmi'/>
                    <fencing-level id='l2' index='2' target='n3' devices='watchdog'/></fencing-topology>";
    let ipmi = device("ipmi", &[("pcmk_host_check", "none")]);
    let mut world = world(configuration("10s", &ipmi, topology));
    world.agents = Box::new(|_, _| (100, failed("broken")));
    let client = world.connect("n1", 1, true);
    world.kill("n3");
    let call = world.fence("n1", client, "n3", "reboot");
    world.pass(20_000);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::WatchdogWaited));
    // Where levels do not name it, it is not for the target.
    world.kill("n2");
    world.change_cib(configuration("10s", &ipmi, &topology.replace("n3", "n2").replace("watchdog", "ipmi")));
    let call = world.fence("n1", client, "n2", "reboot");
    world.pass(60_000);
    assert!(!world.answer("n1", client, call).unwrap().is_ok());
}

#[test]
fn a_device_says_which_nodes_have_one() {
    let watchdog = "<primitive id='watchdog' class='stonith' type='fence_watchdog'><instance_attributes id='i'>\
                    <nvpair id='h' name='pcmk_host_list' value='n1 n2'/></instance_attributes></primitive>";
    let mut world = world(configuration("10s", watchdog, ""));
    let client = world.connect("n3", 1, true);
    let registered = Device {
        id: "watchdog".into(),
        agent: "fence_watchdog".into(),
        parameters: [("pcmk_host_list".to_owned(), "n1 n2".to_owned())].into(),
        ..Device::default()
    };
    assert!(world.ask("n3", client, Request::RegisterDevice(registered.clone())).result.is_ok());
    let list = Request::Execute { device: "watchdog".into(), action: "list".into(), target: None };
    assert_eq!(world.ask("n3", client, list).result.output.as_deref(), Some("n1\nn2\n"));
    world.kill("n2");
    let call = world.fence("n3", client, "n2", "off");
    world.pass(10_100);
    assert!(world.answer("n3", client, call).unwrap().is_ok());
    let client = world.connect("n1", 2, true);
    world.kill("n3");
    let call = world.fence("n1", client, "n3", "off");
    world.pass(30_000);
    assert_eq!(world.answer("n1", client, call).unwrap().status, ExecStatus::NoFenceDevice);

    world.change_cib(configuration("0", "", ""));
    let refused = world.ask("n1", client, Request::RegisterDevice(registered)).result;
    let reason = "Ignoring watchdog fence device 'watchdog': fencing-watchdog-timeout is not set";
    assert_eq!(refused.reason.as_deref(), Some(reason));
}

#[test]
fn nodes_whose_watchdog_would_not_do_leave_the_cluster() {
    let world = World::new(1, configuration("10s", "", "")).start();
    assert_eq!(world.ends, [("n1".to_owned(), ExitCode::FATAL)]);
    assert!(world.has_logged("fencing-watchdog-timeout is 10s, but SBD is not active"));
    let short = self::world(configuration("3s", "", ""));
    assert!(short.ends.len() == 3 && short.has_logged("the watchdog waits 5s"));
    // Twice the watchdog's own time.
    let mut own = self::world(configuration("-1", "", ""));
    let client = own.connect("n1", 1, true);
    own.kill("n2");
    let call = own.fence("n1", client, "n2", "off");
    own.pass(9_900);
    assert_eq!(own.answer("n1", client, call), None);
    own.pass(200);
    assert!(own.answer("n1", client, call).unwrap().is_ok());
}

#[test]
fn an_automatic_wait_also_works_with_the_default_of_sbd() {
    let mut world = World::new(3, configuration("-1", "", ""));
    world.machine("n1").lacks_sbd_variable = true;
    let mut world = world.with_sbd(SbdState::Armed { timeout_s: 5 }).start();
    let client = world.connect("n1", 1, true);
    world.kill("n2");
    let call = world.fence("n1", client, "n2", "off");
    world.pass(9_900);
    assert_eq!(world.answer("n1", client, call), None);
    world.pass(200);
    assert!(world.answer("n1", client, call).unwrap().is_ok());
}

/// A BMC without power does not answer, so its agent runs into the timeout.
#[test]
fn the_watchdog_level_follows_a_device_that_has_lost_power_with_its_node() {
    let topology = "<fencing-topology><fencing-level id='l1' index='1' target='n3' devices='ipmi'/>
                    <fencing-level id='l2' index='2' target='n3' devices='watchdog'/></fencing-topology>";
    let devices = device("ipmi", &[("pcmk_host_list", "n3")]) + &device("watchdog", &[]);
    let mut world = world(configuration("20s", &devices, topology));
    world.agents = Box::new(|_, run| {
        (u64::from(run.timeout_s) * 1000, ActionResult::not_done(ExecStatus::Timeout, "no answer"))
    });
    let client = world.connect("n1", 1, true);
    world.kill("n3");
    let call = world.fence("n1", client, "n3", "reboot");
    world.pass(39_900);
    assert_eq!(world.answer("n1", client, call), None);
    world.pass(200);
    assert_eq!(world.answer("n1", client, call), off_by(OffEvidence::WatchdogWaited));
}
