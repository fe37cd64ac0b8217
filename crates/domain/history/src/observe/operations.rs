// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives facts from the resource history of one node.

use super::{Emit, Partition, changed_children, nodes};
use crate::secrets::Secrets;
use crate::{Active, Fact, Operation};
use model::{ExecStatus, OcfCode, TransitionKey};
use node_state::OpRecord;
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
            let triggered_ms = entry.attr(TRIGGERED).filter(|_| is_fresh).and_then(|ms| ms.parse().ok());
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
    if OpRecord::all(resource).any(|it| it.is_pending() && !matches!(it.action(), Some("monitor" | "notify")))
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
    entries.sort_by_key(|entry| (OpRecord(entry).call_id(), OpRecord(entry).changed_at()));
    entries
}

/// Returns the attributes that tell one result from another.
fn identity(entry: &Element) -> [Option<&str>; 3] {
    ["call-id", "transition-magic", "last-rc-change"].map(|name| entry.attr(name))
}

/// Whether a recurring operation has failed before. All its results have one call ID.
fn follows_failure(resource: &Element, entry: &Element) -> bool {
    OpRecord::all(resource).any(|it| it.is_last_failure() && it.call_id() == OpRecord(entry).call_id())
}

/// Reads an entry, without its texts; `None` if it is no result, or cannot change the resource's state.
fn read<'a>(node: &'a str, resource: &'a Element, entry: &'a Element) -> Option<Operation<'a>> {
    let record = OpRecord(entry);
    let status = record.status()?;
    let action = record.action().filter(|action| *action != "notify")?;
    if matches!(status, ExecStatus::Pending | ExecStatus::Cancelled) {
        return None;
    }
    let span = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
    Some(Operation {
        node,
        resource: resource.id()?,
        action,
        interval_ms: span(record.interval().as_ms()),
        rc: record.rc()?,
        expected_rc: entry
            .attr("transition-key")
            .and_then(TransitionKey::target_rc_of)
            .unwrap_or(OcfCode::OK),
        status,
        began_s: record.changed_at().unwrap_or(0).max(0),
        exec_ms: record.exec_ms().map_or(0, span),
        triggered_ms: None,
        container: resource.attr("container").unwrap_or_default(),
        exit_reason: "",
    })
}
