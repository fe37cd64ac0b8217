// SPDX-License-Identifier: GPL-2.0-or-later
//! Operations reach a resource as it runs, whatever is requested after an edit (rule T16).

use crate::world::{World, op};
use messages::execd::{Agent, OpResult, Parameters, Request};
use model::{ExecStatus, OcfCode};

const OK: OcfCode = OcfCode::OK;
const STOPPED: OcfCode = OcfCode::NOT_RUNNING;
const FAILED: OcfCode = OcfCode::UNKNOWN_ERROR;
const INVALID: OcfCode = OcfCode::NOT_CONFIGURED;

/// Requests an operation that is written as `[ID: ]ACTION CLASS:TYPE NAME=VALUE...`, where `watch` is a recurring monitor. Asserts which
/// calls follow, gives them their exit codes, and returns the one result.
#[track_caller]
fn run(world: &mut World, request: &str, calls: &[(&str, OcfCode)]) -> OpResult {
    send(world, request);
    for (expected, rc) in calls {
        assert_eq!((world.runs.len(), world.results().len()), (1, 0), "before {expected}");
        let call = world.end(*rc, ExecStatus::Done);
        let own = call.parameters.iter().filter(|(name, _)| !model::is_meta(name));
        let own: String = own.map(|(name, value)| format!(" {name}={value}")).collect();
        assert_eq!(format!("{} {}:{}{own}", call.action, call.agent.class, call.agent.kind), *expected);
        let is_internal = |name: &String| name.contains("systole") && name != model::unit::SETTLE_PARAMETER;
        assert!(!call.parameters.keys().any(is_internal), "{call:?}");
    }
    assert_eq!(world.runs, []);
    let [result] = world.results().try_into().unwrap();
    result
}

fn send(world: &mut World, request: &str) {
    let (id, request) = request.split_once(": ").unwrap_or(("web", request));
    let mut words = request.split(' ');
    let (action, (class, kind)) = (words.next().unwrap(), words.next().unwrap().split_once(':').unwrap());
    let agent = Agent { class: class.into(), provider: None, kind: kind.into() };
    world.ask(Request::RegisterResource { resource: id.into(), agent });
    let mut exec = if action == "watch" { op(id, "monitor", 10_000) } else { op(id, action, 0) };
    let pairs = words.map(|word| word.split_once('=').unwrap());
    exec.parameters = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    world.results();
    world.ask(Request::Exec(exec));
}

fn running(definition: &str) -> World {
    let (mut world, start) = (World::new(), format!("start {definition}"));
    run(&mut world, &start, &[(&start, OK)]);
    world
}

fn refresh(world: &mut World) {
    world.ask(Request::UnregisterResource { resource: "web".into() });
}

fn agent_of(result: &OpResult) -> Option<String> {
    Agent::named_in(&result.parameters).map(|agent| format!("{}:{}", agent.class, agent.kind))
}

#[test]
fn a_stop_goes_to_what_was_started() {
    for edited in ["ocf:A ip=2", "ocf:B ip=1", "systemd:shop", "ocf:A", "ocf:A ip=1 nic=x", "stonith:fence_x"]
    {
        for interlude in [|_: &mut World| (), refresh, World::restart] {
            let mut world = running("ocf:A ip=1");
            interlude(&mut world);
            let result = run(&mut world, &format!("stop {edited}"), &[("stop ocf:A ip=1", OK)]);
            assert_eq!(result.rc, OK);
            assert!(world.kept["web"].is_empty());
        }
    }
}

#[test]
fn a_start_is_on_record_while_its_agent_runs() {
    let mut world = World::new();
    send(&mut world, "start ocf:A ip=1");
    world.restart();
    run(&mut world, "stop ocf:A ip=2", &[("stop ocf:A ip=1", OK)]);
}

#[test]
fn a_stop_keeps_its_own_meta_attributes() {
    let mut world = running("ocf:A crm_feature_set=1 ip=1");
    send(&mut world, "stop ocf:A crm_feature_set=2 ip=2 CRM_meta_timeout=5");
    let expected = [("CRM_meta_timeout", "5"), ("crm_feature_set", "2"), ("ip", "1")];
    let expected = Parameters::from(expected.map(|(name, value)| (name.to_owned(), value.to_owned())));
    assert_eq!(world.runs[0].1.parameters, expected);
}

