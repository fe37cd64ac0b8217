// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab sites`: two clusters of two nodes share a ticket through booth and an arbitrator. Their resources have
//! the same names, so the trace checker sees a service that is active at both.

use crate::paths::{INSIDE, LabPaths};
use crate::release::Release;
use crate::request::Request;
use crate::runner::{Cell, Results, Runner, verdict};
use crate::setup::{Setup, corosync_conf};
use crate::stack::Stack;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::{Copies, UNTRACED, Workload};
use crate::{names, wait};
use anyhow::{Context, Result, ensure};
use std::time::Duration;

struct Site {
    machines: [usize; 2],
    /// The floating address of its booth daemon.
    address: &'static str,
}

const SITES: [Site; 2] =
    [Site { machines: [1, 2], address: "10.99.0.201" }, Site { machines: [3, 4], address: "10.99.0.202" }];
const ARBITRATOR: usize = 5;
const TOKEN_MS: u32 = 3000;
/// A site that is cut off has `acquire-after` to demote, after its ticket has expired.
const TICKET: &str = "ticket = shop\nexpire = 30\nacquire-after = 15\ntimeout = 2\nretries = 3\n";

static WORKLOAD: Workload = Workload {
    name: "sites",
    copies: &[Copies { name: "store", number: None, has_promoted: true }],
    ..UNTRACED
};

type Steps = fn(&mut Testbed, &Site, &Site) -> Result<()>;

const CELLS: [(&str, Steps); 3] = [("maintenance", maintain), ("hand-over", hand_over), ("split", split)];

pub fn run(runner: &Runner) -> Result<Results> {
    runner.run(CELLS.map(|(name, steps)| {
        let cell = Cell::new(name, move |slot| {
            let testbed = slot.cluster(|paths| boot(paths, &runner.stack), set_up)?;
            let is_first = SITES[0].serves(testbed)?;
            let ran = steps(testbed, &SITES[usize::from(!is_first)], &SITES[usize::from(is_first)]);
            let trace = testbed.read_trace()?;
            let fenced = (1..=ARBITRATOR).map(names::node).filter(|node| trace.losses(node) > 0);
            let mut problems = Vec::from_iter(fenced.map(|node| format!("{node} was fenced")));
            problems.extend(trace.take_violations().into_iter().map(|violation| violation.what));
            verdict(String::new(), problems.into_iter().chain(ran.err().map(|error| format!("{error:#}"))))
        });
        cell.sharing("sites")
    }))
}

/// Debian 12's booth hangs on recent kernels when it looks for its own address.
fn boot(paths: &LabPaths, stack: &Stack) -> Result<Testbed> {
    let stack = stack.on(Release::Trixie);
    let image = stack.image(
        "sites",
        &["booth-pacemaker", "crmsh"],
        concat!(include_str!("tour/agents.sh"), "systemctl disable corosync pacemaker"),
    )?;
    let setup = Setup { members: Some(4), ..Setup::new(&image, ARBITRATOR) };
    Testbed::boot(&paths.with_release(Release::Trixie), &setup, &WORKLOAD)
}

fn set_up(testbed: &mut Testbed) -> Result<()> {
    let members: String = SITES.iter().map(|site| format!("site = {}\n", site.address)).collect();
    let booth = format!("{members}arbitrator = {}\n{TICKET}", names::address(ARBITRATOR));
    std::fs::write(testbed.shared.join("booth.conf"), booth)?;
    testbed.run_all(&[1, 2, 3, 4, ARBITRATOR], |_| {
        format!("install -D {INSIDE}/booth.conf /etc/booth/booth.conf")
    })?;
    testbed.run(&names::node(ARBITRATOR), "systemd-run --unit arbitrator boothd daemon -S")?;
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
        let configuration =
            include_str!("sites/site.crm").replace("NODES", &nodes).replace("ADDRESS", site.address);
        std::fs::write(
            testbed.shared.join("site.crm"),
            configuration.replace("NUMBER", &site.machines[0].to_string()),
        )?;
        testbed.run(&site.node(), &format!("crm --force configure load update {INSIDE}/site.crm"))?;
    }
    SITES.iter().try_for_each(|site| site.until_standby(testbed))?;
    testbed.run(&SITES[0].node(), &format!("booth grant -s {} shop", SITES[0].address))?;
    SITES[0].until_active(testbed)
}

