// SPDX-License-Identifier: GPL-2.0-or-later
//! The requests that act on the whole cluster. Each returns what is worth showing.

use super::programs::run;
use super::{AGENT, Fault, facts};
use crate::decide::plan::Step;
use crate::decide::prove::UNIT;
use crate::decide::view::{Node, Presence, Purpose, STANDBY_MARK};
use crate::waiting;
use model::{ExitCode, NodeName};
use operations::{Equipment, Operation};
use std::time::Duration;

/// A drain is refused while a database's replica catches up with the test before.
const DRAIN_PATIENCE: Duration = Duration::from_secs(120);
const DRAIN_PAUSE: Duration = Duration::from_secs(5);

fn state(node: &NodeName) -> Result<Node, Fault> {
    Ok(facts::view(&[])?.nodes.remove(node).ok_or_else(|| format!("the cluster has no node {node}"))?)
}

pub fn perform(operation: Operation) -> Result<(), Fault> {
    Ok(operations::perform(operation.into(), &mut Equipment::default()).map(drop)?)
}

fn attribute(node: &NodeName, name: &str, value: Option<&str>) -> Result<(), Fault> {
    let values = vec![(name.to_owned(), value.map(str::to_owned))];
    perform(Operation::SetAttributes { node: node.to_string(), values })
}

pub fn mark_standby(node: &NodeName, purpose: Purpose) -> Result<(), Fault> {
    attribute(node, STANDBY_MARK, Some(purpose.word()))
}

pub fn hold(node: &NodeName, purpose: Purpose) -> Result<(), Fault> {
    let before = state(node)?;
    if !before.is_standby || before.held_for.is_some() {
        mark_standby(node, purpose)?;
    }
    if before.presence != Presence::Online {
        return attribute(node, "standby", Some("on"));
    }
    let drain = || perform(Operation::Drain { node: node.to_string(), force: false });
    let is_refused = |fault: &Fault| fault.code == ExitCode::UNSATISFIED.value();
    match waiting::until(DRAIN_PATIENCE, DRAIN_PAUSE, drain, |result| !result.as_ref().is_err_and(is_refused))
    {
        // The mark would claim a standby that the user sets later.
        Err(fault) if !state(node)?.is_standby => attribute(node, STANDBY_MARK, None).and(Err(fault)),
        result => result,
    }
}

pub fn release(node: &NodeName) -> Result<String, Fault> {
    if state(node)?.held_for.is_none() {
        return Ok(format!("{node} stays in the standby that it had before"));
    }
    perform(Operation::Undrain { node: node.to_string() })?;
    attribute(node, STANDBY_MARK, None).map(|()| String::new())
}

pub fn forget_proofs(node: &NodeName) -> Result<(), Fault> {
    let values = model::proof::ATTRIBUTES.map(|name| (name.to_owned(), None)).into();
    perform(Operation::SetAttributes { node: node.to_string(), values })
}

pub fn query_devices(node: &NodeName) -> Result<String, Fault> {
    Ok(advisor::rehearse::query_devices(node)?)
}

pub fn test_watchdog(node: &NodeName) -> Result<String, Fault> {
    Ok(advisor::rehearse::prove(node, true)?)
}

pub fn test_device(node: &NodeName) -> Result<String, Fault> {
    Ok(advisor::rehearse::prove(node, false)?)
}

pub fn drill(skips_links: bool) -> Result<String, Fault> {
    Ok(advisor::drill::live(skips_links)?)
}

/// The steps have only names of nodes and resources. systemd expands `$` in a command line, which none of those has.
pub fn detach(steps: &[Step]) -> Result<(), Fault> {
    let steps = serde_json::to_string(steps).map_err(|error| error.to_string())?;
    let own = std::env::current_exe().map_err(|error| format!("cannot find this program: {error}"))?;
    run(&[
        "systemd-run",
        "--collect",
        "--description=Fencing tests of another node",
        "--unit",
        UNIT,
        "--",
        &own.to_string_lossy(),
        AGENT,
        &steps,
    ])
    .map(drop)
}
