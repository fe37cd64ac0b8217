// SPDX-License-Identifier: GPL-2.0-or-later
//! Has a node forget its history of a resource, as `crm_resource --cleanup` does. The node then probes the resource again.

use crate::trial::{CLIENT, GRACE, router};
use diagnostics::Failure;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::controller::Envelope;
use model::CompatLevel;
use scheduler::Cluster;
use xml::Element;

const CONTROLLER: &str = "the controller";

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
    let sent = client.request(&request.to_xml(CLIENT, version), Some(GRACE));
    sent.map(drop).map_err(|error| Failure::request_failed(CONTROLLER, &error))
}
