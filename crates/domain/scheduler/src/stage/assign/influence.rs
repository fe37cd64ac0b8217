// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::Assigner;
use crate::plan::placement::colocations::ColocationId;
use crate::plan::placement::{NodeTable, add_scores, same_value};
use crate::{NodeId, ResourceId, Variant};
use model::Score;

/// Marks a node whose sum went below zero where that must not count; far beyond any score.
const SPOILT: i32 = -100_000_000;

/// What all following of colocations may cost in a plan, in looks at a node, and what one step costs besides these. Every way
/// through the colocations is followed to its end, since each adds to the scores what it comes to; of a thousand resources
/// with ten others each there are more ways than can ever be followed. A chain of 1,500 on 32 nodes takes all of this.
pub(super) const FOLLOWING_MAX: usize = 100_000_000;

const FOLLOWING_COST: usize = 50;

/// How strongly, and by which colocation, wishes are passed on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pull {
    /// The colocation they come along.
    pub colocation: Option<ColocationId>,
    /// The part of a wish that counts.
    pub factor: f32,
    /// Follow colocations of the source with others, not of others with it.
    pub this_with: bool,
    /// Sums that become negative do not count.
    pub nonnegative: bool,
    /// Leave all as it is if no node is left.
    pub active: bool,
}

/// A resource whose wishes are being added, with how far that has come.
struct Visit {
    source: ResourceId,
    group: Option<ResourceId>,
    target: ResourceId,
    colocations: Vec<ColocationId>,
    next: usize,
    sum: NodeTable,
    pull: Pull,
}

