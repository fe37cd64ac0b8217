// SPDX-License-Identifier: GPL-2.0-or-later
//! Classifies a plan's effect on each resource from its initial placement, final placement and actions. Anonymous clone
//! instances share one name and are compared node by node.

use super::{ActionKey, Causes};
use model::Role;
use scheduler::{Cluster, ResourceId, Variant};
use std::collections::{BTreeMap, BTreeSet};

/// The effect of a plan on a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    Stopped,
    /// Stopped and started on the same node.
    Restarted,
    /// Stopped, then started on another node.
    Moved,
    Demoted,
    /// Moved by live migration.
    Migrated,
    /// Given new parameters without a restart.
    Reloaded,
    Started,
    Promoted,
    Untouched,
}

impl Effect {
    /// Returns the name used in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            Effect::Stopped => "stopped",
            Effect::Restarted => "restarted",
            Effect::Moved => "moved",
            Effect::Demoted => "demoted",
            Effect::Migrated => "migrated live",
            Effect::Reloaded => "reloaded",
            Effect::Started => "started",
            Effect::Promoted => "promoted",
            Effect::Untouched => "untouched",
        }
    }

    /// Whether the effect interrupts service, briefly or permanently.
    pub const fn interrupts(self) -> bool {
        matches!(self, Effect::Stopped | Effect::Restarted | Effect::Moved | Effect::Demoted)
    }
}

/// One effect on one resource, with the nodes involved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The resource ID; without the instance number for an anonymous clone.
    pub resource: String,
    pub effect: Effect,
    /// Nodes before the change.
    pub from: Vec<String>,
    /// Nodes after the change.
    pub to: Vec<String>,
    /// The configuration differences that cause the effect.
    pub causes: Vec<String>,
    /// Whether the effect also occurs without the change.
    pub in_baseline: bool,
    /// The interruption that would occur instead without the change, if any.
    pub instead: Option<String>,
    /// Whether the resource is a fence device, whose restart interrupts no service.
    pub is_device: bool,
}

impl Outcome {
    /// Whether clients of the resource see an interruption.
    pub fn interrupts(&self) -> bool {
        self.effect.interrupts() && !self.is_device
    }

    /// Whether there is an interruption that would not occur without the change.
    pub fn is_interrupted_by_change(&self) -> bool {
        self.interrupts() && !self.in_baseline
    }
}

/// A resource's role on each node where it is active.
pub(super) type NodeRoles = BTreeMap<String, Role>;

/// Returns a primitive's ID, without the instance number for an anonymous clone.
pub(crate) fn name_of(cluster: &Cluster, id: ResourceId) -> String {
    let resource = cluster.resource(id);
    let id = &*resource.id;
    match id.rsplit_once(':') {
        Some((base, number)) if !resource.state.unique && number.bytes().all(|b| b.is_ascii_digit()) => {
            base.to_owned()
        }
        _ => id.to_owned(),
    }
}

/// Returns the current roles of all primitives.
pub(super) fn node_roles(cluster: &Cluster) -> BTreeMap<String, NodeRoles> {
    let mut all: BTreeMap<String, NodeRoles> = BTreeMap::new();
    for (index, resource) in cluster.resources.iter().enumerate() {
        if resource.variant != Variant::Primitive {
            continue;
        }
        let places = all.entry(name_of(cluster, ResourceId::new(index))).or_default();
        for &node in &resource.state.active_on {
            let role = places.entry(cluster.node(node).name.to_string()).or_default();
            *role = (*role).max(resource.state.role);
        }
    }
    all
}

