// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulates many crashes at once. A plan costs as much for one as for hundreds, and most crashes only restart their own resources.
//!
//! Each batch has one crash from every set of resources that constraints connect. A crash after which anything moves may have
//! changed, or depended on, the fate of another one, so it gets no result here.

use super::{Drill, Fault, Prediction, Readiness, inject, recovery};
use crate::plan::Execute;
use scheduler::{Cluster, NodeId, ResourceId, Variant};
use std::collections::{BTreeMap, BTreeSet};

/// Limits the plans, and so the size of a connected set whose crashes are all covered.
const BATCHES_MAX: usize = 32;

/// The sets of IDs that constraints connect, each named by one of them.
#[derive(Default)]
struct Sets<'c>(BTreeMap<&'c str, &'c str>);

impl<'c> Sets<'c> {
    fn of(cluster: &'c Cluster) -> Sets<'c> {
        let mut sets = Sets::default();
        let section =
            |name| cluster.cib.descend(&["configuration", name]).into_iter().flat_map(|it| it.elements());
        let mut constrained = BTreeSet::new();
        for constraint in
            section("constraints").filter(|it| ["rsc_order", "rsc_colocation"].contains(&it.name()))
        {
            let members =
                constraint.descendants().filter(|it| it.name() == "resource_ref").filter_map(|it| it.id());
            let ids = Vec::from_iter(
                ["rsc", "with-rsc", "first", "then"]
                    .into_iter()
                    .filter_map(|it| constraint.attr(it))
                    .chain(members),
            );
            ids.windows(2).for_each(|pair| sets.join(pair[0], pair[1]));
            constrained.extend(ids);
        }
        for (id, tag) in
            section("tags").filter_map(|tag| Some((tag.id().filter(|id| constrained.contains(id))?, tag)))
        {
            tag.elements().filter_map(|it| it.id()).for_each(|member| sets.join(member, id));
        }
        for (root, top) in section("resources").filter_map(|it| Some((it.id()?, it))) {
            for part in
                top.descendants().chain([top]).filter(|it| ["primitive", "group"].contains(&it.name()))
            {
                let template = part.attr("template").filter(|it| constrained.contains(it));
                part.id().into_iter().chain(template).for_each(|id| sets.join(id, root));
            }
        }
        sets
    }

    fn name<'a>(&self, id: &'a str) -> &'a str
    where
        'c: 'a,
    {
        std::iter::successors(Some(id), |id| self.0.get(id).copied()).last().unwrap_or(id)
    }

    fn join(&mut self, first: &'c str, second: &'c str) {
        let (first, second) = (self.name(first), self.name(second));
        if first != second {
            self.0.insert(first.max(second), first.min(second));
        }
    }
}

impl Drill<'_> {
    /// Predicts those crashes among some faults that can share a simulation, by their indexes.
    pub fn predict_together(
        &self,
        faults: &[Fault],
        execute: &mut Execute<'_>,
    ) -> BTreeMap<usize, Prediction> {
        let (cluster, sets) = (self.cluster, Sets::of(self.cluster));
        let set_of = |id: ResourceId| sets.name(&cluster.resource(cluster.root_of(id)).id);
        // Agents decide on promotions, and a guest takes the resources on it along.
        let is_special =
            |&id: &ResourceId| cluster.is_promotable(id) || cluster.resource(id).variant == Variant::Bundle;
        let guests = (0..cluster.nodes.len()).filter_map(|node| cluster.launcher_of(NodeId::new(node)));
        let special = BTreeSet::from_iter(
            (0..cluster.resources.len()).map(ResourceId::new).filter(is_special).chain(guests).map(set_of),
        );
        let mut by_set: BTreeMap<&str, Vec<(usize, ResourceId, NodeId)>> = BTreeMap::new();
        for (index, fault) in faults.iter().enumerate() {
            if let &Fault::Crash { resource, node } = fault
                && !special.contains(set_of(resource))
            {
                by_set.entry(set_of(resource)).or_default().push((index, resource, node));
            }
        }
        let mut done = BTreeMap::new();
        for batch in 0..by_set.values().map(Vec::len).max().unwrap_or(0).min(BATCHES_MAX) {
            let (mut cib, mut crashes) = (cluster.cib.clone(), Vec::new());
            for (&set, &(index, id, node)) in
                by_set.iter().filter_map(|(set, all)| Some((set, all.get(batch)?)))
            {
                match inject::crash(&mut cib, cluster, id, node) {
                    Ok(interval_ms) => crashes.push((set, index, interval_ms)),
                    Err(finding) => drop(done.insert(
                        index,
                        self.finished(Prediction { findings: vec![finding], ..Prediction::default() }),
                    )),
                }
            }
            let (all, spans) = recovery::from_state(self, cib, execute);
            // Such a finding cannot be traced to its crash, unless it holds for all.
            let is_untraceable =
                all.findings.iter().any(|it| it.subject.is_none() && it.readiness != Readiness::Ready);
            if all.fencing.is_some() || is_untraceable && self.evidence.inspections.is_ok() {
                continue;
            }
            for (set, index, interval_ms) in crashes {
                let is_own = |id: &str| sets.name(id) == set;
                let services = Vec::from_iter(all.services.iter().filter(|it| is_own(&it.root)).cloned());
                let name = faults[index].name(cluster);
                if services.iter().all(|it| it.to == it.from) && services.iter().any(|it| it.name == name) {
                    let findings = all
                        .findings
                        .iter()
                        .filter(|it| it.subject.as_deref().is_none_or(is_own))
                        .cloned()
                        .collect();
                    let estimate = Some(spans.estimate(Some(interval_ms), is_own));
                    done.insert(
                        index,
                        self.finished(Prediction { services, findings, estimate, ..Prediction::default() }),
                    );
                }
            }
        }
        done
    }
}
