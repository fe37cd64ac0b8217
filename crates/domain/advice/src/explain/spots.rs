// SPDX-License-Identifier: GPL-2.0-or-later
//! Where everything is going to be, in a form in which plans can be compared.
//!
//! Decides: what counts as the same place, and which of two outcomes is the better one for a resource. Given: a schedule.
//! Leaves to others: what is tried (`change`, `cause`).

use super::View;
use model::Role;
use scheduler::{Cluster, ResourceId, Schedule};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Where a primitive is going to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Spot {
    pub node: String,
    pub promoted: bool,
    /// It is there now, and nothing is done with it.
    pub stays: bool,
    /// Nothing is done with it whatever happens, until somebody has looked.
    pub blocked: bool,
}

impl fmt::Display for Spot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.node, if self.promoted { " (promoted)" } else { "" })
    }
}

/// Where every primitive is going to be, by its id.
pub(super) type Spots = BTreeMap<String, Option<Spot>>;

pub(super) fn spots(cluster: &Cluster, schedule: &Schedule) -> Spots {
    let view = View { cluster, schedule };
    let is_leaf =
        |id: &ResourceId| schedule.placements.get(id.index()).is_some_and(|p| p.children.is_empty());
    let leaves = (0..cluster.resources.len()).map(ResourceId::new).filter(is_leaf);
    let spot = |id: ResourceId| {
        let node = view.destination(id)?;
        let placement = schedule.placements.get(id.index())?;
        let mut actions = placement.actions.iter().map(|&id| schedule.action(id));
        let is_touched = actions
            .any(|action| action.in_graph && matches!(&*action.task, "stop" | "demote") && !action.pseudo);
        Some(Spot {
            node: view.node_name(node),
            promoted: view.destined_role(id) == Role::Promoted,
            stays: placement.current == Some(node) && !is_touched,
            blocked: cluster.resource(id).state.blocked || view.is_lost(id),
        })
    };
    leaves.map(|id| (view.resource_id(id), spot(id))).collect()
}

/// Where the primitives of a resource are, by what they are instances of, and whether promoted.
pub(super) type Homes = BTreeSet<(String, String, bool)>;

/// Where primitives are now; or, if they leave that of their own accord, where they were to go.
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

fn base_name(id: &str) -> &str {
    id.split(':').next().unwrap_or(id)
}

/// How well a resource fares. What is blocked could not be recovered if it had to be; else what was there and is no longer
/// counts most.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Welfare {
    /// So much of it is blocked.
    pub blocked: Reverse<usize>,
    /// On so many nodes it is now and will be.
    pub at_home: usize,
    /// ... in the same role.
    pub in_role: usize,
    /// So much of it will run.
    pub runs: usize,
    /// So much of it will be promoted.
    pub promoted: usize,
    /// So much of it need not be touched.
    pub stays: usize,
}

/// How the primitives of these ids fare.
pub(super) fn welfare(spots: &Spots, ids: &[String], homes: &Homes) -> Welfare {
    let own = ids.iter().filter_map(|id| Some((id, spots.get(id)?.as_ref()?)));
    let mut sum = Welfare::default();
    let mut seen = BTreeSet::new();
    for (id, spot) in own {
        let base = base_name(id);
        let home = homes.iter().find(|(known, node, _)| *known == *base && *node == spot.node);
        if let Some((_, _, promoted)) = home.filter(|_| seen.insert((base, &spot.node))) {
            sum.at_home += 1;
            sum.in_role += usize::from(*promoted == spot.promoted);
        }
        sum.blocked.0 += usize::from(spot.blocked);
        sum.runs += 1;
        sum.promoted += usize::from(spot.promoted);
        sum.stays += usize::from(spot.stays);
    }
    sum
}
