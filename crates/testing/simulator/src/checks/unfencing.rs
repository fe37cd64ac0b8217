// SPDX-License-Identifier: GPL-2.0-or-later
//! A resource that needs the storage fabric starts only on a node that the fabric device has unfenced since it was last fenced.

use super::{Check, Evidence, Kind};
use crate::machines::What;
use crate::workload::ON_FABRIC;
use std::collections::BTreeSet;

pub(super) struct Unfencing;

impl Check for Unfencing {
    fn name(&self) -> &'static str {
        "started before unfencing"
    }

    fn kind(&self) -> Kind {
        Kind::Safety
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let (mut unfenced, mut wrong) = (BTreeSet::new(), Vec::new());
        for fact in evidence.facts {
            let (at, node) = (fact.at.elapsed(), fact.node.as_str());
            match &fact.what {
                What::Unfenced => _ = unfenced.insert(node),
                What::Detached => _ = unfenced.remove(node),
                What::Starting(resource) if resource == ON_FABRIC && !unfenced.contains(node) => {
                    wrong.push(format!(
                        "{resource} is started on {node}, which is not unfenced, after {at:.3?}"
                    ));
                }
                _ => {}
            }
        }
        wrong
    }
}
