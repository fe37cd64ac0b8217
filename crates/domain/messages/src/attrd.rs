// SPDX-License-Identifier: GPL-2.0-or-later
//! The attribute manager's protocol.
//!
//! Clients and peers share one format: a client's request is relayed to all peers almost unchanged.

use model::ExitCode;
use model::printable::quoted;
use xml::Element;

/// The protocol version we announce: updates in one message (4), confirmations (5), reaping (6), no flush (7).
pub const PROTOCOL: u32 = 7;

/// The private node attribute that tells a respawned controller that its node is a witness (rule L6).
pub const WITNESS_ATTRIBUTE: &str = "#witness";

/// The private attribute in which each attribute manager announces its protocol version.
pub const PROTOCOL_ATTRIBUTE: &str = "#attrd-protocol";

/// The first protocol version that takes several updates in one message.
pub const PROTOCOL_MULTIPLE: u32 = 4;

/// The first protocol version that confirms messages.
pub const PROTOCOL_CONFIRM: u32 = 5;

/// The set type of ordinary attributes.
pub const INSTANCE_ATTRIBUTES: &str = "instance_attributes";

/// The set type of utilization attributes.
pub const UTILIZATION: &str = "utilization";

/// The properties that an update changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UpdateKind {
    /// The value.
    #[default]
    Value,
    /// Value and write delay.
    Both,
    /// The write delay only.
    Delay,
}

impl UpdateKind {
    const fn task(self) -> &'static str {
        match self {
            UpdateKind::Value => "update",
            UpdateKind::Both => "update-both",
            UpdateKind::Delay => "update-delay",
        }
    }

    fn from_task(task: &str) -> Option<UpdateKind> {
        match task {
            "update" => Some(UpdateKind::Value),
            "update-both" => Some(UpdateKind::Both),
            "update-delay" => Some(UpdateKind::Delay),
            _ => None,
        }
    }
}

/// The point at which a waiting client's update is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncPoint {
    /// The local attribute manager has applied the update.
    Local,
    /// All attribute managers have applied the update.
    Cluster,
}

/// A change to one attribute, on one node or on all nodes that have it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Update {
    pub kind: UpdateKind,
    /// The attribute's name.
    pub name: Option<String>,
    /// All attributes whose names match this extended regular expression (clients only, instead of a name).
    pub pattern: Option<String>,
    /// The new value; `None` deletes the attribute. Clients may send `value++` or `value+=N`.
    pub value: Option<String>,
    /// The delay before the value is written to the CIB, as an interval specification.
    pub dampening: Option<String>,
    /// The node's name. `None` means the local node from a client, and all nodes with the attribute from a peer.
    pub host: Option<String>,
    /// The node's ID in the CIB.
    pub host_id: Option<String>,
    /// The ID of the attribute set; `None` for the default set.
    pub set: Option<String>,
    /// `instance_attributes` (also when missing) or `utilization`.
    pub set_type: Option<String>,
    /// The ACL user for the CIB write.
    pub user: Option<String>,
    /// The node is a remote node.
    pub is_remote: bool,
    /// Never written to the CIB.
    pub is_private: bool,
    /// To be written by the next writer even if unchanged.
    pub force_write: bool,
    /// The sync point that the client waits for, if any.
    pub sync_point: Option<SyncPoint>,
}

impl Update {
    /// Sets an attribute, on the local node unless [`Update::on`] names another.
    pub fn set(name: &str, value: &str) -> Update {
        Update { name: Some(name.to_owned()), value: Some(value.to_owned()), ..Update::default() }
    }

    /// Removes an attribute.
    pub fn unset(name: &str) -> Update {
        Update { name: Some(name.to_owned()), ..Update::default() }
    }

    /// Sets the target node.
    #[must_use]
    pub fn on(mut self, host: &str) -> Update {
        self.host = Some(host.to_owned());
        self
    }

    fn write(&self, element: &mut Element) {
        element.set_attr("task", self.kind.task());
        self.write_fields(element);
    }

