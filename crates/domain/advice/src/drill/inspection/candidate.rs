// SPDX-License-Identifier: GPL-2.0-or-later
//! The primitives that a node may have to start, and what can be concluded while the resources below them run elsewhere.

use super::Purpose;
use crate::drill::{Finding, services};
use crate::health::primitives;
use crate::verdict::Bans;
use model::status::base_name;
use model::{Role, Score};
use scheduler::{Agent, Cluster, NodeId, ResourceId, Variant};
use std::collections::{BTreeMap, BTreeSet};

/// The agents that provide an address, and so no file or device.
const ADDRESSES: [&str; 5] = ["IPaddr", "IPaddr2", "IPv6addr", "IPsrcaddr", "address"];

#[derive(Clone, Debug)]
pub struct Candidate {
    pub name: String,
    pub agent: Agent,
    pub parameters: BTreeMap<String, String>,
    pub is_active: bool,
    pub is_cloned: bool,
    lacking: Lacking,
}

/// The resources that would start on the node before a candidate.
#[derive(Clone, Debug, Default)]
struct Lacking {
    mount_points: Vec<String>,
    /// A resource that may provide anything, such as a volume group or a mount unit.
    has_other: bool,
}

impl Lacking {
    fn add(&mut self, cluster: &Cluster, id: ResourceId, node: NodeId) {
        match cluster.resource(id).agent.as_ref().map_or("", |it| &it.name) {
            "Filesystem" => self
                .mount_points
                .extend(cluster.parameters_on(id, Some(node)).get("directory").map(ToString::to_string)),
            agent if ADDRESSES.contains(&agent) => {}
            _ => self.has_other = true,
        }
    }
}

/// Lists the primitives that constraints allow on a node, one for all instances of a clone.
pub fn candidates(cluster: &Cluster, node: NodeId) -> Vec<Candidate> {
    let (bans, mut all) = (Bans::of(cluster), BTreeMap::new());
    let name = |id: &ResourceId| base_name(&cluster.resource(*id).id);
    let running = || cluster.node(node).state.running.iter();
    let active: BTreeSet<&str> = running().map(name).collect();
    // DRBD's device can be opened only where it is promoted.
    let serving: BTreeSet<&str> = running()
        .filter(|&&id| !cluster.is_promotable(id) || cluster.resource(id).state.role == Role::Promoted)
        .map(name)
        .collect();
    for &root in cluster
        .top
        .iter()
        .filter(|&&root| cluster.resource(root).variant != Variant::Bundle && bans.is_intended(root, node))
    {
        let mut lacking = Lacking::default();
        primaries(cluster, root)
            .into_iter()
            .filter(|id| !serving.contains(name(id)))
            .for_each(|id| lacking.add(cluster, id, node));
        for id in primitives(cluster, root).into_iter().filter(|&id| services::name(cluster, id).is_some()) {
            let Some(agent) = cluster.resource(id).agent.clone().filter(|_| !all.contains_key(name(&id)))
            else {
                continue;
            };
            let candidate = Candidate {
                name: name(&id).to_owned(),
                agent,
                parameters: cluster
                    .parameters_on(id, Some(node))
                    .iter()
                    .map(|(name, value)| (name.to_string(), value.to_string()))
                    .collect(),
                is_active: active.contains(name(&id)),
                is_cloned: cluster.resource(root).variant == Variant::Clone,
                lacking: lacking.clone(),
            };
            if !candidate.is_active {
                lacking.add(cluster, id, node);
            }
            all.insert(name(&id), candidate);
        }
    }
    all.into_values().collect()
}

/// Returns the primitives of the resources that a top-level one is colocated with, directly or not.
fn primaries(cluster: &Cluster, root: ResourceId) -> Vec<ResourceId> {
    let (mut seen, mut open) = (BTreeSet::from([root]), vec![root]);
    while let Some(id) = open.pop() {
        let colocations = primitives(cluster, id)
            .into_iter()
            .chain([id])
            .flat_map(|it| cluster.colocations_as_dependent(it));
        let roots = colocations.filter(|it| it.score > Score::ZERO).map(|it| cluster.root_of(it.primary));
        open.extend(roots.filter(|&it| seen.insert(it)));
    }
    seen.into_iter().filter(|&id| id != root).flat_map(|id| primitives(cluster, id)).collect()
}

impl Candidate {
    /// Whether a parameter's value is a path that has to exist by now.
    pub fn needs_path(&self, parameter: &str, value: &str) -> bool {
        let is_below = |folder: &String| {
            value
                .strip_prefix(folder.trim_end_matches('/'))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let comes_later = self.lacking.mount_points.iter().any(is_below)
            || self.lacking.has_other && value.starts_with("/dev/");
        // `Filesystem_start` creates the mount point.
        let is_created = *self.agent.name == *"Filesystem" && parameter == "directory";
        // Two slashes begin a share of CIFS.
        let is_path =
            value.starts_with('/') && !value.starts_with("//") && !value.contains(char::is_whitespace);
        is_path && Purpose::of(parameter).is_some() && !comes_later && !is_created
    }

    /// Judges the lack of something that the resources before this one might provide.
    pub fn lacks(&self, reason: &str) -> Finding {
        if self.lacking.has_other || !self.lacking.mount_points.is_empty() {
            return Finding::unknown(format!(
                "{reason}, perhaps only because the resources before it do not run there"
            ));
        }
        Finding::not_ready(reason, "install or correct that on the node")
    }
}
