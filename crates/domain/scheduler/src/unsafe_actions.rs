// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that a schedule starts or promotes nothing before it has been stopped, demoted or fenced elsewhere. The
//! check shares no logic with the stages.

use crate::{Action, ActionId, Cluster, NodeId, ResourceId, Schedule, Task};
use model::Role;
use std::collections::BTreeSet;

/// A start or promotion that may run while another node still has the resource in that role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnsafeAction {
    pub resource: ResourceId,
    /// The action is a promotion rather than a start.
    pub promotes: bool,
    /// The node on which the resource may still be active or promoted.
    pub suspect: NodeId,
}

impl UnsafeAction {
    /// Formats a message for the log.
    pub fn text(&self, cluster: &Cluster) -> String {
        let (resource, node) = (&cluster.resource(self.resource).id, &cluster.node(self.suspect).name);
        if self.promotes {
            format!("{resource} is promoted while another instance may be promoted on {node}")
        } else {
            format!("{resource} is started while it may run on {node}")
        }
    }
}

impl Schedule {
    /// Returns all unsafe actions. Any result indicates a scheduler bug.
    pub fn unsafe_actions(&self, cluster: &Cluster) -> Vec<UnsafeAction> {
        let mut found = Vec::new();
        for (index, action) in self.actions.iter().enumerate().filter(|(_, action)| action.in_graph) {
            let Some(resource) = action.resource else { continue };
            let is_managed = self.placements.get(resource.index()).is_none_or(|known| known.state.managed);
            if cluster.resource(resource).agent.is_none() || !is_managed {
                continue;
            }
            let (promotes, suspect) = match &action.task {
                Task::Start => (false, self.runs_elsewhere(cluster, resource, ActionId::new(index))),
                Task::Promote => (true, self.promoted_elsewhere(cluster, resource, ActionId::new(index))),
                _ => continue,
            };
            found.extend(suspect.into_iter().map(|suspect| UnsafeAction { resource, promotes, suspect }));
        }
        found
    }

    fn runs_elsewhere(&self, cluster: &Cluster, resource: ResourceId, start: ActionId) -> BTreeSet<NodeId> {
        let here = self.action(start).node;
        let state = &cluster.resource(resource).state;
        // Contradictory histories can list active nodes for a resource that is known to be stopped.
        if state.role == Role::Stopped {
            return BTreeSet::new();
        }
        // Ignore a launcher recorded as active on its own guest node.
        let elsewhere = |node: NodeId| Some(node) != here && cluster.launcher_of(node) != Some(resource);
        let mut suspect = state.active_on.iter().copied().filter(|&node| elsewhere(node)).collect();
        self.remove_ended(start, &mut suspect, |action| {
            action.resource == Some(resource) && action.task == Task::Stop
        });
        suspect.retain(|&node| !forgoes_fencing(cluster, resource, node));
        suspect
    }

    /// Returns the nodes on which other instances remain promoted, if they already reach `promoted-max`.
    fn promoted_elsewhere(
        &self,
        cluster: &Cluster,
        resource: ResourceId,
        promote: ActionId,
    ) -> BTreeSet<NodeId> {
        let here = self.action(promote).node;
        let Some(clone) = cluster.resource(resource).parent.map(|id| cluster.resource(id)) else {
            return BTreeSet::new();
        };
        let is_promoted = |id: &&ResourceId| cluster.resource(**id).state.role == Role::Promoted;
        let promoted: Vec<ResourceId> = clone.children.iter().filter(is_promoted).copied().collect();
        let nodes = promoted.iter().flat_map(|&id| &cluster.resource(id).state.active_on).copied();
        let mut suspect = nodes.filter(|&node| Some(node) != here).collect();
        self.remove_ended(promote, &mut suspect, |action| {
            matches!(action.task, Task::Demote | Task::Stop)
                && action.resource.is_some_and(|id| promoted.contains(&id))
        });
        suspect.retain(|&node| !forgoes_fencing(cluster, resource, node));
        if suspect.len() < clone.instances.promoted_max.max(1) { BTreeSet::new() } else { suspect }
    }

    /// Removes the nodes that are fenced, or have an action matching `ends`, before `action`. Searches breadth-first
    /// and stops early, since such actions are usually close.
    fn remove_ended(&self, action: ActionId, nodes: &mut BTreeSet<NodeId>, ends: impl Fn(&Action) -> bool) {
        let (mut seen, mut open) = (BTreeSet::from([action]), vec![action]);
        while !open.is_empty() && !nodes.is_empty() {
            let mut next = Vec::new();
            for relation in
                open.iter().flat_map(|&id| &self.action(id).before).filter(|before| before.graphed)
            {
                if !seen.insert(relation.action) {
                    continue;
                }
                next.push(relation.action);
                let earlier = self.action(relation.action);
                if let Some(node) = earlier.node.filter(|_| earlier.task == Task::Fence || ends(earlier)) {
                    nodes.remove(&node);
                }
            }
            open = next;
        }
    }
}

/// Returns whether the configuration accepts the risk: a resource that requires no fencing may also be active on an
/// unclean node.
fn forgoes_fencing(cluster: &Cluster, resource: ResourceId, node: NodeId) -> bool {
    !cluster.resource(resource).state.needs_fencing && cluster.node(node).state.unclean
}
