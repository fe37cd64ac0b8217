// SPDX-License-Identifier: GPL-2.0-or-later
//! Resources of class stonith, whose operations are delegated to the fencer.
//!
//! A start registers the device and monitors it once. A stop unregisters it. A probe is answered locally, by whether
//! this executor has started the device.

use super::Executor;
use super::operation::{Ended, Op, OpNumber, State};
use messages::core::{Level, Output, Service};
use messages::execd::Exec;
use messages::fencer::{self, ActionResult, Device, Event, Reply, Request, options};
use model::{ExecStatus, Interval, Now, OcfCode};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Added to an operation's timeout, because the fencer may queue it.
const FENCER_QUEUE_MARGIN: Duration = Duration::from_secs(60);

/// The time that an operation waits for a fencer connection, as in Pacemaker (ten attempts, two seconds apart). A
/// fencer respawns within a second.
const FENCER_CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// Whether a device is known to the fencer, as far as this executor can tell.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum DeviceState {
    /// Never started, or stopped.
    #[default]
    Stopped,
    Started,
    /// Started, but the fencer connection was lost since.
    Lost,
}

/// The purpose of a call to the fencer.
#[derive(Clone, Copy, Debug)]
enum Purpose {
    Hello,
    Register(OpNumber),
    Remove(OpNumber),
    Monitor(OpNumber),
}

/// The connection to the fencer.
#[derive(Debug, Default)]
pub(super) struct Fencer {
    /// Whether the fencer has answered the registration.
    ready: bool,
    last_call: i32,
    calls: BTreeMap<i32, Purpose>,
    /// The agents of the started devices whose last operation has succeeded, by resource. A clean-up does not remove a device
    /// from the fencer, and starting it elsewhere would move other resources to balance the nodes (rule L9).
    healthy: BTreeMap<String, messages::execd::Agent>,
    /// Operations that wait for the connection.
    awaited_by: BTreeSet<OpNumber>,
}

impl Executor {
    /// Sends a request, and returns its call ID. A monitor's result arrives as an event with that ID, all others as
    /// responses.
    fn call_fencer(&mut self, request: Request, purpose: Purpose, timeout_s: u32) -> i32 {
        self.fencer.last_call = self.fencer.last_call.checked_add(1).unwrap_or(1);
        let call = self.fencer.last_call;
        let respond = !matches!(purpose, Purpose::Monitor(_));
        let options = if respond { options::SYNC } else { 0 };
        let message = fencer::Command::new(request, call, options, timeout_s).to_xml();
        self.fencer.calls.insert(call, purpose);
        self.outputs.push_back(Output::Call { service: Service::Fenced, call, respond, message });
        call
    }

    pub(super) fn fencer_up(&mut self) {
        self.fencer.ready = false;
        self.fencer.calls.clear();
        self.fencer.healthy.clear();
        self.call_fencer(Request::Register { client_name: "pacemaker-execd".into() }, Purpose::Hello, 0);
    }

    pub(super) fn fencer_down(&mut self, now: Now) {
        if std::mem::take(&mut self.fencer.ready) {
            self.log(
                Level::Warning,
                "Connection to fencer lost (fence device monitors fail until it is restored)".to_owned(),
            );
        }
        self.fencer.calls.clear();
        for resource in self.resources.values_mut() {
            if resource.device == DeviceState::Started {
                resource.device = DeviceState::Lost;
            }
        }
        let is_device = |op: &Op| {
            self.resources.get(&op.exec.resource).is_some_and(|resource| resource.agent.class == "stonith")
                || matches!(op.state, State::AtFencer { .. })
        };
        let lost = self.ops.iter().filter(|(_, op)| is_device(op));
        let lost: Vec<_> = lost.map(|(number, op)| (*number, op.exec.clone(), op.state)).collect();
        for (number, exec, state) in lost {
            // Starts and stops are retried with the next fencer. The devices are unmonitored, so all monitors fail,
            // including those that are queued or between runs.
            match (exec.action.as_str(), state) {
                ("start" | "stop", State::AtFencer { .. }) => self.await_fencer(number, &exec, now),
                ("start" | "stop", _) => {}
                _ => self.fencing_ended(number, &not_connected("Lost connection to fencer"), now),
            }
        }
    }

