// SPDX-License-Identifier: GPL-2.0-or-later
//! The header that all fencer requests share.

use super::{CALLDATA, Request, options};
use model::printable::quoted;
use xml::Element;

/// The requesting client, as recorded by the first fencer that received the request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientStamp {
    pub id: Option<String>,
    pub name: Option<String>,
    pub node: Option<String>,
}

/// The version of a CIB's configuration. Pacemaker's fencers ignore it in requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConfigVersion {
    admin_epoch: u64,
    epoch: u64,
}

impl ConfigVersion {
    /// Reads it from a `<cib>`, or from the `<source>` or `<target>` of a patch.
    pub fn of(cib: &Element) -> ConfigVersion {
        let number = |name| cib.attr(name).and_then(|text| text.trim().parse().ok()).unwrap_or(0);
        ConfigVersion { admin_epoch: number("admin_epoch"), epoch: number("epoch") }
    }

    fn parse(text: &str) -> Option<ConfigVersion> {
        let (admin_epoch, epoch) = text.split_once('.')?;
        Some(ConfigVersion { admin_epoch: admin_epoch.parse().ok()?, epoch: epoch.parse().ok()? })
    }
}

impl std::fmt::Display for ConfigVersion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}", self.admin_epoch, self.epoch)
    }
}

/// A request with its call options and origin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    pub request: Request,
    /// The client's call ID.
    pub call_id: i32,
    /// A bit mask of [`options`].
    pub options: u32,
    pub timeout_s: u32,
    pub client: ClientStamp,
    /// The ID of the fencing operation (between fencers).
    pub remote_op: Option<String>,
    /// The node that owns that operation (between fencers).
    pub origin: Option<String>,
    /// The operation that this one replaces, because its owner was also its target (between fencers).
    pub relay_of: Option<String>,
    /// The configuration from which the scheduler planned this fencing; `None` if it was not the scheduler's.
    pub planned_with: Option<ConfigVersion>,
    /// The DC's reason for a fencing, for the history; `None` if it has given none.
    pub reason: Option<String>,
}

/// The attribute that carries the reason for a fencing, in requests and in the history.
pub(super) const REASON: &str = "systole_reason";

/// Limits the characters of a reason, of which every fencer keeps a copy for each history entry.
const REASON_LENGTH_MAX: usize = 200;

/// Reads a reason as one line of limited length.
pub(super) fn read_reason(message: &Element) -> Option<String> {
    Some(
        message.attr(REASON)?.chars().filter(|letter| !letter.is_control()).take(REASON_LENGTH_MAX).collect(),
    )
}

/// An error from parsing a fencer message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FencerMessageError {
    #[error("message type is {}, expected \"stonith-ng\"", quoted(.0.as_deref()))]
    WrongType(Option<String>),
    #[error("'{op}' has no '{attribute}'")]
    Missing {
        /// The request's name.
        op: String,
        attribute: &'static str,
    },
    /// A fencing level's index is out of range.
    #[error("fencing level has index {}, expected 1 to 9", quoted(.0.as_deref()))]
    LevelIndex(Option<String>),
    /// A subscription names an unknown notification type.
    #[error("unknown notification type '{0}'")]
    UnknownTopic(String),
}

impl Command {
    /// Creates a client's command.
    pub fn new(request: Request, call_id: i32, options: u32, timeout_s: u32) -> Command {
        Command {
            request,
            call_id,
            options,
            timeout_s,
            client: ClientStamp::default(),
            remote_op: None,
            origin: None,
            relay_of: None,
            planned_with: None,
            reason: None,
        }
    }

    /// Whether the reply is sent as the IPC response instead of as an event.
    pub const fn is_sync(&self) -> bool {
        self.options & options::SYNC != 0
    }

    /// Serializes in the client format, with the arguments in `<st_calldata>`.
    pub fn to_xml(&self) -> Element {
        let mut message = self.header();
        if let Some(data) = self.request.data() {
            message.push(Element::new(CALLDATA).with_child(data));
        }
        message
    }

    /// Serializes in the peer format, where fence and query requests have their arguments on the root element.
    pub fn to_peer_xml(&self) -> Element {
        let mut message = self.header();
        match &self.request {
            Request::Fence(fence) => fence.write(&mut message),
            Request::Query { target, action } => {
                message.set_attr_opt("st_target", target.as_ref());
                message.set_attr_opt("st_device_action", action.as_ref());
            }
            _ => return self.to_xml(),
        }
        message
    }

    fn header(&self) -> Element {
        let mut message = Element::new("stonith_command").with_attr("t", "stonith-ng");
        message.set_attr("st_op", self.request.op());
        match &self.request {
            Request::Register { client_name } => {
                message.set_attr("st_clientname", client_name);
                return message;
            }
            Request::Subscribe { topic, activate } => {
                let attribute = if *activate { "st_notify_activate" } else { "st_notify_deactivate" };
                message.set_attr(attribute, topic.as_str());
                return message;
            }
            Request::History { known: Some(_), .. } => message.set_attr("subt", "broadcast"),
            Request::Fence(fence) | Request::Relay(fence) => message.set_attr("st_delay", fence.delay_s),
            _ => {}
        }
        // The missing call ID distinguishes a peer's history message from a client's request.
        if self.call_id != 0 {
            message.set_attr("st_callid", self.call_id);
        }
        message.set_attr("st_callopt", self.options);
        message.set_attr("st_timeout", self.timeout_s);
        message.set_attr_opt("st_clientid", self.client.id.as_ref());
        message.set_attr_opt("st_clientname", self.client.name.as_ref());
        message.set_attr_opt("st_clientnode", self.client.node.as_ref());
        message.set_attr_opt("st_remote_op", self.remote_op.as_ref());
        message.set_attr_opt("st_origin", self.origin.as_ref());
        message.set_attr_opt("st_remote_op_relay", self.relay_of.as_ref());
        message.set_attr_opt("systole_config", self.planned_with);
        message.set_attr_opt(REASON, self.reason.as_ref());
        message
    }

    /// Parses the client or peer format.
    pub fn from_xml(message: &Element) -> Result<Command, FencerMessageError> {
        // C clients omit the type when they subscribe.
        let is_unsaid = message.attr("t").is_none() && message.attr("st_op") == Some("st_notify");
        if message.attr("t") != Some("stonith-ng") && !is_unsaid {
            return Err(FencerMessageError::WrongType(message.attr("t").map(str::to_owned)));
        }
        // The request to remove a node from the cache uses `crm_task`.
        let op = message
            .attr("st_op")
            .or(message.attr("crm_task"))
            .ok_or_else(|| FencerMessageError::Missing { op: message.name().into(), attribute: "st_op" })?;
        let number = |name| message.attr(name).and_then(|text| text.parse::<i64>().ok()).unwrap_or_default();
        let text = |name| message.attr(name).map(str::to_owned);
        Ok(Command {
            request: Request::read(message, op)?,
            call_id: i32::try_from(number("st_callid")).unwrap_or_default(),
            options: u32::try_from(number("st_callopt")).unwrap_or_default(),
            timeout_s: u32::try_from(number("st_timeout")).unwrap_or_default(),
            client: ClientStamp {
                id: text("st_clientid"),
                name: text("st_clientname"),
                node: text("st_clientnode"),
            },
            remote_op: text("st_remote_op"),
            origin: text("st_origin"),
            relay_of: text("st_remote_op_relay"),
            planned_with: message.attr("systole_config").and_then(ConfigVersion::parse),
            reason: read_reason(message),
        })
    }
}
