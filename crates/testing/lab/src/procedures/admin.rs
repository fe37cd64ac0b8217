// SPDX-License-Identifier: GPL-2.0-or-later
//! Procedures that keep the set of nodes. Each undoes its changes to the configuration, so the next can use the same
//! cluster.

use super::cluster::{Cluster, Layer};
use super::configuration::{self, DEVICE};
use super::topology::{HOST, Topology};
use crate::names;
use crate::tour::FENCING_TIMEOUT;
use anyhow::{Result, ensure};
use xml::Element;

/// The part of the cluster that is put into maintenance.
#[derive(Clone, Copy)]
pub enum Scope {
    Cluster,
    Node,
    Resource,
}

impl Cluster {
    /// Runs an administrator's command on the first node, and waits for its effects.
    pub fn administer(&mut self, command: &str) -> Result<()> {
        self.run(HOST, command)?;
        self.settle()
    }

    /// Adds an element to a section of the configuration.
    pub fn create(&mut self, section: &str, xml: &Element) -> Result<()> {
        self.administer(&format!(
            "cibadmin --create --scope {section} --xml-file {}",
            self.share("new.xml", xml)?
        ))
    }

    /// Deletes an element of the configuration.
    pub fn delete(&mut self, element: &str, id: &str) -> Result<()> {
        self.administer(&format!("cibadmin --delete --xml-text '<{element} id=\"{id}\"/>'"))
    }

    /// Stops and starts nodes, and waits until they have joined.
    pub fn restart(&mut self, machines: &[usize], layer: Layer) -> Result<()> {
        self.stop(machines, layer)?;
        // The remaining members always get to react to the absence. Not for a remote node: the DC is busy trying to
        // reconnect.
        if !self.running_members().is_empty() && !machines.iter().any(|machine| self.is_remote(*machine)) {
            self.settle()?;
        }
        self.start(machines, layer)?;
        self.settle()
    }

    /// The name of the node on which the service runs; `None` in a bundle, whose nodes are not for administrators to
    /// change.
    fn service_node(&self) -> Option<String> {
        match self.topology {
            Topology::Bundle => None,
            Topology::Guest => Some("guest".to_owned()),
            topology => Some(names::node(topology.active())),
        }
    }
}

pub fn maintenance(cluster: &mut Cluster, scope: Scope, machines: &[usize]) -> Result<()> {
    let (node, carrier) = (names::node(cluster.topology.active()), cluster.topology.carrier());
    let (begin, end) = match scope {
        Scope::Cluster | Scope::Node => {
            let attribute = match scope {
                Scope::Cluster => "crm_attribute --name maintenance-mode".to_owned(),
                _ => format!("crm_attribute --node {node} --name maintenance"),
            };
            (format!("{attribute} --update true"), format!("{attribute} --delete"))
        }
        Scope::Resource => {
            let resources = if cluster.topology == Topology::Guest { "data guest-host" } else { carrier };
            let each = |change| {
                format!("for id in {resources}; do crm_resource --resource $id --meta {change}; done")
            };
            (
                each("--set-parameter maintenance --parameter-value true"),
                each("--delete-parameter maintenance"),
            )
        }
    };
    cluster.administer(&begin)?;
    cluster.restart(machines, Layer::Pacemaker)?;
    cluster.run(HOST, &end).map(drop)
}

pub fn standby(cluster: &mut Cluster) -> Result<()> {
    let node = names::node(cluster.topology.active());
    cluster.run(HOST, &format!("crm_attribute --node {node} --name standby --update on"))?;
    cluster.testbed.until("the service moves", FENCING_TIMEOUT, |checker| {
        checker.runs("data").iter().any(|at| *at != node)
    })?;
    cluster.settle()?;
    cluster.run(HOST, &format!("crm_attribute --node {node} --name standby --delete")).map(drop)
}

pub fn rolling_restart(cluster: &mut Cluster) -> Result<()> {
    for machine in cluster.machines() {
        cluster.restart(&[machine], Layer::All)?;
        cluster.recover()?;
    }
    Ok(())
}

pub fn full_restart(cluster: &mut Cluster) -> Result<()> {
    cluster.restart(&cluster.machines(), Layer::All)
}

/// A refresh must not erase transient attributes, such as those of `ocf:pacemaker:ping`.
pub fn refresh(cluster: &mut Cluster) -> Result<()> {
    let node = cluster.service_node();
    if let Some(node) = &node {
        cluster.administer(&format!("attrd_updater --node {node} --name link --update 1"))?;
        let rule = "<rsc_location id='linked' rsc='data'><rule id='linked-rule' score='-INFINITY'>\
                    <expression id='linked-test' attribute='link' operation='not_defined'/></rule></rsc_location>";
        cluster.create("constraints", &xml::parse(rule)?)?;
    }
    cluster.administer(&format!("crm_resource --refresh --resource {}", cluster.topology.carrier()))?;
    cluster.run(HOST, "crm_resource --refresh")?;
    cluster.finish()?;
    if node.is_some() {
        cluster.delete("rsc_location", "linked")?;
    }
    Ok(())
}

