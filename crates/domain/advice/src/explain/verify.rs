// SPDX-License-Identifier: GPL-2.0-or-later
//! Verifies candidate changes by running the scheduler on a modified copy of the CIB. A command is suggested only if
//! running it on a copy has the same effect as the verified change.

use super::change::{Candidate, Change, Seeker, Sought};
use super::destinations::{Spot, Spots, spots};
use super::tunable::Knob;
use scheduler::{NodeId, Options, ResourceId};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

impl Seeker<'_> {
    /// Schedules a modified CIB. Returns `None` if the budget of scheduler runs is exhausted.
    pub(super) fn run(&mut self, cib: &Element) -> Option<Spots> {
        if self.search.runs >= self.budget.runs {
            self.search.cut = true;
            return None;
        }
        self.search.runs += 1;
        Some(self.plan(cib))
    }

    fn plan(&self, cib: &Element) -> Spots {
        let (cluster, _) = scheduler::unpack(cib, self.now);
        let schedule = scheduler::schedule(&cluster, &Options::default());
        spots(&cluster, &schedule)
    }

    /// Returns the first of the candidate's commands that reproduces its constraints and placement.
    fn command(&mut self, candidate: &Candidate, after: &Spots) -> Option<String> {
        let before = self.sought.cib;
        let constraints =
            |cib: &Element| cib.descend(&["configuration", "constraints"]).map(Element::to_string);
        let section = |cib: &Element, name: &str| cib.child(name).map(Element::to_string);
        let intended = candidate.cib.as_ref().and_then(constraints);
        for command in &candidate.commands {
            let Some(done) = (self.perform)(command, before) else { continue };
            let is_same = |name| section(&done, name) == section(before, name);
            if is_same("configuration") && is_same("status") {
                // The effect of a command that the daemons execute does not show in a CIB copy.
                if candidate.is_done_by_nodes {
                    return Some(command.clone());
                }
                continue;
            }
            if constraints(&done) == intended && self.plan(&done) == *after {
                return Some(command.clone());
            }
        }
        None
    }

    /// Whether a resource (of a clone: an instance) goes to a node.
    pub(super) fn goes_to(&self, after: &Spots, node: &str) -> bool {
        self.outcome(after).is_some_and(|spot| spot.node == node)
    }

    /// Returns the resource's destination or, when searching for a promotion, that of the promoted instance.
    pub(super) fn outcome<'s>(&self, after: &'s Spots) -> Option<&'s Spot> {
        let Sought { view, resource, leaf, promotion, .. } = self.sought;
        let spot = |id: ResourceId| after.get(&view.resource_id(id)).and_then(Option::as_ref);
        let all = || view.primitives(resource).into_iter().filter_map(spot);
        match promotion.map(|node| view.node_name(node)) {
            Some(node) => all().find(|spot| spot.promoted && spot.node == node),
            None => spot(leaf).or_else(|| all().next()),
        }
    }

    /// For a resource with several primitives, returns a node that it gains through the change.
    fn news(&self, after: &Spots) -> Option<String> {
        let ids = self.own_ids();
        if ids.len() < 2 || self.sought.promotion.is_some() {
            return None;
        }
        let nodes = |spots: &Spots| -> BTreeSet<String> {
            ids.iter().filter_map(|id| Some(spots.get(id)?.as_ref()?.node.clone())).collect()
        };
        nodes(after).difference(&nodes(&self.before)).next().cloned()
    }

    /// Returns the IDs of the resource's primitives.
    pub(super) fn own_ids(&self) -> Vec<String> {
        let Sought { view, resource, .. } = self.sought;
        view.primitives(resource).into_iter().map(|id| view.resource_id(id)).collect()
    }

    /// Records a verified change with its side effects.
    pub(super) fn keep(&mut self, candidate: &Candidate, after: &Spots, amount: Option<i32>) {
        if self.search.changes.iter().any(|known| known.text == candidate.text) {
            return;
        }
        let own = self.own_ids();
        let words = |spot: Option<&Spot>| spot.map_or_else(|| "nowhere".to_owned(), Spot::to_string);
        let also = after.iter().filter_map(|(id, to)| {
            let from = self.before.get(id).filter(|_| !own.contains(id))?.as_ref();
            let (from, to) = (words(from), words(to.as_ref()));
            (from != to).then(|| format!("{id}: {from} -> {to}"))
        });
        let also: Vec<String> = also.collect();
        let to = self.news(after).or_else(|| self.outcome(after).map(|spot| spot.node.clone()));
        let command = self.command(candidate, after);
        let promotion = self.sought.promotion.is_some();
        let text = candidate.text.clone();
        self.search.changes.push(Change { text, command, to, promotion, also, amount });
    }

    pub(super) fn try_fixed(&mut self, candidate: &Candidate, node: NodeId) {
        let Some(after) = candidate.cib.as_ref().and_then(|cib| self.run(cib)) else { return };
        if self.goes_to(&after, &self.sought.view.node_name(node)) {
            self.keep(candidate, &after, None);
        }
    }

    /// Finds the smallest score change that moves the resource: tries the estimate first, then bisects.
    pub(super) fn try_knob(&mut self, knob: &Knob<'_>, node: NodeId) {
        let name = self.sought.view.node_name(node);
        let step = if knob.limit >= knob.from { 1 } else { -1 };
        let guess = if step > 0 { knob.guess.min(knob.limit) } else { knob.guess.max(knob.limit) };
        let mut tries: BTreeMap<i32, Option<Spots>> = BTreeMap::new();
        let mut moves = |seeker: &mut Self, value: i32| -> Option<bool> {
            if value == knob.from {
                return Some(false);
            }
            if let std::collections::btree_map::Entry::Vacant(slot) = tries.entry(value) {
                let after = (knob.cib)(value).and_then(|cib| seeker.run(&cib))?;
                let moved = seeker.goes_to(&after, &name);
                slot.insert(moved.then_some(after));
            }
            Some(tries.get(&value).is_some_and(Option::is_some))
        };
        // The last value that is known not to move it, and the first one that is known to.
        let (mut not, mut yes) = (knob.from, None);
        for value in [guess, guess.saturating_sub(step), knob.limit] {
            let inside = if step > 0 {
                value > not && value <= knob.limit
            } else {
                value < not && value >= knob.limit
            };
            if !inside && value != knob.from {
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
                text: (knob.text)(yes),
                commands: vec![(knob.command)(yes)],
                cib: (knob.cib)(yes),
                is_done_by_nodes: false,
            };
            self.keep(&candidate, &after, Some(yes.saturating_sub(knob.from)));
        }
    }
}
