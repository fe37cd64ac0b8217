// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing without a device (`fencing-watchdog-timeout`). A reachable target resets itself on request; an unreachable one is
//! reset by its watchdog, which SBD no longer feeds. The other nodes wait for that, but only if the target's
//! `announcements` show that it must happen. Fencers `exchange` those, and a clean stop ends with a `withdrawal`.
//!
//! The device `watchdog` represents this method and runs no agent. Each node has one that targets only itself,
//! unless the configuration restricts it to certain nodes.

mod admitting;
mod announcements;
mod disarming;
mod exchange;
mod timing;
mod withdrawal;
mod witnesses;

use super::cib::Link;
use super::evidence::TargetWatchdog;
use super::io::{Io, ReplyTo};
use super::nodes::{NO_NODE_NAME, Nodes};
use exchange::Exchange;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, Device, SbdState, WATCHDOG_ID};
use model::options::fencing as parameter;
use model::reset_time::Timeouts;
use model::{ExecStatus, ExitCode, Instant, NodeName, lenient};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use timing::Timeout;
use withdrawal::Withdrawal;

/// The watchdog device's agent name, and the internal name that Pacemaker's fencers use.
const AGENTS: [&str; 2] = ["fence_watchdog", "#watchdog"];

/// The state of watchdog fencing.
#[derive(Clone, Debug)]
pub(super) struct Watchdog {
    /// `SBD_WATCHDOG_TIMEOUT` of this node; `None` if SBD did not run when the fencer started.
    own: Option<Duration>,
    /// The current state of the local SBD.
    sbd: SbdState,
    timeout: Timeout,
    timeouts: Timeouts,
    /// The IDs of the devices that write to SBD's disks, also those that this node cannot use.
    disk_devices: Vec<String>,
    /// `fencing-watchdog-lease`.
    uses_leases: bool,
    /// The nodes that are fenced by their watchdogs; `None` for all.
    targets: Option<Vec<String>>,
    /// The nodes whose watchdogs have failed their last test.
    failed: BTreeSet<NodeName>,
    exchange: Exchange,
    admitting: Option<admitting::Admitting>,
    /// The open requests for the admission of other nodes.
    awaited: BTreeMap<NodeName, (ReplyTo, Command)>,
    disarming: disarming::Disarming,
    withdrawal: Withdrawal,
    witnesses: witnesses::Witnesses,
}

/// Announces the local watchdog, and records the announcements of others.
pub(super) struct Announcer<'a> {
    pub watchdog: &'a mut Watchdog,
    pub cib: &'a mut Link,
    pub io: &'a mut Io,
    pub nodes: &'a Nodes,
}

impl Watchdog {
    pub fn new(now: Instant) -> Watchdog {
        Watchdog {
            own: None,
            sbd: SbdState::Absent,
            timeout: Timeout::default(),
            timeouts: Timeouts::default(),
            disk_devices: Vec::new(),
            uses_leases: false,
            targets: None,
            failed: BTreeSet::new(),
            exchange: Exchange::new(now),
            admitting: None,
            awaited: BTreeMap::new(),
            disarming: disarming::Disarming::default(),
            withdrawal: Withdrawal::default(),
            witnesses: witnesses::Witnesses::default(),
        }
    }

    /// Handles actions other than fencing, since the device has no agent to run.
    pub fn answer(&self, action: &str) -> ActionResult {
        if self.timeout.seconds == 0 {
            return ActionResult::not_done(ExecStatus::NoFenceDevice, "Watchdog fence device not configured");
        }
        let targets = self.targets.iter().flatten().map(|target| format!("{target}\n"));
        let output = (action == "list").then(|| targets.collect());
        ActionResult { output, ..ActionResult::ok() }
    }

    pub fn set_sbd(&mut self, watchdog: Duration, state: SbdState) {
        (self.own, self.sbd) = (Some(watchdog), state);
    }

    /// Whether the node runs software that announces its SBD.
    pub fn is_announced(&self, node: &str) -> bool {
        self.exchange.announcements.get(node).is_some_and(|last| last.state != SbdState::Unannounced)
    }

    /// Returns what is known of a node's watchdog.
    pub fn of(&self, node: &str) -> TargetWatchdog {
        let last = self.exchange.announcements.get(node);
        TargetWatchdog {
            state: last.map_or(SbdState::Unannounced, |last| last.state),
            is_idle: last.is_some_and(|last| last.is_idle),
            has_failed_test: self.failed.contains(&node.into()),
            wait: Duration::from_secs(self.wait_s(node).into()),
            wait_beyond_msgwait: Duration::from_secs(self.beyond_msgwait_s(node).into()),
        }
    }

    pub fn set_failed(&mut self, nodes: BTreeSet<NodeName>) {
        self.failed = nodes;
    }

    pub fn set_boot(&mut self, id: Option<u64>, has_stood_down: bool) {
        (self.exchange.boot, self.exchange.has_stood_down) = (id, has_stood_down);
    }

