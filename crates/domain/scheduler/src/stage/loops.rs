// SPDX-License-Identifier: GPL-2.0-or-later
//! Repairs transition graphs that could not run to completion, and leaves all others unchanged.
//!
//! Contradictory constraints create cycles, which block their actions and all successors. The weakest ordering of
//! each cycle is dropped and reported. Orderings that keep a resource from running twice are never dropped; the
//! action is dropped instead. An action is also dropped if it waits for one that cannot run, unless the two are only serialized.

use crate::action::relation;
use crate::handler::handler;
use crate::plan::ActionGraph;
use crate::{ActionId, ConfigIssue, Correction, MetaKey, Need, Precedence, ResourceId, Task};
use graph::{Synapse, TransitionGraph};

/// An ordering's strength; lower is stronger.
type Rank = u8;

/// Orderings of this rank protect data.
const SAFETY: Rank = 0;

/// An ordering between two synapses, by index.
#[derive(Clone, Copy)]
struct Edge {
    first: usize,
    then: usize,
    rank: Rank,
}

handler! {
    struct LoopBreaker { cluster: &, actions: &mut, report: &mut }
}

impl LoopBreaker<'_> {
    /// Removes orderings and actions until the graph can run to completion.
    pub(super) fn repair(&mut self, graph: &mut TransitionGraph) {
        let stuck = stuck(graph, &places(self.actions, graph));
        if stuck.iter().any(|&stuck| stuck) {
            let mut replacements = self.drop_unsatisfiable(graph);
            self.break_loops(graph);
            // Other actions may depend on those dropped to break a cycle.
            replacements.extend(self.drop_unsatisfiable(graph));
            self.add_orderings(graph, Need::Serialization.of_all(replacements).collect());
        }
    }

    /// Drops actions with inputs that are not in the graph, and their dependents. Returns the orderings that have to
    /// replace a dropped serialization.
    fn drop_unsatisfiable(&mut self, graph: &mut TransitionGraph) -> Vec<(ActionId, ActionId)> {
        let places = places(self.actions, graph);
        let missing = |id: i32| places.get(index_of(id)).copied().flatten().is_none();
        let waits = |synapse: &Synapse| {
            synapse.inputs.iter().any(|input| missing(input.id) && !self.is_serialized(input.id, synapse))
        };
        let gone: Vec<usize> = graph
            .synapses
            .iter()
            .enumerate()
            .filter(|(_, synapse)| waits(synapse))
            .map(|(at, _)| at)
            .collect();
        if !gone.is_empty() {
            self.drop_synapses(graph, &places, gone, "it depends on an action that cannot run");
        }
        // The inputs that are still missing only serialize.
        let (places, mut replacements) = (self::places(self.actions, graph), Vec::new());
        for synapse in &mut graph.synapses {
            let inputs = synapse.inputs.iter().map(|input| index_of(input.id));
            let missing: Vec<usize> =
                inputs.filter(|&at| places.get(at).copied().flatten().is_none()).collect();
            for first in missing {
                self.drop_ordering(ActionId::new(first), synapse, "the former cannot run");
                let members = self.member_actions(ActionId::new(first)).into_iter();
                replacements.extend(members.filter_map(|member| Some((member, action_of(synapse)?))));
            }
        }
        replacements
    }

    /// Returns the actions of a group's or clone's members that run although this pseudo-action does not.
    fn member_actions(&self, id: ActionId) -> Vec<ActionId> {
        let collective =
            self.actions[id].resource.filter(|&id| !self.cluster.resource(id).children.is_empty());
        let members = collective.into_iter().flat_map(|id| self.cluster.primitives_of(id));
        let tasks = [self.actions.instance_task(self.cluster, id)];
        let all = members.flat_map(|member| self.actions.required_actions(member, &tasks));
        all.filter(|&it| self.actions[it].in_graph).collect()
    }

    /// Whether a `Serialize` constraint is all that makes a synapse wait for this input. It only keeps the two from running at once.
    fn is_serialized(&self, input: i32, synapse: &Synapse) -> bool {
        let Some(then) = action_of(synapse) else { return false };
        let relations = self.actions[then].before.iter().filter(|it| it.action.index() == index_of(input));
        relations.fold(relation::NONE, |flags, it| flags | it.flags) == relation::SERIALIZE
    }

    /// Drops synapses and everything that depends on them.
    fn drop_synapses(
        &mut self,
        graph: &mut TransitionGraph,
        places: &[Option<usize>],
        mut open: Vec<usize>,
        why: &str,
    ) {
        let mut dependents: Vec<Vec<usize>> = vec![Vec::new(); graph.synapses.len()];
        for (at, synapse) in graph.synapses.iter().enumerate() {
            for input in synapse.inputs.iter().filter(|input| !self.is_serialized(input.id, synapse)) {
                if let Some(first) = places.get(index_of(input.id)).copied().flatten() {
                    dependents[first].push(at);
                }
            }
        }
        let mut gone = vec![false; graph.synapses.len()];
        while let Some(at) = open.pop() {
            if !std::mem::replace(&mut gone[at], true) {
                open.extend(&dependents[at]);
            }
        }
        for (at, synapse) in std::mem::take(&mut graph.synapses).into_iter().enumerate() {
            if !gone[at] {
                graph.synapses.push(synapse);
            } else {
                for action in &synapse.actions {
                    let id = ActionId::new(index_of(action.identity.id));
                    let name = self.actions[id].label(self.cluster);
                    self.report
                        .add_issue(ConfigIssue::state_error(format!("Leaving out {name} because {why}")));
                    self.actions[id].in_graph = false;
                    for relation in &mut self.actions[id].before {
                        relation.graphed = false;
                    }
                }
            }
        }
        for (number, synapse) in graph.synapses.iter_mut().enumerate() {
            synapse.id = i32::try_from(number).unwrap_or(i32::MAX);
        }
    }

    /// Drops the weakest orderings of every cycle.
    fn break_loops(&mut self, graph: &mut TransitionGraph) {
        let places = places(self.actions, graph);
        let stuck = stuck(graph, &places);
        let mut edges = self.edges(graph, &places, &stuck);
        // Add the strongest edges first.
        edges.sort_by_key(|edge| edge.rank);
        let mut kept = Acyclic::new(graph.synapses.len());
        let (mut given_up, mut left_out) = (Vec::new(), Vec::new());
        for edge in edges {
            if kept.add(edge.first, edge.then, edge.rank == SAFETY) {
                continue;
            }
            if edge.rank == SAFETY {
                left_out.push(edge.then);
            } else {
                given_up.push(edge);
            }
        }
        for edge in given_up {
            if let Some(first) = action_of(&graph.synapses[edge.first]) {
                self.drop_ordering(first, &mut graph.synapses[edge.then], "orderings form a loop");
            }
        }
        if !left_out.is_empty() {
            self.drop_synapses(graph, &places, left_out, "it is blocked by an ordering loop");
        }
    }

    fn edges(&self, graph: &TransitionGraph, places: &[Option<usize>], stuck: &[bool]) -> Vec<Edge> {
        let mut edges = Vec::new();
        for (then, synapse) in graph.synapses.iter().enumerate().filter(|&(at, _)| stuck[at]) {
            let Some(action) = synapse.actions.first() else { continue };
            for input in &synapse.inputs {
                let first = places.get(index_of(input.id)).copied().flatten();
                if let Some(first) = first.filter(|&first| stuck[first]) {
                    let rank = self.ordering_rank(input.id, action.identity.id);
                    edges.push(Edge { first, then, rank });
                }
            }
        }
        edges
    }

    fn ordering_rank(&self, first: i32, then: i32) -> Rank {
        let (first_id, then_id) = (ActionId::new(index_of(first)), ActionId::new(index_of(then)));
        let (first, then) = (&self.actions[first_id], &self.actions[then_id]);
        // Only the stops of active resources put an unfencing into a loop, so its node has access already.
        if first.meta(MetaKey::StonithAction) == Some("on") && then.task == Task::Monitor {
            return 6;
        }
        if first.task == Task::Fence || then.task == Task::Fence {
            return SAFETY;
        }
        let (Some(one), Some(other)) = (first.resource, then.resource) else { return 3 };
        let connects = |id: ResourceId| {
            self.cluster.resource(id).remote_connection || self.cluster.resource(id).launcher.is_some()
        };
        // A resource that moves to a remote node is stopped after that is connected, but only to shorten its outage.
        let is_elsewhere = then.node.is_some_and(|node| self.cluster.node(node).connection != Some(one));
        if self.cluster.resource(one).remote_connection
            && one != other
            && is_elsewhere
            && (&first.task, &then.task) == (&Task::Start, &Task::Stop)
        {
            return 5;
        }
        if one == other {
            return if self.cluster.resource(one).children.is_empty() { SAFETY } else { 1 };
        }
        if self.cluster.is_inside(one, other)
            || self.cluster.is_inside(other, one)
            || connects(one)
            || connects(other)
        {
            return 1;
        }
        if self.cluster.top_of(one) == self.cluster.top_of(other) {
            return 2;
        }
        let relation = then.before.iter().find(|relation| relation.action == first_id);
        let flags = relation.map_or(relation::NONE, |relation| relation.flags);
        let weak = relation::ORDERED | relation::SERIALIZE | relation::ASYMMETRIC;
        if weak.contains(flags) { 4 } else { 3 }
    }

    fn drop_ordering(&mut self, first: ActionId, synapse: &mut Synapse, why: &str) {
        let Some(then) = action_of(synapse) else { return };
        synapse.inputs.retain(|input| index_of(input.id) != first.index());
        for relation in &mut self.actions[then].before {
            if relation.action == first {
                relation.graphed = false;
                relation.flags = relation::NONE;
            }
        }
        let issue = format!(
            "Giving up the ordering of {} before {} because {why}",
            self.actions[first].label(self.cluster),
            self.actions[then].label(self.cluster)
        );
        self.report.add_issue(ConfigIssue::state_error(issue));
    }

    /// Adds orderings to a graph that can run to completion, except those that it implies. Reports those that would close a cycle.
    pub(super) fn add_orderings(&mut self, graph: &mut TransitionGraph, mut wanted: Vec<Precedence>) {
        let actions = &mut *self.actions;
        wanted.sort_unstable();
        wanted.dedup();
        if wanted.is_empty() {
            return;
        }
        let places = places(actions, graph);
        // In this order, the graph's own edges need no search.
        let mut acyclic = Acyclic::ranked(graph.synapses.len(), &firing_order(graph, &places));
        for (then, synapse) in graph.synapses.iter().enumerate() {
            for first in synapse.inputs.iter().filter_map(|input| places[index_of(input.id)]) {
                acyclic.add(first, then, true);
            }
        }
        let mut omitted = Vec::new();
        for precedence @ Precedence { need, first, then } in wanted {
            let Some((from, to)) = places[first.index()].zip(places[then.index()]) else { continue };
            if acyclic.is_implied(from, to) {
                continue;
            }
            if !acyclic.add(from, to, need == Need::KnownState) {
                omitted.push(Correction::OrderOmitted(precedence));
                continue;
            }
            let input =
                graph.synapses[from].actions.first().map(|action| std::sync::Arc::clone(&action.identity));
            graph.synapses[to].inputs.extend(input);
            actions.order_actions(first, then, relation::ORDERED);
            actions[then].before.iter_mut().filter(|it| it.action == first).for_each(|it| it.graphed = true);
            self.report.corrections.push(Correction::Order(precedence));
        }
        self.report.omit(self.cluster, &actions.all, omitted);
    }
}

