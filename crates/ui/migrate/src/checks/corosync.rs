// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks this node's corosync.conf against Corosync 3.2.

use crate::finding::Finding;
use crate::finding::Severity::{Blocker, Note};
use crate::source::Software;
use crate::source::node::LocalNode;
use corosync_conf::OBSTACLE_REMEDY;

pub fn check(node: &LocalNode, software: &[Software], findings: &mut Vec<Finding>) {
    let is_enforced = software.iter().any(|it| it.enforces_encryption);
    for obstacle in node.corosync_conf.iter().flat_map(|conf| conf.obstacles(is_enforced)) {
        // A Corosync from before the upgrade may still be running, and the change-over may restart it.
        let (severity, when) = match is_enforced && obstacle.is_refused() {
            true => (Blocker, "The installed Corosync would not start again. First"),
            false => (Note, "Before you upgrade Corosync,"),
        };
        findings.push(severity.finding(
            "corosync-settings",
            obstacle.to_string(),
            format!("{when} {OBSTACLE_REMEDY}"),
        ));
    }
}
