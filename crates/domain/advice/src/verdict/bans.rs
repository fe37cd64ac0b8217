// SPDX-License-Identifier: GPL-2.0-or-later
//! The nodes from which failures and location constraints keep a resource.

use super::{Concern, Kind, Subject};
use crate::failure::{self};
use crate::health::{bundle_of, primitives};
use model::status::base_name;
use model::{Role, Score};
use scheduler::{Cluster, FailedOperation, Location, NodeId, ResourceId};
use std::collections::BTreeMap;

/// An index, so that a resource without failures costs one lookup.
pub(crate) struct Bans<'c> {
    cluster: &'c Cluster,
    /// The nodes with a fail count or a failed operation, by the primitive's ID without instance number.
    failures: BTreeMap<&'c str, BTreeMap<NodeId, Option<&'c FailedOperation>>>,
    /// By the outermost group or clone.
    locations: BTreeMap<ResourceId, Vec<&'c Location>>,
}

impl<'c> Bans<'c> {
    pub fn of(cluster: &'c Cluster) -> Bans<'c> {
        let mut bans = Bans { cluster, failures: BTreeMap::new(), locations: BTreeMap::new() };
        for (index, node) in cluster.nodes.iter().enumerate() {
            for name in
                node.attributes.keys().filter_map(|name| name.strip_prefix("fail-count-")?.split('#').next())
            {
                bans.failures.entry(base_name(name)).or_default().insert(NodeId::new(index), None);
            }
        }
        for failed in &cluster.failed {
            let entry = cluster.node_named(&failed.node).map(|node| (node, Some(failed)));
            bans.failures.entry(base_name(&failed.resource)).or_default().extend(entry);
        }
        for location in &cluster.locations {
            bans.locations.entry(cluster.top_of(location.resource)).or_default().push(location);
        }
        bans
    }

    /// Returns a constraint that forbids a primitive this role on a node.
    pub fn constraint(&self, id: ResourceId, node: NodeId, role: Role) -> Option<&'c str> {
        let forbids = |location: &&&Location| {
            (location.role != Role::Promoted || role == Role::Promoted)
                && location.nodes.contains(&(node, Score::MINUS_INFINITY))
        };
        let location = self.locations.get(&self.cluster.top_of(id))?.iter().find(forbids)?;
        Some(location.constraint.as_deref().unwrap_or(&location.id))
    }

    /// Lists the online nodes that a primitive cannot use until its failures are cleaned up.
    pub fn by_failure(&self, id: ResourceId, subject: &Subject) -> Vec<Concern> {
        let cluster = self.cluster;
        let name = base_name(&cluster.resource(id).id);
        let concern = |(&node, &failed): (&NodeId, &Option<&FailedOperation>)| {
            let is_banned = self.has_reached_threshold(id, node)
                || failed.is_some_and(|failed| self.is_hard(id, node, failed));
            let node = cluster.node(node);
            (is_banned && node.state.online).then(|| Concern {
                detail: failed.map(failure::describe),
                command: Some(failure::cleanup_command(name, &node.name)),
                ..Concern::new(
                    Kind::Banned,
                    subject.clone(),
                    format!("{name} is banned from {} by a failure", node.name),
                )
            })
        };
        self.failures.get(name).into_iter().flatten().filter_map(concern).collect()
    }

    pub fn has_reached_threshold(&self, id: ResourceId, node: NodeId) -> bool {
        let (state, (count, last_s)) = (&self.cluster.resource(id).state, self.cluster.failures_on(id, node));
        let age_ms =
            u64::try_from(self.cluster.now.secs.saturating_sub(last_s)).unwrap_or(0).saturating_mul(1000);
        let has_expired = state.failure_timeout_ms > 0 && last_s > 0 && age_ms > state.failure_timeout_ms;
        state.migration_threshold > 0
            && count >= state.migration_threshold
            && !state.failure_ignored
            && !has_expired
    }

    /// Before scheduling, only the history has lowered a node's score. A probe may well fail on a node that is not meant
    /// to run the resource.
    fn is_hard(&self, id: ResourceId, node: NodeId, failed: &FailedOperation) -> bool {
        self.cluster.nodes_considered(id).any(|entry| entry == (node, Score::MINUS_INFINITY))
            && (failure::task(failed) != "probe" || self.is_intended(id, node))
    }

    /// Returns up to two nodes that could run a top-level resource, by its own constraints and failures.
    pub fn two_hosts(&self, id: ResourceId) -> Vec<NodeId> {
        let (cluster, parts) = (self.cluster, primitives(self.cluster, id));
        let is_host = |&node: &NodeId| {
            cluster.node(node).state.is_available()
                && bundle_of(cluster, cluster.node(node)).is_none()
                && self.is_intended(id, node)
                && !parts.iter().any(|&part| self.has_reached_threshold(part, node))
        };
        (0..cluster.nodes.len()).map(NodeId::new).filter(is_host).take(2).collect()
    }

    /// Whether location constraints let a resource run on a node.
    pub fn is_intended(&self, id: ResourceId, node: NodeId) -> bool {
        let mut named =
            self.locations.get(&self.cluster.top_of(id)).into_iter().flatten().flat_map(|at| &at.nodes);
        (self.cluster.options.symmetric || named.any(|&(named, _)| named == node))
            && self.constraint(id, node, Role::Started).is_none()
    }
}