    /// Returns the ID of the boot in which a node has sent its last bulletin.
    pub fn boot_of(&self, node: &NodeName) -> Option<u64> {
        self.exchange.boots.get(node).copied()
    }

    pub fn uses_leases(&self) -> bool {
        self.uses_leases
    }

    /// Whether every active fencer would end an overtaken operation's device actions when the target returns (rule F11).
    pub fn can_overtake(&self, nodes: &Nodes) -> bool {
        nodes.peers().iter().all(|peer| nodes.is_local(peer) || self.exchange.can_abort(peer))
    }

    pub fn is_for(&self, node: &str) -> bool {
        let is_listed = |targets: &Vec<String>| targets.iter().any(|target| NodeName::same(target, node));
        self.timeout.seconds > 0 && self.targets.as_ref().is_none_or(is_listed)
    }
}

/// Whether a device fences by watchdog.
pub(super) fn is_watchdog(device: &Device) -> bool {
    device.id == WATCHDOG_ID || AGENTS.contains(&device.agent.as_str())
}

impl Announcer<'_> {
    /// Reads `fencing-watchdog-timeout`. A negative value means twice the local watchdog timeout.
    pub fn configure_watchdog(&mut self, option: Option<&str>, uses_leases: bool) {
        self.watchdog.uses_leases = uses_leases;
        let ms = option.and_then(lenient::timeout_ms).unwrap_or(0);
        // Zero stands for a variable that is not set, and SBD then has its default.
        let default = Duration::from_secs(model::sbd::watchdog_s("").into());
        let own = self.watchdog.own.map_or(Duration::ZERO, |own| if own.is_zero() { default } else { own });
        let timeout = match u64::try_from(ms) {
            Ok(ms) => Duration::from_millis(ms),
            Err(_) => own * 2,
        };
        // Round up: too short a wait is unsafe.
        let seconds = timeout.as_secs() + u64::from(timeout.subsec_nanos() > 0);
        self.watchdog.timeout =
            Timeout { seconds: u32::try_from(seconds).unwrap_or(u32::MAX), is_automatic: ms < 0 };
        self.watchdog.targets = None;
    }

    /// Returns the watchdog device as the CIB or the executor defines it; `None` if it excludes this node.
    pub fn take_watchdog(&mut self, mut device: Device) -> Result<Option<Device>, ActionResult> {
        let problem = if self.watchdog.timeout.seconds == 0 {
            Some("fencing-watchdog-timeout is not set".to_owned())
        } else if !AGENTS.contains(&device.agent.as_str()) {
            Some(format!("its agent is '{}', expected '{}'", device.agent, AGENTS[0]))
        } else if device.id != WATCHDOG_ID {
            Some(format!("expected it to be named '{WATCHDOG_ID}'"))
        } else {
            None
        };
        if let Some(problem) = problem {
            let reason = format!("Ignoring watchdog fence device '{}': {problem}", device.id);
            self.io.log(Level::Error, reason.clone());
            return Err(ActionResult::not_done(ExecStatus::NoFenceDevice, reason));
        }
        let listed = agents::fence::targets(
            device.parameters.get(parameter::PCMK_HOST_LIST.name()).map_or("", String::as_str),
        );
        if device.agent == AGENTS[0] && !listed.is_empty() {
            self.watchdog.targets = Some(listed);
        }
        let local = self.nodes.local_name().to_owned();
        if !self.watchdog.is_for(&local) {
            return Ok(None);
        }
        device.parameters.insert("pcmk_host_list".to_owned(), local);
        Ok(Some(device))
    }

    /// Returns this node's implicit watchdog device, if it needs one. A node without a working watchdog must
    /// not be in the cluster: its peers would treat it as fenced while it still runs.
    pub fn require_watchdog(&mut self) -> Option<Device> {
        let local = self.nodes.local_name().to_owned();
        if local == NO_NODE_NAME || !self.watchdog.is_for(&local) {
            return None;
        }
        let timeout_s = self.watchdog.timeout.seconds;
        let problem = match self.watchdog.own {
            None => Some("SBD is not active (start it, or set the option to 0)".to_owned()),
            Some(own) if Duration::from_secs(timeout_s.into()) < own => {
                let own_s = own.as_secs();
                Some(format!(
                    "the watchdog waits {own_s}s (SBD_WATCHDOG_TIMEOUT): set the option to twice that"
                ))
            }
            Some(_) => None,
        };
        if let Some(problem) = problem {
            let text = format!("Shutting down: fencing-watchdog-timeout is {timeout_s}s, but {problem}");
            self.io.log(Level::Critical, text);
            self.stop(ExitCode::FATAL);
            return None;
        }
        self.announce_local();
        Some(Device { id: WATCHDOG_ID.into(), agent: AGENTS[1].into(), ..Device::default() })
    }
}
