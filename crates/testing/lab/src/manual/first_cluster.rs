// SPDX-License-Identifier: GPL-2.0-or-later
//! The installation page, on machines that have neither pcs nor crmsh. It must take few commands, and only ours.

use super::cluster::PROOF_TIMEOUT;
use super::page::{Block, Page};
use super::{eventually, install, until_online};
use crate::runner::Cell;
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use anyhow::{Result, anyhow, ensure};
use std::time::Instant;

const CELL: &str = "first-cluster";
const PAGE: &str = "install";
/// The limit on the commands after the installation, the proof included.
const COMMANDS_MAX: usize = 8;

pub(super) fn cell(stack: &Stack) -> Cell<'_> {
    Cell::new(CELL, |slot| {
        test(slot.cluster(|paths| install::boot_for(PAGE, CELL, paths, stack), |_| Ok(()))?)
    })
}

/// Returns the page's blocks, all of which the cell types.
fn blocks() -> Result<[Block; 6]> {
    let blocks = Page::read(PAGE)?.setup;
    blocks.try_into().map_err(|all: Vec<_>| anyhow!("{PAGE}.md has {} blocks, expected 6", all.len()))
}

/// Counts the commands after the installation. Fails if they are too many, or one is not ours.
fn count_commands() -> Result<usize> {
    let [_, rest @ ..] = blocks()?;
    let commands = Vec::from_iter(rest.iter().flat_map(Block::commands));
    let is_ours = |command: &&str| command.starts_with("systole ") && !command.contains([';', '&', '|']);
    ensure!(commands.iter().all(is_ours), "{PAGE}.md needs more than systole: {commands:#?}");
    ensure!(commands.len() <= COMMANDS_MAX, "{PAGE}.md takes over {COMMANDS_MAX} commands: {commands:#?}");
    Ok(commands.len())
}

fn test(testbed: &mut Testbed) -> Result<String> {
    let count = count_commands()?;
    let [installation, mut create, mut fence, service, mut prove, result] = blocks()?;
    installation.run(testbed)?;
    let prepare = "if command -v pcs || command -v crm; then exit 1; fi; lab-hardware; hostname > /var/www/html/index.html; sync";
    testbed.run_all(&[1, 2, 3], |_| prepare.to_owned())?;

    // The reader answers the questions. The simulated BMC does not list its ciphers, which ipmitool would wait for.
    create.replace("create", "create --yes");
    fence.replace("systole fence", "echo secret | systole fence");
    fence.replace("lanplus=1", "lanplus=1 cipher=3");
    prove.replace("prove", "prove --yes || [ $? = 111 ]");
    let began = Instant::now();
    [create, fence, service].iter().try_for_each(|block| block.run(testbed))?;
    let served = began.elapsed();
    prove.run_within(PROOF_TIMEOUT, testbed, "node1")?;
    testbed.run_within(
        PROOF_TIMEOUT,
        "node2",
        "while systemctl is-active --quiet systole-prove; do sleep 1; done",
    )?;
    until_online(testbed)?;
    result.run(testbed)?;
    let proved = began.elapsed();
    for node in testbed.members().to_vec() {
        let resets = testbed.read_trace()?.losses(&node);
        ensure!(
            resets >= 2,
            "{node} was reset {resets} times, expected one by its watchdog and one by its device"
        );
    }
    eventually(|| testbed.run("node1", "systole status >&2"))?;

    let outage = install::pull_cord(testbed)?.outage;
    Ok(format!(
        "{count} commands without pcs and crmsh: served after {} s, proved after {} s; a pulled power cord costs {:.1} s",
        served.as_secs(),
        proved.as_secs(),
        outage.as_secs_f64()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_cluster_takes_seven_commands_and_no_cluster_shell() {
        assert_eq!(count_commands().unwrap(), 7);
        let page = Page::read(PAGE).unwrap();
        assert!(!page.packages().iter().any(|name| matches!(*name, "pcs" | "crmsh")));
    }
}
