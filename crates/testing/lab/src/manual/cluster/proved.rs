// SPDX-License-Identifier: GPL-2.0-or-later
//! From new machines to a proved cluster: by the page for three servers and for two, and by pcs.

use super::{
    CREATE, NODES, PROOF_TIMEOUT, PROVE, TWO_SERVERS, block, changes, configure, enter, expect, pull_cord,
};
use crate::manual::page::Page;
use crate::manual::site::Site;
use crate::manual::{PCS_PAGE, eventually, until_online};
use anyhow::{Context, Result, ensure};
use std::time::Instant;

const TOWN: &str = "create town node1 node2 node3";

pub fn three(site: &mut Site) -> Result<String> {
    refusals(site).context("refusals")?;
    let (before, began) = (site.tally()?, Instant::now());
    enter(site, CREATE)?;
    let created = began.elapsed();
    configure(site, &[])?;
    let mut prove = block(PROVE)?;
    prove.replace("prove", "prove || [ $? = 111 ]");
    prove.run_within(PROOF_TIMEOUT, &site.testbed, "node1")?;
    let log = "while systemctl is-active --quiet systole-prove; do sleep 1; done; journalctl -o cat -u systole-prove | tee -a /lab/output";
    let log = site.testbed.run_within(PROOF_TIMEOUT, "node2", log)?;
    ensure!(log.lines().any(|line| line == "Done"), "node2 has not finished the tests of node1:\n{log}");
    let proved = began.elapsed();
    expect_resets(site, &before, &NODES, 2)?;

    let before = site.tally()?;
    expect(site, "node1", "prove", 0, "the fence device of node1 has passed")?;
    expect(site, "node1", TOWN, 0, "Nothing to do")?;
    expect(site, "node1", "create city node1 node2 node3 --yes", 113, "use --overwrite")?;
    other_tools(site).context("pcs and crmsh")?;
    site.expect_since(&before, &[], 0)?;
    until_leased(site)?;
    changes::restart(site).context("stopping and starting")?;
    until_leased(site)?;
    // A node that boots can join only if the new key is in effect.
    changes::rotate_key(site).context("changing the key")?;
    until_leased(site)?;
    pull_cord(site, "node2")?;
    broken_device(site).context("a broken device before a watchdog")?;
    Ok(format!("3 commands: created in {} s, proved after {} s", created.as_secs(), proved.as_secs()))
}

fn until_leased(site: &Site) -> Result<()> {
    for node in NODES {
        site.testbed.until_run(node, "cat /run/sbd.lease", |report| report.contains("wait="))?;
    }
    Ok(())
}

/// The watchdog's level then fences the node, which must not prove the device.
fn broken_device(site: &Site) -> Result<()> {
    site.run(
        "node1",
        "crm_resource -r power3 -p pcmk_off_timeout -v 8s; crm_resource -r power3 -p password -v wrong
         crm_standby --node node3 --update on; crm_resource --wait",
    )?;
    let script =
        "! systole rehearse --for-real node3 2>&1; [ $(crm_attribute -N node3 -n fencing-proof -Gq) = 0 ]";
    let said = site.testbed.run_within(PROOF_TIMEOUT, "node1", script)?;
    ensure!(said.contains("only its watchdog"), "the test has printed:\n{said}");
    Ok(())
}

/// Each of these ends before any change.
fn refusals(site: &Site) -> Result<()> {
    site.run(
        "node2",
        "nft 'table inet lab { chain input { type filter hook input priority 0; udp dport 5405 drop; }; }'",
    )?;
    expect(site, "node1", &format!("{TOWN} --yes"), 113, "does not reach node2 (10.99.0.2) on port 5405")?;
    site.run("node2", "nft delete table inet lab; echo SBD_WATCHDOG_DEV=/dev/none > /etc/default/sbd")?;
    expect(site, "node1", &format!("{TOWN} --yes"), 113, "node2 has no /dev/none")?;
    site.run("node2", "rm /etc/default/sbd")?;
    expect(site, "node1", "create town node1 node2=10.99.0.9 --yes", 113, "does not have the address")?;
    site.run("node1", "printf 'Host node3\\nStrictHostKeyChecking yes\\n' | cat - ~/.ssh/config > /tmp/config; mv ~/.ssh/config ~/config; cp /tmp/config ~/.ssh")?;
    expect(site, "node1", &format!("{TOWN} --yes"), 113, "Host key verification failed")?;
    site.run("node1", "mv ~/config ~/.ssh/config")?;
    expect(site, "node1", TOWN, 107, "use --yes")?;
    site.testbed
        .run_all(&[1, 2, 3], |_| "grep -q 'cluster_name: debian' /etc/corosync/corosync.conf".to_owned())
}

