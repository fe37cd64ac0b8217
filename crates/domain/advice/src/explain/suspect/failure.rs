// SPDX-License-Identifier: GPL-2.0-or-later
//! Failed operations as suspected causes.

use super::{Class, Scope, Suspect};
use crate::edit::{self, Edited};
use crate::explain::change::Candidate;
use crate::explain::command::Command;
use crate::explain::describe::times;
use crate::failure::{self, MissingAgent};
use model::status::base_name;
use scheduler::{Cause, FailedOperation, NodeId};
use shell_quoting::quote;
use std::collections::BTreeMap;
use xml::Element;

/// Proposes cleaning up a resource's failures on a node.
pub(in crate::explain) fn cleanup(cib: &Element, resource: &str, node: &str) -> Candidate {
    let (failed, on) = (resource.to_owned(), node.to_owned());
    Candidate {
        text: format!("clear the failures of {resource} on {node}"),
        commands: vec![
            Command::Operation(failure::cleanup_command(resource, node)),
            Command::Tool(format!(
                "crm_resource --cleanup --resource {} --node {}",
                quote(resource),
                quote(node)
            )),
        ],
        cib: Edited::lazy(cib, move |cib| edit::without_failures(cib, &failed, &on)),
        is_done_by_nodes: true,
    }
}

impl Scope<'_> {
    pub(super) fn failures(&self) -> Vec<Suspect> {
        // Maps (resource, node) to (distance, description).
        let mut found: BTreeMap<(String, String), (usize, String)> = BTreeMap::new();
        for failed in &self.view.cluster.failed {
            let base = base_name(&failed.resource);
            let Some(&distance) = self.related.get(&failed.resource).or_else(|| self.related.get(base))
            else {
                continue;
            };
            let text = self.describe_failure(failed);
            found.entry((base.to_owned(), failed.node.clone())).or_insert((distance, text));
        }
        for index in 0..self.view.cluster.resources.len() {
            let id = scheduler::ResourceId::new(index);
            let Some(distance) = self.distance(id) else { continue };
            for node in (0..self.view.cluster.nodes.len()).map(NodeId::new) {
                for term in self.view.obstacles(id, node) {
                    let (Cause::FailCount { of, .. } | Cause::Failure { of, .. } | Cause::FailedThere { of }) =
                        &term.cause
                    else {
                        continue;
                    };
                    let (of, node) = (self.view.resource_id(*of), self.view.node_name(node));
                    let base = base_name(&of).to_owned();
                    let how = match &term.cause {
                        Cause::FailCount { count, .. } => format!("{of} failed {} on {node}", times(*count)),
                        _ => format!("{of} failed on {node}"),
                    };
                    found.entry((base, node)).or_insert((distance, how));
                }
            }
        }
        let suspect = |((resource, node), (distance, why)): ((String, String), (usize, String))| Suspect {
            class: Class::Failure,
            distance,
            why,
            remedy: cleanup(self.cib, &resource, &node),
        };
        let mut all = Vec::new();
        for (missing, distance) in self.missing_agents() {
            let mut failed = found.keys().filter(|(resource, _)| *resource == missing.resource);
            let cib = failed.try_fold(self.cib.clone(), |cib, (resource, node)| {
                edit::without_failures(&cib, resource, node)
            });
            found.retain(|(resource, _), _| *resource != missing.resource);
            let remedy = Candidate {
                text: format!("correct the agent of {}, or install it", missing.resource),
                commands: Vec::new(),
                cib: cib.into(),
                is_done_by_nodes: false,
            };
            all.push(Suspect { class: Class::Failure, distance, why: missing.to_string(), remedy });
        }
        all.extend(found.into_iter().map(suspect));
        all
    }

    /// Lists the related primitives whose agent no node has, with their distances.
    fn missing_agents(&self) -> Vec<(MissingAgent, usize)> {
        let cluster = self.view.cluster;
        let failed = cluster.failed.iter().filter(|failed| failure::is_agent_missing(failed));
        let ids: BTreeMap<&str, _> = failed
            .filter_map(|failed| {
                Some((base_name(&failed.resource), cluster.resource_named(&failed.resource)?))
            })
            .collect();
        let with_distance = |id| {
            self.distance(id).and_then(|distance| Some((failure::missing_agent(cluster, id)?, distance)))
        };
        ids.into_values().filter_map(with_distance).collect()
    }

    /// Describes a failed operation. Without fencing, a failed stop leaves the resource's state unknown.
    fn describe_failure(&self, failed: &FailedOperation) -> String {
        let (task, text) = (failure::task(failed), failure::describe(failed));
        let options = &self.view.cluster.options;
        match (task, options.fencing_enabled && self.view.cluster.has_fencing()) {
            ("stop", false) => format!(
                "{text}, and without fencing the cluster cannot confirm that it has stopped: enable fencing"
            ),
            _ => text,
        }
    }
}
