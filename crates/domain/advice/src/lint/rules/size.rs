// SPDX-License-Identifier: GPL-2.0-or-later
//! The lint rule for the size of the CIB.

use crate::lint::facts::{Facts, overall};
use crate::lint::{Found, Rule, Severity};
use model::limits::CIB_BYTES_MAX;

pub(super) const RULES: &[Rule] = &[Rule {
    id: "SL120",
    name: "cib-near-size-limit",
    severity: Severity::Warning,
    consequence: "at the limit, changes that enlarge the CIB are refused",
    remedy: "remove resources, nodes or large values, or limit probes with resource-discovery",
    check: near_limit,
}];

/// The share of the limit from which the rule warns.
const WARNING_PERCENT: usize = 80;

fn near_limit(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let bytes = cib::Extent::of(facts.cib).bytes();
    if bytes >= CIB_BYTES_MAX / 100 * WARNING_PERCENT {
        let (size, limit) = (bytes >> 20, CIB_BYTES_MAX >> 20);
        found.push(overall(
            "cib",
            format!("with its status, the CIB needs {size} MiB of at most {limit} MiB"),
        ));
    }
}
