// SPDX-License-Identifier: GPL-2.0-or-later
//! Starts of units that fail after their success, and the marks of resources that keep failing (rule T9).

use crate::world::{ME, World, cancel, op};
use execd::core::Event;
use messages::core::Input;
use messages::execd::{
    Command, OPT_NOTIFY_CHANGES_ONLY, ParameterLists, Request, UNAWAITED_PARAMETER, WatchPolicy,
};
use model::status::FAILING_PARAMETER;
use model::unit::SETTLE_PARAMETER;
use model::{ExecStatus, OcfCode};

const DONE: ExecStatus = ExecStatus::Done;

/// Returns an executor that has just reported a successful start. `pid` is that of the agent.
fn after_start(class: &str, pid: Option<u32>, reason: Option<&str>) -> World {
    let mut world = World::new();
    world.ask(Request::Watch(WatchPolicy { enabled: true, ..WatchPolicy::default() }));
    world.register("web", class);
    world.exec("web", "start", 0, 0);
    let (effect, reason) = (world.runs.remove(0).0, reason.map(str::to_owned));
    let (stdout, stderr, lists) = (String::new(), String::new(), ParameterLists::default());
    let event = Event::Exited { pid, rc: OcfCode::OK, status: DONE, reason, stdout, stderr, lists };
    world.feed(Input::Done { effect, event });
    assert_eq!(results(&mut world), ["start 0"], "a healthy start does not wait");
    world
}

fn started() -> World {
    after_start("systemd", None, None)
}

/// Takes the results, as action and exit code.
fn results(world: &mut World) -> Vec<String> {
    let describe = |it: messages::execd::OpResult| match it.status {
        ExecStatus::Cancelled => format!("{} cancelled", it.action),
        _ => format!("{} {}", it.action, it.rc.value()),
    };
    world.results().into_iter().map(describe).collect()
}

#[test]
fn a_unit_that_is_down_at_its_check_fails_its_start_without_a_transition_key() {
    let mut world = started();
    world.pass(1999);
    assert!(world.runs.is_empty());
    world.pass(1);
    assert_eq!(world.end(OcfCode::NOT_RUNNING, DONE).action, "monitor");
    let [failure] = &world.results()[..] else { panic!("not one result") };
    assert_eq!((&*failure.action, failure.rc, &failure.user_data), ("start", OcfCode::UNKNOWN_ERROR, &None));
}

#[test]
fn a_check_that_does_not_find_the_unit_down_ends_the_matter_silently() {
    for (rc, status) in [(OcfCode::OK, DONE), (OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout)] {
        let mut world = started();
        world.pass(2000);
        world.end(rc, status);
        world.exec("web", "monitor", 10_000, 0);
        world.end(OcfCode::NOT_RUNNING, DONE);
        assert_eq!(results(&mut world), ["monitor 7"]);
    }
}

#[test]
fn a_first_monitor_that_finds_the_unit_down_is_answered_and_fails_the_start_instead() {
    let mut world = started();
    let monitor = world.exec("web", "monitor", 10_000, 0);
    world.exec("web", "monitor", 60_000, 0);
    world.end(OcfCode::NOT_RUNNING, DONE);
    let told = world.told.clone();
    let expected = ["monitor 0", "monitor 0", "monitor cancelled", "monitor cancelled", "start 1"];
    assert_eq!(results(&mut world), expected);
    world.told = told;
    assert!(world.results()[4].call_id > monitor + 1);
    world.pass(100_000);
    assert!(world.runs.is_empty());
}

#[test]
fn a_start_settles_unless_the_dc_says_that_nothing_awaits_it() {
    for (class, is_unawaited, settles) in
        [("systemd", false, true), ("systemd", true, false), ("ocf", false, false)]
    {
        let mut world = World::new();
        world.register("web", class);
        let mut start = op("web", "start", 0);
        start.parameters.extend(is_unawaited.then(|| (UNAWAITED_PARAMETER.into(), "true".into())));
        world.ask(Request::Exec(start));
        world.pass(2000);
        assert_eq!(world.end(OcfCode::OK, DONE).parameters.contains_key(SETTLE_PARAMETER), settles);
        world.pass(2000);
        assert_eq!(
            world.runs.len(),
            usize::from(is_unawaited),
            "a unit that has settled is not looked at again"
        );
    }
}

