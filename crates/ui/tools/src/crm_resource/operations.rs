// SPDX-License-Identifier: GPL-2.0-or-later
//! Lists operations from the resource history.

use super::TextMessage;
use super::site::Site;
use diagnostics::Failure;
use model::{ExecStatus, ExitCode, NodeName};
use node_state::OpRecord;
use output::date;
use output::{Entry, Output, release};
use scheduler::operations_of;
use status::find::find_by_history;
use xml::Element;

/// A recorded operation with its node and resource.
struct Done<'a> {
    node: &'a str,
    resource: &'a str,
    operation: Element,
}

/// Lists operations, filtered by resource and node if given. `only_active` keeps those that determine the current
/// state.
pub(super) fn list(site: &Site<'_>, only_active: bool, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let all = find(site, only_active);
    if all.is_empty() {
        return Ok(ExitCode::OK);
    }
    out.emit(&TextMessage {
        text: all.iter().map(|done| line(site, done)).collect(),
        entry: Entry::new("operations").items(all.iter().map(|done| entry(site, done))),
    })?;
    Ok(ExitCode::OK)
}

fn find<'s>(site: &'s Site<'_>, only_active: bool) -> Vec<Done<'s>> {
    let cluster = &site.cluster;
    let wanted_node = site.node.map(|node| site.node_name(node));
    let mut all = Vec::new();
    for state in node_state::all(&cluster.cib) {
        let Some(name) = state.attr("uname") else { continue };
        let Some(node) = cluster.node_named(name) else { continue };
        let is_wanted = wanted_node.is_none_or(|wanted| NodeName::same(wanted, name));
        // Without fencing, nothing runs on a node that is offline.
        if !is_wanted || !(cluster.node(node).state.online || cluster.options.fencing_enabled) {
            continue;
        }
        let histories = state.descend(&["lrm", "lrm_resources"]);
        for history in histories.into_iter().flat_map(|list| list.elements_named("lrm_resource")) {
            let Some(resource) = history.id() else { continue };
            if site.options.resource.as_deref().is_none_or(|wanted| wanted == resource) {
                let operations = operations_of(history, only_active).into_iter();
                all.extend(operations.map(|operation| Done { node: name, resource, operation }));
            }
        }
    }
    all
}

fn status_of(operation: &Element) -> ExecStatus {
    OpRecord(operation).status().unwrap_or(ExecStatus::Unknown)
}

fn changed(operation: &Element) -> Option<String> {
    OpRecord(operation).changed_at().map(date::local)
}

fn key(operation: &Element) -> &str {
    OpRecord(operation).key().unwrap_or("(null)")
}

fn line(site: &Site<'_>, done: &Done<'_>) -> String {
    let Done { node, resource, operation } = done;
    let subject = match find_by_history(&site.cluster, resource) {
        Some(id) => status::state_of(&site.cluster, id),
        None => format!("Unknown resource {resource}"),
    };
    let attr = |name| operation.attr(name).unwrap_or("(null)");
    let when = changed(operation)
        .map(|changed| format!(", last-rc-change='{changed}', exec={}ms", attr("exec-time")));
    format!(
        "{subject}: {} (node={node}, call={}, rc={}{}): {}\n",
        key(operation),
        attr("call-id"),
        attr("rc-code"),
        when.unwrap_or_default(),
        release().exec_status(status_of(operation))
    )
}

fn entry(site: &Site<'_>, done: &Done<'_>) -> Entry {
    let Done { node, resource, operation } = done;
    let mut entry = Entry::new("operation")
        .attr("op", key(operation))
        .attr("node", *node)
        .attr_opt("call", operation.attr("call-id"))
        .attr_opt("rc", operation.attr("rc-code"))
        .attr("status", release().exec_status(status_of(operation)));
    if let Some(id) = find_by_history(&site.cluster, resource) {
        let resource = site.cluster.resource(id);
        let name =
            if resource.state.unique { &resource.id } else { resource.xml.id().unwrap_or(&resource.id) };
        entry = entry.attr("rsc", name);
        // This format keeps the provider field even if there is no provider.
        let (class, provider, agent) = match &resource.agent {
            Some(agent) => (&*agent.class, agent.provider.as_deref(), &*agent.name),
            None => ("(null)", None, "(null)"),
        };
        let provider = provider.filter(|_| class.eq_ignore_ascii_case("ocf")).unwrap_or_default();
        entry = entry.attr("agent", format!("{class}:{provider}:{agent}"));
    }
    match changed(operation) {
        Some(changed) => {
            entry.attr("last-rc-change", changed).attr_opt("exec-time", operation.attr("exec-time"))
        }
        None => entry,
    }
}