    fn write_fields(&self, element: &mut Element) {
        element.set_attr_opt("attr_name", self.name.as_ref());
        element.set_attr_opt("attr_regex", self.pattern.as_ref());
        element.set_attr_opt("attr_set_type", self.set_type.as_ref());
        element.set_attr_opt("attr_set", self.set.as_ref());
        element.set_attr_opt("attr_user", self.user.as_ref());
        element.set_attr_opt("attr_host", self.host.as_ref());
        element.set_attr_opt("attr_host_id", self.host_id.as_ref());
        element.set_attr_opt("attr_value", self.value.as_ref());
        element.set_attr_opt("attr_dampening", self.dampening.as_ref());
        element.set_attr("attr_is_private", i32::from(self.is_private));
        element.set_attr("attr_is_remote", i32::from(self.is_remote));
        if self.force_write {
            element.set_attr("attrd_is_force_write", 1);
        }
        let sync_point = self.sync_point.map(|point| match point {
            SyncPoint::Local => "local",
            SyncPoint::Cluster => "cluster",
        });
        element.set_attr_opt("attr_sync_point", sync_point);
    }

    /// Parses an update. Missing attributes are inherited from the enclosing message, `around`.
    fn read(element: &Element, around: &Element, kind: UpdateKind) -> Update {
        let text = |name| element.attr(name).or_else(|| around.attr(name)).map(str::to_owned);
        let flag =
            |name| text(name).is_some_and(|text| text == "1" || model::parse_bool(&text) == Some(true));
        Update {
            kind: element.attr("task").and_then(UpdateKind::from_task).unwrap_or(kind),
            name: text("attr_name"),
            pattern: text("attr_regex"),
            value: text("attr_value"),
            dampening: text("attr_dampening"),
            host: text("attr_host"),
            host_id: text("attr_host_id"),
            set: text("attr_set"),
            set_type: text("attr_set_type"),
            user: text("attr_user"),
            is_remote: flag("attr_is_remote"),
            is_private: flag("attr_is_private"),
            force_write: flag("attrd_is_force_write"),
            sync_point: match text("attr_sync_point").as_deref() {
                Some("local") => Some(SyncPoint::Local),
                Some("cluster") => Some(SyncPoint::Cluster),
                _ => None,
            },
        }
    }
}

/// Selects the resource failures to clear.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClearFailure {
    /// The resource ID; `None` means all resources.
    pub resource: Option<String>,
    /// The operation name; `None` means all operations.
    pub operation: Option<String>,
    /// The operation's interval specification; `None` means non-recurring.
    pub interval: Option<String>,
    /// The node name; `None` means all nodes.
    pub host: Option<String>,
    /// The ACL user for the CIB write.
    pub user: Option<String>,
    /// The node is a remote node.
    pub is_remote: bool,
    /// The sync point that the client waits for, if any.
    pub sync_point: Option<SyncPoint>,
}

/// The task of a [`Message`], with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// From a client or peer: applies the updates atomically.
    Update(Vec<Update>),
    /// From a client: queries an attribute's values.
    Query {
        name: Option<String>,
        /// The node name, or `localhost` for the local node; `None` means all nodes.
        host: Option<String>,
    },
    /// From a client: rewrites all attributes to the CIB.
    Refresh,
    /// From a client or peer: removes a node's values.
    PeerRemove {
        /// The node's name.
        host: Option<String>,
        /// The node's ID, as an alternative to its name.
        host_id: Option<String>,
        /// Whether to also remove the node from the caches. `None` means true, which senders without this field
        /// expect.
        reap: Option<bool>,
    },
    /// From a client or peer: clears resource failures.
    ClearFailure(ClearFailure),
    /// From a peer: all values that the sender has.
    SyncResponse(Vec<Update>),
    /// From a peer: confirms that the message with this call ID was processed.
    Confirm,
}

