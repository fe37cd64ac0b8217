// SPDX-License-Identifier: GPL-2.0-or-later
//! The first cluster with pcs, on three machines without cluster packages. A fourth has their BMCs, and is the client.

use super::bare::{self, CLIENT};
use super::page::Page;
use super::{INSTALL, PCS_PAGE, STEP_TIMEOUT, eventually, until_online};
use crate::paths::LabPaths;
use crate::power::{HARDWARE_PACKAGE, HARDWARE_SCRIPT};
use crate::recipes;
use crate::request::Request;
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use anyhow::{Result, ensure};
use std::time::{Duration, Instant};

/// The watchdog timeout that the page sets.
pub(super) const WATCHDOG_S: u32 = 5;

pub(super) fn boot(paths: &LabPaths, stack: &Stack) -> Result<Testbed> {
    boot_for(PCS_PAGE, INSTALL, paths, stack)
}

/// Boots physical servers that can install a page's packages. `kind` names their image.
pub(super) fn boot_for(page: &str, kind: &str, paths: &LabPaths, stack: &Stack) -> Result<Testbed> {
    let script = format!("apt-get install -qy --no-install-recommends {HARDWARE_PACKAGE}\n{HARDWARE_SCRIPT}");
    let image = bare::node_image(stack, kind, &Page::read(page)?.packages(), &script)?;
    bare::boot(paths, stack, [&image; 3], 3, WATCHDOG_S)
}

/// Saves the page's recipe as `site.crm`, with the edits that the page leaves to its reader.
pub(super) fn save_recipe(testbed: &Testbed) -> Result<()> {
    let edit = format!(
        "{}; sed '{}' /usr/share/systole/recipes/web.crm > /root/site.crm",
        recipes::adapt_installed(),
        bare::CIPHER_EDIT
    );
    testbed.run("node1", &edit).map(drop)
}

pub(super) fn test(testbed: &mut Testbed) -> Result<String> {
    for block in Page::read(PCS_PAGE)?.setup {
        block.run(testbed)?;
        save_recipe(testbed)?;
        // The page leaves the waiting to its reader.
        testbed.run_within(
            STEP_TIMEOUT,
            "node1",
            "! systemctl is-active pacemaker || crm_resource --wait",
        )?;
    }
    let own = "[ $(crm_attribute -q -n cluster-name) = town ]; [ /proc/$(tr -d ' ' < /run/sbd.pid)/exe -ef /usr/lib/pacemaker/sbd ]
               hostname > /var/www/html/index.html";
    testbed.run_all(&[1, 2, 3], |_| own.to_owned())?;
    let drill = testbed.run("node1", "systole drill --skip link --all")?;
    ensure!(drill.matches("with today's settings").count() == 3, "not each node was really fenced: {drill}");
    let Failover { victim, successor, outage } = pull_cord(testbed)?;

    let switched = testbed.read_trace()?.switched(CLIENT, &victim);
    testbed.run_within(
        STEP_TIMEOUT,
        &successor,
        &format!("crm_resource --cleanup; crm_resource --wait; stonith_admin --reboot {victim}"),
    )?;
    ensure!(
        testbed.read_trace()?.switched(CLIENT, &victim) == switched + 2,
        "the BMC has not switched {victim} off and on"
    );
    until_online(testbed)?;
    tune(testbed, &successor)?;
    ensure!(server(testbed)? == successor, "the service has not stayed on {successor}");
    Ok(format!(
        "the drill finds no obstacle, IPMI fences, tuning works, and a pulled power cord costs {:.1} s",
        outage.as_secs_f64()
    ))
}

/// Returns the node that answers the client. Each has its name as its web page.
fn server(testbed: &Testbed) -> Result<String> {
    Ok(testbed.run(CLIENT, "curl -sf -m 2 10.99.0.10")?.trim().to_owned())
}

pub(super) struct Failover {
    victim: String,
    successor: String,
    pub outage: Duration,
}

/// Waits for the leases, cuts the power of the serving node and its BMC until another serves, and waits for its return.
pub(super) fn pull_cord(testbed: &Testbed) -> Result<Failover> {
    for node in testbed.members() {
        testbed.until_run(node, "cat /run/sbd.lease", |report| report.contains("wait="))?;
    }
    let (victim, began) = (server(testbed)?, Instant::now());
    testbed.run(CLIENT, &format!("systemctl stop bmc@{victim}"))?;
    testbed.ask(&Request::Crash(victim.clone()))?;
    let (successor, outage) = (eventually(|| server(testbed))?, began.elapsed());
    testbed.run(CLIENT, &format!("systemctl start bmc@{victim}"))?;
    testbed.ask(&Request::Boot(victim.clone()))?;
    until_online(testbed)?;
    Ok(Failover { victim, successor, outage })
}

/// Lowers Corosync's timeouts, and raises them as far as SBD allows.
fn tune(testbed: &Testbed, node: &str) -> Result<()> {
    let tune = "systole tune --duration 10s --margin 1 --yes --apply";
    for (options, code, token_ms) in [
        ("--tolerate 500ms", 0, 875..1000),
        ("crm --tolerate 1s", 0, 1750..2000),
        ("--tolerate 9s", 107, 1750..2000),
    ] {
        testbed.run_within(STEP_TIMEOUT, node, &format!("set +e; {tune} {options} >&2; [ $? = {code} ]"))?;
        for member in testbed.members() {
            let found =
                testbed.run(member, "corosync-cmapctl -g runtime.config.totem.token | cut -d= -f2")?;
            ensure!(
                token_ms.contains(&found.trim().parse::<u32>()?),
                "after {tune} {options}, {member} has a token of {found}"
            );
        }
    }
    Ok(())
}