/// Returns each action's synapse index.
fn places(actions: &ActionGraph, graph: &TransitionGraph) -> Vec<Option<usize>> {
    let mut places = vec![None; actions.len()];
    for (at, synapse) in graph.synapses.iter().enumerate() {
        for action in &synapse.actions {
            if let Some(place) = places.get_mut(index_of(action.identity.id)) {
                *place = Some(at);
            }
        }
    }
    places
}

fn action_of(synapse: &Synapse) -> Option<ActionId> {
    synapse.actions.first().map(|action| ActionId::new(index_of(action.identity.id)))
}

pub(super) fn index_of(id: i32) -> usize {
    usize::try_from(id).unwrap_or(0).saturating_sub(1)
}

/// Flags the synapses that could never fire.
fn stuck(graph: &TransitionGraph, places: &[Option<usize>]) -> Vec<bool> {
    let mut stuck = vec![true; graph.synapses.len()];
    firing_order(graph, places).into_iter().for_each(|at| stuck[at] = false);
    stuck
}

/// Lists the synapses that can fire, each after its inputs.
fn firing_order(graph: &TransitionGraph, places: &[Option<usize>]) -> Vec<usize> {
    let count = graph.synapses.len();
    let (mut left, mut dependents) = (vec![0usize; count], vec![Vec::new(); count]);
    for (at, synapse) in graph.synapses.iter().enumerate() {
        left[at] = synapse.inputs.len();
        for input in &synapse.inputs {
            if let Some(first) = places.get(index_of(input.id)).copied().flatten() {
                dependents[first].push(at);
            }
        }
    }
    let mut open: Vec<usize> = (0..count).filter(|&at| left[at] == 0).collect();
    let mut order = Vec::with_capacity(count);
    while let Some(at) = open.pop() {
        order.push(at);
        for &then in &dependents[at] {
            left[then] -= 1;
            if left[then] == 0 {
                open.push(then);
            }
        }
    }
    order
}

