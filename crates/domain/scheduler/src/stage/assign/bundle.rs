// SPDX-License-Identifier: GPL-2.0-or-later
//! Assigns bundles, and applies colocations with them.

use super::Assigner;
use crate::plan::colocate::ColocationSpec;
use crate::plan::placement::add_scores;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::instances::InstanceFilter;
use crate::{Cause, ConfigIssue, NodeId, Replica, ResourceId, Variant};
use model::{Role, Score};

/// Limit on re-entering a bundle's assignment.
const REENTRIES: usize = 16;

const REENTRIES_PER_REPLICA: usize = 4;

impl Assigner<'_> {
    pub(super) fn assign_bundle(&mut self, bundle: ResourceId, prefer: Option<NodeId>, stop_if_fail: bool) {
        if self.placement.resource(bundle).assigning && !self.may_reenter(bundle) {
            return;
        }
        self.placement.resource_mut(bundle).assigning = true;
        self.record_scores(bundle, "pcmk__bundle_assign");
        let containers = self.sort_for_assignment(&self.cluster.containers(bundle));
        let limits = &self.cluster.resource(bundle).instances;
        let (max, per_node) = (limits.max, limits.per_node);
        self.assign_instances(bundle, &containers, max, per_node);
        for replica in &self.cluster.resource(bundle).replicas {
            self.assign_replica(replica, prefer, stop_if_fail);
        }
        if let Some(clone) = self.cluster.bundled_clone(bundle) {
            let own: Vec<Option<NodeId>> =
                self.cluster.resource(bundle).replicas.iter().map(|r| r.node).collect();
            for (index, allowed) in self.placement.resource_mut(clone).allowed.iter_mut().enumerate() {
                let is_own = own.contains(&Some(NodeId::new(index)));
                if let Some(allowed) = allowed {
                    allowed.score = if is_own { 0 } else { Score::MINUS_INFINITY.value() };
                }
            }
            self.placement.record_changes(clone, || Cause::BundleNode);
            self.assign(clone, prefer, stop_if_fail);
        }
        let entry = self.placement.resource_mut(bundle);
        entry.assigning = false;
        entry.unassigned = false;
    }

    /// Returns whether a bundle's assignment may be re-entered. Its contents may be colocated with it, and the
    /// expected scores depend on assigning it again; the limit ends infinite recursion.
    fn may_reenter(&mut self, bundle: ResourceId) -> bool {
        let most = REENTRIES + REENTRIES_PER_REPLICA * self.cluster.resource(bundle).replicas.len();
        self.placement.resource_mut(bundle).reentered += 1;
        if self.placement.resource(bundle).reentered <= most {
            return true;
        }
        let issue = format!(
            "Bundle {} is in a colocation loop; ignoring some of its colocations",
            self.cluster.resource(bundle).id
        );
        self.report.add_once(ConfigIssue::error(issue));
        false
    }

    /// Assigns a replica's IP address, connection and instance, after its container.
    fn assign_replica(&mut self, replica: &Replica, prefer: Option<NodeId>, stop_if_fail: bool) {
        if let Some(ip) = replica.ip {
            self.assign(ip, prefer, stop_if_fail);
        }
        if let Some(remote) = replica.remote {
            let host = self.placement.resource(replica.container).assigned;
            if let Some(connection) = host.and_then(|host| self.cluster.node(host).connection) {
                // A container on a remote node is reached from the cluster node that connects that remote node.
                let constraint = ColocationSpec {
                    id: "#replica-remote-with-host-remote",
                    score: Score::INFINITY,
                    attribute: None,
                    dependent_role: None,
                    primary_role: None,
                    influence: true,
                    explicit: false,
                };
                self.colocations().add_colocation(remote, connection, &constraint);
            }
            self.assign(remote, prefer, stop_if_fail);
        }
        let Some(child) = replica.child else { return };
        for node in self.cluster.node_ids() {
            let known = self.placement.resource(child).allowed.get(node.index()).is_some_and(Option::is_some);
            let score = match replica.node == Some(node) {
                false => Score::MINUS_INFINITY,
                true if known
                    && self.status.threshold_reached(self.cluster, self.report, child, node).is_none() =>
                {
                    Score::INFINITY
                }
                true => continue,
            };
            if let Some(Some(allowed)) = self.placement.resource_mut(child).allowed.get_mut(node.index()) {
                allowed.score = score.value();
            }
        }
        self.placement.record_changes(child, || Cause::Container);
        let clone = self.cluster.resource(child).parent;
        for (id, assigning) in clone.into_iter().map(|id| (id, true)) {
            self.placement.resource_mut(id).assigning = assigning;
        }
        self.assign(child, replica.node, stop_if_fail);
        if let Some(clone) = clone {
            self.placement.resource_mut(clone).assigning = false;
        }
    }

    pub(super) fn colocate_with_bundle(
        &mut self,
        dependent: ResourceId,
        bundle: ResourceId,
        colocation: ColocationId,
    ) -> i32 {
        if self.placement.resource(bundle).unassigned {
            return 0;
        }
        let constraint = self.placement.colocation(colocation);
        let (score, role) = (constraint.score, constraint.primary_role);
        if self.cluster.resource(constraint.dependent).variant > Variant::Group {
            if let Some(container) = self.compatible_container(dependent, bundle) {
                return self.apply_colocation(dependent, container, colocation, true);
            }
            if score == Score::INFINITY {
                self.force_assign(dependent, None);
            }
            return 0;
        }
        let mut delta = 0;
        let mut hosts: Vec<(NodeId, i32)> = Vec::new();
        for replica in &self.cluster.resource(bundle).replicas {
            let container = replica.container;
            if score < Score::INFINITY {
                let one = self.apply_colocation(dependent, container, colocation, false);
                delta = add_scores(delta, one);
                continue;
            }
            let promoted = |id: ResourceId| self.status.resource(id).next_role >= Role::Promoted;
            let fits = role < Role::Promoted || replica.child.is_some_and(promoted);
            if let Some(host) = self.placement.location(self.cluster, self.status, container, false)
                && !self.status.any_in(self.cluster, container, |state| state.blocked)
                && fits
            {
                hosts.push((host, 0));
            }
        }
        if score == Score::INFINITY {
            self.restrict_to_nodes(dependent, &hosts, colocation);
        }
        delta
    }

    /// Returns a bundle node's assigned host, or else the node itself.
    fn assigned_host_of(&self, node: NodeId) -> Option<NodeId> {
        match self.cluster.launcher_of(node).filter(|_| self.cluster.is_bundle_node(node)) {
            Some(container) => self.placement.location(self.cluster, self.status, container, false),
            None => Some(node),
        }
    }

    /// Finds the container on the dependent's node or, if it has none, on its best allowed node.
    fn compatible_container(&self, dependent: ResourceId, bundle: ResourceId) -> Option<ResourceId> {
        let fit = InstanceFilter { role: Role::Unknown, current: false, attribute: None };
        let containers = self.cluster.containers(bundle);
        let places: Vec<(ResourceId, NodeId)> = containers
            .into_iter()
            .filter_map(|container| {
                Some((container, self.placement.place_to_match(self.cluster, self.status, container, &fit)?))
            })
            .collect();
        let on = |node: NodeId| places.iter().find(|(_, place)| *place == node).map(|&(id, _)| id);
        if let Some(host) = self
            .placement
            .location(self.cluster, self.status, dependent, false)
            .and_then(|node| self.assigned_host_of(node))
        {
            return on(host);
        }
        let nodes = self.placement.sorted_allowed(self.cluster, self.status, dependent, None);
        nodes.into_iter().filter_map(|node| self.assigned_host_of(node)).find_map(on)
    }
}
