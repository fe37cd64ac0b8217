// SPDX-License-Identifier: GPL-2.0-or-later
//! The compatibility level for a tool that makes or checks a configuration without asking the cluster.

use model::CompatLevel;

/// Returns this node's level. A machine that is no cluster node has the newest.
pub fn node_level() -> CompatLevel {
    compat::pinned_level()
        .or_else(|| compat::Host::from_environment().node_level())
        .unwrap_or(CompatLevel::NEWEST)
}

/// The CIB with which the local node would start a new cluster.
pub fn initial_cib() -> xml::Element {
    cib::with_stickiness(cib::empty(node_level()), compat::Host::from_environment().initial_stickiness())
}
