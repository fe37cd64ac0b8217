// SPDX-License-Identifier: GPL-2.0-or-later
//! The message envelope shared by the controller, the scheduler, pacemakerd and their clients.
//!
//! A request names a task, its source and destination subsystems and optionally a host, and carries at most one
//! payload in `<crm_xml>`. A reply has the same reference and task, with source and destination swapped.
//!
//! Since Pacemaker 3.0, the message type (`t`) names the server, and clients expect it in replies; earlier releases
//! always use the controller's type. Requests therefore use the old type, which all servers accept, and replies
//! copy the type of their request.

use crate::core::Service;
use model::FeatureSet;
use model::printable::quoted;
use std::sync::Arc;
use xml::Element;

/// Distinguishes requests from replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// `subt="request"`.
    Request,
    /// `subt="response"`.
    Response,
}

/// A request or reply, with its routing attributes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The server that the message type (`t`) names.
    pub server: Service,
    pub direction: Direction,
    /// The `crm_task` attribute.
    pub task: String,
    /// Identifies the request; the reply repeats it.
    pub reference: String,
    /// The destination subsystem (`crmd`, `dc`, `tengine`, `pengine`, `lrmd`, …) or IPC client ID.
    pub sys_to: String,
    /// The source subsystem or IPC client.
    pub sys_from: String,
    /// The destination node; `None` means any.
    pub host_to: Option<String>,
    /// The source node. The receiver of a cluster message sets it, so it can be trusted.
    pub src: Option<String>,
    /// The sender's feature set (`version`), unparsed.
    pub version: Option<String>,
    /// Further attributes of the message itself, in order (join and vote messages have them).
    pub extra: Vec<(&'static str, String)>,
    /// The child of `<crm_xml>`.
    pub payload: Option<Element>,
}

/// An error from parsing an [`Envelope`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EnvelopeError {
    #[error("message type is {}, expected \"crmd\" (or \"pacemakerd\", \"pengine\", \"attrd\")", quoted(.0.as_deref()))]
    WrongType(Option<String>),
    /// Neither request nor response.
    #[error("message subtype is {}, expected \"request\" or \"response\"", quoted(.0.as_deref()))]
    WrongSubtype(Option<String>),
    #[error("message has no '{0}'")]
    Missing(&'static str),
}

/// The servers that use envelopes. Each uses its IPC name as the message type.
const SERVERS: [Service; 4] = [Service::Controld, Service::Pacemakerd, Service::Schedulerd, Service::Attrd];

/// The additional attributes that parsing preserves.
const EXTRA: [&str; 26] = [
    "systole_retry",
    "systole_doubts",
    "systole_stopped",
    "systole_untouched",
    "systole_witness",
    "systole_witnesses",
    "election-owner",
    "election-id",
    "election-age-sec",
    "election-age-nano-sec",
    "join_id",
    "dc-leaving",
    "dc-silent",
    "dc-unwatched",
    "leave-unsure",
    "crm_feature_set",
    "join_ack_nack",
    "crm-limit-mode",
    "crm-limit-max",
    "crm-tgraph-in",
    "crm_user",
    "id",
    "transition-key",
    "uname",
    "in_ccm",
    "connection_host",
];

/// Returns the transition key for a tool's request. Controllers demand one, although it belongs to no transition.
pub fn key_of_tool(process: u32) -> String {
    format!("0:{process}:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx")
}

impl Envelope {
    /// A request; `reference` must be unique for its sender ([`References`] makes them).
    pub fn request(task: &str, reference: String, sys_to: &str, sys_from: &str) -> Envelope {
        Envelope {
            server: Service::Controld,
            direction: Direction::Request,
            task: task.to_owned(),
            reference,
            sys_to: sys_to.to_owned(),
            sys_from: sys_from.to_owned(),
            host_to: None,
            src: None,
            version: None,
            extra: Vec::new(),
            payload: None,
        }
    }

    /// Asks the controller of `router` to forget the history that `node` has of a resource, which is then probed there again.
    pub fn forget_history(
        client: &str,
        process: u32,
        primitive: Element,
        node: &str,
        router: &str,
    ) -> Envelope {
        let reference = format!("lrm_delete-{client}-{process}-{}", primitive.id().unwrap_or_default());
        let operation = Element::new("rsc_op")
            .with_attr("transition-key", key_of_tool(process))
            .with_attr("on_node", node)
            .with_child(primitive)
            .with_child(
                Element::new("attributes")
                    .with_attr("crm_feature_set", model::CompatLevel::NEWEST.feature_set()),
            );
        Envelope {
            host_to: Some(router.to_owned()),
            ..Envelope::request("lrm_delete", reference, "crmd", client).with_payload(operation)
        }
    }

    /// The reply to this request.
    pub fn reply(&self, payload: Option<Element>) -> Envelope {
        Envelope {
            server: self.server,
            direction: Direction::Response,
            task: self.task.clone(),
            reference: self.reference.clone(),
            sys_to: self.sys_from.clone(),
            sys_from: self.sys_to.clone(),
            host_to: self.src.clone(),
            src: None,
            version: None,
            extra: Vec::new(),
            payload,
        }
    }

    /// Sets the destination node.
    #[must_use]
    pub fn to_host(mut self, host: &str) -> Envelope {
        self.host_to = Some(host.to_owned());
        self
    }

    #[must_use]
    pub fn with_payload(mut self, payload: Element) -> Envelope {
        self.payload = Some(payload);
        self
    }

