// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent's requests to the CIB manager of Systole or Pacemaker.

use crate::account::as_root;
use agents::native::{Error, Result};
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::cib::{self, Command, Reply, option};
use model::{LegacyRc, Role};
use std::time::Duration;
use xml::Element;

/// The time that the CIB manager gets to answer a query.
const READ_TIME: Duration = Duration::from_secs(1);

/// Reads a section of the local CIB, or with further options the matches of an XPath expression.
pub fn query(section: &str, options: u32) -> Result<Element> {
    let query = Command::new("cib_query", 2, option::SYNC | option::SCOPE_LOCAL | options).section(section);
    ask("cib_ro", &query.to_xml(), READ_TIME)?.ok_or_else(|| unanswered("its reply is empty"))
}

pub fn ask(server: &str, request: &Element, limit: Duration) -> Result<Option<Element>> {
    let mut client =
        as_root(|| Client::connect(server, &ClientOptions::from_environment())).map_err(unanswered)?;
    client.request(&cib::register(crate::NAME, 1), Some(READ_TIME)).map_err(unanswered)?;
    let reply =
        Reply::from_xml(&client.request(request, Some(limit)).map_err(unanswered)?).map_err(unanswered)?;
    if reply.rc == LegacyRc::OK {
        Ok(reply.data)
    } else {
        Err(unanswered(format_args!("error {}", reply.rc.value())))
    }
}

/// Whether the administrator has stopped a primitive on all nodes. No action's parameters tell that.
pub fn is_disabled(id: &str) -> bool {
    let is_own = |it: &Element| it.name() == "primitive" && it.id() == Some(id);
    let stops = |pair: &Element| {
        pair.attr("name") == Some("target-role")
            && pair.attr("value").is_some_and(|role| role.parse().ok() == Some(Role::Stopped))
    };
    let Ok(resources) = query("resources", 0) else { return false };
    let holders = resources.descendants().filter(|it| is_own(it) || it.descendants().any(is_own));
    holders
        .flat_map(Element::elements)
        .filter(|it| it.name() == "meta_attributes")
        .flat_map(Element::elements)
        .any(stops)
}

fn unanswered(reason: impl std::fmt::Display) -> Error {
    Error::failed(format!("The CIB manager does not answer the agent: {reason}"))
}
