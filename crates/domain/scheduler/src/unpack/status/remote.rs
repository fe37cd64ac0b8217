// SPDX-License-Identifier: GPL-2.0-or-later
//! Determines the state of remote and guest nodes.

use super::StatusReader;
use crate::parse::{is_true, number};
use crate::{NodeId, NodeKind, ResourceId};
use model::Role;
use xml::Element;

impl StatusReader<'_> {
    /// Returns whether a remote or guest node is known to be connected, so that its history can be unpacked.
    pub(super) fn is_connected(&self, node: NodeId) -> bool {
        let node = self.cluster.node(node);
        let Some(connection) = node.connection else { return false };
        let started = |id: ResourceId| self.status.resource(id).role == Role::Started;
        match (node.kind, self.cluster.resource(connection).launcher) {
            (NodeKind::Guest, Some(launcher)) => started(connection) && started(launcher),
            _ => self.cluster.options.shutdown_lock || started(connection),
        }
    }

    /// Derives a remote or guest node's online state from its connection and launcher.
    pub(super) fn determine_remote_online(&mut self, node: NodeId) {
        let Some(connection) = self.cluster.node(node).connection else {
            self.status.node_mut(node).online = false;
            return;
        };
        let launcher = self.cluster.resource(connection).launcher;
        let state = self.status.resource(connection);
        let (role, next_role, failed) = (state.role, state.next_role, state.failed);
        let host = match state.active_on.as_slice() {
            &[host] if launcher.is_some() => Some(host),
            _ => None,
        };
        let launcher = launcher.map(|id| self.status.resource(id));
        let container_failed = launcher.is_some_and(|state| state.failed);
        let container_stopped = launcher.is_some_and(|state| state.role == Role::Stopped);
        let host_lost = host.is_some_and(|host| {
            let host = self.status.node(host);
            !host.online && host.unclean
        });
        let state = self.status.node_mut(node);
        if role == Role::Started {
            state.online = true;
            state.shutdown |= next_role == Role::Stopped;
        }
        if container_failed {
            state.online = false;
            state.remote_reset = true;
        } else if failed {
            state.online = false;
        } else if role == Role::Stopped || container_stopped {
            state.online = false;
            state.remote_reset = false;
        } else if host_lost {
            state.online = false;
            state.remote_reset = true;
        }
    }

    /// Unpacks the `node_state` of a remote or guest node.
    pub(super) fn unpack_remote_state(&mut self, node: NodeId, xml: &Element) {
        let maintenance = number(xml, "node_in_maintenance").unwrap_or(0) > 0;
        let state = self.status.node_mut(node);
        state.remote_maintenance = maintenance;
        if !state.remote_reset {
            state.unclean = false;
            state.unseen = false;
        }
        self.node_reader().add_node_attributes(node, xml.child("transient_attributes"), true);
        let attribute = |name: &str| self.cluster.node(node).attributes.get(name).map(|value| &**value);
        let shutdown = attribute("shutdown").is_some_and(model::requests_shutdown);
        let standby = is_true(attribute("standby"));
        let unmanaged =
            self.cluster.node(node).connection.is_some_and(|id| !self.status.resource(id).managed);
        let maintenance = is_true(attribute("maintenance")) || unmanaged;
        let discovery = attribute("resource-discovery-enabled").is_none_or(|value| is_true(Some(value)));
        let ignored =
            self.cluster.node(node).kind == NodeKind::Remote && !self.cluster.options.fencing_enabled;
        let state = self.status.node_mut(node);
        state.shutdown |= shutdown;
        state.standby |= standby;
        state.maintenance |= maintenance;
        state.discovery_disabled |= !discovery && !ignored;
        self.check_remote_watchdog(node);
    }

    /// Stops the connections of nodes that are shutting down, and determines the state of those without history.
    pub(super) fn finish_remote_nodes(&mut self) {
        for node in self.cluster.node_ids() {
            if self.cluster.node(node).kind == NodeKind::Cluster {
                continue;
            }
            let state = self.status.node(node);
            let (leaving, unpacked) = (state.shutdown, state.unpacked);
            if let Some(connection) = self.cluster.node(node).connection.filter(|_| leaving) {
                self.status.resource_mut(connection).next_role = Role::Stopped;
            }
            if !unpacked {
                self.determine_remote_online(node);
            }
        }
    }
}
