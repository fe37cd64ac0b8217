// SPDX-License-Identifier: GPL-2.0-or-later
//! The IPC proxy protocol. Clients on a remote node reach the cluster's daemons through the remote executor and the
//! controller that is connected to it.

use xml::Element;

/// A message in a proxied IPC session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proxied {
    pub session: String,
    pub body: ProxiedBody,
}

/// The type and contents of a [`Proxied`] message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProxiedBody {
    /// From the executor: a client has connected.
    New {
        /// The name of the socket: `cib_rw`, `attrd`, …
        server: String,
    },
    /// From the executor: a client's request.
    Request {
        /// The client's name, for logging.
        client: String,
        /// The client's user on the remote node.
        user: String,
        /// The client's request ID.
        id: i32,
        /// IPC flags, such as [`WANTS_RESPONSE`].
        flags: u32,
        message: Element,
    },
    /// From the controller: the response to a request.
    Response {
        /// The client's request ID.
        id: i32,
        message: Element,
    },
    /// From the controller: a daemon's event.
    Event { message: Element },
    /// From either side: the session is closed.
    Destroy,
    /// From the executor: the remote node requests shutdown. Not part of a session.
    ShutdownRequest,
    /// From the controller: the node's resources will be stopped.
    ShutdownAck,
    /// From the controller: the shutdown request is rejected.
    ShutdownNack,
}

/// IPC flag: the client waits for a response.
pub const WANTS_RESPONSE: u32 = 0x200;
/// IPC flag: the request was proxied from another node.
pub const IS_PROXIED: u32 = 0x100;

const ELEMENT: &str = "lrmd_ipc_proxy";
const MESSAGE: &str = "lrmd_ipc_msg";
/// The `lrmd_op` of proxy messages from the controller to the executor.
const FORWARD: &str = "ipc_fwd";

impl Proxied {
    pub fn new(session: &str, body: ProxiedBody) -> Proxied {
        Proxied { session: session.to_owned(), body }
    }

    /// Serializes the message as an executor notification.
    pub fn to_xml(&self) -> Element {
        let (op, message) = match &self.body {
            ProxiedBody::New { .. } => ("new", None),
            ProxiedBody::Request { message, .. } => ("request", Some(message)),
            ProxiedBody::Response { message, .. } => ("response", Some(message)),
            ProxiedBody::Event { message } => ("event", Some(message)),
            ProxiedBody::Destroy => ("destroy", None),
            ProxiedBody::ShutdownRequest => ("shutdown_req", None),
            ProxiedBody::ShutdownAck => ("shutdown_ack", None),
            ProxiedBody::ShutdownNack => ("shutdown_nack", None),
        };
        let mut element =
            Element::new(ELEMENT).with_attr("lrmd_ipc_op", op).with_attr("lrmd_ipc_session", &self.session);
        match &self.body {
            ProxiedBody::New { server } => element.set_attr("lrmd_ipc_server", server),
            ProxiedBody::Request { client, user, id, flags, .. } => {
                element.set_attr("lrmd_ipc_client", client);
                element.set_attr("lrmd_ipc_user", user);
                element.set_attr("lrmd_ipc_msg_id", id);
                element.set_attr("lrmd_ipc_msg_flags", flags);
            }
            ProxiedBody::Response { id, .. } => element.set_attr("lrmd_ipc_msg_id", id),
            _ => {}
        }
        if let Some(message) = message {
            element.push(Element::new(MESSAGE).with_child(message.clone()));
        }
        element
    }

    /// Serializes the message as a controller's request to the executor.
    pub fn to_request(&self) -> Element {
        self.to_xml().with_attr("lrmd_op", FORWARD)
    }

    /// Parses either form; `None` if the element is not a valid proxy message.
    pub fn from_xml(element: &Element) -> Option<Proxied> {
        if element.name() != ELEMENT && element.attr("lrmd_op") != Some(FORWARD) {
            return None;
        }
        let text = |name| element.attr(name).map(str::to_owned);
        let number = |name| element.attr(name).and_then(|text| text.parse::<i64>().ok()).unwrap_or(0);
        let id = || i32::try_from(number("lrmd_ipc_msg_id")).unwrap_or(0);
        let message = || element.child(MESSAGE).and_then(Element::first_element).cloned();
        let body = match element.attr("lrmd_ipc_op")? {
            "new" => ProxiedBody::New { server: text("lrmd_ipc_server")? },
            "request" => ProxiedBody::Request {
                client: text("lrmd_ipc_client").unwrap_or_default(),
                user: text("lrmd_ipc_user")?,
                id: id(),
                flags: u32::try_from(number("lrmd_ipc_msg_flags")).unwrap_or(0),
                message: message()?,
            },
            "response" => ProxiedBody::Response { id: id(), message: message()? },
            "event" => ProxiedBody::Event { message: message()? },
            "destroy" => ProxiedBody::Destroy,
            "shutdown_req" => ProxiedBody::ShutdownRequest,
            "shutdown_ack" => ProxiedBody::ShutdownAck,
            "shutdown_nack" => ProxiedBody::ShutdownNack,
            _ => return None,
        };
        Some(Proxied { session: text("lrmd_ipc_session").unwrap_or_default(), body })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conversations_survive_the_wire() {
        let message = Element::new("cib_command").with_attr("t", "cib");
        for body in [
            ProxiedBody::New { server: "cib_rw".into() },
            ProxiedBody::Request {
                client: "proxy".into(),
                user: "alice".into(),
                id: 7,
                flags: WANTS_RESPONSE,
                message: message.clone(),
            },
            ProxiedBody::Response { id: 7, message: message.clone() },
            ProxiedBody::Event { message },
            ProxiedBody::Destroy,
            ProxiedBody::ShutdownRequest,
            ProxiedBody::ShutdownAck,
            ProxiedBody::ShutdownNack,
        ] {
            let proxied = Proxied::new("s1", body);
            assert_eq!(Proxied::from_xml(&proxied.to_xml()), Some(proxied.clone()));
            assert_eq!(Proxied::from_xml(&proxied.to_request()), Some(proxied));
        }
        assert_eq!(Proxied::from_xml(&Element::new("lrmd_command").with_attr("lrmd_op", "register")), None);
    }
}
