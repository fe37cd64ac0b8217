// SPDX-License-Identifier: GPL-2.0-or-later
//! Verifies candidate changes by running the scheduler on a modified copy of the CIB. A command is suggested only if
//! running it on a copy, or its dry run there, has the same effect as the verified change.

use super::change::{Candidate, Change, Goal, Searcher};
use super::command::{Forecast, Trial};
use super::destinations::{Destination, Destinations, final_places};
use super::tunable::Tunable;
use model::status::base_name;
use scheduler::{NodeId, Options, ResourceId};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

impl Searcher<'_> {
    /// Schedules a modified CIB. Returns `None` if the budget of scheduler runs is exhausted.
    fn run(&mut self, cib: &Element) -> Option<Destinations> {
        if self.search.runs >= self.budget.runs {
            self.search.budget_exhausted = true;
            return None;
        }
        self.search.runs += 1;
        Some(self.plan(cib))
    }

    pub(super) fn run_candidate(&mut self, candidate: &Candidate) -> Option<Destinations> {
        if self.search.budget_exhausted { None } else { self.run(candidate.cib.get()?) }
    }

    fn plan(&self, cib: &Element) -> Destinations {
        let (cluster, _) = scheduler::unpack(cib, self.now);
        let schedule = scheduler::plan(&cluster, &Options::default());
        final_places(&cluster, &schedule)
    }

    /// Returns the first of the candidate's commands that has its effect.
    fn command(&mut self, candidate: &Candidate, after: &Destinations) -> Option<String> {
        let found = candidate.commands.iter().find(|command| match (self.perform)(command, self.goal.cib) {
            Some(Trial::Changed(done)) => self.is_reproduced(candidate, after, &done),
            Some(Trial::Planned(forecast)) => {
                candidate.is_done_by_nodes || self.is_forecast(after, &forecast)
            }
            None => false,
        });
        found.map(|command| command.line().to_owned())
    }

    /// Whether the CIB after a command has the candidate's constraints and placement.
    fn is_reproduced(&self, candidate: &Candidate, after: &Destinations, done: &Element) -> bool {
        let section = |cib: &Element, path: &[&str]| cib.descend(path).map(Element::to_string);
        let is_same = |path: &[&str], other| section(done, path) == section(other, path);
        if is_same(&["configuration"], self.goal.cib) && is_same(&["status"], self.goal.cib) {
            // The effect of a command that the daemons execute does not show in a CIB copy.
            return candidate.is_done_by_nodes;
        }
        candidate.cib.get().is_some_and(|intended| is_same(&["configuration", "constraints"], intended))
            && self.plan(done) == *after
    }

    /// Whether an operation's plan agrees with the candidate's on the resource, and on all that either of them affects.
    fn is_forecast(&self, after: &Destinations, forecast: &Forecast) -> bool {
        let mut expected: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for (id, destination) in after.iter().filter_map(|(id, it)| Some((id, it.as_ref()?))) {
            expected.entry(base_name(id)).or_default().insert(destination.node.clone());
        }
        let own = self.own_ids();
        let changed = after.iter().filter(|(id, to)| self.before.get(*id) != Some(to)).map(|(id, _)| id);
        own.iter()
            .chain(changed)
            .chain(&forecast.affected)
            .map(|id| base_name(id))
            .all(|id| expected.get(id).into_iter().flatten().eq(forecast.nodes.get(id).into_iter().flatten()))
    }

    /// Whether a resource (of a clone: an instance) goes to a node. One that is only stuck there does not.
    pub(super) fn goes_to(&self, after: &Destinations, node: &str) -> bool {
        self.outcome(after).is_some_and(|dest| dest.node == node && !dest.blocked)
    }

    /// Returns the resource's destination or, when searching for a promotion, that of the promoted instance.
    pub(super) fn outcome<'s>(&self, after: &'s Destinations) -> Option<&'s Destination> {
        let Goal { view, resource, leaf, promotion, .. } = self.goal;
        let dest = |id: ResourceId| after.get(&view.resource_id(id)).and_then(Option::as_ref);
        let all = || view.primitives(resource).into_iter().filter_map(dest);
        match promotion.map(|node| view.node_name(node)) {
            Some(node) => all().find(|dest| dest.promoted && dest.node == node),
            None => dest(leaf).or_else(|| all().next()),
        }
    }

    /// For a resource with several primitives, returns a node that it gains through the change.
    fn added_node(&self, after: &Destinations) -> Option<String> {
        let ids = self.own_ids();
        if ids.len() < 2 || self.goal.promotion.is_some() {
            return None;
        }
        let nodes = |final_places: &Destinations| -> BTreeSet<String> {
            ids.iter().filter_map(|id| Some(final_places.get(id)?.as_ref()?.node.clone())).collect()
        };
        nodes(after).difference(&nodes(&self.before)).next().cloned()
    }

    /// Returns the IDs of the resource's primitives.
    pub(super) fn own_ids(&self) -> Vec<String> {
        let Goal { view, resource, .. } = self.goal;
        view.primitives(resource).into_iter().map(|id| view.resource_id(id)).collect()
    }

    /// Records a verified change with its side effects.
    pub(super) fn keep(&mut self, candidate: &Candidate, after: &Destinations, amount: Option<i32>) {
        if self.search.changes.iter().any(|known| known.text == candidate.text) {
            return;
        }
        let own = BTreeSet::from_iter(self.own_ids());
        let words =
            |dest: Option<&Destination>| dest.map_or_else(|| "nowhere".to_owned(), Destination::to_string);
        let side_effects = after.iter().filter_map(|(id, to)| {
            let from = self.before.get(id).filter(|_| !own.contains(id))?.as_ref();
            let (from, to) = (words(from), words(to.as_ref()));
            (from != to).then(|| format!("{id}: {from} -> {to}"))
        });
        let side_effects: Vec<String> = side_effects.collect();
        let to = self.added_node(after).or_else(|| self.outcome(after).map(|dest| dest.node.clone()));
        let command = self.command(candidate, after);
        let promotion = self.goal.promotion.is_some();
        let text = candidate.text.clone();
        self.search.changes.push(Change { text, command, to, promotion, side_effects, amount });
    }

    pub(super) fn try_fixed(&mut self, candidate: &Candidate, node: NodeId) {
        let Some(after) = self.run_candidate(candidate) else { return };
        if self.goes_to(&after, &self.goal.view.node_name(node)) {
            self.keep(candidate, &after, None);
        }
    }

    /// Finds the smallest score change that moves the resource: tries the estimate first, then bisects.
    pub(super) fn try_tunable(&mut self, parameter: &Tunable<'_>, node: NodeId) {
        if self.search.budget_exhausted {
            return;
        }
        let name = self.goal.view.node_name(node);
        let step = if parameter.limit >= parameter.from { 1 } else { -1 };
        let guess = if step > 0 {
            parameter.guess.min(parameter.limit)
        } else {
            parameter.guess.max(parameter.limit)
        };
        let mut tries: BTreeMap<i32, Option<Destinations>> = BTreeMap::new();
        let mut moves = |searcher: &mut Self, value: i32| -> Option<bool> {
            if value == parameter.from {
                return Some(false);
            }
            if let std::collections::btree_map::Entry::Vacant(slot) = tries.entry(value) {
                let after = (parameter.cib)(value).and_then(|cib| searcher.run(&cib))?;
                let moved = searcher.goes_to(&after, &name);
                slot.insert(moved.then_some(after));
            }
            Some(tries.get(&value).is_some_and(Option::is_some))
        };
        // The last value that is known not to move it, and the first one that is known to.
        let (mut not, mut yes) = (parameter.from, None);
        for value in [guess, guess.saturating_sub(step), parameter.limit] {
            let inside = if step > 0 {
                value > not && value <= parameter.limit
            } else {
                value < not && value >= parameter.limit
            };
            if !inside && value != parameter.from {
                continue;
            }
            match moves(self, value) {
                Some(true) => yes = Some(value),
                Some(false) => not = value,
                None => return,
            }
            if let Some(yes) = yes
                && (yes - not).abs() == 1
            {
                break;
            }
            if yes.is_some() && value != guess {
                break;
            }
        }
        let Some(mut yes) = yes else { return };
        while (yes - not).abs() > 1 {
            let middle = not + (yes - not) / 2;
            match moves(self, middle) {
                Some(true) => yes = middle,
                Some(false) => not = middle,
                None => return,
            }
        }
        let after = tries.remove(&yes).flatten();
        if let Some(after) = after {
            let candidate = Candidate {
                text: (parameter.text)(yes),
                commands: (parameter.commands)(yes),
                cib: (parameter.cib)(yes).into(),
                is_done_by_nodes: false,
            };
            self.keep(&candidate, &after, Some(yes.saturating_sub(parameter.from)));
        }
    }
}
