// SPDX-License-Identifier: GPL-2.0-or-later
//! Has a node forget its history of a resource, as `crm_resource --cleanup` does. The node then probes the resource again.

use crate::trial::{CLIENT, GRACE, router};
use diagnostics::Failure;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::controller::Envelope;
use model::{CompatLevel, ExecStatus, ExitCode, OcfCode};
use node_state::OpRecord;
use scheduler::Cluster;
use std::time::Duration;
use xml::Element;

const CONTROLLER: &str = "the controller";
const REFUSAL_TIME: Duration = Duration::from_secs(1);

/// `history` is the resource's `lrm_resource`. Only the CIB shows whether the request has had its effect.
pub(crate) fn forget(cluster: &Cluster, node: &str, history: &Element) -> Result<(), Failure> {
    let (version, process) = (CompatLevel::NEWEST.feature_set(), std::process::id());
    let mut primitive = Element::new("primitive");
    for name in ["id", "class", "provider", "type"] {
        primitive.set_attr_opt(name, history.attr(name));
    }
    let request = Envelope::forget_history(CLIENT, process, primitive, node, router(cluster, node));
    let mut client = Client::connect("crmd", &ClientOptions::from_environment())
        .map_err(|error| Failure::connection_failed(CONTROLLER, &error))?;
    let failed = |error| Failure::request_failed(CONTROLLER, &error);
    client.request(&request.to_xml(CLIENT, version), Some(GRACE)).map_err(failed)?;
    // A refusal comes at once. The deletion itself waits for an action in progress.
    let reply = client.next_event(Some(REFUSAL_TIME)).map_err(failed)?;
    reply.as_ref().and_then(controller_refusal).map_or(Ok(()), Err)
}

/// The error in a controller's reply, which has the form of an operation's result.
pub fn controller_refusal(payload: &Element) -> Option<Failure> {
    let result = payload.descendants().find(|element| element.name() == "lrm_rsc_op")?;
    if OpRecord(result).status()? != ExecStatus::Error {
        return None;
    }
    let is_denied = OpRecord(result).rc() == Some(OcfCode::INSUFFICIENT_PRIV);
    let code = if is_denied { ExitCode::INSUFFICIENT_PRIV } else { ExitCode::ERROR };
    let reason = result.attr("exit-reason").filter(|reason| !reason.is_empty());
    let reason = reason.map_or_else(|| code.to_string(), str::to_owned);
    Some(Failure::new(code, format_args!("The controller refused the request: {reason}")))
}
