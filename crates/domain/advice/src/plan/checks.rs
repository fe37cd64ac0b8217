// SPDX-License-Identifier: GPL-2.0-or-later
//! The starts and promotions in a plan that wait for a check which has never passed. In the simulation they all succeed.

use super::{Effect, Outcome, Plan};
use crate::risks::checks::{Unproven, checked};
use model::check::Target;
use model::status::base_name;
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

impl Plan {
    /// Adds what the checks of the resources that run `before` mean for the outcomes. `after` has the new configuration.
    pub fn judge_checks(&mut self, before: &Cluster, after: &Cluster) {
        let unproven = BTreeMap::from_iter(Unproven::all(before).into_iter().map(|it| (it.name(before), it)));
        let active = (0..)
            .map(ResourceId::new)
            .zip(&before.resources)
            .filter(|(_, it)| !it.state.active_on.is_empty());
        let running = BTreeMap::from_iter(active.map(|(id, it)| (base_name(&it.id), id)));
        let mut outcomes_of = BTreeMap::<&str, Vec<&Outcome>>::new();
        for outcome in self.outcomes.iter().filter(|it| !it.in_baseline) {
            outcomes_of.entry(base_name(&outcome.resource)).or_default().push(outcome);
        }
        for (name, (id, nodes)) in checked(after) {
            let mut outcomes = outcomes_of.get(name).into_iter().flatten();
            if !outcomes.any(|it| waits_for_check(it, after, id, &nodes)) {
                continue;
            }
            let step = if after.is_promotable(id) { "promotion" } else { "start" };
            // A resource that does not run has nothing to lose.
            let Some(&old) = running.get(name) else { continue };
            let (list, text) = match unproven.get(name) {
                _ if target(before, old) != target(after, id) => {
                    (&mut self.uncertain, format!("the {step} of {name} waits for a new check"))
                }
                Some(check) if check.has_failed => (
                    &mut self.unfit_actions,
                    format!("{}, so its {step} would fail on every node", check.describe(before)),
                ),
                Some(check) => {
                    (&mut self.uncertain, format!("{}, and its {step} waits for it", check.describe(before)))
                }
                None => continue,
            };
            if !list.contains(&text) {
                list.push(text);
            }
        }
    }
}

fn target(cluster: &Cluster, id: ResourceId) -> Option<Target> {
    cluster.supervision_of(id).check.map(|check| check.target)
}

/// `serving` are the nodes on which the check is in effect at the end.
fn waits_for_check(outcome: &Outcome, after: &Cluster, id: ResourceId, serving: &[NodeId]) -> bool {
    use Effect::{Migrated, Moved, Promoted, Restarted, Started};
    let begins = matches!(outcome.effect, Restarted | Moved | Migrated | Started | Promoted);
    let serves = |name: &String| after.node_named(name).is_some_and(|node| serving.contains(&node));
    begins && (!after.is_promotable(id) || outcome.to.iter().any(serves))
}
