// SPDX-License-Identifier: GPL-2.0-or-later
//! The operation history and fail count sections.

use super::resources::printable_id;
use super::{Show, View, nodes};
use crate::failures::code;
use model::OcfCode;
use node_state::OpRecord;
use output::date;
use output::outline::Outline;
use output::{Entry, release};
use scheduler::{NodeId, ResourceId, Variant};
use std::collections::BTreeMap;
use xml::Element;

/// A resource's history on one node.
pub struct Record<'a> {
    /// The display name.
    pub name: &'a str,
    pub threshold: i32,
    pub count: i32,
    last_failure: i64,
    operations: Vec<Element>,
}

/// The nodes that are online and have a state, with their histories, in the order of the status section.
pub(super) fn of_nodes<'a>(view: View<'a>) -> impl Iterator<Item = (NodeId, Vec<Record<'a>>)> {
    let by_id: BTreeMap<&str, NodeId> =
        nodes::shown(view).filter(|(_, node)| node.state.online).map(|(id, node)| (&*node.id, id)).collect();
    node_state::all(&view.cluster.cib).filter_map(move |state| {
        let node = *by_id.get(state.id()?)?;
        let resources = state.descend(&["lrm", "lrm_resources"]).into_iter();
        let histories = resources.flat_map(|list| list.elements_named("lrm_resource"));
        let records = histories.filter_map(|history| record(view, node, history));
        let worth = |record: &Record<'_>| match view.sections.operations {
            true => !record.operations.is_empty(),
            false => record.count > 0,
        };
        Some((node, records.filter(worth).collect()))
    })
}

fn record<'a>(view: View<'a>, node: NodeId, history: &'a Element) -> Option<Record<'a>> {
    let cluster = view.cluster;
    let kept_as = history.id()?;
    let id = cluster.resource_known_as(kept_as)?;
    if !is_wanted(view, id) {
        return None;
    }
    let resource = cluster.resource(id);
    let (count, last_failure) = cluster.failures_on(id, node);
    Some(Record {
        // The fail count section uses the history ID.
        name: if view.sections.operations { printable_id(resource) } else { kept_as },
        threshold: resource.state.migration_threshold,
        count,
        last_failure,
        operations: operations(history),
    })
}

/// Group members pass only if selected by name or through their group.
fn is_wanted(view: View<'_>, id: ResourceId) -> bool {
    let cluster = view.cluster;
    let top = cluster.resource(cluster.top_of(id));
    if top.variant == Variant::Group {
        return view.resources.has(printable_id(cluster.resource(id)))
            || view.resources.has(printable_id(top));
    }
    view.wants(id, true)
}

/// Renders fail counts, or all operations if requested.
pub(super) fn render(out: &mut Outline, view: View<'_>, spacer: bool) -> bool {
    let title = if view.sections.operations { "Operations" } else { "Migration Summary" };
    let mut section = out.section(title, spacer);
    for (node, records) in of_nodes(view) {
        section.open(out);
        if records.is_empty() {
            continue;
        }
        out.begin(nodes::heading(view, node));
        for record in records {
            if !view.sections.operations {
                out.line(heading(&record));
                continue;
            }
            out.begin(heading(&record));
            record.operations.iter().for_each(|operation| out.line(describe(operation, view.show)));
            out.end();
        }
        out.end();
    }
    section.close(out)
}

fn heading(record: &Record<'_>) -> String {
    let mut text = format!("{}: migration-threshold={}", record.name, record.threshold);
    if record.count > 0 {
        text.push_str(&format!(" fail-count={}", record.count));
    }
    if record.last_failure > 0 {
        text.push_str(&format!(" last-failure='{}'", date::local(record.last_failure)));
    }
    text
}

/// Returns the report entry, or `None` if it is empty.
pub(super) fn entry(view: View<'_>) -> Option<Entry> {
    let mut nodes = of_nodes(view).peekable();
    nodes.peek()?;
    let nodes = nodes.filter(|(_, records)| !records.is_empty()).map(|(node, records)| {
        let records = records.iter().map(|record| record_entry(view, record));
        Entry::new("node").attr("name", &*view.cluster.node(node).name).items(records)
    });
    Some(Entry::new("node_history").items(nodes))
}

fn record_entry(view: View<'_>, record: &Record<'_>) -> Entry {
    let entry = Entry::new("resource_history")
        .attr("id", record.name)
        .attr("orphan", false)
        .attr("removed", false)
        .attr("migration-threshold", record.threshold)
        .attr_opt("fail-count", (record.count > 0).then_some(record.count))
        .attr_opt("last-failure", (record.last_failure > 0).then(|| date::local(record.last_failure)));
    let operations = record.operations.iter().filter(|_| view.sections.operations);
    entry.items(operations.map(|operation| operation_entry(operation, view.show)))
}

fn operation_entry(operation: &Element, show: Show) -> Entry {
    let code = code(operation);
    let interval = OpRecord(operation).interval().as_ms();
    let entry = Entry::new("operation_history")
        .attr_opt("call", operation.attr("call-id"))
        .attr("task", task(operation))
        .attr("rc", code.value())
        .attr("rc_text", release().agent_result(code))
        .attr_opt("interval", (interval != 0).then(|| format!("{interval}ms")));
    if !show.timing {
        return entry;
    }
    let changed = OpRecord(operation).changed_at().unwrap_or(0);
    let ms = |name| operation.attr(name).map(|value| format!("{value}ms"));
    entry
        .attr_opt("last-rc-change", (changed > 0).then(|| date::local(changed)))
        .attr_opt("exec-time", ms("exec-time"))
        .attr_opt("queue-time", ms("queue-time"))
}

fn task(operation: &Element) -> &str {
    if OpRecord(operation).is_probe() { "probe" } else { OpRecord(operation).action().unwrap_or_default() }
}

/// Returns the operations in execution order, except notifications and probes that found the resource stopped.
fn operations(history: &Element) -> Vec<Element> {
    let mut all = scheduler::operations_of(history, false);
    all.retain(|op| {
        let found_nothing = OpRecord(op).is_probe() && code(op) == OcfCode::NOT_RUNNING;
        !OpRecord(op).is("notify") && !found_nothing
    });
    all
}

fn describe(operation: &Element, show: Show) -> String {
    let call = operation.attr("call-id").unwrap_or_default();
    let task = task(operation);
    let interval = OpRecord(operation).interval();
    let interval =
        if interval.is_zero() { String::new() } else { format!(" interval=\"{}ms\"", interval.as_ms()) };
    if !show.timing {
        let colon = if interval.is_empty() { "" } else { ":" };
        return format!("({call}) {task}{colon}{interval}");
    }
    let mut text = format!("({call}) {task}:{interval}");
    let changed = OpRecord(operation).changed_at().unwrap_or(0);
    if changed > 0 {
        text.push_str(&format!(" last-rc-change=\"{}\"", date::local(changed)));
    }
    for name in ["exec-time", "queue-time"] {
        if let Some(value) = operation.attr(name) {
            text.push_str(&format!(" {name}=\"{value}ms\""));
        }
    }
    let code = code(operation);
    text + &format!(" rc={} ({})", code.value(), release().agent_result(code))
}