impl Body {
    /// The task's name on the wire.
    pub fn task(&self) -> &'static str {
        match self {
            Body::Update(updates) => updates.first().map_or(UpdateKind::Value, |update| update.kind).task(),
            Body::Query { .. } => "query",
            Body::Refresh => "refresh",
            Body::PeerRemove { .. } => "peer-remove",
            Body::ClearFailure(_) => "clear-failure",
            Body::SyncResponse(_) => "sync-response",
            Body::Confirm => "confirm",
        }
    }

    /// The sync point that the client waits for, if any.
    pub fn sync_point(&self) -> Option<SyncPoint> {
        match self {
            Body::Update(updates) => updates.iter().find_map(|update| update.sync_point),
            Body::ClearFailure(clear) => clear.sync_point,
            _ => None,
        }
    }
}

/// A message of a client or a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender's program or node name.
    pub src: Option<String>,
    pub body: Body,
    /// Peers: the sender's protocol version.
    pub version: Option<u32>,
    /// Peers: the state of the election of the writer, as the sender sees it (3: it is the writer).
    pub writer: Option<i32>,
    /// Peers: the sender wants a [`Body::Confirm`].
    pub confirm: bool,
    /// The ID with which the sender matches confirmations to the client's request.
    pub call_id: Option<i32>,
}

/// An error from parsing an attribute manager message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttrdError {
    #[error("message type is {}, expected \"attrd\"", quoted(.0.as_deref()))]
    WrongType(Option<String>),
    #[error("message has no 'task'")]
    NoTask,
    #[error("unknown request type '{0}'")]
    UnknownTask(String),
    /// A query reply has no attribute name, which means that the attribute does not exist.
    #[error("the attribute does not exist")]
    NoSuchAttribute,
}

impl Message {
    /// Creates a request from the client named `src`.
    pub fn new(src: &str, body: Body) -> Message {
        Message {
            src: Some(src.to_owned()),
            body,
            version: None,
            writer: None,
            confirm: false,
            call_id: None,
        }
    }

    /// Serializes the message. `origin` becomes the element name, which matters only in traces.
    pub fn to_xml(&self, origin: &'static str) -> Element {
        let mut message = Element::new(origin);
        message.set_attr("t", "attrd");
        message.set_attr_opt("src", self.src.as_ref());
        message.set_attr("task", self.body.task());
        match &self.body {
            Body::Update(updates) => match updates.as_slice() {
                [update] => update.write(&mut message),
                updates => updates.iter().for_each(|update| {
                    let mut child = Element::new("op");
                    update.write(&mut child);
                    message.push(child);
                }),
            },
            Body::Query { name, host } => {
                message.set_attr_opt("attr_name", name.as_ref());
                message.set_attr_opt("attr_host", host.as_ref());
            }
            Body::PeerRemove { host, host_id, reap } => {
                message.set_attr_opt("reap", *reap);
                message.set_attr_opt("attr_host", host.as_ref());
                message.set_attr_opt("attr_host_id", host_id.as_ref());
            }
            Body::ClearFailure(clear) => write_clear(clear, &mut message),
            Body::SyncResponse(values) => {
                for value in values {
                    let mut child = Element::new("attrd_add_value_xml");
                    // Values in a sync response have no task, so the receiver also applies their delay.
                    value.write_fields(&mut child);
                    message.push(child);
                }
            }
            Body::Refresh | Body::Confirm => {}
        }
        message.set_attr_opt("call-id", self.call_id);
        message.set_attr_opt("attr_version", self.version);
        if self.confirm {
            message.set_attr("confirm", true);
        }
        message.set_attr_opt("attr_writer", self.writer);
        message
    }

