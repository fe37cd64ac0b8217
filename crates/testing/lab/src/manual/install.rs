// SPDX-License-Identifier: GPL-2.0-or-later
//! The installation page on three machines without cluster packages. A fourth has their BMCs, and is the client.

use super::page::Page;
use super::{INSTALL, STEP_TIMEOUT, eventually, until_online};
use crate::paths::LabPaths;
use crate::request::Request;
use crate::setup::Setup;
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::{image, recipes};
use anyhow::{Result, ensure};
use std::time::Instant;

const CLIENT: &str = "node4";
const BMC_IMAGE: &str = "bmc";
/// The watchdog timeout that the page sets.
const WATCHDOG_S: u32 = 5;

pub(super) fn boot(paths: &LabPaths, stack: &Stack) -> Result<Testbed> {
    let name = &*stack.image_name(INSTALL);
    let empty = (1..)
        .zip(stack.empty_packages()?)
        .map(|(number, file)| format!("{file}:/root/pacemaker{number}_all.deb"));
    let copies = Vec::from_iter(empty.chain([format!("{}:/root/systole_lab.deb", stack.package()?)]));
    let script = format!(
        "cd /root; set -- {}\n{}",
        Page::read(INSTALL)?.packages().join(" "),
        include_str!("bare.sh")
    );
    image::ensure_made(
        paths,
        &image::Options::new(name, &Vec::from_iter(copies.iter().map(String::as_str)), &script),
    )?;
    image::ensure_made(paths, &image::Options::new(BMC_IMAGE, &["openipmi"], include_str!("bmc.sh")))?;
    let images = [name, name, name, BMC_IMAGE].map(str::to_owned).to_vec();
    let setup = Setup {
        images,
        members: Some(3),
        token: 0,
        corosync: None,
        disk: None,
        srv: None,
        watchdog: WATCHDOG_S,
    };
    Testbed::boot(paths, &setup, &UNTRACED)
}

pub(super) fn test(testbed: &mut Testbed) -> Result<String> {
    testbed.run_all(&[1, 2, 3], |_| "rm -r /etc/corosync".to_owned())?;
    for block in Page::read(INSTALL)?.setup {
        block.run(testbed)?;
        // What the page leaves to its reader: editing the recipe, and waiting. The simulator does not list its ciphers,
        // which ipmitool would wait for.
        let edit = format!(
            "{}; sed 's/lanplus=1/& cipher=3/' /usr/share/systole/recipes/web.crm > /root/site.crm",
            recipes::adapt_installed()
        );
        testbed.run("node1", &edit)?;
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
    let server =
        |testbed: &Testbed| anyhow::Ok(testbed.run(CLIENT, "curl -sf -m 2 10.99.0.10")?.trim().to_owned());

    let (victim, began) = (server(testbed)?, Instant::now());
    testbed.run(CLIENT, &format!("systemctl stop bmc@{victim}"))?;
    testbed.ask(&Request::Crash(victim.clone()))?;
    let (successor, outage) = (eventually(|| server(testbed))?, began.elapsed());
    testbed.run(CLIENT, &format!("systemctl start bmc@{victim}"))?;
    testbed.ask(&Request::Boot(victim.clone()))?;
    until_online(testbed)?;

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
        "the drill finds no obstacle, IPMI fences, tuning works, and a pulled power cord costs {} s",
        outage.as_secs()
    ))
}

/// Lowers Corosync's timeouts through pcs, and raises them through crmsh as far as SBD allows.
fn tune(testbed: &Testbed, node: &str) -> Result<()> {
    let tune = "systole tune --duration 10s --margin 1 --yes --apply";
    for (options, code, token_ms) in [
        ("pcs --tolerate 500ms", 0, 875..1000),
        ("crm --tolerate 1s", 0, 1750..2000),
        ("pcs --tolerate 9s", 107, 1750..2000),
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
