// SPDX-License-Identifier: GPL-2.0-or-later
//! The scheduler's input: a copy of the CIB, adjusted for what the DC knows beyond it. Nothing else changes that copy.
//!
//! Every adjustment uses only attributes that Pacemaker's scheduler reads in the same way, so both compute the same transition
//! from a saved input.

mod uncounted;
mod unresolved;

use crate::core::liveness::{Entry, Expected, FenceReason, Join, Peer, Recorded, Since, Verdict, WaitReason};
use crate::core::{Io, View};
use messages::core::Level;
use xml::Element;

/// Adjusts the copy. Returns `None` if a grace period has begun since the query, and the scheduler must not run yet.
pub(super) fn prepare(io: &mut Io, view: &View, cib: &mut Element) -> Option<()> {
    for peer in view.peers.iter() {
        apply_verdict(io, view, peer, cib)?;
    }
    unresolved::keep_failures_current(cib, io.now.wall);
    unresolved::show_unfinished_as_active(cib);
    uncounted::keep_failures_current(cib, io.now.wall);
    let peers = &view.peers;
    cib.set_attr("dc-uuid", view.local_id());
    cib.set_attr("have-quorum", peers.is_quorate());
    force_have_watchdog(cib, view.config.have_watchdog);
    if peers.was_ever_quorate() && !peers.is_quorate() {
        cib.set_attr("no-quorum-panic", 1);
    }
    Some(())
}

/// Makes a node's entry say what its verdict is.
fn apply_verdict(io: &mut Io, view: &View, peer: &Peer, cib: &mut Element) -> Option<()> {
    let state = state_mut(cib, &peer.id().to_string());
    let recorded = state.as_deref().map(Recorded::read);
    let verdict = view.peers.verdict(peer, recorded.as_ref(), view.options.startup_fencing);
    if matches!(verdict, Verdict::Wait(WaitReason::Startup | WaitReason::ControllerRestart)) {
        return None;
    }
    let Some(state) = state else { return Some(()) };
    if let Verdict::Fence(reason @ (FenceReason::Unobserved | FenceReason::EarlierController)) = verdict {
        io.log(Level::Notice, format!("Node {} is unclean: {reason}", peer.name()));
        state.set_attr("expected", Expected::Member.as_str());
    }
    if peer.has_stale_attributes(&Recorded::read(state)) {
        state.remove_elements(|element| element.name() == "transient_attributes");
    }
    // `node-pending-timeout` needs the time of membership, for which the status format of older levels has no room.
    let needs_time = view.options.has_pending_timeout && !view.has_state_timestamps();
    if needs_time && peer.member_since() != Since::No && state.attr("in_ccm") == Some("true") {
        state.set_attr("in_ccm", peer.member_since().as_number());
    }
    Some(())
}

/// Sets `have-watchdog` to this node's value, whatever the configuration says.
fn force_have_watchdog(cib: &mut Element, have_watchdog: bool) {
    const NAME: &str = "have-watchdog";
    let config = cib.child_or_insert("configuration").child_or_insert("crm_config");
    let mut found = false;
    for set in config.elements_mut().filter(|set| set.name() == "cluster_property_set") {
        for pair in set.elements_mut().filter(|pair| pair.attr("name") == Some(NAME)) {
            pair.set_attr("value", have_watchdog);
            found = true;
        }
    }
    if !found {
        let set = config.child_or_insert("cluster_property_set");
        if set.id().is_none() {
            set.set_attr("id", "cib-bootstrap-options");
        }
        let pair = Element::new("nvpair")
            .with_attr("id", format!("cib-bootstrap-options-{NAME}"))
            .with_attr("name", NAME)
            .with_attr("value", have_watchdog);
        set.push(pair);
    }
}

fn state_mut<'a>(cib: &'a mut Element, node: &str) -> Option<&'a mut Element> {
    cib.child_mut("status")?.child_with_id_mut("node_state", node)
}

fn history_mut<'a>(state: &'a mut Element, resource: &str) -> Option<&'a mut Element> {
    state.child_mut("lrm")?.child_mut("lrm_resources")?.child_with_id_mut("lrm_resource", resource)
}

/// Reads a numeric attribute of a history entry; -1 if it is missing.
fn number(operation: &Element, name: &str) -> i64 {
    operation.attr(name).and_then(|text| text.parse().ok()).unwrap_or(-1)
}

/// Whether the node of a `<node_state>` can be probed.
fn is_reachable(state: &Element) -> bool {
    let entry = Entry::read(state);
    entry.join == Some(Join::Member) && entry.is_online()
}

fn has_failure_timeout(cib: &Element) -> bool {
    let mut pairs = cib.child("configuration").into_iter().flat_map(Element::descendants);
    pairs.any(|pair| pair.attr("name") == Some("failure-timeout"))
}
