// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

mod fencing;

use super::Requires;
use crate::notation::op_key;
use crate::plan::{ActionGraph, ConfigCache, Placement, Report, Status};
use crate::resolve::Resolver;
use crate::{
    Action, ActionId, ActionMeta, Cluster, FenceReason, MetaKey, NodeId, NodeKind, QuorumPolicy, Reason,
    ResourceId, Task,
};
use model::{Interval, Role};
use std::sync::Arc;

pub(crate) struct ActionFactory<'a> {
    cluster: &'a Cluster,
    status: &'a mut Status,
    placement: &'a Placement,
    actions: &'a mut ActionGraph,
    cache: &'a mut ConfigCache,
    report: &'a mut Report,
}

impl<'a> ActionFactory<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        status: &'a mut Status,
        placement: &'a Placement,
        actions: &'a mut ActionGraph,
        cache: &'a mut ConfigCache,
        report: &'a mut Report,
    ) -> Self {
        Self { cluster, status, placement, actions, cache, report }
    }

    /// An action of a resource: the one there is, or a new one. What is asked for as required becomes required.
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

    /// As `resource_action`, under another key.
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

    fn new_resource_action(
        &mut self,
        resource: ResourceId,
        key: &str,
        task: &Task,
        interval_ms: u64,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        // Whatever is part of a notification is configured as "notify".
        let terms =
            self.resolver().operation_terms(resource, node, task, interval_ms, key.contains("_notify_"));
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

    /// Start.
    pub(crate) fn start_action(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        self.resource_action(resource, &Task::Start, 0, node, optional)
    }

    /// Stop.
    pub(crate) fn stop_action(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        optional: bool,
    ) -> ActionId {
        self.resource_action(resource, &Task::Stop, 0, node, optional)
    }

    /// The fail count of a resource on a node is to be forgotten.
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
        // A guest is taken to come up, unless all that ran there is to be brought down first.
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
                // Pacemaker starts what a probe could not tell, though a partition that has quorum may have it.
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

    /// Reads an action's own parameters, once its node is known.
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

    /// An action that does nothing, but stands for what is done with all in a resource.
    pub(crate) fn stand_in(
        &mut self,
        id: ResourceId,
        task: &Task,
        optional: bool,
        runnable: bool,
    ) -> ActionId {
        let stand_in = self.resource_action(id, task, 0, None, optional);
        let action = &mut self.actions[stand_in];
        action.pseudo = true;
        action.runnable |= runnable;
        stand_in
    }

    /// Ends a recurring operation.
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

    fn resolver(&mut self) -> Resolver<'_> {
        Resolver::new(self.cluster, self.status, self.placement, self.cache, self.report)
    }
}
