// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab power`: the test of a watchdog, and fence agents that wait for a dead BMC.

mod cluster;

use crate::manual::eventually;
use crate::request::Request;
use crate::runner::{Cell, Results, Runner, Slot};
use crate::stack::Stack;
use crate::vm;
use anyhow::{Context, Result};
use cluster::{Cluster, SURVIVORS, VICTIM};

pub fn run(runner: &Runner) -> Result<Results> {
    let stack = &runner.stack;
    let mut cells = vec![Cell::new("rehearsal", |slot| rehearse(containers(slot, stack)?)).sharing("power")];
    for (name, script) in [
        ("fencer-killed", "pkill -KILL -f 'pacemaker-fence[d]'"),
        ("fencer-stopped", "pkill -TERM -f 'pacemaker-fence[d]'"),
    ] {
        cells
            .push(Cell::new(name, move |slot| end_fencer(containers(slot, stack)?, script)).sharing("power"));
    }
    runner.run(cells)
}

fn containers<'a>(slot: &'a mut Slot, stack: &Stack) -> Result<&'a mut Cluster> {
    let image = || stack.image("power", &["crmsh"], cluster::SCRIPT);
    slot.cluster(|paths| Cluster::boot(paths, &image()?, false), Cluster::set_up)
}

/// The rehearsal on virtual machines, with the kernel's driver for their watchdog.
pub(crate) fn kernel_cell(stack: &Stack) -> Cell<'_> {
    Cell::new("watchdog-rehearsal", move |slot| {
        let (packages, script) =
            ([&vm::PACKAGES[..], &["crmsh"]].concat(), [cluster::SCRIPT, vm::SCRIPT].concat());
        let image = || stack.image("power-vm", &packages, &script);
        rehearse(slot.cluster(|paths| Cluster::boot(paths, &image()?, true), Cluster::set_up)?)
    })
}

/// Ends the fencer whose agent still waits for a lost node's BMC. The agent must not stay behind, where it could reset that node later.
fn end_fencer(cluster: &Cluster, script: &str) -> Result<String> {
    cluster.without_bmc(|| {
        cluster.testbed.ask(&Request::Crash(VICTIM.to_owned()))?;
        // The ledger may still have the entry of an earlier cell.
        let new_entry = format!("find /run/systole-fence-agents -type f -newer /lab/dead-{VICTIM} | grep .");
        let runs_agent = |node: &&str| cluster.run(node, &new_entry).is_ok();
        let delegate =
            eventually(|| SURVIVORS.into_iter().find(runs_agent).context("no node runs a fence agent"))?;
        cluster.run(delegate, &format!("date +%s > /run/since; {script}"))?;
        let news = "journalctl -t pacemaker-fenced --since @$(cat /run/since)";
        cluster.testbed.until_run(delegate, news, |log| log.contains("Killed the agent for 'reboot'"))?;
        Ok("the agent was killed".to_owned())
    })
}

/// Has `systole rehearse` let the watchdog of an idle node fire.
fn rehearse(cluster: &Cluster) -> Result<String> {
    cluster.run("node1", &format!("crm_standby --node {VICTIM} --update on; crm_resource --wait"))?;
    let script = format!(
        "systole rehearse --for-real --watchdog {VICTIM} | head -1
         crm_attribute -N {VICTIM} -n watchdog-fired-ms -G > /dev/null; crm_standby --node {VICTIM} --delete > /dev/null"
    );
    cluster.without_bmc(|| Ok(cluster.run("node1", &script)?.trim().to_owned()))
}
