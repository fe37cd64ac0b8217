// SPDX-License-Identifier: GPL-2.0-or-later
//! Orders stops, restarts and promotions after probes.

use super::Orderer;
use crate::action::relation;
use crate::plan::placement::instances::InstanceFilter;
use crate::{ActionId, MetaKey, NodeId, Relation, ResourceId, Task, Variant};
use model::Role;
use std::collections::BTreeSet;

/// The number of orderings from which probes are no longer ordered before stops if nothing is active. Long start
/// chains would need quadratically many relations, which only the dot output of optional actions shows.
const PROBE_ORDERING_LIMIT: usize = 20_000;

impl Orderer<'_> {
    /// Orders actions after the probes whose results could change them.
    pub(super) fn order_probes(&mut self) {
        if self.actions.orderings.len() < PROBE_ORDERING_LIMIT || self.may_restart_anything() {
            let leads = self.actions_leading_to_restarts();
            for resource in self.placement.top.clone() {
                self.order_restarts_after_probes(resource, &leads);
            }
        }
        self.order_probes_before_stops_followers();
        for id in (0..self.cluster.resources.len()).map(ResourceId::new) {
            let is_clone =
                self.cluster.resource(id).variant == Variant::Clone && !self.status.resource(id).unique;
            if is_clone && self.cluster.resource(id).promotable {
                self.order_promotions_after_probes(id);
            }
        }
    }

    /// Orders promotions after the clone's probes, which may find a promoted instance. An instance that must start
    /// first already waits for them. Pacemaker promotes immediately.
    ///
    /// An unrunnable probe blocks nothing if its node is known to have been down: failover must not wait for the
    /// fenced node.
    fn order_promotions_after_probes(&mut self, clone: ResourceId) {
        let instances = self.placement.resource(clone).children.clone();
        let leaves: Vec<ResourceId> =
            instances.into_iter().flat_map(|id| self.cluster.primitives_in(id)).collect();
        let required =
            |id: ResourceId, task: &Task| self.actions.required_actions(id, std::slice::from_ref(task));
        let promotions_of = |&id: &ResourceId| {
            let runs = required(id, &Task::Start).is_empty();
            required(id, &Task::Promote).into_iter().map(move |promotion| (promotion, runs))
        };
        let promotions: Vec<_> = leaves.iter().flat_map(promotions_of).collect();
        if promotions.is_empty() {
            return;
        }
        let probes: Vec<_> = leaves.iter().flat_map(|&id| required(id, &Task::Monitor)).collect();
        for (promotion, runs) in promotions {
            for &probe in &probes {
                if self.actions[probe].node.is_some_and(|node| self.status.node(node).unaccounted) {
                    self.actions.order_actions(
                        probe,
                        promotion,
                        relation::ORDERED | relation::UNRUNNABLE_FIRST_BLOCKS,
                    );
                } else if runs {
                    self.actions.order_actions(probe, promotion, relation::ORDERED);
                }
            }
        }
    }

    /// Whether anything runs that could be stopped or demoted.
    fn may_restart_anything(&self) -> bool {
        self.actions
            .all
            .iter()
            .any(|action| action.node.is_some() && matches!(action.task, Task::Stop | Task::Demote))
    }

    fn order_restarts_after_probes(&mut self, id: ResourceId, leads: &[bool]) {
        if self.cluster.resource(id).variant != Variant::Primitive {
            for child in self.placement.resource(id).children.clone() {
                self.order_restarts_after_probes(child, leads);
            }
            return;
        }
        let key = self.cluster.key(id, &Task::Monitor);
        for probe in self.actions.find_actions(id, &key, None) {
            for index in (0..self.actions[probe].after.len()).rev() {
                let after = self.actions[probe].after[index];
                self.order_starts_after_failed_probe(probe, after);
                if leads[after.action.index()] {
                    self.order_restarts_after_probe(id, probe, after.action);
                }
            }
        }
    }

    /// Visits each action that follows a probe once, and orders the restarts among them after the probe.
    fn order_restarts_after_probe(&mut self, probed: ResourceId, probe: ActionId, then: ActionId) {
        let mut seen = BTreeSet::from([then]);
        self.order_reverse_after_probe(probed, probe, then);
        let mut path = vec![(then, self.actions[then].after.len(), self.neighbour_of(probed, then))];
        while let Some((action, left, neighbour)) = path.last_mut() {
            let (action, neighbour) = (*action, *neighbour);
            let Some(index) = left.checked_sub(1) else {
                path.pop();
                continue;
            };
            *left = index;
            let next = self.actions[action].after[index];
            let follows = next.flags.intersects(relation::FIRST_IMPLIES_THEN)
                || self.passes_into_member(probed, self.actions[action].resource, next.action, neighbour);
            if follows && seen.insert(next.action) {
                self.order_reverse_after_probe(probed, probe, next.action);
                let neighbour = self.neighbour_of(probed, next.action);
                path.push((next.action, self.actions[next.action].after.len(), neighbour));
            }
        }
    }

    /// Another resource's stop before this start (or demotion before this promotion) waits for the probe.
    fn order_reverse_after_probe(&mut self, probed: ResourceId, probe: ActionId, after: ActionId) {
        if self.actions[after].resource != Some(probed) {
            for then in self.reverse_actions(after) {
                self.actions.order_actions(probe, then, relation::ORDERED);
            }
        }
    }

    /// Lets an unrunnable probe block the starts of its clone's inactive instances, which could exceed the limit. The
    /// clone's own start stays runnable, so that active instances do not stop.
    fn order_starts_after_failed_probe(&mut self, probe: ActionId, after: Relation) {
        let start = &self.actions[after.action];
        let Some(clone) = start.resource.filter(|&id| self.cluster.resource(id).variant > Variant::Group)
        else {
            return;
        };
        let probe_top = self.actions[probe].resource.map(|id| self.cluster.top_of(id));
        if self.actions[probe].runnable
            || after.flags.intersects(relation::UNRUNNABLE_FIRST_BLOCKS)
            || probe_top != Some(clone)
            || start.task != Task::Start
        {
            return;
        }
        for index in (0..self.actions[after.action].after.len()).rev() {
            let then = self.actions[after.action].after[index].action;
            let action = &self.actions[then];
            let Some(resource) = action.resource else { continue };
            let inactive = self.status.resource(resource).active_on.is_empty();
            if inactive && self.cluster.top_of(resource) == clone && action.task == Task::Start {
                let flags = relation::ORDERED | relation::UNRUNNABLE_FIRST_BLOCKS;
                self.actions.order_actions(probe, then, flags);
            }
        }
    }

    /// Returns `None` unless the action belongs to an interleaved clone, and otherwise the instance on the probed
    /// resource's node, if any.
    fn neighbour_of(&self, probed: ResourceId, action: ActionId) -> Option<Option<ResourceId>> {
        let clone = self.actions[action].resource?;
        if self.cluster.resource(clone).variant <= Variant::Group || !self.cluster.resource(clone).interleave
        {
            return None;
        }
        let fit = InstanceFilter { role: Role::Unknown, current: false, attribute: None };
        Some(self.placement.compatible_instance(self.cluster, self.status, probed, clone, &fit))
    }

    /// Returns whether the traversal continues from a collective's pseudo-action to this child action.
    fn passes_into_member(
        &self,
        probed: ResourceId,
        group: Option<ResourceId>,
        next: ActionId,
        neighbour: Option<Option<ResourceId>>,
    ) -> bool {
        let Some(group) = group.filter(|&id| self.cluster.resource(id).variant != Variant::Primitive) else {
            return false;
        };
        if self.cluster.resource(probed).parent == Some(group) {
            return false;
        }
        let chained = self.actions[next].resource;
        chained.is_some_and(|id| {
            let resource = self.cluster.resource(id);
            let inside = resource.variant <= Variant::Group && resource.parent == Some(group);
            inside && neighbour.is_none_or(|neighbour| neighbour == Some(id))
        })
    }

    /// Orders the successors of a stop after the probes that may lead to that stop.
    fn order_probes_before_stops_followers(&mut self) {
        for index in 0..self.actions.orderings.len() {
            let ordering = self.actions.orderings[index].clone();
            let Some(first) = ordering.first.resource else { continue };
            if ordering.flags == relation::NONE || ordering.then.resource == Some(first) {
                continue;
            }
            let is_stop = match (ordering.first.action, &ordering.first.key) {
                (Some(action), _) => self.actions[action].task == Task::Stop,
                (None, Some(key)) => key.ends_with("_stop_0"),
                (None, None) => false,
            };
            if !is_stop {
                continue;
            }
            let then_is_stop = match (ordering.then.action, &ordering.then.key) {
                (Some(action), _) => self.actions[action].task == Task::Stop,
                (None, key) => key.as_ref().is_some_and(|key| key.ends_with("_stop_0")),
            };
            let container = self.cluster.resource(first).launcher;
            if then_is_stop && container.is_some() && container == ordering.then.resource {
                continue;
            }
            let passing = relation::IF_FIRST_UNMIGRATABLE | relation::IF_ON_SAME_NODE;
            let flags = match ordering.flags {
                only @ (relation::IF_REQUIRED_ON_SAME_NODE | relation::IF_ON_SAME_NODE_OR_TARGET) => only,
                flags => relation::ORDERED | flags & passing,
            };
            let key = self.cluster.key(first, &Task::Monitor);
            let probes = self.actions.find_actions(first, &key, None);
            if probes.is_empty() {
                continue;
            }
            let thens = match (ordering.then.action, ordering.then.resource, &ordering.then.key) {
                (Some(then), ..) => vec![then],
                (None, Some(then), Some(key)) => self.actions.find_actions(then, key, None),
                _ => continue,
            };
            for &probe in &probes {
                for &then in &thens {
                    if self.is_probe_needed_before(probe, then) {
                        self.actions.order_actions(probe, then, flags);
                    }
                }
            }
        }
    }

    fn is_probe_needed_before(&self, probe: ActionId, then: ActionId) -> bool {
        let (probe, then) = (&self.actions[probe], &self.actions[then]);
        match &then.task {
            Task::Fence => !(probe.node == then.node && then.meta(MetaKey::StonithAction) == Some("on")),
            Task::Shutdown => {
                let different: fn(Option<NodeId>, Option<NodeId>) -> bool =
                    |a, b| matches!((a, b), (Some(a), Some(b)) if a != b);
                !different(probe.node, then.node)
            }
            _ => true,
        }
    }
}
