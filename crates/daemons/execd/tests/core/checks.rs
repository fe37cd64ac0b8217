// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks, and the tolerance of failures (rule T9).

use crate::world::{ME, World, cancel, op};
use execd::core::{Event, WatchEvent};
use messages::core::Input;
use messages::execd::{Command, OPT_NOTIFY_CHANGES_ONLY, OpResult, Request, WatchPolicy};
use messages::inspection::Answer;
use model::check::{PASSED_REASON, Supervision};
use model::status::DOUBT_PARAMETER;
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;

const CHECK: (&str, &str) = ("check", "80");
const INTERVAL_MS: u64 = 60_000;

fn refused() -> Answer {
    Answer::Failed("refused".to_owned())
}

impl World {
    fn supervising(class: &str, settings: &[(&str, &str)]) -> World {
        let mut world = World::new();
        world.register("web", class);
        world.supervise(settings);
        world
    }

    fn supervise(&mut self, settings: &[(&str, &str)]) {
        let supervision = Supervision::read(&BTreeMap::from_iter(settings.iter().copied()));
        let supervised = BTreeMap::from([("web".to_owned(), supervision)]);
        self.ask(Request::Watch(WatchPolicy { enabled: true, supervised, ..WatchPolicy::default() }));
    }

    /// Answers the oldest try, after its delay.
    fn answer(&mut self, answer: Answer) {
        let (effect, attempt) = self.tries.remove(0);
        self.pass(u64::try_from(attempt.delay.as_millis()).unwrap());
        self.feed(Input::Done { effect, event: Event::Checked(answer) });
    }

    /// Waits for the next try of a running resource, answers it, and returns what is reported.
    fn next_try(&mut self, answer: Answer) -> Vec<String> {
        self.pass(5000);
        self.answer(answer);
        self.reported()
    }

    /// Begins a monitor that has this first result.
    fn monitor(&mut self, rc: OcfCode, status: ExecStatus) -> Vec<String> {
        self.exec("web", "monitor", INTERVAL_MS, OPT_NOTIFY_CHANGES_ONLY);
        self.end(rc, status);
        self.reported()
    }

    fn next_monitor(&mut self, rc: OcfCode, status: ExecStatus) -> Vec<String> {
        self.pass(INTERVAL_MS);
        self.end(rc, status);
        self.reported()
    }

    /// Fails each try until there is a result, while the agent says this.
    fn fail_tries(&mut self, rc: OcfCode) -> OpResult {
        loop {
            if self.tries.is_empty() {
                assert_eq!(self.end(rc, ExecStatus::Done).action, "monitor");
            } else {
                self.answer(refused());
            }
            if let Some(result) = self.results().pop() {
                return result;
            }
        }
    }

    /// Takes the results, as their code and their reason or doubt.
    fn reported(&mut self) -> Vec<String> {
        let describe = |result: OpResult| {
            let doubt = result.parameters.get(DOUBT_PARAMETER);
            let doubt = doubt.and_then(|it| it.strip_prefix(&format!("{} ", result.call_id)));
            let text = doubt.or(result.exit_reason.as_deref()).unwrap_or_default();
            format!("{} {text}", result.rc.value()).trim_end().to_owned()
        };
        self.results().into_iter().map(describe).collect()
    }
}

fn started(settings: &[(&str, &str)]) -> World {
    let mut world = World::supervising("ocf", settings);
    world.exec("web", "start", 0, 0);
    world.end(OcfCode::OK, ExecStatus::Done);
    world
}

fn running(settings: &[(&str, &str)]) -> World {
    let mut world = World::supervising("ocf", settings);
    assert_eq!(world.monitor(OcfCode::OK, ExecStatus::Done), ["0"]);
    world.answer(Answer::Passed);
    world
}

#[test]
fn a_start_is_complete_only_when_the_check_passes() {
    let mut world = started(&[CHECK]);
    world.answer(refused());
    world.exec("web", "notify", 0, 0);
    world.answer(refused());
    assert_eq!((world.reported().len(), world.runs.len()), (0, 0));
    world.answer(Answer::Passed);
    assert_eq!(world.reported(), [format!("0 {PASSED_REASON}")]);
    assert_eq!(world.runs.len(), 1, "the next operation begins");
}

