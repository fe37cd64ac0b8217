// SPDX-License-Identifier: GPL-2.0-or-later
//! The parts that `systole promote` and `systole restore` share.

use advice::replicated::postgresql::{Database, Placement};
use cib_client::{attributes, live};
use diagnostics::Failure;
use messages::attrd::{Body, Update};
use model::{ExitCode, NodeName};
use scheduler::Cluster;
use std::fmt::Display;
use std::time::Duration;

pub const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub fn refusal(text: impl Display) -> Failure {
    Failure::new(ExitCode::UNSATISFIED, text)
}

pub fn read(resource: &str) -> Result<(Cluster, Database), Failure> {
    let cib = live::query_cib().map_err(|error| Failure::new(error.exit_code(), error))?;
    let cluster = scheduler::unpack(&cib, reports::now()).0;
    let id = cluster.resource_named(resource).or_else(|| cluster.resource_named(&format!("{resource}:0")));
    let id =
        id.ok_or_else(|| Failure::new(ExitCode::NOSUCH, format_args!("there is no resource {resource}")))?;
    let database = Database::of(&cluster, cluster.root_of(id))
        .ok_or_else(|| refusal(format_args!("{resource} does not use ocf:systole:postgresql")))?;
    Ok((cluster, database))
}

/// Returns the name as the cluster spells it.
pub fn node_name(cluster: &Cluster, node: &NodeName) -> Result<NodeName, Failure> {
    let id = cluster
        .node_named(node)
        .ok_or_else(|| Failure::new(ExitCode::NOSUCH, format_args!("there is no node {node}")))?;
    Ok(cluster.node(id).name.clone())
}

pub fn send(node: &NodeName, update: Update) -> Result<(), Failure> {
    attributes::ask("systole", Body::Update(vec![update.on(node)])).map(drop)
}

pub fn is_promoted(cluster: &Cluster, database: &Database, node: &NodeName) -> bool {
    Placement::of(cluster, &database.root).promoted.as_ref() == Some(node) && database.primary().is_some()
}

/// Says what becomes of the commits of a primary that is the only member.
pub(crate) const fn until_joined(database: &Database) -> &'static str {
    match database.needs_second_copy {
        true => "Its commits wait until another member streams, because require_second_copy is set.",
        false => "Its commits have no second copy until another member has joined.",
    }
}
