// SPDX-License-Identifier: GPL-2.0-or-later
//! Has the nodes' controllers inspect their machines, for the drill and before a service is added.

use advice::drill::inspection::{Inspection, Inspections};
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::controller::Envelope;
use messages::inspection::{self, Request};
use model::CompatLevel;
use scheduler::{Cluster, Node};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const CLIENT: &str = "systole-drill";
/// The time for a reply to arrive after a node's checks have timed out.
const GRACE: Duration = Duration::from_secs(4);
pub const UNSUPPORTED: &str = "it runs Pacemaker";

#[derive(Default)]
pub struct Answers {
    pub inspections: Inspections,
    /// The nodes that have not answered.
    pub silent: Vec<String>,
    /// The nodes whose controllers know no inspections.
    pub foreign: Vec<String>,
}

/// Connects to this node's controller.
pub fn connect() -> Result<Client, String> {
    Client::connect("crmd", &ClientOptions::from_environment()).map_err(|error| error.to_string())
}

/// Asks all nodes at once, so that any number of hung ones cost one timeout.
pub fn ask(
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
