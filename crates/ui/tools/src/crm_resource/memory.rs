// SPDX-License-Identifier: GPL-2.0-or-later
//! Clears fail counts through the attribute manager and operation history through the node's controller, or both in the
//! status section of a CIB file.

use super::PROGRAM;
use super::record::Record;
use super::site::{Site, router};
use cib_client::attributes;
use diagnostics::Failure;
use messages::attrd::{Body, ClearFailure};
use model::{CompatLevel, ExitCode};
use operations::controller::{Controller, REPLY_TIMEOUT};
use output::Output;
use scheduler::{NodeId, NodeKind, ResourceId, Variant};
use std::time::Instant;
use xml::Element;

/// The store of fail counts and operation history.
pub(super) enum Memory {
    /// The cluster: its attribute managers and controllers.
    Cluster(Box<Controller>),
    /// A CIB file.
    File(Record),
}

impl Memory {
    pub fn of(site: &Site<'_>) -> Result<Memory, Failure> {
        Ok(controller(site)?
            .map_or_else(|| Memory::File(Record::of(site)), |one| Memory::Cluster(Box::new(one))))
    }
}

/// Connects to the controller, or returns `None` for a CIB file. A shadow copy still uses the controller, because it
/// does not include the daemons' state.
pub(super) fn controller(site: &Site<'_>) -> Result<Option<Controller>, Failure> {
    let has = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let stands_alone = has("CIB_file") || !has("CIB_shadow");
    if site.session.is_file() && stands_alone {
        return Ok(None);
    }
    Controller::connect(PROGRAM).map(Some)
}

pub(super) fn route<'s>(site: &'s Site<'_>, node: NodeId) -> Option<&'s str> {
    router(&site.cluster, site.cluster.node(node))
}

pub(super) fn unrouted(node: &str) -> String {
    format!("No cluster connection to Pacemaker Remote node {node} detected")
}

pub(super) fn clear_failures(
    site: &Site<'_>,
    memory: &mut Memory,
    resource: Option<&str>,
    node: Option<NodeId>,
    only_operation: bool,
) -> Result<(), Failure> {
    let node = node.map(|node| site.cluster.node(node));
    let clear = ClearFailure {
        resource: resource.map(str::to_owned),
        operation: site.options.operation.clone().filter(|_| only_operation),
        interval: site.options.interval.clone().filter(|_| only_operation),
        host: node.map(|node| node.name.to_string()),
        is_remote: node.is_some_and(|node| node.kind == NodeKind::Remote),
        ..ClearFailure::default()
    };
    match memory {
        Memory::Cluster(_) => attributes::ask(PROGRAM, Body::ClearFailure(clear)).map(drop),
        Memory::File(record) => {
            record.clear_failures(&clear, node);
            Ok(())
        }
    }
}

pub(super) fn forget_history(
    site: &Site<'_>,
    memory: &mut Memory,
    id: ResourceId,
    node: NodeId,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    let name = &site.cluster.resource(id).id;
    let mut request = resource_request(site, id, node, name, out)?;
    let target = site.cluster.node(node);
    let controller = match memory {
        Memory::Cluster(controller) => controller,
        Memory::File(record) => {
            record.forget(Some(history_name(site, id)), Some(target));
            return Ok(());
        }
    };
    if !target.state.online {
        // The node cannot clear its own history, so update only the CIB.
        request.set_attr("mode", "cib");
        return controller.send("lrm_delete", "crmd", Some(&target.name), Some(request));
    }
    let Some(route) = route(site, node) else {
        out.error(unrouted(&target.name));
        return Err(Failure::bare(ExitCode::DISCONNECT));
    };
    controller.send("lrm_delete", "crmd", Some(route), Some(request))
}

/// Returns a resource's history ID.
pub(super) fn history_name<'s>(site: &'s Site<'_>, id: ResourceId) -> &'s str {
    let resource = site.cluster.resource(id);
    resource.history_id.as_deref().unwrap_or(&resource.id)
}

/// Waits for the controller's replies, or saves the file.
pub(super) fn settle(site: &mut Site<'_>, memory: Memory, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    match memory {
        Memory::Cluster(mut controller) => await_replies(&mut controller, out),
        Memory::File(record) => record.save(&mut site.session).map(|()| ExitCode::OK),
    }
}

/// A request about one resource on one node, for that node's controller.
pub(super) fn resource_request(
    site: &Site<'_>,
    id: ResourceId,
    node: NodeId,
    requested: &str,
    out: &mut Output<'_>,
) -> Result<Element, Failure> {
    let resource = site.cluster.resource(id);
    let Some(agent) = resource.agent.as_ref().filter(|_| resource.variant == Variant::Primitive) else {
        out.error(format_args!("We can only process primitive resources, not {requested}"));
        return Err(Failure::bare(ExitCode::SOFTWARE));
    };
    let history_id = resource.history_id.as_deref();
    let mut primitive = Element::new("primitive").with_attr("id", history_id.unwrap_or(&resource.id));
    primitive.set_attr_opt("long-id", history_id.map(|_| &resource.id));
    primitive.set_attr("class", &agent.class);
    primitive.set_attr_opt("provider", agent.provider.as_ref());
    primitive.set_attr("type", &agent.name);
    let key = messages::controller::key_of_tool(std::process::id());
    let parameters = Element::new("attributes")
        .with_attr("crm_feature_set", CompatLevel::NEWEST.feature_set())
        .with_attr("CRM_meta_timeout", 60_000);
    Ok(Element::new("rsc_op")
        .with_attr("transition-key", key)
        .with_attr("on_node", site.node_name(node))
        .with_child(primitive)
        .with_child(parameters))
}

/// Waits until every request has had its reply.
pub(super) fn await_replies(controller: &mut Controller, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let count = controller.expected();
    if count == 0 {
        return Ok(ExitCode::OK);
    }
    let replies = if count == 1 { "reply" } else { "replies" };
    out.info(format_args!("Waiting for {count} {replies} from the controller"))?;
    out.flush()?;
    let end = Instant::now() + REPLY_TIMEOUT;
    while controller.expected() > 0 {
        let left = end.saturating_duration_since(Instant::now());
        let Some(reply) = controller.reply(left)? else {
            let seconds = REPLY_TIMEOUT.as_secs();
            let text = format!("Aborting because no messages received in {seconds} seconds");
            return Err(Failure::new(ExitCode::TIMEOUT, text));
        };
        if let Some(refusal) = reply.payload.as_ref().and_then(::operations::controller_refusal) {
            return Err(refusal);
        }
        out.info(if controller.expected() == 0 { "... got reply (done)" } else { "... got reply" })?;
    }
    Ok(ExitCode::OK)
}
