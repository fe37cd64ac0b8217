// SPDX-License-Identifier: GPL-2.0-or-later
//! The request that a node check the resources it may have to start, for `systole drill`.
//!
//! It is a `ping` with a payload, so Pacemaker relays it, and answers without a result.

use crate::controller::Envelope;
use xml::Element;

/// The OCF agent of the provider `systole` that makes the checks.
pub const AGENT: &str = "inspect";
/// The agent's action.
pub const ACTION: &str = "check";
/// Limit on the time that a request may allow.
pub const TIMEOUT_MAX_S: u64 = 600;
/// Limit on the things of a request, in bytes. The agent gets them in its environment.
pub const THINGS_BYTES_MAX: usize = 512 << 10;

/// The payload of a request.
const REQUEST: &str = "systole_check";
/// The payload of a reply.
const REPLY: &str = "systole_inspection";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub node: String,
    pub timeout_s: u64,
    /// The things to look for, one per line; `None` asks for the resources' needs instead.
    pub things: Option<String>,
}

impl Request {
    /// `host` is the node itself, or the one that is connected to it.
    pub fn to_envelope(&self, host: &str, client: &str) -> Envelope {
        let mut payload =
            Element::new(REQUEST).with_attr("node", &self.node).with_attr("timeout", self.timeout_s);
        payload.set_attr_opt("things", self.things.as_ref());
        let reference = format!("{AGENT}-{}-{}", usize::from(self.things.is_some()), self.node);
        let request = Envelope::request("ping", reference, "crmd", client).with_payload(payload);
        Envelope { host_to: Some(host.to_owned()), ..request }
    }

    /// Reads the payload of a `ping`.
    pub fn of(ping: &Envelope) -> Option<Request> {
        let payload = ping.payload.as_ref().filter(|it| it.name() == REQUEST)?;
        let timeout_s = payload.attr("timeout")?.parse::<u64>().ok()?.clamp(1, TIMEOUT_MAX_S);
        let things = payload.attr("things").map(|all| whole_lines(all, THINGS_BYTES_MAX).to_owned());
        Some(Request { node: payload.attr("node")?.to_owned(), timeout_s, things })
    }
}

/// The things of a request that asks only which machine the node is, for the record of a fencing test.
pub const IDENTITY: &str = "identity\n";

/// The first word of a thing that asks for one try of a check instead. The ID of a primitive and the name of its node follow.
const TRIAL: &str = "trial ";

/// A request that a node run the check of a resource that is active on another, for `systole drill --for-real`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trial {
    pub resource: String,
    /// The node on which it is active.
    pub host: String,
}

/// The result of one try of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Passed,
    /// The service has not answered properly; the text says how.
    Failed(String),
    /// The service could not be asked; the text says why.
    Unknown(String),
}

impl Trial {
    pub fn to_things(&self) -> String {
        format!("{TRIAL}{} {}\n", self.resource, self.host)
    }

    pub fn from_things(things: &str) -> Option<Trial> {
        let (resource, host) = things.strip_prefix(TRIAL)?.trim_end().split_once(' ')?;
        Some(Trial { resource: resource.to_owned(), host: host.to_owned() })
    }
}

impl Answer {
    /// Returns the agent's report on a [`Trial`].
    pub fn to_xml(&self) -> Element {
        let report = Element::new("trial");
        match self {
            Answer::Passed => report.with_attr("passed", true),
            Answer::Failed(reason) => report.with_attr("failed", reason),
            Answer::Unknown(reason) => report.with_attr("unknown", reason),
        }
    }

    pub fn from_xml(report: &Element) -> Answer {
        match (report.attr("passed"), report.attr("failed")) {
            (Some(_), _) => Answer::Passed,
            (None, Some(reason)) => Answer::Failed(reason.to_owned()),
            (None, None) => Answer::Unknown(report.attr("unknown").unwrap_or("it runs no checks").to_owned()),
        }
    }
}

/// Returns as many lines from the start of a text as fit into `bytes`.
pub fn whole_lines(text: &str, bytes: usize) -> &str {
    let Some(start) = text.as_bytes().get(..=bytes) else { return text };
    &text[..start[..bytes].iter().rposition(|&byte| byte == b'\n').map_or(0, |end| end + 1)]
}

/// Answers with the agent's report, or with the reason why there is none.
pub fn reply(request: &Envelope, result: Result<Element, String>) -> Envelope {
    request.reply(Some(match result {
        Ok(report) => Element::new(REPLY).with_child(report),
        Err(why) => Element::new(REPLY).with_attr("error", why),
    }))
}

/// Reads a [`reply`]; `None` if the controller knows no inspections.
pub fn result(reply: &Envelope) -> Option<Result<&Element, &str>> {
    let payload = reply.payload.as_ref().filter(|it| it.name() == REPLY)?;
    Some(payload.first_element().ok_or_else(|| payload.attr("error").unwrap_or_default()))
}

/// A node's last reports, for users who may only read. The agent checks nothing for them, and marks its report with `reader`.
#[derive(Clone, Debug, Default)]
pub struct Kept([Option<Element>; 2]);

impl Kept {
    /// Keeps the agent's report without the attributes `private`, or completes a reader's with the one that is kept.
    pub fn pass(&mut self, request: &Request, mut report: Element) -> Element {
        if request
            .things
            .as_deref()
            .is_some_and(|things| things == IDENTITY || Trial::from_things(things).is_some())
        {
            return report;
        }
        let kept = &mut self.0[usize::from(request.things.is_some())];
        if report.attr("reader").is_none() {
            let copy = kept.insert(report.clone());
            copy.remove_elements(|child| child.name() == "ring");
            copy.elements_mut().for_each(|child| _ = child.remove_attr("private"));
        } else if let Some(kept) = kept {
            ["at", "version"].into_iter().for_each(|name| report.set_attr_opt(name, kept.attr(name)));
            kept.elements().for_each(|child| report.push(child.clone()));
        }
        report
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_gets_the_last_report_without_private_digests() {
        let request = Request { node: "n1".into(), timeout_s: 1, things: Some("user a\nuser b".into()) };
        assert_eq!(Request::of(&request.to_envelope("n1", "test")), Some(request.clone()));
        let mut kept = Kept::default();
        let mut pass = |text| xml::write_compact(&kept.pass(&request, xml::parse(text).unwrap()));
        assert_eq!(pass("<i reader='true'/>"), r#"<i reader="true"/>"#);
        assert!(pass("<i at='5'><ring/><fact of='a' private='x'/></i>").contains("private"));
        assert_eq!(pass("<i reader='true'/>"), r#"<i reader="true" at="5"><fact of="a"/></i>"#);
    }
}
