// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps of a change-over, with the commands of docs/pacemaker.md, the power cuts half way, and the reboots at the end.

use super::cell::{Order, Topology};
use super::cluster::Cluster;
use super::configuration::MEMBERS;
use super::verdict::Allowed;
use crate::procedures::configuration::{MONITOR_INTERVAL_S, WATCHDOG_S};
use crate::request::Request;
use crate::tour::testbed::SETTLE_TIMEOUT;
use anyhow::{Context, Result, ensure};
use std::time::Duration;

const MEMBER_PACKAGES: &str = "--reinstall pacemaker pacemaker-cli-utils";
const USE_OWN_SBD: &str =
    "install -D -m 644 -t /etc/systemd/system/sbd.service.d /usr/lib/systemd/system/systole-sbd.conf
     systemctl daemon-reload";

/// The packages that a node changes to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stack {
    Systole,
    Debian,
}

/// Changes all nodes over and back, and returns a summary. Without a package, both passes reinstall Debian's Pacemaker.
pub fn there_and_back(cluster: &mut Cluster, order: Order, has_package: bool) -> Result<String> {
    let first = match cluster.testbed.remotes().first() {
        Some(remote) => remote.clone(),
        None => next(cluster, order, &cluster.nodes())?,
    };
    move_site(cluster, &first)?;
    // With the DC first, the cuts come after two members, and a Systole DC has to recover. With the DC last, they come
    // after one and spare the DC, so Pacemaker's has to.
    let half_way = if order == Order::DcFirst { 2 } else { 1 };
    let there =
        pass(cluster, order, if has_package { Stack::Systole } else { Stack::Debian }, Some(half_way))?;
    let back = if has_package && cluster.topology == Topology::Raised {
        raise_and_go_back(cluster).map(|()| "all at once".to_owned())?
    } else {
        pass(cluster, order, Stack::Debian, None)?
    };
    // A file that the rollback has left behind may do its harm only at the next boot.
    let member = next(cluster, order, cluster.testbed.members())?;
    power_cut(cluster, &member)?;
    if let Some(remote) = cluster.testbed.remotes().first().cloned() {
        reboot_remote(cluster, &remote)?;
    }
    // A failing monitor or a starved watchdog shows only after its interval.
    let quiet_s = if cluster.topology.has_sbd() { WATCHDOG_S.into() } else { MONITOR_INTERVAL_S };
    cluster.step("end", Allowed::Nothing, |_| {
        std::thread::sleep(Duration::from_secs(quiet_s + 1));
        Ok(())
    })?;
    Ok(format!("over: {there}; back: {back}"))
}

/// Changes every node to a stack, with the power cuts after `cuts_after` members. Returns the nodes in the order of
/// their turns.
fn pass(cluster: &mut Cluster, order: Order, stack: Stack, cuts_after: Option<usize>) -> Result<String> {
    let (mut pending, mut changed, mut turns) = (cluster.nodes(), Vec::new(), Vec::new());
    while !pending.is_empty() {
        let node = next(cluster, order, &pending)?;
        turns.push(if cluster.testbed.dc()? == node { format!("{node} (DC)") } else { node.clone() });
        pending.retain(|other| *other != node);
        change(cluster, &node, stack)?;
        if !cluster.testbed.remotes().contains(&node) {
            changed.push(node);
            if cuts_after == Some(changed.len()) {
                for group in [&pending, &changed] {
                    let members: Vec<String> = group
                        .iter()
                        .filter(|node| cluster.testbed.members().contains(node))
                        .cloned()
                        .collect();
                    let victim = next(cluster, order, &members)?;
                    power_cut(cluster, &victim)?;
                }
            }
        }
    }
    Ok(turns.join(", "))
}

