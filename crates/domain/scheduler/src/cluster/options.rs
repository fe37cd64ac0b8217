// SPDX-License-Identifier: GPL-2.0-or-later
//! Cluster properties, with their defaults.
//!
//! Decides: defaults and how values are read (Pacemaker Explained, "Cluster-Wide Configuration"). Given: the CIB's
//! `crm_config`. Leaves to others: what they lead to.

use model::options::{Source, cluster as option};
use std::collections::BTreeMap;
use std::sync::Arc;

/// `no-quorum-policy`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum QuorumPolicy {
    /// Stop everything in the partition.
    #[default]
    Stop,
    /// Keep what runs, start nothing.
    Freeze,
    /// Demote promoted resources, stop the others.
    Demote,
    /// Carry on.
    Ignore,
    /// Fence every node of the partition.
    Fence,
}

/// `placement-strategy`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PlacementStrategy {
    /// Utilization does not matter.
    #[default]
    Default,
    /// Only where there is room.
    Utilization,
    /// Where there is room, on as few nodes as possible.
    Minimal,
    /// Where there is room, evenly.
    Balanced,
}

/// Cluster properties.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterOptions {
    /// All properties as configured.
    pub values: BTreeMap<Arc<str>, Arc<str>>,
    /// `no-quorum-policy`.
    pub quorum_policy: QuorumPolicy,
    /// `symmetric-cluster`: resources may run anywhere unless told otherwise.
    pub symmetric: bool,
    /// `maintenance-mode`.
    pub maintenance_mode: bool,
    /// `fencing-enabled`.
    pub fencing_enabled: bool,
    /// `fencing-action`: `reboot` or `off`.
    pub fencing_action: Arc<str>,
    /// `concurrent-fencing`.
    pub concurrent_fencing: bool,
    /// `startup-fencing`: nodes never seen are fenced.
    pub startup_fencing: bool,
    /// `stop-all-resources`.
    pub stop_all: bool,
    /// `stop-removed-resources`.
    pub stop_removed: bool,
    /// `cancel-removed-actions`.
    pub cancel_removed: bool,
    /// `enable-startup-probes`.
    pub startup_probes: bool,
    /// `start-failure-is-fatal`.
    pub start_failure_fatal: bool,
    /// `shutdown-lock`.
    pub shutdown_lock: bool,
    /// `shutdown-lock-limit`, in milliseconds.
    pub shutdown_lock_limit_ms: u64,
    /// `priority-fencing-delay`, in milliseconds.
    pub priority_fencing_delay_ms: u64,
    /// `node-pending-timeout`, in milliseconds.
    pub node_pending_timeout_ms: u64,
    /// `have-watchdog`.
    pub have_watchdog: bool,
    /// `placement-strategy`.
    pub placement: PlacementStrategy,
    /// `cluster-name`.
    pub cluster_name: Option<Arc<str>>,
}

impl Default for ClusterOptions {
    fn default() -> ClusterOptions {
        ClusterOptions::new(BTreeMap::new())
    }
}

impl Source for ClusterOptions {
    fn value(&self, name: &str) -> Option<&str> {
        self.values.value(name)
    }
}

impl ClusterOptions {
    /// Interprets validated values. The caller sets `quorum_policy`, which also depends on the cluster's state.
    pub(crate) fn new(values: BTreeMap<Arc<str>, Arc<str>>) -> ClusterOptions {
        let fencing_enabled = option::FENCING_ENABLED.get(&values);
        let shutdown_lock = option::SHUTDOWN_LOCK.get(&values);
        let lock_limit = option::SHUTDOWN_LOCK_LIMIT.get(&values);
        ClusterOptions {
            quorum_policy: QuorumPolicy::default(),
            symmetric: option::SYMMETRIC_CLUSTER.get(&values),
            maintenance_mode: option::MAINTENANCE_MODE.get(&values),
            concurrent_fencing: option::CONCURRENT_FENCING.get(&values),
            stop_all: option::STOP_ALL_RESOURCES.get(&values),
            stop_removed: option::STOP_REMOVED_RESOURCES.get(&values),
            cancel_removed: option::CANCEL_REMOVED_ACTIONS.get(&values),
            startup_probes: option::ENABLE_STARTUP_PROBES.get(&values),
            start_failure_fatal: option::START_FAILURE_IS_FATAL.get(&values),
            have_watchdog: option::HAVE_WATCHDOG.get(&values),
            fencing_enabled,
            fencing_action: Arc::from(option::FENCING_ACTION.text(&values)),
            startup_fencing: fencing_enabled && option::STARTUP_FENCING.get(&values),
            shutdown_lock,
            shutdown_lock_limit_ms: if shutdown_lock { lock_limit.as_ms() } else { 0 },
            priority_fencing_delay_ms: option::PRIORITY_FENCING_DELAY.get(&values).as_ms(),
            node_pending_timeout_ms: option::NODE_PENDING_TIMEOUT.get(&values).as_ms(),
            placement: match option::PLACEMENT_STRATEGY.text(&values) {
                "utilization" => PlacementStrategy::Utilization,
                "minimal" => PlacementStrategy::Minimal,
                "balanced" => PlacementStrategy::Balanced,
                _ => PlacementStrategy::Default,
            },
            cluster_name: values.get(option::CLUSTER_NAME.name()).cloned(),
            values,
        }
    }

    /// A property as configured.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|value| &**value)
    }
}
