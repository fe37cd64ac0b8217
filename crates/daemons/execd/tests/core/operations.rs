// SPDX-License-Identifier: GPL-2.0-or-later
//! The order, recurrence and cancellation of operations.

use crate::world::{ME, OK, World, cancel, op};
use messages::execd::{Command, Exec, OPT_NOTIFY_CHANGES_ONLY, ReplyBody, Request};
use model::{ExecStatus, LegacyRc, OcfCode};

#[test]
fn an_operation_is_run_and_its_end_told_with_times() {
    let mut world = World::new();
    world.register("web", "ocf");
    let call_id = world.exec("web", "start", 0, 0);
    assert_eq!(world.runs[0].1.agent.kind, "Dummy");
    assert_eq!(world.runs[0].1.timeout_ms, 20_000);
    world.pass(2_500);
    world.end(OcfCode::UNKNOWN_ERROR, ExecStatus::Done);
    let results = world.results();
    let [result] = results.as_slice() else { panic!("{results:?}") };
    assert_eq!(
        (result.call_id, result.rc, result.status),
        (call_id, OcfCode::UNKNOWN_ERROR, ExecStatus::Done)
    );
    assert_eq!((result.exec_time_ms, result.queue_time_ms), (2_500, 0));
    assert_eq!((result.run_time.secs, result.rc_change_time.secs), (1_000, 1_002));
    assert_eq!(result.exit_reason.as_deref(), Some("broken"));
    assert_eq!(result.output.as_deref(), Some("stderr"));
    assert_eq!(result.user_data.as_deref(), Some("1:2:0:uuid"));
    assert_eq!(result.parameters["fake"], "x");
}

#[test]
fn operations_of_one_resource_run_one_after_the_other_those_of_two_at_once() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.register("b", "ocf");
    world.exec("a", "start", 0, 0);
    world.exec("a", "monitor", 0, 0);
    world.exec("b", "start", 0, 0);
    let running = |world: &World| -> Vec<String> {
        world.runs.iter().map(|(_, run)| format!("{} {}", run.resource, run.action)).collect()
    };
    assert_eq!(running(&world), ["a start", "b start"]);
    world.pass(1_000);
    world.end(OK.0, OK.1);
    assert_eq!(running(&world), ["b start", "a monitor"]);
    world.pass(500);
    world.end(OK.0, OK.1);
    world.end(OK.0, OK.1);
    let waited: Vec<u64> = world.results().iter().map(|result| result.queue_time_ms).collect();
    assert_eq!(waited, [0, 0, 1_000]);
}

#[test]
fn duplicate_starts_share_one_result() {
    let mut world = World::new();
    world.register("a", "ocf");
    let calls = [0, 1, 2].map(|_| world.exec("a", "start", 0, 0));
    world.exec("a", "stop", 0, 0);
    world.exec("a", "start", 0, 0);
    world.end(OcfCode::UNKNOWN_ERROR, ExecStatus::Done);
    let answers: Vec<(i32, OcfCode)> =
        world.results().iter().map(|result| (result.call_id, result.rc)).collect();
    assert_eq!(answers, calls.map(|call| (call, OcfCode::UNKNOWN_ERROR)));
    assert_eq!(world.end(OK.0, OK.1).action, "stop");
    assert_eq!(world.end(OK.0, OK.1).action, "start");
}

#[test]
fn recurring_ones_run_again_after_their_interval_and_tell_changes_only() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, OPT_NOTIFY_CHANGES_ONLY);
    world.end(OK.0, OK.1);
    assert_eq!(world.results().len(), 1);
    world.pass(9_999);
    assert!(world.runs.is_empty());
    world.pass(1);
    world.end(OK.0, OK.1);
    assert!(world.results().is_empty(), "the same again is not told");
    world.pass(10_000);
    world.end(OcfCode::NOT_RUNNING, ExecStatus::Done);
    let results = world.results();
    assert_eq!(results[0].rc, OcfCode::NOT_RUNNING);
    assert_eq!(results[0].rc_change_time.secs, 1_020);
    world.pass(10_000);
    world.end(OcfCode::NOT_RUNNING, ExecStatus::Done);
    assert!(world.results().is_empty());
    let recurring = world.ask_as(ME, Command::new(Request::Recurring { resource: None }));
    let ReplyBody::Recurring(operations) = recurring.body else { panic!() };
    assert_eq!((operations[0].resource.as_str(), operations[0].interval.as_ms()), ("a", 10_000));
}

#[test]
fn an_equal_recurring_one_is_merged_and_run_at_once() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, OPT_NOTIFY_CHANGES_ONLY);
    world.end(OK.0, OK.1);
    world.results();
    world.pass(3_000);
    let call_id = world.exec("a", "monitor", 10_000, OPT_NOTIFY_CHANGES_ONLY);
    assert_eq!(world.runs.len(), 1, "its interval is over at once");
    world.end(OK.0, OK.1);
    let results = world.results();
    assert_eq!(results.iter().map(|result| result.call_id).collect::<Vec<_>>(), [call_id]);
    world.pass(10_000);
    assert_eq!(world.runs.len(), 1, "and there is one of it only");
}