/// An acyclic graph with a topological order. A forward edge cannot close a cycle, and for any other edge only the
/// vertices between its ends need a search (Pearce and Kelly, "A dynamic topological sort algorithm for directed
/// acyclic graphs").
struct Acyclic {
    edges: Vec<Vec<usize>>,
    back: Vec<Vec<usize>>,
    rank: Vec<usize>,
    /// The last search that visited each vertex.
    seen: Vec<usize>,
    searches: usize,
    /// Remaining edge visits for orderings that may be dropped.
    visits_left: usize,
}

/// Sufficient except for cycles among tens of thousands of arbitrary orderings.
const EDGE_VISITS_MAX: usize = 20_000_000;

impl Acyclic {
    fn new(count: usize) -> Acyclic {
        Acyclic {
            edges: vec![Vec::new(); count],
            back: vec![Vec::new(); count],
            rank: (0..count).collect(),
            seen: vec![0; count],
            searches: 0,
            visits_left: EDGE_VISITS_MAX,
        }
    }

    /// Begins with the vertices of `order` in that order, and the others after them.
    fn ranked(count: usize, order: &[usize]) -> Acyclic {
        let mut rank: Vec<usize> = (count..2 * count).collect();
        order.iter().enumerate().for_each(|(place, &at)| rank[at] = place);
        Acyclic { rank, ..Acyclic::new(count) }
    }

