// SPDX-License-Identifier: GPL-2.0-or-later
//! The faults that a cluster can be drilled for.

use super::Evidence;
use model::Role;
use model::status::base_name;
use scheduler::{Cluster, NodeId, NodeKind, ResourceId};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// These nodes lose power at once.
    Nodes {
        nodes: Vec<NodeId>,
        site: Option<String>,
    },
    /// A primitive ends by itself, once.
    Crash {
        resource: ResourceId,
        node: NodeId,
    },
    FenceDevice(String),
    /// A link of Corosync fails between all nodes.
    Link(u8),
    QuorumDevice,
}

/// Returns the machines that are up. A guest fails as the resource that runs it.
fn machines(cluster: &Cluster) -> Vec<NodeId> {
    let all = (0..cluster.nodes.len()).map(NodeId::new);
    all.filter(|&id| cluster.node(id).state.online && cluster.node(id).kind != NodeKind::Guest).collect()
}

impl Fault {
    /// The kinds of single faults.
    pub const KINDS: [&str; 5] = ["node", "resource", "fence-device", "link", "quorum-device"];

    /// Lists the single faults. One instance of each role stands for a clone's.
    pub fn singles(cluster: &Cluster, evidence: &Evidence) -> Vec<Fault> {
        let mut faults = Vec::from_iter(
            machines(cluster).into_iter().map(|node| Fault::Nodes { nodes: vec![node], site: None }),
        );
        let (mut seen, mut devices) = (BTreeSet::new(), BTreeSet::new());
        let connections: BTreeSet<ResourceId> =
            cluster.nodes.iter().filter_map(|node| node.connection).collect();
        for (id, resource) in (0..).map(ResourceId::new).zip(&cluster.resources) {
            let (name, state) = (base_name(&resource.id), &resource.state);
            if resource.agent.is_none() || state.removed || connections.contains(&id) {
                continue;
            }
            if state.fence_device {
                devices.insert(name.to_owned());
            } else if let Some(&node) = state.active_on.first()
                && seen.insert((name, state.role == Role::Promoted))
            {
                faults.push(Fault::Crash { resource: id, node });
            }
        }
        faults.extend(devices.into_iter().map(Fault::FenceDevice));
        if let Ok(ring) = &evidence.ring {
            faults.extend(ring.links.iter().copied().map(Fault::Link));
            faults.extend(ring.votes.device.map(|_| Fault::QuorumDevice));
        }
        faults
    }

    pub fn pairs(cluster: &Cluster) -> Vec<Fault> {
        let all = machines(cluster);
        let pairs = all
            .iter()
            .flat_map(|&first| all.iter().filter(move |&&it| it > first).map(move |&it| vec![first, it]));
        pairs.map(|nodes| Fault::Nodes { nodes, site: None }).collect()
    }

    /// Lists the losses of all nodes that share a value of a node attribute.
    pub fn sites(cluster: &Cluster, attribute: &str) -> Vec<Fault> {
        let mut sites: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for node in machines(cluster) {
            if let Some(site) = cluster.node(node).attributes.get(attribute) {
                sites.entry(site).or_default().push(node);
            }
        }
        sites.into_iter().map(|(site, nodes)| Fault::Nodes { nodes, site: Some(site.to_owned()) }).collect()
    }

    pub fn kind(&self) -> &'static str {
        match self {
            Fault::Nodes { site: Some(_), .. } => "site",
            Fault::Nodes { nodes, .. } if nodes.len() > 1 => "pair",
            Fault::Nodes { .. } => "node",
            Fault::Crash { .. } => "resource",
            Fault::FenceDevice(_) => "fence-device",
            Fault::Link(_) => "link",
            Fault::QuorumDevice => "quorum-device",
        }
    }

    /// Returns the name of what fails; empty for the quorum device.
    pub fn name(&self, cluster: &Cluster) -> String {
        match self {
            Fault::Nodes { site: Some(name), .. } | Fault::FenceDevice(name) => name.clone(),
            Fault::Nodes { nodes, .. } => {
                Vec::from_iter(nodes.iter().map(|&it| &*cluster.node(it).name)).join("+")
            }
            Fault::Crash { resource, .. } => base_name(&cluster.resource(*resource).id).to_owned(),
            Fault::Link(number) => number.to_string(),
            Fault::QuorumDevice => String::new(),
        }
    }

    /// Returns the names that select it: its own, and those of a crashed primitive's groups, clone or bundle.
    pub fn names(&self, cluster: &Cluster) -> Vec<String> {
        let first =
            if let Fault::Crash { resource, .. } = self { cluster.resource(*resource).parent } else { None };
        let parents = std::iter::successors(first, |&id| cluster.resource(id).parent);
        parents.map(|id| base_name(&cluster.resource(id).id).to_owned()).chain([self.name(cluster)]).collect()
    }

    /// Returns the node of a crash.
    pub fn place<'c>(&self, cluster: &'c Cluster) -> Option<&'c str> {
        let Fault::Crash { node, .. } = self else { return None };
        Some(&cluster.node(*node).name)
    }
}
