// SPDX-License-Identifier: GPL-2.0-or-later
//! The membership of remote nodes. They are not in the cluster layer, so the controller that hosts a connection broadcasts and
//! records its changes.

use crate::core::NodeId;
use crate::core::context::RemoteNodes;
use crate::core::daemons::{Attribute, Locks, ParkMark, Purpose};
use crate::core::executor::{PossiblyActive, quotable};
use crate::core::liveness::Fields;
use messages::core::Level;
use model::{Flaw, flaw};
use node_state::{Entry, Since};
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::Element;

/// Covers the rounding of times to seconds, and the delay between a connection and its announcement.
const UPTIME_TOLERANCE_S: i64 = 2;

#[derive(Clone, Debug)]
struct Node {
    name: Arc<str>,
    membership: Membership,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Membership {
    Lost,
    /// `since`: when a connection was last started, in seconds since the epoch; `None` if the CIB had only a boolean.
    Member {
        since: Option<i64>,
    },
}

impl Membership {
    /// Reads `in_ccm` of a `<node_state>`, which is a time or a boolean.
    fn of(state: &Element) -> Membership {
        match Entry::read(state).member {
            Some(Since::Yes) => Membership::Member { since: None },
            Some(Since::At(since)) => Membership::Member { since: Some(since) },
            _ => Membership::Lost,
        }
    }

    fn is_member(self) -> bool {
        self != Membership::Lost
    }

    fn since(self) -> Option<i64> {
        match self {
            Membership::Member { since } => since,
            Membership::Lost => None,
        }
    }
}

/// A remote executor's reply to the controller's registration.
#[derive(Clone, Debug)]
pub(super) struct Registration {
    /// `None` if the daemon does not report it, as Pacemaker 2.1.5 does not.
    uptime_s: Option<i64>,
    /// Its `PCMK_node_start_state`.
    start_state: Option<String>,
}

impl Registration {
    pub fn of(reply: &Element) -> Registration {
        let uptime_s = reply.attr("uptime").and_then(|text| text.parse().ok());
        Registration { uptime_s, start_state: reply.attr("node_start_state").map(str::to_owned) }
    }
}

/// Reads `node_in_maintenance` of a `<node_state>`, or of a node in the scheduler's `maintenance_nodes` action.
pub(super) fn is_in_maintenance(node: &Element) -> bool {
    node.attr("node_in_maintenance").and_then(model::parse_bool) == Some(true)
}

/// All known remote nodes, by lowercase name.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct RemoteTable(BTreeMap<String, Node>);

impl RemoteTable {
    /// Returns a remote node's name as configured; `None` for any other node.
    pub fn name_of(&self, name: &str) -> Option<Arc<str>> {
        self.0.get(&name.to_ascii_lowercase()).map(|node| Arc::clone(&node.name))
    }

    /// Returns the name, and whether the node is a member.
    pub fn find(&self, name: &str) -> Option<(Arc<str>, bool)> {
        self.0
            .get(&name.to_ascii_lowercase())
            .map(|node| (Arc::clone(&node.name), node.membership.is_member()))
    }

    pub fn is_known(&self, name: &str) -> bool {
        self.0.contains_key(&name.to_ascii_lowercase())
    }

    /// Adds the remote nodes in `<status>` that are not known yet.
    pub fn read_status(&mut self, status: &Element) {
        let is_remote = |state: &&Element| node_state::is_remote(state);
        for state in status.elements_named("node_state").filter(is_remote) {
            let Some(name) = state.attr("uname").or(state.id()) else { continue };
            let node = Node { name: Arc::from(name), membership: Membership::of(state) };
            self.0.entry(name.to_ascii_lowercase()).or_insert(node);
        }
    }

    /// Forgets a removed node, so that its name can be given to a cluster node.
    pub fn forget(&mut self, name: &str) {
        self.0.remove(&name.to_ascii_lowercase());
    }

    /// Returns a remote node's `<node_state>`; `None` for any other node.
    pub fn node_state(
        &self,
        name: &str,
        with_membership: bool,
        as_timestamps: bool,
        origin: &str,
    ) -> Option<Element> {
        let node = self.0.get(&name.to_ascii_lowercase())?;
        let mut state = Element::new("node_state")
            .with_attr("remote_node", true)
            .with_attr("id", &*node.name)
            .with_attr("uname", &*node.name);
        if with_membership {
            if as_timestamps {
                let unknown = i64::from(node.membership.is_member());
                state.set_attr("in_ccm", node.membership.since().unwrap_or(unknown));
            } else {
                state.set_attr("in_ccm", node.membership.is_member());
            }
        }
        state.set_attr("crm-debug-origin", origin);
        Some(state)
    }

    /// Sets a node's membership, and returns whether it has joined or left by that.
    fn update(&mut self, name: &str, membership: Membership) -> bool {
        let node = self.0.entry(name.to_ascii_lowercase());
        let node = node.or_insert_with(|| Node { name: Arc::from(name), membership: Membership::Lost });
        std::mem::replace(&mut node.membership, membership).is_member() != membership.is_member()
    }

