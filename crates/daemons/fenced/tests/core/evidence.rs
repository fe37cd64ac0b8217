// SPDX-License-Identifier: GPL-2.0-or-later
//! A timeout counts as fencing only with evidence that the target's watchdog must fire.

use crate::world::World;
use messages::fencer::{ActionResult, Command, Fence, RemoteReport, Request, SbdState, options};
use model::{ExitCode, OffEvidence};

const ARMED: SbdState = SbdState::Armed { timeout_s: 5 };

/// Three nodes and the remote node `r1` in maintenance mode. The resource `db` is active on this node.
fn world(active_on: &str) -> World {
    let configuration = "<configuration><crm_config><cluster_property_set id='o'>
        <nvpair id='w' name='stonith-watchdog-timeout' value='10s'/><nvpair id='m' name='maintenance-mode' value='true'/>
        </cluster_property_set></crm_config>
        <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3'/></nodes>
        <resources><primitive id='db' class='ocf' provider='p' type='t'/>
        <primitive id='r1' class='ocf' provider='pacemaker' type='remote'/></resources><constraints/></configuration>";
    let state = |(id, name): (&str, &str)| {
        let (rc, is_remote) = (if name == active_on { 0 } else { 7 }, id == name);
        format!(
            "<node_state id='{id}' uname='{name}' remote_node='{is_remote}' in_ccm='true' crmd='online' join='member'
             expected='member'><lrm id='{id}'><lrm_resources><lrm_resource id='db' class='ocf' provider='p' type='t'>
             <lrm_rsc_op id='db_last_0' operation='monitor' operation_key='db_monitor_0' call-id='3' rc-code='{rc}'
             op-status='0' interval='0' transition-magic='0:{rc};1:1:7:u' transition-key='1:1:7:u'/>
             </lrm_resource></lrm_resources></lrm></node_state>"
        )
    };
    let states: String = [("1", "n1"), ("2", "n2"), ("3", "n3"), ("r1", "r1")].map(state).concat();
    let mut world = World::new(3, xml::parse(configuration).unwrap()).with_sbd(ARMED);
    world.status = xml::parse(&format!("<status>{states}</status>")).unwrap();
    world.start()
}

/// Has this program on n1 request fencing, and returns the result.
fn fence_as(world: &mut World, program: &str, target: &str) -> ActionResult {
    let client = world.connect_as("n1", 1, "root", program);
    let call = world.fence("n1", client, target, "reboot");
    world.pass(20_000);
    world.answer("n1", client, call).unwrap()
}

fn fence(world: &mut World, target: &str) -> ActionResult {
    fence_as(world, "pacemaker-controld", target)
}

#[track_caller]
fn assert_refused(result: &ActionResult, why: &str) {
    assert!(!result.is_ok() && result.reason.as_ref().unwrap().contains(why), "{result:?}");
}

/// n1 and n2 lose their power and start again, without a status.
fn restart_the_others(world: &mut World) {
    ["n1", "n2"].into_iter().for_each(|name| world.kill(name));
    world.status = xml::Element::new("status");
    ["n1", "n2"].into_iter().for_each(|name| world.join(name));
}

fn report(world: &mut World, report: RemoteReport) {
    let controller = world.connect("n2", 9, true);
    assert!(
        world.ask("n2", controller, Request::RemoteWatchdog { node: "r1".into(), report }).result.is_ok()
    );
    world.pass(100);
}

#[test]
fn a_node_that_left_resources_active_is_not_fenced_by_waiting() {
    let mut world = world("n3");
    assert_eq!(world.stop("n3"), ExitCode::OK);
    assert_refused(&fence(&mut world, "n3"), "stopped cleanly");
    restart_the_others(&mut world);
    assert_refused(&fence(&mut world, "n3"), "stopped cleanly");
    world.join("n3");
    world.kill("n3");
    assert!(fence(&mut world, "n3").is_ok(), "it has armed again");
}

#[test]
fn a_start_that_never_joins_keeps_the_knowledge_of_active_resources() {
    let mut world = world("n3");
    world.stop("n3");
    restart_the_others(&mut world);
    world.machine("n3").sbd = Some(SbdState::Starting);
    world.join("n3");
    world.stop("n3");
    assert_refused(&fence(&mut world, "n3"), "stopped cleanly");
}

#[test]
fn a_node_that_is_dead_at_start_up_blocks_nothing() {
    let mut crashed = world("n3");
    crashed.kill("n3");
    restart_the_others(&mut crashed);
    assert!(fence(&mut crashed, "n3").is_ok());

    let mut stopped = world("n1");
    stopped.stop("n3");
    restart_the_others(&mut stopped);
    assert!(fence(&mut stopped, "n3").is_ok());
    assert_refused(&fence_as(&mut stopped, "stonith_admin", "n3"), "stopped cleanly");
}

