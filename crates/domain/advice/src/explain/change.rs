// SPDX-License-Identifier: GPL-2.0-or-later
//! Searches for the smallest single change that would move a resource.
//!
//! Every reported change is verified: the scheduler moved the resource with the modified CIB and, for a score, did not
//! move it with a change smaller by one.

use super::View;
use super::command::{Command, Perform};
use super::describe::is_cli_constraint;
use super::destinations::{Destinations, final_places};
use super::suspect;
use crate::edit::Edited;
use crate::replicas::fitness;
use model::{Role, WallTime};
use scheduler::{Cluster, NodeId, ResourceId, Schedule, Term, Variant};
use std::collections::BTreeSet;
use xml::Element;

pub(super) const INFINITY: i32 = 1_000_000;

/// Limits on the search.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// Maximum number of scheduler runs.
    pub runs: usize,
    /// Maximum number of target nodes. Nodes with the fewest bans and highest scores are tried first.
    pub nodes: usize,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { runs: 80, nodes: 4 }
    }
}

/// A change that is verified to move the resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Human-readable description.
    pub text: String,
    /// A verified command that makes the change, if there is one.
    pub command: Option<String>,
    /// The resulting node; `None` if the resource would not run.
    pub to: Option<String>,
    /// Whether the change promotes an instance on `to`, rather than placing one there.
    pub promotion: bool,
    /// Side effects on other resources, as `RESOURCE: from -> to`.
    pub side_effects: Vec<String>,
    /// The score difference; `None` if the change does not adjust a score.
    pub amount: Option<i32>,
}

/// The result of [`smallest_changes`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search {
    /// Reasons why the resource does not run or stay in place, most significant first. Removing any one improves the
    /// outcome.
    pub causes: Vec<String>,
    /// Changes that would move the resource, smallest first.
    pub changes: Vec<Change>,
    /// Number of scheduler runs used.
    pub runs: usize,
    /// Whether the search ended early because it reached [`Budget::runs`].
    pub budget_exhausted: bool,
    /// Number of nodes skipped because of [`Budget::nodes`].
    pub untried: usize,
    /// Nodes for which no single change suffices, each with its obstacles.
    pub barred: Vec<(String, Vec<String>)>,
}

/// An unverified change.
pub(super) struct Candidate {
    pub text: String,
    /// Alternative commands that may make the change, the preferred one first.
    pub commands: Vec<Command>,
    /// The CIB with the change applied.
    pub cib: Edited,
    /// Whether the daemons execute the command, so that it has no effect on a CIB copy.
    pub is_done_by_nodes: bool,
}

/// The goal of a search.
#[derive(Clone, Copy)]
pub(super) struct Goal<'a> {
    pub cib: &'a Element,
    pub view: View<'a>,
    pub resource: ResourceId,
    /// The primitive whose scores decide: the resource itself or its first member.
    pub leaf: ResourceId,
    /// The node on which to promote an instance; `None` when searching for a placement.
    pub promotion: Option<NodeId>,
}

/// The state of a running search.
pub(super) struct Searcher<'a> {
    pub goal: Goal<'a>,
    pub now: WallTime,
    pub before: Destinations,
    pub search: Search,
    pub budget: Budget,
    pub perform: &'a mut Perform<'a>,
}

/// The input of [`smallest_changes`].
pub struct SearchRequest<'a> {
    pub cib: &'a Element,
    /// The time at which rules are evaluated.
    pub now: WallTime,
    /// The cluster unpacked from `cib`, with reasons.
    pub cluster: &'a Cluster,
    /// The schedule computed from `cluster`.
    pub schedule: &'a Schedule,
    pub resource: ResourceId,
    /// Restricts the search to this target node.
    pub to: Option<NodeId>,
    pub budget: Budget,
}

/// Finds the root causes of a resource's problem, and the smallest changes that would move it.
pub fn smallest_changes<'a>(wish: &SearchRequest<'a>, perform: &'a mut Perform<'a>) -> Search {
    let SearchRequest { cib, now, cluster, schedule, resource, to, budget } = *wish;
    let view = View { cluster, schedule };
    let leaf = view.inactive_part(resource).or(view.primitives(resource).first().copied());
    let Some(leaf) = leaf else { return Search::default() };
    let before = final_places(cluster, schedule);
    let goal = Goal { cib, view, resource, leaf, promotion: None };
    let mut searcher = Searcher { goal, now, before, search: Search::default(), budget, perform };
    searcher.seek_cause(to);
    let is_free = view.inactive_part(resource).is_none();
    if searcher.search.changes.is_empty() || is_free {
        // A member goes where its group goes.
        let group = |id: &ResourceId| cluster.resource(*id).variant == Variant::Group;
        let resource = cluster.resource(resource).parent.filter(group).unwrap_or(resource);
        searcher.goal.resource = resource;
        searcher.goal.leaf = view.primitives(resource).first().copied().unwrap_or(leaf);
        if view.is_promotable(resource) {
            searcher.seek_promotion(to);
        } else {
            searcher.seek(to);
        }
    }
    let mut search = searcher.search;
    search.changes.sort_by_key(|change| change.amount.map_or(0, |amount| amount.unsigned_abs().max(1)));
    search
}