pub fn cleanup(cluster: &mut Cluster) -> Result<()> {
    let starts = cluster.testbed.read_trace()?.starts("data");
    cluster.testbed.before("data", "monitor", "rm -f \"$before\" /run/data.state")?;
    cluster
        .testbed
        .until("the service is recovered", FENCING_TIMEOUT, |checker| checker.starts("data") > starts)?;
    cluster.recover()?;
    ensure!(cluster.has_failures()?, "the failed monitor is not recorded");
    cluster.administer("crm_resource --cleanup")?;
    ensure!(!cluster.has_failures()?, "a failure is still recorded after the clean-up");
    Ok(())
}

pub fn reload_parameter(cluster: &mut Cluster) -> Result<()> {
    let applied = |cluster: &Cluster| -> Result<usize> {
        let trace = cluster.testbed.history()?;
        Ok(trace.matches("agent data reload").count() + trace.matches("agent data start").count())
    };
    for value in ["two", "one"] {
        let before = applied(cluster)?;
        cluster.administer(&format!(
            "cibadmin --modify --xml-text '<nvpair id=\"data-params-fake\" value=\"{value}\"/>'"
        ))?;
        ensure!(applied(cluster)? > before, "the agent was neither reloaded nor restarted");
    }
    Ok(())
}

pub fn replace_configuration(cluster: &mut Cluster) -> Result<()> {
    cluster.administer(
        "cibadmin --query > /root/backup.xml
         cibadmin --query --scope configuration | sed 's/value=\"90s\"/value=\"100s\"/' > /root/edited.xml
         cibadmin --replace --scope configuration --xml-file /root/edited.xml",
    )?;
    let timeout = |cluster: &Cluster| cluster.run(2, "crm_attribute --name stonith-timeout --query --quiet");
    ensure!(timeout(cluster)?.trim() == "100s", "node2 does not have the new configuration");
    // A backup is older than the live CIB, which only a higher admin_epoch overrides.
    cluster.administer(
        "CIB_file=/root/backup.xml cibadmin --modify --xml-text '<cib admin_epoch=\"admin_epoch++\"/>'
         cibadmin --replace --xml-file /root/backup.xml",
    )?;
    ensure!(timeout(cluster)?.trim() == "90s", "node2 does not have the restored configuration");
    Ok(())
}

pub fn change_fence_device(cluster: &mut Cluster) -> Result<()> {
    let topology = cluster.topology;
    let add = |cluster: &mut Cluster, id: &str| {
        cluster.create("resources", &configuration::fence_device(topology, id))?;
        let devices = cluster.run(2, "stonith_admin --list node2")?;
        ensure!(
            devices.lines().any(|line| line.trim() == id),
            "the fencer of node2 does not offer the device {id}"
        );
        Ok(())
    };
    let change = |cluster: &mut Cluster, id: &str| {
        cluster.administer(&format!(
            "crm_resource --resource {id} --set-parameter pcmk_reboot_timeout --parameter-value 80s"
        ))
    };
    if topology == Topology::SbdDiskless {
        // Pacemaker requires this ID for a fence_watchdog device.
        add(cluster, "watchdog")?;
        change(cluster, "watchdog")?;
        return cluster.delete("primitive", "watchdog");
    }
    change(cluster, DEVICE)?;
    for (new, old) in [("replacement", DEVICE), (DEVICE, "replacement")] {
        add(cluster, new)?;
        cluster.delete("primitive", old)?;
    }
    Ok(())
}

/// The package's scripts restart the node. Debian's image has pacemaker-remoted without its package, so it is restarted
/// here.
pub fn reinstall(cluster: &mut Cluster) -> Result<()> {
    let machine = cluster.topology.active();
    // Most of our programs are hard links to one large file. On the machine's overlay file system, dpkg's backup of each
    // link would copy that file up again, so it is copied up once beforehand.
    cluster.run(
        machine,
        "links=$(find /usr/bin /usr/sbin /usr/lib/pacemaker -samefile /usr/sbin/cibadmin)
         cp -p /usr/sbin/cibadmin /usr/sbin/copy
         for link in $links; do ln -f /usr/sbin/copy $link; done
         rm /usr/sbin/copy",
    )?;
    cluster.run(
        machine,
        "remoted=$(systemctl show --property MainPID --value pacemaker_remote)
         DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --install /srv/packages/*.deb || exit
         if [ -d /proc/${remoted:-0} ]; then systemctl restart pacemaker_remote; fi",
    )?;
    Ok(())
}
