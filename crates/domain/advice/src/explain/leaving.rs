// SPDX-License-Identifier: GPL-2.0-or-later
//! Explains why a resource leaves its current node, distinguishing a forced move from a preference for another node.

use super::View;
use super::describe::is_cli_constraint;
use scheduler::{Cause, NodeId, ResourceId, ResourcePlan, Variant};

impl View<'_> {
    /// Returns a sentence prefix that explains a move or restart; empty if there is nothing to explain.
    pub(super) fn departure_reason(&self, id: ResourceId, placement: &ResourcePlan) -> String {
        let Some(current) = placement.current else { return String::new() };
        let place = self.node_name(current);
        if placement.assigned != Some(current) {
            let why = self.unavailable(current).or_else(|| self.driven_by(id, current));
            return match why {
                Some(why) => format!("it cannot stay on {place} ({why}); "),
                None if self.is_free(id, current) => {
                    format!("nothing keeps it on {place} (its resource-stickiness is 0); ")
                }
                None => String::new(),
            };
        }
        let actions = placement.actions.iter().map(|&id| self.schedule.action(id));
        let mut due = actions.filter(|action| action.in_graph && !action.pseudo);
        if !due.clone().any(|action| *action.task == *"stop") {
            return String::new();
        }
        if placement.state.failed {
            return "it failed and must be restarted; ".to_owned();
        }
        let reason = due.find_map(|action| self.reason(action, action.reason.as_ref()?));
        reason.map(|reason| format!("it is restarted: {reason}; ")).unwrap_or_default()
    }

    /// Describes the resource's ban from a node or, if a group member inherits it, the first member's ban.
    fn driven_by(&self, id: ResourceId, node: NodeId) -> Option<String> {
        let against = |id: ResourceId| {
            let obstacles = self.obstacles(id, node);
            obstacles.into_iter().find(|term| term.cause != Cause::Node)
        };
        let own = against(id)?;
        let leader = self.leader(id);
        let follows = matches!(&own.cause, Cause::Colocation { id, .. } if **id == *"#group-members");
        match against(leader).filter(|_| follows && leader != id) {
            Some(term) => {
                let text = self.term(leader, node, &term).text;
                Some(format!("{} cannot run there: {text}", self.resource_id(leader)))
            }
            None => Some(self.term(id, node, &own).text),
        }
    }

    /// Whether neither stickiness nor a colocated dependent favours the current node.
    fn is_free(&self, id: ResourceId, current: NodeId) -> bool {
        let terms = self.terms(id, current).unwrap_or_default();
        let keeps = |cause: &Cause| matches!(cause, Cause::Stickiness | Cause::Dependent { .. });
        !terms.iter().any(|term| term.value > 0 && keeps(&term.cause))
    }

    /// Describes the `crm_resource --move` constraint that favours the chosen node, if any.
    pub(super) fn move_constraint(&self, id: ResourceId, chosen: NodeId) -> Option<String> {
        let terms = self.terms(id, chosen)?;
        let wants = |term: &&scheduler::Term| {
            matches!(&term.cause, Cause::Location { id, .. } if is_cli_constraint(id)) && term.value > 0
        };
        let term = terms.iter().find(wants)?;
        Some(format!(", due to {}", self.term(id, chosen, term).text))
    }

    /// Returns the first member of the resource's group, or the resource itself if it is in no group.
    pub(super) fn leader(&self, id: ResourceId) -> ResourceId {
        let is_group = |id: &ResourceId| self.cluster.resource(*id).variant == Variant::Group;
        let group = self.cluster.resource(id).parent.filter(is_group);
        group.and_then(|group| self.instances(group).first().copied()).unwrap_or(id)
    }

    /// For an unforced move, returns the node that location constraints prefer over both the current and the assigned
    /// node.
    pub(super) fn wanted_at(&self, id: ResourceId) -> Option<NodeId> {
        let placement = self.schedule.placements.get(id.index())?;
        let (current, assigned) = (placement.current?, placement.assigned?);
        let leader = self.leader(id);
        let is_driven = self.unavailable(current).is_some() || !self.obstacles(leader, current).is_empty();
        if current == assigned || is_driven {
            return None;
        }
        let wish = |node: NodeId| -> i32 {
            let terms = self.terms(leader, node).unwrap_or_default();
            let wants = terms.iter().filter(|term| matches!(term.cause, Cause::Location { .. }));
            wants.map(|term| term.value.max(0)).fold(0, i32::saturating_add)
        };
        let best = (0..self.cluster.nodes.len()).map(NodeId::new).max_by_key(|&node| wish(node))?;
        (wish(best) > wish(assigned).max(wish(current))).then_some(best)
    }
}
