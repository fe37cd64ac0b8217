// SPDX-License-Identifier: GPL-2.0-or-later
//! The request that a node check the resources it may have to start, for `systole drill`.
//!
//! It is a `ping` with a payload, so Pacemaker relays it, and answers without a result.

use crate::controller::Envelope;
use xml::Element;

/// The OCF agent of the provider `systole` that makes the checks.
pub const AGENT: &str = "inspect";
/// The agent's action. Systole 0.2.0 runs agents' `validate-all` for the action [`AGENT`], and refuses this one.
pub const ACTION: &str = "check";
/// Limit on the time that a request may allow.
pub const TIMEOUT_MAX_S: u64 = 600;

/// The payload of a request. Systole 0.2.0 ignores it, which keeps its nodes from running `validate-all`.
const REQUEST: &str = "systole_check";
/// The payload of a reply, and of a request from Systole 0.2.0.
const ELEMENT: &str = "systole_inspection";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub node: String,
    pub timeout_s: u64,
}

impl Request {
    /// `host` is the node itself, or the one that is connected to it.
    pub fn to_envelope(&self, host: &str, client: &str) -> Envelope {
        let payload =
            Element::new(REQUEST).with_attr("node", &self.node).with_attr("timeout", self.timeout_s);
        let request =
            Envelope::request("ping", format!("{AGENT}-{}", self.node), "crmd", client).with_payload(payload);
        Envelope { host_to: Some(host.to_owned()), ..request }
    }

    /// Reads the payload of a `ping`.
    pub fn of(ping: &Envelope) -> Option<Request> {
        let payload = ping.payload.as_ref().filter(|it| [REQUEST, ELEMENT].contains(&it.name()))?;
        let timeout_s = payload.attr("timeout")?.parse::<u64>().ok()?.clamp(1, TIMEOUT_MAX_S);
        Some(Request { node: payload.attr("node")?.to_owned(), timeout_s })
    }
}

/// Answers with the agent's report, or with the reason why there is none.
pub fn reply(request: &Envelope, result: Result<Element, String>) -> Envelope {
    request.reply(Some(match result {
        Ok(report) => Element::new(ELEMENT).with_child(report),
        Err(why) => Element::new(ELEMENT).with_attr("error", why),
    }))
}

/// Reads a [`reply`]; `None` if the controller knows no inspections.
pub fn result(reply: &Envelope) -> Option<Result<&Element, &str>> {
    let payload = reply.payload.as_ref().filter(|it| it.name() == ELEMENT)?;
    Some(payload.first_element().ok_or_else(|| payload.attr("error").unwrap_or_default()))
}
