// SPDX-License-Identifier: GPL-2.0-or-later
//! Schedules probes wherever a resource's state is unknown.
//!
//! Assignments do not change, but clones are re-sorted by instance number and lose the nodes that exclusive discovery
//! rules out.

mod unprobed;

use crate::action::relation;
use crate::handler::handler;
use crate::plan::actions::orderings::Side;
use crate::{
    ActionId, Discovery, FenceReason, LOOKOUT_META, MetaKey, NodeId, NodeKind, ResourceId, Task, Variant,
};
use model::Role;
use model::status::UNPROBED_META;
use model::unit::END_COPY_ACTION;

handler! {
    struct Prober { cluster: &, status: &mut, placement: &mut, actions: &mut, cache: &mut, report: &mut }
    uses factory, resolver
}

impl Prober<'_> {
    pub(super) fn schedule_probes(&mut self) {
        if !self.cluster.options.startup_probes {
            return;
        }
        // No node is fenced in maintenance mode. One that only lacks quorum may be shut down instead, so probe it to
        // learn what it leaves running.
        let all_unmanaged = !self.status.has_managed_resources(self.cluster);
        for node in self.cluster.node_ids() {
            // A node that is known to be down runs nothing (rule T7).
            if !self.status.node(node).online
                && !self.status.node(node).is_unreachable
                && self.status.is_connection_unrecoverable(self.cluster, self.placement, node)
            {
                self.factory().fence_node(node, FenceReason::ConnectionLost, false);
            }
            let state = self.status.node(node);
            let is_lost = state.unclean && !(all_unmanaged && state.lacks_only_quorum);
            if !state.online || is_lost || state.discovery_disabled || self.is_parked(node) {
                continue;
            }
            for resource in self.placement.top.clone() {
                self.probe(resource, node);
            }
        }
        self.guard_unprobed_resources();
    }

    /// Probes the parked nodes for all that is not known to be active there (rule P2). Needs the orderings applied, so that nothing
    /// waits for these probes.
    pub(super) fn schedule_lookouts(&mut self) {
        for node in self.cluster.node_ids().filter(|_| self.cluster.options.startup_probes) {
            let state = self.status.node(node);
            if self.is_parked(node) && state.online && !state.unclean && !state.discovery_disabled {
                self.probe_all(&self.placement.top.clone(), node);
            }
        }
        self.cluster.node_ids().for_each(|node| self.end_second_copies(node));
    }

    /// Has a node end the copies of units that it has reported, by lookouts with a mark (rule T21). A stop would reach the resources
    /// that depend on the real copy.
    fn end_second_copies(&mut self, node: NodeId) {
        let (cluster, state) = (self.cluster, self.status.node(node));
        if !state.online || state.unclean || state.maintenance {
            return;
        }
        for id in cluster.second_copies_on(node) {
            let stop = self.resolver().resolve_operation(id, Some(node), &Task::Stop, 0, false);
            let Some(timeout) = stop.meta.get(MetaKey::Timeout.name()) else { continue };
            let state = self.status.resource(id);
            // Otherwise a probe is due, or has found the copy, or a start will take it over.
            let is_unwanted = state.known_on.contains(&node)
                && !state.active_on.contains(&node)
                && self.placement.resource(id).assigned != Some(node);
            if state.managed && is_unwanted {
                let action = self.factory().resource_action(id, &Task::Monitor, 0, Some(node), false);
                self.actions[action].optional = false;
                // A start that follows then waits in the executor, and not within its own timeout.
                self.actions[action].set_meta(MetaKey::Timeout, timeout.clone());
                for mark in [LOOKOUT_META, END_COPY_ACTION] {
                    self.actions[action].meta.insert(mark, "true");
                }
            }
        }
    }

    /// Only its join confirms that a parked node has run nothing.
    fn is_parked(&self, node: NodeId) -> bool {
        let state = self.status.node(node);
        state.parked.is_some() && !state.pending
    }

    /// Whether a probe could show nothing new.
    fn is_known_on(&self, id: ResourceId, node: NodeId) -> bool {
        let state = self.status.resource(id);
        if !self.is_parked(node) {
            return state.known_on.contains(&node);
        }
        // Only the cluster starts the first two.
        state.fence_device || self.cluster.resource(id).remote_connection || state.active_on.contains(&node)
    }

    /// Schedules a probe of a resource on a node if needed. Returns whether it did.
    fn probe(&mut self, id: ResourceId, node: NodeId) -> bool {
        match self.cluster.resource(id).variant {
            Variant::Clone => return self.probe_clone(id, node),
            Variant::Bundle => return self.probe_bundle(id, node),
            Variant::Primitive | Variant::Group => {}
        }
        // A resource that was active there is probed even where Pacemaker would not look for it.
        let is_unprobed = self.status.is_unprobed_on(self.cluster, id, node);
        if self.cluster.node(node).kind != NodeKind::Cluster
            && !is_unprobed
            && !self.can_be_behind_connection(id, node)
        {
            return false;
        }
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            return self.probe_all(&self.placement.resource(id).children.clone(), node);
        }
        let contained = resource.launcher.is_some() && !resource.remote_connection;
        if contained || self.status.resource(id).removed || self.is_known_on(id, node) {
            return false;
        }
        let allowed = self.placement.resource(id).allowed.get(node.index()).and_then(Option::as_ref);
        let never = self.status.node(node).never_probed;
        let default = if never { Discovery::Never } else { Discovery::Always };
        let probe_mode = allowed.map_or(Some(default), |allowed| Some(allowed.probe));
        let probe_mode = probe_mode.filter(|_| allowed.is_some() || never);
        let exclusive = self.placement.resource(id).exclusive_probes
            || self.placement.resource(self.cluster.top_of(id)).exclusive_probes;
        let is_excluded =
            exclusive && probe_mode != Some(Discovery::Exclusive) || probe_mode == Some(Discovery::Never);
        if !is_unprobed && (is_excluded || !self.status.node(node).online) {
            return false;
        }
        if let Some(launcher) = self.cluster.launcher_of(node)
            && !self.is_guest_to_be_probed(node, launcher, id)
        {
            return false;
        }
        let probe = self.probe_action(id, node);
        if self.is_parked(node) {
            self.actions[probe].meta.insert(LOOKOUT_META, "true");
            return true;
        }
        if is_unprobed {
            self.actions[probe].meta.insert(UNPROBED_META, "true");
        }
        // Any instance's probe may show that starting another would exceed the limit.
        let top = self.cluster.top_of(id);
        let gated = if self.cluster.resource(top).variant == Variant::Clone { top } else { id };
        let mut flags = relation::ORDERED;
        if !self.actions[probe].runnable && self.status.resource(gated).active_on.is_empty() {
            flags |= relation::UNRUNNABLE_FIRST_BLOCKS;
        }
        let first = Side::action(self.actions, probe);
        self.actions.add_ordering(
            self.cluster,
            self.status,
            first.clone(),
            Side::operation(self.cluster, gated, &Task::Start),
            flags,
        );
        let reload = Side { resource: Some(gated), ..Side::operation(self.cluster, id, &Task::ReloadAgent) };
        self.actions.add_ordering(self.cluster, self.status, first, reload, relation::ORDERED);
        true
    }

    fn probe_all(&mut self, ids: &[ResourceId], node: NodeId) -> bool {
        ids.iter().fold(false, |any, &id| self.probe(id, node) | any)
    }

    /// Returns false for connections and fence devices, and for guest launchers on a guest node.
    fn can_be_behind_connection(&self, id: ResourceId, node: NodeId) -> bool {
        let guest_in_guest =
            self.cluster.node(node).kind == NodeKind::Guest && self.cluster.guest_connection_of(id).is_some();
        !self.status.resource(id).fence_device
            && !self.cluster.resource(id).remote_connection
            && !guest_in_guest
    }

    /// Returns false if the guest is stopped or stopping, and then orders the resource's start after the launcher's
    /// probe or stop.
    fn is_guest_to_be_probed(&mut self, node: NodeId, launcher: ResourceId, id: ResourceId) -> bool {
        let top = self.cluster.top_of(id);
        let state = self.status.resource(launcher);
        let assigned = self.placement.resource(launcher).assigned;
        if state.role == Role::Stopped {
            // The launcher's own probe confirms that it is stopped.
            if assigned.is_some_and(|node| !state.known_on.contains(&node)) {
                self.actions.order(
                    self.cluster,
                    self.status,
                    (launcher, &Task::Monitor),
                    (top, &Task::Start),
                    relation::ORDERED,
                );
            }
            return false;
        }
        let node_state = self.status.node(node);
        let moves = state.role > Role::Stopped
            && assigned.is_some_and(|assigned| !state.active_on.contains(&assigned));
        if node_state.remote_reset
            || node_state.unclean
            || state.failed
            || state.next_role == Role::Stopped
            || moves
        {
            self.actions.order(
                self.cluster,
                self.status,
                (launcher, &Task::Stop),
                (top, &Task::Start),
                relation::ORDERED,
            );
            return false;
        }
        true
    }

    /// Probes every instance of a unique clone, or one instance of an anonymous clone.
    fn probe_clone(&mut self, clone: ResourceId, node: NodeId) -> bool {
        if self.placement.resource(clone).exclusive_probes {
            let entry = self.placement.resource_mut(clone).allowed.get_mut(node.index());
            if let Some(entry) = entry
                && entry.as_ref().is_none_or(|allowed| allowed.probe != Discovery::Exclusive)
            {
                // Keep the node out of the list that notifications pass to instances.
                *entry = None;
                return false;
            }
        }
        self.placement.sort_by_number(self.cluster, clone);
        let instances = self.placement.resource(clone).children.clone();
        if self.status.resource(clone).unique {
            return self.probe_all(&instances, node);
        }
        let probed = instances.iter().find(|&&instance| self.is_probed_on(instance, node));
        let planned = || {
            instances
                .iter()
                .find(|&&id| self.placement.location(self.cluster, self.status, id, false) == Some(node))
        };
        let chosen = probed.or_else(planned).or(instances.first()).copied();
        chosen.is_some_and(|instance| self.probe(instance, node))
    }

    fn probe_bundle(&mut self, bundle: ResourceId, node: NodeId) -> bool {
        let mut any = false;
        let alone = self.cluster.resource(bundle).instances.per_node == 1;
        let replicas = &self.cluster.resource(bundle).replicas;
        for replica in replicas {
            any |= replica.ip.is_some_and(|ip| self.probe(ip, node));
            let child = replica.child.filter(|_| replica.node == Some(node));
            any |= child.is_some_and(|child| self.probe(child, node));
            if self.probe(replica.container, node) {
                any = true;
                // With one replica per host, no other may start until this probe has completed.
                for other in replicas.iter().filter(|other| alone && other.container != replica.container) {
                    let first = Side::operation(self.cluster, replica.container, &Task::Monitor);
                    let then = Side::operation(self.cluster, other.container, &Task::Start);
                    self.actions.add_ordering(
                        self.cluster,
                        self.status,
                        first,
                        then,
                        relation::ORDERED | relation::IF_ON_SAME_NODE,
                    );
                }
            }
            if let Some(remote) = replica.remote
                && self.probe(remote, node)
                && let Some(probe) = self.actions.find_first_action(remote, &Task::Monitor, Some(node))
            {
                // The connection's address is known only after the container has started.
                any = true;
                let first = Side::operation(self.cluster, replica.container, &Task::Start);
                let then = Side::action(self.actions, probe);
                self.actions.add_ordering(
                    self.cluster,
                    self.status,
                    first,
                    then,
                    relation::NESTED_REMOTE_PROBE,
                );
            }
        }
        any
    }

    fn is_probed_on(&self, id: ResourceId, node: NodeId) -> bool {
        let resource = self.cluster.resource(id);
        if resource.children.is_empty() {
            return self.status.resource(id).known_on.contains(&node);
        }
        resource.children.iter().any(|&child| self.is_probed_on(child, node))
    }

    fn probe_action(&mut self, id: ResourceId, node: NodeId) -> ActionId {
        let probe = self.factory().resource_action(id, &Task::Monitor, 0, Some(node), false);
        self.actions[probe].optional = false;
        // Its part waits for the probe of a marked entry only while that is ready (rule L9).
        if !self.status.is_unprobed_on(self.cluster, id, node) {
            self.factory().order_vs_unfencing(id, node, probe, relation::ORDERED);
        }
        let state = self.status.resource(id);
        let expected = if !state.active_on.contains(&node) {
            Some("7")
        } else if state.role == Role::Promoted {
            Some("8")
        } else {
            None
        };
        if let Some(rc) = expected {
            self.actions[probe].set_meta(MetaKey::OpTargetRc, rc);
        }
        probe
    }
}
