// SPDX-License-Identifier: GPL-2.0-or-later
//! The IPC proxy protocol. Clients on a remote node reach the cluster's daemons through the remote executor and the
//! controller that is connected to it.

use xml::Element;

/// A message in a proxied IPC session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proxied {
    pub session: String,
    pub what: ProxiedWhat,
}

/// The type and contents of a [`Proxied`] message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProxiedWhat {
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
    pub fn new(session: &str, what: ProxiedWhat) -> Proxied {
        Proxied { session: session.to_owned(), what }
    }

    /// Serializes the message as an executor notification.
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