fn raise_and_go_back(cluster: &mut Cluster) -> Result<()> {
    // Debian 12's crmsh is too old for that level.
    cluster.step("raise", Allowed::Nothing, |cluster| {
        cluster
            .testbed
            .run("node1", "systole compat-level --raise 3.0.2 --force; cibadmin --upgrade --force")
            .map(drop)
    })?;
    cluster.step("all to Pacemaker", Allowed::AnyStop, |cluster| {
        let members = cluster.testbed.members();
        cluster.testbed.run_all(&MEMBERS, |_| "systemctl stop pacemaker".to_owned())?;
        members.iter().try_for_each(|node| cluster.install(node, MEMBER_PACKAGES))?;
        cluster.start()?;
        members.iter().try_for_each(|node| check_daemon(cluster, node, "pacemaker", "pacemaker"))
    })
}

fn next(cluster: &Cluster, order: Order, candidates: &[String]) -> Result<String> {
    let node = choose(order, candidates, &cluster.testbed.dc()?, cluster.testbed.remotes());
    node.cloned().context("no node is left")
}

/// Chooses the candidate whose turn is next. The remote node goes before all members with the DC first, and after them
/// with the DC last, so each stack gets to connect to the other's.
fn choose<'a>(order: Order, candidates: &'a [String], dc: &str, remotes: &[String]) -> Option<&'a String> {
    let rank = |node: &&String| (remotes.contains(node), *node == dc);
    match order {
        Order::DcFirst => candidates.iter().max_by_key(rank),
        Order::DcLast => candidates.iter().min_by_key(rank),
    }
}

fn change(cluster: &mut Cluster, node: &str, stack: Stack) -> Result<()> {
    let is_remote = cluster.testbed.remotes().iter().any(|remote| remote == node);
    let (name, package, arguments) = match (stack, is_remote) {
        (Stack::Systole, _) => ("Systole", "systole", "/lab/*.deb"),
        (Stack::Debian, false) => ("Pacemaker", "pacemaker", MEMBER_PACKAGES),
        (Stack::Debian, true) => {
            ("Pacemaker", "pacemaker-remote", "--reinstall pacemaker-remote pacemaker-cli-utils")
        }
    };
    cluster.step(&format!("{node} to {name}"), Allowed::Standby(node), |cluster| {
        if is_remote {
            while_disconnected(cluster, node, |cluster| change_remote(cluster, node, arguments))?;
            check_daemon(cluster, node, "pacemaker_remote", package)
        } else {
            change_member(cluster, node, stack, arguments)?;
            check_daemon(cluster, node, "pacemaker", package)
        }
    })
}

/// Fails unless the unit runs a program of this package, and is enabled.
fn check_daemon(cluster: &Cluster, node: &str, unit: &str, package: &str) -> Result<()> {
    // A daemon that was not restarted runs a deleted file, which belongs to no package.
    let owner = format!("dpkg-query --search \"$(readlink /proc/$(systemctl show -P MainPID {unit})/exe)\"");
    let owner = cluster.testbed.run(node, &owner)?;
    ensure!(owner.starts_with(&format!("{package}:")), "{unit} is not from {package}: {}", owner.trim());
    let enabled = cluster.testbed.run(node, &format!("systemctl is-enabled {unit}"));
    enabled.map(drop).with_context(|| format!("{unit} would not start at boot"))
}

fn change_member(cluster: &mut Cluster, node: &str, stack: Stack, arguments: &str) -> Result<()> {
    cluster.testbed.run_within(SETTLE_TIMEOUT, node, "crm -w node standby")?;
    cluster.testbed.run_within(SETTLE_TIMEOUT, node, "systemctl stop pacemaker corosync")?;
    cluster.install(node, arguments)?;
    if cluster.topology == Topology::SbdOwn && stack == Stack::Systole {
        cluster.testbed.run(node, USE_OWN_SBD)?;
    }
    cluster.testbed.run(node, "systemctl start pacemaker")?;
    // A change to the CIB of a node that has not joined yet may be overwritten by the DC's.
    cluster.wait(|testbed| {
        let state = testbed.run(node, &format!("crmadmin --timeout 5000 --status {node} 2>&1"))?;
        ensure!(
            state.contains("S_NOT_DC") || state.contains("S_IDLE"),
            "{node} has not joined: {}",
            state.trim()
        );
        Ok(())
    })?;
    let alerts = cluster.testbed.shared.join("alerts");
    std::fs::write(&alerts, "")?;
    cluster.testbed.run(node, "crm node online")?;
    cluster.wait(|testbed| {
        ensure!(testbed.read_trace()?.runs("store").contains(&node), "the clone does not start on {node}");
        let is_sent = std::fs::read_to_string(&alerts)?.contains(&format!("{node} resource"));
        ensure!(is_sent, "{node} has sent no alert for the start of the clone");
        Ok(())
    })
}