/// Returns all outcomes, ordered by each resource's first action, with untouched resources last.
pub(super) fn outcomes(
    begin: &BTreeMap<String, NodeRoles>,
    end: &BTreeMap<String, NodeRoles>,
    done: &[ActionKey],
    causes: &Causes,
) -> Vec<Outcome> {
    let mut order: BTreeMap<&str, usize> = BTreeMap::new();
    for (index, (resource, ..)) in done.iter().enumerate() {
        order.entry(resource).or_insert(index);
    }
    let done = by_resource(done);
    let names: BTreeSet<&String> = begin.keys().chain(end.keys()).collect();
    let none = NodeRoles::new();
    let mut outcomes: Vec<(usize, Outcome)> = Vec::new();
    for name in names {
        let (from, to) = (begin.get(name).unwrap_or(&none), end.get(name).unwrap_or(&none));
        let effects = effects(from, to, done.get(name).map(Vec::as_slice).unwrap_or_default());
        let single = effects.len() == 1;
        for (effect, (from, to)) in effects {
            if effect == Effect::Untouched && from.is_empty() {
                continue;
            }
            let concerns = |node: &String| single || from.contains(node) || to.contains(node);
            let mut why: Vec<String> = Vec::new();
            for (nodes, text) in causes.get(name).into_iter().flatten() {
                if nodes.iter().any(concerns) && !why.contains(text) {
                    why.push(text.clone());
                }
            }
            let outcome = Outcome {
                resource: name.clone(),
                effect,
                from,
                to,
                causes: why,
                in_baseline: false,
                instead: None,
                is_device: false,
            };
            let place = if effect == Effect::Untouched {
                usize::MAX
            } else {
                order.get(name.as_str()).copied().unwrap_or(usize::MAX - 1)
            };
            outcomes.push((place, outcome));
        }
    }
    outcomes.sort_by_key(|(place, outcome)| (*place, outcome.effect));
    outcomes.into_iter().map(|(_, outcome)| outcome).collect()
}

fn by_resource<'a>(
    action_keys: impl IntoIterator<Item = &'a ActionKey>,
) -> BTreeMap<&'a String, Vec<&'a ActionKey>> {
    let mut all: BTreeMap<&String, Vec<&ActionKey>> = BTreeMap::new();
    for action_key in action_keys {
        all.entry(&action_key.0).or_default().push(action_key);
    }
    all
}

type Places = (Vec<String>, Vec<String>);

/// Returns the effects on a resource, each with its source and destination nodes.
fn effects(from: &NodeRoles, to: &NodeRoles, action_keys: &[&ActionKey]) -> BTreeMap<Effect, Places> {
    let did = |task: &str, node: &str| action_keys.iter().any(|(_, did, at)| did == task && at == node);
    let mut effects: BTreeMap<Effect, Places> = BTreeMap::new();
    let left: Vec<&String> = from.keys().filter(|node| !to.contains_key(*node)).collect();
    let come: Vec<&String> = to.keys().filter(|node| !from.contains_key(*node)).collect();
    let mut add = |effect: Effect, from: Option<&String>, to: Option<&String>| {
        let places = effects.entry(effect).or_default();
        places.0.extend(from.cloned());
        places.1.extend(to.cloned());
    };
    // A stop on one node and a start on another count as a move.
    let moving = left.len().min(come.len());
    for (&old, &new) in left.iter().zip(&come) {
        let live = did("migrate_to", old) || did("migrate_from", new);
        add(if live { Effect::Migrated } else { Effect::Moved }, Some(old), Some(new));
    }
    left.iter().skip(moving).for_each(|node| add(Effect::Stopped, Some(node), None));
    come.iter().skip(moving).for_each(|node| add(Effect::Started, None, Some(node)));
    for (node, role) in from.iter().filter(|(node, _)| to.contains_key(*node)) {
        let next = to.get(node).copied().unwrap_or_default();
        let effect = if did("stop", node) || did("start", node) {
            Effect::Restarted
        } else if *role == Role::Promoted && (next < Role::Promoted || did("demote", node)) {
            if next == Role::Promoted {
                add(Effect::Promoted, Some(node), Some(node));
            }
            Effect::Demoted
        } else if next == Role::Promoted && *role < Role::Promoted {
            Effect::Promoted
        } else if did("reload-agent", node) || did("reload", node) {
            Effect::Reloaded
        } else {
            Effect::Untouched
        };
        add(effect, Some(node), Some(node));
    }
    for (node, _) in to.iter().filter(|(node, role)| **role == Role::Promoted && !from.contains_key(*node)) {
        add(Effect::Promoted, None, Some(node));
    }
    effects
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_demotion_counts_although_the_role_returns() {
        let roles = NodeRoles::from([("n1".to_owned(), Role::Promoted)]);
        let keys = ["demote", "promote"].map(|task| ("db".to_owned(), task.to_owned(), "n1".to_owned()));
        let found = Vec::from_iter(effects(&roles, &roles, &keys.each_ref()).into_keys());
        assert!(found.contains(&Effect::Demoted) && found.contains(&Effect::Promoted), "{found:?}");
    }
}
