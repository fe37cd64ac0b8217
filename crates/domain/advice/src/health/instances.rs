// SPDX-License-Identifier: GPL-2.0-or-later
//! Counts the instances of a clone or bundle, and determines how many the configuration asks for.

use super::tickets::{Step, Withheld};
use super::{Finding, ProblemKind, bundle_of, is_absent, is_active, is_disabled, primitives, target_role};
use model::options::meta;
use model::{Role, Score};
use scheduler::{Cluster, ColocationInfo, Discovery, Node, NodeId, NodeKind, ResourceId, Variant};

/// The instances of a clone, or the replicas of a bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Instances {
    /// Instances with all their enabled members active.
    pub active: usize,
    /// `clone-max` or `replicas`. Without `clone-max`, the number that fits on the allowed nodes that are up.
    pub wanted: usize,
    pub promoted: usize,
    pub promoted_wanted: usize,
    max: usize,
    is_bundle: bool,
}

impl Instances {
    /// Describes a wrong count, as in "2 of 3 replicas"; `None` if the counts are right.
    pub fn mismatch(&self) -> Option<String> {
        let noun = if self.is_bundle { "replicas" } else { "instances" };
        if self.active < self.wanted || self.active > self.max {
            return Some(format!("{} of {} {noun}", self.active, self.wanted));
        }
        (self.promoted != self.promoted_wanted)
            .then(|| format!("{} of {} promoted {noun}", self.promoted, self.promoted_wanted))
    }

    pub(super) fn judge(&self, id: &str) -> Option<Finding> {
        let mismatch = self.mismatch()?;
        Some(if self.active == 0 {
            (ProblemKind::Stopped, format!("{id} does not run"))
        } else if self.promoted == 0 && self.promoted_wanted > 0 {
            (ProblemKind::NoPromotedInstance, format!("{id} has no promoted instance"))
        } else {
            (ProblemKind::WrongCount, format!("{id} has {mismatch}"))
        })
    }
}

/// Counts the instances of a top-level resource; `None` unless it is a clone or bundle. See [`super::health`] for `absent`.
pub fn instances(cluster: &Cluster, id: ResourceId, absent: &[&str]) -> Option<Instances> {
    due(cluster, id, absent, &Withheld::of(cluster))
}

pub(super) fn due(
    cluster: &Cluster,
    id: ResourceId,
    absent: &[&str],
    withheld: &Withheld<'_>,
) -> Option<Instances> {
    let resource = cluster.resource(id);
    let is_off =
        |member: ResourceId| is_disabled(cluster, member) || withheld.ticket(member, Step::Start).is_some();
    // The members of each instance. The first is the one that the others need, and the last has the instance's role.
    let all: Vec<Vec<ResourceId>> = match resource.variant {
        Variant::Primitive | Variant::Group => return None,
        Variant::Clone => resource.children.iter().map(|&child| primitives(cluster, child)).collect(),
        Variant::Bundle => {
            let members =
                resource.replicas.iter().map(|one| [Some(one.container), one.ip, one.remote, one.child]);
            members.map(|members| members.into_iter().flatten().collect()).collect()
        }
    };
    let runs = |members: &&Vec<ResourceId>| {
        members.iter().any(|&member| is_active(cluster, member))
            && members.iter().all(|&member| is_active(cluster, member) || is_off(member))
    };
    let is_promoted = |members: &&Vec<ResourceId>| {
        members.iter().any(|&member| cluster.resource(member).state.role == Role::Promoted)
    };
    let sample = all.first().map_or(&[][..], Vec::as_slice);
    let is_enabled = sample.first().is_some_and(|&member| !is_off(member));
    let wanted = if is_enabled { wanted(cluster, id, absent) } else { 0 };
    let promotable = sample.last().filter(|&&member| {
        cluster.is_promotable(member)
            && withheld.ticket(member, Step::Promotion).is_none()
            && !matches!(target_role(cluster, member), Some(Role::Stopped | Role::Unpromoted))
    });
    // A bundle's inner clone can also be made promotable by a meta-attribute.
    let promoted_max =
        promotable.map_or(0, |&member| cluster.resource(cluster.top_of(member)).instances.promoted_max);
    let promoted = all.iter().filter(is_promoted).count();
    Some(Instances {
        active: all.iter().filter(runs).count(),
        wanted,
        promoted,
        // Instances beyond `wanted` may be promoted too.
        promoted_wanted: promoted_max.min(wanted.max(promoted)),
        max: resource.instances.max,
        is_bundle: resource.variant == Variant::Bundle,
    })
}