#[test]
fn only_a_successful_reload_changes_the_parameters() {
    for (rc, stop) in [(OK, "stop ocf:A level=2"), (FAILED, "stop ocf:A level=1")] {
        let mut world = running("ocf:A level=1");
        run(&mut world, "reload-agent ocf:A level=2", &[("reload-agent ocf:A level=2", rc)]);
        run(&mut world, "stop ocf:A level=3", &[(stop, OK)]);
    }
}

#[test]
fn a_probe_learns_what_was_started_by_hand() {
    let mut world = World::new();
    run(&mut world, "monitor ocf:A ip=1", &[("monitor ocf:A ip=1", OK)]);
    run(&mut world, "stop ocf:A ip=2", &[("stop ocf:A ip=1", OK)]);
}

#[test]
fn a_probe_reports_the_old_instance_if_the_new_definition_misses_it() {
    for rc in [STOPPED, FAILED, OcfCode::NOT_INSTALLED] {
        let mut world = running("ocf:A ip=1");
        world.restart();
        let result =
            run(&mut world, "monitor ocf:B ip=2", &[("monitor ocf:A ip=1", OK), ("monitor ocf:B ip=2", rc)]);
        assert_eq!((result.rc, &*result.parameters["ip"]), (OK, "1"));
        assert_eq!(agent_of(&result).as_deref(), Some("ocf:A"));
        run(&mut world, "stop ocf:B ip=2", &[("stop ocf:A ip=1", OK)]);
    }
}

#[test]
fn a_probe_of_a_fence_device_reports_the_service_that_it_replaces() {
    let mut world = running("ocf:A");
    assert_eq!(run(&mut world, "monitor stonith:fence_x", &[("monitor ocf:A", OK)]).rc, OK);
    assert_eq!(run(&mut world, "monitor stonith:fence_x", &[("monitor ocf:A", STOPPED)]).rc, STOPPED);
}

#[test]
fn a_failed_probe_of_the_old_instance_is_not_taken_for_its_absence() {
    let mut world = running("ocf:A ip=1");
    let calls = [("monitor ocf:A ip=1", FAILED), ("monitor ocf:A ip=2", STOPPED)];
    assert_eq!(run(&mut world, "monitor ocf:A ip=2", &calls).rc, FAILED);
    run(&mut world, "stop ocf:A ip=2", &[("stop ocf:A ip=1", OK)]);
}

#[test]
fn an_old_definition_that_has_become_invalid_does_not_block_the_new_one() {
    let mut world = running("ocf:A data=old");
    let calls = [("monitor ocf:A data=old", OcfCode::INVALID_PARAM), ("monitor ocf:A data=new", STOPPED)];
    assert_eq!(run(&mut world, "monitor ocf:A data=new", &calls).rc, STOPPED);
    run(&mut world, "start ocf:A data=new", &[("start ocf:A data=new", OK)]);
}

#[test]
fn an_instance_that_was_replaced_by_hand_is_forgotten() {
    let mut world = running("systemd:shop");
    let calls = [("monitor systemd:shop", STOPPED), ("monitor systemd:shop2", OK)];
    assert_eq!(agent_of(&run(&mut world, "monitor systemd:shop2", &calls)), None);
    run(&mut world, "stop systemd:shop2", &[("stop systemd:shop2", OK)]);
}

#[test]
fn an_edit_that_a_probe_confirms_needs_no_restart_and_both_are_stopped() {
    let mut world = running("ocf:A x=1");
    let result =
        run(&mut world, "monitor ocf:A x=2", &[("monitor ocf:A x=1", OK), ("monitor ocf:A x=2", OK)]);
    assert_eq!(result.parameters["x"], "2");
    run(&mut world, "start ocf:A x=2", &[("start ocf:A x=2", OK)]);
    run(&mut world, "stop ocf:A x=2", &[("stop ocf:A x=1", OK), ("stop ocf:A x=2", OK)]);
}

#[test]
fn parameters_that_an_agent_ignores_cause_no_further_call() {
    run(&mut running("systemd:shop x=1"), "monitor systemd:shop x=2", &[("monitor systemd:shop x=2", OK)]);
}

