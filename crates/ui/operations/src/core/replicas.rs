// SPDX-License-Identifier: GPL-2.0-or-later
//! The instances of promotable clones, as their agents judge them (rules O4 and O5).

use super::agents::{self, Scoring};
use super::snapshot::{Snapshot, primitive_name};
use model::Role;
use model::lenient::{parse_interval, parse_score};
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// Limit on the time for which a monitor is awaited.
const MONITOR_INTERVAL_MAX: Duration = Duration::from_secs(300);

/// An active instance.
pub(crate) struct Replica {
    /// The node to name in a constraint on the promoted role. For a bundle that is the container: like Pacemaker's, the
    /// scheduler ignores such a constraint if it names the host.
    pub node: String,
    pub host: String,
    pub is_promoted: bool,
    /// The sum of its primitives' promotion scores; `None` if none has one.
    pub score: Option<i32>,
    /// Whether it is promoted or follows one that is; `None` if its agent has not said.
    pub is_fit: Option<bool>,
    pub scoring: Scoring,
    pub lock_file: Option<String>,
    /// The names of the scores' attributes.
    score_names: Vec<String>,
}

impl Replica {
    pub fn is_vetoed(&self) -> bool {
        !self.is_promoted && self.score.is_some_and(|score| score < 0)
    }
}

/// Returns the promotable primitives at or below a resource. Recursion is bounded by the nesting of resources.
fn promotables(cluster: &Cluster, id: ResourceId) -> Vec<ResourceId> {
    match cluster.resource(id) {
        primitive if primitive.agent.is_some() => Vec::from_iter(cluster.is_promotable(id).then_some(id)),
        parent => parent.children.iter().flat_map(|&child| promotables(cluster, child)).collect(),
    }
}

/// Returns a top-level resource's replicas; none unless it is promotable.
pub(crate) fn of(snapshot: &Snapshot, root: &str) -> Vec<Replica> {
    let cluster = &snapshot.cluster;
    let all = cluster.resource_named(root).map(|id| promotables(cluster, id)).unwrap_or_default();
    let active_on = |id: &ResourceId| &cluster.resource(*id).state.active_on;
    let nodes: BTreeSet<NodeId> = all.iter().flat_map(active_on).copied().collect();
    let replica = |node: NodeId| {
        let parts = || all.iter().copied().filter(|id| active_on(id).contains(&node));
        let host = snapshot.host_of(node)?;
        let score_names: Vec<String> =
            parts().map(|id| format!("master-{}", primitive_name(cluster.resource(id)))).collect();
        // A bundle's agents may keep their attributes with the host (`container-attribute-target`).
        let holders = [node, cluster.node_named(&host)?];
        let value = |name: &String| holders.iter().find_map(|&it| cluster.node(it).attributes.get(&**name));
        let scores = score_names.iter().filter_map(|name| Some(parse_score(value(name)?)?.value()));
        let score = scores.reduce(i32::saturating_add);
        let is_promoted = parts().any(|id| cluster.resource(id).state.role == Role::Promoted);
        let replicates = parts().find_map(|id| agents::replicates(cluster, id, node));
        let mut scorings = parts().map(|id| agents::scoring(cluster, id));
        Some(Replica {
            node: cluster.node(node).name.to_string(),
            host,
            is_promoted,
            score,
            is_fit: is_promoted.then_some(true).or(replicates).or(score.map(|score| score >= 0)),
            scoring: scorings.find(|it| *it != Scoring::Unknown).unwrap_or(Scoring::Unknown),
            lock_file: parts().find_map(|id| agents::lock_file(cluster, id, node)),
            score_names,
        })
    };
    nodes.into_iter().filter_map(replica).collect()
}

/// Names the replicas that their agents have found unfit.
pub(crate) fn unfit(snapshot: &Snapshot, roots: &BTreeSet<String>) -> Vec<String> {
    let named = roots.iter().flat_map(|root| {
        let unfit = of(snapshot, root).into_iter().filter(|it| it.is_fit == Some(false));
        unfit.map(move |it| format!("{root} on {}", it.host))
    });
    named.collect()
}

