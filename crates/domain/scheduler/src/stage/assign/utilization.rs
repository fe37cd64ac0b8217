// SPDX-License-Identifier: GPL-2.0-or-later
//! Capacity checks and the assignment order (Pacemaker Explained, "Utilization and Placement Strategy").

use super::Assigner;
use super::influence::Merge;
use crate::parse::{integer, merge_sort};
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::{Capacity, NodeTable};
use crate::{Cause, ConfigIssue, NodeId, Parameters, ResourceId, ScoreLine, Variant};
use model::Score;
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

fn amount(text: &str) -> i64 {
    integer(text).unwrap_or(0).clamp(i64::from(i32::MIN), i64::from(i32::MAX))
}

fn add(capacity: &mut Capacity, amounts: &Parameters, sign: i64) {
    for (name, value) in amounts {
        *capacity.entry(name.clone()).or_default() += sign * amount(value);
    }
}

/// Names with amounts in the order in which Pacemaker shows them.
fn in_table_order(amounts: Vec<(Arc<str>, Arc<str>)>) -> Vec<(Arc<str>, Arc<str>)> {
    let order = model::table_order(amounts.iter().map(|(name, _)| &**name));
    order.into_iter().filter_map(|place| amounts.get(place).cloned()).collect()
}

/// Returns whether `have` covers `need` in every attribute.
fn is_enough(have: &Capacity, need: &Capacity) -> bool {
    need.iter().all(|(name, &needed)| have.get(name).copied().unwrap_or(0) >= needed)
}

