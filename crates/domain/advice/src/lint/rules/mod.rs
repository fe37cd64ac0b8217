// SPDX-License-Identifier: GPL-2.0-or-later
//! The lint rules, one file per topic. IDs are allocated in blocks of ten and never reused.

mod agents;
mod circles;
mod cluster;
mod constraints;
pub(super) mod fencing;
mod instances;
mod leftovers;
mod operations;
mod proof;
mod references;
mod roles;

use super::Rule;

/// All rules, in ID order.
pub(super) const ALL: &[&[Rule]] = &[
    fencing::RULES,
    cluster::RULES,
    proof::RULES,
    operations::RULES,
    leftovers::RULES,
    instances::RULES,
    constraints::RULES,
    references::RULES,
    roles::RULES,
    agents::RULES,
];
