// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that no resource is active on more nodes than allowed, or twice on one, which could corrupt data.

use super::{Check, Evidence, Kind, allowance};
use crate::machines::What;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Twice;

impl Check for Twice {
    fn name(&self) -> &'static str {
        "active twice"
    }

    fn kind(&self) -> Kind {
        Kind::Safety
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let mut running: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        let mut promoted: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        let mut wrong = Vec::new();
        for fact in evidence.facts {
            let (at, node) = (fact.at.elapsed(), fact.node.as_str());
            match &fact.what {
                What::Started(resource) => {
                    let nodes = running.entry(resource).or_default();
                    if !nodes.insert(node) {
                        wrong.push(format!(
                            "{resource} runs on {node} beside its old instance, after {at:.3?}"
                        ));
                    } else if nodes.len() > allowance(evidence.allowed, resource).copies {
                        wrong.push(format!("{resource} runs on {nodes:?} at once, after {at:.3?}"));
                    }
                }
                What::Promoted(resource) => {
                    let nodes = promoted.entry(resource).or_default();
                    if nodes.insert(node) && nodes.len() > allowance(evidence.allowed, resource).promoted {
                        wrong.push(format!("{resource} is promoted on {nodes:?} at once, after {at:.3?}"));
                    }
                }
                What::Stopped(resource) | What::Failed(resource) => {
                    running.entry(resource).or_default().remove(node);
                    promoted.entry(resource).or_default().remove(node);
                }
                What::Demoted(resource) => {
                    promoted.entry(resource).or_default().remove(node);
                }
                What::Dead => {
                    for nodes in running.values_mut().chain(promoted.values_mut()) {
                        nodes.remove(node);
                    }
                }
                What::Starting(_)
                | What::Absent(_)
                | What::Confirmed
                | What::Booted
                | What::Outvoted
                | What::Quorate
                | What::Fenced
                | What::Unfenced
                | What::Detached => {}
            }
        }
        wrong
    }
}
