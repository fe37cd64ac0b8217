// SPDX-License-Identifier: GPL-2.0-or-later
//! The lint rules for settings that are no [risk](crate::risks), one file per topic. IDs are never reused.

pub(crate) mod agents;
mod checks;
mod cluster;
pub(crate) mod constraints;
mod corosync;
pub(super) mod fencing;
mod instances;
pub(crate) mod operations;
pub(super) mod options;
mod parameters;
mod premises;
mod references;
pub(super) mod releases;
mod roles;
mod sbd;
mod size;
mod temporary;
pub(crate) mod values;
mod verifier;

use super::{Rule, Severity};

pub(super) const ALL: &[&[Rule]] = &[
    fencing::RULES,
    cluster::RULES,
    operations::RULES,
    temporary::RULES,
    instances::RULES,
    constraints::RULES,
    references::RULES,
    roles::RULES,
    agents::RULES,
    releases::RULES,
    verifier::RULES,
    options::RULES,
    parameters::RULES,
    values::RULES,
    size::RULES,
    premises::RULES,
    sbd::RULES,
    checks::RULES,
    corosync::RULES,
];

const _: () = {
    let mut topics = ALL;
    while let [topic, later_topics @ ..] = topics {
        let mut rules = *topic;
        while let [rule, later_rules @ ..] = rules {
            assert!(!matches!(rule.severity, Severity::Danger), "a danger belongs in the catalogue of risks");
            rules = later_rules;
        }
        topics = later_topics;
    }
};
