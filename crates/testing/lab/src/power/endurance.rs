// SPDX-License-Identifier: GPL-2.0-or-later
//! Half an hour of everything that a lease has to outlast, on five nodes.

use super::cluster::Cluster;
use crate::request::Request;
use anyhow::Result;
use std::time::{Duration, Instant};

const DURATION: Duration = Duration::from_secs(30 * 60);

/// Keeps the CIB and the ring busy.
const CHURN: &str = "systemctl is-active -q churn || systemd-run -q -u churn sh -c \
                     'while sleep 1; do attrd_updater -n churn -U $$(date +%%N); done'";

/// Each takes the round's number, which varies the nodes and the times.
const TRIALS: [fn(&Cluster, usize) -> Result<()>; 6] =
    [lose_one, lose_two, restart_daemons, reload, maintenance, overload];

pub(super) fn test(cluster: &mut Cluster) -> Result<String> {
    let (began, mut count) = (Instant::now(), 0);
    while began.elapsed() < DURATION {
        // The search for the DC asks only nodes that the trace shows as powered.
        cluster.testbed.read_trace()?;
        cluster.testbed.members().iter().try_for_each(|node| cluster.run(node, CHURN).map(drop))?;
        TRIALS[count % TRIALS.len()](cluster, count / TRIALS.len())?;
        count += 1;
    }
    Ok(format!("{count} trials in {} minutes; no healthy node was reset", began.elapsed().as_secs() / 60))
}

fn node(cluster: &Cluster, number: usize) -> &str {
    let members = cluster.testbed.members();
    &members[number % members.len()]
}

/// Runs the steps, after which the cluster must be whole without a reset.
fn harmless(cluster: &Cluster, steps: impl FnOnce() -> Result<()>) -> Result<()> {
    cluster.sparing_all_but(&[], || steps().and_then(|()| cluster.until_whole()))
}

fn lose(cluster: &Cluster, victims: &[&str], gap: Duration) -> Result<()> {
    cluster.sparing_all_but(victims, || {
        for victim in victims {
            cluster.silence_bmc(victim)?;
            cluster.testbed.ask(&Request::Crash((*victim).to_owned()))?;
            std::thread::sleep(gap);
        }
        let witness = cluster.testbed.members().iter().find(|node| !victims.contains(&node.as_str()));
        let are_fenced = |text: &str| text.contains("OFFLINE") && !text.contains("UNCLEAN");
        witness.iter().try_for_each(|node| cluster.testbed.until_run(node, "crm_mon -1", are_fenced))?;
        cluster.restore(victims)
    })
}

fn lose_one(cluster: &Cluster, _round: usize) -> Result<()> {
    lose(cluster, &[&cluster.testbed.dc()?], Duration::ZERO)
}

/// The second loss comes late in the detection of the first, which gives the longest stall.
fn lose_two(cluster: &Cluster, round: usize) -> Result<()> {
    let gap = Duration::from_millis(1_700 + 100 * (round % 6) as u64);
    lose(cluster, &[node(cluster, round), node(cluster, round + 2)], gap)
}

fn restart_daemons(cluster: &Cluster, round: usize) -> Result<()> {
    harmless(cluster, || {
        cluster.testbed.signal(&cluster.testbed.dc()?, "KILL", "pacemaker-controld")?;
        cluster.until_whole()?;
        let daemon = ["pacemaker-based", "pacemaker-fenced", "pacemaker-attrd"][round % 3];
        cluster.testbed.signal(node(cluster, round), "KILL", daemon)?;
        cluster.run(node(cluster, round + 1), "pkill -KILL -P $(cat /run/sbd.pid)").map(drop)
    })
}

fn reload(cluster: &Cluster, round: usize) -> Result<()> {
    harmless(cluster, || {
        for token_ms in [3_000, 1_000] {
            let edit = format!("sed -i 's/token: .*/token: {token_ms}/' /etc/corosync/corosync.conf");
            cluster.testbed.members().iter().try_for_each(|node| cluster.run(node, &edit).map(drop))?;
            cluster.run(node(cluster, round), "corosync-cfgtool -R; sleep 5")?;
        }
        // The next trials are to meet the shorter lease.
        let is_short = |status: &str| status.contains("counts as fenced within 7.");
        cluster.testbed.until_run(node(cluster, round), "systole status || true", is_short)
    })
}

fn maintenance(cluster: &Cluster, round: usize) -> Result<()> {
    harmless(cluster, || {
        let (server, other) = (cluster.server()?, node(cluster, round));
        cluster.run(other, "crm_attribute -n maintenance-mode -v true; crm_resource --wait")?;
        for node in [&*server, other] {
            cluster.run(node, "systemctl stop pacemaker; sleep 3; systemctl stop corosync; sleep 8; systemctl start pacemaker")?;
        }
        cluster.testbed.until_online()?;
        cluster.run(other, "crm_resource --wait; crm_attribute -n maintenance-mode -D").map(drop)
    })
}

fn overload(cluster: &Cluster, _round: usize) -> Result<()> {
    let script =
        "for _ in 1 2 3 4; do timeout 15 sh -c 'while :; do cibadmin -Q; done > /dev/null' & done; wait";
    harmless(cluster, || cluster.testbed.run_all(&[1, 2, 3, 4, 5], |_| script.to_owned()))
}
