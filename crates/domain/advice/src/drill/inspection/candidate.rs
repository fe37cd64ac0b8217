// SPDX-License-Identifier: GPL-2.0-or-later
//! The primitives that a node may have to start, and what the resources before them would provide there.

use crate::drill::services;
use crate::health::primitives;
use crate::verdict::Bans;
use model::Role;
use model::known_agents::{self, Provides};
use model::status::base_name;
use scheduler::{Agent, Cluster, NodeId, ResourceId, Variant};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug)]
pub struct Candidate {
    pub name: String,
    pub agent: Agent,
    pub known: &'static known_agents::Agent,
    pub parameters: BTreeMap<String, String>,
    pub is_active: bool,
    pub is_cloned: bool,
    pub is_promotable: bool,
    pub follows: Follows,
}

/// The kinds of resources that would start on the node before a candidate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Follows {
    pub address: bool,
    /// A file system, or a link.
    pub path: bool,
    /// A resource that may provide anything, such as a volume group.
    pub other: bool,
}

impl Follows {
    fn add(&mut self, cluster: &Cluster, id: ResourceId) {
        match cluster.known_agent(id).provides {
            Provides::Address(_) => self.address = true,
            Provides::Mount(_) | Provides::Link(_) => self.path = true,
            Provides::Service => self.other = true,
        }
    }

    pub const fn has_storage(self) -> bool {
        self.path || self.other
    }
}

/// Lists the mount points and links of the cluster's resources, each with whether it is active on the node.
pub fn provided_paths(cluster: &Cluster, node: NodeId) -> BTreeMap<String, bool> {
    let mut paths = BTreeMap::new();
    for (id, resource) in (0..).map(ResourceId::new).zip(&cluster.resources) {
        let path = match cluster.known_agent(id).provides {
            Provides::Mount(name) | Provides::Link(name) => {
                cluster.parameters_on(id, Some(node)).get(name).map(ToString::to_string)
            }
            // The name of a mount unit is its path, escaped (systemd.unit(5)).
            _ => resource
                .agent
                .as_ref()
                .and_then(|agent| agent.name.strip_suffix(".mount"))
                .map(|name| format!("/{}", name.replace('-', "/").replace("\\x2d", "-"))),
        };
        if let Some(path) = path.as_deref().map(|path| path.trim_end_matches('/')).filter(|it| !it.is_empty())
        {
            *paths.entry(path.to_owned()).or_default() |= resource.state.active_on.contains(&node);
        }
    }
    paths
}

/// Lists the managed primitives that constraints allow on a node, one for all instances of a clone.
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
    let is_allowed = |&&root: &&ResourceId| {
        cluster.resource(root).variant != Variant::Bundle
            && !cluster.node(node).state.maintenance
            && bans.is_intended(root, node)
    };
    for &root in cluster.top.iter().filter(is_allowed) {
        let mut follows = Follows::default();
        let before = services::primaries(cluster, root).into_iter().filter(|id| !serving.contains(name(id)));
        before.for_each(|id| follows.add(cluster, id));
        for id in primitives(cluster, root).into_iter().filter(|&id| services::name(cluster, id).is_some()) {
            let resource = cluster.resource(id);
            let Some(agent) = resource.agent.clone().filter(|_| !all.contains_key(name(&id))) else {
                continue;
            };
            let parameters = cluster.parameters_on(id, Some(node));
            let candidate = Candidate {
                name: name(&id).to_owned(),
                agent,
                known: cluster.known_agent(id),
                parameters: parameters
                    .iter()
                    .map(|(name, value)| (name.to_string(), value.to_string()))
                    .collect(),
                is_active: active.contains(name(&id)),
                is_cloned: cluster.resource(root).variant == Variant::Clone,
                is_promotable: cluster.is_promotable(id),
                follows,
            };
            if !candidate.is_active {
                follows.add(cluster, id);
            }
            if resource.state.managed {
                all.insert(name(&id), candidate);
            }
        }
    }
    all.into_values().collect()
}
