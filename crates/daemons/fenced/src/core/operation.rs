// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster-wide fencing operation: its request, its capable peers and its progress.

use super::peer::Peer;
use fencing_topology::Topology;
use messages::fencer::{
    ActionResult, ClientStamp, Command, ConfigVersion, FenceNotice, HistoryEntry, OpState, options,
};
use model::{Instant, MachineState, Now, WallTime};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// The phase of remapping. A reboot with several devices becomes `off` with all of them, then `on` with all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Requested,
    Off,
    On,
}

#[derive(Debug)]
pub(super) struct Operation {
    pub id: String,
    pub requested: String,
    pub phase: Phase,
    pub target: String,
    /// The node whose fencer drives it.
    pub origin: String,
    /// Whether this fencer drives the operation.
    pub is_owner: bool,
    pub client: ClientStamp,
    pub call_id: i32,
    pub options: u32,
    pub base_timeout_s: u32,
    pub delay_s: i32,
    pub relay_of: Option<String>,
    pub planned_with: Option<ConfigVersion>,
    pub reason: Option<String>,
    pub state: OpState,
    pub delegate: Option<String>,
    created: Instant,
    /// The duration that the owner reported. The operation may have begun before this node learned of it.
    pub lasted: Duration,
    pub completed: WallTime,
    pub result: ActionResult,
    /// The peers that were active when the query was sent.
    pub expected: BTreeSet<String>,
    pub replied: BTreeSet<String>,
    pub peers: Vec<Peer>,
    /// The peer to which the latest step was delegated.
    pub asked: Option<String>,
    /// Whether the next step waits for more query replies.
    pub awaits_answers: bool,
    /// Peers that have timed out on the current step.
    pub overdue: Vec<String>,
    pub level: u32,
    /// All devices of the current level; `devices` has the remaining ones.
    pub level_devices: Vec<String>,
    pub devices: VecDeque<String>,
    /// Devices that unfence nodes when they join.
    pub automatic: Vec<String>,
    /// IDs of the operations merged into this one.
    pub duplicates: Vec<String>,
    /// Whether the target has rejoined during the operation.
    pub has_returned: bool,
    /// The target has been a member without a fencer since the wait for its watchdog began, so it was not reset (rule
    /// F4).
    pub is_target_lingering: bool,
    pub total_timeout_s: u32,
    /// Whether the result has been broadcast.
    pub is_ending: bool,
    /// Whether local clients have been notified of the result.
    pub is_notified: bool,
}

impl Operation {
    /// Creates an operation from a request.
    pub fn new(
        id: String,
        command: &Command,
        target: &str,
        action: &str,
        origin: &str,
        now: Now,
    ) -> Operation {
        Operation {
            id,
            requested: action.to_owned(),
            phase: Phase::Requested,
            target: target.to_owned(),
            origin: origin.to_owned(),
            is_owner: false,
            client: command.client.clone(),
            call_id: command.call_id,
            options: command.options & !options::TARGET_IS_NODE_ID,
            base_timeout_s: command.timeout_s,
            delay_s: 0,
            relay_of: None,
            planned_with: command.planned_with,
            reason: command.reason.clone(),
            state: OpState::Query,
            delegate: None,
            created: now.instant,
            lasted: Duration::ZERO,
            completed: WallTime::default(),
            result: ActionResult::ok(),
            expected: BTreeSet::new(),
            replied: BTreeSet::new(),
            peers: Vec::new(),
            asked: None,
            awaits_answers: false,
            overdue: Vec::new(),
            level: 0,
            level_devices: Vec::new(),
            devices: VecDeque::new(),
            automatic: Vec::new(),
            duplicates: Vec::new(),
            has_returned: false,
            is_target_lingering: false,
            total_timeout_s: 0,
            is_ending: false,
            is_notified: false,
        }
    }

    /// Creates an operation from a peer's history entry.
    pub fn from_history(id: String, entry: HistoryEntry, now: Now) -> Operation {
        let client = ClientStamp { id: None, name: entry.client_name, node: None };
        let none = Command { client, ..Command::new(messages::fencer::Request::TimeoutUpdate, 0, 0, 0) };
        Operation {
            reason: entry.reason,
            state: entry.state,
            delegate: entry.delegate,
            completed: entry.completed,
            result: entry.result,
            is_notified: true,
            ..Operation::new(id, &none, &entry.target, &entry.action, &entry.origin, now)
        }
    }

    pub fn to_history(&self) -> HistoryEntry {
        HistoryEntry {
            remote_op: Some(self.id.clone()),
            target: self.target.clone(),
            action: self.action().to_owned(),
            origin: self.origin.clone(),
            delegate: self.delegate.clone(),
            client_name: self.client.name.clone(),
            reason: self.reason.clone(),
            completed: self.completed,
            state: self.state,
            result: self.result.clone(),
        }
    }

