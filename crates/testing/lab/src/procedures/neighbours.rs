// SPDX-License-Identifier: GPL-2.0-or-later
//! Kills a daemon under Debian's sbd, `crm_mon --daemonize` and booth, and checks that each of them still does its job.

use super::cluster::Cluster;
use super::configuration::WATCHDOG_S;
use super::nodes;
use super::topology::HOST;
use crate::names;
use anyhow::{Context, Result};
use std::time::Duration;

/// The ticket in booth.conf. It is renewed every 10 s, and outlasts a reset.
const TICKET: &str = "ticket = site\nexpire = 600\nrenewal-freq = 10\ntimeout = 2\nretries = 3\n";
/// booth's ID for the first machine, which it derives from the address and logs at its start.
const SITE_ID: u32 = 1_936_685_719;

pub fn kill(cluster: &mut Cluster, program: &str) -> Result<()> {
    let node = names::node(HOST);
    start(cluster)?;
    check_neighbours(cluster)?;

    // With its start time, because a daemon may get the same PID after a reset.
    let identify =
        format!("pid=$(pgrep --oldest --full '^[^ ]*/{program}'); cut -d ' ' -f 1,22 /proc/$pid/stat");
    let killed = cluster.run(HOST, &identify)?;
    cluster.testbed.signal(&node, "KILL", program)?;
    cluster.testbed.until_run(&node, &identify, |process| process != killed)?;
    // A reset can take sbd's timeout and then the watchdog's.
    std::thread::sleep(Duration::from_secs((2 * WATCHDOG_S).into()));
    cluster.recover()?;
    check_neighbours(cluster)?;

    // The policy leaves the service running without quorum, so only an sbd that still follows the CIB prevents a double run.
    cluster.run(HOST, "crm_resource --cleanup")?;
    cluster.reset()?;
    nodes::cut_active(cluster)
}

/// Starts booth, with the first machine as its site and the others as arbitrators, and `crm_mon`.
fn start(cluster: &mut Cluster) -> Result<()> {
    cluster.administer("crm_attribute --name no-quorum-policy --update freeze")?;
    let role = |machine| if machine == HOST { "site" } else { "arbitrator" };
    let line = |machine| format!("{} = {}\n", role(machine), names::address(machine));
    let members: String = cluster.machines().into_iter().map(line).collect();
    std::fs::write(cluster.testbed.shared.join("booth.conf"), members + TICKET)?;
    // booth takes over a ticket that the CIB grants to it. Its client would hang: see neighbours.sh.
    let state = format!("-S owner -v {SITE_ID} -S term -v 1 -S expires -v $(($(date +%s) + 600))");
    cluster.run(HOST, &format!("crm_ticket --ticket site --grant --force {state}"))?;
    for machine in cluster.machines().into_iter().rev() {
        cluster.run(machine, "systemctl start lab-booth")?;
    }
    cluster.run(HOST, "systemctl start lab-monitor").map(drop)
}

/// Waits until booth has written a new expiry into the CIB, and the running `crm_mon` shows a new node attribute.
fn check_neighbours(cluster: &Cluster) -> Result<()> {
    let (testbed, node) = (&cluster.testbed, names::node(HOST));
    let query = "sleep 1; crm_ticket --ticket site --get-attr expires";
    let expiry = cluster.run(HOST, query)?;
    testbed.until_run(&node, query, |now| now != expiry).context("booth does not renew its ticket")?;
    let mark = format!("mark-{}", expiry.trim());
    cluster.run(HOST, &format!("crm_attribute --node {node} --name mark --update {mark}"))?;
    testbed
        .until_run(&node, "sleep 1; cat /run/status.xml", |status| status.contains(&mark))
        .context("crm_mon is stale")
}
