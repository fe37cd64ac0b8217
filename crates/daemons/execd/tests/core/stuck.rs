// SPDX-License-Identifier: GPL-2.0-or-later
//! Agents that survive a kill.

use crate::world::{OK, World};
use execd::core::{Event, Orphan};
use messages::core::{EffectId, Input};
use messages::execd::Request;
use model::{ExecStatus, OcfCode};

impl World {
    /// Makes the oldest running agent survive a kill.
    fn stay(&mut self, status: ExecStatus) -> EffectId {
        let (effect, _) = self.runs.remove(0);
        let reason = Some("Resource agent did not complete within 20s".to_owned());
        self.feed(Input::Done { effect, event: Event::Stuck { pid: Some(7), status, reason } });
        effect
    }

    fn gone(&mut self, effect: EffectId) {
        let (rc, status, reason) = (OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout, None);
        let (stdout, stderr, lists) = Default::default();
        let event = Event::Exited { pid: Some(7), rc, status, reason, stdout, stderr, lists };
        self.feed(Input::Done { effect, event });
    }
}

/// A killed mount that waits for an unreachable server completes when the server returns. The file system must not have
/// been reported as unmounted before that.
#[test]
fn nothing_is_started_for_a_resource_while_a_process_of_it_is_left() {
    let mut world = World::new();
    world.register("disk", "ocf");
    world.register("other", "ocf");
    world.exec("disk", "start", 0, 0);
    world.pass(25_000);
    let start = world.stay(ExecStatus::Timeout);
    let results = world.results();
    assert_eq!(
        (results[0].action.as_str(), results[0].status),
        ("start", ExecStatus::Timeout),
        "told at once"
    );
    world.exec("disk", "stop", 0, 0);
    world.exec("other", "start", 0, 0);
    assert_eq!(world.runs.iter().map(|(_, run)| run.resource.as_str()).collect::<Vec<_>>(), ["other"]);
    world.end(OK.0, OK.1);
    world.results();
    world.pass(10_000);
    world.gone(start);
    assert!(world.results().is_empty(), "how it ended has been told");
    assert_eq!(world.runs[0].1.action, "stop");
    world.end(OK.0, OK.1);
    assert_eq!(world.results()[0].queue_time_ms, 10_000);
}

#[test]
fn a_stop_that_cannot_begin_in_its_time_has_failed() {
    let mut world = World::new();
    world.register("disk", "ocf");
    world.exec("disk", "start", 0, 0);
    let start = world.stay(ExecStatus::Timeout);
    world.results();
    world.exec("disk", "stop", 0, 0);
    world.pass(19_999);
    assert!(world.results().is_empty());
    world.pass(1);
    let results = world.results();
    assert_eq!((results[0].action.as_str(), results[0].status), ("stop", ExecStatus::Timeout));
    assert_eq!(
        results[0].exit_reason.as_deref(),
        Some("Process 7 of an earlier start has not exited although it was killed")
    );
    // Registering the resource again does not unblock it.
    world.ask(Request::UnregisterResource { resource: "disk".into() });
    world.register("disk", "ocf");
    world.exec("disk", "start", 0, 0);
    assert!(world.runs.is_empty());
    world.gone(start);
    assert_eq!(world.runs.len(), 1);
}

/// An orphaned agent may complete its action after the resource was reported as stopped.
#[test]
fn an_orphaned_agent_blocks_its_resource() {
    let orphan = Orphan { pid: 9, action: "start".into(), resource: "disk".into() };
    let mut world = World::after(vec![orphan]);
    let [(orphan, 9)] = world.orphans[..] else { panic!("{:?}", world.orphans) };
    for resource in ["disk", "other"] {
        world.register(resource, "ocf");
        world.exec(resource, "monitor", 0, 0);
    }
    assert_eq!(world.runs.iter().map(|(_, run)| &*run.resource).collect::<Vec<_>>(), ["other"]);
    world.end(OK.0, OK.1);
    world.results();
    world.pass(20_000);
    let reason = "Process 9 of a start begun by an earlier executor is still running";
    assert_eq!(world.results()[0].exit_reason.as_deref(), Some(reason));
    world.exec("disk", "monitor", 0, 0);
    world.gone(orphan);
    assert_eq!(world.runs.len(), 1);
}
