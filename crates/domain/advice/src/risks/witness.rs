// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads what the arbiters of two nodes report of their witness.

use super::{Hazard, Risk, Subject};
use crate::failure::one_line;
use crate::lint::Found;
use crate::lint::facts::Facts;
use model::NodeName;
use model::sickness::{FOREIGN_SBD_PAIR_PROBLEM, SBD_PAIR_PROBLEM};
use model::witness::{Condition, Place, REPORT_ATTRIBUTE, Report};
use scheduler::{Cluster, Node, NodeKind};
use std::collections::BTreeMap;

const WITHOUT: &str = "until then, only a fence device can fence a lost node";
const ALONE: &str = "until then, that node stops its services if it loses the other";

/// Returns the configured witness, unless it is idle because the cluster is no pair.
pub(crate) fn place(cluster: &Cluster) -> Option<Place> {
    let is_pair = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster).count() == 2;
    configured(cluster).filter(|_| is_pair)
}

fn configured(cluster: &Cluster) -> Option<Place> {
    Place::read(|name| cluster.options.values.get(name).map(|value| &**value))
}

/// Finds an SBD that resets its node when that loses the other.
fn resets_survivor(node: &Node, has_witness: bool) -> Option<Hazard> {
    let problem = match node.attributes.get(FOREIGN_SBD_PAIR_PROBLEM) {
        Some(problem) => {
            format!("{}, even with a witness; use systole-sbd.service in its place", one_line(problem))
        }
        None if has_witness => return None,
        None => format!("{}, but there is no witness", one_line(node.attributes.get(SBD_PAIR_PROBLEM)?)),
    };
    let title = format!("{} is reset when it loses the other node", node.name);
    let hazard = Risk::SbdWithoutWitness.of_node(&node.name, title);
    Some(hazard.found_as(Found::at_node(&node.name, &problem)).with_detail(problem))
}

fn report(node: &Node) -> Option<Report> {
    Report::parse(node.attributes.get(REPORT_ATTRIBUTE)?)
}

/// Whether one node is lost, and the other would win the witness and so fence it without a delay.
pub(crate) fn decides_loss(cluster: &Cluster) -> bool {
    let members = cluster
        .nodes
        .iter()
        .filter(|node| node.kind == NodeKind::Cluster && node.state.online && !node.state.unclean);
    let is_ready =
        |node| report(node).is_some_and(|it| matches!(it.condition, Condition::Ready | Condition::Slow));
    place(cluster).is_some() && matches!(Vec::from_iter(members)[..], [survivor] if is_ready(survivor))
}

fn has_access(report: &Report) -> bool {
    !matches!(report.condition, Condition::Unreachable | Condition::Damaged)
}

/// Returns the node of a pair that would not go on without the other, and the remedy (rule W4).
pub(crate) fn loser<'c>(cluster: &'c Cluster, lost: &Node) -> Option<(&'c Node, &'static str)> {
    place(cluster).filter(|_| lost.kind == NodeKind::Cluster && lost.state.online)?;
    let is_peer = |node: &&Node| node.kind == NodeKind::Cluster && node.name != lost.name;
    let survivor = cluster.nodes.iter().find(is_peer).filter(|node| node.state.online)?;
    let remedy = match report(survivor) {
        None => "start systole-arbiter.service there",
        Some(Report { condition: Condition::Unsaved, .. }) => {
            "repair the disk of /var/lib/systole-arbiter there"
        }
        Some(own) if !has_access(&own) && report(lost).is_some_and(|peer| has_access(&peer)) => {
            "repair its way to the witness; 'systole witness' shows the error"
        }
        Some(_) => return None,
    };
    Some((survivor, remedy))
}