#[test]
fn a_merged_recurring_one_runs_with_the_new_parameters() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, 0);
    world.end(OK.0, OK.1);
    world.results();
    let parameters = [("fake".into(), "new".into())].into();
    world.ask(Request::Exec(Exec { parameters, timeout_ms: 30_000, ..op("a", "monitor", 10_000) }));
    assert_eq!(world.runs[0].1.timeout_ms, 30_000);
    world.end(OK.0, OK.1);
    assert_eq!(world.results()[0].parameters["fake"], "new");
}

#[test]
fn cancelling_what_waits_what_recurs_and_what_runs() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, 0);
    world.end(OK.0, OK.1);
    world.results();
    // Between runs: reported at once.
    assert_eq!(world.ask(cancel("a", "monitor", 10_000)), 0);
    assert_eq!(world.results()[0].status, ExecStatus::Cancelled);
    world.pass(60_000);
    assert!(world.runs.is_empty());
    // Running: killed, and reported at its exit.
    world.exec("a", "monitor", 10_000, 0);
    assert_eq!(world.ask(cancel("a", "monitor", 10_000)), 0);
    assert_eq!(world.kills, [world.runs[0].0]);
    assert!(world.results().is_empty());
    world.end(OcfCode::OK, ExecStatus::Cancelled);
    assert_eq!(world.results()[0].status, ExecStatus::Cancelled);
    world.pass(60_000);
    assert!(world.runs.is_empty());
    // Unknown operation.
    assert_eq!(world.ask(cancel("a", "monitor", 10_000)), LegacyRc::EOPNOTSUPP.value());
    assert_eq!(world.ask(cancel("b", "monitor", 10_000)), LegacyRc::ENODEV.value());
}

#[test]
fn a_stop_ends_all_watching_first() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, 0);
    world.end(OK.0, OK.1);
    world.results();
    world.exec("a", "stop", 0, 0);
    assert_eq!(world.results()[0].status, ExecStatus::Cancelled);
    assert_eq!(world.runs[0].1.action, "stop");
    world.end(OK.0, OK.1);
    world.pass(60_000);
    assert!(world.runs.is_empty());
}

#[test]
fn a_start_delay_is_waited_for() {
    let mut world = World::new();
    world.register("a", "ocf");
    let delayed = Exec { start_delay_ms: 5_000, ..op("a", "monitor", 0) };
    assert!(world.ask(Request::Exec(delayed)) > 0);
    world.pass(4_999);
    assert!(world.runs.is_empty());
    world.pass(1);
    assert_eq!(world.runs.len(), 1);
}

#[test]
fn unregistering_cancels_what_waits_and_tells_of_what_runs() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "start", 0, 0);
    world.exec("a", "monitor", 10_000, 0);
    let rc = world.ask(Request::UnregisterResource { resource: "a".into() });
    assert_eq!(rc, -115, "something runs still");
    let results = world.results();
    assert_eq!(results[0].status, ExecStatus::Cancelled);
    assert!(results[0].resource_deleted);
    world.end(OK.0, OK.1);
    let results = world.results();
    assert_eq!((results[0].action.as_str(), results[0].resource_deleted), ("start", true));
    assert_eq!(world.ask(Request::ResourceInfo { resource: "a".into() }), LegacyRc::ENODEV.value());
    assert_eq!(world.ask(Request::Exec(op("a", "start", 0))), LegacyRc::ENODEV.value());
    // The same id may come back.
    world.register("a", "ocf");
    world.exec("a", "start", 0, 0);
    assert_eq!(world.runs.len(), 1);
}

#[test]
fn a_cancelled_monitor_tells_what_it_found_last() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, 0);
    world.end(OcfCode::NOT_RUNNING, ExecStatus::Done);
    world.results();
    world.ask(cancel("a", "monitor", 10_000));
    let results = world.results();
    assert_eq!((results[0].rc, results[0].status), (OcfCode::NOT_RUNNING, ExecStatus::Cancelled));
}

#[test]
fn agents_of_every_standard_are_run() {
    let mut world = World::new();
    for class in ["ocf", "lsb", "service", "systemd"] {
        world.register(class, class);
        world.exec(class, "start", 0, 0);
        assert_eq!(world.end(OK.0, OK.1).agent.class, class);
        assert_eq!(world.results().len(), 1);
    }
}

#[test]
fn results_keep_their_order_when_the_clock_is_set_back() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.exec("a", "monitor", 10_000, OPT_NOTIFY_CHANGES_ONLY);
    world.end(OK.0, OK.1);
    world.pass(10_000);
    world.now.wall.secs -= 600;
    world.end(OcfCode::NOT_RUNNING, ExecStatus::Done);
    let results = world.results();
    assert!(results[1].rc_change_time.secs > results[0].rc_change_time.secs);
}
