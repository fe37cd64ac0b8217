// SPDX-License-Identifier: GPL-2.0-or-later
//! The locations of the services: the lines of `systole status`, and the report of `systole node list`.

use advice::health::{bundle_of, is_disabled, primitives};
use model::Role;
use model::status::base_name;
use output::{Entry, Message, printable};
use scheduler::{Cluster, Node, NodeId, ResourceId, Variant};
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};

/// The state of a resource on one node, in rising precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Presence {
    Running,
    Promoted,
    Changing,
    Failed,
    /// The node is lost, or has yet to probe it.
    Unknown,
}

impl Presence {
    const fn as_str(self) -> &'static str {
        match self {
            Presence::Running => "running",
            Presence::Promoted => "promoted",
            Presence::Changing => "in transition",
            Presence::Failed => "failed",
            Presence::Unknown => "unknown",
        }
    }
}

/// A resource and its nodes. It is displayed as one line.
#[derive(Clone, Debug)]
pub(crate) struct Located {
    pub id: String,
    nodes: BTreeMap<String, Presence>,
    /// The word for a resource without nodes.
    absence: &'static str,
    /// The members of a group, and the resources in a clone.
    pub parts: Vec<Located>,
}

/// Returns a node or, for a bundle's container, its host.
fn host(cluster: &Cluster, node: NodeId) -> &Node {
    let container = cluster.launcher_of(node).filter(|&launcher| cluster.is_of_bundle(launcher));
    cluster.node(container.and_then(|container| cluster.node_of(container)).unwrap_or(node))
}

impl Located {
    fn new(cluster: &Cluster, id: &str, parts: &[ResourceId]) -> Located {
        let mut nodes = BTreeMap::new();
        let mut note = |node: NodeId, presence: Presence| {
            let known = nodes.entry(host(cluster, node).name.to_string()).or_insert(presence);
            *known = presence.max(*known);
        };
        for &part in parts {
            let state = &cluster.resource(part).state;
            let presence = match state.pending_action.as_deref() {
                _ if state.failed => Presence::Failed,
                Some(task) if task != "monitor" => Presence::Changing,
                _ if state.role == Role::Promoted => Presence::Promoted,
                _ => Presence::Running,
            };
            for &node in &state.active_on {
                note(node, if cluster.node(node).state.unclean { Presence::Unknown } else { presence });
            }
            cluster.unprobed_on(part).for_each(|node| note(node, Presence::Unknown));
        }
        // Another partition, or a node that nobody has seen, may run it.
        let absence = match () {
            () if !cluster.quorate
                || cluster.nodes.iter().any(|node| node.state.unclean && node.state.unseen) =>
            {
                "unknown"
            }
            () if parts.iter().all(|&part| is_disabled(cluster, part)) => "disabled",
            () => "stopped",
        };
        Located { id: id.to_owned(), nodes, absence, parts: Vec::new() }
    }

    /// Returns the top-level resources, without the fence devices.
    pub fn all(cluster: &Cluster) -> Vec<Located> {
        let locate = |&id: &ResourceId| {
            let (resource, parts) = (cluster.resource(id), primitives(cluster, id));
            if resource.state.removed || parts.iter().any(|&part| cluster.resource(part).state.fence_device) {
                return None;
            }
            let mut by_name: Vec<(&str, Vec<ResourceId>)> = Vec::new();
            for &part in parts.iter().filter(|_| matches!(resource.variant, Variant::Group | Variant::Clone))
            {
                let name = base_name(&cluster.resource(part).id);
                match by_name
                    .iter_mut()
                    .filter(|_| resource.variant == Variant::Clone)
                    .find(|(it, _)| *it == name)
                {
                    Some((_, instances)) => instances.push(part),
                    None => by_name.push((name, vec![part])),
                }
            }
            let members =
                by_name.iter().map(|(name, instances)| Located::new(cluster, name, instances)).collect();
            Some(Located { parts: members, ..Located::new(cluster, &resource.id, &parts) })
        };
        cluster.top.iter().filter_map(locate).collect()
    }

    pub fn is_named(&self, name: &str) -> bool {
        self.id == name || self.parts.iter().any(|part| part.id == name)
    }

    pub fn is_on(&self, node: &str) -> bool {
        self.nodes.contains_key(node)
    }

    pub fn entry(&self) -> Entry {
        let nodes = self
            .nodes
            .iter()
            .map(|(name, it)| Entry::new("node").attr("name", name).attr("state", it.as_str()));
        let state = if self.nodes.is_empty() { self.absence } else { "active" };
        Entry::new("service").attr("id", &self.id).attr("state", state).items(nodes)
    }
}

impl fmt::Display for Located {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |(node, presence): (&String, &Presence)| match presence {
            Presence::Running => node.clone(),
            other => format!("{node} ({})", other.as_str()),
        };
        match self.nodes.is_empty() {
            true => write!(f, "{}: {}", self.id, self.absence),
            false => write!(f, "{}: {}", self.id, Vec::from_iter(self.nodes.iter().map(word)).join(", ")),
        }
    }
}

/// The report of `systole node list`: each node with its state and its services.
pub struct Nodes(Vec<(String, String, Vec<String>)>);

pub(crate) fn node_state(cluster: &Cluster, node: &Node) -> String {
    let state = &node.state;
    let first = match () {
        () if state.unclean && cluster.quorate => "unclean",
        () if state.pending => "joining",
        () if state.shutdown && state.online => "shutting down",
        () if state.online => "online",
        () if cluster.quorate => "offline",
        () => "unknown",
    };
    let marks =
        [(state.standby, "standby"), (state.maintenance, "maintenance"), (state.parked.is_some(), "parked")];
    let marks = marks.into_iter().filter_map(|(is_set, word)| is_set.then_some(word));
    Vec::from_iter([first].into_iter().chain(marks)).join(", ")
}

impl Nodes {
    pub fn of(cluster: &Cluster) -> Nodes {
        let services = Located::all(cluster);
        let row = |node: &Node| {
            let here = services.iter().filter(|it| it.is_on(&node.name)).map(|it| it.id.clone());
            (node.name.to_string(), node_state(cluster, node), here.collect())
        };
        Nodes(cluster.nodes.iter().filter(|node| bundle_of(cluster, node).is_none()).map(row).collect())
    }
}

impl Message for Nodes {
    fn text(&self, _quiet: bool) -> String {
        const SHOWN: usize = 6;
        let name_width = self.0.iter().map(|(name, ..)| name.len()).fold("NODE".len(), usize::max);
        let state_width = self.0.iter().map(|(_, state, _)| state.len()).fold("STATE".len(), usize::max);
        let mut text = format!("{:name_width$}  {:state_width$}  SERVICES\n", "NODE", "STATE");
        for (name, state, services) in &self.0 {
            let mut line = format!("{name:name_width$}  {state:state_width$}  ");
            line += &services[..services.len().min(SHOWN)].join(", ");
            line.extend(services.len().checked_sub(SHOWN + 1).map(|more| format!(" and {} more", more + 1)));
            let _ = writeln!(text, "{}", printable(line.trim_end()));
        }
        text
    }

    fn entries(&self) -> Vec<Entry> {
        let entry = |(name, state, services): &(String, String, Vec<String>)| {
            let services = services.iter().map(|id| Entry::new("service").text(id));
            Entry::new("node").attr("name", name).attr("state", state).items(services)
        };
        self.0.iter().map(entry).collect()
    }
}
