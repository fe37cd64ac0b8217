// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs alert agents, independently of resource operations: limits their concurrency, numbers them, and delays the
//! executor's exit for them. Clients choose the events and recipients.

use super::{Effect, Event, Executor};
use messages::core::{ClientId, EffectId, Level, Output};
use messages::execd::Alert;
use model::{ExecStatus, ExitCode, Instant, Now, OcfCode};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// Limit on concurrent alert agents. Mass failures cause an alert each, which must not slow recovery.
const CONCURRENT_MAX: usize = 100;

/// Extra time for an agent to exit after its timeout.
const GRACE: Duration = Duration::from_secs(5);

/// The variable by which agents order alerts that overtake each other.
const SEQUENCE: &str = "CRM_alert_node_sequence";
/// The same for agents from before Pacemaker 1.1.15, whose names only older controllers send.
const OLD_SEQUENCE: &str = "CRM_notify_node_sequence";

/// An alert, and the name of the requesting client.
#[derive(Debug)]
struct PendingAlert {
    alert: Alert,
    client: String,
}

/// The queued and running alerts.
#[derive(Debug, Default)]
pub(super) struct Alerts {
    last_sequence: u64,
    waiting: VecDeque<PendingAlert>,
    running: BTreeMap<EffectId, PendingAlert>,
    pub end: ShutdownPhase,
}

/// The progress of the executor's shutdown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ShutdownPhase {
    #[default]
    NotRequested,
    /// Waiting for pending alerts until this deadline.
    Draining(Instant),
    Complete,
}

impl Alerts {
    fn all(&self) -> impl Iterator<Item = &PendingAlert> {
        self.running.values().chain(&self.waiting)
    }
}

impl Executor {
    pub(super) fn send_alert(&mut self, client: ClientId, mut alert: Alert) {
        let client = self.clients.get(&client).and_then(|known| known.name.clone()).unwrap_or_default();
        self.log(Level::Info, format!("Executing alert {} for {client}", alert.id));
        self.alerts.last_sequence += 1;
        let sequence = self.alerts.last_sequence.to_string();
        if alert.variables.keys().any(|name| name.starts_with("CRM_notify_")) {
            alert.variables.insert(OLD_SEQUENCE.to_owned(), sequence.clone());
        }
        alert.variables.insert(SEQUENCE.to_owned(), sequence);
        self.alerts.waiting.push_back(PendingAlert { alert, client });
        self.run_alerts();
    }

    fn run_alerts(&mut self) {
        while self.alerts.running.len() < CONCURRENT_MAX
            && let Some(wanted) = self.alerts.waiting.pop_front()
        {
            let id = self.next_effect();
            self.outputs.push_back(Output::Effect { id, effect: Effect::Alert(wanted.alert.clone()) });
            self.alerts.running.insert(id, wanted);
        }
    }

    /// Handles an effect's result if the effect was an alert.
    pub(super) fn alert_ended(&mut self, effect: EffectId, event: &Event) {
        let Event::Exited { pid, rc, status, reason, .. } = event else { return };
        let Some(PendingAlert { alert, client }) = self.alerts.running.remove(&effect) else { return };
        self.log_output(&alert.id, event);
        let which = format!(" | alert={} client={client}", alert.id);
        let pid = pid.unwrap_or_default();
        let (level, text) = match (*status, *rc) {
            (ExecStatus::Done, OcfCode::OK) => (Level::Debug, format!("Alert [{pid}] completed")),
            (ExecStatus::Done, rc) => {
                let text = format!("Alert [{pid}] completed but exited with status {}", rc.value());
                (Level::Notice, text)
            }
            (status, _) => {
                let reason = reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
                (Level::Notice, format!("Could not send alert: {status}{reason}"))
            }
        };
        self.log(level, text + &which);
        self.run_alerts();
    }

    /// Exits once all alerts are sent. The last ones report the stops of this node's resources.
    pub(super) fn shut_down(&mut self, now: Now) {
        let (clients, running) = (self.clients.len(), self.occupied.len());
        let text = format!("Terminating with {clients} clients and {running} operations running");
        self.log(Level::Info, text);
        if let Some(longest_ms) = self.alerts.all().map(|wanted| wanted.alert.timeout_ms).max() {
            self.alerts.end =
                ShutdownPhase::Draining(now.instant + Duration::from_millis(longest_ms) + GRACE);
            // No more requests are accepted.
            for client in std::mem::take(&mut self.clients).into_keys() {
                self.outputs.push_back(Output::Disconnect { client });
            }
        } else {
            self.exit();
        }
    }

    fn exit(&mut self) {
        self.alerts.end = ShutdownPhase::Complete;
        self.outputs.push_back(Output::Exit { code: ExitCode::OK });
    }

    /// Exits if no alert is pending or the deadline has passed.
    pub(super) fn end_after_alerts(&mut self, now: Now) {
        let ShutdownPhase::Draining(end) = self.alerts.end else { return };
        let (left, is_late) = (self.alerts.all().count(), end <= now.instant);
        if left > 0 && is_late {
            self.log(Level::Warning, format!("Terminating though {left} alerts have not been sent"));
        }
        if left == 0 || is_late {
            self.exit();
        }
    }
}
