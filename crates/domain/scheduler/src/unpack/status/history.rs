// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives a resource's role, active nodes and recovery from its `lrm_resource` entries.

use super::StatusReader;
use super::outcome::Failure;
use crate::cluster::MultiplyActive;
use crate::parse::{merge_sort, number, whole_seconds};
use crate::resolve::operation::OnFail;
use crate::{Cause, FenceReason, NodeId, NodeKind, ResourceId, Task, Variant};
use model::{OcfCode, Role, Score, TransitionMagic};
use node_state::OpRecord;
use std::cmp::Ordering;
use xml::Element;

/// Compares two history entries chronologically; `Equal` if undecidable. This is not a total order.
pub(crate) fn compare_operations(a: &Element, b: &Element) -> Ordering {
    let same_node = match (a.attr("on_node"), b.attr("on_node")) {
        (Some(x), Some(y)) => x.eq_ignore_ascii_case(y),
        (x, y) => x.is_none() && y.is_none(),
    };
    if same_node && a.id() == b.id() {
        return Ordering::Equal;
    }
    let call = |op: &Element| OpRecord(op).call_id().unwrap_or(-1);
    let (call_a, call_b) = (call(a), call(b));
    if call_a == -1 && call_b == -1 {
        return Ordering::Equal;
    }
    if same_node && call_a >= 0 && call_a < call_b {
        return Ordering::Less;
    }
    if same_node && call_b >= 0 && call_a > call_b {
        return Ordering::Greater;
    }
    if call_a >= 0 && call_b >= 0 && (!same_node || call_a == call_b) {
        let when = |op: &Element| OpRecord(op).changed_at().unwrap_or(-1);
        let (when_a, when_b) = (when(a), when(b));
        return match () {
            () if when_a >= 0 && when_a < when_b => Ordering::Less,
            () if when_b >= 0 && when_a > when_b => Ordering::Greater,
            () => Ordering::Equal,
        };
    }
    compare_transitions(a, b, call_a, call_b)
}

/// Compares by transition, for entries of which one is pending.
fn compare_transitions(a: &Element, b: &Element, call_a: i64, call_b: i64) -> Ordering {
    let magic = |op: &Element| op.attr("transition-magic")?.parse::<TransitionMagic>().ok();
    let (Some(magic_a), Some(magic_b)) = (magic(a), magic(b)) else { return Ordering::Equal };
    let (id_a, id_b) = (magic_a.key.transition, magic_b.key.transition);
    if !magic_a.key.uuid.eq_ignore_ascii_case(&magic_b.key.uuid) || id_a == id_b {
        if call_b == -1 {
            Ordering::Less
        } else if call_a == -1 {
            Ordering::Greater
        } else {
            Ordering::Equal
        }
    } else if id_a >= 0 && id_a < id_b || id_b == -1 {
        Ordering::Less
    } else if id_b >= 0 && id_a > id_b || id_a == -1 {
        Ordering::Greater
    } else {
        Ordering::Equal
    }
}

/// A resource's operations on a node, oldest first.
pub(crate) fn sorted_operations(resource: &Element) -> Vec<Element> {
    let newest_first: Vec<Element> = resource.elements_named("lrm_rsc_op").rev().cloned().collect();
    if newest_first.len() < 2 {
        return newest_first;
    }
    merge_sort(&newest_first, &|a, b| compare_operations(a, b))
}

/// Returns the indices of the last start, explicit or implied, and of the last stop.
pub(crate) fn active_range(operations: &[Element]) -> (Option<usize>, Option<usize>) {
    let (mut start, mut stop) = (None, None);
    let (mut by_monitor, mut by_role) = (None, None);
    for (index, op) in operations.iter().enumerate() {
        let op = OpRecord(op);
        match op.action().unwrap_or_default() {
            "stop" if op.is_done() => stop = Some(index),
            "start" | "migrate_from" => start = Some(index),
            "monitor" if by_monitor <= stop => {
                if matches!(op.rc(), Some(OcfCode::OK | OcfCode::RUNNING_PROMOTED)) {
                    by_monitor = Some(index);
                }
            }
            "promote" | "demote" => by_role = Some(index),
            _ => {}
        }
    }
    (start.or(by_role).or(by_monitor), stop)
}