#[test]
fn a_confirmation_settles_what_was_left_active() {
    let mut world = world("n3");
    world.stop("n3");
    let admin = world.connect("n2", 2, true);
    let off = Fence { target: "n3".into(), action: "off".into(), ..Fence::default() };
    world.call("n2", admin, Command::new(Request::Fence(off), 1, options::MANUAL_ACK, 20));
    world.pass(100);
    restart_the_others(&mut world);
    assert!(fence(&mut world, "n3").is_ok());
}

#[test]
fn a_withdrawal_without_witnesses_is_assumed() {
    let mut world = world("n3");
    for name in ["n1", "n2", "n3"] {
        assert_eq!(world.stop(name), ExitCode::OK);
    }
    restart_the_others(&mut world);
    assert_refused(&fence(&mut world, "n3"), "unmanaged resources");
}

#[test]
fn the_last_node_resets_itself_if_a_quorum_would_count_on_its_watchdog() {
    for (unwarned, code) in [(1, ExitCode::OK), (2, ExitCode::PANIC)] {
        let with_resource = world("n3").status;
        let mut world = world("none");
        for (index, name) in ["n1", "n2", "n3"].into_iter().enumerate() {
            if index == unwarned {
                world.status = with_resource.clone();
            }
            assert_eq!(world.stop(name), if name == "n3" { code } else { ExitCode::OK });
        }
    }
}

#[test]
fn a_warning_outlasts_a_restart_of_the_last_node() {
    let mut world = world("n3");
    ["n1", "n2", "n3"].into_iter().for_each(|name| _ = world.stop(name));
    world.join("n3");
    assert_eq!(world.stop("n3"), ExitCode::OK);
}

#[test]
fn a_remaining_witness_keeps_the_evidence() {
    let mut world = world("n3");
    world.stop("n1");
    world.kill("n3");
    world.join("n1");
    assert!(fence(&mut world, "n3").is_ok());
}

#[test]
fn a_node_that_cannot_withdraw_resets_itself() {
    for (active_on, code) in [("n3", ExitCode::PANIC), ("n1", ExitCode::OK)] {
        let mut world = world(active_on);
        world.set_cut("n3", true);
        assert_eq!(world.stop("n3"), code);
    }
}

#[test]
fn a_partition_without_quorum_cannot_count_on_the_others_watchdogs() {
    let mut world = world("n3");
    world.set_cut("n1", true);
    assert_refused(&fence(&mut world, "n3"), "quorum");
}

#[test]
fn evidence_that_is_withdrawn_during_the_wait_does_not_count() {
    let mut world = world("r1");
    report(&mut world, RemoteReport::State(ARMED));
    assert_refused(&fence_as(&mut world, "stonith_admin", "r1"), "only when it is cut off");
    let client = world.connect_as("n1", 1, "root", "pacemaker-controld");
    let call = world.fence("n1", client, "r1", "reboot");
    world.pass(5_000);
    report(&mut world, RemoteReport::State(SbdState::Stopped));
    world.pass(6_000);
    assert_refused(&world.answer("n1", client, call).unwrap(), "stopped cleanly");
}

#[test]
fn a_target_that_returns_without_a_reset_is_asked_to_self_fence() {
    for was_reset in [false, true] {
        let mut world = world("n3");
        world.pass(60_000);
        world.set_cut("n3", true);
        let client = world.connect("n1", 1, true);
        world.fence("n1", client, "n3", "reboot");
        world.pass(4_000);
        if was_reset {
            world.kill("n3");
            world.join("n3");
        }
        world.set_cut("n3", false);
        assert_eq!(world.ends == [("n3".to_owned(), ExitCode::PANIC)], !was_reset);
    }
}

#[test]
fn an_sbd_that_would_not_fire_is_no_evidence() {
    for (state, why) in [(SbdState::UsesDisks, "disks"), (SbdState::NoWatchdog, "no watchdog device")] {
        let mut world = world("n3");
        world.machine("n3").sbd = Some(state);
        world.pass(2_000);
        assert_refused(&fence(&mut world, "n3"), why);
        world.kill("n3");
        assert_refused(&fence(&mut world, "n3"), why);
    }
}

#[test]
fn a_node_that_goes_back_to_pacemaker_is_trusted_as_by_pacemaker() {
    let mut world = world("n3");
    world.stop("n3");
    world.machine("n3").is_legacy = true;
    world.join("n3");
    world.pass(11_000);
    world.kill("n3");
    assert!(fence(&mut world, "n3").is_ok());
}

