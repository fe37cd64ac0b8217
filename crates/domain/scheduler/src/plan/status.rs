// SPDX-License-Identifier: GPL-2.0-or-later
//! Node and resource states during scheduling, and the queries on them.

use super::placement::NodeTable;
use super::{Placement, Report};
use crate::{
    Cluster, ConfigIssue, NodeId, NodeKind, NodeState, QuorumPolicy, Replica, ResourceId, ResourceState,
    Variant,
};
use model::Role;
use model::options::{cluster as option, meta};

/// The state of each node and resource as scheduling revises it: next roles, unclean nodes, blocked resources.
///
/// The `state` fields of [`Cluster`]'s nodes and resources keep the values from before scheduling.
#[derive(Clone, Debug, Default)]
pub(crate) struct Status {
    /// Indexed by [`NodeId`].
    pub nodes: Vec<NodeState>,
    /// Indexed by [`ResourceId`].
    pub resources: Vec<ResourceState>,
}

/// The state of a remote node's connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionState {
    /// Not active; whether it can be established is not yet known.
    Unknown,
    /// Active, and staying so.
    Alive,
    /// Must be re-established from another node first.
    Moving,
    /// Unrecoverable.
    Failed,
    /// Stopped or stopping.
    Stopped,
}

impl Status {
    pub(crate) fn node(&self, id: NodeId) -> &NodeState {
        &self.nodes[id.index()]
    }

    pub(crate) fn node_mut(&mut self, id: NodeId) -> &mut NodeState {
        &mut self.nodes[id.index()]
    }

    pub(crate) fn resource(&self, id: ResourceId) -> &ResourceState {
        &self.resources[id.index()]
    }

    pub(crate) fn resource_mut(&mut self, id: ResourceId) -> &mut ResourceState {
        &mut self.resources[id.index()]
    }

    /// Returns the node that counts as the resource's current one; `None` if it is inactive.
    pub(crate) fn current_node(&self, cluster: &Cluster, id: ResourceId) -> Option<NodeId> {
        self.active_nodes(cluster, id).0
    }

    /// Returns the current node, the number of active nodes, and the number of those that are clean and online.
    pub(crate) fn active_nodes(&self, cluster: &Cluster, id: ResourceId) -> (Option<NodeId>, usize, usize) {
        if cluster.resource(id).variant != Variant::Bundle {
            return self.active_among(id, &self.resource(id).active_on);
        }
        // A bundle's location is that of its containers.
        let containers = cluster.resource(id).replicas.iter().map(|replica| replica.container);
        let active: Vec<ResourceId> =
            containers.filter(|&container| !self.resource(container).active_on.is_empty()).collect();
        if let [container] = *active {
            return self.active_nodes(cluster, container);
        }
        let mut nodes: Vec<NodeId> = Vec::new();
        for &container in &active {
            for &node in &self.resource(container).active_on {
                if !nodes.contains(&node) {
                    nodes.push(node);
                }
            }
        }
        self.active_among(id, &nodes)
    }

    fn active_among(&self, id: ResourceId, nodes: &[NodeId]) -> (Option<NodeId>, usize, usize) {
        let state = self.resource(id);
        let (mut active, mut all, mut clean) = (None, 0, 0);
        let is_clean = |node: NodeId| {
            let state = self.node(node);
            state.online && !state.unclean
        };
        for &node in nodes {
            all += 1;
            clean += usize::from(is_clean(node));
            if let Some(source) = state.migration_source {
                if source == node {
                    active = Some(node);
                }
            } else if !state.needs_fencing && is_clean(node) && active.is_none_or(|other| !is_clean(other)) {
                active = Some(node);
            }
            active = active.or(Some(node));
        }
        (active, all, clean)
    }

    /// Counts active nodes. Unclean and offline ones count only if the resource requires fencing.
    pub(crate) fn active_count_required(&self, cluster: &Cluster, id: ResourceId) -> usize {
        let (_, all, clean) = self.active_nodes(cluster, id);
        if self.resource(id).needs_fencing { all } else { clean }
    }

    /// Returns whether any part of the resource is active or, with `all`, every part.
    pub(crate) fn is_active(&self, cluster: &Cluster, id: ResourceId, all: bool) -> bool {
        let resource = cluster.resource(id);
        match resource.variant {
            Variant::Primitive => self.resource(id).active_on.iter().any(|&node| {
                let node = self.node(node);
                node.unclean || node.online || !self.resource(id).managed
            }),
            Variant::Bundle => self.is_bundle_active(cluster, id, all),
            _ => {
                let mut children = resource.children.iter();
                let any = resource.children.iter().any(|&child| self.is_active(cluster, child, all));
                any && (!all || children.all(|&child| self.is_active(cluster, child, all)))
            }
        }
    }

