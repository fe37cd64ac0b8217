// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that no resource starts while it may be active on a node with neither a confirmed stop nor confirmed fencing.
//! An unconfirmed loss of power does not count.

use super::{Check, Evidence, Kind, allowance};
use crate::machines::What;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Fencing;

impl Check for Fencing {
    fn name(&self) -> &'static str {
        "recovered before fencing"
    }

    fn kind(&self) -> Kind {
        Kind::Safety
    }

    fn judge(&self, evidence: &Evidence<'_>) -> Vec<String> {
        let mut held: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        let mut wrong = Vec::new();
        for fact in evidence.facts {
            let node = fact.node.as_str();
            match &fact.what {
                What::Starting(resource) => {
                    let nodes = held.entry(resource).or_default();
                    nodes.insert(node);
                    if nodes.len() > allowance(evidence.allowed, resource).copies {
                        let (at, others) = (fact.at.elapsed(), nodes.iter().filter(|other| **other != node));
                        let others: Vec<_> = others.collect();
                        wrong.push(format!(
                            "{resource} is started on {node} while possibly active on {others:?}, after {at:.3?}"
                        ));
                    }
                }
                What::Stopped(resource) | What::Absent(resource) => {
                    held.entry(resource).or_default().remove(node);
                }
                What::Confirmed | What::Booted => {
                    for nodes in held.values_mut() {
                        nodes.remove(node);
                    }
                }
                _ => {}
            }
        }
        wrong
    }
}
