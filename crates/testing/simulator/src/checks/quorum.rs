// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that an inquorate node starts nothing if the policy forbids it: the quorate partition may run the resource.

use super::{Check, Evidence, Kind};
use crate::machines::What;
use std::collections::BTreeMap;
use std::time::Duration;

/// Grace period for starts queued before quorum was lost.
const ON_ITS_WAY: Duration = Duration::from_secs(60);

pub(super) struct Quorum;

impl Check for Quorum {
    fn name(&self) -> &'static str {
        "started without quorum"
    }

    fn kind(&self) -> Kind {
        Kind::Safety
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        if !evidence.needs_quorum {
            return Vec::new();
        }
        let (mut outvoted, mut wrong) = (BTreeMap::new(), Vec::new());
        for fact in evidence.facts {
            let (at, node) = (fact.at, fact.node.as_str());
            match &fact.what {
                What::Outvoted => drop(outvoted.entry(node).or_insert(at)),
                What::Quorate | What::Dead => drop(outvoted.remove(node)),
                What::Starting(resource) => {
                    let lasts = outvoted.get(node).map(|since| at.since(*since));
                    if let Some(lasts) = lasts.filter(|lasts| *lasts > ON_ITS_WAY) {
                        let at = at.elapsed();
                        wrong.push(format!(
                            "{resource} is started on {node}, which has had no quorum for {lasts:.3?}, after {at:.3?}"
                        ));
                    }
                }
                _ => {}
            }
        }
        wrong
    }
}
