// SPDX-License-Identifier: GPL-2.0-or-later
//! The list of procedures, and the cells that they form with the topologies.

use super::cluster::{Cluster, Extra};
use super::topology::{HOST, Topology};
use super::{admin, neighbours, nodes};
use admin::Scope;
use anyhow::Result;

/// The cluster that a procedure needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Needs {
    /// Any in its initial state: the procedure undoes its changes.
    Shared,
    /// One of its own: the procedure changes the set of nodes, or has one fenced.
    Own(Extra),
}

#[derive(Clone, Copy)]
pub struct Procedure {
    pub name: &'static str,
    pub about: &'static str,
    pub needs: Needs,
    /// All nodes stop at once, so whether a resource briefly moves to another node is a race.
    pub is_simultaneous: bool,
    /// A node is lost, and has to be fenced.
    pub loses_node: bool,
    /// The machines run Debian's sbd, `crm_mon` and booth, whatever their stack.
    pub has_neighbours: bool,
    /// The only topology in which the procedure makes sense; `None` for all.
    only: Option<Topology>,
    pub run: fn(&mut Cluster) -> Result<()>,
}

impl Procedure {
    fn new(name: &'static str, about: &'static str, run: fn(&mut Cluster) -> Result<()>) -> Procedure {
        Procedure {
            name,
            about,
            needs: Needs::Shared,
            is_simultaneous: false,
            loses_node: false,
            has_neighbours: false,
            only: None,
            run,
        }
    }

    fn simultaneous(self) -> Procedure {
        Procedure { is_simultaneous: true, ..self }
    }

    fn own(self, extra: Extra) -> Procedure {
        Procedure { needs: Needs::Own(extra), ..self }
    }

    fn losing_node(self) -> Procedure {
        Procedure { loses_node: true, ..self.own(Extra::Absent) }
    }

    fn remote_only(self) -> Procedure {
        Procedure { only: Some(Topology::Remote), ..self }
    }
}

pub fn procedures() -> Vec<Procedure> {
    let new = Procedure::new;
    let kill = |name, run| Procedure {
        has_neighbours: true,
        only: Some(Topology::SbdDiskless),
        ..new(name, "kill the daemon under Debian's sbd, crm_mon and booth, then cut its node off", run)
            .losing_node()
    };
    vec![
        // First on its cluster: after a refresh or a clean-up, Pacemaker 2.1 restarts the resource instead of reloading
        // it.
        new(
            "reload-parameter",
            "change a reloadable parameter of ocf:heartbeat:Dummy",
            admin::reload_parameter,
        ),
        new(
            "refresh",
            "crm_resource --refresh, while the service needs a transient attribute",
            admin::refresh,
        ),
        new("cleanup", "the service fails once; crm_resource --cleanup", admin::cleanup),
        new(
            "replace-configuration",
            "replace the configuration, then restore a backup",
            admin::replace_configuration,
        ),
        new(
            "change-fence-device",
            "change a parameter of the fence device, then replace it",
            admin::change_fence_device,
        ),
        new("standby", "put the active node into standby, and back", admin::standby),
        new(
            "rolling-restart",
            "restart the cluster stack on one node after the other",
            admin::rolling_restart,
        ),
        new("full-restart", "stop the cluster stack on all nodes, then start it", admin::full_restart)
            .simultaneous(),
        new("reinstall", "reinstall the package on the active node", admin::reinstall),
        new("maintenance-cluster-one", "maintenance-mode; restart Pacemaker on the active node", |cluster| {
            admin::maintenance(cluster, Scope::Cluster, &[cluster.topology.active()])
        }),
        new(
            "maintenance-cluster-host",
            "maintenance-mode; restart Pacemaker on the connection's host",
            |cluster| admin::maintenance(cluster, Scope::Cluster, &[HOST]),
        )
        .remote_only(),
        new("maintenance-cluster-all", "maintenance-mode; restart Pacemaker on all nodes", |cluster| {
            admin::maintenance(cluster, Scope::Cluster, &cluster.machines())
        })
        .simultaneous(),
        new("maintenance-node-one", "active node in maintenance; restart Pacemaker there", |cluster| {
            admin::maintenance(cluster, Scope::Node, &[cluster.topology.active()])
        }),
        new(
            "maintenance-node-all",
            "active node in maintenance; restart Pacemaker on all nodes",
            |cluster| admin::maintenance(cluster, Scope::Node, &cluster.machines()),
        )
        .simultaneous(),
        new(
            "maintenance-resource-one",
            "service in maintenance; restart Pacemaker on the active node",
            |cluster| admin::maintenance(cluster, Scope::Resource, &[cluster.topology.active()]),
        ),
        new(
            "maintenance-resource-all",
            "service in maintenance; restart Pacemaker on all nodes",
            |cluster| admin::maintenance(cluster, Scope::Resource, &cluster.machines()),
        )
        .simultaneous(),
        new("add-node", "add a node, then restart Pacemaker on another", nodes::add).own(Extra::Spare),
        new("remove-node", "remove a node, then restart Pacemaker on the others", nodes::remove)
            .own(Extra::Joined),
        new("rename-node", "rename a node, then restart Pacemaker on node2", nodes::rename)
            .own(Extra::Absent),
        new(
            "cut-cable",
            "cut the active node off the network until the service has moved",
            nodes::cut_active,
        )
        .losing_node(),
        new(
            "cut-cable-host",
            "cut the connection's host off the network until it is fenced",
            nodes::cut_host,
        )
        .losing_node()
        .remote_only(),
        kill("kill-pacemakerd", |cluster| neighbours::kill(cluster, "pacemakerd")),
        kill("kill-based", |cluster| neighbours::kill(cluster, "pacemaker-based")),
        kill("kill-fenced", |cluster| neighbours::kill(cluster, "pacemaker-fenced")),
        kill("kill-execd", |cluster| neighbours::kill(cluster, "pacemaker-execd")),
        kill("kill-attrd", |cluster| neighbours::kill(cluster, "pacemaker-attrd")),
        kill("kill-schedulerd", |cluster| neighbours::kill(cluster, "pacemaker-schedulerd")),
        kill("kill-controld", |cluster| neighbours::kill(cluster, "pacemaker-controld")),
    ]
}

/// A procedure in a topology.
#[derive(Clone, Copy)]
pub struct Cell {
    pub topology: Topology,
    pub procedure: Procedure,
}

impl Cell {
    pub fn name(&self) -> String {
        format!("{}/{}", self.topology.name(), self.procedure.name)
    }
}

pub fn cells() -> Vec<Cell> {
    let of = |topology| {
        let applies = move |procedure: &Procedure| procedure.only.is_none_or(|only| only == topology);
        procedures().into_iter().filter(applies).map(move |procedure| Cell { topology, procedure })
    };
    Topology::ALL.into_iter().flat_map(of).collect()
}
