// SPDX-License-Identifier: GPL-2.0-or-later
//! Two clusters of two nodes and an arbitrator in one lab: boots and splits them, and tells which one has the ticket `shop`.

use crate::paths::{INSIDE, LabPaths};
use crate::release::Release;
use crate::request::Request;
use crate::runner::verdict;
use crate::setup::{Setup, corosync_conf};
use crate::stack::Stack;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::Workload;
use crate::{names, wait};
use anyhow::{Context, Result, ensure};
use std::time::Duration;

pub(crate) struct Site {
    pub machines: [usize; 2],
    /// The floating address of its booth daemon.
    pub address: &'static str,
}

pub(crate) const SITES: [Site; 2] =
    [Site { machines: [1, 2], address: "10.99.0.201" }, Site { machines: [3, 4], address: "10.99.0.202" }];
pub(crate) const ARBITRATOR: usize = 5;
const TOKEN_MS: u32 = 3000;

/// Boots Debian 13, because Debian 12's booth hangs on recent kernels when it looks for its own address. The image is named
/// after the workload, and gets `packages` and then `script`.
pub(crate) fn boot(
    paths: &LabPaths,
    stack: &Stack,
    workload: &'static Workload,
    packages: &[&str],
    script: &str,
) -> Result<Testbed> {
    let script =
        [include_str!("../tour/agents.sh"), "systemctl disable corosync pacemaker\n", script].concat();
    let image = stack.on(Release::Trixie).image(workload.name, &[packages, &["crmsh"]].concat(), &script)?;
    let setup = Setup { members: Some(4), ..Setup::new(&image, ARBITRATOR) };
    Testbed::boot(&paths.with_release(Release::Trixie), &setup, workload)
}

/// Starts a cluster with fencing at each site.
pub(crate) fn form(testbed: &mut Testbed) -> Result<()> {
    for site in &SITES {
        let members = site.machines.map(|machine| (machine, names::node(machine)));
        std::fs::write(testbed.shared.join("site.conf"), corosync_conf(TOKEN_MS, &members, None))?;
        let start = format!("cp {INSIDE}/site.conf /etc/corosync/corosync.conf; systemctl start pacemaker");
        testbed.run_all(&site.machines, |_| start.clone())?;
    }
    for site in &SITES {
        let nodes = site.machines.map(names::node).join(" ");
        testbed.until_run(&site.node(), "crm_mon -1", |status| {
            status.contains(&format!("Online: [ {nodes} ]"))
        })?;
        // The host's load must not throttle the machines.
        let fencing = format!(
            "crm_attribute -n load-threshold -v 10000%
             crm --force configure primitive power stonith:fence_lab params pcmk_host_list='{nodes}'"
        );
        testbed.run(&site.node(), &fencing)?;
    }
    Ok(())
}

/// Cuts the active site off from the other and from the arbitrator, until the other serves. That may take `takeover`. The
/// service must stay there when the links return.
pub(crate) fn split(testbed: &mut Testbed, active: &Site, standby: &Site, takeover: Duration) -> Result<()> {
    for own in active.machines {
        for other in standby.machines.into_iter().chain([ARBITRATOR]) {
            testbed.ask(&Request::CutLink(names::node(own), names::node(other)))?;
        }
    }
    wait::until("the other site takes over", takeover, || standby.serves(testbed))?;
    standby.until_active(testbed)?;
    active.until_standby(testbed)?;
    testbed.ask(&Request::Heal)?;
    let leader = format!("leader: {}", standby.address);
    testbed.until_run(&active.node(), &format!("booth list -s {}", active.address), |list| {
        list.contains(&leader)
    })?;
    active.until_standby(testbed)?;
    standby.until_active(testbed)
}

/// Returns a cell's result, unless the trace shows a fenced node or the service at both sites.
pub(crate) fn judge(testbed: &mut Testbed, result: Result<String>) -> Result<String> {
    let trace = testbed.read_trace()?;
    let fenced = (1..=ARBITRATOR).map(names::node).filter(|node| trace.losses(node) > 0);
    let mut problems = Vec::from_iter(fenced.map(|node| format!("{node} was fenced")));
    problems.extend(trace.take_violations().into_iter().map(|violation| violation.what));
    problems.extend(result.as_ref().err().map(|error| format!("{error:#}")));
    verdict(result.unwrap_or_default(), problems)
}

impl Site {
    pub fn node(&self) -> String {
        names::node(self.machines[0])
    }

    /// Whether the workload's primitives run here, and its clones are promoted here.
    pub fn serves(&self, testbed: &mut Testbed) -> Result<bool> {
        let workload = testbed.workload();
        let trace = testbed.read_trace()?;
        let has = |nodes: Vec<&str>| self.machines.iter().any(|&it| nodes.contains(&&*names::node(it)));
        Ok(workload.together.iter().all(|resource| has(trace.runs(resource)))
            && workload.copies.iter().all(|clone| has(trace.promoted(clone.name))))
    }

    pub fn until_active(&self, testbed: &mut Testbed) -> Result<()> {
        wait::until(&format!("the site of {} serves", self.node()), SETTLE_TIMEOUT, || self.serves(testbed))?;
        testbed.until_run(&self.node(), "systole status", |status| !status.contains("ticket"))
    }

    /// A site without the ticket is healthy, and explained by it.
    pub fn until_standby(&self, testbed: &mut Testbed) -> Result<()> {
        for command in ["systole status", "systole explain"] {
            let is_explained = |text: &str| text.contains("ticket shop");
            testbed
                .until_run(&self.node(), command, is_explained)
                .with_context(|| format!("{command} names no ticket"))?;
        }
        ensure!(!self.serves(testbed)?, "the site of {} serves without the ticket", self.node());
        Ok(())
    }
}
