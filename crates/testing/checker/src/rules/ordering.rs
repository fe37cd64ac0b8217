// SPDX-License-Identifier: GPL-2.0-or-later
//! Mandatory orderings in both directions, and serialized ones.

use super::Evidence;
use crate::configuration::{Ordering, Side};
use crate::instances::{Instance, State};
use crate::{Action, Call, Event, Placed, Role};
use std::time::Duration;

/// The time for which a cluster may not know that a node has reset itself, or that a guest has ended.
const DETECTION_MAX: Duration = Duration::from_secs(60);

/// `then` begins only while `first` is active, and the last instance of `first` ends only after `then` has.
pub(super) fn mandatory(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let orderings = evidence.configuration.orderings.iter();
    let lacking = |placed: &Placed| -> Vec<String> {
        let own = orderings.clone().filter(|it| it.then.is(&placed.resource, placed.role));
        let unmet = own.filter(|it| providers(evidence, it, &placed.node).next().is_none());
        unmet.map(|it| format!("{placed} lacks {}, which is ordered before it", it.first)).collect()
    };
    match event {
        Event::Rest(shown) => shown.iter().flat_map(lacking).collect(),
        Event::Begin(call @ Call { node, resource, action }) if evidence.activity.is_sound(node) => {
            let Some(role) = action.ends() else {
                return evidence.new_role(event).iter().flat_map(lacking).collect();
            };
            let own = orderings.clone().filter(|it| it.first.is(resource, role));
            let last = own.filter(|it| providers(evidence, it, node).eq([node.as_str()]));
            let early = last.flat_map(|it| dependents(evidence, it, node));
            early.map(|then| format!("{call} begins before {then} has ended")).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the nodes on which the cluster may take `first` to be active, as far as they matter on `node`.
fn providers<'a>(
    evidence: &'a Evidence<'_>,
    ordering: &'a Ordering,
    node: &'a str,
) -> impl Iterator<Item = &'a str> {
    let provides = |(on, instance): &(&str, Instance)| match instance.state {
        State::Beginning | State::Ending => !evidence.activity.is_sound(on),
        State::Fenced => evidence.at < instance.since + DETECTION_MAX,
        _ => true,
    };
    let all = evidence.instances.of(&ordering.first.resource, ordering.first.role).filter(provides);
    all.map(|(on, _)| on).filter(move |on| !ordering.is_interleaved || *on == node)
}

/// Returns the instances of `then` that the cluster has to end before `first` ends on `node`.
fn dependents(evidence: &Evidence<'_>, ordering: &Ordering, node: &str) -> Vec<Placed> {
    let Side { resource, role } = &ordering.then;
    let is_ordered = |on: &&str| {
        let must_end = match () {
            () if ordering.is_interleaved => *on == node,
            // When a clone's role moves, Pacemaker orders only the stops that it plans for another reason.
            () if evidence.configuration.resource(&ordering.first.resource).is_cloned => {
                evidence.instances.state(resource, *role, on) == Some(State::Ending)
            }
            () => true,
        };
        must_end && ordering.is_symmetrical && evidence.activity.is_sound(on)
    };
    let nodes = evidence.instances.possible(resource, *role).into_iter().filter(is_ordered);
    nodes.map(|on| Placed { resource: resource.clone(), role: *role, node: on.to_owned() }).collect()
}

/// After `first` was lost with its node, `then` ends before `first` begins again.
#[derive(Debug, Default)]
pub(super) struct Restarts {
    /// The roles that were lost, and have not begun again.
    lost: Vec<Placed>,
}

impl Restarts {
    pub fn judge(&mut self, evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
        self.lost.extend(evidence.lost_roles(event));
        let Some(new) = evidence.new_role(event) else { return Vec::new() };
        let is_same = |lost: &mut Placed| (&lost.resource, lost.role) == (&new.resource, new.role);
        let was_lost = self.lost.extract_if(.., is_same).count() > 0;
        if !was_lost || !evidence.instances.possible(&new.resource, new.role).is_empty() {
            return Vec::new();
        }
        let own = evidence.configuration.orderings.iter().filter(|it| it.first.is(&new.resource, new.role));
        let late = own.flat_map(|it| dependents(evidence, it, &new.node));
        late.map(|then| format!("{new} is recovered before {then} has ended")).collect()
    }
}

/// Serialized resources do not start at the same time.
pub(super) fn serialized(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let Some(Placed { resource, role: Role::Started, .. }) = evidence.new_role(event) else {
        return Vec::new();
    };
    let is_serialized = |other: &&Call| {
        let mut pairs = evidence.configuration.serialized.iter();
        other.action == Action::Start
            && other.resource != resource
            && pairs.any(|pair| pair.contains(&resource) && pair.contains(&other.resource))
    };
    let others = evidence.activity.running().filter(is_serialized);
    others.map(|other| format!("{resource} starts during {other}")).collect()
}
