// SPDX-License-Identifier: GPL-2.0-or-later
//! The page on disasters, with the cluster of the installation page. A lost machine comes back with a new disk.

use super::bare;
use super::page::{Block, Page};
use super::site::{self, Site, Step};
use super::{PCS_PAGE, eventually, install};
use crate::paths::LabPaths;
use crate::runner::Cell;
use crate::stack::Stack;
use anyhow::{Result, ensure};

const PAGE: &str = "disaster";
const BACKUP: &str = "Make a backup";
const LAST_NODE: &str = "One node is left";
const REBUILD: &str = "All nodes are lost";
const CHECK: &str = "Check the result";
const TWO_SERVERS: &str = "With two servers";
const NODES: [&str; 3] = ["node1", "node2", "node3"];

/// Prints what a node must have again after a recovery, alike on all nodes.
const STATE: &str = "for scope in resources constraints fencing-topology rsc_defaults; do cibadmin --query --scope $scope; done
    cibadmin --query --scope crm_config | grep -v last-lrm-refresh | sort
    crm_attribute --node node3 --name rack --query
    cd /etc; sha256sum corosync/corosync.conf corosync/authkey pacemaker/authkey default/systole
    grep ^SBD default/sbd | sed s/$(hostname)/ITSELF/ | sort
    cibsecret get power1 password";

const SET_UP: [Step; 2] =
    [("installing", |site| site.enter(&installation()?)), ("forming the cluster", form)];
const FAIL_OVER: Step = ("a failover afterwards", |site| site.fail_over(&check()?));
const CELLS: [(&str, Step); 2] =
    [("last-node", ("going on with node1", go_on_alone)), ("all-nodes-lost", ("rebuilding", rebuild))];

pub(super) fn cells(stack: &Stack) -> [Cell<'_>; 2] {
    CELLS.map(|(name, step)| {
        let cell = Cell::new(name, move |slot| {
            slot.cluster(|paths| boot(paths, stack), |site| site.take(&SET_UP))?.take(&[step, FAIL_OVER])?;
            Ok("the site has started once, the configuration is intact, and a failover works".to_owned())
        });
        cell.sharing(PAGE)
    })
}

/// The blocks that lower the votes, confirm that the others are off, and restore the votes.
pub(super) fn last_node_blocks() -> Result<[Block; 3]> {
    Page::blocks(PAGE, LAST_NODE)
}

pub(super) fn device_blocks() -> Result<[Block; 2]> {
    Page::blocks(PAGE, TWO_SERVERS)
}

fn installation() -> Result<Block> {
    Page::blocks(PCS_PAGE, "1. Install").map(|[block]| block)
}

fn check() -> Result<Block> {
    Page::blocks(PAGE, CHECK).map(|[block]| block)
}

fn boot(paths: &LabPaths, stack: &Stack) -> Result<Site> {
    let image = site::image(stack, PAGE, &Page::read(PCS_PAGE)?.packages())?;
    let testbed = bare::boot(paths, stack, [&image; 3], NODES.len(), install::WATCHDOG_S)?;
    Ok(Site { testbed, paths: paths.clone() })
}

fn form(site: &mut Site) -> Result<()> {
    let [form] = Page::blocks(PCS_PAGE, "2. Form the cluster")?;
    let [apply] = Page::blocks(PCS_PAGE, "3. Configure fencing and a service")?;
    site.enter(&form)?;
    install::save_recipe(&site.testbed)?;
    site.enter(&apply)?;
    site.server()?;
    // With this, node1 can be fenced only if the backup has the secrets.
    site.run("node1", "cibsecret stash power1 password >&2")?;
    site.run("node1", "crm_attribute --node node3 --name rack --update 7")?;
    site.expect_whole(&check()?)
}

/// Makes a backup, and copies it out of the cluster.
fn back_up(site: &Site) -> Result<()> {
    let [backup] = Page::blocks(PAGE, BACKUP)?;
    site.enter(&backup)?;
    site.run("node1", "cp -a /root/backup /lab").map(drop)
}

/// Boots a machine of the same name with a new disk.
fn renew(site: &mut Site, node: &str) -> Result<()> {
    bare::replace_disk(&mut site.testbed, &site.paths, node)?;
    site.plug_in(node)?;
    site.run(node, "[ ! -e /var/lib/pacemaker ]; [ ! -e /etc/corosync/authkey ]").map(drop)
}

fn expect_state(site: &Site, expected: &str) -> Result<()> {
    NODES.iter().try_for_each(|node| {
        let found = site.run(node, STATE)?;
        ensure!(found == expected, "{node} has\n{found}\nexpected\n{expected}");
        Ok(())
    })
}

fn go_on_alone(site: &mut Site) -> Result<()> {
    let [lower_votes, confirm, restore_votes] = last_node_blocks()?;
    site.serve_on("node2")?;
    let before = site.tally()?;
    site.unplug(&["node2", "node3"])?;
    site.expect_waiting("node1")?;

    site.enter(&lower_votes)?;
    site.until_shown("node1", "partition with quorum")?;
    site.until_shown("node1", "node2: UNCLEAN")?;
    site.note_off("reader", "node2");
    site.enter(&confirm)?;
    site.expect_server("node1")?;
    // The returning nodes have to get this change, and must not undo it.
    site.run(
        "node1",
        "crm_resource --resource web --meta --set-parameter failure-timeout --parameter-value 1h",
    )?;
    let state = site.run("node1", STATE)?;

    site.plug_in("node2")?;
    site.until_shown("node1", "Online: [ node1 node2 ]")?;
    site.enter(&restore_votes)?;
    eventually(|| site.run("node1", "corosync-quorumtool -s | grep -x 'Expected votes: *3 *'"))?;
    site.plug_in("node3")?;
    site.expect_whole(&check()?)?;
    site.expect_since(&before, &["node2", "node3"], 1)?;
    expect_state(site, &state)
}

fn rebuild(site: &mut Site) -> Result<()> {
    let [mut restore, start] = Page::blocks(PAGE, REBUILD)?;
    restore.replace("cluster restore", "cluster restore --yes");
    back_up(site)?;
    let (state, before) = (site.run("node1", STATE)?, site.tally()?);
    site.unplug(&NODES)?;
    for node in NODES {
        site.note_off("reader", node);
        renew(site, node)?;
    }
    site.run("node1", "cp -a /lab/backup /root")?;
    site.enter(&installation()?)?;
    site.enter(&restore)?;
    site.expect_since(&before, &NODES, 0)?;
    site.enter(&start)?;
    site.server()?;
    site.expect_since(&before, &NODES, 1)?;
    Page::blocks::<3>(PCS_PAGE, "4. Prove it")?.iter().try_for_each(|block| site.enter(block))?;
    site.expect_whole(&check()?)?;
    expect_state(site, &state)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_section_with_commands_is_typed() {
        assert_eq!(Page::read(PAGE).unwrap().headings(), [BACKUP, LAST_NODE, REBUILD, CHECK, TWO_SERVERS]);
    }
}
