// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks the status section, and determines which nodes are online, pending, shutting down or unclean (Pacemaker
//! Explained, "Node Status").

mod health;
pub(crate) mod history;
mod migration;
mod outcome;
pub(crate) mod parking;
mod remote;
pub(crate) mod watchdog;

use super::nodes::NodeReader;
use super::resources::ResourceReader;
use crate::handler::handler;
use crate::parse::{integer, is_true, number, parse_bool, whole_seconds};
use crate::{
    ConfigIssue, CorosyncOnly, FenceReason, NodeId, NodeKind, QuorumPolicy, ResourceId, Ticket, Variant,
};
use model::Score;
use model::options::meta;
use model::status::{SETTLED, UNPROBED};
use node_state::OpRecord;
use node_state::{Entry, Since};
use std::collections::BTreeSet;
use std::sync::Arc;
use xml::Element;

/// The membership attributes of a `node_state`.
struct Membership<'a> {
    /// The time of joining in seconds since the epoch; zero if not a member, `None` if unknown.
    member: Option<i64>,
    /// The time at which the controller came online; zero if it is offline.
    online: i64,
    join: Option<&'a str>,
    expected: Option<&'a str>,
}

impl<'a> Membership<'a> {
    fn read(state: &'a Element, now: i64) -> Membership<'a> {
        let entry = Entry::read(state);
        let member =
            entry.member.map(|since| if since == Since::Yes { now.max(1) } else { since.as_number() });
        let online = entry.controller.map_or(0, Since::as_number);
        Membership { member, online, join: state.attr("join"), expected: state.attr("expected") }
    }

    fn is_member(&self) -> bool {
        self.member.is_some_and(|when| when > 0)
    }
}

/// Returns the IDs of the history entries that are marked as unprobed, and have no result yet.
fn unprobed_resources(state: &Element) -> BTreeSet<Arc<str>> {
    let is_pending_probe = |op: OpRecord<'_>| op.is("monitor") && op.is_pending();
    let entries = state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements);
    let unprobed =
        entries.filter(|entry| entry.attr(UNPROBED).is_some() && OpRecord::all(entry).all(is_pending_probe));
    unprobed.filter_map(Element::id).map(Arc::from).collect()
}

handler! {
    struct StatusReader { cluster: &mut, status: &mut, placement: &mut, actions: &mut, cache: &mut, report: &mut }
    owns {
        /// Bundle containers to stop because their connection failed.
        stop_needed: Vec<ResourceId> = Vec::new(),
    }
    uses resolver, factory
}