#[test]
fn a_start_fails_at_its_deadline_or_as_soon_as_the_service_has_ended() {
    for (settings, rc, seconds, reason) in [
        (&[CHECK][..], OcfCode::OK, 20, "Check has not passed within 20s: refused"),
        (
            &[CHECK, ("check-start-timeout", "1h")],
            OcfCode::UNKNOWN_ERROR,
            20,
            "Check has not passed within 20s: refused",
        ),
        (&[CHECK, ("check-start-timeout", "3s")], OcfCode::OK, 3, "Check has not passed within 3s: refused"),
        (&[CHECK], OcfCode::NOT_RUNNING, 1, "The service has ended before its check passed: broken"),
    ] {
        let result = started(settings).fail_tries(rc);
        assert_eq!((result.rc, result.exec_time_ms / 1000), (OcfCode::UNKNOWN_ERROR, seconds));
        assert_eq!(result.exit_reason.as_deref(), Some(reason));
    }
}

#[test]
fn a_start_does_not_wait_for_a_check_that_is_removed_or_cannot_run() {
    let mut world = started(&[CHECK]);
    world.supervise(&[]);
    world.answer(refused());
    assert_eq!(world.reported(), ["0"]);
    let mut world = started(&[CHECK]);
    world.answer(Answer::Unknown("no name".to_owned()));
    assert_eq!(world.reported(), ["0"]);
}

#[test]
fn a_check_that_keeps_failing_is_a_failed_monitor_since_its_first_failure() {
    let mut world = running(&[CHECK]);
    assert_eq!(world.next_try(refused()), ["0 the check has failed: refused"]);
    assert_eq!(world.next_try(refused()), [""; 0]);
    assert_eq!(world.next_try(Answer::Passed), ["0"], "a success ends the streak");
    world.next_try(refused());
    world.next_try(refused());
    world.pass(5000);
    world.answer(refused());
    let [failure] = &world.results()[..] else { panic!() };
    assert_eq!(failure.exit_reason.as_deref(), Some("Check failed: refused (3 failures in a row)"));
    assert_eq!(
        (&*failure.action, failure.rc, failure.exec_time_ms),
        ("monitor", OcfCode::UNKNOWN_ERROR, 10_000)
    );
    assert_eq!(world.next_monitor(OcfCode::OK, ExecStatus::Done), [""; 0], "the agent cannot overrule it");
    world.answer(Answer::Passed);
    assert_eq!(world.next_monitor(OcfCode::OK, ExecStatus::Done), ["0"]);
}

#[test]
fn a_check_does_not_wait_for_an_agent_that_hangs() {
    let mut world = running(&[CHECK, ("tolerated-failures", "0")]);
    world.pass(INTERVAL_MS);
    assert_eq!(world.runs.len(), 1);
    world.answer(refused());
    assert_eq!(world.reported(), ["1 Check failed: refused"]);
}

#[test]
fn a_check_that_has_never_passed_or_cannot_run_causes_no_recovery() {
    let mut world = running(&[CHECK]);
    world.supervise(&[("check", "81")]);
    world.answer(refused());
    assert_eq!(world.reported(), ["0 the check has never passed there, so it causes no recovery: refused"]);
    assert!((0..5).all(|_| world.next_try(refused()).is_empty()));
    world.supervise(&[]);
    assert_eq!(world.reported(), ["0"]);

    let mut world = running(&[CHECK]);
    let reports = Vec::from_iter((0..5).flat_map(|_| world.next_try(Answer::Unknown("no name".to_owned()))));
    assert_eq!(reports, ["0 the check cannot be run: no name"]);
}

#[test]
fn a_clean_up_does_not_disarm_a_check() {
    let mut world = running(&[CHECK, ("tolerated-failures", "0")]);
    world.ask(Request::UnregisterResource { resource: "web".into() });
    world.register("web", "ocf");
    world.monitor(OcfCode::OK, ExecStatus::Done);
    world.answer(refused());
    assert_eq!(world.reported(), ["1 Check failed: refused"]);
}

