// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of bundles, guest nodes and remote nodes, and of their connections and hosts.

use super::{Case, FENCING_TIMEOUT, power, remote};
use crate::request::Request;
use crate::tour::testbed::Testbed;
use crate::tour::workload::CONTAINERS;
use anyhow::{Context, Result};
use std::time::Duration;

pub fn cases() -> Vec<Case> {
    let case = |name: &str, about: &str, run: fn(&mut Testbed) -> Result<()>| {
        let run = move |testbed: &mut Testbed| {
            run(testbed)?;
            testbed.settle()?;
            let node = testbed.owner()?;
            testbed.run(&node, "crm_resource --cleanup").map(|_| ())
        };
        Case::new(name, about, run).of(&CONTAINERS).with_remotes(2)
    };
    vec![
        case(
            "container-host-power",
            "the host of a bundle's replica, with the site's address, loses its power",
            |testbed| {
                let node = testbed.owner()?;
                power::lose(testbed, &node)
            },
        ),
        case("container-kill", "a container of a bundle is killed", |testbed| {
            let node = testbed.owner()?;
            after(testbed, &node, "web", "podman kill $(podman ps --quiet --filter name=farm)")
        }),
        case("container-freeze", "a container of a bundle is frozen", |testbed| {
            let node = testbed.owner()?;
            let freeze = format!("pkill -STOP --parent {}", inside("farm"));
            after_silence(testbed, &node, "web", &freeze)
        }),
        case("container-guest-power", "the host of a guest node loses its power", |testbed| {
            let node = host(testbed, "box")?;
            power::lose(testbed, &node)
        }),
        case("container-guest-kill", "a guest node is killed", |testbed| {
            let node = host(testbed, "box")?;
            after(testbed, &node, "inside", "podman kill box")
        }),
        case("container-guest-freeze", "the executor of a guest node is frozen", |testbed| {
            let node = host(testbed, "box")?;
            let freeze = format!("pkill -STOP --parent {}", inside("box"));
            after_silence(testbed, &node, "inside", &freeze)
        }),
        case("container-remote-power", "a remote node loses its power", remote::lose),
        case("container-remotes-power", "both remote nodes lose their power at once", |testbed| {
            let remotes = testbed.remotes().to_vec();
            let checker = testbed.read_trace()?;
            let before: Vec<usize> = remotes.iter().map(|node| checker.losses(node)).collect();
            for node in &remotes {
                testbed.ask(&Request::Crash(node.clone()))?;
            }
            remotes.iter().zip(before).try_for_each(|(node, before)| testbed.until_fenced(node, before))
        }),
        case("container-remote-cut", "the connection to a remote node is cut", remote::cut_off),
    ]
}

/// Returns a shell expression for the host PID of a container's init process. The executor is its child.
fn inside(container: &str) -> String {
    format!("$(podman inspect --format '{{{{.State.Pid}}}}' $(podman ps --quiet --filter name={container}))")
}

/// Runs a script on a machine, and waits until a service has been restarted.
fn after(testbed: &mut Testbed, node: &str, service: &str, script: &str) -> Result<()> {
    within(testbed, FENCING_TIMEOUT, node, service, script)
}

/// Like [`after`], for an unresponsive container. Its connection's monitor times out within a minute; the stop then
/// waits for most of its timeout, as the container does not exit.
fn after_silence(testbed: &mut Testbed, node: &str, service: &str, script: &str) -> Result<()> {
    within(testbed, FENCING_TIMEOUT * 3, node, service, script)
}

fn within(testbed: &mut Testbed, limit: Duration, node: &str, service: &str, script: &str) -> Result<()> {
    let before = testbed.read_trace()?.starts(service);
    testbed.run(node, script)?;
    testbed.until("the service is restarted", limit, |checker| checker.starts(service) > before)
}

/// Returns the node that runs a resource.
fn host(testbed: &mut Testbed, resource: &str) -> Result<String> {
    let host = testbed.read_trace()?.runs(resource).first().map(|node| (*node).to_owned());
    host.with_context(|| format!("{resource} is not running"))
}
