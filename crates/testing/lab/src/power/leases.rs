// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing like that of the manual's first cluster: a BMC for each node, the watchdog as second level, and leases.

use crate::manual::{STEP_TIMEOUT, until_online};
use crate::names;
use crate::paths::LabPaths;
use crate::request::Request;
use crate::setup::{self, Setup};
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use anyhow::{Result, ensure};
use std::fmt::Write as _;

/// The part of an image's script that installs the BMCs' agent.
pub(crate) const SCRIPT: &str = include_str!("image.sh");

/// The timeouts of a cluster.
#[derive(Clone, Copy)]
pub(crate) struct Tuning {
    pub name: &'static str,
    pub token_ms: u32,
    /// Further settings of `totem`.
    pub totem: &'static str,
    pub watchdog_s: u32,
}

pub(crate) fn boot(paths: &LabPaths, image: &str, size: usize, tuning: Tuning) -> Result<Testbed> {
    let members = Vec::from_iter((1..=size).map(|number| (number, names::node(number))));
    let totem = format!("totem {{\n{}", tuning.totem);
    let corosync_conf = setup::corosync_conf(tuning.token_ms, &members, None).replace("totem {\n", &totem);
    let setup = Setup { watchdog: tuning.watchdog_s, ..Setup::new(image, size) };
    Testbed::boot_with(paths, setup, &corosync_conf, &UNTRACED)
}

/// Starts SBD, and applies the fencing configuration together with further `resources`.
pub(crate) fn enable(testbed: &Testbed, tuning: Tuning, is_virtual: bool, resources: &str) -> Result<()> {
    let run = |node: &str, script: &str| testbed.run_within(STEP_TIMEOUT, node, script).map(drop);
    until_online(testbed)?;
    // A container's watchdog takes no ioctl.
    let (timeout_s, options) = (tuning.watchdog_s, if is_virtual { "" } else { "-T" });
    let enable = format!(
        "systemctl stop corosync; printf '%s\\n' SBD_WATCHDOG_TIMEOUT={timeout_s} SBD_OPTS={options} > /etc/default/sbd
         systemctl --quiet enable systole-sbd; sync"
    );
    for script in ["systemctl stop pacemaker", &enable, "systemctl start --no-block pacemaker"] {
        testbed.members().iter().try_for_each(|node| run(node, script))?;
    }
    until_online(testbed)?;
    let (mut site, mut levels) = (String::new(), "fencing_topology".to_owned());
    for node in testbed.members() {
        let _ = writeln!(
            site,
            "primitive power-{node} stonith:fence_bmc params plug={node} pcmk_host_list={node} op monitor interval=60s"
        );
        let _ = write!(levels, " {node}: power-{node} watchdog");
    }
    let _ = writeln!(
        site,
        "primitive watchdog stonith:fence_watchdog\n{levels}\n{resources}\n\
         property stonith-watchdog-timeout=60s fencing-watchdog-lease=true load-threshold=10000%"
    );
    std::fs::write(testbed.shared.join("site.crm"), site)?;
    run("node1", "systole config apply --yes /lab/site.crm")
}

/// Waits until all nodes are online with leases.
pub(crate) fn until_held(testbed: &Testbed) -> Result<()> {
    until_online(testbed)?;
    let holds =
        |node: &String| testbed.until_run(node, "cat /run/sbd.lease", |report| report.contains("wait="));
    testbed.members().iter().try_for_each(holds)
}

pub(crate) fn silence_bmc(testbed: &Testbed, node: &str) -> Result<()> {
    Ok(std::fs::write(testbed.shared.join(format!("dead-{node}")), "")?)
}

/// Mends a node's BMC, and powers the node on.
pub(crate) fn plug_in(testbed: &Testbed, node: &str) -> Result<()> {
    std::fs::remove_file(testbed.shared.join(format!("dead-{node}")))?;
    testbed.ask(&Request::Boot(node.to_owned())).map(drop)
}

/// Fails unless the fencing history on `witness` has the victim's own watchdog as the delegate.
pub(crate) fn check_fenced_by_watchdog(testbed: &Testbed, witness: &str, victim: &str) -> Result<()> {
    let history = testbed.run_within(STEP_TIMEOUT, witness, &format!("stonith_admin --history {victim}"))?;
    ensure!(history.contains(&format!("delegate={victim}")), "not fenced by its watchdog: {history}");
    Ok(())
}
