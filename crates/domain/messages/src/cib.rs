// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB manager's protocol.
//!
//! A client registers, sends commands, receives replies, and may subscribe to change notifications. CIB managers
//! relay commands to their peers unchanged, adding the origin. The `cib` crate implements the operations.

mod choice;
mod kinship;
mod metadata;
mod provenance;
mod rank;
pub mod term;

pub use choice::{BestCib, best_cib};
pub use kinship::{Evidence, Ground, Kinship, Names};
pub use metadata::CibMetadata;
pub use provenance::{Provenance, StatusAge};
pub use rank::{CibSummary, Ranking, Stage};

use model::printable::quoted;
use model::{CompatLevel, ExitCode, LegacyRc};
use xml::Element;

/// The attribute of a ping's response that says that the user's ACLs hide nothing but the values of secrets.
pub const ONLY_MASKED: &str = "acl_only_masked";

/// The attribute of a `cib_sync` request, and of its sync, by which the DC takes only a node's configuration (rule C3).
pub const CONFIGURATION_ONLY: &str = "systole_configuration_only";

/// Call option bits (`cib_callopt`).
pub mod option {
    pub const NONE: u32 = 0;
    /// The section is an XPath.
    pub const XPATH: u32 = 0x2;
    /// Apply to all XPath matches, not only the first.
    pub const MULTIPLE: u32 = 0x4;
    /// Modify creates the element if it is missing.
    pub const CAN_CREATE: u32 = 0x8;
    /// Send no reply.
    pub const DISCARD_REPLY: u32 = 0x10;
    /// Query without children.
    pub const NO_CHILDREN: u32 = 0x20;
    /// Return the paths of the XPath matches.
    pub const XPATH_ADDRESS: u32 = 0x40;
    /// Only on this node.
    pub const SCOPE_LOCAL: u32 = 0x100;
    /// Return the result without committing it.
    pub const DRY_RUN: u32 = 0x200;
    /// Part of a transaction.
    pub const TRANSACTION: u32 = 0x400;
    /// Expand values such as `x++` and `x+=5` instead of storing them literally.
    pub const SCORE_UPDATE: u32 = 0x800;
    /// Send the reply as the IPC response instead of as an event.
    pub const SYNC: u32 = 0x1000;
    /// Do not update the time and author of the last change.
    pub const NO_MTIME: u32 = 0x2000;
    /// Do not notify subscribers.
    pub const INHIBIT_NOTIFY: u32 = 0x10000;
}

/// The notification that carries a patch for every change.
pub const DIFF_NOTIFY: &str = "cib_diff_notify";

/// Clients whose changes keep the status section accurate: the daemons, and tools that change it through the
/// daemons. After a change by any other client, the daemons rewrite their state.
pub const SAFE_CLIENTS: &[&str] = &[
    "attrd",
    "pacemaker-attrd",
    "pacemaker-based",
    "cib",
    "cib_ro",
    "cib_rw",
    "cib_shm",
    "pacemaker-controld",
    "crmd",
    "dc",
    "tengine",
    "pacemaker-execd",
    "pacemaker-remoted",
    "lrmd",
    "pacemaker-fenced",
    "stonith-ng",
    "stonithd",
    "pacemakerd",
    "pacemaker-schedulerd",
    "pengine",
    "attrd_updater",
    "crm_attribute",
    "crm_node",
    "crm_resource",
    "crm_ticket",
    // With `--update-status`.
    "cibadmin_status",
    "crm_shadow_status",
    "controld",
    "fenced",
];

/// A command of a client.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Command {
    /// The operation (`cib_query`, `cib_modify`, …).
    pub op: String,
    /// The client's call ID, starting at 1.
    pub call_id: i32,
    /// A bit mask of [`option`] values.
    pub options: u32,
    /// A section's name, or an XPath with [`option::XPATH`].
    pub section: Option<String>,
    /// The only node that executes the command, if set.
    pub host: Option<String>,
    /// The ACL user.
    pub user: Option<String>,
    /// The operation's input.
    pub data: Option<Element>,
}

impl Command {
    pub fn new(op: &str, call_id: i32, options: u32) -> Command {
        Command { op: op.to_owned(), call_id, options, ..Command::default() }
    }

    /// Sets the section name or XPath.
    #[must_use]
    pub fn section(mut self, section: &str) -> Command {
        self.section = Some(section.to_owned());
        self
    }

    /// Restricts the command to one node.
    #[must_use]
    pub fn host(mut self, host: &str) -> Command {
        self.host = Some(host.to_owned());
        self
    }

    #[must_use]
    pub fn data(mut self, data: Element) -> Command {
        self.data = Some(data);
        self
    }

