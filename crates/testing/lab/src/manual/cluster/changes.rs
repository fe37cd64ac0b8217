// SPDX-License-Identifier: GPL-2.0-or-later
//! The page's changes of a running cluster. None may reset a node or restart the site, unless it says so.

use super::{ADD, ADD_LINK, ADDRESS, COPY, KEY, REMOVE, STOP, enter, expect, save_site};
use crate::manual::site::Site;
use crate::manual::until_online;
use anyhow::{Result, ensure};

const RING: &str = "corosync-quorumtool -s | grep '^Ring ID'";

/// Stops and starts the whole cluster. The site starts once.
pub fn restart(site: &mut Site) -> Result<()> {
    site.server()?;
    let before = site.tally()?;
    enter(site, STOP)?;
    site.server()?;
    expect(site, "node2", "start", 0, "Nothing to do")?;
    site.expect_since(&before, &[], 1)
}

/// Changes Corosync's key.
pub fn rotate_key(site: &mut Site) -> Result<()> {
    const DIGESTS: &str = "cat /etc/corosync/authkey* | sha256sum";
    site.server()?;
    let (before, ring, old) = (site.tally()?, site.run("node1", RING)?, site.run("node1", DIGESTS)?);
    enter(site, KEY)?;
    let new = site.run("node1", DIGESTS)?;
    ensure!(new != old && site.run("node3", DIGESTS)? == new, "the nodes do not have one new key");
    ensure!(site.run("node1", RING)? == ring, "Corosync has formed a new ring");
    site.expect_since(&before, &[], 0)
}

/// Adds node3 to two servers.
pub fn grow(site: &mut Site) -> Result<()> {
    expect(site, "node1", "add node3 --yes", 113, "no fence device is configured for node3")?;
    save_site(site, &["watchdog"])?;
    site.run(
        "node1",
        "systole config apply --yes --no-wait /root/site.crm >&2; cibsecret stash power1 password >&2",
    )?;
    site.server()?;
    let before = site.tally()?;
    enter(site, ADD)?;
    until_online(&site.testbed)?;
    site.run(
        "node3",
        "[ $(cibsecret get power1 password) = secret ]; ! corosync-quorumtool -s | grep 2Node",
    )?;
    site.server()?;
    let lost = site.lost_since(&before)?;
    ensure!(
        !lost.is_empty() && lost.iter().all(|node| node == "node3"),
        "{lost:?} have lost power, expected node3"
    );
    site.expect_since(&before, &vec!["node3"; lost.len()], 0)?;
    expect(site, "node1", "add node3", 0, "Nothing to do")
}

/// Changes an address, adds a link and copies a file, on three nodes.
pub fn rewire(site: &mut Site) -> Result<()> {
    site.server()?;
    let (before, ring) = (site.tally()?, site.run("node1", RING)?);
    // `systole tune`, pcs and crmsh write such a section, which Corosync counts as a link.
    let section = r"sed -i 's/^totem {/&\ninterface {\nlinknumber: 0\nknet_link_priority: 5\n}/' /etc/corosync/corosync.conf";
    site.testbed.run_all(&[1, 2, 3], |_| section.to_owned())?;
    site.run("node3", "corosync-cfgtool -R; ip address add 10.99.0.33/24 dev host0")?;
    enter(site, ADDRESS)?;
    site.run("node2", "corosync-cmapctl nodelist | grep -q 'ring0_addr.* 10.99.0.33$'; ! grep ring7 /etc/corosync/corosync.conf")?;
    site.run("node2", "grep -qx 'knet_link_priority: 5' /etc/corosync/corosync.conf")?;
    site.testbed.run_all(&[1, 2, 3], |number| format!("ip address add 10.99.1.{number}/24 dev host0"))?;
    enter(site, ADD_LINK)?;
    site.run("node2", "[ $(corosync-cmapctl -m stats | grep -c 'node[13].link[01].connected.* 1$') = 4 ]")?;
    // The machine would not have the new address after a reboot.
    expect(site, "node2", "address node3=10.99.0.3 --yes", 0, "Done")?;
    expect(site, "node2", "address node3=10.99.0.3", 0, "Nothing to do")?;

    site.run("node1", "echo '# copied' >> /etc/nginx/nginx.conf; chown www-data:adm /etc/nginx/nginx.conf")?;
    enter(site, COPY)?;
    site.run(
        "node3",
        "grep -q '# copied' /etc/nginx/nginx.conf; [ $(stat -c %U:%G /etc/nginx/nginx.conf) = www-data:adm ]",
    )?;
    expect(site, "node1", "copy /etc/nginx/nginx.conf", 0, "Nothing to do")?;
    site.server()?;
    ensure!(site.run("node1", RING)? == ring, "Corosync has formed a new ring");
    site.expect_since(&before, &[], 0)
}

/// Removes node3 while it serves.
pub fn shrink(site: &mut Site) -> Result<()> {
    site.serve_on("node3")?;
    let before = site.tally()?;
    site.run("node1", "crm_attribute --name maintenance-mode --update true")?;
    expect(site, "node1", "remove node3 --yes", 113, "would go on running on node3")?;
    site.run("node1", "crm_attribute --name maintenance-mode --delete; crm_resource --wait")?;
    enter(site, REMOVE)?;
    expect_pair(site)?;
    site.expect_since(&before, &[], 1)
}

/// Removes node3 from a cluster that fences by watchdog.
pub fn shrink_without_sbd(site: &mut Site) -> Result<()> {
    let before = site.tally()?;
    expect(site, "node1", "remove node3 --yes", 113, "use --witness")?;
    let script =
        "cibadmin --delete-all --force --xpath '//fencing-level'; crm --force configure delete watchdog
        crm_attribute --name stonith-watchdog-timeout --delete";
    site.run("node1", script)?;
    enter(site, REMOVE)?;
    expect_pair(site)?;
    site.testbed.run_all(&[1, 2], |_| "! pidof sbd".to_owned())?;
    let lost = site.lost_since(&before)?;
    ensure!(lost.is_empty(), "{lost:?} have lost power");
    Ok(())
}

fn expect_pair(site: &mut Site) -> Result<()> {
    site.server()?;
    site.run(
        "node2",
        "corosync-quorumtool -s | grep -q '2Node Quorate'; crm_mon -1 | grep -q 'Online: . node1 node2 .$'",
    )?;
    site.run("node2", "! crm_node --list | grep node3")?;
    site.run("node3", "[ ! -e /etc/corosync/authkey ]; ! systemctl is-enabled pacemaker corosync")?;
    expect(site, "node1", "remove node3", 0, "Nothing to do")
}
