// SPDX-License-Identifier: GPL-2.0-or-later
//! The lint rules for fencing that may not do what it reports: an old test, and a shared plug.

use crate::lint::facts::Facts;
use crate::lint::{Found, Rule, Severity};
use crate::plugs;
use crate::rehearse::LAST_TEST_ATTRIBUTE;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL018",
        name: "fencing-proof-old",
        severity: Severity::Warning,
        consequence: "changes to passwords, cabling or firmware may have broken fencing since the last test",
        remedy: "put the node in standby and run 'systole rehearse --for-real NODE'",
        check: old_proof,
    },
    Rule {
        id: "SL019",
        name: "fence-plug-shared",
        severity: Severity::Danger,
        consequence: plugs::CONSEQUENCE,
        remedy: plugs::REMEDY,
        check: shared_plug,
    },
];

const DAY_S: i64 = 24 * 60 * 60;
/// Half a year.
const DAYS_MAX: i64 = 182;

fn old_proof(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for node in &facts.cluster.nodes {
        let proven = node.attributes.get(LAST_TEST_ATTRIBUTE).and_then(|when| when.parse::<i64>().ok());
        let days = proven.map(|proven| facts.now.secs.saturating_sub(proven) / DAY_S);
        if let Some(days) = days.filter(|days| *days > DAYS_MAX) {
            found.push(Found {
                element: "node".to_owned(),
                id: Some(node.name.to_string()),
                text: format!("fencing of {} was last tested {days} days ago", node.name),
            });
        }
    }
}

fn shared_plug(facts: &Facts<'_>, found: &mut Vec<Found>) {
    found.extend(plugs::shared(&facts.cluster).into_iter().map(|plug| Found {
        element: "primitive".to_owned(),
        id: plug.devices.first().cloned(),
        text: plug.to_string(),
    }));
}
