// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests from clients and from other controllers.

mod activity;
mod authorization;
mod clients;
mod routing;

use super::daemons::Purpose;
use super::executor::quotable;
use super::liveness::{Event, Expected, JoinPhase, Peer};
use super::node::{Shutdown, witness};
use super::signal::Signal;
use super::state::State;
use super::{Controld, NodeId};
pub(super) use authorization::{Check, Origin};
pub(super) use clients::Clients;
use messages::controller::Envelope;
use messages::core::Level;
use model::Interval;
use routing::only_in_cib;
use xml::Element;

impl Controld {
    /// Handles a request that is addressed to this controller.
    fn request(&mut self, message: Envelope, from: Origin) {
        let src = message.src.clone();
        Shutdown::read_report(&mut self.cx.view, &message);
        if message.task == "req_shutdown"
            && let Some(node) = &src
        {
            let is_lost = |peer: &Peer| {
                peer.join() < JoinPhase::Integrated && peer.expected() == Some(Expected::Member)
            };
            if self.state.is_dc() && self.cx.view.peers.by_name(node).is_some_and(is_lost) {
                // Its history may be outdated. It repeats the request after its join (rule L2).
                let text =
                    format!("Ignoring shutdown request from lost node {node} until it has joined again");
                return self.cx.io.log(Level::Notice, text);
            }
            self.cx.view.observe(&mut self.cx.io, node, Event::ShutdownRequested);
            if !self.state.is_dc() {
                return;
            }
        }
        if self.state.is_dc() {
            match message.task.as_str() {
                "join_announce" => return self.cx.io.raise(Signal::NodeJoin(src)),
                "join_request" => return self.cx.io.raise(Signal::JoinRequest(Box::new(message))),
                "join_confirm" => return self.cx.io.raise(Signal::JoinConfirm(Box::new(message))),
                "do_shutdown" => return self.own_shutdown_confirmed(&message),
                "req_shutdown" => return self.shutdown_requested(src),
                _ => {}
            }
        }
        match message.task.as_str() {
            "vote" | "no-vote" => self.count_vote(&message),
            "join_offer" => {
                self.cx.follower().verify_feature_set(&message);
                self.cx.io.raise(Signal::JoinOffer(Box::new(message)));
            }
            "join_ack_nack" => {
                self.cx.sickness_reporter().note_time(&message);
                self.cx.io.raise(Signal::JoinResult(Box::new(message)));
            }
            "clear_failcount" => self.clear_failures(&message),
            "lrm_delete" if only_in_cib(&message) => self.erase_from_cib(&message),
            "lrm_delete" | "lrm_fail" | "probe_again" => self.cx.operations().invoke(&message),
            "ping" => {
                if let Some(request) = messages::inspection::Request::of(&message) {
                    return self.cx.operations().inspect(&message, &request);
                }
                let reply = self.ping_reply(&message);
                self.cx.io.relay(reply);
            }
            "node-info" => self.node_info(&message),
            "list-nodes" => self.node_list(&message),
            "rm_node_cache" => self.forget_node(&message, from),
            "do_shutdown" => self.shutdown_confirmed(&message),
            "throttle" => {
                self.cx.throttle.peer_announced(&mut self.cx.io, &self.cx.view, &message);
                if let Some(dc) = self.state.dc() {
                    dc.limit_transition(&self.cx.view, &self.cx.throttle);
                }
            }
            "remote_state" => self.remote_state(&message),
            "maintenance_nodes" => self.maintenance_nodes(&message),
            "noop" => {
                witness::read_announcement(&mut self.cx.view, &message);
                self.cx.sickness_reporter().announcement_received(&message);
            }
            "join_announce" | "join_request" | "join_confirm" => {}
            other => {
                let what = if self.state.is_dc() { "the DC" } else { "non-DC node" };
                self.cx.io.log(Level::Error, format!("Unexpected request ({other}) sent to {what}"));
            }
        }
    }

    fn count_vote(&mut self, message: &Envelope) {
        let Some(from) = message.src.as_deref() else { return };
        let can_win = !matches!(self.state, State::Starting) && !self.state.is_exiting();
        if let Some(election) = &mut self.election {
            election.on_message(self.cx.io.now, from, message, can_win);
        }
        self.drain_election();
    }