#[test]
fn marked_operations_go_to_the_old_instance_with_their_own_parameters() {
    const MARK: &str = "CRM_meta_systole_as_started";
    let mut world = running("ocf:A ip=1");
    run(&mut world, &format!("demote ocf:B ip=2 {MARK}="), &[("demote ocf:A ip=1", OK)]);
    let watch = format!("watch ocf:A depth=9 ip=2 {MARK}=depth");
    let result = run(&mut world, &watch, &[("monitor ocf:A depth=9 ip=1", OK)]);
    assert_eq!(result.parameters["ip"], "2", "the scheduler would reschedule it for ever");
}

#[test]
fn the_parameters_of_an_operation_are_no_edit() {
    for mark in ["", " CRM_meta_systole_as_started=depth"] {
        let (mut world, watch) = (running("ocf:A ip=1"), format!("watch ocf:A depth=9 ip=1{mark}"));
        assert_eq!(run(&mut world, &watch, &[("monitor ocf:A depth=9 ip=1", STOPPED)]).rc, STOPPED);
    }
}

#[test]
fn a_start_first_ends_what_is_left_of_another_definition() {
    let calls = [("stop ocf:A ip=1", OK), ("start ocf:A ip=2", OK)];
    assert_eq!(run(&mut running("ocf:A ip=1"), "start ocf:A ip=2", &calls).rc, OK);
    assert_eq!(
        run(&mut running("ocf:A ip=1"), "start ocf:A ip=2", &[("stop ocf:A ip=1", FAILED)]).rc,
        FAILED
    );
}

#[test]
fn a_mistake_that_fails_a_start_does_not_fail_the_stop() {
    for (probe, expected) in [(INVALID, OK), (FAILED, OK), (STOPPED, OK), (OK, INVALID)] {
        let mut world = World::new();
        run(&mut world, "start ocf:A ip=typo", &[("start ocf:A ip=typo", INVALID)]);
        let calls =
            [("stop ocf:A ip=typo", INVALID), ("stop ocf:A ip=1", OK), ("monitor ocf:A ip=typo", probe)];
        assert_eq!(run(&mut world, "stop ocf:A ip=1", &calls).rc, expected);
    }
}

#[test]
fn a_mistake_that_makes_the_agent_hang_does_not_fail_the_stop() {
    let (hangs, fails, works) =
        ((FAILED, ExecStatus::Timeout), (FAILED, ExecStatus::Done), (OK, ExecStatus::Done));
    for first in [hangs, fails] {
        let calls = &[("stop", first), ("stop", works), ("monitor", hangs)];
        let mut world = World::new();
        run(&mut world, "start ocf:A ip=typo", &[("start ocf:A ip=typo", FAILED)]);
        send(&mut world, "stop ocf:A ip=1");
        for (action, (rc, status)) in calls {
            assert_eq!(world.end(*rc, *status).action, *action);
        }
        let [result] = world.results().try_into().unwrap();
        assert_eq!((result.rc, result.status), works);
    }
}

#[test]
fn a_former_definition_that_another_resource_has_taken_over_is_not_stopped() {
    let mut world = running("ocf:A x=1");
    run(&mut world, "monitor ocf:A x=2", &[("monitor ocf:A x=1", OK), ("monitor ocf:A x=2", OK)]);
    let agent = Agent { class: "ocf".into(), provider: None, kind: "A".into() };
    world.ask(Request::RegisterResource { resource: "legacy".into(), agent });
    let mut probe = op("legacy", "monitor", 0);
    probe.parameters = [("x".to_owned(), "1".to_owned())].into_iter().collect();
    world.ask(Request::Exec(probe));
    world.end(OK, ExecStatus::Done);
    run(&mut world, "stop ocf:A x=2", &[("stop ocf:A x=2", OK)]);
}

#[test]
fn a_failed_stop_of_a_working_instance_stands_unless_that_is_gone() {
    for (probe, expected) in [(STOPPED, OK), (FAILED, FAILED), (OK, FAILED)] {
        let calls = [("stop ocf:A ip=1", FAILED), ("stop ocf:A ip=2", OK), ("monitor ocf:A ip=1", probe)];
        assert_eq!(run(&mut running("ocf:A ip=1"), "stop ocf:A ip=2", &calls).rc, expected);
    }
    assert_eq!(run(&mut running("ocf:A ip=1"), "stop ocf:A", &[("stop ocf:A ip=1", FAILED)]).rc, FAILED);
}