    pub fn to_xml(&self) -> Element {
        let mut message = Element::new("cib_command").with_attr("t", "cib").with_attr("cib_op", &self.op);
        message.set_attr_opt("cib_host", self.host.as_ref());
        message.set_attr_opt("cib_section", self.section.as_ref());
        message.set_attr_opt("cib_user", self.user.as_ref());
        message.set_attr("cib_callid", self.call_id);
        message.set_attr("cib_callopt", self.options);
        if let Some(data) = &self.data {
            message.push(Element::new("cib_calldata").with_child(data.clone()));
        }
        message
    }
}

/// Builds a client's first request. The CIB manager responds with [`registered`].
pub fn register(client_name: &str, call_id: i32) -> Element {
    Element::new("cib_command")
        .with_attr("t", "cib")
        .with_attr("cib_op", "register")
        .with_attr("cib_clientname", client_name)
        .with_attr("cib_callid", call_id)
        .with_attr("cib_callopt", option::SYNC)
}

/// Returns the `crm_feature_set` that a patchset leaves on the root, if it changes the root's attributes.
pub fn feature_set_after(patchset: &Element) -> Option<&str> {
    let mut changes = patchset.elements_named("change").filter(|change| change.attr("path") == Some("/cib"));
    changes.find_map(|change| change.descend(&["change-result", "cib"])?.attr("crm_feature_set"))
}

/// Whether a `<change>` of a patchset sets the CIB's feature set.
pub fn changes_level(change: &Element) -> bool {
    let mut attributes = change.child("change-list").into_iter().flat_map(Element::elements);
    change.attr("path") == Some("/cib") && attributes.any(|it| it.attr("name") == Some("crm_feature_set"))
}

/// Returns the new value of `have-quorum`, if a patchset sets it.
pub fn quorum_change(patchset: &Element) -> Option<bool> {
    let changes = patchset.elements_named("change").filter(|change| change.attr("path") == Some("/cib"));
    let mut attributes = changes.filter_map(|change| change.child("change-list")).flat_map(Element::elements);
    let quorum = attributes.find(|attribute| attribute.attr("name") == Some("have-quorum"))?;
    model::parse_bool(quorum.attr("value")?)
}

/// Builds the response to [`register`].
pub fn registered(client_id: &str, compat: CompatLevel) -> Element {
    let name =
        if compat.accepts_retired_notifications() { "cib_common_callback_worker" } else { "dispatch_common" };
    Element::new(name)
        .with_attr("cib_op", "register")
        .with_attr("cib_clientid", client_id)
        .with_attr("cib_server", SERVER)
}

/// The `cib_server` value that identifies Systole's CIB manager.
const SERVER: &str = "systole";

/// Whether the response to [`register`] is from Systole. Pacemaker's CIB manager does not identify itself.
pub fn is_systole_server(answer: &Element) -> bool {
    answer.attr("cib_server") == Some(SERVER)
}

/// The attribute of a subscription that leaves out the diffs of other nodes' resource histories, if it is true.
pub const LOCAL_HISTORY_ONLY: &str = "systole_local_history_only";

/// Builds a request to enable or disable a notification type, such as [`DIFF_NOTIFY`]. The response is an ack.
pub fn subscribe(notify_type: &str, activate: bool) -> Element {
    Element::new("cib-callback")
        .with_attr("cib_op", "cib_notify")
        .with_attr("cib_notify_type", notify_type)
        .with_attr("cib_notify_activate", u8::from(activate))
}

/// Builds the response to a request that returns no data.
pub fn ack(status: ExitCode) -> Element {
    crate::controller::ack("cib", status)
}

/// A transaction: the data of a `cib_commit_transact` command. Each command is given [`option::TRANSACTION`].
pub fn transaction(commands: impl IntoIterator<Item = Command>) -> Element {
    let commands = commands.into_iter().map(|mut command| {
        command.options |= option::TRANSACTION;
        command.to_xml()
    });
    Element::new("cib_transaction").with_children(commands)
}

/// The reply to a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    pub op: String,
    /// The call ID of the command.
    pub call_id: i32,
    /// The ID that the CIB manager assigned to the client.
    pub client_id: Option<String>,
    /// The call's options.
    pub options: u32,
    pub rc: LegacyRc,
    /// The operation's output.
    pub data: Option<Element>,
}

