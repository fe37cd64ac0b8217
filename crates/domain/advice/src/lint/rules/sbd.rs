// SPDX-License-Identifier: GPL-2.0-or-later
//! The lint rule for SBD's timeouts. Only a running node knows their values, so its controller does the check.

use crate::failure::one_line;
use crate::lint::facts::Facts;
use crate::lint::{Found, Rule, Severity};
use model::sickness::SBD_PROBLEM;

pub(super) const RULES: &[Rule] = &[Rule {
    id: "SL190",
    name: "sbd-wait-too-short",
    severity: Severity::Danger,
    consequence: "a node that is cut off may still run its resources when they are recovered elsewhere",
    remedy: "raise the wait to the time that a reset can take, or shorten Corosync's timeouts with systole tune",
    check: short_wait,
}];

fn short_wait(facts: &Facts<'_>, found: &mut Vec<Found>) {
    found.extend(facts.cluster.nodes.iter().filter_map(|node| {
        let text = one_line(node.attributes.get(SBD_PROBLEM)?);
        Some(Found { element: "node".to_owned(), id: Some(node.name.to_string()), text })
    }));
}
