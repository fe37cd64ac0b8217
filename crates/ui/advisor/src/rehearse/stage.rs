// SPDX-License-Identifier: GPL-2.0-or-later
//! Queries fence devices on any node through the local fencer.

use ::advice::rehearse::{Device, Outcome, Targeting, WATCHDOG};
use agents::{Catalogue, Description, Finder, Standard, fence};
use diagnostics::Failure;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::fencer::{
    ActionResult, Command, Event, Fence, HistoryEntry, Reply, Request, history_from_xml, options,
};
use model::{ExecStatus, ExitCode, NodeName};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(super) const CLIENT: &str = "systole-rehearse";
const FENCING_TIMEOUT_S: u32 = 60;
/// A fence agent's `status` exit code for a plug that is off.
const IS_OFF: i32 = 2;
/// Extra time allowed for a reply, beyond the action's timeout.
const GRACE: Duration = Duration::from_secs(10);

/// A connection to the fencer.
pub(super) struct Stage {
    client: Client,
    timeout_s: u32,
    last_call: i32,
    /// The end of the wait for a requested fencing.
    deadline: Instant,
    /// Caches whether each agent supports the `status` action.
    has_status: BTreeMap<String, bool>,
}

impl Stage {
    pub fn open(timeout_s: u32) -> Result<Stage, Failure> {
        Stage::open_as(CLIENT, timeout_s)
    }

    pub fn open_as(client_name: &str, timeout_s: u32) -> Result<Stage, Failure> {
        let client = Client::connect("stonith-ng", &ClientOptions::from_environment())
            .map_err(|error| Failure::connection_failed("the fencer", &error))?;
        let mut stage =
            Stage { client, timeout_s, last_call: 0, deadline: Instant::now(), has_status: BTreeMap::new() };
        let hello = Command::new(Request::Register { client_name: client_name.into() }, 0, 0, 0);
        stage.client.request(&hello.to_xml(), None).map_err(lost)?;
        Ok(stage)
    }

    /// Runs a non-fencing device action through the fencer on `host`.
    fn ask(&mut self, host: &str, device: &str, action: &str, target: &str) -> Result<ActionResult, Failure> {
        let [host, device, action, target] = [host, device, action, target].map(str::to_owned);
        self.last_call += 1;
        let request = Request::Rehearse { host, device, action, target };
        let command = Command::new(request, self.last_call, options::SYNC, self.timeout_s);
        let patience = Duration::from_secs(self.timeout_s.into()) + GRACE;
        let answer = self.client.request(&command.to_xml(), Some(patience)).map_err(lost)?;
        Ok(Reply::from_xml(&answer).map_or_else(|| ActionResult::read(&answer), |reply| reply.result))
    }

    /// Tests whether `host` can use a device for a target. Returns the outcome and the duration in milliseconds.
    pub fn try_device(
        &mut self,
        host: &str,
        device: &Device,
        target: &str,
    ) -> Result<(Outcome, u64), Failure> {
        if device.targeting == Targeting::Excluded {
            return Ok((Outcome::Absent, 0));
        }
        if device.targeting == Targeting::MustList {
            let listed = self.ask(host, &device.id, "list", target)?;
            let targets = fence::targets(listed.output.as_deref().unwrap_or_default());
            if listed.is_ok() && !targets.iter().any(|known| NodeName::same(known, target)) {
                return Ok((Outcome::Absent, 0));
            }
        }
        let action =
            if device.id != WATCHDOG && self.has_status(&device.agent) { "status" } else { "monitor" };
        let begin = Instant::now();
        let result = self.ask(host, &device.id, action, target)?;
        let took_ms = u64::try_from(begin.elapsed().as_millis()).unwrap_or(u64::MAX);
        let is_answer = result.is_ok() || action == "status" && says_off(&result);
        let outcome = match result.status {
            ExecStatus::NoFenceDevice => Outcome::Absent,
            _ if is_answer => Outcome::Works,
            status => {
                let word = if status == ExecStatus::Done { result.exit.as_str() } else { status.as_str() };
                Outcome::Failed(result.reason.unwrap_or_else(|| word.to_owned()))
            }
        };
        Ok((outcome, took_ms))
    }

