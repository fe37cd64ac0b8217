// SPDX-License-Identifier: GPL-2.0-or-later
//! The smallest single change that would move a resource.
//!
//! Decides: which changes are tried, in which order, and which are told. What is told was tried: the scheduler was run on
//! the changed CIB and did move the resource, and, where a number is named, one less did not. Given: a CIB. Leaves to
//! others: what is the cause of what is wrong (`cause`), trying (`attempt`), making the change.

use super::View;
use super::spots::{Spots, spots};
use super::suspect;
use super::words::{is_left_behind, shell_word};
use crate::edit;
use model::{Role, WallTime};
use scheduler::{Cluster, NodeId, ResourceId, Schedule, Term, Variant};
use std::collections::BTreeSet;
use xml::Element;

pub(super) const INFINITY: i32 = 1_000_000;

/// How much is tried at most.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// So many runs of the scheduler.
    pub runs: usize,
    /// So many nodes, those first that lack least.
    pub nodes: usize,
}

impl Default for Budget {
    fn default() -> Budget {
        Budget { runs: 80, nodes: 4 }
    }
}

/// A change that does move the resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// What to change, in words.
    pub text: String,
    /// A command that does it, where there is one.
    pub command: Option<String>,
    /// Where the resource goes then; none: nowhere.
    pub to: Option<String>,
    /// It is promoted there: that it runs there is no news.
    pub promotion: bool,
    /// What else moves, starts or stops then: `RESOURCE: from -> to`.
    pub also: Vec<String>,
    /// By how much a score changes; none for what is no matter of scores.
    pub amount: Option<i32>,
}

/// Carries out a command on a copy of a CIB: the copy as it then is; none if the command was refused.
pub type Perform<'a> = dyn FnMut(&str, &Element) -> Option<Element> + 'a;

/// What came of the search.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Search {
    /// Why the resource does not run, or does not stay as it is: things each of which, were it otherwise, would make that better. The
    /// one that matters most comes first.
    pub causes: Vec<String>,
    /// What would move it, the smallest first.
    pub changes: Vec<Change>,
    /// How often the scheduler was run.
    pub runs: usize,
    /// Not everything could be tried: the runs were used up.
    pub cut: bool,
    /// So many nodes were not tried: others lacked less.
    pub untried: usize,
    /// Nodes that no single change was found for, with all that is in the way.
    pub barred: Vec<(String, Vec<String>)>,
}

/// Something to try.
pub(super) struct Candidate {
    pub text: String,
    /// Commands for it, the plainest first.
    pub commands: Vec<String>,
    /// The CIB as it would be.
    pub cib: Option<Element>,
    /// It changes what nodes know, which is in no copy.
    pub is_done_by_nodes: bool,
}

/// What is sought.
#[derive(Clone, Copy)]
pub(super) struct Sought<'a> {
    pub cib: &'a Element,
    pub view: View<'a>,
    pub resource: ResourceId,
    /// The primitive whose scores decide: itself, or the first in it.
    pub leaf: ResourceId,
    /// Not that it runs somewhere, but that an instance of it is promoted here.
    pub promotion: Option<NodeId>,
}

/// A search that is under way.
pub(super) struct Seeker<'a> {
    pub sought: Sought<'a>,
    pub now: WallTime,
    pub before: Spots,
    pub search: Search,
    pub budget: Budget,
    pub perform: &'a mut Perform<'a>,
}

/// What is asked of a search: whose changes, of which CIB as of when, and how much may be tried.
pub struct Wish<'a> {
    /// The CIB, with the cluster that was read from it and its schedule.
    pub cib: &'a Element,
    /// The moment.
    pub now: WallTime,
    /// The cluster.
    pub cluster: &'a Cluster,
    /// Its schedule.
    pub schedule: &'a Schedule,
    /// The resource.
    pub resource: ResourceId,
    /// Only to this node.
    pub to: Option<NodeId>,
    /// How much may be tried.
    pub budget: Budget,
}

/// Seeks the cause of what is wrong with a resource, and the smallest changes that would move it.
pub fn smallest_changes<'a>(wish: &Wish<'a>, perform: &'a mut Perform<'a>) -> Search {
    let Wish { cib, now, cluster, schedule, resource, to, budget } = *wish;
    let view = View { cluster, schedule };
    let leaf = view.hindered_part(resource).or(view.primitives(resource).first().copied());
    let Some(leaf) = leaf else { return Search::default() };
    let before = spots(cluster, schedule);
    let sought = Sought { cib, view, resource, leaf, promotion: None };
    let mut seeker = Seeker { sought, now, before, search: Search::default(), budget, perform };
    seeker.seek_cause(to);
    let is_free = view.hindered_part(resource).is_none();
    if seeker.search.changes.is_empty() || is_free {
        // A member goes where its group goes.
        let group = |id: &ResourceId| cluster.resource(*id).variant == Variant::Group;
        let resource = cluster.resource(resource).parent.filter(group).unwrap_or(resource);
        seeker.sought.resource = resource;
        seeker.sought.leaf = view.primitives(resource).first().copied().unwrap_or(leaf);
        if view.is_promotable(resource) {
            seeker.seek_promotion(to);
        } else {
            seeker.seek(to);
        }
    }
    let mut search = seeker.search;
    search.changes.sort_by_key(|change| change.amount.map_or(0, |amount| amount.unsigned_abs().max(1)));
    search
}

