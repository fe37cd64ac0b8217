// SPDX-License-Identifier: GPL-2.0-or-later
//! Assigns resources to nodes and selects the instances to promote. Every variant ends in `primitive`.
//!
//! This stage creates no actions, but updates the existing ones of a resource that gets no node.

mod bundle;
mod chains;
mod clone;
mod colocation;
mod group;
mod influence;
mod instances;
mod primitive;
mod promotion;
mod utilization;

use crate::handler::handler;
use crate::{NodeId, ResourceId, ScoreLine, Variant};
use chains::Chains;
use influence::COLOCATION_BUDGET;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The longest colocation chain that is assigned recursively.
const ASSIGN_DEPTH_MAX: usize = 100;

handler! {
    struct Assigner { cluster: &, status: &mut, placement: &mut, actions: &mut, report: &mut }
    owns {
        /// Remaining budget for following colocation chains.
        colocation_budget: usize = COLOCATION_BUDGET,
        chains: Chains = Chains::default(),
    }
    uses colocations
}

impl Assigner<'_> {
    pub(super) fn assign_resources(&mut self) {
        self.read_capacities();
        self.sort_resources();
        self.record_capacities("Original");
        // Connections go first, because they determine which remote nodes are available.
        for connections in [true, false] {
            for resource in self.placement.top.clone() {
                if self.cluster.resource(resource).remote_connection == connections {
                    let target = self.status.resource(resource).migration_target.filter(|_| connections);
                    self.assign_long_chain(resource);
                    self.assign(resource, target, true);
                }
            }
        }
        self.record_capacities("Remaining");
    }

    /// Assigns a resource. Returns the node for a primitive or colocated group that got one.
    fn assign(&mut self, id: ResourceId, prefer: Option<NodeId>, stop_if_fail: bool) -> Option<NodeId> {
        match self.cluster.resource(id).variant {
            Variant::Primitive => self.assign_primitive(id, prefer, stop_if_fail),
            Variant::Group => self.assign_group(id, prefer, stop_if_fail),
            Variant::Clone => {
                self.assign_clone(id, prefer, stop_if_fail);
                None
            }
            Variant::Bundle => {
                self.assign_bundle(id, prefer, stop_if_fail);
                None
            }
        }
    }

    /// Bounds the recursion over primaries: assigns an overlong colocation chain iteratively, from its far end.
    fn assign_long_chain(&mut self, id: ResourceId) {
        let mut seen = BTreeSet::from([id]);
        let mut order = Vec::new();
        let (mut path, mut deepest) = (vec![(id, self.waits_for(id))], 0);
        while let Some((resource, primaries)) = path.last_mut() {
            match primaries.pop() {
                Some(primary) if seen.insert(primary) => {
                    let further = self.waits_for(primary);
                    path.push((primary, further));
                    deepest = deepest.max(path.len());
                }
                Some(_) => {}
                None => {
                    order.push(*resource);
                    path.pop();
                }
            }
        }
        if deepest > ASSIGN_DEPTH_MAX {
            for resource in order {
                self.assign(resource, None, true);
            }
        }
    }

    /// Returns the unassigned children and primaries that must be assigned first, in reverse order.
    fn waits_for(&self, id: ResourceId) -> Vec<ResourceId> {
        let own = self
            .placement
            .this_with_colocations(self.cluster, self.status, id)
            .into_iter()
            .map(|colocation| self.placement.colocation(colocation).primary);
        let waiting = self.placement.resource(id).children.iter().rev().copied().chain(own);
        let mut primaries: Vec<ResourceId> =
            waiting.filter(|&other| self.placement.resource(other).unassigned).collect();
        primaries.reverse();
        primaries
    }

    /// Adds score lines for a resource and its descendants.
    fn record_scores(&mut self, id: ResourceId, by: &'static str) {
        let resource = self.cluster.resource(id);
        if self.status.resource(id).removed {
            return;
        }
        let name = resource.id.clone();
        let known = self.placement.resource(id).allowed.iter().enumerate();
        let lines = known.filter_map(|(index, allowed)| {
            let allowed = allowed.as_ref()?;
            let node = self.cluster.nodes.get(index)?;
            Some(ScoreLine::Allocation {
                by,
                resource: Arc::clone(&name),
                node: node.name.clone().into(),
                score: model::Score::new(i64::from(allowed.score)),
            })
        });
        if self.report.record_allocation {
            self.report.scores.extend(lines);
        }
        self.placement.record_lines(self.cluster, id);
        for child in self.placement.resource(id).children.clone() {
            self.record_scores(child, by);
        }
    }
}
