// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds to a node's or resource's summary what `crm_mon`'s elements do not show: wrong counts and roles, exit reasons,
//! and which nodes are containers or parked.

use crate::summary::{Summary, Tone};
use advice::failure;
use advice::health::{self, Health, ProblemKind};
use scheduler::Cluster;
use serde_json::{Value, json};

pub struct Findings<'a> {
    cluster: &'a Cluster,
    pub health: Health,
}

impl<'a> Findings<'a> {
    pub fn of(cluster: &'a Cluster) -> Findings<'a> {
        Findings { cluster, health: health::health(cluster, &[]) }
    }

    /// Adds members to a node's element, and returns its corrected summary.
    pub fn node(&self, name: &str, piece: &mut Value, summary: Summary) -> Summary {
        let Some(node) = self.cluster.node_named(name).map(|id| self.cluster.node(id)) else {
            return summary;
        };
        if let Some(bundle) = health::bundle_of(self.cluster, node) {
            piece["bundle"] = (*self.cluster.resource(bundle).id).into();
        }
        let Some(series) = &node.state.parked else { return summary };
        piece["parked"] = series.reason().into();
        if node.state.online && !node.state.unclean { (Tone::Warn, "parked".to_owned()) } else { summary }
    }

    /// Adds members to a top-level resource's element, and returns its corrected summary.
    pub fn resource(&self, name: &str, piece: &mut Value, (tone, words): Summary) -> Summary {
        let Some(id) = self.cluster.resource_named(name) else { return (tone, words) };
        if let Some(missing) = failure::missing_agent(self.cluster, id) {
            piece["missing_agent"] = true.into();
            piece["failure"] = missing.to_string().into();
        } else if let Some(failed) = failure::failures(self.cluster, id).first() {
            piece["failure"] = failure::describe(failed).into();
        }
        let unfit = advice::replicas::replicas(self.cluster, id)
            .into_iter()
            .filter(|it| !it.is_promoted && it.fitness.objection().is_some());
        let unfit: Vec<&str> = unfit.map(|replica| &*self.cluster.node(replica.node).name).collect();
        if !unfit.is_empty() {
            piece["unpromotable"] = unfit.into();
        }
        let instances = health::instances(self.cluster, id, &[]);
        if let Some(health::Instances { active, wanted, promoted, promoted_wanted, .. }) = instances {
            piece["instances"] = json!({"active": active, "wanted": wanted, "promoted": promoted, "promoted_wanted": promoted_wanted});
        }
        // The summary of a resource that has failed or is busy names the member, which says more.
        let Some(problem) = self.health.of_resource(name).filter(|_| !matches!(tone, Tone::Bad | Tone::Busy))
        else {
            return (tone, words);
        };
        match (problem.kind, instances.and_then(|instances| instances.mismatch())) {
            (ProblemKind::NoPromotedInstance, _) => (Tone::Bad, format!("no promoted instance, {words}")),
            (ProblemKind::WrongCount, Some(mismatch)) => (Tone::Warn, format!("{mismatch}, {words}")),
            (ProblemKind::InTransition, _) => (Tone::Busy, problem.to_string()),
            _ => (Tone::Bad, problem.to_string()),
        }
    }
}