impl Seeker<'_> {
    /// Tries what would have an instance promoted elsewhere: on nodes where one will run.
    fn seek_promotion(&mut self, to: Option<NodeId>) {
        let view = self.sought.view;
        let leaves = view.primitives(self.sought.resource);
        let unpromoted = |leaf: &&ResourceId| view.destined_role(**leaf) != Role::Promoted;
        let nodes: BTreeSet<NodeId> =
            leaves.iter().filter(unpromoted).filter_map(|&leaf| view.destination(leaf)).collect();
        let wanted: Vec<NodeId> = nodes.into_iter().filter(|node| to.is_none_or(|to| to == *node)).collect();
        self.search.untried = wanted.len().saturating_sub(self.budget.nodes);
        for node in wanted.into_iter().take(self.budget.nodes) {
            self.sought.promotion = Some(node);
            self.try_knob(&self.sought.promotion_knob(node), node);
        }
    }

    fn seek(&mut self, to: Option<NodeId>) {
        let assigned = self.sought.assigned();
        if let Some(node) = assigned.filter(|_| to.is_none()) {
            self.try_leftovers(node);
        }
        let mut targets: Vec<(usize, i32, NodeId)> = (0..self.sought.view.cluster.nodes.len())
            .map(NodeId::new)
            .filter(|&node| Some(node) != assigned && to.is_none_or(|to| to == node))
            .map(|node| {
                let terms = self.sought.terms(node);
                (self.sought.obstacles(node).len(), -scheduler::sum(&terms), node)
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
        let unavailable = self.sought.view.unavailable(node);
        let obstacles = self.sought.obstacles(node);
        if unavailable.is_some() {
            let name = self.sought.view.node_name(node);
            if self.sought.view.cluster.node(node).state.standby {
                let word = shell_word(&name);
                let candidate = Candidate {
                    text: format!("take {name} out of standby"),
                    commands: vec![
                        format!("crm_standby --node {word} --delete"),
                        format!("crm_standby --node {word} --lifetime reboot --delete"),
                    ],
                    cib: edit::without_node_attribute(self.sought.cib, &name, "standby"),
                    is_done_by_nodes: false,
                };
                self.try_fixed(&candidate, node);
            }
        } else if obstacles.is_empty() {
            for knob in self.sought.knobs(node) {
                self.try_knob(&knob, node);
            }
        }
        let mut tried = Vec::new();
        for term in &obstacles {
            if let Some(candidate) = self.sought.removal(term, node)
                && !tried.contains(&candidate.text)
            {
                tried.push(candidate.text.clone());
                self.try_fixed(&candidate, node);
            }
        }
        let name = self.sought.view.node_name(node);
        let is_reached = self.search.changes.iter().any(|change| change.to.as_ref() == Some(&name));
        if self.search.changes.len() == found && !is_reached {
            let mut reasons: Vec<String> = unavailable.into_iter().collect();
            for term in &obstacles {
                let text = self.sought.view.term(self.sought.leaf, node, term).text;
                if term.cause != scheduler::Cause::Node && !reasons.contains(&text) {
                    reasons.push(text);
                }
            }
            self.search.barred.push((self.sought.view.node_name(node), reasons));
        }
    }

    /// Constraints that moves left behind keep it where it is, whoever they are about.
    fn try_leftovers(&mut self, node: NodeId) {
        let constraints: BTreeSet<String> = self
            .sought
            .terms(node)
            .into_iter()
            .filter_map(|term| match term.cause {
                scheduler::Cause::Location { id, .. } if is_left_behind(&id) => Some(id.to_string()),
                _ => None,
            })
            .collect();
        let leaf = self.sought.view.resource_id(self.sought.leaf);
        let place = |spots: &Spots| spots.get(&leaf).and_then(Option::as_ref).map(|spot| spot.node.clone());
        for id in constraints {
            let candidate = suspect::removal(self.sought.cib, &id);
            let Some(after) = candidate.cib.as_ref().and_then(|cib| self.run(cib)) else { continue };
            if place(&after) != place(&self.before) {
                self.keep(&candidate, &after, None);
            }
        }
    }
}

impl<'a> Sought<'a> {
    pub(super) fn assigned(&self) -> Option<NodeId> {
        self.view.schedule.placements.get(self.leaf.index())?.assigned
    }

    pub(super) fn terms(&self, node: NodeId) -> Vec<Term> {
        self.view.terms(self.leaf, node).unwrap_or_default()
    }

    /// The hard reasons against a node.
    pub(super) fn obstacles(&self, node: NodeId) -> Vec<Term> {
        self.view.obstacles(self.leaf, node)
    }
}