fn change_remote(cluster: &Cluster, node: &str, arguments: &str) -> Result<()> {
    cluster.testbed.run(node, "systemctl stop pacemaker_remote")?;
    cluster.install(node, arguments)?;
    cluster.testbed.run(node, "systemctl start pacemaker_remote")?;
    let as_member = cluster.testbed.run(node, "systemctl is-enabled pacemaker || true")?;
    ensure!(as_member.trim() != "enabled", "the remote node would start as a cluster node at boot");
    Ok(())
}

fn reboot_remote(cluster: &mut Cluster, node: &str) -> Result<()> {
    cluster.step(&format!("reboot of {node}"), Allowed::PowerCut(node), |cluster| {
        while_disconnected(cluster, node, |cluster| {
            cluster.cut_power(node)?;
            cluster.testbed.ask(&Request::Boot(node.to_owned()))?;
            cluster.wait(|testbed| testbed.run(node, "systemctl is-active pacemaker_remote").map(drop))
        })
    })
}

/// Runs `act` while a remote node is in standby and its connection is stopped.
fn while_disconnected(
    cluster: &mut Cluster,
    node: &str,
    act: impl FnOnce(&mut Cluster) -> Result<()>,
) -> Result<()> {
    let administer = |cluster: &Cluster, command: String| {
        cluster
            .testbed
            .run_within(SETTLE_TIMEOUT, "node1", &format!("{command}; crm_resource --wait"))
            .map(drop)
    };
    // Debian 12's `crm node standby` refuses remote nodes.
    administer(cluster, format!("crm_standby --node {node} --update on"))?;
    // Debian 12's pacemaker-remoted exits without waiting for the cluster, which fences a node that it is still
    // connected to.
    administer(cluster, format!("crm resource stop {node}"))?;
    act(cluster)?;
    administer(cluster, format!("crm resource start {node}"))?;
    administer(cluster, format!("crm_standby --node {node} --update off"))
}

fn move_site(cluster: &mut Cluster, node: &str) -> Result<()> {
    if cluster.testbed.owner()? == node {
        return Ok(());
    }
    cluster.step(&format!("site to {node}"), Allowed::Move, |cluster| {
        cluster.testbed.run("node1", &format!("crm_resource --resource site --move --node {node}"))?;
        cluster.wait(|testbed| {
            ensure!(testbed.owner()? == node, "the site does not move");
            Ok(())
        })?;
        cluster.testbed.run("node1", "crm_resource --resource site --clear").map(drop)
    })
}

/// Cuts the power of a node while it serves the client, and waits until another node does and the victim has rejoined.
fn power_cut(cluster: &mut Cluster, node: &str) -> Result<()> {
    move_site(cluster, node)?;
    cluster.step(&format!("power cut of {node}"), Allowed::PowerCut(node), |cluster| {
        cluster.cut_power(node)?;
        cluster.wait(|testbed| {
            ensure!(testbed.read_trace()?.served().is_some_and(|by| by != node), "the site is not recovered");
            Ok(())
        })?;
        // A reboot by the switch has restored the power already; SBD cannot.
        cluster.testbed.ask(&Request::Boot(node.to_owned())).map(drop)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remote_node_and_the_dc_go_first_or_last() {
        let turns = |order| {
            let mut pending = ["node1", "node2", "node3", "node4"].map(str::to_owned).to_vec();
            let mut turns = Vec::new();
            while let Some(node) = choose(order, &pending, "node2", &["node4".to_owned()]).cloned() {
                pending.retain(|other| *other != node);
                turns.push(node);
            }
            turns
        };
        assert_eq!(turns(Order::DcFirst), ["node4", "node2", "node3", "node1"]);
        assert_eq!(turns(Order::DcLast), ["node1", "node3", "node2", "node4"]);
    }
}
