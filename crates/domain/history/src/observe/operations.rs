// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives facts from the resource history of one node.

use super::{Emit, Partition, changed_children, nodes};
use crate::secrets::Secrets;
use crate::{Active, Fact, Operation};
use model::{ExecStatus, OcfCode, TransitionKey};
use xml::Element;

/// The `crm-debug-origin` of entries that a controller writes again when it joins a DC, also in Pacemaker
/// (`controld_execd.c`).
const REWRITTEN: &str = "build_active_RAs";

/// The attribute of an `<lrm_rsc_op>` with the time of the event that has triggered the monitor. An update cannot remove it, so it
/// counts only in the update that changes it.
const TRIGGERED: &str = "systole-triggered-ms";

fn resources(state: &Element) -> Option<&Element> {
    state.descend(&["lrm", "lrm_resources"])
}

/// Emits the new results in a `<node_state>`, and the active resources of a history that was written again.
pub(super) fn changes(
    old: Option<&Element>,
    new: &Element,
    has_joined: bool,
    partition: Partition<'_>,
    secrets: &Secrets<'_>,
    emit: Emit<'_>,
) {
    let node = nodes::name(new);
    for pair in changed_children(old.and_then(resources), resources(new)) {
        let Some(resource) = pair.new else { continue };
        let previous = |entry: &Element| pair.old?.child_with_id("lrm_rsc_op", entry.id()?);
        // A saved CIB may be the first to show a result that was written again meanwhile.
        let is_rewritten = |entry: &Element| {
            partition.members.is_some() && entry.attr("crm-debug-origin") == Some(REWRITTEN)
        };
        let mut entries = in_order(resource);
        if !has_joined && entries.iter().all(|entry| is_rewritten(entry)) {
            active(node, resource, emit);
        }
        entries
            .retain(|entry| !is_rewritten(entry) && previous(entry).map(identity) != Some(identity(entry)));
        // A failure is written to two entries.
        entries.dedup_by_key(|entry| identity(entry));
        for entry in entries {
            let Some(op) = read(node, resource, entry) else { continue };
            if op.interval_ms > 0 && !op.has_failed() && !follows_failure(resource, entry) {
                continue;
            }
            let is_fresh = previous(entry).and_then(|it| it.attr(TRIGGERED)) != entry.attr(TRIGGERED);
            let triggered_ms = number(entry, TRIGGERED).filter(|_| is_fresh);
            let exit_reason = &secrets.mask_text(entry.attr("exit-reason").unwrap_or_default());
            emit(Fact::Operation(Operation { triggered_ms, exit_reason, ..op }));
        }
    }
    if has_joined {
        all_active(new, emit);
    }
}

/// Emits the resources that a `<node_state>` shows as active.
pub(super) fn all_active(state: &Element, emit: Emit<'_>) {
    for resource in resources(state).into_iter().flat_map(Element::elements) {
        active(nodes::name(state), resource, emit);
    }
}

fn active(node: &str, resource: &Element, emit: Emit<'_>) {
    let entries = in_order(resource);
    // A pending action has replaced the entry of the last one, but not those of the monitors before it.
    let is_pending = |entry: &Element| number(entry, "op-status") == Some(ExecStatus::Pending.value().into());
    if entries
        .iter()
        .any(|entry| is_pending(entry) && !matches!(entry.attr("operation"), Some("monitor" | "notify")))
    {
        return;
    }
    let Some(op) = entries.iter().rev().find_map(|entry| read(node, resource, entry)) else { return };
    let is_running = matches!(op.effective_rc(), OcfCode::OK | OcfCode::RUNNING_PROMOTED);
    if is_running && !op.has_failed() && !matches!(op.action, "stop" | "migrate_to") {
        let is_promoted = op.action == "promote" || op.effective_rc() == OcfCode::RUNNING_PROMOTED;
        emit(Fact::Active(Active { node, resource: op.resource, is_promoted, container: op.container }));
    }
}

/// Returns a resource's entries, oldest first.
fn in_order(resource: &Element) -> Vec<&Element> {
    let mut entries: Vec<&Element> = resource.elements_named("lrm_rsc_op").collect();
    entries.sort_by_key(|entry| (number(entry, "call-id"), number(entry, "last-rc-change")));
    entries
}

/// Returns the attributes that tell one result from another.
fn identity(entry: &Element) -> [Option<&str>; 3] {
    ["call-id", "transition-magic", "last-rc-change"].map(|name| entry.attr(name))
}

/// Whether a recurring operation has failed before. All its results have one call ID.
fn follows_failure(resource: &Element, entry: &Element) -> bool {
    let is_failure = |other: &&Element| other.id().is_some_and(|id| id.ends_with("_last_failure_0"));
    resource.elements().filter(is_failure).any(|failure| failure.attr("call-id") == entry.attr("call-id"))
}

fn number(entry: &Element, name: &str) -> Option<i64> {
    entry.attr(name)?.parse().ok()
}

/// Reads an entry, without its texts; `None` if it is no result, or cannot change the resource's state.
fn read<'a>(node: &'a str, resource: &'a Element, entry: &'a Element) -> Option<Operation<'a>> {
    let status = ExecStatus::from_value(entry.attr("op-status")?.parse().ok()?);
    let action = entry.attr("operation").filter(|action| *action != "notify")?;
    if matches!(status, ExecStatus::Pending | ExecStatus::Cancelled) {
        return None;
    }
    let span = |name| number(entry, name).unwrap_or(0).max(0);
    Some(Operation {
        node,
        resource: resource.id()?,
        action,
        interval_ms: span("interval"),
        rc: OcfCode::new(entry.attr("rc-code")?.parse().ok()?),
        expected_rc: entry
            .attr("transition-key")
            .and_then(TransitionKey::target_rc_of)
            .unwrap_or(OcfCode::OK),
        status,
        began_s: span("last-rc-change"),
        exec_ms: span("exec-time"),
        triggered_ms: None,
        container: resource.attr("container").unwrap_or_default(),
        exit_reason: "",
    })
}
