// SPDX-License-Identifier: GPL-2.0-or-later
//! The parts of a plan that agents decide. The simulation runs none, so in it scores and node attributes never change.

use super::outcome::name_of;
use super::{Effect, Outcome, Plan};
use crate::agent_attributes::published;
use crate::replicas::{Fitness, replicas};
use crate::{edit, health};
use scheduler::{Cluster, Correction, ResourceId, Schedule};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Returns the outcomes that the change causes, each with a primitive of that name in `cluster`.
fn caused<'p>(
    outcomes: &'p [Outcome],
    cluster: &Cluster,
) -> impl Iterator<Item = (&'p Outcome, ResourceId)> + use<'p> {
    let ids = (0..cluster.resources.len()).rev().map(ResourceId::new);
    let by_name: BTreeMap<String, ResourceId> = ids.map(|id| (name_of(cluster, id), id)).collect();
    let caused =
        outcomes.iter().filter(|outcome| !outcome.in_baseline && outcome.effect != Effect::Untouched);
    caused.filter_map(move |outcome| Some((outcome, *by_name.get(&outcome.resource)?)))
}

/// Describes the resources that may be active unseen. A simulated probe always finds them stopped.
pub(super) fn of_probes(cluster: &Cluster) -> BTreeSet<String> {
    (0..cluster.resources.len())
        .filter_map(|index| health::unprobed(cluster, ResourceId::new(index)))
        .collect()
}

/// Returns the node attributes on which constraints depend.
fn tested_attributes(cib: &Element) -> BTreeSet<&str> {
    let parts = cib.descend(&["configuration", "constraints"]).into_iter().flat_map(Element::descendants);
    parts
        .flat_map(|part| ["attribute", "score-attribute", "node-attribute"].map(|name| part.attr(name)))
        .flatten()
        .collect()
}

/// The attributes that agents withdraw because the plan stops them.
pub(super) struct Withdrawn {
    /// The new CIB without them.
    pub cib: Element,
    /// Each as "ATTRIBUTE (set by RESOURCE)".
    names: BTreeSet<String>,
    /// Every such agent starts again in place.
    is_temporary: bool,
}

impl Withdrawn {
    /// `None` unless a constraint depends on one.
    pub fn of(plan: &Plan, before: &Cluster, new: &Element) -> Option<Withdrawn> {
        let tested = tested_attributes(new);
        let mut withdrawn = Withdrawn { cib: new.clone(), names: BTreeSet::new(), is_temporary: true };
        for (outcome, id) in caused(&plan.outcomes, before).filter(|(outcome, _)| outcome.effect.interrupts())
        {
            for node in &outcome.from {
                if let Some(attribute) =
                    published(before, id, before.node_named(node)).filter(|it| tested.contains(&*it.name))
                {
                    withdrawn.cib = edit::without_node_attribute(&withdrawn.cib, node, &attribute.name)?;
                    withdrawn.names.insert(format!("{} (set by {})", attribute.name, outcome.resource));
                    withdrawn.is_temporary &= outcome.effect == Effect::Restarted;
                }
            }
        }
        (!withdrawn.names.is_empty()).then_some(withdrawn)
    }

    /// Replaces "untouched" by the effects in `deprived`, the outcomes of [`Withdrawn::cib`].
    pub fn add_effects(self, plan: &mut Plan, deprived: Vec<Outcome>) {
        let untouched = plan.outcomes.iter().filter(|outcome| outcome.effect == Effect::Untouched);
        let untouched: BTreeSet<_> =
            untouched.flat_map(|it| it.from.iter().map(move |node| (&it.resource, node))).collect();
        let is_hit = |it: &&Outcome| {
            it.effect != Effect::Untouched
                && it.from.iter().any(|node| untouched.contains(&(&it.resource, node)))
        };
        let hit: BTreeSet<String> = deprived.iter().filter(is_hit).map(|it| it.resource.clone()).collect();
        let names = Vec::from_iter(self.names).join(", ");
        plan.outcomes.retain(|outcome| !hit.contains(&outcome.resource));
        for mut outcome in deprived.into_iter().filter(|outcome| hit.contains(&outcome.resource)) {
            if self.is_temporary && outcome.effect == Effect::Stopped {
                (outcome.effect, outcome.to) = (Effect::Restarted, outcome.from.clone());
            }
            plan.outcomes.push(Outcome { causes: vec![format!("the loss of {names}")], ..outcome });
        }
        plan.outcomes.sort_by_key(|outcome| outcome.effect == Effect::Untouched);
        plan.uncertain.extend(
            hit.iter()
                .map(|name| format!("whether and where {name} runs depends on the node attribute {names}")),
        );
    }
}

/// Adds the roles and attributes that agents have yet to decide, and the promotions that they have ruled out.
pub(super) fn add_agent_decisions(plan: &mut Plan, before: &Cluster, after: &Cluster) {
    let (tested, mut uncertain, mut has_unknown_agent) =
        (tested_attributes(&after.cib), BTreeSet::new(), false);
    for (outcome, id) in caused(&plan.outcomes, after).filter(|(outcome, _)| !outcome.is_device) {
        let name = &outcome.resource;
        if after.is_promotable(id) && !matches!(outcome.effect, Effect::Stopped | Effect::Reloaded) {
            uncertain.insert(format!(
                "the roles of {name} depend on the promotion scores that its agent will set"
            ));
        }
        match published(after, id, None) {
            Some(attribute) if tested.contains(&*attribute.name) && !outcome.to.is_empty() => {
                uncertain.insert(format!(
                    "constraints depend on the value that {name} will give the node attribute {}",
                    attribute.name
                ));
            }
            Some(_) => {}
            None => has_unknown_agent = true,
        }
    }
    if has_unknown_agent {
        let doubt = |name| {
            format!(
                "constraints depend on the transient node attribute {name}, which an agent in this plan may change"
            )
        };
        uncertain.extend(of_unknown_origin(after, &tested).into_iter().map(doubt));
    }
    plan.uncertain.extend(uncertain);
    for (outcome, id) in
        caused(&plan.outcomes, before).filter(|(outcome, _)| outcome.effect == Effect::Promoted)
    {
        for replica in replicas(before, before.top_of(id)) {
            let node = before.node(replica.node).name.to_string();
            if let Some(why) = replica
                .fitness
                .objection()
                .filter(|_| replica.fitness != Fitness::Unrated && outcome.to.contains(&node))
            {
                plan.unfit_actions
                    .push(format!("{} would be promoted on {node}, although {why}", outcome.resource));
            }
        }
    }
}

/// Returns the `tested` attributes that are transient, and that no well-known agent publishes.
fn of_unknown_origin<'c>(cluster: &'c Cluster, tested: &BTreeSet<&str>) -> BTreeSet<&'c str> {
    let states = cluster.cib.child("status").into_iter().flat_map(Element::elements);
    let pairs = states.filter_map(|state| state.child("transient_attributes")).flat_map(Element::descendants);
    let mut names: BTreeSet<&str> =
        pairs.filter_map(|pair| pair.attr("name")).filter(|name| tested.contains(name)).collect();
    for known in
        (0..cluster.resources.len()).filter_map(|index| published(cluster, ResourceId::new(index), None))
    {
        names.remove(&*known.name);
    }
    names
}

/// Describes the corrections that the scheduler has had to leave out.
pub(super) fn of_omissions(cluster: &Cluster, schedule: &Schedule) -> impl Iterator<Item = String> {
    let is_omitted =
        |it: &&Correction| matches!(it, Correction::OrderOmitted(_) | Correction::RestartOmitted { .. });
    schedule.corrections.iter().filter(is_omitted).map(|it| it.text(cluster, &schedule.actions))
}