    fn remote_state(&mut self, message: &Envelope) {
        let is_member = message.extra("in_ccm").and_then(model::parse_bool);
        let (Some(name), Some(is_member)) = (message.extra("id"), is_member) else { return };
        self.cx.remote_nodes().set_membership(name, is_member);
        if is_member && message.extra("connection_host").is_some_and(|host| !self.cx.view.is_local(host)) {
            self.cx.connections().announced_elsewhere(name);
        }
        if let Some(dc) = self.state.dc() {
            dc.remote_node_changed(&mut self.cx.io, name, is_member);
        }
    }

    fn maintenance_nodes(&mut self, message: &Envelope) {
        let is_own = message.src.as_deref().is_some_and(|src| self.cx.view.is_local(src));
        if let Some(nodes) = message.payload.as_ref().and_then(|action| action.child("maintenance"))
            && !is_own
        {
            self.cx.connections().set_maintenance(nodes);
        }
    }

    // --- shutting down ------------------------------------------------------------------------------------------

    /// Has the scheduler plan a node's shutdown.
    fn shutdown_requested(&mut self, node: Option<String>) {
        let node = node.unwrap_or_else(|| self.cx.view.local_name().to_string());
        let text = format!("Creating shutdown request for {node} (state={})", self.state.name());
        self.cx.io.log(Level::Info, text);
        self.cx.attrd().request_shutdown(&node);
    }

    fn own_shutdown_confirmed(&mut self, message: &Envelope) {
        let from = message.src.as_deref().unwrap_or_default();
        if self.cx.view.shutting_down {
            self.cx.io.log(Level::Info, "Shutting down controller");
            self.cx.io.raise(Signal::Stop);
        } else if self.cx.view.dc_is(from) {
            let why = "Shutting down controller immediately due to unexpected shutdown confirmation";
            self.cx.io.raise(Signal::Error(why.into()));
        } else if !self.state.is_exiting() {
            let text =
                format!("Starting new DC election because {from} is confirming shutdown we did not request");
            self.cx.io.log(Level::Error, text);
            self.cx.io.raise(Signal::Election);
        }
    }

    fn shutdown_confirmed(&mut self, message: &Envelope) {
        let Some(from) = message.src.as_deref() else { return };
        if self.cx.view.dc.is_some() && !self.cx.view.dc_is(from) {
            let text = format!("Ignoring shutdown request from {from}, which is not the DC");
            self.cx.io.log(Level::Warning, text);
            return;
        }
        if self.cx.view.shutting_down {
            let text = format!("Shutting down controller after confirmation from {from}");
            self.cx.io.log(Level::Info, text);
        } else {
            let text = format!("Shutting down controller after unexpected shutdown request from {from}");
            self.cx.io.log(Level::Error, text);
            self.cx.io.inhibit_respawn();
        }
        self.cx.io.raise(Signal::Stop);
    }

    // --- history ------------------------------------------------------------------------------------------------

    fn clear_failures(&mut self, message: &Envelope) {
        let data = message.payload.as_ref();
        let resource = data.and_then(|data| data.child("primitive")).and_then(Element::id);
        let node = data.and_then(|data| data.attr("on_node"));
        let (Some(resource), Some(node)) = (resource, node) else {
            self.cx
                .io
                .log(Level::Warning, "Ignoring request to clear failures: it needs a resource and a node");
            return;
        };
        let (resource, node) = (resource.to_owned(), node.to_owned());
        let meta = |name: &str| data?.child("attributes")?.attr(&format!("CRM_meta_{name}"));
        let operation = meta("clear_failure_op").map(str::to_owned);
        let interval = meta("clear_failure_interval").and_then(|text| text.parse().ok());
        let interval = Interval::from_ms(interval.unwrap_or(0));
        let which = operation.as_deref().map(|operation| (operation, interval));
        let text = format!(
            "Clearing failures of {resource} on {node} from attribute manager, CIB, and executor state"
        );
        self.cx.io.log(Level::Debug, text);
        self.cx.attrd().clear_failures(&node, &resource, which);
        if let (Some(id), Some(uname)) = (quotable(&resource), quotable(&node)) {
            let original = match which.and_then(|(operation, _)| quotable(operation)) {
                Some(operation) => {
                    format!(" and @operation_key='{id}_{operation}_{}'", interval.as_ms())
                }
                None => String::new(),
            };
            let xpath = format!(
                "/cib/status/node_state[@uname='{uname}']/lrm/lrm_resources/lrm_resource[@id='{id}']\
                 /lrm_rsc_op[@id='{id}_last_failure_0'{original}]"
            );
            let what = format!("last failure of {resource} on {node}");
            self.cx.cib().delete_first(&xpath, what);
        }
        if self.cx.view.is_local(&node) {
            self.cx.operations().forget_failure(&resource, which);
        } else {
            // This controller may host a remote node of that name.
            self.cx.operations().at_remote(&node, |remote| remote.forget_failure(&resource, which));
        }
    }

