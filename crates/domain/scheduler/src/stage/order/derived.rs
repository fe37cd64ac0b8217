// SPDX-License-Identifier: GPL-2.0-or-later
//! Remembers what the action of a group or clone derives from its children. Each child has relations with that action,
//! so deriving it anew for each relation would take quadratic time.

use super::Orderer;
use crate::action::Flags;
use crate::{ActionId, NodeId, ResourceId, Variant};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Fewer relations are applied again faster than they are indexed.
const SETTLED_RELATIONS_MIN: usize = 8;

/// An action, as seen from a node or from any.
type Key = (ActionId, Option<NodeId>);

#[derive(Default)]
pub(super) struct Derived {
    /// Valid at that revision of the graph.
    flags: BTreeMap<Key, (usize, Flags)>,
    /// Stays valid, because propagation creates no actions and gives none a node.
    member_actions: BTreeMap<Key, Rc<[(ResourceId, ActionId)]>>,
    group_nodes: BTreeMap<ResourceId, Option<NodeId>>,
    settled: BTreeMap<ActionId, Settled>,
}

/// A group's completion, at a revision at which none of its relations had an effect.
struct Settled {
    revision: usize,
    flags: Flags,
    /// The positions in `before` by action; under `None` those of collectives, which change without being touched.
    positions: BTreeMap<Option<ActionId>, Vec<usize>>,
    /// The number of these relations. Others are only appended.
    count: usize,
}

impl Orderer<'_> {
    pub(super) fn action_flags(&mut self, id: ActionId, node: Option<NodeId>) -> Flags {
        if !self.is_collective(id) {
            return self.actions[id].flags();
        }
        let flags = self.known_flags(id, node);
        let flags =
            flags.unwrap_or_else(|| self.actions.action_flags(self.cluster, self.placement, id, node));
        self.derived.flags.insert((id, node), (self.revision(), flags));
        flags
    }

    /// Returns a number that grows whenever an action may have changed.
    pub(super) fn revision(&self) -> usize {
        self.actions.touched().len()
    }

    /// Returns the actions touched since a revision, if `id` is a group's action and they are fewer than it has members.
    fn few_touched_since(&self, revision: usize, id: ActionId) -> Option<&[ActionId]> {
        let group = self.actions[id].resource.filter(|&of| self.cluster.is_group(of))?;
        self.actions
            .touched()
            .get(revision..)
            .filter(|touched| touched.len() < self.cluster.resource(group).children.len())
    }

    fn known_flags(&self, id: ActionId, node: Option<NodeId>) -> Option<Flags> {
        let &(revision, flags) = self.derived.flags.get(&(id, node))?;
        let outdates = |&other: &ActionId| self.actions.outdates_group_flags(self.cluster, other, id, flags);
        (revision == self.revision() || !self.few_touched_since(revision, id)?.iter().any(outdates))
            .then_some(flags)
    }

    /// Returns the positions, in ascending order, of an action's only relations that can have an effect; `None` for all.
    ///
    /// A group's completion is updated after the change of each member, and has a relation with each.
    pub(super) fn unsettled_relations(&self, then: ActionId) -> Option<Vec<usize>> {
        let settled = self.derived.settled.get(&then)?;
        let touched = self.few_touched_since(settled.revision, then)?;
        if touched.contains(&then) || self.known_flags(then, None) != Some(settled.flags) {
            return None;
        }
        let firsts = touched.iter().copied().map(Some).chain([None]);
        let positions: BTreeSet<usize> =
            firsts.filter_map(|first| settled.positions.get(&first)).flatten().copied().collect();
        Some(positions.into_iter().collect())
    }

    /// Notes that an update of an action has changed nothing.
    pub(super) fn settle(&mut self, then: ActionId) {
        let count = self.actions[then].before.len();
        let group = self.actions[then]
            .resource
            .filter(|&of| count >= SETTLED_RELATIONS_MIN && self.cluster.is_group(of));
        // The relations of a group's start or stop also apply to its members' actions.
        if !group.is_some_and(|group| self.member_actions(group, then, None).is_empty()) {
            return;
        }
        let Some(flags) = self.known_flags(then, None) else { return };
        let known = self.derived.settled.remove(&then);
        let (mut positions, indexed) = known.map(|known| (known.positions, known.count)).unwrap_or_default();
        for (position, relation) in self.actions[then].before.iter().enumerate().skip(indexed) {
            let first = Some(relation.action).filter(|&first| !self.is_collective(first));
            positions.entry(first).or_default().push(position);
        }
        self.derived.settled.insert(then, Settled { revision: self.revision(), flags, positions, count });
    }

    fn is_collective(&self, id: ActionId) -> bool {
        self.actions[id].resource.is_some_and(|of| self.cluster.resource(of).variant != Variant::Primitive)
    }

    /// Returns the members of a group that have an action with the task of the group's action `id`, and that action.
    pub(super) fn member_actions(
        &mut self,
        group: ResourceId,
        id: ActionId,
        node: Option<NodeId>,
    ) -> Rc<[(ResourceId, ActionId)]> {
        let of =
            |&member| Some((member, self.actions.find_first_action(member, &self.actions[id].task, node)?));
        let find = || self.cluster.resource(group).children.iter().filter_map(of).collect();
        Rc::clone(self.derived.member_actions.entry((id, node)).or_insert_with(find))
    }

    /// Returns the node to which all assigned members of a group go.
    pub(super) fn group_node(&mut self, group: ResourceId) -> Option<NodeId> {
        *self
            .derived
            .group_nodes
            .entry(group)
            .or_insert_with(|| self.placement.assigned_node(self.cluster, group))
    }

    /// Takes an instance's node away. Returns whether it had one.
    pub(super) fn unassign(&mut self, instance: ResourceId) -> bool {
        self.derived.group_nodes.remove(&instance);
        self.derived.settled.clear();
        self.assigner().force_assign(instance, None)
    }
}