fn wanted(cluster: &Cluster, id: ResourceId, absent: &[&str]) -> usize {
    let resource = cluster.resource(id);
    let limits = &resource.instances;
    let room = |nodes: usize| nodes.saturating_mul(limits.per_node.max(1)).min(limits.max);
    if resource.variant == Variant::Clone && meta::CLONE_MAX.configured(&resource.meta).is_none() {
        // A node that is down is a problem of its own.
        let is_up = |node: &&Node| {
            let state = &node.state;
            state.online && !(state.standby || state.shutdown || state.unclean || state.pending)
        };
        let least = usize::from(absent.is_empty());
        return room(hosts(cluster, id, absent).filter(is_up).count().max(least));
    }
    if absent.is_empty() { limits.max } else { room(hosts(cluster, id, absent).count()) }
}

/// Returns the nodes that are not `absent`, and that the constraints of a top-level resource allow.
pub(crate) fn hosts<'a>(
    cluster: &'a Cluster,
    id: ResourceId,
    absent: &'a [&str],
) -> impl Iterator<Item = &'a Node> {
    let locations =
        cluster.locations.iter().filter(|at| cluster.top_of(at.resource) == id && at.role != Role::Promoted);
    let mut scores: Vec<Option<Score>> =
        vec![cluster.options.symmetric.then_some(Score::new(0)); cluster.nodes.len()];
    let mut exclusive = Vec::new();
    for location in locations {
        for &(node, score) in &location.nodes {
            if let Some(sum) = scores.get_mut(node.index()) {
                *sum = Some(sum.map_or(score, |sum| sum + score));
            }
            exclusive.extend((location.discovery == Discovery::Exclusive).then_some(node));
        }
    }
    let is_device = primitives(cluster, id).into_iter().any(|part| cluster.resource(part).state.fence_device);
    let allows = move |&(index, node): &(usize, &Node)| {
        let at = NodeId::new(index);
        scores[index].is_some_and(|score| score.value() >= 0)
            && (exclusive.is_empty() || exclusive.contains(&at))
            && (node.kind == NodeKind::Cluster || !is_device && bundle_of(cluster, node).is_none())
            && !is_absent(node, absent)
            && cluster.colocations_as_dependent(id).all(|colocation| permits(cluster, &colocation, node))
    };
    cluster.nodes.iter().enumerate().filter(allows).map(|(_, node)| node)
}

/// Whether a colocation permits its dependent on a node, given where its primary is active.
fn permits(cluster: &Cluster, colocation: &ColocationInfo<'_>, node: &Node) -> bool {
    let is_mandatory = colocation.score.value().abs() >= Score::INFINITY.value();
    if !is_mandatory || colocation.dependent_role == Role::Promoted {
        return true;
    }
    let states =
        primitives(cluster, colocation.primary).into_iter().map(|part| &cluster.resource(part).state);
    let in_role =
        states.filter(|state| colocation.primary_role != Role::Promoted || state.role == Role::Promoted);
    let mut nodes = in_role.flat_map(|state| &state.active_on).map(|&other| cluster.node(other));
    let value = node.attributes.get(colocation.attribute);
    let is_together = nodes.any(|other| other.attributes.get(colocation.attribute) == value);
    is_together == (colocation.score.value() > 0)
}