/// Has n3's controller ask for its admission. Returns the result after this time.
fn admission_after(world: &mut World, ring: u64, ms: u64) -> impl Fn(&World) -> Option<bool> + use<> {
    let client = world.connect("n3", 7, true);
    assert!(world.call("n3", client, Command::new(Request::Admit { ring }, 7, 0, 0)).is_none());
    world.pass(ms);
    move |world| world.answer("n3", client, 7).map(|result| result.is_ok())
}

/// n3 has stopped with nothing active, and is back with an SBD that does not guard it yet.
fn rejoined() -> World {
    let mut world = world("n1");
    world.stop("n3");
    world.machine("n3").sbd = Some(SbdState::Starting);
    world.join("n3");
    world
}

#[test]
fn a_node_is_admitted_when_its_peers_know_that_it_is_armed() {
    let mut world = rejoined();
    let answer = admission_after(&mut world, 0, 5000);
    assert_eq!(answer(&world), None);
    world.machine("n3").sbd = Some(ARMED);
    world.pass(30);
    assert_eq!(answer(&world), Some(true));
    world.kill("n3");
    assert_eq!(fence(&mut world, "n3").evidence, Some(OffEvidence::WatchdogWaited));
}

#[test]
fn a_migration_waits_until_its_target_is_armed_in_this_life() {
    let mut crashed = world("n1");
    crashed.kill("n3");
    crashed.machine("n3").sbd = Some(SbdState::Starting);
    crashed.join("n3");
    for mut world in [rejoined(), crashed] {
        let client = world.connect("n1", 7, true);
        let request = Command::new(Request::AwaitAdmission { node: "n3".into() }, 7, 0, 0);
        assert!(world.call("n1", client, request).is_none());
        world.pass(5000);
        assert!(world.answer("n1", client, 7).is_none());
        world.machine("n3").sbd = Some(ARMED);
        world.pass(1100);
        assert!(world.answer("n1", client, 7).unwrap().is_ok());
    }
}

#[test]
fn a_node_that_is_lost_before_its_admission_blocks_nothing() {
    let mut world = rejoined();
    assert_eq!(admission_after(&mut world, 0, 5000)(&world), None);
    world.kill("n3");
    assert_eq!(fence(&mut world, "n3").evidence, Some(OffEvidence::StoppedIdle));
}

#[test]
fn a_node_whose_sbd_never_arms_is_admitted_as_unguarded() {
    let mut world = rejoined();
    assert_eq!(admission_after(&mut world, 0, 10_100)(&world), Some(true));
    world.kill("n3");
    assert_refused(&fence(&mut world, "n3"), "has not seen it online");
}

#[test]
fn no_node_is_admitted_in_another_ring() {
    let mut world = world("n1");
    assert_eq!(admission_after(&mut world, 4, 10_100)(&world), Some(false));
}

#[test]
fn a_remote_node_needs_evidence_or_no_resources() {
    for (state, active_on, counts) in [
        (ARMED, "r1", true),
        (SbdState::Unannounced, "r1", true),
        (SbdState::Absent, "r1", false),
        (SbdState::Absent, "n1", true),
        (SbdState::Stopped, "r1", false),
        (SbdState::Stopped, "n1", true),
    ] {
        let mut world = world(active_on);
        report(&mut world, RemoteReport::State(state));
        report(&mut world, RemoteReport::Lost);
        restart_the_others(&mut world);
        assert_eq!(fence(&mut world, "r1").is_ok(), counts, "{state}, active on {active_on}");
    }
}

#[test]
fn only_privileged_clients_report_watchdogs() {
    let mut world = world("r1");
    let guest = world.connect("n1", 1, false);
    let claim = Request::RemoteWatchdog { node: "r1".into(), report: RemoteReport::State(ARMED) };
    assert_eq!(world.ask("n1", guest, claim).result.exit, ExitCode::INSUFFICIENT_PRIV);
}

/// A quorum device with the algorithm `lms`, or lowered expected votes, give n1 quorum. Only n2 knows of the withdrawal.
#[test]
fn a_quorum_of_less_than_half_the_votes_does_not_count_on_a_node_that_it_has_not_seen() {
    let mut world = world("n3");
    world.kill("n1");
    assert_eq!(world.stop("n3"), ExitCode::OK);
    world.kill("n2");
    world.join("n1");
    assert_refused(&fence(&mut world, "n3"), "less than half of the votes");
    world.join("n2");
    assert_refused(&fence(&mut world, "n3"), "stopped cleanly");
}

#[test]
fn the_last_node_standing_counts_on_the_nodes_that_it_has_lost() {
    let mut world = world("n3");
    ["n2", "n3"].into_iter().for_each(|name| world.kill(name));
    assert!(fence(&mut world, "n3").is_ok());
}