    /// Adds an edge unless it closes a cycle. Once the budget is spent, rejects backward edges that are not `strong`.
    fn add(&mut self, first: usize, then: usize, strong: bool) -> bool {
        if self.rank[first] >= self.rank[then] {
            if self.visits_left == 0 && !strong {
                return false;
            }
            let (from, to) = (self.rank[then], self.rank[first]);
            let mut forwards = self.reached(then, true, |rank| rank <= to);
            if forwards.contains(&first) {
                return false;
            }
            let mut backwards = self.reached(first, false, |rank| rank >= from);
            for found in [&mut backwards, &mut forwards] {
                found.sort_unstable_by_key(|&at| self.rank[at]);
            }
            // Reassign the affected ranks so that the edge's ancestors precede its descendants.
            let mut places: Vec<usize> = backwards.iter().chain(&forwards).map(|&at| self.rank[at]).collect();
            places.sort_unstable();
            for (at, place) in backwards.into_iter().chain(forwards).zip(places) {
                self.rank[at] = place;
            }
        }
        self.edges[first].push(then);
        self.back[then].push(first);
        true
    }

    /// Whether a path is known to order two vertices already. This spends at most half of the budget, which needed edges share.
    fn is_implied(&mut self, first: usize, then: usize) -> bool {
        let last = self.rank[then];
        self.edges[first].contains(&then)
            || self.visits_left > EDGE_VISITS_MAX / 2
                && self.reached(first, true, |rank| rank <= last).contains(&then)
    }

    /// Returns the vertices reachable from `from` within a range of ranks, including itself.
    fn reached(&mut self, from: usize, forwards: bool, within: impl Fn(usize) -> bool) -> Vec<usize> {
        self.searches += 1;
        self.seen[from] = self.searches;
        let (mut found, mut next) = (vec![from], 0);
        while let Some(&at) = found.get(next) {
            next += 1;
            let edges = if forwards { &self.edges[at] } else { &self.back[at] };
            self.visits_left = self.visits_left.saturating_sub(edges.len());
            for &to in edges {
                if self.seen[to] != self.searches && within(self.rank[to]) {
                    self.seen[to] = self.searches;
                    found.push(to);
                }
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_the_edges_that_close_a_loop_are_refused() {
        let reaches = |edges: &[(usize, usize)], from: usize, to: usize| {
            let mut open = vec![from];
            let mut seen = vec![from];
            while let Some(at) = open.pop() {
                for &(_, next) in edges.iter().filter(|(first, _)| *first == at) {
                    if !seen.contains(&next) {
                        seen.push(next);
                        open.push(next);
                    }
                }
            }
            seen.contains(&to)
        };
        let (mut acyclic, mut edges, mut rng) = (Acyclic::new(40), Vec::new(), rng::Rng::new(1));
        let mut next = || rng.below(40);
        for _ in 0..600 {
            let (first, then) = (next(), next());
            let closes = reaches(&edges, then, first);
            assert_eq!(acyclic.add(first, then, false), !closes, "{first} to {then}");
            if !closes {
                edges.push((first, then));
            }
        }
        assert!(edges.len() > 100 && edges.len() < 500);
    }
}