/// An error from parsing a CIB manager message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CibMessageError {
    /// A required attribute is missing or not a number.
    #[error("message <{element}> has no (or no valid) '{attribute}'")]
    Attribute { element: String, attribute: &'static str },
    #[error("message <{element}> is of type {}, expected \"{expected}\"", quoted(.found.as_deref()))]
    Type { element: String, found: Option<String>, expected: &'static str },
}

fn number(message: &Element, attribute: &'static str) -> Result<i32, CibMessageError> {
    let value = message.attr(attribute).and_then(|text| text.trim().parse().ok());
    value.ok_or_else(|| CibMessageError::Attribute { element: message.name().to_owned(), attribute })
}

fn typed(message: &Element, expected: &'static str) -> Result<(), CibMessageError> {
    if message.attr("t") == Some(expected) {
        return Ok(());
    }
    let (element, found) = (message.name().to_owned(), message.attr("t").map(str::to_owned));
    Err(CibMessageError::Type { element, found, expected })
}

impl Reply {
    pub fn to_xml(&self) -> Element {
        let mut message = Element::new("cib-reply")
            .with_attr("t", "cib")
            .with_attr("cib_op", &self.op)
            .with_attr("cib_callid", self.call_id);
        message.set_attr_opt("cib_clientid", self.client_id.as_ref());
        message.set_attr("cib_callopt", self.options);
        message.set_attr("cib_rc", self.rc.value());
        if let Some(data) = &self.data {
            message.push(Element::new("cib_calldata").with_child(data.clone()));
        }
        message
    }

    pub fn from_xml(message: &Element) -> Result<Reply, CibMessageError> {
        typed(message, "cib")?;
        Ok(Reply {
            op: message.attr("cib_op").unwrap_or_default().to_owned(),
            call_id: number(message, "cib_callid")?,
            client_id: message.attr("cib_clientid").map(str::to_owned),
            options: number(message, "cib_callopt").ok().and_then(|n| u32::try_from(n).ok()).unwrap_or(0),
            rc: LegacyRc::new(number(message, "cib_rc")?),
            data: message.child("cib_calldata").and_then(Element::first_element).cloned(),
        })
    }
}

/// Notifies subscribers of a CIB change, or of a failed attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    pub op: String,
    /// The result. The patch is meaningless unless this is success.
    pub rc: LegacyRc,
    /// The ID that the requesting client has at its CIB manager.
    pub client_id: Option<String>,
    /// The name under which the client registered.
    pub client_name: Option<String>,
    /// The call ID of the command.
    pub call_id: Option<String>,
    /// The node on which the request originated.
    pub origin: Option<String>,
    /// The change, as a patch (`<diff>`).
    pub patch: Element,
}

impl Notification {
    pub fn to_xml(&self) -> Element {
        let mut message = Element::new("notify")
            .with_attr("t", "cib_notify")
            .with_attr("subt", DIFF_NOTIFY)
            .with_attr("cib_op", &self.op);
        message.set_attr_opt("cib_clientid", self.client_id.as_ref());
        message.set_attr_opt("cib_clientname", self.client_name.as_ref());
        message.set_attr_opt("cib_callid", self.call_id.as_ref());
        message.set_attr_opt("src", self.origin.as_ref());
        message.set_attr("cib_rc", self.rc.value());
        message.push(Element::new("cib_update_result").with_child(self.patch.clone()));
        message
    }

    pub fn from_xml(message: &Element) -> Result<Notification, CibMessageError> {
        typed(message, "cib_notify")?;
        let attr = |name| message.attr(name).map(str::to_owned);
        let patch = message.child("cib_update_result").and_then(Element::first_element);
        let element = message.name().to_owned();
        Ok(Notification {
            op: attr("cib_op").unwrap_or_default(),
            rc: LegacyRc::new(number(message, "cib_rc")?),
            client_id: attr("cib_clientid"),
            client_name: attr("cib_clientname"),
            call_id: attr("cib_callid"),
            origin: attr("src"),
            patch: patch
                .cloned()
                .ok_or(CibMessageError::Attribute { element, attribute: "cib_update_result" })?,
        })
    }
}

/// The configuration of this module's property tests.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { cases: 2_000, failure_persistence: None, rng_seed, ..Default::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_as_clients_write_it() {
        let command = Command::new("cib_modify", 3, option::SYNC | option::CAN_CREATE)
            .section("status")
            .data(Element::new("status"));
        assert_eq!(
            command.to_xml().to_string(),
            r#"<cib_command t="cib" cib_op="cib_modify" cib_section="status" cib_callid="3" cib_callopt="4104"><cib_calldata><status/></cib_calldata></cib_command>"#
        );
    }

    #[test]
    fn replies_and_notifications_read_back() {
        let reply = Reply {
            op: "cib_query".into(),
            call_id: 2,
            client_id: Some("c".into()),
            options: option::SYNC,
            rc: LegacyRc::ENXIO,
            data: Some(Element::new("cib")),
        };
        assert_eq!(Reply::from_xml(&reply.to_xml()), Ok(reply));
        let notification = Notification {
            op: "cib_modify".into(),
            rc: LegacyRc::OK,
            client_id: None,
            client_name: Some("crmd".into()),
            call_id: Some("7".into()),
            origin: Some("node1".into()),
            patch: Element::new("diff"),
        };
        assert_eq!(Notification::from_xml(&notification.to_xml()), Ok(notification));
    }

    #[test]
    fn hostile_replies_are_refused_by_name() {
        let refuse = |text: &str| Reply::from_xml(&xml::parse(text).unwrap()).unwrap_err().to_string();
        assert_eq!(refuse("<r t='lrmd'/>"), r#"message <r> is of type "lrmd", expected "cib""#);
        assert_eq!(refuse("<r t='cib' cib_callid='x'/>"), "message <r> has no (or no valid) 'cib_callid'");
    }
}