/// Names the replicas that are not known to be fit, of the resources that have more of them than `before`. They are
/// counted, since an agent may make only some of its standbys eligible, and others after a switchover.
pub(crate) fn lagging(before: &Snapshot, now: &Snapshot, roots: &BTreeSet<String>) -> Vec<String> {
    let doubtful = |snapshot, root: &String| -> Vec<String> {
        let doubtful = of(snapshot, root).into_iter().filter(|it| it.is_fit != Some(true));
        doubtful.map(|it| format!("{root} on {}", it.host)).collect()
    };
    let lists = roots.iter().map(|root| (doubtful(before, root), doubtful(now, root)));
    lists.filter(|(before, now)| now.len() > before.len()).flat_map(|(_, now)| now).collect()
}

/// Returns the time within which monitors judge all replicas again. Until then a score may date from before a restart:
/// those of pgsqlms are permanent, and only the primary's monitor changes them.
pub(crate) fn monitor_interval(snapshot: &Snapshot, roots: &BTreeSet<String>) -> Duration {
    let cluster = &snapshot.cluster;
    let all =
        roots.iter().filter_map(|root| cluster.resource_named(root)).flat_map(|id| promotables(cluster, id));
    let shortest_ms = |id: ResourceId, is_promoted: bool| {
        let monitors = cluster.resource(id).operations.iter().filter(|op| {
            let role = op.attr("role").and_then(|role| role.parse().ok());
            op.attr("name") == Some("monitor") && (role == Some(Role::Promoted)) == is_promoted
        });
        monitors
            .filter_map(|op| Some(parse_interval(op.attr("interval")?)?.as_ms()))
            .filter(|&ms| ms > 0)
            .min()
    };
    let longest_ms = all.filter_map(|id| shortest_ms(id, true).max(shortest_ms(id, false))).max();
    Duration::from_millis(longest_ms.unwrap_or(0)).min(MONITOR_INTERVAL_MAX)
}

/// Returns the CIB of `after` with the scores that the agents are expected to set: an instance that was promoted since
/// `before` exchanges them with one that was demoted.
pub(crate) fn rescored(before: &Snapshot, after: &Snapshot) -> Element {
    let mut cib = after.cluster.cib.clone();
    for root in before.roots() {
        let replicas = of(before, &root);
        let promoted = if replicas.is_empty() { BTreeSet::new() } else { after.hosts(&root, true) };
        let changed = |was: bool| {
            let promoted = &promoted;
            replicas.iter().filter(move |it| it.is_promoted == was && promoted.contains(&it.host) != was)
        };
        for (old, new) in changed(true).zip(changed(false)) {
            if old.scoring != Scoring::Unknown && old.score > new.score {
                copy_scores(&before.cluster, old, new, &mut cib);
                copy_scores(&before.cluster, new, old, &mut cib);
            }
        }
    }
    cib
}

fn copy_scores(cluster: &Cluster, from: &Replica, to: &Replica, cib: &mut Element) {
    // Recursion is bounded by the names that it follows.
    fn set(parent: &mut Element, node: &str, name: &str, value: &str) {
        for child in parent.elements_mut() {
            match child.name() {
                "nvpair" if child.attr("name") == Some(name) => child.set_attr("value", value),
                "node" | "node_state" if child.attr("uname") == Some(node) => set(child, node, name, value),
                "configuration" | "nodes" | "status" | "transient_attributes" | "instance_attributes" => {
                    set(child, node, name, value);
                }
                _ => {}
            }
        }
    }
    for (source, target) in [(&from.node, &to.node), (&from.host, &to.host)] {
        for (source_name, name) in from.score_names.iter().zip(&to.score_names) {
            let node = cluster.node_named(source).map(|node| cluster.node(node));
            if let Some(value) = node.and_then(|node| node.attributes.get(&**source_name)) {
                set(cib, target, name, value);
            }
        }
    }
}
