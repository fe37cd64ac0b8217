// SPDX-License-Identifier: GPL-2.0-or-later
//! The requests that act on the whole cluster. Each returns what is worth showing.

use super::programs::{feed, run};
use super::{AGENT, Fault, facts};
use crate::decide::invitation::Invitation;
use crate::decide::plan::Step;
use crate::decide::prove::UNIT;
use crate::decide::view::{Node, Presence, Purpose, STANDBY_MARK};
use model::{ExitCode, NodeName};
use operations::{Operation, perform};
use std::time::{Duration, Instant};

/// A drain is refused while a database's replica catches up with the test before.
const DRAIN_PATIENCE: Duration = Duration::from_secs(120);
const DRAIN_PAUSE: Duration = Duration::from_secs(5);

fn state(node: &NodeName) -> Result<Node, Fault> {
    Ok(facts::view(&[])?.nodes.remove(node).ok_or_else(|| format!("the cluster has no node {node}"))?)
}

fn attribute(node: &NodeName, name: &str, value: Option<&str>) -> Result<(), Fault> {
    let change = value.map_or(vec!["--delete"], |value| vec!["--update", value]);
    run(&[&["crm_attribute", "--type", "nodes", "--node", node, "--name", name], &change[..]].concat())
        .map(drop)
}

pub fn set_option(name: &str, value: &str) -> Result<(), Fault> {
    run(&["crm_attribute", "--type", "crm_config", "--name", name, "--update", value]).map(drop)
}

pub fn test_witness(invitation: Option<&Invitation>) -> Result<(), Fault> {
    invitation.map_or_else(|| run(&["systole", "witness", "test"]), |it| use_witness("test", it)).map(drop)
}

pub fn use_witness(subcommand: &str, invitation: &Invitation) -> Result<String, Fault> {
    let mut words = vec!["systole", "witness", subcommand, &invitation.url];
    words.extend(invitation.certificate.iter().flat_map(|certificate| ["--certificate", certificate]));
    feed(&words, &format!("{}\n", invitation.key))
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
    let end = Instant::now() + DRAIN_PATIENCE;
    loop {
        match perform(Operation::Drain { node: node.to_string(), force: false }).map_err(Fault::from) {
            Err(fault) if fault.code == ExitCode::UNSATISFIED.value() && Instant::now() < end => {
                std::thread::sleep(DRAIN_PAUSE)
            }
            // The mark would claim a standby that the user sets later.
            Err(fault) if !state(node)?.is_standby => {
                return attribute(node, STANDBY_MARK, None).and(Err(fault));
            }
            result => return result,
        }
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
    model::proof::ATTRIBUTES.into_iter().try_for_each(|name| attribute(node, name, None))
}

pub fn settle() -> Result<(), Fault> {
    run(&["crm_resource", "--wait", "--timeout", "10min"]).map(drop)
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