impl Assigner<'_> {
    /// Initializes each node's free capacity.
    pub(super) fn read_capacities(&mut self) {
        self.check_amounts();
        for (node, load) in self.cluster.nodes.iter().zip(&mut self.placement.nodes) {
            add(&mut load.capacity, &node.utilization, 1);
        }
    }

    /// Consumes (`sign` 1) or releases (`sign` -1) a resource's utilization on a node.
    pub(super) fn take_capacity(&mut self, id: ResourceId, node: NodeId, sign: i64) {
        let amounts = &self.cluster.resource(id).utilization;
        add(&mut self.placement.node_mut(node).capacity, amounts, -sign);
    }

    /// Warns of non-numeric utilization values, which count as zero.
    fn check_amounts(&mut self) {
        if !self.cluster.uses_utilization() {
            return;
        }
        if self.cluster.resources.iter().all(|resource| resource.utilization.is_empty()) {
            return;
        }
        let of_nodes = self.cluster.nodes.iter().flat_map(|node| node.utilization.values());
        let of_resources = self.cluster.resources.iter().flat_map(|resource| resource.utilization.values());
        let odd = of_nodes.chain(of_resources).filter(|value| integer(value).is_none());
        let issues: BTreeSet<String> =
            odd.map(|value| format!("Using 0 for utilization instead of invalid value '{value}'")).collect();
        for issue in issues {
            self.report.add_issue(ConfigIssue::warning(issue).logged_by("utilization_value"));
        }
    }

    /// Adds a capacity line for each node except bundle nodes, which have no capacity of their own.
    pub(super) fn record_capacities(&mut self, comment: &str) {
        if !self.report.record_utilization {
            return;
        }
        for id in self.cluster.node_ids().filter(|&id| !self.cluster.is_bundle_node(id)).collect::<Vec<_>>() {
            let node = self.cluster.node(id);
            let shown = |(name, &left): (&Arc<str>, &i64)| {
                // Show an unchanged amount as configured, even if it is not a number.
                let configured = node.utilization.get(name).filter(|text| amount(text) == left);
                (name.clone(), configured.cloned().unwrap_or_else(|| left.to_string().into()))
            };
            let capacity = in_table_order(self.placement.node(id).capacity.iter().map(shown).collect());
            let (comment, node) = (comment.into(), node.name.clone());
            self.report.scores.push(ScoreLine::Capacity { comment, node: node.into(), capacity });
        }
    }

    /// Adds a utilization line for an assignment.
    pub(super) fn record_utilization_of(&mut self, id: ResourceId, node: NodeId) {
        if self.report.record_utilization {
            let resource = self.cluster.resource(id);
            let amounts = resource.utilization.iter().map(|(name, value)| (name.clone(), value.clone()));
            let amounts = in_table_order(amounts.collect());
            let line = ScoreLine::Utilization {
                resource: resource.id.clone(),
                node: self.cluster.node(node).name.clone().into(),
                amounts,
            };
            self.report.scores.push(line);
        }
    }

    /// Returns a resource and all that mandatory colocations tie to its node.
    fn colocated_resources(&self, origin: ResourceId) -> BTreeSet<ResourceId> {
        let mut found = BTreeSet::new();
        let mut open = vec![origin];
        while let Some(id) = open.pop() {
            if !found.insert(id) {
                continue;
            }
            let resource = self.cluster.resource(id);
            if resource.variant == Variant::Group && self.is_together(id) {
                open.extend(&resource.children);
                continue;
            }
            let mandatory =
                |colocation: ColocationId| self.placement.colocation(colocation).score == Score::INFINITY;
            for colocation in self.placement.this_with_colocations(self.cluster, self.status, id) {
                let other = self.placement.colocation(colocation).primary;
                if mandatory(colocation) && self.may_affect(id, other, colocation) {
                    open.push(other);
                }
            }
            for colocation in self.placement.with_this_colocations(self.cluster, self.status, id) {
                let other = self.placement.colocation(colocation).dependent;
                if resource.variant == Variant::Clone
                    && self.cluster.resource(other).variant != Variant::Clone
                {
                    // The instance that the dependent will join is not yet known.
                    continue;
                }
                if mandatory(colocation) && self.may_affect(other, id, colocation) {
                    open.push(other);
                }
            }
        }
        found
    }

    fn add_needs(&self, id: ResourceId, all: &BTreeSet<ResourceId>, needs: &mut Capacity) {
        let resource = self.cluster.resource(id);
        if !self.placement.resource(id).unassigned {
            return;
        }
        match resource.variant {
            Variant::Primitive => {
                add(needs, &resource.utilization, 1);
                return;
            }
            Variant::Clone => {
                self.add_needs_of_instances(id, all, needs);
                return;
            }
            // Replicas are identical, and only containers use capacity.
            Variant::Bundle => {
                if let Some(replica) = resource.replicas.first() {
                    self.add_needs(replica.container, all, needs);
                }
                return;
            }
            Variant::Group => {}
        }
        let count = if self.is_together(id) { resource.children.len() } else { 1 };
        for &member in resource.children.iter().take(count) {
            if self.placement.resource(member).unassigned && !all.contains(&member) {
                self.add_needs(member, all, needs);
            }
        }
    }

    /// Returns whether a group's members share a node. Those of a cloned group always count as doing so.
    fn is_together(&self, group: ResourceId) -> bool {
        let resource = self.cluster.resource(group);
        let in_clone = resource.parent.is_some_and(|id| self.cluster.resource(id).variant == Variant::Clone);
        resource.colocated || in_clone
    }

    /// Adds the utilization of the colocated instances or, if there are none, of one instance.
    fn add_needs_of_instances(&self, clone: ResourceId, all: &BTreeSet<ResourceId>, needs: &mut Capacity) {
        let instances = &self.placement.resource(clone).children;
        let mut concerned = false;
        for &instance in instances {
            if all.contains(&instance) {
                concerned = true;
            } else if self.placement.resource(instance).children.iter().any(|member| all.contains(member)) {
                self.add_needs(instance, all, needs);
                concerned = true;
            }
        }
        if let Some(&first) = instances.first().filter(|_| !concerned) {
            self.add_needs(first, all, needs);
        }
    }

    /// Bans a resource from nodes with insufficient capacity. If no node fits all colocated resources, returns the
    /// one with the most capacity.
    pub(super) fn ban_insufficient(&mut self, id: ResourceId) -> Option<NodeId> {
        if !self.cluster.uses_utilization() {
            return None;
        }
        let together = self.colocated_resources(id);
        let mut needs = Capacity::new();
        for &resource in &together {
            self.add_needs(resource, &together, &mut needs);
        }
        let score =
            |node: NodeId| Some(self.placement.resource(id).allowed.get(node.index())?.as_ref()?.score);
        let allowed: Vec<_> = self.cluster.node_ids().filter_map(|node| Some((node, score(node)?))).collect();
        let mut nodes = self.placement.in_table_order(self.cluster, allowed, |&(node, _)| node);
        nodes.retain(|&(node, score)| score >= 0 && self.status.node(node).is_available());
        let nodes: Vec<NodeId> = nodes.into_iter().map(|(node, _)| node).collect();
        let any = nodes.iter().any(|&node| is_enough(&self.placement.node(node).capacity, &needs));
        let mut most = None;
        for &node in &nodes {
            if most.is_none_or(|most| self.placement.compare_capacities(node, most) == Ordering::Less) {
                most = Some(node);
            }
        }
        if !any {
            needs = Capacity::new();
            add(&mut needs, &self.cluster.resource(id).utilization, 1);
        }
        for &node in &nodes {
            if !is_enough(&self.placement.node(node).capacity, &needs) {
                let free =
                    self.placement.ledger.is_enabled().then(|| self.placement.node(node).capacity.clone());
                self.placement.add_location(
                    self.cluster,
                    self.status,
                    id,
                    Some(node),
                    Score::MINUS_INFINITY,
                    || {
                        let free = free.unwrap_or_default().into_iter();
                        Cause::Capacity {
                            needs: needs.iter().map(|(name, amount)| (name.clone(), *amount)).collect(),
                            free: free.filter(|(name, _)| needs.contains_key(name)).collect(),
                        }
                    },
                );
            }
        }
        most.filter(|_| !any)
    }

    /// Sorts resources for assignment: by priority, then by score on the current node, then by the other scores.
    pub(super) fn sort_resources(&mut self) {
        if !self.cluster.uses_utilization() {
            return;
        }
        let nodes: Vec<(NodeId, i32)> =
            self.cluster.node_ids().map(|node| (node, self.status.node(node).score.value())).collect();
        let nodes =
            merge_sort(&nodes, &|a, b| self.placement.compare_nodes(self.cluster, self.status, *a, *b, None));
        let merge =
            Merge { colocation: None, factor: 1.0, this_with: true, nonnegative: false, active: false };
        let mut ranks = BTreeMap::new();
        for id in self.placement.top.clone() {
            let mut preferences: Option<NodeTable> = None;
            self.add_colocated_scores(id, id, &mut preferences, &merge);
            let preference = |node: Option<NodeId>| {
                let allowed = preferences
                    .as_ref()
                    .zip(node)
                    .and_then(|(table, node)| table.get(node.index())?.as_ref());
                Reverse(allowed.map_or(Score::MINUS_INFINITY.value(), |allowed| allowed.score))
            };
            let all: Vec<_> = nodes.iter().map(|&(node, _)| preference(Some(node))).collect();
            ranks.insert(
                id,
                (
                    Reverse(self.status.resource(id).priority),
                    preference(self.status.current_node(self.cluster, id)),
                    all,
                ),
            );
        }
        self.placement.top = merge_sort(&self.placement.top, &|a, b| ranks.get(a).cmp(&ranks.get(b)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capacity_must_cover_every_attribute() {
        let capacity = |pairs: &[(&str, i64)]| -> Capacity {
            pairs.iter().map(|&(name, amount)| (Arc::from(name), amount)).collect()
        };
        let have = capacity(&[("cpu", 4), ("memory", 8)]);
        assert!(is_enough(&have, &capacity(&[("cpu", 4)])));
        assert!(!is_enough(&have, &capacity(&[("cpu", 4), ("memory", 9)])));
        assert!(!is_enough(&have, &capacity(&[("disk", 1)])));
        assert!(is_enough(&have, &capacity(&[("disk", 0)])));
    }
}
