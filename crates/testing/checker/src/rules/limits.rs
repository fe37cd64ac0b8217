// SPDX-License-Identifier: GPL-2.0-or-later
//! Limits on the instances of a resource, and on the load of a node.

use super::Evidence;
use crate::event::{OCF_RUNNING_PROMOTED, OCF_SUCCESS};
use crate::instances::State;
use crate::{Action, Call, Event, Placed, Role};

/// An instance counts from the call of its start until it has stopped, or its node is known to be off. No fault excuses this rule.
pub(super) fn instances(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let (resource, node, role, source) = match event {
        Event::Begin(Call { node, resource, action }) => (resource, node, action.begins(), None),
        Event::End(Call { node, resource, action }, OCF_SUCCESS | OCF_RUNNING_PROMOTED) => {
            let is_found = matches!(action, Action::Probe | Action::Monitor);
            (resource, node, action.begins().or(is_found.then_some(Role::Started)), None)
        }
        Event::HandedOver { node, resource, target } => {
            (resource, target, Some(Role::Started), Some(node.as_str()))
        }
        _ => return Vec::new(),
    };
    let Some(role) = role.filter(|role| !evidence.instances.may_run(resource, *role, node)) else {
        return Vec::new();
    };
    let others =
        evidence.instances.of(resource, role).filter(|(other, _)| other != node && Some(*other) != source);
    let conflicts = others.filter_map(|(other, instance)| match instance.state {
        State::Lost => Some(format!("before {other} is confirmed to be off")),
        state => state.may_run().then(|| format!("while it may still run on {other}")),
    });
    let texts: Vec<String> =
        conflicts.map(|why| format!("{} is started on {node} {why}", role.of(resource))).collect();
    let limits = evidence.configuration.resource(resource);
    let limit = if role == Role::Promoted { limits.promoted_max } else { limits.instances_max };
    if texts.len() < limit { Vec::new() } else { texts }
}

/// A resource starts only where those that may run there leave room for it.
pub(super) fn utilization(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let Some(Placed { resource, role: Role::Started, node }) = evidence.new_role(event) else {
        return Vec::new();
    };
    let Evidence { configuration, instances, .. } = evidence;
    let Some(capacities) = configuration.capacities.get(&node) else { return Vec::new() };
    let excess = |(name, needed): (&String, &u64)| {
        let present = configuration.resources().filter(|(id, _)| instances.may_run(id, Role::Started, &node));
        let used: u64 = present.filter_map(|(_, other)| other.utilization.get(name)).sum();
        let capacity = capacities.get(name).copied().unwrap_or(0);
        (used + needed > capacity).then(|| {
            format!("{resource} needs {name}={needed} on {node}, where {used} of {capacity} are in use")
        })
    };
    configuration.resource(&resource).utilization.iter().filter_map(excess).collect()
}
