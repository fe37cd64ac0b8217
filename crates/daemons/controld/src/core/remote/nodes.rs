// SPDX-License-Identifier: GPL-2.0-or-later
//! What is known of remote nodes, and what is written of them. They are not in the cluster layer: whoever is connected to one
//! tells the others, and the CIB.

use crate::core::Controld;
use crate::core::attributes::Attribute;
use crate::core::cib_calls::Purpose;
use crate::core::context::Context;
use crate::core::executor::quotable;
use crate::core::node_id::NodeId;
use graph::Action;
use messages::controller::Envelope;
use messages::core::Level;
use model::{ExecStatus, OcfCode};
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
        let text = state.attr("in_ccm").unwrap_or_default();
        match (model::parse_bool(text), text.parse::<i64>()) {
            (Some(true), _) => Membership::Member { since: None },
            (None, Ok(since)) if since > 0 => Membership::Member { since: Some(since) },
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

/// All remote nodes that this controller has heard of, by their names in lower case.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Nodes(BTreeMap<String, Node>);

impl Nodes {
    /// A remote node's name as it is written, if it is one.
    pub fn name_of(&self, name: &str) -> Option<Arc<str>> {
        self.0.get(&name.to_ascii_lowercase()).map(|node| Arc::clone(&node.name))
    }

    /// The same, with whether anybody is connected to it.
    pub fn find(&self, name: &str) -> Option<(Arc<str>, bool)> {
        self.0
            .get(&name.to_ascii_lowercase())
            .map(|node| (Arc::clone(&node.name), node.membership.is_member()))
    }

    pub fn is_known(&self, name: &str) -> bool {
        self.0.contains_key(&name.to_ascii_lowercase())
    }

    /// Takes in those that the CIB's `<status>` has and nobody has told of.
    pub fn learn(&mut self, status: &Element) {
        let is_remote =
            |state: &&Element| state.attr("remote_node").and_then(model::parse_bool) == Some(true);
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

impl Context {
    /// A remote node's entry for `<status>`; `None` if it is none.
    pub fn remote_node_state(&self, name: &str, with_membership: bool, origin: &str) -> Option<Element> {
        let node = self.remotes.nodes.0.get(&name.to_ascii_lowercase())?;
        let mut state = Element::new("node_state")
            .with_attr("remote_node", true)
            .with_attr("id", &*node.name)
            .with_attr("uname", &*node.name);
        if with_membership {
            if self.states_are_times() {
                let unknown = i64::from(node.membership.is_member());
                state.set_attr("in_ccm", node.membership.since().unwrap_or(unknown));
            } else {
                state.set_attr("in_ccm", node.membership.is_member());
            }
        }
        state.set_attr("crm-debug-origin", origin);
        Some(state)
    }

    fn note_remote(&mut self, name: &str, is_member: bool) -> bool {
        let since = Some(self.now.wall.secs);
        let membership = if is_member { Membership::Member { since } } else { Membership::Lost };
        let is_news = self.remotes.nodes.update(name, membership);
        if is_news {
            let state = if is_member { "member" } else { "lost" };
            self.log(Level::Notice, format!("Remote node {name} is now {state}"));
            self.alert_node(name, &NodeId::Named(Arc::from(name)), is_member);
        }
        is_news
    }

    /// Announces a node that this controller has connected to; `state` is its previous `<node_state>`.
    pub(super) fn remote_node_up(
        &mut self,
        name: &str,
        registration: &Registration,
        state: Option<&Element>,
    ) {
        self.log(Level::Info, format!("Announcing Pacemaker Remote node {name}"));
        // If only the hosting controller was lost, the node and its services have run on, and its attributes still hold.
        let elapsed_s = self
            .remotes
            .nodes
            .member_since(name, state)
            .map(|since| self.now.wall.secs.saturating_sub(since));
        let is_same_daemon = registration
            .uptime_s
            .zip(elapsed_s)
            .is_some_and(|(uptime_s, elapsed_s)| uptime_s.saturating_add(UPTIME_TOLERANCE_S) >= elapsed_s);
        if !is_same_daemon {
            self.purge_attributes(name);
        }
        self.note_remote(name, true);
        // By this attribute managers learn that it is a remote node.
        self.set_attributes(&[Attribute::unset_remote(name, "probe_complete")]);
        self.erase_outdated_history(name);
        self.put_into_start_state(name, registration.start_state.as_deref());
        self.tell_of_remote(name, true);
        if let Some(state) = self.remote_node_state(name, true, "remote_node_up") {
            // Whoever has it fenced will see by this whether that has happened yet.
            self.cib_create("status", state.with_attr("node_fenced", 0), Purpose::NodeUpdate);
        }
    }

    /// Nobody is connected to a remote node any more.
    pub(super) fn remote_node_down(&mut self, name: &str, erase: bool) {
        self.purge_attributes(name);
        // Otherwise what it has done is of interest until it is back.
        if erase {
            self.erase_node_history(name);
        }
        self.note_remote(name, false);
        self.tell_of_remote(name, false);
        if let Some(state) = self.remote_node_state(name, true, "remote_node_down") {
            self.cib_create("status", state, Purpose::NodeUpdate);
        }
    }

    /// Another controller was connected to it before, and all that is known of it still holds.
    pub(super) fn remote_node_moved_here(&mut self, name: &str, state: Option<&Element>) {
        let since = self.remotes.nodes.member_since(name, state);
        self.remotes.nodes.update(name, Membership::Member { since });
    }

    pub(super) fn remote_node_moved_away(&mut self, name: &str) {
        self.log(
            Level::Info,
            format!("Connection to Pacemaker Remote node {name} has moved to another node"),
        );
        self.erase_watches(name);
    }

    /// What was watched there by this connection is watched no longer, and whoever is connected now does not know of it. Without
    /// the records, the DC has it watched anew. Failures stay.
    fn erase_watches(&mut self, name: &str) {
        let Some(node) = quotable(name) else { return };
        let xpath = format!(
            "//node_state[@uname='{node}']/lrm/lrm_resources/lrm_resource\
             /lrm_rsc_op[@interval!='0' and not(contains(@id,'_last_failure_'))]"
        );
        let what = format!("recurring operations on {name}");
        self.cib_delete_xpath(&xpath, true, None, Purpose::Erase { what });
    }

    /// Remote nodes are not in the membership that all see.
    fn tell_of_remote(&mut self, name: &str, is_member: bool) {
        let mut message = self
            .request("remote_state", "crmd", "crmd")
            .with_extra("id", name)
            .with_extra("in_ccm", is_member);
        if is_member {
            message = message.with_extra("connection_host", self.local_name());
        }
        self.send(&message, "broadcast_remote_state_message");
    }

    /// On its first connection a node is put into (or out of) standby, if its environment says so.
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
        self.cib_create("nodes", nodes, Purpose::NodeUpdate);
    }

    /// Writes down what a fenced remote node is now: nothing, and nothing runs on it.
    pub fn write_remote_fenced(&mut self, name: &str) {
        self.note_remote(name, false);
        let Some(state) = self.remote_node_state(name, true, "update_node_state_after_fencing") else {
            return;
        };
        let state = state
            .with_attr("join", "down")
            .with_attr("expected", "down")
            .with_attr("node_fenced", self.now.wall.secs);
        self.cib_create("status", state, Purpose::Fenced { target: name.to_owned() });
        self.erase_node_history(name);
        self.purge_attributes(name);
    }

    /// A remote node was fenced: the connection to it may seem to be there for a while yet.
    pub fn remote_was_fenced(&mut self, name: &str) {
        if self.line_to(name).is_some() {
            self.log(Level::Info, format!("Failing monitors on Pacemaker Remote node {name}"));
            let reason = Some("Lost connection to remote executor");
            self.end_monitors(name, OcfCode::UNKNOWN_ERROR, ExecStatus::Error, reason);
        }
    }

    /// What the scheduler tells by pseudo actions: guests that have ended with their container, remote nodes that are (no longer)
    /// managed.
    pub fn remote_pseudo_action(&mut self, action: &Action) {
        if action.identity.operation == "stonith" {
            for node in action.downed.iter().flatten().cloned().collect::<Vec<_>>() {
                self.remote_node_down(&node, true);
            }
        }
        if let Some(nodes) = action.to_xml().child("maintenance").cloned() {
            let order = self.request("maintenance_nodes", "crmd", "tengine").with_payload(action.to_xml());
            self.send(&order, "te_pseudo_action");
            self.maintain_remotes(&nodes);
        }
    }

    /// Takes in which remote nodes are in maintenance.
    fn maintain_remotes(&mut self, maintenance: &Element) {
        for node in maintenance.elements_named("node") {
            let is_in_maintenance = is_in_maintenance(node);
            let Some(id) = node.id() else { continue };
            // The scheduler repeats the action until the CIB agrees, so a connection that starts later still gets it.
            let Some(remote) = self.remotes.get_mut(id).filter(|remote| remote.agent.is_active) else {
                continue;
            };
            remote.agent.is_in_maintenance = is_in_maintenance;
            if let Some(state) = self.remote_node_state(id, false, "remote_ra_maintenance") {
                let state = state.with_attr("node_in_maintenance", u8::from(is_in_maintenance));
                self.cib_create("status", state, Purpose::NodeUpdate);
            }
        }
    }
}

impl Controld {
    /// Another controller (or this one) tells of a remote node.
    pub(in crate::core) fn remote_state(&mut self, message: &Envelope) {
        let is_member = message.extra("in_ccm").and_then(model::parse_bool);
        let (Some(name), Some(is_member)) = (message.extra("id").map(str::to_owned), is_member) else {
            return;
        };
        self.cx.note_remote(&name, is_member);
        match self.state.dc() {
            // What could run there was not planned as long as it was not there, or not all of it.
            Some(dc) if is_member => {
                dc.restart(&mut self.cx, "Pacemaker Remote node integrated", Some(&name))
            }
            Some(dc) => {
                dc.pace.lose_node(self.cx.now.instant);
                if dc.down_event(&name).is_none() {
                    dc.restart(&mut self.cx, "Node failure", Some(&name));
                    dc.lose_node(&mut self.cx, &name, &name);
                }
            }
            None => {}
        }
    }

    pub(in crate::core) fn maintenance_nodes(&mut self, message: &Envelope) {
        let is_own = message.src.as_deref().is_some_and(|src| self.cx.is_local(src));
        if let Some(nodes) = message.payload.as_ref().and_then(|action| action.child("maintenance"))
            && !is_own
        {
            self.cx.maintain_remotes(&nodes.clone());
        }
    }
}