impl StatusReader<'_> {
    pub(super) fn unpack_resource_history(&mut self, node: NodeId, entry: &Element) {
        let Some(history_id) = entry.id() else { return };
        let operations = sorted_operations(entry);
        if operations.is_empty() && !self.cluster.options.shutdown_lock {
            return;
        }
        let resource = match self.resource_reader().history_owner(node, history_id) {
            Some(id) => id,
            None if operations.is_empty() => return,
            None => match self.resource_reader().removed_resource(entry) {
                Some(id) => id,
                None => return,
            },
        };
        if self.cluster.options.shutdown_lock {
            self.unpack_shutdown_lock(entry, resource, node);
        }
        let saved_role = std::mem::replace(&mut self.status.resource_mut(resource).role, Role::Unknown);
        let mut failure = Failure::default();
        for operation in &operations {
            self.unpack_operation(resource, node, operation, &mut failure);
        }
        let state = self.status.resource_mut(resource);
        if state.role > Role::Stopped
            && let Some(task) = OpRecord::ending(operations.iter().map(OpRecord)).map(Task::from)
        {
            state.is_demoting |= task == Task::Demote;
            state.must_restart |= task == Task::Stop;
        }
        self.add_active_recurring(resource, node, &operations, number(entry, model::status::CANCELLED));
        self.apply_history(resource, node, &failure);
        if let Some(role) = self.status.target_role(self.cluster, self.report, resource, false) {
            let state = self.status.resource_mut(resource);
            if state.next_role == Role::Unknown || role < state.next_role {
                state.next_role = role;
            }
        }
        let state = self.status.resource_mut(resource);
        state.role = state.role.max(saved_role);
    }

    fn unpack_shutdown_lock(&mut self, entry: &Element, resource: ResourceId, node: NodeId) {
        let Some(since) = number(entry, "shutdown-lock").filter(|&since| since != 0) else {
            return;
        };
        let limit_ms = self.cluster.options.shutdown_lock_limit_ms;
        if limit_ms > 0 && self.cluster.now.secs > since.saturating_add(whole_seconds(limit_ms)) {
            self.factory().resource_action(resource, &Task::LrmDelete, 0, Some(node), false);
        } else {
            let state = self.status.resource_mut(resource);
            state.lock_node = Some(node);
            state.lock_time = since;
        }
    }

    /// Creates optional actions for the recurring operations that are already active. A failure up to the call ID `cancelled`
    /// shows none.
    fn add_active_recurring(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        operations: &[Element],
        cancelled: Option<i64>,
    ) {
        let interval = |op: &Element| OpRecord(op).interval().as_ms();
        // Fast path: most nodes have only a probe.
        if !self.status.node(node).online || operations.iter().all(|op| interval(op) == 0) {
            return;
        }
        let (start, stop) = active_range(operations);
        for (index, op) in operations.iter().enumerate() {
            if start < stop && Some(index) <= stop || Some(index) < start {
                continue;
            }
            let interval = interval(op);
            let is_cancelled =
                OpRecord(op).is_last_failure() && cancelled.is_some() && OpRecord(op).call_id() <= cancelled;
            if interval == 0 || OpRecord(op).is_pending() || is_cancelled {
                continue;
            }
            let task = &Task::of_history(op);
            self.factory().resource_action(resource, task, interval, Some(node), true);
        }
    }

    /// Updates a resource's state and schedules recovery, after all of its operations on a node are unpacked.
    fn apply_history(&mut self, resource: ResourceId, node: NodeId, failure: &Failure) {
        let on_fail = failure.on_fail;
        let known_active = self.status.resource(resource).role > Role::Stopped;
        if self.status.resource(resource).role != Role::Unknown {
            self.mark_known(resource, node);
        }
        let node_state = self.status.node(node);
        if known_active
            && !node_state.online
            && !node_state.maintenance
            && self.status.resource(resource).managed
        {
            self.fence_for_active(resource, node);
        }
        if let Some(operation) = failure.last.as_ref().filter(|_| on_fail == OnFail::Fence) {
            self.count_fencing(resource, node, operation);
        }
        let effective = if self.status.node(node).unclean { OnFail::Ignore } else { on_fail };
        self.apply_on_fail(resource, node, effective, known_active);
        if self.status.resource(resource).failed
            && let Some(remote) = self.cluster.remote_node_of(resource)
            && self.status.node(remote).unclean
        {
            // The node is fenced even if the connection will be tried again.
            self.status.node_mut(remote).unseen = false;
        }
        if known_active {
            let state = self.status.resource_mut(resource);
            state.only_suspected =
                failure.only_suspected && (state.only_suspected || state.active_on.is_empty());
            self.add_active(resource, node, on_fail != OnFail::Ignore);
            let state = self.status.resource_mut(resource);
            match effective {
                OnFail::Ignore => {}
                OnFail::Demote | OnFail::Block => state.failed = true,
                _ => {
                    state.failed = true;
                    state.stop_if_failed = true;
                }
            }
        } else if self.cluster.resource(resource).history_id.as_ref().is_some_and(|id| id.contains(':')) {
            // Very old histories have instance numbers; do not treat such a stopped instance as removed.
            if let Some(old) = self.cluster.resource_mut(resource).history_id.take() {
                self.cluster.by_history.remove(&old);
            }
        } else if !self.actions.resource(resource).actions.is_empty() {
            let key = self.cluster.key(resource, &Task::Stop);
            for stop in self.actions.find_actions(resource, &key, Some(node)) {
                self.actions[stop].optional = true;
            }
        }
        let state = self.status.resource(resource);
        if state.role == Role::Stopped
            && !state.active_on.is_empty()
            && state.migration_target.is_some()
            && state.migration_source == Some(node)
        {
            self.status.resource_mut(resource).role = Role::Started;
        }
    }

    /// Fences a node that left with a probe pending. Pacemaker assumes that it stopped everything, so a resource
    /// cleaned up during the shutdown could run twice.
    pub(super) fn fence_if_left_unprobed(&mut self, resource: ResourceId, node: NodeId) {
        let (kind, state) = (self.cluster.node(node).kind, self.status.node(node));
        let has_left = kind == NodeKind::Cluster && !state.online && !state.unclean && !state.maintenance;
        if has_left && self.status.resource(resource).managed {
            self.fence_for_active(resource, node);
        }
    }

    /// Fences an offline node on which a resource may be active.
    fn fence_for_active(&mut self, resource: ResourceId, node: NodeId) {
        let id = self.cluster.resource(resource).id.clone();
        match self.cluster.node(node).kind {
            NodeKind::Guest => {
                // The container is recovered, with its resources, even if fencing is disabled.
                let state = self.status.resource_mut(resource);
                state.failed = true;
                state.stop_if_failed = true;
                self.factory().fence_node(node, FenceReason::ThoughtActive(id), false);
            }
            _ if !self.cluster.options.fencing_enabled => {}
            NodeKind::Remote
                if self
                    .cluster
                    .node(node)
                    .connection
                    .is_some_and(|connection| !self.status.resource(connection).failed) =>
            {
                // Fencing is revoked if another node re-establishes the connection.
                self.status.node_mut(node).unseen = true;
                self.factory().fence_node(node, FenceReason::ActiveBehindConnection(id), false);
            }
            _ => self.factory().fence_node(node, FenceReason::ThoughtActive(id), false),
        }
    }

    /// Marks the state on a node as known, and likewise for the ancestors of an anonymous instance.
    fn mark_known(&mut self, resource: ResourceId, node: NodeId) {
        let mut holder = Some(resource);
        while let Some(id) = holder {
            let state = self.status.resource_mut(id);
            if !state.known_on.contains(&node) {
                state.known_on.push(node);
            }
            if state.unique {
                break;
            }
            holder = self.cluster.resource(id).parent;
        }
    }

    fn apply_on_fail(&mut self, resource: ResourceId, node: NodeId, on_fail: OnFail, known_active: bool) {
        match on_fail {
            OnFail::Ignore => {}
            OnFail::Demote => {
                self.status.resource_mut(resource).failed = true;
                self.factory().resource_action(resource, &Task::Demote, 0, Some(node), false);
            }
            OnFail::Fence => {
                let reason = FenceReason::ResourceFailed(self.cluster.resource(resource).id.clone());
                self.factory().fence_node(node, reason, false);
            }
            OnFail::Standby => {
                let state = self.status.node_mut(node);
                state.standby = true;
                state.standby_on_fail = true;
            }
            OnFail::Block => {
                let state = self.status.resource_mut(resource);
                state.managed = false;
                state.blocked = true;
            }
            OnFail::Ban => {
                self.placement.add_location(
                    self.cluster,
                    self.status,
                    resource,
                    Some(node),
                    Score::MINUS_INFINITY,
                    || Cause::FailedThere { of: resource },
                );
            }
            OnFail::Stop => self.status.resource_mut(resource).next_role = Role::Stopped,
            OnFail::Restart if known_active => {
                let state = self.status.resource_mut(resource);
                state.failed = true;
                state.stop_if_failed = true;
                self.factory().stop_action(resource, Some(node), false);
            }
            OnFail::Restart => {}
            OnFail::RestartContainer => {
                let state = self.status.resource_mut(resource);
                state.failed = true;
                state.stop_if_failed = true;
                match self.cluster.resource(resource).launcher {
                    // A bundle container's node may not be known yet, and can differ from its connection's.
                    Some(launcher) if self.cluster.is_bundled(resource) => self.stop_needed.push(launcher),
                    Some(launcher) => {
                        self.factory().stop_action(launcher, Some(node), false);
                    }
                    None if known_active => {
                        self.factory().stop_action(resource, Some(node), false);
                    }
                    None => {}
                }
            }
            OnFail::ResetRemote => self.reset_remote(resource, node, known_active),
        }
    }

    /// Handles a lost remote connection by fencing the node, so that no resources run unmonitored.
    fn reset_remote(&mut self, resource: ResourceId, node: NodeId, known_active: bool) {
        let state = self.status.resource_mut(resource);
        state.failed = true;
        state.stop_if_failed = true;
        let remote = self.cluster.remote_node_of(resource);
        let unfenced = |remote: NodeId| {
            self.cluster.node(remote).kind == NodeKind::Remote && !self.status.node(remote).remote_fenced
        };
        if let Some(remote) = remote.filter(|&r| self.cluster.options.fencing_enabled && unfenced(r)) {
            self.factory().fence_node(remote, FenceReason::ConnectionUnrecoverable, false);
        }
        if known_active {
            self.factory().stop_action(resource, Some(node), false);
        }
        if self.cluster.resource(resource).reconnect_ms > 0 {
            self.status.resource_mut(resource).next_role = Role::Stopped;
        }
    }

    /// Links removed resources to their launchers, if those still exist.
    pub(super) fn link_removed_contents(&mut self, history: &Element) {
        for entry in history.elements_named("lrm_resource") {
            let (Some(id), Some(container)) = (entry.id(), entry.attr("container")) else { continue };
            let (Some(resource), Some(launcher)) =
                (self.cluster.resource_named(id), self.status.resource_known_as(self.cluster, container))
            else {
                continue;
            };
            if self.cluster.resource(resource).launcher.is_none()
                && self.status.resource(resource).removed_filler
            {
                self.cluster.resource_mut(resource).launcher = Some(launcher);
                self.cluster.resource_mut(launcher).launched.push(resource);
                if let Some(node) = self.cluster.remote_node_of(resource) {
                    // With its container known, the node is a guest.
                    self.cluster.node_mut(node).kind = NodeKind::Guest;
                }
            }
        }
    }

    pub(super) fn occupy_parent(&mut self, resource: ResourceId) {
        if let Some(parent) = self.cluster.resource(resource).parent {
            self.status.resource_mut(parent).has_occupied_child = true;
        }
    }

    /// Records that a resource is active on a node.
    pub(super) fn add_active(&mut self, resource: ResourceId, node: NodeId, failed: bool) {
        if self.status.resource(resource).active_on.contains(&node) {
            return;
        }
        self.status.resource_mut(resource).active_on.push(node);
        self.occupy_parent(resource);
        let is_primitive = self.cluster.resource(resource).variant == Variant::Primitive;
        if is_primitive {
            self.status.node_mut(node).running.push(resource);
            let state = self.status.resource(resource);
            if state.priority != 0 && !failed {
                let priority = state.priority.saturating_add(i32::from(state.role == Role::Promoted));
                let node_priority = &mut self.status.node_mut(node).priority;
                *node_priority = node_priority.saturating_add(priority);
                // A guest's resources also raise its host's priority.
                let launcher = self.cluster.launcher_of(node);
                for host in launcher.map(|id| self.status.resource(id).active_on.clone()).unwrap_or_default()
                {
                    let host_priority = &mut self.status.node_mut(host).priority;
                    *host_priority = host_priority.saturating_add(priority);
                }
            }
            if self.status.node(node).maintenance {
                let state = self.status.resource_mut(resource);
                state.managed = false;
                state.maintenance = true;
            }
        }
        let parent = self.cluster.resource(resource).parent;
        if !self.status.resource(resource).managed {
            self.placement.add_location(
                self.cluster,
                self.status,
                resource,
                Some(node),
                Score::INFINITY,
                || Cause::Unmanaged,
            );
            let mut holder = parent;
            while let Some(id) = holder {
                self.status.resource_mut(id).active_on.push(node);
                holder = self.cluster.resource(id).parent;
            }
            return;
        }
        if is_primitive && self.status.active_count_required(self.cluster, resource) > 1 {
            self.apply_multiple_active(resource);
        }
        if let Some(parent) = parent {
            self.add_active(parent, node, false);
        }
    }

    /// Applies `multiple-active` values `stop_only` and `block`.
    fn apply_multiple_active(&mut self, resource: ResourceId) {
        match self.cluster.resource(resource).multiply_active {
            MultiplyActive::StopOnly => {
                self.placement.ban_everywhere(self.cluster, self.status, resource, || Cause::MultiplyActive);
            }
            MultiplyActive::Block => {
                let mut blocked = vec![resource];
                if let Some(parent) = self.cluster.resource(resource).parent
                    && matches!(self.cluster.resource(parent).variant, Variant::Group | Variant::Bundle)
                    && self.cluster.resource(parent).multiply_active == MultiplyActive::Block
                {
                    blocked.extend(self.cluster.resource(parent).children.iter().copied());
                }
                for id in blocked {
                    let state = self.status.resource_mut(id);
                    state.managed = false;
                    state.blocked = true;
                }
            }
            MultiplyActive::Restart | MultiplyActive::StopUnexpected => {}
        }
    }
}
