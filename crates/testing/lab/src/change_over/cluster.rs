// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster of a change-over: its set-up with Debian's Pacemaker, and the checks that follow every step.

use super::cell::Topology;
use super::configuration::{self, MEMBERS, REMOTE, SBD_DEVICE};
use super::verdict::{self, Allowed};
use crate::names;
use crate::paths::LabPaths;
use crate::procedures::configuration::{TOKEN_MS, WATCHDOG_S};
use crate::request::Request;
use crate::setup::Setup;
use crate::tour::testbed::{ADDRESS, SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::SITE;
use crate::tour::{Disk, steady_state};
use crate::wait;
use anyhow::{Context, Result, anyhow};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

/// The pause between two queries. Each may start tools in a machine, which costs CPU time that other labs need.
const POLL_INTERVAL: Duration = Duration::from_millis(400);
/// The time that the lab may take to end a machine.
const RESET_DELAY: Duration = Duration::from_secs(3);
/// The time limit of an installation. Unpacking a debug package takes long on a loaded host.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(300);
/// Prints the feature sets and schemas of the live CIB and of every stored one. The archived CIBs show a change that
/// was undone.
const VERSIONS: &str = r#"cibadmin --query > /run/cib.xml
    grep -hs '<cib ' /run/cib.xml /var/lib/pacemaker/cib/cib.xml /var/lib/pacemaker/cib/cib-*.raw |
        grep -Eo '(crm_feature_set|validate-with)="[^"]*"'"#;

pub struct Cluster {
    /// Declared before the testbed, whose directory holds its file, so that it is dropped first.
    sbd_disk: Option<Disk>,
    pub testbed: Testbed,
    pub topology: Topology,
    /// The faults of all steps so far.
    pub faults: Vec<String>,
    /// The CIB's `crm_feature_set` and `validate-with` attributes, with every value that has been seen.
    versions: BTreeSet<String>,
    /// The length of the trace that has been checked, in bytes.
    checked: usize,
    /// The number of power cuts so far. Any further loss of power is a reset.
    power_cuts: usize,
}

impl Cluster {
    /// Boots the machines. The cluster software does not run until [`Cluster::set_up`].
    pub fn boot(paths: &LabPaths, image: &str, topology: Topology) -> Result<Cluster> {
        let setup = Setup {
            members: Some(MEMBERS.len()),
            token: TOKEN_MS,
            disk: Some(SITE.disk_mb),
            watchdog: WATCHDOG_S,
            ..Setup::new(image, MEMBERS.len() + usize::from(topology == Topology::Remote))
        };
        let testbed = Testbed::boot(paths, &setup, &SITE)?;
        let sbd_disk = (topology == Topology::SbdDisk).then(|| Disk::make(&testbed, 0)).transpose()?;
        let (faults, versions) = Default::default();
        Ok(Cluster { sbd_disk, testbed, topology, faults, versions, checked: 0, power_cuts: 0 })
    }

    /// Starts the cluster with Debian's Pacemaker, and offers `packages` to the machines in /lab.
    pub fn set_up(&mut self, packages: &[String]) -> Result<()> {
        for (index, package) in packages.iter().enumerate() {
            std::fs::copy(package, self.testbed.shared.join(format!("{index}.deb")))
                .with_context(|| format!("cannot copy {package}"))?;
        }
        let machines: Vec<usize> = (1..=self.nodes().len()).collect();
        let configuration = configuration::configuration(self.topology, &machines);
        std::fs::write(self.testbed.shared.join("configuration.xml"), configuration.to_string())?;
        self.testbed.run("node1", SITE.on_first)?;
        // With the configuration on disk before the first start, its short dc-deadtime applies at once.
        self.testbed.run(
            "node1",
            "install -m 666 /dev/null /lab/alerts
             export CIB_file=/lab/cib.xml
             cibadmin --empty > $CIB_file
             cibadmin --replace --scope configuration --xml-file /lab/configuration.xml",
        )?;
        self.arm_sbd()?;
        if self.topology == Topology::Remote {
            let remote = names::node(REMOTE);
            self.install(&remote, "pacemaker-remote")?;
            self.testbed.run(&remote, "systemctl --quiet enable --now pacemaker_remote")?;
        }
        let install = "install -o hacluster -g haclient -m 600 /lab/cib.xml /var/lib/pacemaker/cib
             systemctl --quiet enable corosync pacemaker";
        self.testbed.run_all(&MEMBERS, |_| install.to_owned())?;
        self.testbed.ask(&Request::Watch(SocketAddr::from(ADDRESS)))?;
        self.step("start", Allowed::AnyStop, |cluster| cluster.start())
    }

    /// Starts Pacemaker on all members once Corosync's membership is complete: otherwise a slow node would be fenced.
    pub fn start(&self) -> Result<()> {
        let start = format!(
            "systemctl start corosync
             until [ $(corosync-cmapctl runtime.members | grep -c 'status.*joined') = {} ]; do sleep 0.5; done
             systemctl start pacemaker",
            MEMBERS.len()
        );
        self.testbed.run_all(&MEMBERS, |_| start.clone())
    }

    fn arm_sbd(&self) -> Result<()> {
        if !self.topology.has_sbd() {
            return Ok(());
        }
        let (nodes, disks) = match &self.sbd_disk {
            Some(disk) => (format!("b {SBD_DEVICE} 0600 root root - {}\n", disk.number()?), SBD_DEVICE),
            None => (String::new(), ""),
        };
        // No delay at start-up: a node gets its power back only after its fencing is complete.
        let settings = format!("nodes='{nodes}' disks={disks} own=0 watchdog={WATCHDOG_S} debian_delay=no\n");
        self.testbed.run_all(&MEMBERS, |_| [&settings, include_str!("../tour/cases/sbd/arm.sh")].concat())?;
        if self.sbd_disk.is_some() {
            self.testbed
                .run("node1", &format!("sbd -d {disks} -1 {WATCHDOG_S} -4 {} create", 2 * WATCHDOG_S))?;
        }
        Ok(())
    }

    /// The members, then the remote node.
    pub fn nodes(&self) -> Vec<String> {
        [self.testbed.members(), self.testbed.remotes()].concat()
    }

    /// Runs `apt install` on a node. The output goes to the journal, so that it is part of the evidence.
    pub fn install(&self, node: &str, arguments: &str) -> Result<()> {
        // The way back begins with the removal of the empty packages, which need not be there.
        let apt = format!(
            "! dpkg-query --show --showformat='${{Version}}' pacemaker | grep -q systole ||
                 systemd-cat -t apt dpkg --remove pacemaker pacemaker-cli-utils pacemaker-common pacemaker-remote \\
                     pacemaker-resource-agents
             DEBIAN_FRONTEND=noninteractive systemd-cat -t apt apt install --yes {arguments}"
        );
        self.testbed.run_within(INSTALL_TIMEOUT, node, &apt).map(drop)
    }

    pub fn cut_power(&mut self, node: &str) -> Result<()> {
        self.power_cuts += 1;
        self.testbed.ask(&Request::Crash(node.to_owned())).map(drop)
    }

    /// Runs a step, waits until the cluster has settled, and records the step's faults. An error means that the
    /// change-over cannot go on.
    pub fn step(
        &mut self,
        name: &str,
        allowed: Allowed<'_>,
        act: impl FnOnce(&mut Cluster) -> Result<()>,
    ) -> Result<()> {
        // The time of day relates the trace to the journals.
        let clock = self.testbed.run("node1", "date +%T")?;
        self.testbed.note(&["step", clock.trim(), name]);
        let ran = act(self).and_then(|()| self.settle()).and_then(|()| self.new_versions());
        if ran.is_err() {
            // A reset ends the commands in a machine before the trace records it.
            std::thread::sleep(RESET_DELAY);
        }
        let trace = self.testbed.history()?;
        let complete = trace.rfind('\n').map_or(0, |end| end + 1);
        let (before, during) = trace[..complete].split_at(std::mem::replace(&mut self.checked, complete));
        let watchdog = self.topology.has_sbd().then_some(Duration::from_secs(WATCHDOG_S.into()));
        let mut faults = verdict::faults(before, during, allowed, watchdog);
        faults.extend(ran.iter().flatten().cloned());
        self.faults.extend(faults.iter().map(|fault| format!("{name}: {fault}")));
        ran.map(drop).context(name.to_owned())
    }

    /// Wraps a condition. After a reset it counts as met, so that a wait ends, and its value is an error.
    fn unless_reset<F>(&self, mut check: F) -> impl FnMut(&mut Testbed) -> Result<Result<()>> + use<F>
    where
        F: FnMut(&mut Testbed) -> Result<()>,
    {
        let (nodes, power_cuts) = (self.nodes(), self.power_cuts);
        move |testbed| {
            let checker = testbed.read_trace()?;
            if nodes.iter().map(|node| checker.losses(node)).sum::<usize>() > power_cuts {
                return Ok(Err(anyhow!("given up after a reset")));
            }
            check(testbed).map(Ok)
        }
    }

    /// Waits until `check` succeeds. Fails at once if a machine is reset.
    pub fn wait(&mut self, check: impl FnMut(&mut Testbed) -> Result<()>) -> Result<()> {
        let mut check = self.unless_reset(check);
        wait::retry(SETTLE_TIMEOUT, POLL_INTERVAL, || check(&mut self.testbed))?
    }

    /// Waits until the cluster has settled, the client is served, and the clone runs on every node.
    fn settle(&mut self) -> Result<()> {
        let nodes = self.nodes();
        let check = self.unless_reset(|testbed| steady_state::check(&SITE, testbed.read_trace()?, &nodes));
        // The trace of the next step shows any later activity.
        self.testbed.settle_when(Duration::ZERO, SETTLE_TIMEOUT, check)?
    }

    /// Returns a fault for each feature set or schema that a member has, and that no member had before.
    fn new_versions(&mut self) -> Result<Vec<String>> {
        let mut faults = Vec::new();
        if self.topology == Topology::Raised {
            return Ok(faults);
        }
        for node in self.testbed.members() {
            for version in self.testbed.run(node, VERSIONS)?.lines() {
                let name = version.split('=').next().unwrap_or_default();
                let old = self.versions.iter().find(|old| old.starts_with(name)).cloned();
                if self.versions.insert(version.to_owned()) {
                    faults.extend(old.map(|old| format!("a CIB on {node} has {version} after {old}")));
                }
            }
        }
        Ok(faults)
    }
}