#[test]
fn a_monitors_start_delay_does_not_hold_up_the_check() {
    let mut world = started();
    let monitor = messages::execd::Exec { start_delay_ms: 30_000, ..op("web", "monitor", 10_000) };
    world.ask(Request::Exec(monitor));
    world.pass(2000);
    world.end(OcfCode::NOT_RUNNING, DONE);
    assert_eq!(results(&mut world), ["monitor 0", "monitor cancelled", "start 1"]);
}

#[test]
fn only_units_that_are_meant_to_stay_are_checked() {
    for (class, pid, reason, checks) in [
        ("service", None, None, 1),
        ("service", Some(7), None, 0),
        ("ocf", Some(7), None, 0),
        ("systemd", None, Some("it has run to its end"), 0),
    ] {
        let mut world = after_start(class, pid, reason);
        world.pass(2000);
        assert_eq!(world.runs.len(), checks, "{class} {pid:?} {reason:?}");
    }
}

#[test]
fn a_start_whose_failure_is_ignored_is_not_checked() {
    let mut world = started();
    let mut start = op("web", "start", 0);
    start.parameters.insert("CRM_meta_on_fail".into(), "ignore".into());
    world.ask_as(ME, Command::new(Request::Exec(start)));
    world.end(OcfCode::OK, DONE);
    world.pass(2000);
    assert!(world.runs.is_empty());
}

#[test]
fn a_stop_a_clean_up_or_maintenance_lets_the_success_stand() {
    let requests = [
        Request::Exec(op("web", "stop", 0)),
        Request::UnregisterResource { resource: "web".into() },
        Request::Watch(WatchPolicy::default()),
        cancel("web", "monitor", 10_000),
    ];
    // Before the check, and during it.
    for (request, after_ms) in requests.iter().flat_map(|request| [(request, 1000), (request, 2000)]) {
        let mut world = started();
        world.pass(after_ms);
        let rc = world.ask(request.clone());
        assert!(rc >= 0 || matches!(request, Request::Cancel { .. }), "{request:?}: {rc}");
        world.pass(2000);
        while let Some((_, run)) = world.runs.first() {
            world.end(if run.action == "stop" { OcfCode::OK } else { OcfCode::NOT_RUNNING }, DONE);
        }
        assert!(results(&mut world).iter().all(|result| result == "stop 0"), "{request:?}");
    }
}

/// Lets a polled resource live for so many intervals of 10 s and fail. Returns whether each of its successes was marked.
fn live(world: &mut World, intervals: usize) -> Vec<bool> {
    for action in ["stop", "start"] {
        world.exec("web", action, 0, 0);
        world.end(OcfCode::OK, DONE);
    }
    let call_id = world.exec("web", "monitor", 10_000, OPT_NOTIFY_CHANGES_ONLY).to_string();
    for _ in 0..intervals {
        world.end(OcfCode::OK, DONE);
        world.pass(10_000);
    }
    world.end(OcfCode::NOT_RUNNING, DONE);
    let is_success = |it: &messages::execd::OpResult| (&*it.action, it.rc) == ("monitor", OcfCode::OK);
    let successes = world.results().into_iter().filter(is_success);
    successes.map(|it| it.parameters.get(FAILING_PARAMETER) == Some(&call_id)).collect()
}

#[test]
fn only_failures_that_follow_each_other_closely_are_a_series() {
    let mut world = after_start("ocf", Some(7), None);
    for (intervals, marks) in [
        (3, &[false][..]),
        // The second failure comes after an hour, and the third 30 s later.
        (360, &[false]),
        (3, &[false]),
        (6, &[true]),
        // The last gap was 60 s, so the series ends after 120 s.
        (13, &[true, false]),
    ] {
        assert_eq!(live(&mut world, intervals), marks, "{intervals}");
    }
}
