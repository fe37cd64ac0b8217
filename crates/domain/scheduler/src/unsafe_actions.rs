// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether a plan keeps the one promise that matters most: nothing is started or promoted where nobody has made sure that it has
//! ended elsewhere.
//!
//! Decides: what in a graph comes before an action. Given: a plan, and the cluster it is for. Shares nothing with the stages that
//! have made the plan, and changes nothing in it.

use crate::{Action, ActionId, Cluster, NodeId, ResourceId, Schedule, Task};
use model::Role;
use std::collections::BTreeSet;

/// Something that nothing in the graph holds back although another node may still do the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnsafeAction {
    /// What is started, or promoted.
    pub resource: ResourceId,
    /// It is promoted.
    pub promotes: bool,
    /// Where it may still run, or be promoted.
    pub doubtful: NodeId,
}

impl UnsafeAction {
    /// For people.
    pub fn text(&self, cluster: &Cluster) -> String {
        let (resource, node) = (&cluster.resource(self.resource).id, &cluster.node(self.doubtful).name);
        if self.promotes {
            format!("{resource} is promoted while another instance may be promoted on {node}")
        } else {
            format!("{resource} is started while it may run on {node}")
        }
    }
}

impl Schedule {
    /// All of them; there should be none.
    pub fn unsafe_actions(&self, cluster: &Cluster) -> Vec<UnsafeAction> {
        let mut found = Vec::new();
        for (index, action) in self.actions.iter().enumerate().filter(|(_, action)| action.in_graph) {
            let Some(resource) = action.resource else { continue };
            let is_managed = self.placements.get(resource.index()).is_none_or(|known| known.state.managed);
            if cluster.resource(resource).agent.is_none() || !is_managed {
                continue;
            }
            let (promotes, doubtful) = match &action.task {
                Task::Start => (false, self.runs_elsewhere(cluster, resource, ActionId::new(index))),
                Task::Promote => (true, self.promoted_elsewhere(cluster, resource, ActionId::new(index))),
                _ => continue,
            };
            found.extend(doubtful.into_iter().map(|doubtful| UnsafeAction { resource, promotes, doubtful }));
        }
        found
    }

    fn runs_elsewhere(&self, cluster: &Cluster, resource: ResourceId, start: ActionId) -> BTreeSet<NodeId> {
        let here = self.action(start).node;
        let state = &cluster.resource(resource).state;
        // Histories that contradict each other can leave it somewhere although it is known to be stopped there.
        if state.role == Role::Stopped {
            return BTreeSet::new();
        }
        // What is said to run in the very container it is runs nowhere.
        let elsewhere = |node: NodeId| Some(node) != here && cluster.launcher_of(node) != Some(resource);
        let mut doubtful = state.active_on.iter().copied().filter(|&node| elsewhere(node)).collect();
        self.strike_ended(start, &mut doubtful, |action| {
            action.resource == Some(resource) && action.task == Task::Stop
        });
        doubtful.retain(|&node| !forgoes_fencing(cluster, resource, node));
        doubtful
    }

    /// Where other instances are promoted, if they are as many as may be.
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
        let mut doubtful = nodes.filter(|&node| Some(node) != here).collect();
        self.strike_ended(promote, &mut doubtful, |action| {
            matches!(action.task, Task::Demote | Task::Stop)
                && action.resource.is_some_and(|id| promoted.contains(&id))
        });
        doubtful.retain(|&node| !forgoes_fencing(cluster, resource, node));
        if doubtful.len() < clone.instances.promoted_max.max(1) { BTreeSet::new() } else { doubtful }
    }

    /// Strikes out the nodes on which something has ended, or which are fenced, before an action. Goes back from it step by step,
    /// and no further than it has to: what holds an action back is near it.
    fn strike_ended(&self, action: ActionId, nodes: &mut BTreeSet<NodeId>, ends: impl Fn(&Action) -> bool) {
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

/// Who says that a resource needs no fencing says that it may run while a lost node may still run it, too.
fn forgoes_fencing(cluster: &Cluster, resource: ResourceId, node: NodeId) -> bool {
    !cluster.resource(resource).state.needs_fencing && cluster.node(node).state.unclean
}