impl Searcher<'_> {
    /// Tries to get an instance promoted on each node that will run an unpromoted one.
    fn seek_promotion(&mut self, to: Option<NodeId>) {
        let view = self.goal.view;
        let leaves = view.primitives(self.goal.resource);
        let unpromoted = |leaf: &&ResourceId| view.destined_role(**leaf) != Role::Promoted;
        let nodes: BTreeSet<NodeId> =
            leaves.iter().filter(unpromoted).filter_map(|&leaf| view.destination(leaf)).collect();
        let wanted: Vec<NodeId> = nodes.into_iter().filter(|node| to.is_none_or(|to| to == *node)).collect();
        self.search.untried = wanted.len().saturating_sub(self.budget.nodes);
        for node in wanted.into_iter().take(self.budget.nodes) {
            // A constraint can outweigh a finite score, and so get stale data promoted.
            let members: Vec<ResourceId> =
                leaves.iter().copied().filter(|&leaf| view.destination(leaf) == Some(node)).collect();
            if let Some(objection) = fitness(view.cluster, &members, node).objection() {
                self.search.barred.push((
                    view.node_name(node),
                    vec![format!("it must not be promoted there: {objection}")],
                ));
                continue;
            }
            self.goal.promotion = Some(node);
            self.try_tunable(&self.goal.tunable_promotion(node), node);
        }
    }

    fn seek(&mut self, to: Option<NodeId>) {
        let assigned = self.goal.assigned();
        if let Some(node) = assigned.filter(|_| to.is_none()) {
            self.try_clearing_moves(node);
        }
        let mut targets: Vec<(usize, i32, NodeId)> = (0..self.goal.view.cluster.nodes.len())
            .map(NodeId::new)
            .filter(|&node| Some(node) != assigned && to.is_none_or(|to| to == node))
            .map(|node| {
                let terms = self.goal.terms(node);
                (self.goal.obstacles(node).len(), -scheduler::sum(&terms), node)
            })
            .collect();
        targets.sort();
        let most = if to.is_some() { 1 } else { self.budget.nodes };
        self.search.untried = targets.len().saturating_sub(most);
        for (_, _, node) in targets.into_iter().take(most) {
            self.seek_to(node);
        }
    }

    fn seek_to(&mut self, node: NodeId) {
        let found = self.search.changes.len();
        let unavailable = self.goal.view.unavailable(node);
        let obstacles = self.goal.obstacles(node);
        if unavailable.is_some() {
            let name = self.goal.view.node_name(node);
            let state = &self.goal.view.cluster.node(node).state;
            if state.parked.is_some() {
                self.try_fixed(&suspect::release(self.goal.cib, &name), node);
            } else if state.standby {
                self.try_fixed(&suspect::end_standby(self.goal.cib, &name), node);
            }
        } else if obstacles.is_empty() {
            for parameter in self.goal.tunables(node) {
                self.try_tunable(&parameter, node);
            }
        }
        let mut tried = BTreeSet::new();
        for term in &obstacles {
            if let Some(candidate) = self.goal.removal(term, node)
                && tried.insert(candidate.text.clone())
            {
                self.try_fixed(&candidate, node);
            }
        }
        let name = self.goal.view.node_name(node);
        let is_reached = self.search.changes.iter().any(|change| change.to.as_ref() == Some(&name));
        if self.search.changes.len() == found && !is_reached {
            let is_unavailable = unavailable.is_some();
            let mut reasons: Vec<String> = unavailable.into_iter().collect();
            let mut known = BTreeSet::from_iter(reasons.clone());
            for term in &obstacles {
                let text = self.goal.view.term(self.goal.leaf, node, term).text;
                // The dependents' scores repeat that the node is unavailable.
                let is_echo = is_unavailable
                    && matches!(term.cause, scheduler::Cause::Dependent { .. })
                    && self.goal.view.origin(term, node).is_none();
                if term.cause != scheduler::Cause::Node && !is_echo && known.insert(text.clone()) {
                    reasons.push(text);
                }
            }
            self.search.barred.push((self.goal.view.node_name(node), reasons));
        }
    }

    /// Tries removing each `cli-ban-` or `cli-prefer-` constraint that affects the node's score, whichever resource it
    /// names.
    fn try_clearing_moves(&mut self, node: NodeId) {
        let constraints: BTreeSet<String> = self
            .goal
            .terms(node)
            .into_iter()
            .map(|term| self.goal.view.origin(&term, node).map_or(term, |(_, own)| own))
            .filter_map(|term| match term.cause {
                scheduler::Cause::Location { id, .. } if is_cli_constraint(&id) => Some(id.to_string()),
                _ => None,
            })
            .collect();
        let leaf = self.goal.view.resource_id(self.goal.leaf);
        let place = |final_places: &Destinations| {
            final_places.get(&leaf).and_then(Option::as_ref).map(|dest| dest.node.clone())
        };
        for id in constraints {
            let candidate = suspect::removal(self.goal.view.cluster, &id);
            let Some(after) = self.run_candidate(&candidate) else { continue };
            if place(&after) != place(&self.before) {
                self.keep(&candidate, &after, None);
            }
        }
    }
}

impl<'a> Goal<'a> {
    pub(super) fn assigned(&self) -> Option<NodeId> {
        self.view.schedule.placements.get(self.leaf.index())?.assigned
    }

    pub(super) fn terms(&self, node: NodeId) -> Vec<Term> {
        self.view.terms(self.leaf, node).unwrap_or_default()
    }

    /// Returns the `-INFINITY` terms that ban the resource from a node.
    pub(super) fn obstacles(&self, node: NodeId) -> Vec<Term> {
        self.view.obstacles(self.leaf, node)
    }
}
