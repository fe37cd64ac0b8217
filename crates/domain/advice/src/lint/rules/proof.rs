// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether what was proven once still holds.

use crate::lint::facts::Facts;
use crate::lint::{Found, Rule, Severity};
use crate::rehearse::PROOF;

pub(super) const RULES: &[Rule] = &[Rule {
    id: "SL018",
    name: "fencing-proof-old",
    severity: Severity::Warning,
    consequence: "passwords, cables and firmware have changed since, and nobody knows whether the node can still be fenced",
    remedy: "put the node in standby and run 'systole rehearse --for-real NODE'",
    check: old_proof,
}];

const DAY_S: i64 = 24 * 60 * 60;
/// Half a year.
const DAYS_MAX: i64 = 182;

fn old_proof(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for node in &facts.cluster.nodes {
        let proven = node.attributes.get(PROOF).and_then(|when| when.parse::<i64>().ok());
        let days = proven.map(|proven| facts.now.secs.saturating_sub(proven) / DAY_S);
        if let Some(days) = days.filter(|days| *days > DAYS_MAX) {
            found.push(Found {
                element: "node".to_owned(),
                id: Some(node.name.to_string()),
                text: format!("{} was last seen to be fenced {days} days ago", node.name),
            });
        }
    }
}
