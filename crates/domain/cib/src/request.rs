// SPDX-License-Identifier: GPL-2.0-or-later
//! CIB requests, and their parsing from messages.

use crate::{CallOptions, Operation, Refusal};
use xml::Element;

/// The originator of a change, recorded in the CIB's `update-*` attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The node that the request came in on.
    pub node: Option<String>,
    /// The client's self-reported name.
    pub client: Option<String>,
    /// The user whose ACLs apply.
    pub user: Option<String>,
}

/// A CIB operation with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub operation: Operation,
    /// A section's name, or an XPath with [`CallOptions::XPATH`].
    pub section: Option<String>,
    pub options: CallOptions,
    /// The XML payload (`cib_calldata`).
    pub input: Option<Element>,
    /// The only node that should execute the request. Not allowed inside a transaction.
    pub host: Option<String>,
    /// The expected digest of the input.
    pub digest: Option<String>,
    /// Whether to keep the input's version instead of incrementing it, as in a sync from a peer.
    pub keeps_version: bool,
    /// The newest schema that all nodes know, for an upgrade.
    pub schema_max: Option<String>,
    pub origin: Origin,
}

impl Request {
    /// Creates a request with no section, options or input.
    pub fn new(operation: Operation) -> Request {
        Request {
            operation,
            section: None,
            options: CallOptions::default(),
            input: None,
            host: None,
            digest: None,
            keeps_version: false,
            schema_max: None,
            origin: Origin::default(),
        }
    }

    /// Restricts the request to a section.
    #[must_use]
    pub fn section(mut self, section: &str) -> Request {
        self.section = Some(section.to_owned());
        self
    }

    /// Targets the matches of an XPath.
    #[must_use]
    pub fn xpath(self, xpath: &str) -> Request {
        self.section(xpath).with(CallOptions::XPATH)
    }

    /// Sets the XML payload.
    #[must_use]
    pub fn input(mut self, input: Element) -> Request {
        self.input = Some(input);
        self
    }

    /// Adds call options.
    #[must_use]
    pub fn with(mut self, options: CallOptions) -> Request {
        self.options = self.options | options;
        self
    }

    /// Parses a `<cib_command>`, or a CIB manager's forwarded form of one. Fails on an unknown operation.
    pub fn from_message(message: &Element) -> Result<Request, Refusal> {
        let attr = |name| message.attr(name).map(str::to_owned);
        let name = message.attr("cib_op").unwrap_or_default();
        let operation = name.parse().map_err(|_| Refusal::UnknownOperation(name.to_owned()))?;
        Ok(Request {
            operation,
            section: attr("cib_section"),
            options: call_options(message),
            input: message.child("cib_calldata").and_then(Element::first_element).cloned(),
            host: attr("cib_host").filter(|host| !host.is_empty()),
            digest: attr("digest"),
            keeps_version: message.attr("cib_update").and_then(model::parse_bool).unwrap_or(false),
            schema_max: attr("cib_schema_max"),
            origin: Origin { node: attr("src"), client: attr("cib_clientname"), user: attr("cib_user") },
        })
    }
}

/// The options of a message; none if they are not a number.
pub(crate) fn call_options(message: &Element) -> CallOptions {
    let bits = message.attr("cib_callopt").and_then(|text| text.trim().parse::<i64>().ok());
    CallOptions::from_bits(bits.and_then(|bits| u32::try_from(bits).ok()).unwrap_or(0))
}