    /// When a node's connection was last started. The CIB's `state` serves a controller that has started since.
    fn member_since(&self, name: &str, state: Option<&Element>) -> Option<i64> {
        let known = self.0.get(&name.to_ascii_lowercase()).and_then(|node| node.membership.since());
        known.max(state.and_then(|state| Membership::of(state).since()))
    }
}

impl RemoteNodes<'_> {
    /// Sets a node's membership, and logs and alerts a change.
    pub fn set_membership(&mut self, name: &str, is_member: bool) {
        let since = Some(self.io.now.wall.secs);
        let membership = if is_member { Membership::Member { since } } else { Membership::Lost };
        let has_changed = self.view.remote_nodes.update(name, membership);
        if has_changed {
            let state = if is_member { "member" } else { "lost" };
            self.io.log(Level::Notice, format!("Remote node {name} is now {state}"));
            self.alerter().node(name, &NodeId::Named(Arc::from(name)), is_member);
        }
    }

    /// Announces a node that this controller has connected to; `state` is its previous `<node_state>`.
    pub(super) fn node_up(&mut self, name: &str, registration: &Registration, state: Option<&Element>) {
        self.io.log(Level::Info, format!("Announcing Pacemaker Remote node {name}"));
        // If only the hosting controller was lost, the node and its services have run on, and its attributes still hold.
        let elapsed_s = self
            .view
            .remote_nodes
            .member_since(name, state)
            .map(|since| self.io.now.wall.secs.saturating_sub(since));
        let is_same_daemon = registration
            .uptime_s
            .zip(elapsed_s)
            .is_some_and(|(uptime_s, elapsed_s)| uptime_s.saturating_add(UPTIME_TOLERANCE_S) >= elapsed_s);
        if !is_same_daemon || flaw::has(Flaw::RefreshDropsConnections) {
            self.attrd().purge(name);
        }
        self.set_membership(name, true);
        // The attribute managers learn from this update that the node is remote.
        self.attrd().set(&[Attribute::unset(name, "probe_complete")]);
        self.cib().erase_history_except(
            name,
            PossiblyActive::read(state).entries(None),
            Locks::Keep,
            ParkMark::Keep,
        );
        self.put_into_start_state(name, registration.start_state.as_deref());
        self.broadcast(name, true);
        if let Some(state) = self.view.node_state(name, Fields::PRESENCE, "remote_node_up") {
            // The scheduler reads from `node_fenced` whether a later fencing has happened.
            self.cib().create("status", state.with_attr("node_fenced", 0), Purpose::NodeUpdate);
        }
    }

    /// Records that no controller is connected to a node any more.
    pub(super) fn node_down(&mut self, name: &str, erase: bool) {
        self.attrd().purge(name);
        // Otherwise the history stays until the node is back.
        if erase {
            self.cib().erase_node_history(name);
        }
        self.set_membership(name, false);
        self.broadcast(name, false);
        if let Some(state) = self.view.node_state(name, Fields::PRESENCE, "remote_node_down") {
            self.cib().create("status", state, Purpose::NodeUpdate);
        }
    }

    /// Takes over a migrated connection. The node's state stays valid.
    pub(super) fn moved_here(&mut self, name: &str, state: Option<&Element>) {
        let since = self.view.remote_nodes.member_since(name, state);
        self.view.remote_nodes.update(name, Membership::Member { since });
    }

    pub(super) fn moved_away(&mut self, name: &str) {
        self.io.log(
            Level::Info,
            format!("Connection to Pacemaker Remote node {name} has moved to another node"),
        );
        self.erase_monitors(name);
    }

    /// Erases the entries of the recurring operations that ended with the connection, so that the DC starts them through the new
    /// one. Failures stay.
    fn erase_monitors(&mut self, name: &str) {
        let Some(node) = quotable(name) else { return };
        let xpath = format!(
            "//node_state[@uname='{node}']/lrm/lrm_resources/lrm_resource\
             /lrm_rsc_op[@interval!='0' and not(contains(@id,'_last_failure_'))]"
        );
        let what = format!("recurring operations on {name}");
        self.cib().delete_all(&xpath, what);
    }

    fn broadcast(&mut self, name: &str, is_member: bool) {
        let mut message = self
            .io
            .request("remote_state", "crmd", "crmd")
            .with_extra("id", name)
            .with_extra("in_ccm", is_member);
        if is_member {
            message = message.with_extra("connection_host", self.view.local_name());
        }
        self.io.send(&message, "broadcast_remote_state_message");
    }

    /// Applies the remote node's `PCMK_node_start_state`.
    fn put_into_start_state(&mut self, name: &str, start_state: Option<&str>) {
        let standby = match start_state {
            Some("standby") => true,
            Some("online") => false,
            _ => return,
        };
        let pair = Element::new("nvpair")
            .with_attr("id", xml::sanitized_id(&format!("nodes-{name}-standby")))
            .with_attr("name", "standby")
            .with_attr("value", standby);
        let set = Element::new("instance_attributes")
            .with_attr("id", xml::sanitized_id(&format!("nodes-{name}")))
            .with_child(pair);
        let node =
            Element::new("node").with_attr("id", name).with_attr("uname", name).with_attr("type", "remote");
        let nodes = Element::new("nodes").with_child(node.with_child(set));
        self.cib().create("nodes", nodes, Purpose::NodeUpdate);
    }

    /// Records a fenced remote node as down, and erases its history and transient attributes.
    pub fn record_fenced(&mut self, name: &str) {
        self.set_membership(name, false);
        let Some(state) = self.view.node_state(name, Fields::PRESENCE, "update_node_state_after_fencing")
        else {
            return;
        };
        let state = state
            .with_attr("join", "down")
            .with_attr("expected", "down")
            .with_attr("node_fenced", self.io.now.wall.secs);
        self.cib().create("status", state, Purpose::Fenced { target: name.to_owned() });
        self.cib().erase_node_history(name);
        self.cib().park_if_due(name);
        self.attrd().purge(name);
    }
}