    fn await_fencer(&mut self, number: OpNumber, exec: &Exec, now: Now) {
        if self.fencer.awaited_by.insert(number) {
            let until = now.instant + Duration::from_millis(exec.timeout_ms).min(FENCER_CONNECT_TIMEOUT);
            self.set_state(number, State::AtFencer { call: 0, until });
        }
    }

    fn fencer_registered(&mut self, now: Now) {
        self.fencer.ready = true;
        for number in std::mem::take(&mut self.fencer.awaited_by) {
            let Some(exec) = self.ops.get(&number).map(|op| op.exec.clone()) else { continue };
            let Some(agent) = self.resources.get(&exec.resource).map(|resource| resource.agent.kind.clone())
            else {
                continue;
            };
            self.execute_fencing(number, &exec, &agent, now);
        }
    }

    pub(super) fn execute_fencing(&mut self, number: OpNumber, exec: &Exec, agent: &str, now: Now) {
        if exec.action == "monitor" && exec.interval.is_zero() {
            self.probe(number, &exec.resource, now);
            return;
        }
        if !self.fencer.ready {
            self.await_fencer(number, exec, now);
            return;
        }
        let timeout_s = seconds(exec.timeout_ms);
        let call = match exec.action.as_str() {
            "start" => {
                let device = Device {
                    id: exec.resource.clone(),
                    agent: agent.to_owned(),
                    namespace: None,
                    provides: None,
                    parameters: exec.parameters.clone(),
                };
                self.call_fencer(Request::RegisterDevice(device), Purpose::Register(number), timeout_s)
            }
            "stop" => {
                let id = exec.resource.clone();
                self.call_fencer(Request::RemoveDevice { id }, Purpose::Remove(number), timeout_s)
            }
            "monitor" => self.monitor(number, exec, timeout_s),
            action => {
                let reason = format!("Fence devices have no action '{action}'");
                let ended = Ended::new(OcfCode::UNIMPLEMENT_FEATURE, ExecStatus::Error, Some(reason));
                self.finish(number, ended, now);
                return;
            }
        };
        self.wait_for_fencer(number, call, exec, now);
    }

    fn monitor(&mut self, number: OpNumber, exec: &Exec, timeout_s: u32) -> i32 {
        let request =
            Request::Execute { device: exec.resource.clone(), action: "monitor".into(), target: None };
        self.call_fencer(request, Purpose::Monitor(number), timeout_s)
    }

    fn wait_for_fencer(&mut self, number: OpNumber, call: i32, exec: &Exec, now: Now) {
        // The fencer prefers the device's own timeout to the operation's.
        let own = exec.parameters.get("pcmk_monitor_timeout").and_then(|text| text.parse::<Interval>().ok());
        let timeout = Duration::from_millis(exec.timeout_ms).max(own.map_or(Duration::ZERO, Duration::from));
        let until = now.instant + timeout + FENCER_QUEUE_MARGIN;
        self.set_state(number, State::AtFencer { call, until });
    }

    fn probe(&mut self, number: OpNumber, resource: &str, now: Now) {
        let ended = match self.resources.get(resource).map(|known| known.device).unwrap_or_default() {
            DeviceState::Stopped => Ended::new(OcfCode::NOT_RUNNING, ExecStatus::Done, None),
            DeviceState::Started => Ended::new(OcfCode::OK, ExecStatus::Done, None),
            DeviceState::Lost => Ended::new(
                OcfCode::UNKNOWN_ERROR,
                ExecStatus::Error,
                Some("Lost connection to fencer".to_owned()),
            ),
        };
        self.finish(number, ended, now);
    }

