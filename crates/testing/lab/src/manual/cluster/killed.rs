// SPDX-License-Identifier: GPL-2.0-or-later
//! Kills a command at random times, and runs it again. The cluster must be that of an undisturbed run.

use super::{CREATE, NODES, REPLACE, TWO_SERVERS, configure, enter, expect, pull_cord, renew};
use crate::manual::site::Site;
use crate::manual::until_online;
use crate::request::Request;
use anyhow::{Context, Result, ensure};
use rng::Rng;
use std::time::Instant;

const KILLS: u32 = 10;
const SEED: u64 = 114;

/// Prints what makes a node part of its cluster. The keys differ between runs.
const STATE: &str = "cat /etc/corosync/corosync.conf; grep -v '^#' /etc/default/sbd
    systemctl is-enabled corosync pacemaker sbd systole-sbd || :; systemctl is-active corosync pacemaker sbd || :
    stat -c '%n %U %G %a' /etc/corosync/authkey /etc/pacemaker/authkey
    corosync-quorumtool -s | grep -E '^(Expected|Total|Flags)'
    cibadmin --query --scope crm_config | grep -Eo 'name=\"[a-z-]*watchdog[^/]*' | sort
    crm_node --list | sort; crm_mon -1 --include=none,nodes; ! cibadmin --query --scope nodes | grep standby";
const KEYS: &str = "cat /etc/corosync/authkey /etc/pacemaker/authkey | sha256sum";

type Preparation = fn(&mut Site) -> Result<()>;

pub fn create(site: &mut Site) -> Result<String> {
    rounds(site, "node1", "create town node1 node2 node3", |site| {
        NODES.iter().try_for_each(|node| renew(site, node))
    })
}

pub fn add(site: &mut Site) -> Result<String> {
    enter(site, TWO_SERVERS)?;
    configure(site, &["watchdog"])?;
    rounds(site, "node1", "add node3 --no-proof", |site| {
        expect(site, "node1", "remove node3 --yes", 0, "")?;
        renew(site, "node3")
    })
}

/// The serving node runs `add`, and loses its power while the new one has only Corosync. No connection is closed.
pub fn orphaned_add(site: &mut Site) -> Result<String> {
    enter(site, TWO_SERVERS)?;
    configure(site, &["watchdog"])?;
    site.serve_on("node2")?;
    site.run(
        "node2",
        "systole cluster add node3 --yes > /tmp/said 2>&1 < /dev/null &
         until grep -q '^Step.*start node3' /tmp/said; do kill -0 $!; sleep 0.02; done; sleep 0.1; kill -STOP $!",
    )?;
    site.run("node3", "! systemctl is-active pacemaker").context("the command was stopped too late")?;
    let began = Instant::now();
    site.testbed.ask(&Request::Cut("node2".to_owned()))?;
    site.testbed.ask(&Request::Crash("node2".to_owned()))?;
    site.until_shown("node1", "node3: standby")?;
    site.expect_server("node1")?;
    let outage_s = began.elapsed().as_secs();
    site.testbed.ask(&Request::Heal)?;
    site.plug_in("node2")?;
    site.until_shown("node1", "Online: [ node1 node2 ]")?;
    expect(site, "node1", "add node3 --yes", 0, "fence node3 by")?;
    until_online(&site.testbed)?;
    Ok(format!("served again within {outage_s} s; the command goes on from another node"))
}

