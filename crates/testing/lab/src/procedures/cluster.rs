// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster of one topology in a lab: its set-up, and the stopping and starting of its nodes.

use super::configuration::{self, TOKEN_MS, WATCHDOG_S};
use super::topology::{AUXILIARY, HOST, Topology};
use crate::names;
use crate::paths::LabPaths;
use crate::setup::{self, Setup};
use crate::tour::testbed::Testbed;
use crate::tour::workload::{CONTAINERS, PROCEDURES};
use anyhow::Result;
use xml::Element;

/// The role of the machine [`Topology::extra`] when the cluster is set up.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Extra {
    Absent,
    /// Booted, and unknown to the cluster.
    Spare,
    /// A cluster node, or a remote node in the remote topology.
    Joined,
}

/// The services that are stopped or started on a cluster node. A remote node has only pacemaker-remoted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Layer {
    Pacemaker,
    /// Pacemaker, Corosync, and with Corosync its quorum device and SBD.
    All,
}

pub struct Cluster {
    pub testbed: Testbed,
    pub topology: Topology,
    /// Corosync's node list: machine numbers and node names.
    pub members: Vec<(usize, String)>,
    /// The remote nodes, likewise.
    pub remotes: Vec<(usize, String)>,
    /// The numbers of the machines on which a procedure has stopped Pacemaker.
    stopped: Vec<usize>,
    has_neighbours: bool,
}

impl Cluster {
    /// Boots the machines. The cluster software does not run until [`Cluster::set_up`].
    pub fn boot(paths: &LabPaths, image: &str, topology: Topology, extra: Extra) -> Result<Cluster> {
        let machines = topology.machines() + usize::from(extra != Extra::Absent);
        let disk = (topology == Topology::SbdDisk).then_some(PROCEDURES.disk_mb);
        let setup = Setup { token: TOKEN_MS, disk, watchdog: WATCHDOG_S, ..Setup::new(image, machines) };
        let testbed = Testbed::boot(paths, &setup, &PROCEDURES)?;
        let node = |machine| (machine, names::node(machine));
        let mut members: Vec<_> = (1..=topology.members()).map(node).collect();
        let mut remotes = Vec::new();
        let joined = (extra == Extra::Joined).then(|| node(topology.extra()));
        match topology {
            Topology::Remote => remotes.extend([node(AUXILIARY)].into_iter().chain(joined)),
            _ => members.extend(joined),
        }
        Ok(Cluster { testbed, topology, members, remotes, stopped: Vec::new(), has_neighbours: false })
    }

    /// Installs Debian's sbd, `crm_mon` and booth. [`Cluster::set_up`] then uses that sbd.
    pub fn install_neighbours(&mut self) -> Result<()> {
        self.has_neighbours = true;
        self.testbed.run_all(&self.machines(), |_| include_str!("neighbours.sh").to_owned())
    }

    /// Configures and starts the cluster.
    pub fn set_up(&mut self) -> Result<()> {
        self.testbed.run_all(&self.machines(), |machine| self.provisioning(machine))?;
        if self.topology == Topology::Qdevice {
            self.run(AUXILIARY, "systemctl start corosync-qnetd")?;
        }
        if self.topology == Topology::SbdDisk {
            self.run(
                HOST,
                &format!("/usr/local/sbin/sbd -d /dev/shared -1 {WATCHDOG_S} -4 {} create", 2 * WATCHDOG_S),
            )?;
        }
        self.write_node_list()?;
        // With the configuration on disk before the first start, its short dc-deadtime applies at once.
        let file =
            self.share("configuration.xml", &configuration::configuration(self.topology, &self.remotes))?;
        let build = format!(
            "cibadmin --empty > $CIB_file; cibadmin --replace --scope configuration --xml-file {file}"
        );
        self.run(HOST, &format!("export CIB_file=/lab/cib.xml; {build}"))?;
        let install = "install -o hacluster -g haclient -m 600 /lab/cib.xml /var/lib/pacemaker/cib";
        self.testbed.run_all(&self.member_machines(), |_| install.to_owned())?;
        self.start(&self.machines(), Layer::All)
    }