impl Assigner<'_> {
    /// Whether the dependent's wishes count for the primary.
    pub(super) fn has_influence(&self, colocation: ColocationId) -> bool {
        self.has_influence_on(colocation, self.placement.colocation(colocation).primary)
    }

    /// Whether the dependent's wishes count for an instance of the primary.
    pub(super) fn has_influence_on(&self, colocation: ColocationId, instance: ResourceId) -> bool {
        let terms = self.placement.colocation(colocation);
        let state = self.status.resource(instance);
        // A container is not moved for its connection, which moves easily.
        let heavy =
            self.cluster.resource(terms.dependent).nested && !state.failed && state.active_on.len() == 1;
        !heavy && (terms.influence || state.active_on.is_empty())
    }

    /// A resource with dependents heeds what they want.
    pub(super) fn add_dependent_scores(&mut self, colocation: ColocationId, primary: ResourceId) {
        if !self.has_influence(colocation) {
            return;
        }
        let terms = self.placement.colocation(colocation);
        let dependent = terms.dependent;
        let pull = Pull {
            colocation: Some(colocation),
            factor: terms.score.value() as f32 / Score::INFINITY.value() as f32,
            this_with: false,
            nonnegative: self.cluster.resource(primary).variant == Variant::Clone,
            active: true,
        };
        let mut nodes = Some(self.placement.resource(primary).allowed.clone());
        self.add_colocated_scores(dependent, primary, &mut nodes, &pull);
        if let Some(nodes) = nodes {
            self.placement.resource_mut(primary).allowed = nodes;
            self.placement.account_dependent(primary, colocation);
        }
    }

    /// Adds what a resource thinks of the nodes, and what those think that are colocated with it in turn. Without nodes
    /// to start from, its own are the start.
    ///
    /// Chains of colocations can be long, so the way is kept on a list, not on the stack.
    pub(super) fn add_colocated_scores(
        &mut self,
        source: ResourceId,
        target: ResourceId,
        nodes: &mut Option<NodeTable>,
        pull: &Pull,
    ) {
        let mut visits: Vec<Visit> = Vec::new();
        let mut current = self.enter(source, target, nodes.take(), pull, &mut visits);
        while let Some(visit) = visits.last_mut() {
            if let Some(sum) = current.take() {
                visit.sum = sum;
            }
            let Some(&colocation) = visit.colocations.get(visit.next) else {
                let sum = self.leave(&mut visits);
                current = sum;
                continue;
            };
            visit.next += 1;
            let (target, pull) = (visit.target, visit.pull);
            let terms = self.placement.colocation(colocation);
            let other = if pull.this_with { terms.primary } else { terms.dependent };
            let factor = pull.factor * terms.score.value() as f32 / Score::INFINITY.value() as f32;
            if !pull.this_with && !self.has_influence(colocation) {
                continue;
            }
            let further = Pull { colocation: Some(colocation), factor, active: true, ..pull };
            let sum = visits.last_mut().map(|visit| std::mem::take(&mut visit.sum));
            current = self.enter(other, target, sum, &further, &mut visits);
        }
        *nodes = current;
    }

    /// Begins a visit; what comes of it at once, if nobody has to be visited from there.
    fn enter(
        &mut self,
        source: ResourceId,
        target: ResourceId,
        nodes: Option<NodeTable>,
        pull: &Pull,
        visits: &mut Vec<Visit>,
    ) -> Option<NodeTable> {
        let Some((source, group)) = self.spokesman(source, nodes.is_none()) else { return nodes };
        if self.placement.resource(source).updating {
            return nodes;
        }
        let (target, sum) = match &nodes {
            None => (source, self.placement.resource(source).allowed.clone()),
            Some(nodes) => {
                let mut sum = nodes.clone();
                self.add_matching_scores(&mut sum, source, target, pull);
                (target, sum)
            }
        };
        let any = self.status.any_available(&sum);
        if !any && pull.active {
            return nodes;
        }
        let mut colocations = match (any, pull.this_with) {
            (false, _) => Vec::new(),
            (true, true) => self.placement.this_with_colocations(self.cluster, self.status, source),
            (true, false) => self.placement.with_this_colocations(self.cluster, self.status, source),
        };
        if !self.may_follow(colocations.len()) {
            colocations.clear();
        }
        for id in group.into_iter().chain([source]) {
            self.placement.resource_mut(id).updating = true;
        }
        visits.push(Visit { source, group, target, colocations, next: 0, sum, pull: *pull });
        None
    }

    /// Whether there is time to ask so many that are colocated with the one that is being asked.
    fn may_follow(&mut self, count: usize) -> bool {
        let cost = count * (FOLLOWING_COST + self.cluster.nodes.len());
        let Some(left) = self.following_left.checked_sub(cost) else {
            self.report.note_once(
                "Colocations are too entangled: where a resource goes no longer depends on those that are colocated with \
                 it only by way of others",
            );
            return false;
        };
        self.following_left = left;
        true
    }

    /// Ends the last visit.
    fn leave(&mut self, visits: &mut Vec<Visit>) -> Option<NodeTable> {
        let mut visit = visits.pop()?;
        if visit.pull.nonnegative {
            for allowed in visit.sum.iter_mut().flatten().filter(|allowed| allowed.score == SPOILT) {
                allowed.score = 1;
            }
        }
        for id in visit.group.into_iter().chain([visit.source]) {
            self.placement.resource_mut(id).updating = false;
        }
        Some(visit.sum)
    }

    fn add_matching_scores(
        &mut self,
        nodes: &mut NodeTable,
        source: ResourceId,
        target: ResourceId,
        pull: &Pull,
    ) {
        let attribute = pull.colocation.map(|id| self.placement.colocation(id).attribute.clone());
        let attribute = attribute.unwrap_or_else(|| std::sync::Arc::from("#uname"));
        let wishes = self.wishes(source, pull.colocation);
        let by_name = *attribute == *"#uname" && !self.uses_hosts(source, target);
        let named = |node: &crate::Node| node.attributes.contains_key("#uname");
        for (index, allowed) in nodes.iter_mut().enumerate() {
            let Some(allowed) = allowed else { continue };
            let score = if by_name && self.cluster.nodes.get(index).is_some_and(named) {
                // The common case: a node's name is its own.
                let wish = wishes.get(index).and_then(Option::as_ref).map(|wish| wish.score);
                wish.filter(|_| self.status.nodes.get(index).is_some_and(|node| node.is_available()))
            } else {
                self.best_matching(&wishes, &attribute, NodeId::new(index), source, target)
            };
            let score = score.unwrap_or(Score::MINUS_INFINITY.value()).max(Score::MINUS_INFINITY.value());
            if pull.factor < 0.0 && score < 0 && !self.heeds_refusal(score, pull) {
                continue;
            }
            if allowed.score == SPOILT {
                continue;
            }
            let delta = scaled(score, pull.factor);
            let new = add_scores(delta, allowed.score);
            if pull.nonnegative && new < 0 && allowed.score > 0 {
                allowed.score = SPOILT;
            } else if !(pull.nonnegative && new < 0 && allowed.score == 0) {
                allowed.score = new;
            }
        }
    }

    /// What a resource thinks of the nodes, its group's wishes included where a constraint names it itself.
    fn wishes(&mut self, source: ResourceId, colocation: Option<ColocationId>) -> NodeTable {
        let parent = self.cluster.resource(source).parent.filter(|&parent| {
            let parent = self.cluster.resource(parent);
            parent.variant == Variant::Group && parent.children.first() != Some(&source)
        });
        let terms = colocation.map(|id| self.placement.colocation(id));
        let named = terms.is_some_and(|terms| terms.dependent == source && terms.explicit);
        let Some(parent) = parent.filter(|_| named) else {
            return self.placement.resource(source).allowed.clone();
        };
        let before = self.placement.resource(source).allowed.clone();
        for location in self.cluster.locations.iter().rev().filter(|location| location.resource == parent) {
            self.placement.apply_location_to(self.status, source, location, false);
        }
        std::mem::replace(&mut self.placement.resource_mut(source).allowed, before)
    }

    /// Whether the hosts of guests count instead of these, for one of two resources.
    fn uses_hosts(&self, a: ResourceId, b: ResourceId) -> bool {
        [a, b]
            .into_iter()
            .any(|id| self.cluster.attribute_source(id).is_some() || self.cluster.is_bundled(id))
    }

    fn best_matching(
        &self,
        wishes: &NodeTable,
        attribute: &str,
        like: NodeId,
        source: ResourceId,
        target: ResourceId,
    ) -> Option<i32> {
        let value = self.placement.colocation_value(self.cluster, self.status, like, attribute, target);
        let fits = wishes.iter().enumerate().filter_map(|(index, wish)| {
            let node = NodeId::new(index);
            let fits = self.status.node(node).is_available()
                && same_value(
                    self.placement.colocation_value(self.cluster, self.status, node, attribute, source),
                    value,
                );
            wish.as_ref().filter(|_| fits).map(|wish| wish.score)
        });
        fits.max()
    }

    /// A refusal of those one avoids is a reason to come only if they have nowhere else to be and would move for it.
    fn heeds_refusal(&self, score: i32, pull: &Pull) -> bool {
        let Some(colocation) = pull.colocation else { return true };
        let terms = self.placement.colocation(colocation);
        let sticky = self.status.resource(terms.primary).stickiness.value() >= -score;
        let allowed = self.placement.resource(terms.dependent).allowed.iter().flatten();
        let only_one = allowed.filter(|allowed| allowed.score >= 0).take(2).count() == 1;
        !sticky && self.has_influence(colocation) && only_one
    }

    /// Who speaks for a resource about nodes: a group has a member do it. Nobody while it is being asked already.
    fn spokesman(&self, id: ResourceId, from_itself: bool) -> Option<(ResourceId, Option<ResourceId>)> {
        if !self.cluster.is_group(id) {
            return Some((id, None));
        }
        if self.placement.resource(id).updating {
            return None;
        }
        self.group_spokesman(id, from_itself).map(|member| (member, Some(id)))
    }

    /// The member that speaks for the group: the last one depends on all others, on the first one all others depend.
    fn group_spokesman(&self, group: ResourceId, from_itself: bool) -> Option<ResourceId> {
        let members = &self.cluster.resource(group).children;
        if from_itself { members.last() } else { members.first() }.copied()
    }
}

/// The part of a score that counts, rounded away from zero; a wish never becomes none.
fn scaled(score: i32, factor: f32) -> i32 {
    let scaled = factor * score as f32;
    // A cast cuts off what is beyond an i32.
    let delta = f64::from(scaled) + if scaled < 0.0 { -0.5 } else { 0.5 };
    match delta as i32 {
        0 if score != 0 && factor > 0.0 => 1,
        0 if score != 0 && factor < 0.0 => -1,
        delta => delta,
    }
}
