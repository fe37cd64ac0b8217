// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster whose services all run on `node1`: a file system, a web server with its address, a unit and a promoted instance.

use super::cases::{Case, Fault, Shape};
use super::forecast::Outcome;
use crate::names;
use crate::paths::{INSIDE, LabPaths};
use crate::request::Request;
use crate::setup::{self, Setup};
use crate::tour::event::{self, Event};
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::{Copies, UNTRACED, Workload};
use crate::trace;
use anyhow::{Result, ensure};
use std::time::{Duration, Instant};

const TOKEN_MS: u32 = 3000;
/// Services that do not run again within this time count as lost. It covers two attempts of a start on each node.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(35);
/// A fault has been noticed within this time, and a fenced node has booted.
const DETECTION_TIME: Duration = Duration::from_secs(20);
const QUIET: Duration = Duration::from_secs(2);

/// The host's load must not throttle the machines. A fenced node stays off, so that it cannot mend the defect.
const CONFIGURATION: &str = "property stonith-action=off load-threshold=10000%
rsc_defaults resource-stickiness=1000
op_defaults timeout=60s
primitive power stonith:fence_lab params pcmk_host_list=\"node1 node2 node3\"
primitive disk ocf:heartbeat:Filesystem params device=/dev/site directory=/srv/site fstype=ext4 op monitor interval=30s
primitive web ocf:heartbeat:nginx params configfile=/etc/site/nginx.conf op monitor interval=5s
primitive vip ocf:heartbeat:IPaddr2 params ip=10.99.0.100 cidr_netmask=24 nic=site op monitor interval=30s
group site web vip
primitive job systemd:job op monitor interval=5s
primitive store ocf:pacemaker:Stateful op monitor interval=5s role=Promoted op monitor interval=1h role=Unpromoted
clone stores store meta promotable=true
location home { disk site job } 100: node1
location promoted-home stores role=Promoted 3: node1
";

/// The web server runs, and a client could reach it: its interface has a carrier, and no firewall drops the request.
const SERVES: &str = "pidof nginx; ip link show site | grep LOWER_UP; curl -sf -m 2 localhost";

static WORKLOAD: Workload =
    Workload { copies: &[Copies { name: "store", number: None, has_promoted: true }], ..UNTRACED };

pub(super) fn boot(paths: &LabPaths, image: &str, shape: Shape) -> Result<Testbed> {
    let members = if matches!(shape, Shape::Three | Shape::TwoLinks) { 3 } else { 2 };
    let qnetd = (shape == Shape::QuorumDevice).then_some(3);
    let listed = Vec::from_iter((1..=members).map(|number| (number, names::node(number))));
    let edit = |line: &str| match shape {
        Shape::TwoLinks if line.contains("ring0") => {
            format!("{line}\n{}\n", line.replace("ring0", "ring1"))
        }
        Shape::TwoByMajority if line.contains("two_node") => String::new(),
        _ => format!("{line}\n"),
    };
    let corosync_conf = String::from_iter(setup::corosync_conf(TOKEN_MS, &listed, qnetd).lines().map(edit));
    let setup =
        Setup { members: Some(members), disk: Some(16), ..Setup::new(image, qnetd.unwrap_or(members)) };
    Testbed::boot_with(paths, setup, &corosync_conf, &WORKLOAD)
}

/// Starts the services, and then hides the defect. No probe or monitor may give it away.
pub(super) fn prepare(testbed: &mut Testbed, case: &Case) -> Result<()> {
    if case.shape == Shape::QuorumDevice {
        testbed.run("node3", "systemctl start corosync-qnetd")?;
        testbed.run_all(&[1, 2], |_| "systemctl start corosync-qdevice".to_owned())?;
    }
    let members = Vec::from_iter(1..=testbed.members().len());
    let devices =
        "ln -s shared /dev/site; ip link add site up type veth peer name site-end; ip link set site-end up";
    testbed.run_all(&members, |_| devices.to_owned())?;
    testbed.until_online()?;
    std::fs::write(testbed.shared.join("site.crm"), CONFIGURATION)?;
    testbed.run(
        "node1",
        &format!("mkfs.ext4 -qF /dev/shared; crm --force configure load update {INSIDE}/site.crm"),
    )?;
    testbed.rest(QUIET, SETTLE_TIMEOUT)?;
    testbed.run("node1", case.on_first)?;
    testbed.run_all(&members[1..], |_| case.on_others.to_owned())?;
    testbed.rest(QUIET, SETTLE_TIMEOUT)?;
    let before = observe(testbed, trace::now())?;
    ensure!(
        before.places.iter().all(|(.., nodes)| nodes == &["node1"]),
        "the services do not all run on node1: {before:?}"
    );
    Ok(())
}

pub(super) fn suffer(testbed: &mut Testbed, fault: Fault) -> Result<Outcome> {
    let (since, began) = (trace::now(), Instant::now());
    match fault {
        Fault::PowerCut => drop(testbed.ask(&Request::Crash("node1".to_owned()))?),
        Fault::Kill => {
            testbed.note(&["node1", "died", "web"]);
            // Otherwise the master may replace a worker before it is killed itself.
            testbed.signal("node1", "STOP", "nginx")?;
            testbed.signal("node1", "KILL", "nginx")?;
        }
        Fault::Link => testbed.run_all(&[1, 2, 3], |_| super::cases::CUT_LINK_1.replace("5406", "5405"))?,
        Fault::QuorumDevice => drop(testbed.run("node3", "systemctl stop corosync-qnetd")?),
    }
    std::thread::sleep(DETECTION_TIME);
    loop {
        let outcome = observe(testbed, since)?;
        // The cluster may have ended a double run by now.
        if !testbed.read_trace()?.take_violations().is_empty() {
            return Ok(Outcome { has_survived: false, ..outcome });
        }
        if outcome.has_survived || began.elapsed() > RECOVERY_TIMEOUT {
            return Ok(outcome);
        }
        std::thread::sleep(QUIET);
    }
}

/// The services have survived if each runs exactly once, by the word of their agents and of systemd.
fn observe(testbed: &mut Testbed, since: Duration) -> Result<Outcome> {
    let owned = |nodes: Vec<&str>| Vec::from_iter(nodes.into_iter().map(str::to_owned));
    let checker = testbed.read_trace()?;
    let mut places = Vec::from(["disk", "web", "vip"].map(|id| (id, false, owned(checker.runs(id)))));
    places.push(("store", true, owned(checker.promoted("store"))));
    // The trace has a killed server as running until its agent says otherwise.
    for (.., nodes) in places.iter_mut().filter(|(id, ..)| *id == "web") {
        nodes.retain(|node| testbed.run(node, SERVES).is_ok());
    }
    let runs_job = |node: &&String| testbed.run(node, "systemctl is-active job").is_ok();
    places.push(("job", false, testbed.members().iter().filter(runs_job).cloned().collect()));
    let is_start = |event: &Event| matches!(event, Event::Done { action, code: 0, .. } if action == "start" || action == "promote");
    let last = testbed.history()?.lines().filter_map(event::parse).rfind(|it| is_start(&it.event));
    let took = last.and_then(|it| it.at.checked_sub(since));
    Ok(Outcome { has_survived: places.iter().all(|(.., nodes)| nodes.len() == 1), places, took })
}
