// SPDX-License-Identifier: GPL-2.0-or-later
//! Searches for the local devices that can run an action on a target. A search is asynchronous, because it may run
//! agents.

use super::Runner;
use super::job::Job;
use crate::core::io::ReplyTo;
use crate::core::timers::Timer;
use messages::core::Level;
use messages::fencer::{Command, QueryReply, options};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The timeout for requests that specify none.
pub(super) const TIMEOUT_S: u32 = 60;

/// The use of a search's result.
#[derive(Clone, Debug)]
pub(super) enum Wanted {
    /// Reply to a query.
    Answer { reply_to: ReplyTo, command: Box<Command> },
    /// Fence with the first device, and fall back to the others.
    Fence(Box<Job>),
}

#[derive(Clone, Debug)]
pub(super) struct Search {
    pub wanted: Wanted,
    pub target: Option<String>,
    pub action: String,
    pub allow_self: bool,
    pub timeout_s: u32,
    /// The state of each device's host check.
    pub devices: BTreeMap<String, Finding>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// Waiting for the agent's metadata.
    AgentUnknown,
    /// Waiting for `list`.
    AwaitsList,
    /// Waiting for `status`.
    AwaitsStatus,
    /// The device timed out recently, and is checked only if no other is capable.
    Deferred,
    Can,
    Cannot,
}

impl Finding {
    /// Whether the check is pending.
    fn is_open(self) -> bool {
        matches!(self, Finding::AgentUnknown | Finding::AwaitsList | Finding::AwaitsStatus)
    }
}

impl Runner<'_> {
    /// Handles a device query from a client or a peer.
    pub fn query(
        &mut self,
        reply_to: ReplyTo,
        command: Command,
        target: Option<String>,
        action: Option<String>,
    ) {
        let allow_self = command.options & options::ALLOW_SELF_FENCING != 0;
        let action = action.unwrap_or_else(|| "off".to_owned());
        self.search(Wanted::Answer { reply_to, command: Box::new(command) }, target, action, allow_self);
    }

    pub(super) fn search(
        &mut self,
        wanted: Wanted,
        target: Option<String>,
        action: String,
        allow_self: bool,
    ) {
        let number = self.io.next_number();
        let devices = self.devices.keys().map(|id| (id.clone(), Finding::AgentUnknown)).collect();
        let timeout_s = match &wanted {
            Wanted::Answer { command, .. } => command.timeout_s,
            Wanted::Fence(job) => job.default_timeout_s,
        };
        let timeout_s = if timeout_s == 0 { TIMEOUT_S } else { timeout_s };
        self.io.set_timer(Timer::Search(number), Duration::from_secs(timeout_s.into()));
        self.searches.insert(number, Search { wanted, target, action, allow_self, timeout_s, devices });
        self.continue_search(number);
    }

    /// Treats pending devices as incapable, so that a hung device does not block the others.
    pub fn search_timed_out(&mut self, number: u64) {
        let Some(search) = self.searches.get_mut(&number) else { return };
        let is_open = |(_, finding): &(&String, &mut Finding)| finding.is_open();
        let mut silent = Vec::new();
        for (id, finding) in search.devices.iter_mut().filter(is_open) {
            *finding = Finding::Cannot;
            silent.push(id.clone());
        }
        let target = search.target.clone().unwrap_or_default();
        for id in silent {
            if let Some(device) = self.devices.get_mut(&id) {
                device.hung = Some(self.io.now.instant);
            }
            let text = format!("Assuming {id} cannot fence {target} because the host check timed out");
            self.io.log(Level::Warning, text);
        }
        self.conclude_if_complete(number);
    }

    pub(super) fn continue_searches(&mut self) {
        for number in self.searches.keys().copied().collect::<Vec<_>>() {
            self.continue_search(number);
        }
    }

    fn continue_search(&mut self, number: u64) {
        let Some(search) = self.searches.get(&number) else { return };
        let is_unheard = |(_, finding): &(&String, &Finding)| **finding == Finding::AgentUnknown;
        let unheard: Vec<String> =
            search.devices.iter().filter(is_unheard).map(|(id, _)| id.clone()).collect();
        for device in unheard {
            if !self.is_unknown(&device) {
                let finding = self.consider(number, &device);
                self.found(number, &device, finding);
            }
        }
        self.conclude_if_complete(number);
    }

    pub(super) fn found(&mut self, number: u64, device: &str, finding: Finding) {
        if let Some(search) = self.searches.get_mut(&number)
            && let Some(known) = search.devices.get_mut(device)
        {
            *known = finding;
        }
    }

    fn check_deferred_devices(&mut self, number: u64, devices: Vec<String>) {
        for id in devices {
            if let Some(device) = self.devices.get_mut(&id) {
                device.hung = None;
            }
            let finding = self.consider(number, &id);
            self.found(number, &id, finding);
        }
        self.conclude_if_complete(number);
    }

    pub(super) fn conclude_if_complete(&mut self, number: u64) {
        let Some(search) = self.searches.get(&number) else { return };
        if search.devices.values().any(|finding| finding.is_open()) {
            return;
        }
        if !search.devices.values().any(|finding| *finding == Finding::Can) {
            let is_spared = |(_, finding): &(&String, &Finding)| **finding == Finding::Deferred;
            let spared: Vec<String> =
                search.devices.iter().filter(is_spared).map(|(id, _)| id.clone()).collect();
            if !spared.is_empty() {
                self.check_deferred_devices(number, spared);
                return;
            }
        }
        self.io.timers.clear(&Timer::Search(number));
        let Some(search) = self.searches.remove(&number) else { return };
        let capable: VecDeque<String> = search
            .devices
            .into_iter()
            .filter(|(id, finding)| *finding == Finding::Can && self.devices.contains_key(id))
            .map(|(id, _)| id)
            .collect();
        self.io.log(
            Level::Debug,
            format!(
                "Search found {} devices that can perform '{}' targeting {}",
                capable.len(),
                search.action,
                search.target.as_deref().unwrap_or("any node")
            ),
        );
        match search.wanted {
            Wanted::Fence(job) => self.fence_with(*job, capable),
            Wanted::Answer { reply_to, command } => {
                let local = self.nodes.local_name().to_owned();
                let describe = |id: &String| {
                    let device = self.devices.get(id)?;
                    Some(device.describe(&search.action, search.target.as_deref(), &local, search.allow_self))
                };
                let devices = capable.iter().filter_map(describe).collect();
                let reply =
                    QueryReply { remote_op: command.remote_op.clone(), target: search.target, devices };
                self.io.answer(&reply_to, &command, reply.to_xml(&command));
            }
        }
    }
}