    /// Deletes a resource's history on an offline node.
    fn erase_from_cib(&mut self, message: &Envelope) {
        let data = message.payload.as_ref();
        let resource = data.and_then(|data| data.child("primitive")).and_then(Element::id);
        let node = data.and_then(|data| data.attr("on_node"));
        let (Some(resource), Some(node)) = (resource.map(str::to_owned), node.map(str::to_owned)) else {
            self.cx
                .io
                .log(Level::Warning, "Ignoring request to delete history: it needs a resource and a node");
            return;
        };
        if self.cx.view.remote_nodes.is_known(&node) {
            let request = Box::new(message.clone());
            self.cx.cib().query_status(Purpose::RemoteCleanUp { resource, node, request });
        } else {
            self.cx.cib().erase_resource_history(&resource, &node);
            self.cx.operations().confirm_deletion(message, &resource);
        }
    }

    // --- asking -------------------------------------------------------------------------------------------------

    fn ping_reply(&mut self, message: &Envelope) -> Envelope {
        self.cx.io.log(Level::Notice, format!("Current ping state: {}", self.state.name()));
        message.reply(Some(self.ping_response(message)))
    }

    fn ping_response(&self, message: &Envelope) -> Element {
        Element::new("ping_response")
            .with_attr("crm_subsystem", &message.sys_to)
            .with_attr("crmd_state", self.state.name())
            .with_attr("result", "ok")
    }

    fn node_info(&mut self, message: &Envelope) {
        let mut data = Element::new("node").with_attr("crm_subsystem", "crmd");
        crate::core::node::add_time(message, &mut data, self.cx.io.now);
        data.set_attr("have-quorum", self.cx.view.peers.is_quorate());
        let id = message.extra("id").filter(|id| *id != "0").map(NodeId::from);
        let name = message.extra("uname").map(str::to_owned);
        let local = self.cx.view.local_name();
        let found = match (id, name) {
            (Some(id), _) => self.cx.view.peers.by_id(&id),
            (None, Some(name)) => self.cx.view.peers.by_name(&name),
            (None, None) => self.cx.view.peers.by_name(&local),
        };
        let remote = message.extra("uname").or(message.extra("id"));
        if found.is_none()
            && let Some((name, is_member)) = remote.and_then(|name| self.cx.view.remote_nodes.find(name))
        {
            data.set_attr("id", &*name);
            data.set_attr("uname", &*name);
            data.set_attr("crmd", if is_member { "member" } else { "lost" });
            data.set_attr("remote_node", true);
        }
        if let Some(peer) = found {
            data.set_attr("id", peer.id());
            data.set_attr("uname", &**peer.name());
            data.set_attr("crmd", if peer.is_member() { "member" } else { "lost" });
            data.set_attr("remote_node", false);
        }
        let reply = message.reply(Some(data));
        self.cx.io.relay(reply);
    }

    fn node_list(&mut self, message: &Envelope) {
        let nodes = self.cx.view.peers.iter().map(|peer| {
            Element::new("node")
                .with_attr("id", peer.id())
                .with_attr("uname", &**peer.name())
                .with_attr("in_ccm", if peer.is_member() { "member" } else { "lost" })
        });
        let reply = message.reply(Some(Element::new("nodes").with_children(nodes.collect::<Vec<_>>())));
        self.cx.io.relay(reply);
    }

    fn forget_node(&mut self, message: &Envelope, from: Origin) {
        let id = message.extra("id").map(str::to_owned);
        let name = message.extra("uname").map(str::to_owned);
        let label = format!("{}/{}", name.as_deref().unwrap_or(""), id.as_deref().unwrap_or("0"));
        if from == Origin::Cluster {
            let id = id.as_deref().filter(|id| *id != "0").map(NodeId::from);
            self.cx.view.peers.purge(id.as_ref(), name.as_deref());
            if let Some(name) = name {
                self.cx.fencer.forget_failures(&name);
                self.cx.view.remote_nodes.forget(&name);
            }
            return;
        }
        self.cx.io.log(Level::Notice, format!("Instructing peers to remove references to node {label}"));
        let mut order = self.cx.io.request("rm_node_cache", "crmd", "crmd");
        order.extra.extend(id.map(|id| ("id", id)));
        order.extra.extend(name.map(|name| ("uname", name)));
        self.cx.io.send(&order, "handle_request");
    }
}
