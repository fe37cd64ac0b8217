// SPDX-License-Identifier: GPL-2.0-or-later
//! The scheduler's input: a copy of the CIB, adjusted for what the DC knows beyond it.
//!
//! Except for the lists and marks of rules T7 and T12, the adjustments use only attributes that Pacemaker's scheduler reads in the
//! same way, so both compute the same transition from a saved input.

mod migrated;
mod uncounted;
mod unresolved;

use crate::core::View;
use crate::core::liveness::{
    Entry, Expected, FenceReason, Join, NodeId, Peer, Recorded, Since, Verdict, WaitReason,
};
use graph::UnfinishedAction;
use model::WallTime;
use model::options::{cluster as option, meta};
use model::status::FENCE_REASON;
pub(super) use node_state::history::entries;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The nodes whose verdict is to fence them.
pub(super) type FenceReasons = BTreeMap<NodeId, FenceReason>;

/// Takes the verdict on every node. Returns `None` if one is in a grace period, and the scheduler must not run yet.
pub(super) fn fence_reasons(view: &View, cib: &Element) -> Option<FenceReasons> {
    let mut reasons = FenceReasons::new();
    for peer in view.peers.iter() {
        let recorded = cib.child("status").and_then(|status| Recorded::find(status, peer.id()));
        match view.peers.verdict(peer, recorded.as_ref(), view.options.startup_fencing) {
            Verdict::Clean | Verdict::Wait(WaitReason::Join) => {}
            Verdict::Wait(WaitReason::Startup | WaitReason::ControllerRestart) => return None,
            Verdict::Fence(reason) => drop(reasons.insert(peer.id().clone(), reason)),
        }
    }
    Some(reasons)
}

/// Returns the updates that make the CIB's reasons current, for `systole explain`. An update cannot remove an attribute at every
/// compatibility level, so an outdated reason becomes empty.
pub(super) fn reason_updates(cib: &Element, reasons: &FenceReasons) -> Vec<Element> {
    let update = |state: &Element| {
        let id = state.id()?;
        let reason = reasons.get(&id.into()).map(ToString::to_string).unwrap_or_default();
        let is_outdated = state.attr(FENCE_REASON).unwrap_or_default() != reason;
        is_outdated.then(|| node_state::new(id).with_attr(FENCE_REASON, reason))
    };
    node_state::all(cib).filter_map(update).collect()
}

/// Adjusts the copy.
pub(super) fn prepare(
    view: &View,
    reasons: &FenceReasons,
    unfinished: &BTreeSet<UnfinishedAction>,
    now: WallTime,
    cib: &mut Element,
) {
    let peers = &view.peers;
    for peer in peers.iter() {
        let Some(state) = node_state::find_mut(cib, &peer.id().to_string()) else { continue };
        apply_verdict(view, peer, reasons.get(peer.id()).copied(), state);
        if view.options.has_pending_timeout {
            date_membership(view, peer, state);
        }
    }
    unresolved::keep_failures_current(cib, view.options.fencing_enabled, now);
    unresolved::show_abandoned_as_active(cib, unfinished);
    uncounted::keep_failures_current(cib, now);
    migrated::hide_completed(cib);
    view.remote_nodes.mark_unwitnessed(cib);
    UnfinishedAction::write_all(cib, unfinished);
    cib.set_attr("dc-uuid", view.local_id());
    cib.set_attr("have-quorum", peers.is_quorate());
    force_have_watchdog(cib, view.config.have_watchdog);
    if peers.was_ever_quorate() && !peers.is_quorate() {
        cib.set_attr("no-quorum-panic", 1);
    }
}

/// Makes a node's entry read as its verdict: unclean if there is a reason to fence it.
fn apply_verdict(view: &View, peer: &Peer, reason: Option<FenceReason>, state: &mut Element) {
    let overrules = reason.is_some_and(FenceReason::overrules_entry);
    if overrules {
        let member = Some(peer.member_since());
        Entry { member, controller: Some(Since::No), join: None, expected: Some(Expected::Member) }
            .write(state, view.has_state_timestamps());
    }
    if overrules || peer.has_stale_attributes(&Recorded::read(state)) {
        state.remove_elements(|element| element.name() == "transient_attributes");
    }
    state.set_attr_opt(FENCE_REASON, reason);
}

/// Writes the time from which `node-pending-timeout` counts (rule L6). The status format of older levels has no room for it.
fn date_membership(view: &View, peer: &Peer, state: &mut Element) {
    let since = match Entry::read(state).member {
        Some(Since::Yes) => peer.member_since(),
        recorded => recorded.unwrap_or(Since::No),
    };
    let Since::At(since) = since else { return };
    let earliest = view.pending_from.filter(|_| !peer.has_controller());
    let since = Since::At(earliest.map_or(since, |from| since.max(from.secs)));
    Entry { member: Some(since), ..Entry::default() }.write(state, true);
}

/// Sets `have-watchdog` to this node's value, whatever the configuration says.
fn force_have_watchdog(cib: &mut Element, have_watchdog: bool) {
    const NAME: &str = option::HAVE_WATCHDOG.name();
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

pub(super) fn history_mut<'a>(state: &'a mut Element, resource: &str) -> Option<&'a mut Element> {
    state.child_mut("lrm")?.child_mut("lrm_resources")?.child_with_id_mut("lrm_resource", resource)
}

/// Whether the node of a `<node_state>` can be probed.
fn is_reachable(state: &Element) -> bool {
    let entry = Entry::read(state);
    entry.join == Some(Join::Member) && entry.is_online()
}

fn has_failure_timeout(cib: &Element) -> bool {
    let mut pairs = cib.child("configuration").into_iter().flat_map(Element::descendants);
    pairs.any(|pair| pair.attr("name") == Some(meta::FAILURE_TIMEOUT.name()))
}

#[cfg(test)]
mod tests;
