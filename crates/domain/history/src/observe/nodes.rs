// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives facts from node states, transient attributes and tickets.

use super::{Emit, Partition, changed_children, is_true, value_in};
use crate::secrets::Secrets;
use crate::{Attribute, Fact, Loss, NodeChange};
use model::NodeName;
use node_state::{Entry, is_remote};
use xml::Element;

/// Returns the name in a `<node_state>`.
pub(super) fn name(state: &Element) -> &str {
    state.attr("uname").or_else(|| state.id()).unwrap_or_default()
}

/// Whether the node is in the partition. The entries of other nodes are guesses, or leftovers.
pub(super) fn is_member(state: &Element, partition: Partition<'_>) -> bool {
    match partition.members {
        _ if is_remote(state) => true,
        Some(members) => members.iter().any(|member| NodeName::same(member, name(state))),
        None => Entry::read(state).is_member(),
    }
}

pub(super) fn is_online(state: &Element) -> bool {
    match is_remote(state) {
        true => Entry::read(state).is_member(),
        false => Entry::read(state).is_online() && Entry::read(state).join == Some(node_state::Join::Member),
    }
}

fn is_down(state: &Element) -> bool {
    !Entry::read(state).is_online() && Entry::read(state).expected == Some(node_state::Expected::Down)
}

/// Emits a change of a node's liveness, and returns whether it has come online.
pub(super) fn state_change(
    old: Option<&Element>,
    new: &Element,
    partition: Partition<'_>,
    emit: Emit<'_>,
) -> bool {
    let (name, was) = (name(new), |test: fn(&Element) -> bool| old.is_some_and(test));
    let has_joined = is_online(new) && !was(is_online) && is_member(new, partition);
    let has_witness = partition.members.is_none_or(|members| members.len() > 1) || is_remote(new);
    if partition.members.is_none()
        && !is_remote(new)
        && was(|old| Entry::read(old).is_member())
        && !Entry::read(new).is_member()
    {
        emit(Fact::Loss(Loss {
            observer: "",
            is_quorate: partition.is_quorate,
            detection_ms: 0,
            nodes: name,
        }));
    }
    let change = if has_joined {
        if partition.is_quorate && has_witness { NodeChange::Online } else { NodeChange::OnlineAlone }
    } else if is_remote(new) {
        if is_online(new) || !was(is_online) {
            return false;
        }
        NodeChange::Disconnected
    } else if is_down(new) && old.is_some() && !was(is_down) {
        NodeChange::Offline
    } else if was(|state| Entry::read(state).is_online())
        && !Entry::read(new).is_online()
        && is_member(new, partition)
    {
        NodeChange::ControllerDown
    } else {
        return false;
    };
    emit(Fact::Node { name, change });
    has_joined
}

pub(super) fn dc_change(old: &Element, new: &Element, emit: Emit<'_>) {
    let id = new.attr("dc-uuid").filter(|id| old.attr("dc-uuid") != Some(id));
    if let Some(state) = id.and_then(|id| node_state::find(new, id)) {
        emit(Fact::Node { name: name(state), change: NodeChange::Dc });
    }
}

/// Returns whether the node with this ID is in standby, in maintenance or available.
pub(super) fn mode(cib: &Element, id: &str) -> NodeChange {
    let permanent =
        cib.descend(&["configuration", "nodes"]).and_then(|nodes| nodes.child_with_id("node", id));
    let state = node_state::find(cib, id);
    let holders = [state.and_then(|state| state.child("transient_attributes")), permanent];
    // A hold overrides a `standby` in an earlier set.
    let is_held = |name| {
        let holds = permanent
            .into_iter()
            .flat_map(Element::elements)
            .filter(|set| merge::is_hold(set) && merge::hold::lease(set).is_some());
        holds
            .flat_map(Element::elements)
            .any(|pair| pair.attr("name") == Some(name) && is_true(pair.attr("value")))
    };
    let is_set = |name| {
        is_held(name) || holders.iter().flatten().any(|it| is_true(value_in(it, "instance_attributes", name)))
    };
    if is_set("maintenance") {
        NodeChange::Maintenance
    } else if is_set("standby") {
        NodeChange::Standby
    } else {
        NodeChange::Available
    }
}

pub(super) fn mode_change(old: &Element, new: &Element, id: &str, emit: Emit<'_>) {
    let change = mode(new, id);
    let node = new.descend(&["configuration", "nodes"]).and_then(|nodes| nodes.child_with_id("node", id));
    if change != mode(old, id) {
        emit(Fact::Node { name: node.map_or(id, name), change });
    }
}

/// Emits the changed transient attributes, and returns whether any may have changed.
pub(super) fn attribute_changes(old: Option<&Element>, new: &Element, emit: Emit<'_>) -> bool {
    let before = old.and_then(|old| old.child("transient_attributes"));
    let after = new.child("transient_attributes");
    let (sets, node) = (changed_children(before, after), name(new));
    // The attributes of a node that leaves or joins are erased and written again, which changes none.
    let is_settled = after.is_some() && is_online(new);
    for pair in sets.iter().flat_map(|set| changed_children(set.old, set.new)) {
        let Some(name) = pair.new.or(pair.old).and_then(|pair| pair.attr("name")) else { continue };
        let [old, value] =
            [pair.old, pair.new].map(|it| it.and_then(|it| it.attr("value")).unwrap_or_default());
        if old == value {
            continue;
        }
        if name == "shutdown" && !value.is_empty() && model::requests_shutdown(value) {
            emit(Fact::Node { name: node, change: NodeChange::ShutdownRequested });
        } else if is_settled && is_notable(name, value) {
            let value = &Secrets::of(&[]).mask_value(name, value);
            emit(Fact::Attribute(Attribute { node, name, value }));
        }
    }
    !sets.is_empty()
}

/// Whether a new value may cause a recovery, instead of recording one.
fn is_notable(name: &str, value: &str) -> bool {
    match name {
        _ if name.starts_with("fail-count-") => value.is_empty(),
        _ if name.starts_with('#') => name.starts_with("#health"),
        _ => name != "shutdown" && !name.starts_with("last-failure-"),
    }
}

pub(super) fn ticket_changes(old: Option<&Element>, new: &Element, emit: Emit<'_>) {
    for pair in changed_children(old, Some(new)) {
        let Some(name) = pair.new.or(pair.old).and_then(Element::id) else { continue };
        for (attribute, [on, off]) in
            [("granted", ["granted", "revoked"]), ("standby", ["put in standby", "activated"])]
        {
            let [was, is] =
                [pair.old, pair.new].map(|ticket| is_true(ticket.and_then(|it| it.attr(attribute))));
            if was != is {
                emit(Fact::Attribute(Attribute { node: "", name, value: if is { on } else { off } }));
            }
        }
    }
}