/// The cluster may reset a node once more, when it notices the loss that a test has caused.
fn expect_resets(
    site: &mut Site,
    before: &crate::manual::site::Tally,
    nodes: &[&str],
    least: usize,
) -> Result<()> {
    let lost = site.lost_since(before)?;
    let is_proved = |node: &&str| lost.iter().filter(|it| it == node).count() >= least;
    ensure!(
        nodes.iter().all(is_proved),
        "{lost:?} have lost power, expected each of {nodes:?} {least} times"
    );
    site.server().map(drop)
}

fn other_tools(site: &Site) -> Result<()> {
    site.testbed.run_all(&[1, 2, 3], |_| {
        "echo hacluster:lab-only | chpasswd; systemctl start --no-block pcsd".to_owned()
    })?;
    eventually(|| site.run("node1", "pcs host auth -u hacluster -p lab-only node1 node2 node3"))?;
    let script = "exec >> /lab/output
        pcs status; pcs cluster config; pcs stonith sbd config
        [ $(pcs stonith sbd status | grep -c 'YES | YES | YES') = 3 ]
        pcs cluster config update totem join=60; pcs cluster sync
        crm status; crm corosync status; [ $(crm corosync get totem.join) = 60 ]";
    site.run("node1", script).map(drop)
}

pub fn two(site: &mut Site) -> Result<String> {
    let (before, began) = (site.tally()?, Instant::now());
    enter(site, TWO_SERVERS)?;
    let created = began.elapsed();
    configure(site, &["node3", "watchdog"])?;
    // Two servers without a witness do not survive a pulled cord, and the drill says so.
    expect(site, "node3", "prove --via node1 --yes", 2, "node2 was off")?;
    let proved = began.elapsed();
    expect_resets(site, &before, &NODES[..2], 1)?;
    changes::grow(site).context("adding node3")?;
    changes::rewire(site).context("changing the links")?;
    changes::shrink(site).context("removing node3")?;
    Ok(format!(
        "3 commands: created in {} s, proved after {} s; changed without a restart",
        created.as_secs(),
        proved.as_secs()
    ))
}

pub fn by_pcs(site: &mut Site) -> Result<String> {
    site.testbed.run_all(&[1, 2, 3], |_| "systemctl enable --now pcsd".to_owned())?;
    let (began, mut created) = (Instant::now(), None);
    super::save_site(site, &[])?;
    for mut block in Page::read(PCS_PAGE)?.without_installation().setup {
        // pcs would look for the watchdog's driver.
        block.replace("pcs stonith sbd enable", "pcs stonith sbd enable --no-watchdog-validation");
        let nodes = NODES.into_iter().filter(|node| block.is_for(node));
        Vec::from_iter(nodes)
            .into_iter()
            .try_for_each(|node| block.run_within(PROOF_TIMEOUT, &site.testbed, node))?;
        if site.run("node1", "systemctl is-active pacemaker").is_ok() {
            created.get_or_insert_with(|| began.elapsed());
            site.run("node1", "crm_resource --wait")?;
        }
    }
    let proved = began.elapsed();
    until_online(&site.testbed)?;
    changes::rewire(site).context("changing the links")?;
    changes::shrink_without_sbd(site).context("removing node3")?;
    Ok(format!(
        "by pcs: created in {} s, proved after {} s; changed by our commands",
        created.unwrap_or_default().as_secs(),
        proved.as_secs()
    ))
}