    pub(super) fn fencer_response(&mut self, call: i32, message: &xml::Element, now: Now) {
        let Some(purpose) = self.fencer.calls.remove(&call) else { return };
        let result =
            Reply::from_xml(message).map_or_else(|| ActionResult::read(message), |reply| reply.result);
        match purpose {
            Purpose::Hello => self.fencer_registered(now),
            Purpose::Remove(number) | Purpose::Monitor(number) => self.fencing_ended(number, &result, now),
            Purpose::Register(number) if result.is_ok() => {
                let Some(exec) = self.ops.get(&number).map(|op| op.exec.clone()) else { return };
                let call = self.monitor(number, &exec, seconds(exec.timeout_ms));
                self.wait_for_fencer(number, call, &exec, now);
            }
            Purpose::Register(number) => self.fencing_ended(number, &result, now),
        }
    }

    pub(super) fn fencer_event(&mut self, message: &xml::Element, now: Now) {
        if let Some(Event::Reply(reply)) = Event::from_xml(message)
            && let Some(Purpose::Monitor(number)) = self.fencer.calls.get(&reply.call_id).copied()
        {
            self.fencer.calls.remove(&reply.call_id);
            self.fencing_ended(number, &reply.result, now);
        }
    }

    pub(super) fn fencer_timed_out(&mut self, number: OpNumber, now: Now) {
        let is_stop = self.ops.get(&number).is_some_and(|op| op.exec.action == "stop");
        let result = match self.fencer.awaited_by.remove(&number) {
            // The registration has ended with the fencer. A failure would hold up the shutdown after the fencer's fatal exit.
            true if is_stop => ActionResult::ok(),
            true => not_connected("No connection to fencer"),
            false => ActionResult::not_done(ExecStatus::Timeout, "Fencer did not answer in time"),
        };
        self.fencing_ended(number, &result, now);
    }

    fn fencing_ended(&mut self, number: OpNumber, result: &ActionResult, now: Now) {
        let Some(op) = self.ops.get(&number) else { return };
        let (resource, action) = (op.exec.resource.clone(), op.exec.action.clone());
        let ended = to_executor_result(&action, result);
        if ended.is_ok()
            && !op.cancelled
            && let Some(resource) = self.resources.get_mut(&resource)
        {
            match action.as_str() {
                "start" => resource.device = DeviceState::Started,
                "stop" => resource.device = DeviceState::Stopped,
                _ => {}
            }
        }
        let started = self.resources.get(&resource).filter(|known| known.device == DeviceState::Started);
        if !ended.is_ok() || action == "stop" {
            self.fencer.healthy.remove(&resource);
        } else if let Some(known) = started {
            self.fencer.healthy.insert(resource, known.agent.clone());
        }
        self.finish(number, ended, now);
    }
}

impl Fencer {
    /// Returns the state of a resource that is being registered.
    pub(super) fn state_of(&self, id: &str, agent: &messages::execd::Agent) -> DeviceState {
        if self.healthy.get(id) == Some(agent) { DeviceState::Started } else { DeviceState::Stopped }
    }
}

fn not_connected(reason: &str) -> ActionResult {
    ActionResult::not_done(ExecStatus::NotConnected, reason)
}

fn seconds(ms: u64) -> u32 {
    u32::try_from(ms.div_ceil(1000)).unwrap_or(u32::MAX)
}

/// Maps a fencer result to an executor result.
fn to_executor_result(action: &str, result: &ActionResult) -> Ended {
    let failed = OcfCode::UNKNOWN_ERROR;
    let (rc, status) = match result.status {
        _ if result.is_ok() => (OcfCode::OK, ExecStatus::Done),
        ExecStatus::NotConnected | ExecStatus::Invalid => (failed, ExecStatus::Error),
        ExecStatus::NoFenceDevice => match action {
            "monitor" => (OcfCode::NOT_RUNNING, ExecStatus::Error),
            "stop" => (OcfCode::OK, ExecStatus::Done),
            _ => (OcfCode::NOT_INSTALLED, ExecStatus::Error),
        },
        ExecStatus::NotInstalled => (OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled),
        ExecStatus::NotSupported => (OcfCode::UNIMPLEMENT_FEATURE, ExecStatus::NotSupported),
        status => (failed, status),
    };
    Ended { output: result.output.clone(), ..Ended::new(rc, status, result.reason.clone()) }
}