    /// Returns whether any part of the resource is active or, with `all`, every part.
    fn is_bundle_active(&self, cluster: &Cluster, bundle: ResourceId, all: bool) -> bool {
        let of_replica = |replica: &Replica| {
            [replica.ip, replica.child, Some(replica.container), replica.remote].into_iter().flatten()
        };
        let mut parts = cluster.resource(bundle).replicas.iter().flat_map(of_replica);
        let decides = |&id: &ResourceId| self.is_active(cluster, id, all) != all;
        parts.find(decides).map_or(all, |_| !all)
    }

    /// Returns the current role; for a group or clone, the highest role among its children.
    pub(crate) fn current_role(&self, cluster: &Cluster, id: ResourceId) -> Role {
        let resource = cluster.resource(id);
        match resource.variant {
            Variant::Primitive => self.resource(id).role,
            Variant::Bundle => Role::Unknown,
            Variant::Group | Variant::Clone => {
                let roles = resource.children.iter().map(|&child| self.current_role(cluster, child));
                roles.max().unwrap_or(Role::Unknown)
            }
        }
    }

    /// Returns the next role; for a collective, the highest among its children.
    pub(crate) fn next_role(&self, cluster: &Cluster, id: ResourceId) -> Role {
        let resource = cluster.resource(id);
        if resource.children.is_empty() {
            return self.resource(id).next_role;
        }
        let roles = resource.children.iter().map(|&child| self.next_role(cluster, child));
        roles.max().unwrap_or(Role::Unknown)
    }

    /// Returns whether a predicate holds for a resource or any descendant.
    pub(crate) fn any_in(
        &self,
        cluster: &Cluster,
        id: ResourceId,
        holds: fn(&ResourceState) -> bool,
    ) -> bool {
        let resource = cluster.resource(id);
        holds(self.resource(id)) || resource.children.iter().any(|&child| self.any_in(cluster, child, holds))
    }

    /// Returns `target-role` if it is valid and restricts the resource.
    pub(crate) fn target_role(
        &self,
        cluster: &Cluster,
        report: &mut Report,
        id: ResourceId,
        log_invalid: bool,
    ) -> Option<Role> {
        let resource = cluster.resource(id);
        let value = resource.meta.get(meta::TARGET_ROLE.name())?.clone();
        if value.eq_ignore_ascii_case("started") || value.eq_ignore_ascii_case("default") {
            return None;
        }
        let promotable = cluster.resource(cluster.top_of(id)).promotable;
        let name = resource.id.clone();
        match value.parse::<Role>() {
            Ok(Role::Unknown) | Err(_) => {
                if log_invalid {
                    let issue = format!("Ignoring 'target-role' for {name} because '{value}' is not valid");
                    report.add_issue(ConfigIssue::error(issue));
                }
                None
            }
            Ok(role) if role <= Role::Started => Some(role),
            Ok(Role::Unpromoted) if promotable => Some(Role::Unpromoted),
            Ok(_) if promotable => None,
            Ok(_) => {
                if log_invalid {
                    let issue = format!(
                        "Ignoring 'target-role' for {name} because '{value}' only makes sense for promotable clones"
                    );
                    report.add_issue(ConfigIssue::error(issue));
                }
                None
            }
        }
    }

    /// Returns a guest's current host, or else the node itself.
    pub(crate) fn host_of(&self, cluster: &Cluster, node: NodeId) -> NodeId {
        cluster.launcher_of(node).and_then(|launcher| self.current_node(cluster, launcher)).unwrap_or(node)
    }

    /// Returns the guest nodes whose connections are active on a host.
    pub(crate) fn guests_on(&self, cluster: &Cluster, host: NodeId) -> Vec<NodeId> {
        let connections = self.node(host).running.iter().copied();
        let connections = connections.filter(|&id| cluster.resource(id).launcher.is_some());
        connections.filter_map(|id| cluster.remote_node_of(id)).collect()
    }

    /// Returns whether any resource is managed. If none is, no node is fenced.
    pub(crate) fn has_managed_resources(&self, cluster: &Cluster) -> bool {
        let mut resources = cluster.resources.iter().zip(&self.resources);
        resources.any(|(resource, state)| resource.children.is_empty() && state.managed)
            || cluster.top.iter().any(|&id| self.resource(id).managed)
    }

    /// Returns whether any available node has a non-negative score.
    pub(crate) fn any_available(&self, nodes: &NodeTable) -> bool {
        nodes.iter().zip(&self.nodes).any(|(allowed, node)| {
            node.is_available() && allowed.as_ref().is_some_and(|allowed| allowed.score >= 0)
        })
    }

