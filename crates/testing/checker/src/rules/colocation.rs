// SPDX-License-Identifier: GPL-2.0-or-later
//! Mandatory colocations and anti-colocations.
//!
//! A colocation implies no ordering, so it has to hold only at the end of the transition that starts the dependent resource.

use super::Evidence;
use crate::configuration::Side;
use crate::instances::State;
use crate::{Event, Placed};

#[derive(Debug, Default)]
pub(super) struct Colocations {
    /// The roles that the current transition has begun.
    begun: Vec<Placed>,
}

impl Colocations {
    pub fn judge(&mut self, evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
        let mut texts = Vec::new();
        if !self.begun.is_empty() && evidence.activity.is_plan_done(evidence.at, event) {
            texts.extend(self.begun.drain(..).flat_map(|placed| missing(evidence, &placed)));
        }
        if evidence.is_unplanned {
            self.begun.clear();
        }
        if let Event::Rest(shown) = event {
            texts
                .extend(shown.iter().flat_map(|it| [missing(evidence, it), excluded(evidence, it)].concat()));
        }
        if let Some(placed) = evidence.new_role(event) {
            texts.extend(excluded(evidence, &placed));
            self.begun.extend(evidence.activity.is_plan_current(evidence.at).then_some(placed));
        }
        texts
    }
}

fn missing(evidence: &Evidence<'_>, placed: &Placed) -> Vec<String> {
    let is_there = |resource, role| {
        evidence.instances.state(resource, role, &placed.node).is_some_and(|state| state != State::Fenced)
    };
    // After a start has timed out, its recovery leaves no trace while the executor waits for the killed agent.
    let is_starting_elsewhere = |Side { resource, role }: &Side| {
        !evidence.configuration.resource(resource).is_cloned
            && evidence.instances.of(resource, *role).any(|(_, instance)| instance.state == State::Beginning)
    };
    let own =
        evidence.configuration.together.iter().filter(|it| it.dependent.is(&placed.resource, placed.role));
    let unmet = own.filter(|it| {
        is_there(&placed.resource, placed.role)
            && !is_there(&it.primary.resource, it.primary.role)
            && !is_starting_elsewhere(&it.primary)
    });
    unmet.map(|it| format!("{placed} is left without {}", it.primary)).collect()
}

fn excluded(evidence: &Evidence<'_>, placed: &Placed) -> Vec<String> {
    let pairs = evidence.configuration.apart.iter();
    let both_ways = pairs.flat_map(|it| [(&it.dependent, &it.primary), (&it.primary, &it.dependent)]);
    let is_broken = |(own, other): &(&Side, &Side)| {
        own.is(&placed.resource, placed.role)
            && evidence.instances.may_run(&other.resource, other.role, &placed.node)
    };
    both_ways.filter(is_broken).map(|(_, other)| format!("{placed} shares its node with {other}")).collect()
}