    /// Queries the target's power state from `host`. Returns `None` if the device does not report it.
    pub fn is_off(&mut self, host: &str, device: &Device, target: &str) -> Result<Option<bool>, Failure> {
        if device.id == WATCHDOG || !self.has_status(&device.agent) {
            return Ok(None);
        }
        let result = self.ask(host, &device.id, "status", target)?;
        Ok(if result.is_ok() { Some(false) } else { says_off(&result).then_some(true) })
    }

    /// Returns whether an agent supports `status`. Most do, so this is assumed if it is not installed locally.
    fn has_status(&mut self, agent: &str) -> bool {
        if let Some(known) = self.has_status.get(agent) {
            return *known;
        }
        let has_status = describe(agent).is_none_or(|it| it.action("status").is_some());
        self.has_status.insert(agent.to_owned(), has_status);
        has_status
    }

    pub fn history(&mut self, target: &str) -> Result<Vec<HistoryEntry>, Failure> {
        self.last_call += 1;
        let request = Request::History { target: Some(target.to_owned()), known: None };
        let command = Command::new(request, self.last_call, options::SYNC, self.timeout_s);
        let answer = self.client.request(&command.to_xml(), Some(GRACE)).map_err(lost)?;
        let list = Reply::from_xml(&answer).and_then(|reply| reply.data);
        Ok(list.as_ref().map(history_from_xml).unwrap_or_default().0)
    }

    /// Asks for the target to be fenced or powered on.
    pub fn request_fencing(&mut self, target: &str, action: &str) -> Result<(), Failure> {
        self.last_call += 1;
        let fence = Fence { target: target.to_owned(), action: action.to_owned(), ..Fence::default() };
        let command =
            Command::new(Request::Fence(fence), self.last_call, options::TIMEOUT_UPDATES, FENCING_TIMEOUT_S);
        self.deadline = deadline(FENCING_TIMEOUT_S);
        self.client.send(&command.to_xml()).map_err(lost)
    }

    /// Waits for the result of that request, at most for `patience`.
    pub fn fencing_result(&mut self, patience: Duration) -> Result<Option<ActionResult>, Failure> {
        match self.client.next_event(Some(patience)).map_err(lost)?.as_ref().and_then(Event::from_xml) {
            Some(Event::Reply(reply)) if reply.call_id == self.last_call => return Ok(Some(reply.result)),
            Some(Event::Timeout { call_id, timeout_s }) if call_id == self.last_call => {
                self.deadline = deadline(timeout_s);
            }
            _ => {}
        }
        let is_late = Instant::now() > self.deadline;
        Ok(is_late.then(|| ActionResult::not_done(ExecStatus::Timeout, "The fencer did not answer in time")))
    }
}

fn deadline(timeout_s: u32) -> Instant {
    Instant::now() + Duration::from_secs(timeout_s.into()) + GRACE
}

/// Whether an agent cuts a node off from its storage or network, and so leaves it running. Such agents unfence by themselves.
pub(super) fn is_fabric(agent: &str) -> bool {
    describe(agent).is_some_and(|it| it.action("on").is_some_and(|action| action.automatic))
}

/// `None` if the agent is not installed locally.
fn describe(agent: &str) -> Option<Arc<Description>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let catalogue = Catalogue::new(Finder::from_environment());
    runtime.block_on(catalogue.agent(Standard::Stonith, "", agent)).ok()
}

fn says_off(result: &ActionResult) -> bool {
    result.status == ExecStatus::Done && result.exit == ExitCode::new(IS_OFF)
}

fn lost(error: ipc::RequestError) -> Failure {
    Failure::request_failed("the fencer", &error)
}