impl Site {
    fn node(&self) -> String {
        names::node(self.machines[0])
    }

    fn serves(&self, testbed: &mut Testbed) -> Result<bool> {
        let trace = testbed.read_trace()?;
        let has = |nodes: Vec<&str>| self.machines.iter().any(|&it| nodes.contains(&&*names::node(it)));
        Ok(has(trace.promoted("store")) && has(trace.runs("address")))
    }

    fn until_active(&self, testbed: &mut Testbed) -> Result<()> {
        wait::until(&format!("the site of {} serves", self.node()), SETTLE_TIMEOUT, || self.serves(testbed))?;
        testbed.until_run(&self.node(), "systole status", |status| !status.contains("ticket"))
    }

    /// A site without the ticket is healthy, and explained by it.
    fn until_standby(&self, testbed: &mut Testbed) -> Result<()> {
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

/// Restarts both nodes of the standby site, which does not disturb the other.
fn maintain(testbed: &mut Testbed, active: &Site, standby: &Site) -> Result<()> {
    let starts = testbed.read_trace()?.starts("address");
    let nodes = standby.machines.map(names::node);
    for (node, from) in nodes.iter().zip(nodes.iter().rev()) {
        let restart =
            format!("systole node restart {node} --yes --exec 'ssh $1 systemctl restart pacemaker'");
        testbed.run_within(Duration::from_secs(300), from, &restart)?;
    }
    standby.until_standby(testbed)?;
    ensure!(
        active.serves(testbed)? && testbed.read_trace()?.starts("address") == starts,
        "the service was interrupted"
    );
    Ok(())
}

fn hand_over(testbed: &mut Testbed, active: &Site, standby: &Site) -> Result<()> {
    testbed.run(&active.node(), "crm_ticket --ticket shop --standby")?;
    active.until_standby(testbed)?;
    testbed.until_run(&active.node(), "systole history --limit 1", |text| text.contains("put in standby"))?;
    let revoke = format!("booth revoke -w -s {} shop; crm_ticket --ticket shop --activate", active.address);
    testbed.run(&active.node(), &revoke)?;
    testbed.run(&standby.node(), &format!("booth grant -s {} shop", standby.address))?;
    standby.until_active(testbed)?;
    active.until_standby(testbed)
}

/// Cuts the active site off from the other and from the arbitrator.
fn split(testbed: &mut Testbed, active: &Site, standby: &Site) -> Result<()> {
    for own in active.machines {
        for other in standby.machines.into_iter().chain([ARBITRATOR]) {
            testbed.ask(&Request::CutLink(names::node(own), names::node(other)))?;
        }
    }
    // The lab cuts links by the machines' own addresses.
    let others = format!(
        "{}, {}, {}, {}",
        standby.address,
        names::address(standby.machines[0]),
        names::address(standby.machines[1]),
        names::address(ARBITRATOR)
    );
    let cut = format!(
        "nft 'table ip split {{ chain in {{ type filter hook input priority 0; ip saddr {{ {others} }} drop; }}; \
         chain out {{ type filter hook output priority 0; ip daddr {{ {others} }} drop; }}; }}'"
    );
    testbed.run_all(&active.machines, |_| cut.clone())?;
    standby.until_active(testbed)?;
    active.until_standby(testbed)?;
    testbed.ask(&Request::Heal)?;
    testbed.run_all(&active.machines, |_| "nft delete table ip split".to_owned())?;
    let leader = format!("leader: {}", standby.address);
    testbed.until_run(&active.node(), &format!("booth list -s {}", active.address), |list| {
        list.contains(&leader)
    })?;
    active.until_standby(testbed)?;
    standby.until_active(testbed)
}
