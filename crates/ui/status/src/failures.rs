// SPDX-License-Identifier: GPL-2.0-or-later
//! Failed operations.

use super::View;
use model::{ExecStatus, Interval, OcfCode, OpKey};
use node_state::OpRecord;
use output::date;
use output::outline::Outline;
use output::{Entry, release};
use scheduler::{Cluster, FailedOperation, NodeId, ResourceId, Variant};
use xml::Element;

/// Returns the exit code to print. Pacemaker prints a missing one as 0.
pub(crate) fn code(operation: &Element) -> OcfCode {
    OpRecord(operation).rc().unwrap_or(OcfCode::OK)
}

fn status(operation: &Element) -> ExecStatus {
    OpRecord(operation).status().unwrap_or(ExecStatus::Done)
}

/// Returns whether a probe failed only because the resource cannot run on the node.
fn is_masked_probe(operation: &Element) -> bool {
    OpRecord(operation).is_probe()
        && (matches!(code(operation), OcfCode::NOT_INSTALLED | OcfCode::INVALID_PARAM)
            || status(operation) == ExecStatus::NotInstalled)
}

/// Returns the result of a resource's masked probe, optionally on one node.
pub(super) fn failed_probe(cluster: &Cluster, id: ResourceId, node: Option<NodeId>) -> Option<OcfCode> {
    // Probes of clone instances are recorded under the base name.
    let top = cluster.resource(cluster.top_of(id));
    let child = top.children.first().filter(|_| top.variant == Variant::Clone);
    let wanted = match child.and_then(|&child| cluster.resource(child).xml.id()) {
        Some(child) => child,
        None => &*cluster.resource(id).id,
    };
    let matches = |failed: &&FailedOperation| {
        let operation = &failed.operation;
        let Some(on_node) = operation.attr("on_node") else { return false };
        let here = node.is_none_or(|node| cluster.node(node).name == on_node);
        let of_it = || OpRecord(operation).key()?.parse::<OpKey>().ok().map(|key| key.resource == wanted);
        here && is_masked_probe(operation) && of_it() == Some(true)
    };
    cluster.failures_of([wanted]).into_iter().find(matches).map(|failed| code(&failed.operation))
}

/// Returns the failed operations to display.
fn shown(view: View<'_>) -> impl Iterator<Item = &FailedOperation> {
    view.cluster.failed.iter().filter(move |failed| {
        let parsed = OpRecord(&failed.operation).key().and_then(|key| key.parse::<OpKey>().ok());
        view.nodes.has_node(&failed.node)
            && !is_masked_probe(&failed.operation)
            && parsed.is_some_and(|key| view.resources.has(&key.resource))
    })
}

pub(super) fn render(out: &mut Outline, view: View<'_>, spacer: bool) -> bool {
    let mut section = out.section("Failed Resource Actions", spacer);
    for failed in shown(view) {
        section.open(out);
        out.line(if view.show.failure_details || release().has_2_0_words() {
            technical(failed)
        } else {
            friendly(failed)
        });
    }
    section.close(out)
}

pub(super) fn entry(view: View<'_>) -> Option<Entry> {
    let mut failed = shown(view).peekable();
    failed.peek().is_some().then(|| Entry::new("failures").items(failed.map(failure)))
}

fn failure(failed: &FailedOperation) -> Entry {
    let operation = &failed.operation;
    let name = if operation.attr("operation_key").is_some() { "op_key" } else { "id" };
    let reason = operation.attr("exit-reason").unwrap_or("none");
    let entry = Entry::new("failure")
        .attr_opt(name, OpRecord(operation).key())
        .attr("node", &failed.node)
        .attr("exitstatus", release().agent_result(code(operation)))
        .attr("exitreason", reason)
        .attr("exitcode", code(operation).value())
        .attr_opt("call", operation.attr("call-id"))
        .attr("status", release().exec_status(status(operation)));
    let changed = OpRecord(operation).changed_at().filter(|&secs| secs > 0);
    let Some(changed) = changed else { return entry };
    entry
        .attr("last-rc-change", date::utc(changed))
        .attr_opt("queued", operation.attr("queue-time"))
        .attr_opt("exec", operation.attr("exec-time"))
        .attr("interval", i64::try_from(OpRecord(operation).interval().as_ms()).unwrap_or(0))
        .attr_opt("task", OpRecord(operation).action())
}

fn technical(failed: &FailedOperation) -> String {
    let operation = &failed.operation;
    let mut text = format!(
        "{} on {} '{}' ({}): call={}, status='{}'",
        OpRecord(operation).key().unwrap_or("unknown operation"),
        failed.node,
        release().agent_result(code(operation)),
        code(operation).value(),
        operation.attr("call-id").unwrap_or("unknown"),
        release().exec_status(status(operation)),
    );
    let mut add = |label: &str, value: Option<&str>, (before, after): (&str, &str)| {
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            text.push_str(&format!(", {label}={before}{value}{after}"));
        }
    };
    let changed = OpRecord(operation).changed_at().map(date::local);
    add("exitreason", operation.attr("exit-reason"), ("'", "'"));
    add("last-rc-change", changed.as_deref(), ("'", "'"));
    add("queued", operation.attr("queue-time"), ("", "ms"));
    add("exec", operation.attr("exec-time"), ("", "ms"));
    text
}

fn friendly(failed: &FailedOperation) -> String {
    let operation = &failed.operation;
    let parsed = OpRecord(operation).key().and_then(|key| key.parse::<OpKey>().ok());
    let (resource, task, interval) = match &parsed {
        Some(key) => (&*key.resource, &*key.operation, key.interval),
        None => ("unknown resource", "unknown action", Interval::ZERO),
    };
    let mut text = format!("{resource} ");
    if !interval.is_zero() {
        text.push_str(&format!("{}-interval ", interval.readable()));
    }
    let probe = task == "monitor" && interval.is_zero();
    text.push_str(&format!("{} on {}", if probe { "probe" } else { task }, failed.node));
    let reason = operation.attr("exit-reason").filter(|reason| !reason.is_empty());
    if status(operation) == ExecStatus::Done {
        text.push_str(&format!(" returned '{}'", release().agent_result(code(operation))));
        if let Some(reason) = reason {
            text.push_str(&format!(" ({reason})"));
        }
    } else {
        text.push_str(&format!(" could not be executed ({}", release().exec_status(status(operation))));
        if let Some(reason) = reason {
            text.push_str(&format!(": {reason}"));
        }
        text.push(')');
    }
    if let Some(changed) = OpRecord(operation).changed_at() {
        text.push_str(&format!(" at {}", date::local(changed)));
    }
    if let Some(ms) = OpRecord(operation).exec_ms().filter(|&ms| ms > 0) {
        text.push_str(&format!(" after {}", Interval::from_ms(ms).readable()));
    }
    text
}
