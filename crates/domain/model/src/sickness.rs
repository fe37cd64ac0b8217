// SPDX-License-Identifier: GPL-2.0-or-later
//! The transient node attributes by which a controller reports trouble with its machine. Each value is a clause for users, and
//! no decision depends on it.

/// The disk with the node's state hangs, is full or is read-only.
pub const DISK_PROBLEM: &str = "#disk-problem";

/// The node's kernel has recently killed a process for lack of memory.
pub const MEMORY_PROBLEM: &str = "#memory-problem";

/// The node's clock differs from the DC's.
pub const CLOCK_PROBLEM: &str = "#clock-problem";

/// The DC runs Pacemaker, and would not wait long enough for the node's watchdog.
pub const SBD_PROBLEM: &str = "#sbd-problem";

/// The node's Corosync has recently paused for most of its token timeout.
pub const TOKEN_PROBLEM: &str = "#token-problem";

/// The node's watchdog is a timer of its own kernel.
pub const SOFTDOG_PROBLEM: &str = "#softdog-problem";

/// The node's Corosync lists other nodes, names or votes than the DC's.
pub const NODE_LIST_PROBLEM: &str = "#node-list-problem";

/// The node is a virtual machine, whose watchdog stands still while it is paused.
pub const HYPERVISOR_PROBLEM: &str = "#hypervisor-problem";

/// SBD's settings do not suit the node or its watchdog's driver.
pub const SBD_SETTINGS_PROBLEM: &str = "#sbd-settings-problem";

/// SBD runs without a disk beside `two_node`. That is no trouble with a witness.
pub const SBD_PAIR_PROBLEM: &str = "#sbd-pair-problem";

/// That SBD is ClusterLabs', which knows no witness.
pub const FOREIGN_SBD_PAIR_PROBLEM: &str = "#foreign-sbd-pair-problem";

/// The node's timeouts are too short for the cloud in which it runs.
pub const CLOUD_PROBLEM: &str = "#cloud-problem";

/// Corosync has a quorum device, which casts no vote for the node.
pub const QUORUM_DEVICE_PROBLEM: &str = "#quorum-device-problem";
