// SPDX-License-Identifier: GPL-2.0-or-later
//! Mandatory orderings of starts and promotions in both directions, and serialized ones.

use super::Evidence;
use crate::configuration::{Ordering, Side};
use crate::instances::{Instance, State};
use crate::{Action, Call, Event, Placed, Role};
use std::time::Duration;

/// `then` begins only while `first` is active, and the last instance of `first` ends only after `then` has.
pub(super) fn mandatory(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let orderings = evidence.configuration.constraints.orderings.iter();
    let lacking = |placed: &Placed, is_new: bool| -> Vec<String> {
        let at = if is_new { evidence.ordered_at(placed) } else { evidence.at };
        let own = orderings.clone().filter(|it| it.then.is(&placed.resource, placed.role));
        let due = own.filter(|it| is_new || it.is_symmetrical);
        let unmet = due.filter(|it| providers(evidence, it, &placed.node, at).count() < it.minimum);
        let names = |it: &Ordering| Vec::from_iter(it.first.iter().map(Side::to_string)).join(" or ");
        unmet.map(|it| format!("{placed} lacks {}, which is ordered before it", names(it))).collect()
    };
    match event {
        Event::Rest(shown) => shown.iter().flat_map(|placed| lacking(placed, false)).collect(),
        Event::Begin(call @ Call { node, resource, action }) if evidence.activity.is_sound(node) => {
            let Some(role) = action.ends() else {
                return evidence.new_role(event).iter().flat_map(|placed| lacking(placed, true)).collect();
            };
            let at = evidence.activity.ordered_at(node, resource, evidence.at);
            let own = orderings.clone().filter(|it| it.first.iter().any(|first| first.is(resource, role)));
            let last =
                own.filter(|it| providers(evidence, it, node, at).eq([(resource.as_str(), node.as_str())]));
            let early = last.flat_map(|it| dependents(evidence, it, node));
            early.map(|then| format!("{call} begins before {then} has ended")).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the instances of `first` that the cluster may have taken to be active at a time, as far as they matter on `node`.
fn providers<'a>(
    evidence: &'a Evidence<'_>,
    ordering: &'a Ordering,
    node: &'a str,
    at: Duration,
) -> impl Iterator<Item = (&'a str, &'a str)> {
    let provides = move |(on, instance): &(&str, Instance)| match instance.state {
        State::Beginning | State::Ending => !evidence.activity.is_sound(on),
        State::Lost | State::Fenced => evidence.activity.may_be_unnoticed(on, instance.since, at),
        _ => true,
    };
    let all = ordering.first.iter().flat_map(move |Side { resource, role }| {
        evidence.instances.of(resource, *role).filter(provides).map(|(on, _)| (resource.as_str(), on))
    });
    all.filter(move |(_, on)| !ordering.is_interleaved || *on == node)
}

/// Returns the instances of `then` that the cluster has to end before `first` ends on `node`.
fn dependents(evidence: &Evidence<'_>, ordering: &Ordering, node: &str) -> Vec<Placed> {
    let Side { resource, role } = &ordering.then;
    let is_ordered = |on: &&str| {
        ordering.is_symmetrical && (!ordering.is_interleaved || *on == node) && evidence.activity.is_sound(on)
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
        // The status does not outlast the last cluster node, so nothing then knows of a dependent on a remote node.
        if let Event::Off { node, .. } = event
            && evidence.configuration.is_cluster_node(node)
            && evidence
                .configuration
                .cluster_nodes()
                .all(|other| other == node || !evidence.activity.has_power(other))
        {
            self.lost.clear();
        }
        let Event::Begin(call) = event else { return Vec::new() };
        let is_same =
            |lost: &mut Placed| lost.resource == call.resource && Some(lost.role) == call.action.begins();
        let was_lost = self.lost.extract_if(.., is_same).count() > 0;
        let Some(new) = evidence.new_role(event) else { return Vec::new() };
        // The cluster may not know yet that an instance is missing, or may ignore that.
        let is_gone = |side: &Side| {
            evidence
                .instances
                .of(&side.resource, side.role)
                .all(|(_, it)| matches!(it.state, State::Lost | State::Fenced))
        };
        let all = evidence.configuration.constraints.orderings.iter().filter(|_| was_lost);
        let own = all.filter(|it| it.first.iter().any(|first| first.is(&new.resource, new.role)));
        let own = own.filter(|it| it.first.iter().all(is_gone));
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
        let mut pairs = evidence.configuration.constraints.serialized.iter();
        other.action == Action::Start
            && other.resource != resource
            && pairs.any(|pair| pair.contains(&resource) && pair.contains(&other.resource))
    };
    let others = evidence.activity.running().filter(is_serialized);
    others.map(|other| format!("{resource} starts during {other}")).collect()
}