    /// Builds the notification of the current state.
    pub fn notice(&self, now: Now) -> FenceNotice {
        FenceNotice {
            remote_op: self.id.clone(),
            state: self.state,
            target: self.target.clone(),
            action: self.requested.clone(),
            delegate: self.delegate.clone(),
            origin: self.origin.clone(),
            client_id: self.client.id.clone(),
            client_name: self.client.name.clone(),
            result: self.result.clone(),
            lasted_ms: u64::try_from(self.age(now).max(self.lasted).as_millis()).ok(),
        }
    }

    /// Returns the action of the current phase.
    pub fn action(&self) -> &str {
        match self.phase {
            Phase::Requested => &self.requested,
            Phase::Off => "off",
            Phase::On => "on",
        }
    }

    /// Returns the states for the simulator's coverage.
    pub fn states(&self) -> Vec<MachineState> {
        let state = match self.state {
            OpState::Done => return vec![MachineState::Fenced],
            OpState::Failed => return vec![MachineState::FencingFailed],
            OpState::Duplicate => MachineState::Duplicate,
            OpState::Query => MachineState::Query,
            OpState::Exec => MachineState::Exec,
        };
        let besides = [
            (!self.overdue.is_empty()).then_some(MachineState::Overdue),
            self.has_returned.then_some(MachineState::TargetBack),
            (self.phase != Phase::Requested).then_some(MachineState::Remapped),
        ];
        besides.into_iter().flatten().chain([state]).collect()
    }

    pub fn client_name(&self) -> &str {
        self.client.name.as_deref().unwrap_or("unknown")
    }

    /// Returns the abbreviated ID for the log.
    pub fn short_id(&self) -> &str {
        self.id.get(..8).unwrap_or(&self.id)
    }

    /// Whether the operation uses a fencing topology.
    pub fn has_levels(&self) -> bool {
        self.options & options::TOPOLOGY != 0
    }

    /// Whether all queried peers that are still active have replied.
    pub fn all_have_replied(&self, active: &BTreeSet<String>) -> bool {
        self.expected.intersection(active).all(|peer| self.replied.contains(peer))
    }

    pub fn target_has_replied(&self) -> bool {
        self.replied.iter().any(|peer| peer.eq_ignore_ascii_case(&self.target))
    }

    /// Whether this is an unfencing that lacks the reply of its active target. Only the target reports the devices that
    /// have to run there.
    pub fn awaits_target(&self, active: &BTreeSet<String>) -> bool {
        let mut expected = self.expected.intersection(active);
        self.requested == "on"
            && expected.any(|peer| peer.eq_ignore_ascii_case(&self.target))
            && !self.target_has_replied()
    }

    /// Treats the devices that have to unfence as one level, unless every peer that might be asked has all of them.
    pub fn require_automatic_devices(&mut self) {
        let has_all = |peer: &Peer| {
            self.automatic.iter().all(|id| peer.devices.iter().any(|usable| usable.device.id == *id))
        };
        if self.requested == "on" && !self.has_levels() && !self.peers.iter().all(has_all) {
            self.options |= options::TOPOLOGY;
            self.devices = self.automatic.iter().cloned().collect();
        }
    }

    pub fn age(&self, now: Now) -> Duration {
        now.instant.since(self.created)
    }

    /// Returns the age in whole seconds.
    pub fn age_s(&self, now: Now) -> u64 {
        self.age(now).as_secs()
    }

    /// Advances to the target's next fencing level. Returns false if there is none.
    pub fn next_level(&mut self, topology: &Topology) -> bool {
        self.phase = Phase::Requested;
        self.overdue.clear();
        let Some((level, devices)) = topology.next_level(&self.target, self.level) else { return false };
        self.options |= options::TOPOLOGY;
        self.level = level;
        self.devices = devices.iter().cloned().collect();
        self.level_devices = devices;
        // The requested delay applies only to the first level.
        if level > 1 {
            self.delay_s = self.delay_s.min(0);
        }
        if self.level_devices.len() > 1 && self.requested == "reboot" {
            self.phase = Phase::Off;
        }
        true
    }

    /// Marks the current device as done, and returns whether another remains.
    pub fn next_device(&mut self) -> bool {
        self.overdue.clear();
        if let Some(done) = self.devices.pop_front()
            && self.phase == Phase::Requested
            && self.requested == "on"
        {
            self.automatic.retain(|id| *id != done);
            if self.devices.is_empty() {
                self.devices = self.automatic.iter().cloned().collect();
            }
        }
        if self.devices.is_empty() && self.phase == Phase::Off {
            // Devices that unfence when the node joins do so then, not now.
            self.phase = Phase::On;
            let by_hand = self.level_devices.iter().filter(|id| !self.automatic.contains(id));
            self.devices = by_hand.cloned().collect();
        }
        self.delay_s = self.delay_s.min(0);
        !self.devices.is_empty()
    }
}
