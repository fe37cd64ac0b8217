// SPDX-License-Identifier: GPL-2.0-or-later
//! The observations of one node over one period.

use std::collections::{BTreeMap, BTreeSet};

/// The measurements, and the configuration under which they were taken. Counters cover the period unless noted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    pub duration_ms: u64,
    pub configuration: Configuration,
    pub was_reconfigured: bool,
    /// The number of nodes in the ring at the end.
    pub members: u64,
    /// The knet links to other nodes.
    pub links: Vec<Link>,
    /// The longest time for which a thread of this command was not scheduled.
    pub own_pause_ms: u64,
    /// Whether that thread had Corosync's scheduling priority.
    pub had_corosync_priority: bool,
    /// The longest time that Corosync took to answer a request.
    pub response_ms: u64,
    /// The longest time without a token, which includes the time for which an idle ring holds it.
    pub token_gap_ms: u64,
    /// The mean time between the last 100 tokens.
    pub mean_token_interval_ms: u64,
    /// The longest of the last ten pauses that Corosync has recorded, also before the period.
    pub recorded_pause_ms: u64,
    /// Attempts to form a new ring, which include token losses.
    pub ring_changes: u64,
    /// Token losses before the period, since Corosync started or its statistics were cleared.
    pub earlier_token_losses: u64,
    /// Messages that this node sent or received.
    pub messages: u64,
    /// Messages that this node had to send again.
    pub retransmits: u64,
}

/// The settings of the running Corosync.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Configuration {
    /// The number of nodes in the node list.
    pub nodes: u64,
    /// The numbers of the knet links; empty for another transport.
    pub knet_links: BTreeSet<u8>,
    /// Numeric `totem` settings as corosync.conf has them.
    pub written: BTreeMap<String, u64>,
    /// Numeric `totem` settings with defaults and derived values. Here `token` includes `token_coefficient`.
    pub effective: BTreeMap<String, u64>,
    pub quorum_device: Option<QuorumDevice>,
}

impl Configuration {
    /// Returns an effective `totem` setting; 0 if Corosync does not publish it.
    pub fn value(&self, name: &str) -> u64 {
        self.effective.get(name).copied().unwrap_or(0)
    }
}

/// The timeouts in `quorum.device`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumDevice {
    pub timeout_ms: u64,
    pub sync_timeout_ms: u64,
}

/// One knet link to one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Link {
    pub node: u32,
    pub number: u8,
    /// Whether it was connected throughout the period.
    pub was_up: bool,
    /// The running mean of the pings' round-trip times.
    pub mean_latency_us: u64,
    /// The highest value that the mean has ever had. knet does not keep the slowest single ping (`process_pong`).
    pub peak_latency_us: u64,
}