    pub fn from_xml(message: &Element) -> Result<Message, AttrdError> {
        let attr = |name| message.attr(name).map(str::to_owned);
        // Old peers omit the type from some messages, so only a wrong type is an error.
        if message.attr("t").is_some_and(|t| t != "attrd") {
            return Err(AttrdError::WrongType(attr("t")));
        }
        let task = message.attr("task").ok_or(AttrdError::NoTask)?;
        let body = match (UpdateKind::from_task(task), task) {
            (Some(kind), _) => Body::Update(read_updates(message, kind)),
            (None, "query") => Body::Query { name: attr("attr_name"), host: attr("attr_host") },
            (None, "refresh") => Body::Refresh,
            (None, "peer-remove") => Body::PeerRemove {
                host: attr("attr_host"),
                host_id: attr("attr_host_id"),
                reap: message.attr("reap").and_then(model::parse_bool),
            },
            (None, "clear-failure") => Body::ClearFailure(read_clear(message)),
            (None, "sync-response") => {
                let bare = Element::new("none");
                let values = message.elements().map(|child| Update::read(child, &bare, UpdateKind::Both));
                Body::SyncResponse(values.collect())
            }
            (None, "confirm") => Body::Confirm,
            (None, unknown) => return Err(AttrdError::UnknownTask(unknown.to_owned())),
        };
        Ok(Message {
            src: attr("src"),
            body,
            version: message.attr("attr_version").and_then(|text| text.parse().ok()),
            writer: message.attr("attr_writer").and_then(|text| text.parse().ok()),
            confirm: message.attr("confirm").and_then(model::parse_bool) == Some(true),
            call_id: message.attr("call-id").and_then(|text| text.parse().ok()),
        })
    }
}

fn read_updates(message: &Element, kind: UpdateKind) -> Vec<Update> {
    if message.first_element().is_none() {
        vec![Update::read(message, message, kind)]
    } else {
        // Since 2.1.8, `attrd_broadcast_value()` wraps a node's own value as in a sync response.
        let updates = message.elements().filter(|child| matches!(child.name(), "op" | "attrd_add_value_xml"));
        updates.map(|child| Update::read(child, message, kind)).collect()
    }
}

fn write_clear(clear: &ClearFailure, message: &mut Element) {
    message.set_attr_opt("attr_user", clear.user.as_ref());
    message.set_attr_opt("attr_host", clear.host.as_ref());
    message.set_attr_opt("attr_resource", clear.resource.as_ref());
    message.set_attr_opt("attr_clear_operation", clear.operation.as_ref());
    message.set_attr_opt("attr_clear_interval", clear.interval.as_ref());
    message.set_attr("attr_is_remote", i32::from(clear.is_remote));
    let sync_point = clear.sync_point.map(|point| match point {
        SyncPoint::Local => "local",
        SyncPoint::Cluster => "cluster",
    });
    message.set_attr_opt("attr_sync_point", sync_point);
}

fn read_clear(message: &Element) -> ClearFailure {
    // These fields have the same format as in an update.
    let common = Update::read(message, message, UpdateKind::Value);
    let attr = |name| message.attr(name).map(str::to_owned);
    ClearFailure {
        resource: attr("attr_resource"),
        operation: attr("attr_clear_operation"),
        interval: attr("attr_clear_interval"),
        host: common.host,
        user: common.user,
        is_remote: common.is_remote,
        sync_point: common.sync_point,
    }
}

/// The reply to a query: the attribute's values by node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryReply {
    /// The attribute's name; `None` if it does not exist.
    pub name: Option<String>,
    /// Node and value.
    pub values: Vec<(String, Option<String>)>,
}

impl QueryReply {
    pub fn to_xml(&self) -> Element {
        let mut reply = Element::new("build_query_reply")
            .with_attr("t", "attrd")
            .with_attr("subt", "query")
            .with_attr("attr_version", PROTOCOL);
        reply.set_attr_opt("attr_name", self.name.as_ref());
        for (host, value) in &self.values {
            let mut node = Element::new("node").with_attr("attr_host", host);
            node.set_attr_opt("attr_value", value.as_ref());
            reply.push(node);
        }
        reply
    }

    /// Parses a reply. Fails with [`AttrdError::NoSuchAttribute`] if the attribute does not exist.
    pub fn from_xml(reply: &Element) -> Result<QueryReply, AttrdError> {
        if reply.attr("t") != Some("attrd") {
            return Err(AttrdError::WrongType(reply.attr("t").map(str::to_owned)));
        }
        let name = reply.attr("attr_name").ok_or(AttrdError::NoSuchAttribute)?;
        let values = reply.elements_named("node").filter_map(|node| {
            Some((node.attr("attr_host")?.to_owned(), node.attr("attr_value").map(str::to_owned)))
        });
        Ok(QueryReply { name: Some(name.to_owned()), values: values.collect() })
    }
}