impl StatusReader<'_> {
    pub(super) fn unpack_status(&mut self) {
        let Some(status) = self.cluster.cib.child("status").cloned() else { return };
        self.unpack_tickets(&status);
        self.unpack_settled(&status);
        for state in node_state::in_status(&status) {
            self.unpack_node_state(state);
        }
        // One node's history may show that a remote node is connected, so repeat until stable.
        while self.unpack_histories(&status, false) {}
        // With fencing enabled, unpack the history of lost nodes too, last.
        self.unpack_histories(&status, self.cluster.options.fencing_enabled);
        for container in std::mem::take(&mut self.stop_needed).into_iter().rev() {
            if let Some(node) = self.status.current_node(self.cluster, container) {
                self.factory().stop_action(container, Some(node), false);
            }
        }
        self.finish_remote_nodes();
    }

    /// Gives the least stickiness to the resources that the DC has seen moving without end (rule T5).
    fn unpack_settled(&mut self, status: &Element) {
        let ids = status.child(SETTLED).into_iter().flat_map(Element::elements).filter_map(Element::id);
        for root in ids.filter_map(|id| self.cluster.resource_named(id)) {
            for id in self.cluster.primitives_of(root) {
                let stickiness = &mut self.status.resource_mut(id).stickiness;
                if *stickiness == Score::ZERO {
                    *stickiness = Score::new(1);
                }
            }
        }
    }

    /// Unpacks the histories that are ready. Returns whether there were any.
    fn unpack_histories(&mut self, status: &Element, include_lost: bool) -> bool {
        let (mut any, mut states) = (false, Vec::from_iter(node_state::in_status(status)));
        // With `shutdown-lock`, a remote node does not wait for its connection's history. Pacemaker then takes it for offline
        // if its entry precedes that of the connection's host.
        if self.cluster.options.shutdown_lock {
            states.sort_by_key(|state| node_state::is_remote(state));
        }
        for state in states {
            any |= self.unpack_node_history(state, include_lost);
        }
        any
    }

    fn unpack_node_state(&mut self, state: &Element) {
        let Some(id) = state.id() else {
            let issue = ConfigIssue::error("Ignoring invalid node_state entry without id");
            self.report.add_issue(issue.logged_by("unpack_node_state"));
            return;
        };
        let Some(node) = self.cluster.find_node(id, state.attr("uname")) else { return };
        self.unpack_parking(node, state);
        self.status.node_mut(node).unprobed = unprobed_resources(state);
        if self.cluster.node(node).kind != NodeKind::Cluster {
            // The node's state depends on its connection's history, which comes later.
            let fenced = number(state, "node_fenced").unwrap_or(0) > 0;
            self.status.node_mut(node).remote_fenced = fenced;
            return;
        }
        self.node_reader().add_node_attributes(node, state.child("transient_attributes"), true);
        let attribute =
            |name: &str| is_true(self.cluster.node(node).attributes.get(name).map(|value| &**value));
        let (standby, maintenance) = (attribute("standby"), attribute("maintenance"));
        let node_state = self.status.node_mut(node);
        node_state.standby |= standby;
        node_state.maintenance |= maintenance;
        node_state.unclean = false;
        node_state.unseen = false;
        self.determine_online(node, state);
        let policy = self.cluster.options.quorum_policy;
        if !self.cluster.quorate && self.status.node(node).online && policy == QuorumPolicy::Fence {
            let node_state = self.status.node_mut(node);
            node_state.lacks_only_quorum = !node_state.unclean && !node_state.pending;
            self.factory().fence_node(node, FenceReason::NoQuorum, false);
        }
    }

    fn determine_online(&mut self, node: NodeId, state: &Element) {
        let seen = Membership::read(state, self.cluster.now.secs);
        let shutdown = self
            .cluster
            .node(node)
            .attributes
            .get("shutdown")
            .is_some_and(|value| model::requests_shutdown(value));
        let node_state = self.status.node_mut(node);
        node_state.shutdown = shutdown;
        if !shutdown && seen.expected.is_some_and(|e| e.eq_ignore_ascii_case("member")) {
            node_state.expected_up = true;
        }
        let online = if self.cluster.options.fencing_enabled {
            self.is_online_with_fencing(node, &seen)
        } else {
            self.is_online_without_fencing(node, &seen)
        };
        let node_state = self.status.node_mut(node);
        node_state.online |= online;
        if !online || shutdown {
            node_state.score = Score::MINUS_INFINITY;
        }
        if node_state.unclean {
            let issue = format!("{} is unclean", self.cluster.node(node).name);
            self.report.add_issue(ConfigIssue::state_warning(issue).logged_by("determine_online_status"));
        }
    }

    fn is_online_without_fencing(&mut self, node: NodeId, seen: &Membership<'_>) -> bool {
        if !seen.is_member() {
            return false;
        }
        if seen.online > 0 {
            return seen.join.is_some_and(|join| join.eq_ignore_ascii_case("member"));
        }
        if self.status.node(node).expected_up {
            self.factory().fence_node(node, FenceReason::UnexpectedlyDown, false);
        }
        false
    }

    fn is_online_with_fencing(&mut self, node: NodeId, seen: &Membership<'_>) -> bool {
        if self.status.node(node).shutdown {
            return seen.online > 0;
        }
        let Some(member) = seen.member else {
            self.factory().fence_node(node, FenceReason::NotSeen, false);
            return false;
        };
        if seen.join == Some("banned") {
            self.factory().fence_node(node, FenceReason::Refused, false);
        } else if self.is_termination_requested(node) {
            if member <= 0 && seen.online <= 0 && seen.join == Some("down") {
                return false;
            }
            self.factory().fence_node(node, FenceReason::Requested, false);
        } else if seen.expected.is_none_or(|expected| expected == "down") {
            let corosync_only =
                (member > 0 && seen.online <= 0).then(|| self.purpose_without_controller(node));
            if corosync_only == Some(CorosyncOnly::Awaited) && self.is_pending_too_long(member) {
                self.factory().fence_node(node, FenceReason::PendingTooLong, false);
            } else if member > 0 || seen.online > 0 {
                let state = self.status.node_mut(node);
                state.standby = true;
                state.pending = true;
                state.unaccounted = seen.expected.is_none();
                state.corosync_only = corosync_only;
            }
        } else if member <= 0 {
            self.factory().fence_node(node, FenceReason::Lost, true);
        } else if seen.online <= 0 {
            self.factory().fence_node(node, FenceReason::ProcessLost, false);
        } else {
            match seen.join {
                Some("member") => {}
                Some("pending" | "down") => {
                    let state = self.status.node_mut(node);
                    state.standby = true;
                    state.pending = true;
                }
                _ => self.factory().fence_node(node, FenceReason::UnknownState, false),
            }
        }
        member > 0
    }

    fn is_termination_requested(&self, node: NodeId) -> bool {
        let Some(value) = self.cluster.node(node).attributes.get("terminate") else { return false };
        parse_bool(value).unwrap_or_else(|| integer(value).is_some_and(|when| when > 0))
    }

    /// Reads the XML, because the constraints are unpacked after the status.
    fn purpose_without_controller(&self, node: NodeId) -> CorosyncOnly {
        let name = &self.cluster.node(node).name;
        let excludes_all = |location: &Element| {
            location.attr("node").is_some_and(|banned| *name == banned)
                && location.attr("rsc-pattern") == Some(".*")
                && location.attr("role").is_none()
                && location.attr("resource-discovery") == Some("never")
                && location
                    .attr("score")
                    .is_some_and(|score| score.parse().ok() == Some(Score::MINUS_INFINITY))
        };
        let constraints = self.cluster.cib.descend(&["configuration", "constraints"]);
        if constraints.is_some_and(|all| all.elements_named("rsc_location").any(excludes_all)) {
            CorosyncOnly::Voter
        } else {
            CorosyncOnly::Awaited
        }
    }

    fn is_pending_too_long(&mut self, member: i64) -> bool {
        let limit_ms = self.cluster.options.node_pending_timeout_ms;
        if limit_ms == 0 {
            return false;
        }
        let deadline = member.saturating_add(whole_seconds(limit_ms));
        if self.cluster.now.secs >= deadline {
            return true;
        }
        self.report.recheck_at(self.cluster, deadline);
        false
    }

    fn unpack_node_history(&mut self, state: &Element, include_lost: bool) -> bool {
        let (Some(id), Some(name)) = (state.id(), state.attr("uname")) else { return false };
        let Some(node) = self.cluster.find_node(id, Some(name)) else { return false };
        let node_state = self.status.node(node);
        if node_state.unpacked {
            return false;
        }
        let reached = self.cluster.node(node).kind != NodeKind::Cluster;
        let lost_matter = self.cluster.options.fencing_enabled || self.cluster.options.shutdown_lock;
        let ready = match reached {
            true => self.is_connected(node),
            false => node_state.online || lost_matter,
        };
        if !ready && !include_lost {
            return false;
        }
        if reached {
            self.determine_remote_online(node);
            self.unpack_remote_state(node, state);
        }
        self.status.node_mut(node).unpacked = true;
        let Some(resources) = state.descend(&["lrm", "lrm_resources"]) else { return true };
        for resource in resources.elements_named("lrm_resource") {
            self.unpack_resource_history(node, resource);
        }
        self.link_removed_contents(resources);
        true
    }

    fn unpack_tickets(&mut self, status: &Element) {
        for list in status.elements_named("tickets") {
            for state in list.elements_named("ticket_state") {
                let Some(id) = state.id().filter(|id| !id.is_empty()) else { continue };
                let attributes = state.attributes().iter().filter(|attribute| **attribute.name() != *"id");
                let ticket = Ticket {
                    granted: is_true(state.attr("granted")),
                    standby: is_true(state.attr("standby")),
                    last_granted: state.attr("last-granted").and_then(integer),
                    attributes: attributes.map(|a| (a.name().to_shared(), Arc::from(a.value()))).collect(),
                };
                self.cluster.tickets.insert(Arc::from(id), ticket);
            }
        }
    }

    pub(super) fn set_possible_nodes(&mut self) {
        let resources = self.cluster.resources.iter_mut().zip(&self.placement.resources);
        for (resource, entry) in resources.filter(|(resource, _)| resource.variant == Variant::Clone) {
            let known = entry.allowed.iter().enumerate().filter(|(_, allowed)| allowed.is_some());
            resource.possible_on = known.map(|(index, _)| NodeId::new(index)).collect();
        }
    }

    pub(super) fn count_resources(&mut self) {
        for (resource, state) in self.cluster.resources.iter().zip(&self.status.resources) {
            if !resource.children.is_empty() {
                continue;
            }
            if state.removed && state.role <= model::Role::Stopped {
                continue;
            }
            let target = resource.meta.get(meta::TARGET_ROLE.name()).and_then(|role| role.parse().ok());
            self.cluster.disabled_count += usize::from(target == Some(model::Role::Stopped));
            self.cluster.blocked_count += usize::from(state.blocked);
        }
    }

    fn node_reader(&mut self) -> NodeReader<'_> {
        NodeReader::new(self.cluster, self.status, self.report)
    }

    fn resource_reader(&mut self) -> ResourceReader<'_> {
        ResourceReader::new(self.cluster, self.status, self.placement, self.actions, self.cache, self.report)
    }
}