    /// Returns the script that prepares a machine for its role in the topology.
    pub fn provisioning(&self, machine: usize) -> String {
        if self.is_remote(machine) {
            return "systemctl --quiet enable pacemaker_remote".to_owned();
        }
        let mut script = format!("systemctl --quiet enable {} pacemaker\n", self.corosync_units());
        if self.topology.has_sbd() {
            let disks = if self.topology == Topology::SbdDisk { "/dev/shared" } else { "" };
            // No delay at start-up: a node that is reset stays cut off until its fencing is complete. That does not hold
            // for a reset after a daemon was killed.
            let (own, delay) =
                if self.has_neighbours { (0, (3 * WATCHDOG_S).to_string()) } else { (1, "no".to_owned()) };
            script += &format!("nodes= disks={disks} own={own} watchdog={WATCHDOG_S} debian_delay={delay}\n");
            script += include_str!("../tour/cases/sbd/arm.sh");
            script += "ln -s \"$program\" /usr/local/sbin/sbd\n";
        }
        if self.topology.has_containers() {
            script += CONTAINERS.on_each;
        }
        script
    }

    fn corosync_units(&self) -> &'static str {
        if self.topology == Topology::Qdevice { "corosync corosync-qdevice" } else { "corosync" }
    }

    /// Writes corosync.conf on all members.
    pub fn write_node_list(&self) -> Result<()> {
        let qnetd = (self.topology == Topology::Qdevice).then_some(AUXILIARY);
        let text = setup::corosync_conf(TOKEN_MS, &self.members, qnetd);
        std::fs::write(self.testbed.shared.join("corosync.conf"), text)?;
        self.testbed.run_all(&self.member_machines(), |_| "cp /lab/corosync.conf /etc/corosync".to_owned())
    }

    /// Writes XML to a file that all machines see, and returns its path there.
    pub fn share(&self, name: &str, xml: &Element) -> Result<String> {
        std::fs::write(self.testbed.shared.join(name), xml.to_string())?;
        Ok(format!("/lab/{name}"))
    }

    pub fn member_machines(&self) -> Vec<usize> {
        self.members.iter().map(|(machine, _)| *machine).collect()
    }

    /// The machines of all members, then those of all remote nodes.
    pub fn machines(&self) -> Vec<usize> {
        self.members.iter().chain(&self.remotes).map(|(machine, _)| *machine).collect()
    }

    pub fn is_remote(&self, machine: usize) -> bool {
        self.remotes.iter().any(|(remote, _)| *remote == machine)
    }

    /// The members on which Pacemaker should be running.
    pub fn running_members(&self) -> Vec<(usize, String)> {
        self.members.iter().filter(|(machine, _)| !self.stopped.contains(machine)).cloned().collect()
    }

    /// Runs a shell script on a machine, and returns its output.
    pub fn run(&self, machine: usize, script: &str) -> Result<String> {
        self.testbed.run(&names::node(machine), script)
    }

    /// Stops nodes at once, as `pcs cluster stop` does: Corosync only after Pacemaker has stopped on all, so that none
    /// loses quorum while it has resources. Remote nodes go last.
    pub fn stop(&mut self, machines: &[usize], layer: Layer) -> Result<()> {
        let (remotes, members): (Vec<_>, Vec<_>) =
            machines.iter().partition(|machine| self.is_remote(**machine));
        self.stopped.extend(machines);
        self.testbed.run_all(&members, |_| "systemctl stop pacemaker".to_owned())?;
        self.testbed.run_all(&remotes, |_| "systemctl stop pacemaker_remote".to_owned())?;
        if layer == Layer::All {
            self.testbed.run_all(&members, |_| format!("systemctl stop {}", self.corosync_units()))?;
        }
        Ok(())
    }

    /// Starts nodes at once. Pacemaker starts after Corosync's membership is complete: otherwise a slow node would be
    /// fenced.
    pub fn start(&mut self, machines: &[usize], layer: Layer) -> Result<()> {
        let (remotes, members): (Vec<_>, Vec<_>) =
            machines.iter().partition(|machine| self.is_remote(**machine));
        self.stopped.retain(|machine| !machines.contains(machine));
        for remote in remotes {
            // Retried, because the cluster may be fencing the machine over the stop.
            self.testbed.until_run(&names::node(remote), "systemctl start pacemaker_remote", |_| true)?;
        }
        if layer == Layer::All {
            let joined = "$(corosync-cmapctl runtime.members | grep -c 'status.*joined')";
            let wait = format!("until [ {joined} = {} ]; do sleep 0.5; done", self.members.len());
            self.testbed
                .run_all(&members, |_| format!("systemctl start {}; {wait}", self.corosync_units()))?;
        }
        self.testbed.run_all(&members, |_| "systemctl start pacemaker".to_owned())
    }
}