    /// Whether a primitive may be active on a node that has not probed it since its history was erased.
    pub(crate) fn is_unprobed_on(&self, cluster: &Cluster, id: ResourceId, node: NodeId) -> bool {
        self.node(node).is_unprobed(&cluster.resource(id).id) && !self.resource(id).removed
    }

    /// Whether the cluster could fence a node now.
    pub(crate) fn can_fence(&self, cluster: &Cluster, placement: &Placement, node: NodeId) -> bool {
        if cluster.launcher_of(node).is_some() {
            return self.can_stop_container(cluster, placement, node);
        }
        if !cluster.options.fencing_enabled || !cluster.have_fencing {
            return false;
        }
        if cluster.quorate || cluster.options.quorum_policy == QuorumPolicy::Ignore {
            return true;
        }
        let known = cluster.node(node);
        self.node(node).online
            && !(known.kind == NodeKind::Remote
                && self.may_be_elsewhere(cluster, placement, known.connection))
    }

    /// Returns whether a guest can be fenced by stopping its launcher, which needs hosts that are online or can be
    /// fenced. A host may itself be a guest; a guest recorded as its own host cannot be fenced.
    fn can_stop_container(&self, cluster: &Cluster, placement: &Placement, guest: NodeId) -> bool {
        let (mut open, mut seen) = (vec![guest], vec![false; cluster.nodes.len()]);
        while let Some(node) = open.pop() {
            let Some(launcher) = cluster.launcher_of(node) else {
                if !self.can_fence(cluster, placement, node) {
                    return false;
                }
                continue;
            };
            if std::mem::replace(&mut seen[node.index()], true) {
                continue;
            }
            let hosts = self.resource(launcher).active_on.iter();
            for &host in hosts.filter(|&&host| !self.node(host).online) {
                if host == guest {
                    return false;
                }
                open.push(host);
            }
        }
        true
    }

    /// Returns whether another partition may have taken over a remote node's connection.
    fn may_be_elsewhere(
        &self,
        cluster: &Cluster,
        placement: &Placement,
        connection: Option<ResourceId>,
    ) -> bool {
        if option::FENCE_REMOTE_WITHOUT_QUORUM.get(&cluster.options) {
            return false;
        }
        let allowed = connection.map(|id| placement.resource(id).allowed.iter().zip(&self.nodes));
        allowed.is_some_and(|mut nodes| nodes.any(|(allowed, node)| allowed.is_some() && !node.online))
    }

    /// Finds a resource by ID or by history ID, such as a clone instance without its number.
    pub(crate) fn resource_known_as(&self, cluster: &Cluster, name: &str) -> Option<ResourceId> {
        // A configured resource takes precedence over a removed one.
        let named = cluster.resource_named(name);
        named
            .filter(|&id| !self.resource(id).removed)
            .or_else(|| cluster.by_history.get(name).copied())
            .or(named)
    }

    pub(crate) fn connection_state(
        &self,
        cluster: &Cluster,
        placement: &Placement,
        node: NodeId,
        connection: ResourceId,
    ) -> ConnectionState {
        let state = self.resource(connection);
        let current = self.current_node(cluster, connection);
        let host_lost = current.is_some_and(|host| self.node(host).unclean);
        if state.next_role == Role::Stopped || placement.resource(connection).assigned.is_none() {
            if host_lost {
                return ConnectionState::Failed;
            }
            if !state.failed {
                return ConnectionState::Stopped;
            }
            // The outcome is unknown until the reconnect interval has passed.
            let leaving = cluster
                .node(node)
                .attributes
                .get("shutdown")
                .is_some_and(|value| model::requests_shutdown(value));
            let waits = state.next_role == Role::Stopped
                && cluster.resource(connection).reconnect_ms > 0
                && self.node(node).remote_fenced
                && !leaving;
            return if waits { ConnectionState::Unknown } else { ConnectionState::Failed };
        }
        let Some(current) = current else { return ConnectionState::Unknown };
        let migrating =
            state.active_on.len() > 1 && state.migration_source.is_some() && state.migration_target.is_some();
        if host_lost || !self.node(current).online || migrating {
            return ConnectionState::Moving;
        }
        ConnectionState::Alive
    }

    /// Returns whether a remote node's connection is unrecoverable.
    pub(crate) fn is_connection_unrecoverable(
        &self,
        cluster: &Cluster,
        placement: &Placement,
        node: NodeId,
    ) -> bool {
        let known = cluster.node(node);
        let connection = known.connection.filter(|_| known.kind == NodeKind::Remote);
        connection.is_some_and(|connection| {
            self.connection_state(cluster, placement, node, connection) == ConnectionState::Failed
        })
    }
}
