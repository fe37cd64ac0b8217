// SPDX-License-Identifier: GPL-2.0-or-later
//! Alerts run independently of resources, and delay the executor's exit.

use crate::world::{OK, World};
use execd::core::Event;
use messages::core::{ClientId, Input};
use messages::execd::{Alert, Command, Parameters, Request};
use model::{ExecStatus, ExitCode, LegacyRc, OcfCode};

fn alert(variables: &[(&str, &str)]) -> Request {
    let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Request::Alert(Alert {
        id: "mail".into(),
        path: "/alert.sh".into(),
        timeout_ms: 30_000,
        variables: variables.collect(),
    })
}

impl World {
    /// The oldest alert agent ends.
    fn alerted(&mut self, rc: OcfCode, status: ExecStatus) -> Parameters {
        let (effect, alert) = self.alerts.remove(0);
        let reason = (status != ExecStatus::Done).then(|| "too late".to_owned());
        let (stdout, stderr, lists) = Default::default();
        let event = Event::Exited { pid: Some(7), rc, status, reason, stdout, stderr, lists };
        self.feed(Input::Done { effect, event });
        alert.variables
    }
}

#[test]
fn alerts_run_beside_everything_else() {
    let mut world = World::new();
    world.register("web", "ocf");
    world.exec("web", "start", 0, 0);
    assert_eq!(world.ask(alert(&[("CRM_alert_kind", "node")])), 0);
    assert_eq!(world.ask(alert(&[("CRM_notify_kind", "node")])), 0);
    assert_eq!((world.runs.len(), world.alerts.len()), (1, 2));
    let told = world.alerted(OcfCode::new(3), ExecStatus::Done);
    let told: Vec<String> = told.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(told, ["CRM_alert_kind=node", "CRM_alert_node_sequence=1"]);
    let last = |world: &World| world.log.last().cloned().unwrap();
    assert_eq!(last(&world), "Alert [7] completed but exited with status 3 | alert=mail client=client1");
    let told = world.alerted(OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout);
    assert_eq!(told["CRM_notify_node_sequence"], "2", "agents from before 1.1.15 know this name");
    assert_eq!(last(&world), "Could not send alert: Timed out (too late) | alert=mail client=client1");
    assert!(world.results().is_empty(), "nobody waits for them");
}

#[test]
fn a_flood_of_alerts_is_told_piece_by_piece_and_in_order() {
    let mut world = World::new();
    for _ in 0..250 {
        world.ask(alert(&[]));
    }
    assert_eq!(world.alerts.len(), 100);
    let numbers: Vec<String> =
        (0..250).map(|_| world.alerted(OK.0, OK.1)["CRM_alert_node_sequence"].clone()).collect();
    assert_eq!(numbers, (1..=250).map(|number| number.to_string()).collect::<Vec<_>>());
}

#[test]
fn the_last_alerts_are_sent_before_the_end() {
    let mut world = World::new();
    world.ask(alert(&[]));
    world.ask(alert(&[]));
    world.feed(Input::Shutdown);
    world.alerted(OK.0, OK.1);
    world.pass(34_999);
    assert_eq!(world.exit, None);
    world.alerted(OK.0, OK.1);
    assert_eq!(world.exit, Some(ExitCode::OK));

    let mut world = World::new();
    world.ask(alert(&[]));
    world.feed(Input::Shutdown);
    world.pass(35_000);
    assert_eq!(world.exit, Some(ExitCode::OK), "one that does not end is not waited for");

    let mut world = World::new();
    world.feed(Input::Shutdown);
    assert_eq!(world.exit, Some(ExitCode::OK));
}

#[test]
fn an_alert_needs_an_agent_and_a_privileged_client() {
    let mut world = World::new();
    let nameless = Request::Alert(Alert {
        id: "mail".into(),
        path: String::new(),
        timeout_ms: 0,
        variables: Parameters::new(),
    });
    assert_eq!(world.ask(nameless), LegacyRc::EINVAL.value());
    world.connect(ClientId(2), false);
    assert_eq!(world.ask_as(ClientId(2), Command::new(alert(&[]))).rc, LegacyRc::EACCES.value());
    assert!(world.alerts.is_empty());
}