/// Builds the attribute manager's `<ack>`, which carries its protocol version besides the status.
pub fn ack(function: &str, status: ExitCode) -> Element {
    crate::controller::ack(function, status).with_attr("ipc-protocol-version", PROTOCOL)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Message, AttrdError> {
        Message::from_xml(&xml::parse(text).unwrap())
    }

    #[test]
    fn what_the_stock_tools_send_is_understood() {
        // As `attrd_updater -n ping -U 100 -d 5s` of 3.0.2 sends it.
        let message = read(
            "<create_attrd_op t='attrd' src='attrd_updater' task='update-both' attr_name='ping' \
             attr_set_type='instance_attributes' attr_value='100' attr_dampening='5s' attr_is_remote='0' \
             attr_is_private='0'/>",
        )
        .unwrap();
        let Body::Update(updates) = &message.body else { panic!("{message:?}") };
        assert_eq!(updates.len(), 1);
        assert_eq!(updates[0].kind, UpdateKind::Both);
        assert_eq!((updates[0].name.as_deref(), updates[0].value.as_deref()), (Some("ping"), Some("100")));
        assert_eq!(updates[0].dampening.as_deref(), Some("5s"));
        assert_eq!(updates[0].host, None);
    }

    #[test]
    fn several_updates_take_what_they_lack_from_the_message() {
        let message = read(
            "<m t='attrd' task='update' attr_user='u' attr_host='n1'><op task='update' attr_name='a' \
             attr_value='1'/><op attr_name='b' attr_host='n2'/></m>",
        )
        .unwrap();
        let Body::Update(updates) = &message.body else { panic!("{message:?}") };
        assert_eq!(updates[0].host.as_deref(), Some("n1"));
        assert_eq!(updates[1].host.as_deref(), Some("n2"));
        assert_eq!((updates[1].user.as_deref(), updates[1].value.as_deref()), (Some("u"), None));
    }

    #[test]
    fn messages_survive_the_wire() {
        let two = vec![Update::set("a", "1").on("n1"), Update::unset("b").on("n2")];
        let clear = ClearFailure { resource: Some("db".into()), ..ClearFailure::default() };
        let value =
            Update { kind: UpdateKind::Both, dampening: Some("0".into()), ..Update::set("a", "1").on("n1") };
        for body in [
            Body::Update(vec![Update::set("a", "value++").on("n1")]),
            Body::Update(two),
            Body::Query { name: Some("a".into()), host: None },
            Body::Refresh,
            Body::PeerRemove { host: Some("n1".into()), host_id: None, reap: Some(false) },
            Body::ClearFailure(clear),
            Body::SyncResponse(vec![value]),
            Body::Confirm,
        ] {
            let message = Message { call_id: Some(4), writer: Some(3), ..Message::new("me", body) };
            assert_eq!(Message::from_xml(&message.to_xml("test")), Ok(message));
        }
    }

    #[test]
    fn hostile_messages_are_refused_by_name() {
        assert_eq!(read("<m t='cib' task='update'/>"), Err(AttrdError::WrongType(Some("cib".into()))));
        assert_eq!(read("<m t='attrd'/>"), Err(AttrdError::NoTask));
        assert_eq!(
            read("<m t='attrd' task='flush'/>").unwrap_err().to_string(),
            "unknown request type 'flush'"
        );
    }

    #[test]
    fn an_answer_without_a_name_means_there_is_none() {
        let none = QueryReply { name: None, values: Vec::new() };
        assert_eq!(QueryReply::from_xml(&none.to_xml()), Err(AttrdError::NoSuchAttribute));
        let some = QueryReply {
            name: Some("a".into()),
            values: vec![("n1".into(), Some("1".into())), ("n2".into(), None)],
        };
        assert_eq!(QueryReply::from_xml(&some.to_xml()), Ok(some));
    }
}
