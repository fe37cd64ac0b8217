// SPDX-License-Identifier: GPL-2.0-or-later
//! Quorum and links after a fault, by the rules of votequorum(5).

use super::Finding;
use super::inspection::Inspections;
use crate::risks::witness;
use model::NodeName;
use scheduler::{Cluster, Node, NodeId, NodeKind};
use std::collections::BTreeMap;
use xml::Element;

/// The state of the cluster layer.
#[derive(Clone, Debug, Default)]
pub struct Ring {
    pub votes: Votes,
    /// The numbers of the configured links.
    pub links: Vec<u8>,
    /// The time until a lost node has left the membership.
    pub detection_ms: u64,
}

#[derive(Clone, Debug, Default)]
pub struct Votes {
    /// By node ID. A node that is not listed has one vote.
    pub of_nodes: BTreeMap<String, u32>,
    /// The votes that a quorum device casts now; `None` unless one is configured.
    pub device: Option<u32>,
    /// The members for which that device casts no vote.
    pub without_device: Vec<NodeName>,
    /// Includes those of the device.
    pub present: u32,
    pub needed: u32,
    pub has_tie_breaker: bool,
}

impl Votes {
    /// Returns the votes of a plain majority of the configured nodes.
    pub fn majority(cluster: &Cluster) -> Votes {
        let voters = || cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster);
        let present = voters().map(|node| u32::from(node.state.online)).sum();
        Votes { present, needed: voters().map(|_| 1).sum::<u32>() / 2 + 1, ..Votes::default() }
    }

    /// `None` if quorum is kept without these nodes.
    pub(crate) fn without_nodes(&self, cluster: &Cluster, lost: &[NodeId]) -> Option<Finding> {
        if let Some((survivor, remedy)) =
            lost.iter().find_map(|&id| witness::loser(cluster, cluster.node(id)))
        {
            let text = format!("quorum is lost: {} cannot claim the witness", survivor.name);
            return Some(Finding::not_ready(text, remedy));
        }
        let voters = lost.iter().map(|&id| cluster.node(id)).filter(|node| node.kind == NodeKind::Cluster);
        let is_aided = |(id, node): (NodeId, &Node)| {
            node.kind == NodeKind::Cluster
                && node.state.online
                && !lost.contains(&id)
                && !self.without_device.contains(&node.name)
        };
        let keeps_device =
            self.without_device.is_empty() || (0..).map(NodeId::new).zip(&cluster.nodes).any(is_aided);
        let (of_device, remedy) = match self.device {
            Some(votes) if votes == 0 || !keeps_device => {
                (votes, "repair the quorum device, which casts no vote")
            }
            _ => (0, "start or add a node or a quorum device; for two nodes, set two_node in corosync.conf"),
        };
        self.without(
            voters
                .map(|node| self.of_nodes.get(&*node.id).copied().unwrap_or(1))
                .fold(of_device, u32::saturating_add),
            remedy,
        )
    }

    pub(super) fn without_device(&self) -> Option<Finding> {
        self.without(self.device?, "start the nodes that are down")
    }

    fn without(&self, lost: u32, remedy: &str) -> Option<Finding> {
        let (left, needed) = (self.present.saturating_sub(lost), self.needed);
        match needed.saturating_sub(left) {
            0 => None,
            1 if self.has_tie_breaker => {
                Some(Finding::unknown("quorum depends on Corosync's auto_tie_breaker"))
            }
            _ => Some(Finding::not_ready(
                format!("quorum is lost: it needs {needed} votes, and has {left}"),
                remedy,
            )),
        }
    }
}

impl Ring {
    pub(super) fn to_xml(&self) -> Element {
        let Votes { of_nodes, device, without_device, present, needed, has_tie_breaker } = &self.votes;
        let mut ring = Element::new("ring")
            .with_attr("links", Vec::from_iter(self.links.iter().map(u8::to_string)).join(" "))
            .with_attr("detection", self.detection_ms)
            .with_attr(
                "without-device",
                Vec::from_iter(without_device.iter().map(NodeName::as_str)).join(" "),
            )
            .with_attr("present", present)
            .with_attr("needed", needed)
            .with_attr("tie-breaker", has_tie_breaker);
        ring.set_attr_opt("device", *device);
        ring.with_children(
            of_nodes
                .iter()
                .map(|(id, votes)| Element::new("node").with_attr("id", id).with_attr("votes", votes)),
        )
    }

    pub(super) fn from_xml(ring: &Element) -> Option<Ring> {
        let number = |element: &Element, name| element.attr(name)?.parse::<u32>().ok();
        let votes = Votes {
            of_nodes: ring
                .elements()
                .filter_map(|it| Some((it.id()?.to_owned(), number(it, "votes")?)))
                .collect(),
            device: number(ring, "device"),
            without_device: ring
                .attr("without-device")
                .unwrap_or_default()
                .split_whitespace()
                .map(NodeName::from)
                .collect(),
            present: number(ring, "present")?,
            needed: number(ring, "needed")?,
            has_tie_breaker: ring.attr("tie-breaker") == Some("true"),
        };
        let links = ring.attr("links")?.split(' ').filter_map(|it| it.parse().ok()).collect();
        Some(Ring { votes, links, detection_ms: number(ring, "detection")?.into() })
    }

    /// `None` if another link is up on all nodes.
    pub(super) fn without_link(
        &self,
        lost: u8,
        inspections: &Result<Inspections, String>,
    ) -> Option<Finding> {
        let (dead, is_complete) = inspections.as_ref().map(Inspections::dead_links).unwrap_or_default();
        if self.links.iter().any(|link| *link != lost && !dead.contains(link)) {
            return (!is_complete)
                .then(|| Finding::unknown("not all nodes have reported the state of the other links"));
        }
        Some(if self.links.len() > 1 {
            Finding::not_ready(
                "the cluster splits, as each other link is down somewhere",
                "repair those links; 'corosync-cfgtool -s' shows them",
            )
        } else if self.votes.needed <= self.votes.device.unwrap_or(0).saturating_add(1) {
            Finding::unknown(
                "this is the only link; a node survives if it reaches its witness or quorum device, and its fence devices, without that network",
            )
        } else {
            Finding::not_ready(
                "this is the only link, so all nodes lose quorum",
                "add a link with 'systole cluster add-link', or use '--skip link' if the network itself is redundant",
            )
        })
    }
}
