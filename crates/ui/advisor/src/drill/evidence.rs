// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks Corosync, the nodes, the fence devices, the databases and the history what a drill needs to know.

use super::show_progress;
use crate::rehearse;
use ::advice::drill::inspection::{Inspection, Inspections};
use ::advice::drill::{Evidence, Ring};
use ::advice::health::bundle_of;
use ::advice::replicated::{Answer, Question};
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::controller::Envelope;
use messages::inspection::{self, Request, THINGS_BYTES_MAX};
use model::CompatLevel;
use scheduler::{Cluster, Node, NodeKind};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const CLIENT: &str = "systole-drill";
/// The time for a reply to arrive after a node's checks have timed out.
const GRACE: Duration = Duration::from_secs(4);
const UNSUPPORTED: &str = "it runs Pacemaker";

#[derive(Default)]
struct Answers {
    inspections: Inspections,
    /// The nodes that have not answered.
    silent: Vec<String>,
    /// The nodes whose controllers know no inspections.
    foreign: Vec<String>,
}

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
    let mut client = Client::connect("crmd", &ClientOptions::from_environment()).ok()?;
    let node = cluster.node(cluster.node_named(node)?);
    let answers = ask(&mut client, cluster, &[node], timeout_s, Some(inspection::IDENTITY)).ok()?;
    answers.inspections.reports().find_map(|(_, report)| report.machine)
}

/// Asks for the needs of all resources, and then for the facts.
fn ask_nodes(cluster: &Cluster, timeout_s: u32) -> Result<Answers, String> {
    let mut client =
        Client::connect("crmd", &ClientOptions::from_environment()).map_err(|error| error.to_string())?;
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

/// Asks all nodes at once, so that any number of hung ones cost one timeout.
fn ask(
    client: &mut Client,
    cluster: &Cluster,
    nodes: &[&Node],
    timeout_s: u32,
    things: Option<&str>,
) -> Result<Answers, String> {
    let (mut awaited, mut answers) = (BTreeMap::new(), Answers::default());
    for &node in nodes {
        let host = node.connection.and_then(|id| cluster.node_of(id)).map_or(node, |host| cluster.node(host));
        let request = Request {
            node: node.name.to_string(),
            timeout_s: timeout_s.into(),
            things: things.map(str::to_owned),
        }
        .to_envelope(&host.name, CLIENT);
        client
            .request(&request.to_xml(CLIENT, CompatLevel::NEWEST.feature_set()), Some(GRACE))
            .map_err(|error| error.to_string())?;
        awaited.insert(request.reference, node.name.to_string());
    }
    let deadline = Instant::now() + Duration::from_secs(timeout_s.into()) + GRACE;
    while !awaited.is_empty()
        && let Ok(Some(event)) = client.next_event(Some(deadline.saturating_duration_since(Instant::now())))
    {
        let Ok(reply) = Envelope::from_xml(&event) else { continue };
        let Some(node) = awaited.remove(&reply.reference) else { continue };
        let result = inspection::result(&reply);
        answers.foreign.extend(result.is_none().then(|| node.clone()));
        let result = result.unwrap_or(Err(UNSUPPORTED));
        answers.inspections.0.insert(node, result.map(Inspection::from_xml).map_err(str::to_owned));
    }
    for node in awaited.into_values() {
        answers.inspections.0.insert(node.clone(), Err(format!("it did not answer within {timeout_s} s")));
        answers.silent.push(node);
    }
    Ok(answers)
}
