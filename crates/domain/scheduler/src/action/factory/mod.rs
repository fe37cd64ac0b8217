// SPDX-License-Identifier: GPL-2.0-or-later
//! Creates actions and decides whether they are runnable. Requesting the same action twice returns the same ID.
//!
//! Creating an action can change the status: an unrunnable stop makes its node unclean, and `no-quorum-policy=demote`
//! limits the next role.

mod fencing;

use super::Requires;
use crate::handler::handler;
use crate::parse::op_key;
use crate::{
    Action, ActionId, ActionMeta, FenceReason, MetaKey, NodeId, NodeKind, QuorumPolicy, Reason, ResourceId,
    Task,
};
use model::{Interval, Role};
use std::sync::Arc;

handler! {
    struct ActionFactory { cluster: &, status: &mut, placement: &, actions: &mut, cache: &mut, report: &mut }
    uses resolver
}

impl ActionFactory<'_> {
    /// Returns a resource's action, creating it if needed. Requesting an optional action as required makes it
    /// required.
    pub(crate) fn resource_action(
        &mut self,
        resource: ResourceId,
        task: &Task,
        interval_ms: u64,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        let key = op_key(&self.cluster.resource(resource).id, task, interval_ms);
        self.keyed_action(resource, &key, task, interval_ms, node, optional)
    }

    /// Like `resource_action`, with an explicit key.
    pub(crate) fn keyed_action(
        &mut self,
        resource: ResourceId,
        key: &str,
        task: &Task,
        interval_ms: u64,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        let id = match self.actions.find_actions(resource, key, node).first() {
            Some(&id) => id,
            None => self.new_resource_action(resource, key, task, interval_ms, node, optional),
        };
        self.update_optional(id, resource, optional);
        self.read_extra(id);
        self.update_runnable(id, resource);
        id
    }

    /// Creates a required action, even if there is one with its key.
    pub(crate) fn separate_action(
        &mut self,
        resource: ResourceId,
        key: &str,
        task: &Task,
        node: Option<NodeId>,
    ) -> ActionId {
        let id = self.new_resource_action(resource, key, task, 0, node, false);
        self.read_extra(id);
        self.update_runnable(id, resource);
        id
    }

    fn new_resource_action(
        &mut self,
        resource: ResourceId,
        key: &str,
        task: &Task,
        interval_ms: u64,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        // All notification actions take their configuration from the `notify` operation.
        let terms =
            self.resolver().resolve_operation(resource, node, task, interval_ms, key.contains("_notify_"));
        let id = self.actions.push_action(Action {
            resource: Some(resource),
            node,
            task: terms.task,
            key: Arc::from(key),
            interval: Interval::from_ms(interval_ms),
            runnable: true,
            optional,
            on_dc: *task == Task::LrmDelete,
            needs: self.requirement(resource, task),
            config: terms.config,
            meta: ActionMeta::new(terms.meta),
            ..Action::default()
        });
        self.actions.resource_mut(resource).actions.push(id);
        id
    }

    pub(crate) fn start_action(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        self.resource_action(resource, &Task::Start, 0, node, optional)
    }

    pub(crate) fn stop_action(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        self.resource_action(resource, &Task::Stop, 0, node, optional)
    }

    /// Schedules the clearing of a resource's fail count on a node.
    pub(crate) fn clear_fail_count(&mut self, resource: ResourceId, node: NodeId) -> ActionId {
        let id = self.resource_action(resource, &Task::ClearFailcount, 0, Some(node), false);
        self.actions[id].set_meta(MetaKey::OpNoWait, "true");
        id
    }

    fn requirement(&self, resource: ResourceId, task: &Task) -> Requires {
        let state = self.status.resource(resource);
        if !matches!(task, Task::Start | Task::Promote) {
            Requires::Nothing
        } else if state.needs_fencing {
            Requires::Fencing
        } else if state.needs_quorum {
            Requires::Quorum
        } else {
            Requires::Nothing
        }
    }

    fn update_optional(&mut self, id: ActionId, resource: ResourceId, optional: bool) {
        let managed = self.status.resource(resource).managed;
        let action = &mut self.actions[id];
        if action.node.is_some() && !action.pseudo && !managed && action.meta(MetaKey::Interval).is_none() {
            action.optional = true;
        } else if !optional {
            action.optional = false;
        }
    }

    fn update_runnable(&mut self, id: ActionId, resource: ResourceId) {
        let action = &self.actions[id];
        if action.pseudo {
            return;
        }
        let Some(node_id) = action.node else {
            self.actions[id].runnable = false;
            return;
        };
        let node = self.status.node(node_id);
        // Assume that a guest comes up, unless it must be reset first.
        let guest = self.cluster.node(node_id).kind == NodeKind::Guest;
        if !action.on_dc && !node.online && (!guest || node.remote_reset) {
            let fence = self.status.resource(resource).managed && action.task == Task::Stop && !node.unclean;
            self.actions[id].runnable = false;
            if fence {
                self.fence_node(node_id, FenceReason::StopUnrunnable, false);
            }
        } else if !action.on_dc && node.pending {
            self.actions[id].runnable = false;
        } else if action.needs == Requires::Nothing {
            let runnable = !guest || self.status.can_fence(self.cluster, self.placement, node_id);
            let action = &mut self.actions[id];
            action.set_reason(None, true);
            action.runnable = runnable;
        } else {
            self.update_runnable_by_quorum(id, resource);
        }
    }

    fn update_runnable_by_quorum(&mut self, id: ActionId, resource: ResourceId) {
        match self.effective_quorum_policy(resource) {
            QuorumPolicy::Stop => {
                let action = &mut self.actions[id];
                action.runnable = false;
                action.set_reason(Some(Reason::NoQuorum), true);
            }
            QuorumPolicy::Freeze => {
                let state = self.status.resource(resource);
                // Pacemaker starts a resource that is only suspected here, although a quorate partition may be running it.
                let begins = state.next_role > state.role || state.only_suspected;
                if begins || !self.status.is_active(self.cluster, resource, true) {
                    let action = &mut self.actions[id];
                    action.runnable = false;
                    action.set_reason(Some(Reason::QuorumFreeze), true);
                }
            }
            QuorumPolicy::Demote | QuorumPolicy::Ignore | QuorumPolicy::Fence => {
                self.actions[id].runnable = true;
            }
        }
    }

    fn effective_quorum_policy(&mut self, resource: ResourceId) -> QuorumPolicy {
        let policy = self.cluster.options.quorum_policy;
        if self.cluster.quorate {
            return QuorumPolicy::Ignore;
        }
        if policy != QuorumPolicy::Demote {
            return policy;
        }
        let state = self.status.resource_mut(resource);
        if !matches!(state.role, Role::Promoted | Role::Unpromoted) {
            return QuorumPolicy::Stop;
        }
        if state.next_role > Role::Unpromoted {
            state.next_role = Role::Unpromoted;
        }
        QuorumPolicy::Ignore
    }

    /// Evaluates the operation's instance attributes once the action has a node.
    fn read_extra(&mut self, id: ActionId) {
        let action = &self.actions[id];
        let (Some(node), Some(config), false) = (action.node, action.config.clone(), action.extra_read)
        else {
            return;
        };
        let extra = self.resolver().operation_parameters(Some(&config), node);
        let action = &mut self.actions[id];
        action.extra = extra;
        action.extra_read = true;
    }

    /// Returns a pseudo-action that represents a task for all of a collective resource's children.
    pub(crate) fn collective_action(
        &mut self,
        id: ResourceId,
        task: &Task,
        optional: bool,
        runnable: bool,
    ) -> ActionId {
        let collective_action = self.resource_action(id, task, 0, None, optional);
        let action = &mut self.actions[collective_action];
        action.pseudo = true;
        action.runnable |= runnable;
        collective_action
    }

    /// Creates the cancellation of a recurring operation.
    pub(crate) fn cancel_action(
        &mut self,
        id: ResourceId,
        task: &Task,
        interval: u64,
        node: NodeId,
    ) -> ActionId {
        let key = op_key(&self.cluster.resource(id).id, task, interval);
        let cancel = self.keyed_action(id, &key, &Task::Cancel, interval, Some(node), false);
        let action = &mut self.actions[cancel];
        action.task = Task::Cancel;
        action.cancel_task = Some(task.clone());
        action.set_meta(MetaKey::Operation, task.as_str());
        action.set_meta(MetaKey::Interval, interval.to_string());
        cancel
    }
}
