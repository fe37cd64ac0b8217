// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the services that would have no node to go to, by scheduling the cluster without each node that runs one.

use super::{Bans, Concern, Kind, Sight, Subject, Verdict};
use crate::drill::{inject, promotion, services};
use crate::health::primitives;
use crate::names::listed;
use crate::risks::{Risk, acceptance};
use model::Role;
use scheduler::{Cluster, NodeId, NodeKind, Options, ResourceId, Variant};
use std::collections::{BTreeMap, BTreeSet};

/// Limits the product of nodes and resources, since every change of the CIB is judged. In a larger cluster, only each
/// resource's own constraints and failures count.
const SIZE_MAX: usize = 2000;

impl Verdict {
    /// Adds the services that would stay down after the loss of their node.
    #[must_use]
    pub fn with_stranded(self, cluster: &Cluster, sight: Sight) -> Verdict {
        let usable = cluster.nodes.iter().filter(|it| it.kind != NodeKind::Guest && it.state.is_available());
        // These are concerns already, or leave nothing to choose from.
        let is_blocked = self.concerns.iter().any(|it| {
            matches!(
                it.kind,
                Kind::NoQuorum | Kind::Lost | Kind::Unclean | Kind::NoFenceDevice | Kind::Unprobed
            )
        });
        if sight != Sight::Whole || is_blocked || usable.count() < 2 {
            return self;
        }
        let explained = BTreeSet::from_iter(
            self.concerns.iter().filter(|it| it.kind < Kind::Banned).map(|it| &it.subject),
        );
        let is_explained =
            |id: ResourceId| explained.contains(&Subject::Resource(cluster.resource(id).id.to_string()));
        let mut by_node: BTreeMap<NodeId, Vec<ResourceId>> = BTreeMap::new();
        for &id in cluster.top.iter().filter(|&&id| !is_explained(id)) {
            if let Some(node) = only_node(cluster, id) {
                by_node.entry(node).or_default().push(id);
            }
        }
        let (bans, mut found) = (Bans::of(cluster), Vec::new());
        for (node, mut stranded) in by_node {
            if cluster.nodes.len() * cluster.resources.len() <= SIZE_MAX {
                keep_unplaced(cluster, node, &mut stranded);
            } else {
                stranded.retain(|&id| bans.two_hosts(id) == [node]);
            }
            found.extend(concerns(cluster, node, &stranded));
        }
        self.with(found)
    }
}

/// Whether a primitive does a service's work, which for a promotable one is its promoted role.
fn serves(cluster: &Cluster, part: ResourceId, role: Role) -> bool {
    services::name(cluster, part).is_some() && (!cluster.is_promotable(part) || role == Role::Promoted)
}

/// Returns the machine on which alone a top-level resource serves. Guests move with their resources.
fn only_node(cluster: &Cluster, id: ResourceId) -> Option<NodeId> {
    let parts = primitives(cluster, id);
    let is_plain_clone =
        cluster.resource(id).variant == Variant::Clone && !cluster.is_promotable(*parts.first()?);
    let serving = parts.iter().filter(|&&part| serves(cluster, part, cluster.resource(part).state.role));
    let managed = serving.map(|&part| &cluster.resource(part).state).filter(|state| state.managed);
    let mut nodes = managed.flat_map(|state| state.active_on.iter().copied());
    let first = nodes.next().filter(|&node| cluster.node(node).state.is_available())?;
    (!is_plain_clone && cluster.node(first).kind != NodeKind::Guest && nodes.all(|node| node == first))
        .then_some(first)
}

/// Keeps the resources that the scheduler places nowhere while `node` is in standby.
fn keep_unplaced(cluster: &Cluster, node: NodeId, resources: &mut Vec<ResourceId>) {
    let mut cib = cluster.cib.clone();
    inject::set_attribute(&mut cib, cluster, node, "standby", "true");
    let after = scheduler::unpack(&cib, cluster.now).0;
    let schedule = scheduler::plan(&after, &Options::default());
    let placed = |root: ResourceId| {
        let parts = after.resource_named(&cluster.resource(root).id).map(|id| primitives(&after, id));
        let is_placed = |&part: &ResourceId| {
            schedule.placements.get(part.index()).is_some_and(|it| {
                it.assigned.is_some()
                    && it.state.next_role != Role::Stopped
                    && serves(&after, part, it.state.next_role)
            })
        };
        parts.into_iter().flatten().filter(is_placed).count()
    };
    let running = |root: ResourceId| {
        let states = primitives(cluster, root).into_iter().map(|part| (part, &cluster.resource(part).state));
        states.filter(|(part, it)| !it.active_on.is_empty() && serves(cluster, *part, it.role)).count()
    };
    // Some agents choose a successor only once the primary is gone.
    let is_up_to_agent = |part: ResourceId| promotion::is_up_to_agent(cluster, cluster.root_of(part), node);
    resources.retain(|&id| {
        placed(id) < running(id)
            && !services::primaries(cluster, id).into_iter().chain([id]).any(is_up_to_agent)
    });
}

fn concerns(cluster: &Cluster, node: NodeId, stranded: &[ResourceId]) -> Vec<Concern> {
    let (node, mut found, mut open) = (&cluster.node(node).name, Vec::new(), Vec::new());
    for name in stranded.iter().map(|&id| &*cluster.resource(id).id) {
        match acceptance::accepted(cluster, &acceptance::id(acceptance::NO_NODE, name)) {
            Some(reason) => {
                let title = format!("{name} has no node to go to from {node}, which is accepted");
                found.push(
                    Concern::new(Kind::Accepted, Subject::Resource(name.to_owned()), title)
                        .with_detail(reason),
                );
            }
            None => open.push(name),
        }
    }
    if !open.is_empty() {
        let title = format!("{} would have no node to go to if {node} failed", listed(&open));
        let hazard =
            Risk::NoNode.of_node(node, title).with_detail(format!("'systole drill {node}' shows why"));
        found.extend(Concern::of(hazard));
    }
    found
}
