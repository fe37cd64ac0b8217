// SPDX-License-Identifier: GPL-2.0-or-later
//! Reduces a schedule to each primitive's destination and rates the result, so that schedules can be compared.

use super::View;
use model::Role;
use model::status::base_name;
use scheduler::{Cluster, ResourceId, Schedule};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A primitive's node and role after the transition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Destination {
    pub node: String,
    pub promoted: bool,
    /// Whether it is already on the node and is neither stopped nor demoted.
    pub stays: bool,
    /// Whether it is blocked or on a lost node that cannot be fenced.
    pub blocked: bool,
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.node, if self.promoted { " (promoted)" } else { "" })
    }
}

/// Destinations by primitive ID; `None` for a primitive that will not run.
pub(super) type Destinations = BTreeMap<String, Option<Destination>>;

pub(super) fn final_places(cluster: &Cluster, schedule: &Schedule) -> Destinations {
    let view = View { cluster, schedule };
    let is_leaf =
        |id: &ResourceId| schedule.placements.get(id.index()).is_some_and(|p| p.children.is_empty());
    let leaves = (0..cluster.resources.len()).map(ResourceId::new).filter(is_leaf);
    let dest = |id: ResourceId| {
        let node = view.destination(id)?;
        let placement = schedule.placements.get(id.index())?;
        let mut actions = placement.actions.iter().map(|&id| schedule.action(id));
        let is_touched = actions
            .any(|action| action.in_graph && matches!(&*action.task, "stop" | "demote") && !action.pseudo);
        Some(Destination {
            node: view.node_name(node),
            promoted: view.destined_role(id) == Role::Promoted,
            stays: placement.current == Some(node) && !is_touched,
            blocked: cluster.resource(id).state.blocked || view.is_lost(id),
        })
    };
    leaves.map(|id| (view.resource_id(id), dest(id))).collect()
}

/// Reference placements, as (ID without instance number, node, promoted).
pub(super) type Homes = BTreeSet<(String, String, bool)>;

/// Returns the primitives' current placements or, for an unforced move, the preferred node.
pub(super) fn homes(view: View<'_>, ids: &[ResourceId]) -> Homes {
    let places = |&id: &ResourceId| {
        let resource = view.cluster.resource(id);
        let (base, promoted) = (base_name(&resource.id), resource.state.role == Role::Promoted);
        let nodes = view.wanted_at(id).map_or_else(|| resource.state.active_on.clone(), |node| vec![node]);
        let home = |node| (base.to_owned(), view.node_name(node), promoted);
        nodes.into_iter().map(home).collect::<Homes>()
    };
    ids.iter().flat_map(places).collect()
}

/// Rates a schedule for one resource by counting primitives; greater is better. Fields compare in order: blocked
/// primitives matter most, since they cannot be recovered, then displaced ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rating {
    pub blocked: Reverse<usize>,
    /// Primitives on their reference node.
    pub at_home: usize,
    /// Primitives on their reference node in an unchanged role.
    pub in_role: usize,
    pub runs: usize,
    pub promoted: usize,
    /// Primitives that are neither stopped nor demoted.
    pub stays: usize,
}

/// Rates the destinations of the primitives `ids`.
pub(super) fn rate(final_places: &Destinations, ids: &[String], homes: &Homes) -> Rating {
    let own = ids.iter().filter_map(|id| Some((id, final_places.get(id)?.as_ref()?)));
    let mut sum = Rating::default();
    let mut seen = BTreeSet::new();
    for (id, dest) in own {
        let base = base_name(id);
        let home = homes.iter().find(|(known, node, _)| *known == *base && *node == dest.node);
        if let Some((_, _, promoted)) = home.filter(|_| seen.insert((base, &dest.node))) {
            sum.at_home += 1;
            sum.in_role += usize::from(*promoted == dest.promoted);
        }
        sum.blocked.0 += usize::from(dest.blocked);
        sum.runs += 1;
        sum.promoted += usize::from(dest.promoted);
        sum.stays += usize::from(dest.stays);
    }
    sum
}
