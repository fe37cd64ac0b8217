// SPDX-License-Identifier: GPL-2.0-or-later
//! The resources that an operation may interrupt beyond its plan. The simulation runs no agent, so it misses the scores and
//! node attributes that come and go with their instances.

use super::hold::Hold;
use super::snapshot::{Place, Snapshot};
use super::stage::{Stage, is_caused};
use advice::plan::{Outcome, Plan};
use model::Score;
use std::collections::BTreeSet;
use xml::Element;

/// Returns the top-level resources with a location rule on a transient node attribute.
fn ruled_by_agents(snapshot: &Snapshot) -> BTreeSet<&str> {
    let cib = &snapshot.cluster.cib;
    let states = cib.child("status").into_iter().flat_map(Element::elements);
    let pairs = states.filter_map(|state| state.child("transient_attributes")).flat_map(Element::descendants);
    let transient: BTreeSet<&str> = pairs.filter_map(|pair| pair.attr("name")).collect();
    let tests_one = |part: &Element| {
        ["attribute", "score-attribute"]
            .iter()
            .filter_map(|it| part.attr(it))
            .any(|it| transient.contains(it))
    };
    let constraints = cib.descend(&["configuration", "constraints"]).into_iter().flat_map(Element::elements);
    constraints
        .filter(|it| it.descendants().any(tests_one))
        .filter_map(|it| snapshot.root_named(it.attr("rsc")?))
        .collect()
}

/// Returns the top-level resources that the operation acts on in these outcomes, and that have a promoted instance.
fn promoted_roots<'s, 'p>(
    snapshot: &'s Snapshot,
    outcomes: impl Iterator<Item = &'p Outcome>,
) -> impl Iterator<Item = &'s str> {
    // A set, since each member of a group has an outcome, and `hosts` visits all members.
    let roots: BTreeSet<&str> =
        outcomes.filter(|it| is_caused(it)).filter_map(|it| snapshot.root_named(&it.resource)).collect();
    roots.into_iter().filter(|root| !snapshot.hosts(root, true).is_empty())
}

/// Returns the primitives that the plan leaves running, but that such a value can move or stop: by a rule or a score, for lack of
/// stickiness, or because they depend on one of these.
pub(crate) fn beyond(plan: &Plan, snapshot: &Snapshot) -> BTreeSet<String> {
    // The agent of an instance that stops withdraws its promotion score, which causes a new plan too.
    if plan.uncertain.is_empty() && promoted_roots(snapshot, plan.outcomes.iter()).next().is_none() {
        return BTreeSet::new();
    }
    let (cluster, ruled) = (&snapshot.cluster, ruled_by_agents(snapshot));
    let unsticky = snapshot.places(cluster.top.iter().copied(), |it| it.state.stickiness <= Score::ZERO);
    // The instances of a clone stay where they are, but its promoted role may not.
    let can_move = |it: &&Place| it.is_promoted || it.unit == it.primitive;
    let movable = unsticky.iter().filter(can_move).map(|it| (&*it.root, it.is_promoted));
    // An instance that starts may rate itself above the promoted one.
    let started = plan.outcomes.iter().filter(|it| !it.to.is_empty());
    let contested = promoted_roots(snapshot, started).map(|root| (root, true));
    let loose: BTreeSet<(&str, bool)> =
        movable.chain(contested).chain(ruled.into_iter().map(|root| (root, false))).collect();
    if loose.is_empty() {
        return BTreeSet::new();
    }
    let bans = loose.into_iter().map(|(root, is_promoted)| Hold::ban(root, None, is_promoted)).collect();
    let hit = Stage::new(snapshot, bans, String::new()).interrupted();
    let mut lost = snapshot.active();
    lost.retain(|it| hit.contains(&(it.primitive.clone(), it.node.clone())));
    let named: BTreeSet<&String> =
        plan.outcomes.iter().filter(|it| is_caused(it) && it.interrupts()).map(|it| &it.resource).collect();
    lost.into_iter()
        .filter(|it| !it.is_fence_device && !named.contains(&it.primitive))
        .map(|it| it.primitive)
        .collect()
}
