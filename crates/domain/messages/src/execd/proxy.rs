// SPDX-License-Identifier: GPL-2.0-or-later
//! What programs on a remote node say to the cluster's daemons, and are answered: through their executor, and the controller
//! that is connected to it.

use xml::Element;

/// One message of a program's conversation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proxied {
    /// Which conversation.
    pub session: String,
    /// What is said.
    pub what: ProxiedWhat,
}

/// What is said, and by whom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProxiedWhat {
    /// The executor: a program has connected.
    New {
        /// The name of the socket: `cib_rw`, `attrd`, …
        server: String,
    },
    /// The executor: a program asks something.
    Request {
        /// The program, for the log.
        client: String,
        /// Its user on the remote node.
        user: String,
        /// Its number for the request.
        id: i32,
        /// With this flag of the local protocol among them it waits for a response.
        flags: u32,
        /// What it asks.
        message: Element,
    },
    /// The controller: the response to a request.
    Response {
        /// The request's number.
        id: i32,
        /// What it is answered.
        message: Element,
    },
    /// The controller: a daemon says something on its own.
    Event {
        /// What.
        message: Element,
    },
    /// Either: the conversation is over.
    Destroy,
    /// The executor: this node wants to leave. Has no conversation.
    ShutdownRequest,
    /// The controller: its resources will be stopped.
    ShutdownAck,
    /// The controller: they will not.
    ShutdownNack,
}

/// A program waits for a response.
pub const WANTS_RESPONSE: u32 = 0x200;
/// A request has come by way of another node.
pub const IS_PROXIED: u32 = 0x100;

const ELEMENT: &str = "lrmd_ipc_proxy";
const MESSAGE: &str = "lrmd_ipc_msg";
/// What carries one from the controller to the executor.
const FORWARD: &str = "ipc_fwd";

impl Proxied {
    /// Of a conversation.
    pub fn new(session: &str, what: ProxiedWhat) -> Proxied {
        Proxied { session: session.to_owned(), what }
    }

    /// For the wire, as news of an executor.
    pub fn to_xml(&self) -> Element {
        let (op, message) = match &self.what {
            ProxiedWhat::New { .. } => ("new", None),
            ProxiedWhat::Request { message, .. } => ("request", Some(message)),
            ProxiedWhat::Response { message, .. } => ("response", Some(message)),
            ProxiedWhat::Event { message } => ("event", Some(message)),
            ProxiedWhat::Destroy => ("destroy", None),
            ProxiedWhat::ShutdownRequest => ("shutdown_req", None),
            ProxiedWhat::ShutdownAck => ("shutdown_ack", None),
            ProxiedWhat::ShutdownNack => ("shutdown_nack", None),
        };
        let mut element =
            Element::new(ELEMENT).with_attr("lrmd_ipc_op", op).with_attr("lrmd_ipc_session", &self.session);
        match &self.what {
            ProxiedWhat::New { server } => element.set_attr("lrmd_ipc_server", server),
            ProxiedWhat::Request { client, user, id, flags, .. } => {
                element.set_attr("lrmd_ipc_client", client);
                element.set_attr("lrmd_ipc_user", user);
                element.set_attr("lrmd_ipc_msg_id", id);
                element.set_attr("lrmd_ipc_msg_flags", flags);
            }
            ProxiedWhat::Response { id, .. } => element.set_attr("lrmd_ipc_msg_id", id),
            _ => {}
        }
        if let Some(message) = message {
            element.push(Element::new(MESSAGE).with_child(message.clone()));
        }
        element
    }

    /// For the wire, as a controller's request to an executor.
    pub fn to_request(&self) -> Element {
        self.to_xml().with_attr("lrmd_op", FORWARD)
    }

    /// From the wire. `None` if it is none.
    pub fn from_xml(element: &Element) -> Option<Proxied> {
        if element.name() != ELEMENT && element.attr("lrmd_op") != Some(FORWARD) {
            return None;
        }
        let text = |name| element.attr(name).map(str::to_owned);
        let number = |name| element.attr(name).and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
        let id = || i32::try_from(number("lrmd_ipc_msg_id")).unwrap_or(0);
        let message = || element.child(MESSAGE).and_then(Element::first_element).cloned();
        let what = match element.attr("lrmd_ipc_op")? {
            "new" => ProxiedWhat::New { server: text("lrmd_ipc_server")? },
            "request" => ProxiedWhat::Request {
                client: text("lrmd_ipc_client").unwrap_or_default(),
                user: text("lrmd_ipc_user")?,
                id: id(),
                flags: u32::try_from(number("lrmd_ipc_msg_flags")).unwrap_or(0),
                message: message()?,
            },
            "response" => ProxiedWhat::Response { id: id(), message: message()? },
            "event" => ProxiedWhat::Event { message: message()? },
            "destroy" => ProxiedWhat::Destroy,
            "shutdown_req" => ProxiedWhat::ShutdownRequest,
            "shutdown_ack" => ProxiedWhat::ShutdownAck,
            "shutdown_nack" => ProxiedWhat::ShutdownNack,
            _ => return None,
        };
        Some(Proxied { session: text("lrmd_ipc_session").unwrap_or_default(), what })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conversations_survive_the_wire() {
        let message = Element::new("cib_command").with_attr("t", "cib");
        for what in [
            ProxiedWhat::New { server: "cib_rw".into() },
            ProxiedWhat::Request {
                client: "proxy".into(),
                user: "alice".into(),
                id: 7,
                flags: WANTS_RESPONSE,
                message: message.clone(),
            },
            ProxiedWhat::Response { id: 7, message: message.clone() },
            ProxiedWhat::Event { message },
            ProxiedWhat::Destroy,
            ProxiedWhat::ShutdownRequest,
            ProxiedWhat::ShutdownAck,
            ProxiedWhat::ShutdownNack,
        ] {
            let proxied = Proxied::new("s1", what);
            assert_eq!(Proxied::from_xml(&proxied.to_xml()), Some(proxied.clone()));
            assert_eq!(Proxied::from_xml(&proxied.to_request()), Some(proxied));
        }
        assert_eq!(Proxied::from_xml(&Element::new("lrmd_command").with_attr("lrmd_op", "register")), None);
    }
}