/// Says why a lone node has no quorum, and the way out; `None` without a witness.
pub(crate) fn quorum_remedy(cluster: &Cluster, alone: &Node, peer: &NodeName) -> Option<String> {
    place(cluster)?;
    let reason = match report(alone) {
        Some(Report { condition: Condition::Outrun, .. }) => {
            format!("{peer} has gone on without this node, and may have newer data")
        }
        Some(Report { condition: Condition::Unproven, .. }) => {
            format!(
                "the witness was not in use, or this node's disk is outdated, so {peer} may have gone on alone"
            )
        }
        Some(Report { condition: Condition::Damaged, .. }) => {
            "the witness's record is missing or outdated".to_owned()
        }
        Some(Report { condition: Condition::Unreachable, error, .. }) => {
            format!("the witness cannot be used ({})", one_line(&error))
        }
        Some(Report { condition: Condition::Pairing, .. }) => {
            return Some(
                "wait: this node claims the witness once Corosync's detection time has passed".to_owned(),
            );
        }
        Some(_) => "the witness has not decided yet".to_owned(),
        None => {
            return Some(
                "nothing has asked the witness; start systole-arbiter.service on this node".to_owned(),
            );
        }
    };
    Some(format!(
        "{reason}; {peer} may be running the services, so start it or repair the network; only if you have made sure that {peer} is off, run: systole witness override"
    ))
}

pub(super) fn find(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let cluster = &*facts.cluster;
    let has_witness = configured(cluster).is_some();
    found.extend(cluster.nodes.iter().filter_map(|node| resets_survivor(node, has_witness)));
    // Without quorum, the concern about that says all.
    let Some(place) = place(cluster).filter(|_| cluster.quorate) else { return };
    let mut cases = BTreeMap::<_, Vec<_>>::new();
    let members = || cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster);
    for node in members().filter(|node| node.state.online) {
        let Some(report) = report(node) else {
            let peers = members().map(|it| it.name.clone()).filter(|name| *name != node.name);
            let hazard =
                Risk::NoArbiter.about(Subject::Cluster, format!("the witness is not used by {}", node.name));
            let detail = "start systole-arbiter.service there; until then, the loss of the other node stops all services";
            found.push(hazard.on(peers).with_detail(detail));
            continue;
        };
        let peer = members().find(|other| other.name != node.name);
        if let Some(trouble) = trouble(report, &place, peer) {
            cases.entry(trouble).or_default().push(&node.name);
        }
    }
    found.extend(cases.into_iter().map(|((predicate, detail), nodes)| {
        Risk::Witness
            .about(Subject::Cluster, format!("the witness {predicate} {}", NodeName::list(nodes)))
            .with_detail(detail)
    }));
}

/// Returns the words before the nodes' names, and the detail.
fn trouble(
    Report { condition, place: id, error }: Report,
    place: &Place,
    peer: Option<&Node>,
) -> Option<(&'static str, String)> {
    let consequence = if peer.and_then(report).is_some_and(|it| has_access(&it)) { ALONE } else { WITHOUT };
    Some(match condition {
        Condition::Ready if id == place.id() => return None,
        Condition::Holding => return None,
        Condition::Unreachable => {
            ("cannot be used by", format!("{}; repair or replace it; {consequence}", one_line(&error)))
        }
        Condition::Slow => (
            "answers slowly to",
            "repair its network, or replace it; until then, there are no leases, and a failover takes up to a minute longer".to_owned(),
        ),
        Condition::Damaged => (
            "has a missing or outdated record for",
            format!("the nodes repair it when both reach it; {WITHOUT}"),
        ),
        Condition::Unsaved => (
            "needs a working disk on",
            "/var/lib/systole-arbiter cannot be written; until then, the loss of a node can stop all services".to_owned(),
        ),
        Condition::Unfit => {
            ("is idle on", "it needs two nodes with equal votes, and no quorum device".to_owned())
        }
        Condition::Contesting => {
            let peer = &peer?.name;
            let remedy = format!("if none can, make sure that {peer} is off, and run: systole node confirm-off {peer}");
            ("was not in use at the split for", format!("it returns with the other node; {WITHOUT}; {remedy}"))
        }
        Condition::Ready | Condition::Pairing | Condition::Outrun | Condition::Unproven => (
            "is not ready on",
            format!("both nodes have to be online, and reach it; {WITHOUT}"),
        ),
    })
}