#[test]
fn a_check_ends_with_its_monitor_and_with_management() {
    let ends: [fn(&mut World); 3] = [
        |world| _ = world.ask(cancel("web", "monitor", INTERVAL_MS)),
        |world| _ = world.exec("web", "stop", 0, 0),
        |world| _ = world.ask(Request::Watch(WatchPolicy::default())),
    ];
    // By the later time, the monitor is running too.
    for (end, ms) in ends.into_iter().flat_map(|end| [(end, 5000), (end, INTERVAL_MS)]) {
        let mut world = running(&[CHECK, ("tolerated-failures", "0")]);
        world.pass(ms);
        end(&mut world);
        world.answer(refused());
        world.pass(10_000);
        assert!(world.tries.is_empty() && world.results().iter().all(|it| it.rc == OcfCode::OK));
    }
}

#[test]
fn only_the_promoted_instance_of_a_promotable_clone_is_checked() {
    let mut world = World::supervising("ocf", &[CHECK, ("tolerated-failures", "0")]);
    let run = |world: &mut World, action, interval_ms, rc| {
        let mut exec = op("web", action, interval_ms);
        exec.parameters.insert("CRM_meta_promoted_max".into(), "1".into());
        world.ask_as(ME, Command::new(Request::Exec(exec)));
        world.end(rc, ExecStatus::Done);
        world.tries.len()
    };
    assert_eq!(run(&mut world, "start", 0, OcfCode::OK), 0);
    assert_eq!(run(&mut world, "monitor", 70_000, OcfCode::OK), 0);
    assert_eq!(run(&mut world, "promote", 0, OcfCode::OK), 1);
    world.answer(Answer::Passed);
    assert_eq!(run(&mut world, "monitor", INTERVAL_MS, OcfCode::RUNNING_PROMOTED), 1);
    world.results();
    world.answer(refused());
    assert_eq!(world.reported(), ["9 Check failed: refused"]);
}

#[test]
fn errors_and_timeouts_of_a_monitor_are_tolerated_only_if_configured() {
    let (error, done) = (OcfCode::UNKNOWN_ERROR, ExecStatus::Done);
    assert_eq!(World::supervising("ocf", &[CHECK]).monitor(error, done), ["1 broken"]);
    let mut world = World::supervising("ocf", &[("tolerated-failures", "2")]);
    assert_eq!(world.monitor(error, ExecStatus::Timeout), ["0 the monitor has failed: broken"]);
    assert_eq!(world.next_monitor(OcfCode::OK, done), ["0"]);
    assert_eq!(world.next_monitor(error, done), ["0 the monitor has failed: broken"]);
    assert_eq!(world.next_monitor(error, ExecStatus::Timeout), [""; 0]);
    assert_eq!(world.next_monitor(error, done), ["1 broken (3 failures in a row)"]);
    assert!((0..3).all(|_| world.next_monitor(error, done).is_empty()), "it stays failed");
}

#[test]
fn a_definite_failure_is_never_tolerated() {
    let tolerant = |class| {
        let mut world = World::supervising(class, &[("tolerated-failures", "2")]);
        world.monitor(OcfCode::OK, ExecStatus::Done);
        world
    };
    for rc in [OcfCode::NOT_RUNNING, OcfCode::NOT_INSTALLED, OcfCode::FAILED_PROMOTED] {
        assert_eq!(tolerant("ocf").next_monitor(rc, ExecStatus::Done), [format!("{} broken", rc.value())]);
    }
    let mut world = tolerant("systemd");
    let trigger = triggers::Trigger { text: "gone".to_owned(), age: std::time::Duration::ZERO };
    world.feed(Input::Done {
        effect: world.watches[0].0,
        event: Event::Watch(WatchEvent::Triggered(trigger)),
    });
    world.end(OcfCode::UNKNOWN_ERROR, ExecStatus::Done);
    assert_eq!(world.reported(), ["1 broken"], "an event confirms it");
}