/// `add` is killed as soon as the pair counts the vote of a third node, which does not run yet.
pub fn listed_add(site: &mut Site) -> Result<String> {
    enter(site, TWO_SERVERS)?;
    configure(site, &["watchdog"])?;
    site.serve_on("node2")?;
    site.run("node1", "echo PCMK_node_start_state=default >> /etc/default/pacemaker")?;
    let said = site.run(
        "node1",
        "systole cluster add node3 --yes > /tmp/said 2>&1 < /dev/null &
         until corosync-cmapctl -g nodelist.node.2.nodeid &> /dev/null; do kill -0 $!; done; kill -KILL $!; cat /tmp/said",
    )?;
    ensure!(!said.contains("Step 3"), "the command was killed too late:\n{said}");
    site.until_shown("node1", "node3: standby")?;
    site.run("node3", "! journalctl -u pacemaker | grep 'start operation'").context("node3 is not proved")?;
    site.testbed.ask(&Request::Crash("node2".to_owned()))?;
    site.expect_server("node1")?;
    site.until_shown("node1", "Online: [ node1 node2 ]")?;
    expect(site, "node1", "add node3 --yes", 0, "fence node3 by")?;
    until_online(&site.testbed)?;
    Ok("node3 has joined by itself, in standby; the others survive a loss".to_owned())
}

pub fn replace(site: &mut Site) -> Result<String> {
    enter(site, CREATE)?;
    configure(site, &[])?;
    site.serve_on("node2")?;
    let summary = rounds(site, "node2", "replace node1 --no-proof", |site| lose(site, "node1"))?;
    lose(site, "node3")?;
    enter(site, REPLACE).context("replacing node3, with its tests")?;
    site.run("node1", "crm_attribute --node node3 --name watchdog-proof --query; crm_attribute --node node3 --name fencing-proof --query")?;
    pull_cord(site, "node2").context("the loss of the replaced node's peer")?;
    Ok(format!("{summary}; the new node1 survives the loss of node2"))
}

/// Takes a machine away for good, and puts a new one in its place.
fn lose(site: &mut Site, node: &str) -> Result<()> {
    site.unplug(&[node])?;
    site.until_shown("node2", &format!("OFFLINE: [ {node} ]"))?;
    renew(site, node)?;
    site.run("node2", "crm_resource --cleanup; crm_resource --wait").map(drop)
}

fn rounds(site: &mut Site, node: &str, arguments: &str, prepare: Preparation) -> Result<String> {
    let arguments = format!("{arguments} --yes");
    prepare(site)?;
    let began = Instant::now();
    expect(site, node, &arguments, 0, "Done")?;
    let (mut whole, expected) = (began.elapsed(), state(site)?);
    let (mut rng, mut steps) = (Rng::new(SEED), Vec::new());
    while steps.len() < KILLS as usize {
        prepare(site)?;
        // Each tenth of the run gets one kill.
        let (before, delay) = (site.tally()?, whole / KILLS * steps.len() as u32 + rng.span(whole / KILLS));
        // `timeout` kills the whole process group, which has the ssh clients too.
        let script = format!(
            "timeout -s KILL {:.3} systole cluster {arguments} > /tmp/said 2>&1 || [ $? = 137 ]; tee -a /lab/output < /tmp/said",
            delay.as_secs_f64().max(0.001)
        );
        let said = site.run(node, &script)?;
        if said.contains("\nDone") {
            // The host was busier during the first run.
            whole = delay;
            continue;
        }
        steps.push(said.lines().filter(|line| line.starts_with("Step ")).count());
        let context = || format!("after a kill at {delay:.1?}");
        expect(site, node, &arguments, 0, "").with_context(context)?;
        let found = state(site).with_context(context)?;
        ensure!(found == expected, "{}, the nodes have\n{found}\nexpected\n{expected}", context());
        site.expect_since(&before, &[], 0).with_context(context)?;
    }
    Ok(format!("the same cluster after kills in the steps {steps:?}"))
}

fn state(site: &Site) -> Result<String> {
    site.run("node1", "crm_resource --wait")?;
    let keys = NODES.iter().map(|node| site.run(node, KEYS)).collect::<Result<Vec<_>>>()?;
    ensure!(keys.iter().all(|it| *it == keys[0]), "the nodes' keys differ");
    NODES.iter().map(|node| site.run(node, STATE)).collect()
}
