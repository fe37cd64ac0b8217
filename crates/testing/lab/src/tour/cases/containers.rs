// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of bundles, guest nodes and remote nodes, and of their connections and hosts.

use super::{Case, FENCED, power, remote};
use crate::request::Request;
use crate::tour::scene::CONTAINERS;
use crate::tour::stage::Stage;
use anyhow::{Context, Result};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    let case = |name: &str, about: &str, run: fn(&mut Stage) -> Result<()>| {
        let run = move |stage: &mut Stage| {
            run(stage)?;
            stage.come_to_rest()?;
            let node = stage.owner()?;
            stage.run(&node, "crm_resource --cleanup").map(|_| ())
        };
        Case::new(name, about, run).of(&CONTAINERS).with_remotes(2)
    };
    vec![
        case(
            "container-host-power",
            "the host of a bundle's replica, with the site's address, loses its power",
            |stage| {
                let node = stage.owner()?;
                power::lose(stage, &node)
            },
        ),
        case("container-kill", "a container of a bundle is killed", |stage| {
            let node = stage.owner()?;
            after(stage, &node, "web", "podman kill $(podman ps --quiet --filter name=farm)")
        }),
        case("container-freeze", "a container of a bundle is frozen", |stage| {
            let node = stage.owner()?;
            let freeze = format!("pkill -STOP --parent {}", inside("farm"));
            after_silence(stage, &node, "web", &freeze)
        }),
        case("container-guest-power", "the host of a guest node loses its power", |stage| {
            let node = host(stage, "box")?;
            power::lose(stage, &node)
        }),
        case("container-guest-kill", "a guest node is killed", |stage| {
            let node = host(stage, "box")?;
            after(stage, &node, "inside", "podman kill box")
        }),
        case("container-guest-freeze", "the executor of a guest node is frozen", |stage| {
            let node = host(stage, "box")?;
            let freeze = format!("pkill -STOP --parent {}", inside("box"));
            after_silence(stage, &node, "inside", &freeze)
        }),
        case("container-remote-power", "a remote node loses its power", remote::lose),
        case("container-remotes-power", "both remote nodes lose their power at once", |stage| {
            let remotes = stage.remotes().to_vec();
            let checker = stage.look()?;
            let before: Vec<usize> = remotes.iter().map(|node| checker.losses(node)).collect();
            for node in &remotes {
                stage.ask(&Request::Crash(node.clone()))?;
            }
            remotes.iter().zip(before).try_for_each(|(node, before)| stage.until_fenced(node, before))
        }),
        case("container-remote-cut", "the connection to a remote node is cut", remote::cut_off),
    ]
}

/// Returns a shell expression for the host PID of a container's init process. The executor is its child.
fn inside(container: &str) -> String {
    format!("$(podman inspect --format '{{{{.State.Pid}}}}' $(podman ps --quiet --filter name={container}))")
}

/// Runs a script on a machine, and waits until a service has been restarted.
fn after(stage: &mut Stage, node: &str, service: &str, script: &str) -> Result<()> {
    within(stage, FENCED, node, service, script)
}

/// Like [`after`], for an unresponsive container. Its connection's monitor times out within a minute; the stop then
/// waits for most of its timeout, as the container does not exit.
fn after_silence(stage: &mut Stage, node: &str, service: &str, script: &str) -> Result<()> {
    within(stage, FENCED * 3, node, service, script)
}

fn within(stage: &mut Stage, limit: Duration, node: &str, service: &str, script: &str) -> Result<()> {
    let before = stage.look()?.starts(service);
    stage.run(node, script)?;
    stage.until("the service is restarted", limit, |checker| checker.starts(service) > before)
}

/// Returns the node that runs a resource.
fn host(stage: &mut Stage, resource: &str) -> Result<String> {
    let host = stage.look()?.runs(resource).first().map(|node| (*node).to_owned());
    host.with_context(|| format!("{resource} is not running"))
}