    /// Adds an attribute, which must be one of those that parsing preserves (`EXTRA`).
    #[must_use]
    pub fn with_extra(mut self, name: &'static str, value: impl ToString) -> Envelope {
        debug_assert!(EXTRA.contains(&name), "{name} is not in EXTRA, so the receiver would drop it");
        self.extra.push((name, value.to_string()));
        self
    }

    /// Returns an additional attribute.
    pub fn extra(&self, name: &str) -> Option<&str> {
        self.extra.iter().find(|(known, _)| *known == name).map(|(_, value)| value.as_str())
    }

    /// Serializes the message. `origin` identifies the sender in traces; `version` is the local feature set.
    pub fn to_xml(&self, origin: &str, version: FeatureSet) -> Element {
        let mut message = Element::new("message");
        message.set_attr("origin", origin);
        message.set_attr("t", self.server.ipc_name());
        message.set_attr("version", self.version.clone().unwrap_or_else(|| version.to_string()));
        message.set_attr(
            "subt",
            match self.direction {
                Direction::Request => "request",
                Direction::Response => "response",
            },
        );
        message.set_attr("reference", &self.reference);
        message.set_attr("crm_task", &self.task);
        message.set_attr("crm_sys_to", &self.sys_to);
        message.set_attr("crm_sys_from", &self.sys_from);
        message.set_attr_opt("crm_host_to", self.host_to.as_ref());
        message.set_attr_opt("src", self.src.as_ref());
        for (name, value) in &self.extra {
            message.set_attr(*name, value);
        }
        if let Some(payload) = &self.payload {
            message.push(Element::new("crm_xml").with_child(payload.clone()));
        }
        message
    }

    pub fn from_xml(message: &Element) -> Result<Envelope, EnvelopeError> {
        let attr = |name| message.attr(name).map(str::to_owned);
        let required = |name| attr(name).ok_or(EnvelopeError::Missing(name));
        let server = SERVERS.into_iter().find(|server| message.attr("t") == Some(server.ipc_name()));
        let server = server.ok_or_else(|| EnvelopeError::WrongType(attr("t")))?;
        let direction = match message.attr("subt") {
            Some("request") => Direction::Request,
            Some("response") => Direction::Response,
            _ => return Err(EnvelopeError::WrongSubtype(attr("subt"))),
        };
        let kept = EXTRA.iter().filter_map(|name| Some((*name, message.attr(name)?.to_owned())));
        Ok(Envelope {
            server,
            direction,
            task: required("crm_task")?,
            reference: required("reference")?,
            sys_to: required("crm_sys_to")?,
            sys_from: required("crm_sys_from")?,
            host_to: attr("crm_host_to"),
            src: attr("src"),
            version: attr("version"),
            extra: kept.collect(),
            payload: message.child("crm_xml").and_then(Element::first_element).cloned(),
        })
    }
}

/// Makes references: `<task>-<from>-<unix time>-<counter>`.
#[derive(Clone, Debug, Default)]
pub struct References {
    counter: u64,
}

impl References {
    pub fn next(&mut self, task: &str, sys_from: &str, now: model::WallTime) -> String {
        self.counter += 1;
        format!("{task}-{sys_from}-{now}-{}", self.counter)
    }
}

/// Builds the `<ack>` that a server sends immediately. A `status` of [`model::ExitCode::INDETERMINATE`] means that
/// the request was accepted, and that the reply follows as an event.
pub fn ack(function: &str, status: model::ExitCode) -> Element {
    Element::new("ack")
        .with_attr("function", function)
        .with_attr("line", 0)
        .with_attr("status", status.value())
}

/// The hello with which a client of the controller or scheduler introduces itself.
pub fn hello(reference: String, sys_to: &str, uuid: &str, client_name: &str) -> Envelope {
    let options = Element::new("options")
        .with_attr("client_name", client_name)
        .with_attr("major_version", 1)
        .with_attr("minor_version", 0)
        .with_attr("client_uuid", uuid);
    let from: Arc<str> = Arc::from(uuid);
    Envelope::request("hello", reference, sys_to, &from).with_payload(options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_finds_its_way_back() {
        let request = Envelope::request("pe_calc", "r-1".into(), "pengine", "dc")
            .with_payload(Element::new("cib"))
            .with_extra("join_id", 3);
        let wire = request.to_xml("test", FeatureSet::new(3, 20, 5));
        let read = Envelope::from_xml(&wire).unwrap();
        assert_eq!(Envelope { version: None, ..read.clone() }, request);
        assert_eq!(read.extra("join_id"), Some("3"));
        let reply = read.reply(None);
        assert_eq!((reply.sys_to.as_str(), reply.reference.as_str()), ("dc", "r-1"));
    }

    #[test]
    fn a_reply_is_in_the_language_of_its_request() {
        for language in ["crmd", "pacemakerd", "pengine", "attrd"] {
            let text = format!(
                "<message origin='x' t='{language}' subt='request' version='3.20.5' reference='r' \
                 crm_sys_from='77_crm_mon' crm_sys_to='pacemakerd' crm_task='ping'/>"
            );
            let request = Envelope::from_xml(&xml::parse(&text).unwrap()).unwrap();
            let reply = request.reply(None).to_xml("test", FeatureSet::new(3, 20, 5));
            assert_eq!(reply.attr("t"), Some(language));
        }
    }

    #[test]
    fn hostile_messages_are_refused_by_name() {
        let parse = |text: &str| Envelope::from_xml(&xml::parse(text).unwrap()).unwrap_err().to_string();
        assert_eq!(
            parse("<m t='cib'/>"),
            r#"message type is "cib", expected "crmd" (or "pacemakerd", "pengine", "attrd")"#
        );
        assert_eq!(parse("<m t='crmd' subt='request'/>"), "message has no 'crm_task'");
    }
}
