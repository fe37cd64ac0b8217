// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::Assigner;
use crate::plan::colocate::Terms;
use crate::plan::placement::add_scores;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::instances::Fit;
use crate::{Cause, ConfigIssue, NodeId, Replica, ResourceId, Variant};
use model::{Role, Score};

/// How often a bundle may begin to be placed while it is being placed.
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
        let terms = &self.cluster.resource(bundle).instances;
        let (max, per_node) = (terms.max, terms.per_node);
        self.assign_instances(bundle, &containers, max, per_node);
        for replica in self.cluster.resource(bundle).replicas.clone() {
            self.assign_replica(&replica, prefer, stop_if_fail);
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
            self.placement.account_changes(clone, || Cause::BundleNode);
            self.assign(clone, prefer, stop_if_fail);
        }
        let entry = self.placement.resource_mut(bundle);
        entry.assigning = false;
        entry.unassigned = false;
    }

    /// Whether to begin again with a bundle that is being placed: what is in it may be colocated with it, and scores are as they
    /// are because it then is placed once more. What comes back to it for ever gets no further.
    fn may_reenter(&mut self, bundle: ResourceId) -> bool {
        let most = REENTRIES + REENTRIES_PER_REPLICA * self.cluster.resource(bundle).replicas.len();
        self.placement.resource_mut(bundle).reentered += 1;
        if self.placement.resource(bundle).reentered <= most {
            return true;
        }
        let issue = format!(
            "Bundle {} depends on where it is itself: not all of that is heeded",
            self.cluster.resource(bundle).id
        );
        self.report.note_once_as(ConfigIssue::error(issue));
        false
    }

    /// Places what belongs to a container that has been placed.
    fn assign_replica(&mut self, replica: &Replica, prefer: Option<NodeId>, stop_if_fail: bool) {
        if let Some(ip) = replica.ip {
            self.assign(ip, prefer, stop_if_fail);
        }
        if let Some(remote) = replica.remote {
            let host = self.placement.resource(replica.container).assigned;
            if let Some(connection) = host.and_then(|host| self.cluster.node(host).connection) {
                // A remote node has one connection: what is in a container there is reached along it.
                let terms = Terms {
                    id: "#replica-remote-with-host-remote",
                    score: Score::INFINITY,
                    attribute: None,
                    dependent_role: None,
                    primary_role: None,
                    influence: true,
                    explicit: false,
                };
                self.colocations().add_colocation(remote, connection, &terms);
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
        self.placement.account_changes(child, || Cause::Container);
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
        let terms = self.placement.colocation(colocation);
        let (score, role) = (terms.score, terms.primary_role);
        if self.cluster.resource(terms.dependent).variant > Variant::Group {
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
        for replica in self.cluster.resource(bundle).replicas.clone() {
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
            self.keep_to_nodes(dependent, &hosts, colocation);
        }
        delta
    }

    /// The host of a bundle's node; of others the node itself.
    fn assigned_host_of(&self, node: NodeId) -> Option<NodeId> {
        match self.cluster.launcher_of(node).filter(|_| self.cluster.is_bundle_node(node)) {
            Some(container) => self.placement.location(self.cluster, self.status, container, false),
            None => Some(node),
        }
    }

    /// The container on a dependent's node, or else on the best node it could have.
    fn compatible_container(&self, dependent: ResourceId, bundle: ResourceId) -> Option<ResourceId> {
        let fit = Fit { role: Role::Unknown, current: false, attribute: None };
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
