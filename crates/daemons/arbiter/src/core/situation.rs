// SPDX-License-Identifier: GPL-2.0-or-later
//! What the CIB tells the arbiter. None of it matters to safety: it only decides what is tried.

use model::status::base_name;
use model::witness::{OVERRIDE_ATTRIBUTE, Place, REPORT_ATTRIBUTE, Report};
use model::{Role, Score};
use scheduler::{Cluster, Node, NodeId, NodeKind, Resource};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Situation {
    /// The witness that is configured.
    pub wanted: Option<Place>,
    /// The node has joined a DC, so its CIB is current.
    pub is_online: bool,
    pub is_peer_online: bool,
    /// This node is to win a split.
    pub serves: bool,
    /// The ring in which an administrator lets this node go on alone.
    pub overruled_ring: Option<u64>,
    /// This node's report, as the CIB has it.
    pub report: Option<Report>,
}

impl Situation {
    pub fn of(cluster: &Cluster, local: u32) -> Situation {
        let members = cluster.nodes.iter().enumerate().filter(|(_, node)| node.kind == NodeKind::Cluster);
        let (own, others): (Vec<_>, Vec<_>) = members.partition(|(_, node)| node.id.parse() == Ok(local));
        let is_online = |(_, node): &&(usize, &Node)| {
            cluster.dc.is_some() && node.state.online && !node.state.unclean && !node.state.pending
        };
        let rank = |&(index, node): &(usize, &Node)| {
            (
                irreplaceable(cluster, NodeId::new(index)),
                weight(cluster, NodeId::new(index)),
                std::cmp::Reverse(node.id.parse::<u32>().ok()),
            )
        };
        let attribute = |name: &str| own.first()?.1.attributes.get(name);
        let peer = others.iter().find(is_online);
        Situation {
            wanted: Place::read(|name| cluster.options.values.get(name).map(|value| &**value)),
            is_online: own.iter().any(|node| is_online(&node)),
            is_peer_online: peer.is_some(),
            serves: own.first().map(rank) > peer.map(rank),
            overruled_ring: attribute(OVERRIDE_ATTRIBUTE).and_then(|ring| ring.parse().ok()),
            report: attribute(REPORT_ATTRIBUTE).and_then(|text| Report::parse(text)),
        }
    }

    pub fn are_both_online(&self) -> bool {
        self.is_online && self.is_peer_online
    }
}

/// Counts a node's promoted instances that their agents have ruled out on the other node. Those services would end with it.
fn irreplaceable(cluster: &Cluster, node: NodeId) -> usize {
    let promoted = cluster
        .resources
        .iter()
        .filter(|it| it.state.role == Role::Promoted && it.state.active_on.contains(&node));
    let is_ruled_out = |resource: &&Resource| {
        let attribute = format!("master-{}", base_name(&resource.id));
        let others = cluster.nodes.iter().filter(|other| other.name != cluster.node(node).name);
        let mut scores =
            others.filter_map(|other| other.attributes.get(&*attribute)?.parse::<Score>().ok()).peekable();
        scores.peek().is_some() && scores.all(|score| score < Score::ZERO)
    };
    promoted.filter(is_ruled_out).count()
}

/// Ranks what a node's loss would interrupt: by priority, by promoted instances, and then by the number of resources.
fn weight(cluster: &Cluster, node: NodeId) -> (i64, usize, usize) {
    let active = cluster
        .resources
        .iter()
        .filter(|it| it.children.is_empty() && !it.state.fence_device && it.state.active_on.contains(&node));
    active.fold((0, 0, 0), |(priority, promoted, count), resource| {
        (
            priority + i64::from(resource.state.priority),
            promoted + usize::from(resource.state.role == Role::Promoted),
            count + 1,
        )
    })
}
