// SPDX-License-Identifier: GPL-2.0-or-later
//! Root cause analysis: undoes each suspected cause on its own, and ranks those that let the resource run or stay in
//! place. Combinations of causes are not tried.

use super::change::Seeker;
use super::configured_name;
use super::destinations::{Spots, Welfare, homes, welfare};
use super::related::related;
use super::suspect::{Class, Scene, Suspect};
use model::Role;
use scheduler::{NodeId, NodeKind, Resource, ResourceId, Variant};
use std::cmp::Reverse;

/// Maximum number of remedies reported.
const TOLD_MAX: usize = 4;
/// Maximum number of causes reported.
const CAUSES_MAX: usize = 4;

/// A suspected cause that a scheduler run has confirmed.
struct Proven {
    suspect: Suspect,
    fares: Welfare,
    after: Spots,
}

impl Seeker<'_> {
    /// Finds why the resource does not run, does not stay in place, or is not on node `to`.
    pub(super) fn seek_cause(&mut self, to: Option<NodeId>) {
        let ids = self.own_ids();
        let leaves = self.sought.view.primitives(self.sought.resource);
        let mut homes = homes(self.sought.view, &leaves);
        // For a resource that will run nowhere, any node is an improvement.
        let is_lost = welfare(&self.before, &ids, &homes).runs == 0;
        if is_lost {
            homes.clear();
        }
        let fares = |spots: &Spots| {
            let fares = welfare(spots, &ids, &homes);
            Welfare { stays: if is_lost { 0 } else { fares.stays }, ..fares }
        };
        let before = fares(&self.before);
        let best = self.best();
        if to.is_none() && before >= best {
            return;
        }
        let runs_max = self.search.runs + (self.budget.runs / 2).max(1);
        let wanted = to.map(|node| self.sought.view.node_name(node));
        let mut proven: Vec<Proven> = Vec::new();
        for mut suspect in self.scene().suspects() {
            if self.search.runs >= runs_max {
                break;
            }
            let Some(after) = suspect.remedy.cib.take().and_then(|cib| {
                let after = self.run(&cib);
                suspect.remedy.cib = Some(cib);
                after
            }) else {
                continue;
            };
            let fares = fares(&after);
            let is_it = match &wanted {
                Some(node) => {
                    ids.iter().filter_map(|id| after.get(id)?.as_ref()).any(|spot| spot.node == *node)
                }
                None => fares > before,
            };
            if is_it {
                proven.push(Proven { suspect, fares, after });
            }
        }
        // The remedy that disturbs the resource least most likely undoes the latest change. A dependency between
        // resources is seldom the fault, so those rank last.
        proven.sort_by_key(|proven| (proven.suspect.class == Class::Relation, Reverse(proven.fares)));
        if to.is_none() {
            self.search.causes = causes(&proven);
        }
        for Proven { suspect, after, .. } in proven.into_iter().take(TOLD_MAX) {
            self.keep(&suspect.remedy, &after, None);
        }
    }

    fn scene(&self) -> Scene<'_> {
        let sought = &self.sought;
        let name = configured_name(sought.view, sought.resource);
        let related = related(sought.cib, &name);
        Scene { view: sought.view, cib: sought.cib, related: related.into_iter().collect() }
    }

    /// Returns the best rating that the resource could reach.
    fn best(&self) -> Welfare {
        let view = self.sought.view;
        let leaves = view.primitives(self.sought.resource);
        let active: Vec<&ResourceId> =
            leaves.iter().filter(|id| !view.cluster.resource(**id).state.active_on.is_empty()).collect();
        let is_whole = |resource: &&Resource| matches!(resource.variant, Variant::Clone | Variant::Bundle);
        let resource = Some(view.cluster.resource(self.sought.resource));
        let most = match resource.filter(is_whole).filter(|whole| whole.instances.max > 0) {
            Some(whole) => {
                let nodes = view.cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).count();
                let each = leaves.len() / view.instances(self.sought.resource).len().max(1);
                whole.instances.max.min(nodes * whole.instances.per_node.max(1)) * each.max(1)
            }
            None => leaves.len(),
        };
        let role = |id: &&ResourceId| view.cluster.resource(**id).state.role;
        let promoted = active.iter().filter(|id| role(id) == Role::Promoted).count();
        Welfare {
            blocked: Reverse(0),
            at_home: active.len(),
            in_role: active.len(),
            promoted: promoted.max(usize::from(view.is_promotable(self.sought.resource))),
            runs: most.min(leaves.len()).max(active.len()),
            stays: active.len(),
        }
    }
}

/// Returns the distinct causes, most likely first; those tied with the first share its entry. Dependencies are omitted,
/// because the cause is the other resource's state.
fn causes(proven: &[Proven]) -> Vec<String> {
    let mut all = proven.iter().filter(|proven| proven.suspect.class != Class::Relation);
    let Some(first) = all.next() else { return Vec::new() };
    let mut words: Vec<(&str, bool)> = vec![(&first.suspect.why, true)];
    for other in all {
        if words.len() < CAUSES_MAX && !words.iter().any(|(why, _)| *why == other.suspect.why) {
            words.push((&other.suspect.why, other.fares == first.fares));
        }
    }
    let (equal, others): (Vec<_>, Vec<_>) = words.into_iter().partition(|(_, is_equal)| *is_equal);
    let equal: Vec<&str> = equal.into_iter().map(|(why, _)| why).collect();
    std::iter::once(equal.join("; also: ")).chain(others.into_iter().map(|(why, _)| why.to_owned())).collect()
}