#[test]
fn a_correction_and_a_clean_up_repair_a_failed_stop() {
    let blocked = || {
        let mut world = running("ocf:A key=bad");
        assert_eq!(run(&mut world, "stop ocf:A key=bad", &[("stop ocf:A key=bad", FAILED)]).rc, FAILED);
        refresh(&mut world);
        world
    };
    let (old, new) = ("monitor ocf:A key=bad", "monitor ocf:A key=good");
    let mut world = blocked();
    run(&mut world, new, &[(old, OK), (new, OK)]);
    let calls = [("stop ocf:A key=bad", FAILED), ("stop ocf:A key=good", OK), (old, STOPPED)];
    assert_eq!(run(&mut world, "stop ocf:A key=good", &calls).rc, OK);
    assert!(world.kept["web"].is_empty());
    assert_eq!(run(&mut blocked(), new, &[(old, FAILED), (new, STOPPED)]).rc, STOPPED);
    assert_eq!(run(&mut blocked(), new, &[(old, OK), (new, STOPPED)]).rc, OK, "it still runs");
}

#[test]
fn a_stop_without_parameters_needs_the_record() {
    const STOP: &str = "stop ocf:A CRM_meta_systole_parameters_lost=true";
    assert_eq!(run(&mut running("ocf:A ip=1"), STOP, &[("stop ocf:A ip=1", OK)]).rc, OK);
    assert_eq!(run(&mut World::new(), STOP, &[]).rc, FAILED);
}

#[test]
fn a_demotion_that_fails_with_the_old_parameters_is_tried_with_the_new_ones() {
    for (found, expected) in [(OK, OK), (FAILED, OK), (OcfCode::RUNNING_PROMOTED, FAILED)] {
        let calls =
            [("demote ocf:A key=1", FAILED), ("demote ocf:A key=2", OK), ("monitor ocf:A key=1", found)];
        let request = "demote ocf:A key=2 CRM_meta_systole_as_started=";
        assert_eq!(run(&mut running("ocf:A key=1"), request, &calls).rc, expected);
    }
}

#[test]
fn an_old_instance_that_another_resource_has_adopted_is_not_stopped() {
    let mut world = running("ocf:A ip=1");
    run(&mut world, "monitor ocf:A ip=2", &[("monitor ocf:A ip=1", OK), ("monitor ocf:A ip=2", STOPPED)]);
    run(&mut world, "heir: monitor ocf:A ip=1", &[("monitor ocf:A ip=1", OK)]);
    world.restart();
    assert_eq!(run(&mut world, "stop ocf:A ip=1", &[]).rc, OK);
    run(&mut world, "heir: stop ocf:A ip=1", &[("stop ocf:A ip=1", OK)]);
}

#[test]
fn a_service_that_another_resource_has_started_is_another_one() {
    let mut world = running("ocf:A x=1");
    run(&mut world, "twin: start ocf:A x=1", &[("start ocf:A x=1", OK)]);
    run(&mut world, "twin: monitor ocf:A x=1", &[("monitor ocf:A x=1", OK)]);
    run(&mut world, "monitor ocf:B x=1", &[("monitor ocf:A x=1", OK), ("monitor ocf:B x=1", STOPPED)]);
    run(&mut world, "stop ocf:A x=1", &[("stop ocf:A x=1", OK)]);
}

#[test]
fn a_replaced_definition_that_hangs_does_not_fail_the_stop() {
    let mut world = running("ocf:A server=old");
    let calls = [("monitor ocf:A server=old", OK), ("monitor ocf:A server=new", OK)];
    run(&mut world, "monitor ocf:A server=new", &calls);
    send(&mut world, "stop ocf:A server=new");
    assert_eq!(world.end(FAILED, ExecStatus::Timeout).parameters["server"], "old");
    assert_eq!(world.end(OK, ExecStatus::Done).parameters["server"], "new");
    assert_eq!(world.end(FAILED, ExecStatus::Timeout).timeout_ms, 10_000);
    assert_eq!((world.runs.len(), world.results()[0].rc), (0, OK));
}

#[test]
fn a_stop_that_has_hung_fails_if_the_service_is_still_found() {
    let mut world = World::new();
    run(&mut world, "start ocf:A name=new", &[("start ocf:A name=new", FAILED)]);
    send(&mut world, "stop ocf:A name=old");
    world.end(FAILED, ExecStatus::Timeout);
    world.end(OK, ExecStatus::Done);
    assert_eq!(world.end(OK, ExecStatus::Done).action, "monitor");
    assert_eq!(world.results()[0].status, ExecStatus::Timeout);
}
