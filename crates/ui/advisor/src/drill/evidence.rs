// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks Corosync, the nodes, the fence devices, the databases and the history what a drill needs to know.

use super::show_progress;
use crate::rehearse;
use ::advice::drill::inspection::Inspections;
use ::advice::drill::{Evidence, Ring};
use ::advice::health::bundle_of;
use ::advice::replicated::{Answer, Question};
use messages::inspection::{self, THINGS_BYTES_MAX};
use reports::inspections::{Answers, UNSUPPORTED, ask, connect};
use scheduler::{Cluster, NodeKind};
use std::collections::BTreeMap;

pub(super) fn gather(cluster: &Cluster, timeout_s: u32) -> Evidence {
    show_progress("checking the nodes");
    let answers = ask_nodes(cluster, timeout_s);
    show_progress("testing the fence devices");
    let fence_tests = answers.as_ref().map_err(Clone::clone).and_then(|answers| {
        if let Some(local) =
            cib_client::live::query_daemons(cluster.now).node_name.filter(|it| answers.foreign.contains(it))
        {
            return Err(format!("{local} cannot, since {UNSUPPORTED}"));
        }
        rehearse::tests(&cluster.cib, timeout_s, answers.silent.clone())
            .map_err(|failure| failure.text.unwrap_or_default())
    });
    let inspections = answers.map(|it| it.inspections);
    // Corosync does not answer a user who has haclient as a supplementary group, but it has answered the nodes' checks.
    let reported = || inspections.iter().flat_map(Inspections::reports).find_map(|(_, it)| it.ring.clone());
    Evidence {
        ring: reports::probe::local_ring(cluster)
            .or_else(|why| reported().ok_or(why))
            .and_then(|ring| unchanged(cluster, ring)),
        fence_tests,
        inspections,
        past: timeline::live_events()
            .map(|text| super::past::read(&text, |primitive| service_of(cluster, primitive))),
        answers: ask_databases(cluster),
    }
}

fn service_of(cluster: &Cluster, primitive: &str) -> String {
    let id = cluster.resource_named(primitive).or_else(|| cluster.resource_named(&format!("{primitive}:0")));
    id.map_or(primitive, |id| &cluster.resource(cluster.root_of(id)).id).to_owned()
}

fn ask_databases(cluster: &Cluster) -> BTreeMap<String, Answer> {
    let answers = reports::probe::probe_local(Question::all(cluster).collect()).answers;
    answers.into_iter().map(|(question, answer)| (question.root, answer)).collect()
}

/// The votes of another membership than the CIB's would count a lost node twice.
fn unchanged(cluster: &Cluster, ring: Ring) -> Result<Ring, String> {
    let mut members = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster && node.state.online);
    match members.find(|node| !ring.votes.of_nodes.is_empty() && !ring.votes.of_nodes.contains_key(&*node.id))
    {
        Some(node) => Err(format!("{} has just left the cluster; run the drill again", node.name)),
        None => Ok(ring),
    }
}

/// Asks a node for the digest of its machine; `None` if it does not say, as under Pacemaker or release 0.4.0.
pub(crate) fn machine_of(cluster: &Cluster, node: &str, timeout_s: u32) -> Option<u64> {
    let mut client = connect().ok()?;
    let node = cluster.node(cluster.node_named(node)?);
    let answers = ask(&mut client, cluster, &[node], timeout_s, Some(inspection::IDENTITY)).ok()?;
    answers.inspections.reports().find_map(|(_, report)| report.machine)
}

/// Asks for the needs of all resources, and then for the facts.
fn ask_nodes(cluster: &Cluster, timeout_s: u32) -> Result<Answers, String> {
    let mut client = connect()?;
    let mut nodes = Vec::from_iter(
        cluster.nodes.iter().filter(|node| node.state.online && bundle_of(cluster, node).is_none()),
    );
    let mut answers = ask(&mut client, cluster, &nodes, timeout_s, None)?;
    let things = String::from_iter(answers.inspections.things().into_iter().map(|it| it.to_line() + "\n"));
    let things = inspection::whole_lines(&things, THINGS_BYTES_MAX);
    nodes.retain(|node| answers.inspections.0.get(&*node.name).is_some_and(Result::is_ok));
    if !things.is_empty() {
        let second = ask(&mut client, cluster, &nodes, timeout_s, Some(things))?;
        answers.silent.extend(second.silent);
        for (node, result) in second.inspections.0 {
            answers.inspections.0.entry(node).and_modify(|first| match (first, result) {
                (Ok(first), Ok(second)) => first.facts = second.facts,
                (first, failure) => *first = failure,
            });
        }
    }
    Ok(answers)
}
