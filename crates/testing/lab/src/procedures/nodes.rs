// SPDX-License-Identifier: GPL-2.0-or-later
//! Procedures that change the set of nodes, or lose one. In the remote topology they concern remote nodes, elsewhere
//! members.

use super::admin::{self, Scope};
use super::cluster::{Cluster, Layer};
use super::configuration::{self, NEW_NAME};
use super::topology::{AUXILIARY, HOST, Topology};
use crate::names;
use crate::request::Request;
use crate::tour::testbed::SETTLE_TIMEOUT;
use anyhow::{Result, ensure};

impl Cluster {
    fn reload_node_list(&mut self) -> Result<()> {
        self.write_node_list()?;
        self.administer("corosync-cfgtool -R")
    }

    /// Makes a prepared machine a node with this name.
    fn join(&mut self, machine: usize, name: &str) -> Result<()> {
        if self.is_remote(machine) {
            self.start(&[machine], Layer::All)?;
            self.create("resources", &configuration::connection(name, machine))?;
        } else {
            self.write_node_list()?;
            self.run(HOST, "corosync-cfgtool -R")?;
            self.start(&[machine], Layer::All)?;
        }
        self.recover()
    }

    /// Removes a node as Pacemaker Explained describes it. Its machine keeps its power.
    fn expel(&mut self, machine: usize) -> Result<()> {
        let name = names::node(machine);
        if self.is_remote(machine) {
            let stop = "--meta --set-parameter target-role --parameter-value Stopped";
            self.administer(&format!("crm_resource --resource {name} {stop}"))?;
            if machine == AUXILIARY {
                self.delete("rsc_location", &format!("data-on-{name}"))?;
                self.delete("rsc_location", &format!("{name}-on-node1"))?;
            }
            self.delete("primitive", &name)?;
            self.stop(&[machine], Layer::All)?;
            self.remotes.retain(|(remote, _)| *remote != machine);
        } else {
            self.stop(&[machine], Layer::All)?;
            self.settle()?;
            self.members.retain(|(member, _)| *member != machine);
            self.reload_node_list()?;
        }
        self.administer(&format!("crm_node --remove {name} --force"))
    }

    /// Registers a machine as a node of the topology's kind; [`Cluster::join`] makes it one.
    fn enlist(&mut self, machine: usize, name: &str) {
        let nodes = if self.topology == Topology::Remote { &mut self.remotes } else { &mut self.members };
        nodes.push((machine, name.to_owned()));
    }

    /// Restarts Pacemaker on members in turn: stale caches of node names show only when a peer rejoins.
    fn restart_in_turn(&mut self, machines: &[usize]) -> Result<()> {
        for machine in machines {
            self.restart(&[*machine], Layer::Pacemaker)?;
            self.recover()?;
        }
        Ok(())
    }

    /// Pacemaker 2.1 may list a removed node as offline again, which does no harm. An unclean one blocks recovery.
    fn check_not_unclean(&self, name: &str) -> Result<()> {
        ensure!(
            !self.node_status()?.contains(&format!("{name}: UNCLEAN")),
            "{name} has returned as an unclean node"
        );
        Ok(())
    }

    fn node_status(&self) -> Result<String> {
        self.run(HOST, "crm_mon --one-shot --exclude=all --include=nodes")
    }
}

pub fn add(cluster: &mut Cluster) -> Result<()> {
    let machine = cluster.topology.extra();
    let name = names::node(machine);
    cluster.enlist(machine, &name);
    cluster.run(machine, &cluster.provisioning(machine))?;
    cluster.join(machine, &name)?;
    cluster.restart_in_turn(&[2])
}

pub fn remove(cluster: &mut Cluster) -> Result<()> {
    let machine = cluster.topology.extra();
    cluster.expel(machine)?;
    let name = names::node(machine);
    ensure!(!cluster.node_status()?.contains(&name), "crm_mon lists {name} after its removal");
    cluster.restart_in_turn(&[2, HOST])?;
    cluster.check_not_unclean(&name)
}

/// The node keeps its ID and its address.
pub fn rename(cluster: &mut Cluster) -> Result<()> {
    let topology = cluster.topology;
    let machine = if topology == Topology::Remote { AUXILIARY } else { topology.members() };
    let old_name = names::node(machine);
    if cluster.is_remote(machine) {
        cluster.expel(machine)?;
        cluster.enlist(machine, NEW_NAME);
    } else {
        cluster.stop(&[machine], Layer::All)?;
        cluster.settle()?;
        cluster.members.retain(|(member, _)| *member != machine);
        cluster.enlist(machine, NEW_NAME);
        cluster.write_node_list()?;
        // Before the removal: a daemon that still finds the old name in the node list caches it again.
        cluster.run(HOST, &format!("corosync-cfgtool -R; sleep 1; crm_node --remove {old_name} --force"))?;
        // The CIB on the node's disk has its old name.
        cluster.run(machine, "rm /var/lib/pacemaker/cib/*")?;
    }
    if topology.has_sbd() {
        cluster.run(machine, &format!("sed -i 's/^SBD_OPTS=\"/&-n {NEW_NAME} /' /etc/default/sbd"))?;
    }
    cluster.join(machine, NEW_NAME)?;
    // In maintenance, so that the restart stops nothing: Pacemaker 2.1.5 does not get this far with a renamed member,
    // and its recorded outcome could not allow for those stops.
    admin::maintenance(cluster, Scope::Cluster, &[2])?;
    cluster.recover()?;
    cluster.check_not_unclean(&old_name)
}

pub fn cut_active(cluster: &mut Cluster) -> Result<()> {
    let node = names::node(cluster.topology.active());
    cluster.testbed.ask(&Request::Cut(node.clone()))?;
    let moved = cluster.testbed.until("the service moves", SETTLE_TIMEOUT, |checker| {
        checker.runs("data").iter().any(|at| *at != node)
    });
    cluster.testbed.ask(&Request::Heal)?;
    moved
}

pub fn cut_host(cluster: &mut Cluster) -> Result<()> {
    let node = names::node(HOST);
    cluster.testbed.ask(&Request::Cut(node.clone()))?;
    let locate = format!("crm_resource --locate --quiet --resource {}", names::node(AUXILIARY));
    let moved = cluster
        .testbed
        .until_fenced(&node, 0)
        .and_then(|()| cluster.testbed.until_run("node2", &locate, |host| host.trim() == "node2"));
    cluster.testbed.ask(&Request::Heal)?;
    moved
}
