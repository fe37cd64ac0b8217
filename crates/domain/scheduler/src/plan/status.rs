// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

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

/// How things stand with the connection to a remote node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Link {
    /// It can be made, but it is not known yet whether it can be kept.
    Unknown,
    /// It is up, and will be.
    Alive,
    /// It has to be made elsewhere first.
    Resting,
    /// It is lost for good.
    Failed,
    /// It is closed, or will be.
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

    /// The node a resource counts as running on: the first one on which it can be trusted to.
    pub(crate) fn current_node(&self, cluster: &Cluster, id: ResourceId) -> Option<NodeId> {
        self.active_nodes(cluster, id).0
    }

    /// The node a resource counts as running on, on how many nodes it is active, and on how many clean ones.
    pub(crate) fn active_nodes(&self, cluster: &Cluster, id: ResourceId) -> (Option<NodeId>, usize, usize) {
        if cluster.resource(id).variant != Variant::Bundle {
            return self.active_among(id, &self.resource(id).active_on);
        }
        // A bundle is where its containers are, whatever else of it may be anywhere.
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

    /// On how many nodes it is active, as far as that could do harm.
    pub(crate) fn active_count_required(&self, cluster: &Cluster, id: ResourceId) -> usize {
        let (_, all, clean) = self.active_nodes(cluster, id);
        if self.resource(id).needs_fencing { all } else { clean }
    }

    /// Whether a resource is active; with `all`, whether all in it is.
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

    /// Whether what is known of a bundle's replicas says that it is active: the first of them that says anything decides.
    fn is_bundle_active(&self, cluster: &Cluster, bundle: ResourceId, all: bool) -> bool {
        let of_replica = |replica: &Replica| {
            [replica.ip, replica.child, Some(replica.container), replica.remote].into_iter().flatten()
        };
        let mut parts = cluster.resource(bundle).replicas.iter().flat_map(of_replica);
        let decides = |&id: &ResourceId| self.is_active(cluster, id, all) != all;
        parts.find(decides).map_or(all, |_| !all)
    }

    /// The role a resource has now: of a group, the highest of its members.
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

    /// The role a resource shall have: of several in it, the highest.
    pub(crate) fn next_role(&self, cluster: &Cluster, id: ResourceId) -> Role {
        let resource = cluster.resource(id);
        if resource.children.is_empty() {
            return self.resource(id).next_role;
        }
        let roles = resource.children.iter().map(|&child| self.next_role(cluster, child));
        roles.max().unwrap_or(Role::Unknown)
    }

    /// Whether something holds for a resource or anything in it.
    pub(crate) fn any_in(
        &self,
        cluster: &Cluster,
        id: ResourceId,
        holds: fn(&ResourceState) -> bool,
    ) -> bool {
        let resource = cluster.resource(id);
        holds(self.resource(id)) || resource.children.iter().any(|&child| self.any_in(cluster, child, holds))
    }

    /// The role the administrator limits a resource to, if it is less than it could be.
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
                    report.note_issue(ConfigIssue::error(issue));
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
                    report.note_issue(ConfigIssue::error(issue));
                }
                None
            }
        }
    }

    /// The node a guest runs on; of others itself.
    pub(crate) fn host_of(&self, cluster: &Cluster, node: NodeId) -> NodeId {
        cluster.launcher_of(node).and_then(|launcher| self.current_node(cluster, launcher)).unwrap_or(node)
    }

    /// The guests that run on a node, by the connections that are made from there.
    pub(crate) fn guests_on(&self, cluster: &Cluster, host: NodeId) -> Vec<NodeId> {
        let connections = self.node(host).running.iter().copied();
        let connections = connections.filter(|&id| cluster.resource(id).launcher.is_some());
        connections.filter_map(|id| cluster.remote_node_of(id)).collect()
    }

    /// Whether there is anything to manage. Without it nobody is fenced.
    pub(crate) fn has_managed_resources(&self, cluster: &Cluster) -> bool {
        let mut resources = cluster.resources.iter().zip(&self.resources);
        resources.any(|(resource, state)| resource.children.is_empty() && state.managed)
            || cluster.top.iter().any(|&id| self.resource(id).managed)
    }

    /// Whether any node is left.
    pub(crate) fn any_available(&self, nodes: &NodeTable) -> bool {
        nodes.iter().zip(&self.nodes).any(|(allowed, node)| {
            node.is_available() && allowed.as_ref().is_some_and(|allowed| allowed.score >= 0)
        })
    }

    /// Whether a primitive may be active on a node that has not probed it since its history was erased.
    pub(crate) fn is_unprobed_on(&self, cluster: &Cluster, id: ResourceId, node: NodeId) -> bool {
        let (unprobed, resource) = (&self.node(node).unprobed, cluster.resource(id));
        // Instances of an anonymous clone share the entry without the instance number.
        let base_name = || resource.id.rsplit_once(':').map(|(base, _)| base);
        !unprobed.is_empty()
            && !self.resource(id).removed
            && (unprobed.contains(&resource.id) || base_name().is_some_and(|base| unprobed.contains(base)))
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

    /// A guest is fenced by stopping what it runs in, which takes a host that can be trusted or fenced. The host may be a
    /// guest again; and of one that is said to run in itself nobody can be trusted.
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

    /// Without quorum, a remote node's connection may have been moved by those in the other partition.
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

    /// The resource of an id, or one whose history is kept under it: an instance of a clone, without its number.
    pub(crate) fn resource_known_as(&self, cluster: &Cluster, name: &str) -> Option<ResourceId> {
        // What is configured comes before what was found running and is not.
        let recorded = cluster.by_history.get(name).copied();
        let named = cluster.resource_named(name);
        named.filter(|&id| recorded.is_none() || !self.resource(id).removed).or(recorded)
    }

    pub(crate) fn link_to(
        &self,
        cluster: &Cluster,
        placement: &Placement,
        node: NodeId,
        connection: ResourceId,
    ) -> Link {
        let state = self.resource(connection);
        let current = self.current_node(cluster, connection);
        let host_lost = current.is_some_and(|host| self.node(host).unclean);
        if state.next_role == Role::Stopped || placement.resource(connection).assigned.is_none() {
            if host_lost {
                return Link::Failed;
            }
            if !state.failed {
                return Link::Stopped;
            }
            // Until the reconnect interval is over nobody knows whether it can be made again.
            let leaving = cluster
                .node(node)
                .attributes
                .get("shutdown")
                .is_some_and(|value| model::requests_shutdown(value));
            let waits = state.next_role == Role::Stopped
                && cluster.resource(connection).reconnect_ms > 0
                && self.node(node).remote_fenced
                && !leaving;
            return if waits { Link::Unknown } else { Link::Failed };
        }
        let Some(current) = current else { return Link::Unknown };
        let migrating =
            state.active_on.len() > 1 && state.migration_source.is_some() && state.migration_target.is_some();
        if host_lost || !self.node(current).online || migrating {
            return Link::Resting;
        }
        Link::Alive
    }

    /// Whether a remote node's connection is lost for good.
    pub(crate) fn is_cut_off(&self, cluster: &Cluster, placement: &Placement, node: NodeId) -> bool {
        let known = cluster.node(node);
        let connection = known.connection.filter(|_| known.kind == NodeKind::Remote);
        connection
            .is_some_and(|connection| self.link_to(cluster, placement, node, connection) == Link::Failed)
    }
}
