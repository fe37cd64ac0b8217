// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for the corosync.conf of the node that runs the check.

use crate::lint::facts::Facts;
use crate::lint::{Found, Rule, Severity};
use model::options::cluster::CLUSTER_INFRASTRUCTURE;

pub(super) const RULES: &[Rule] = &[Rule {
    id: "SL220",
    name: "corosync-upgrade-blocked",
    severity: Severity::Notice,
    consequence: "after an upgrade to Corosync 3.2 the node cannot join the cluster",
    remedy: corosync_conf::OBSTACLE_REMEDY,
    check: obstacles,
}];

fn obstacles(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if facts.cluster.options.value(CLUSTER_INFRASTRUCTURE.name()) == Some("corosync") {
        found.extend(
            facts.agents.corosync_obstacles.iter().map(|it| Found::new("totem", None, it.to_string())),
        );
    }
}
