// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads no more of the CIB than a request needs. Agents call this tool in most of their actions, and nearly all of a large CIB is
//! resources and their history.

use super::node::{self, Node};
use super::place::Place;
use cib_client::{CibSession, Refused};
use diagnostics::Failure;
use model::{ExitCode, StandardRc};
use xml::Element;

pub(super) struct Reader {
    pub session: CibSession,
    /// `None` as long as parts suffice.
    whole: Option<Element>,
}

impl Reader {
    pub fn new(session: CibSession) -> Result<Reader, Failure> {
        let mut reader = Reader { session, whole: None };
        if !reader.session.is_live_root() {
            reader.whole()?;
        }
        Ok(reader)
    }

    fn whole(&mut self) -> Result<Element, Failure> {
        let cib = match self.whole.take() {
            Some(cib) => cib,
            None => self.session.read()?.map_err(|Refused { rc, .. }| failed(rc))?,
        };
        Ok(self.whole.insert(cib).clone())
    }

    /// Returns a CIB with just one section of the configuration; `None` if the whole CIB has to decide.
    fn with_section(&mut self, name: &str) -> Option<Element> {
        let section = self.whole.is_none().then(|| self.session.query_section(name))?.ok()?;
        Some(Element::new("cib").with_child(Element::new("configuration").with_child(section)))
    }

    /// The same with the transient attributes of one node.
    fn with_transient_attributes(&mut self, id: &str) -> Option<Element> {
        let xpath = format!("/cib/status/{}[@id='{id}']/transient_attributes", node_state::TAG);
        let found =
            (self.whole.is_none() && !id.contains('\'')).then(|| self.session.query_xpath(&xpath))?.ok()?;
        let status = Element::new("status").with_child(node_state::new(id).with_children(found));
        Some(Element::new("cib").with_child(status))
    }

    pub fn node(&mut self, name: &str) -> Result<Node, Failure> {
        if let Some(node) = self.with_section("nodes").and_then(|cib| node::find(&cib, name)) {
            return Ok(node);
        }
        let unknown = || Failure::new(ExitCode::NOSUCH, format!("Could not map name={name} to a UUID"));
        node::find(&self.whole()?, name).ok_or_else(unknown)
    }

    /// Returns a CIB that has all attributes of a place.
    pub fn covering(&mut self, place: &Place) -> Result<Element, Failure> {
        let part = match (&place.node, place.searched_section()) {
            (Some(node), _) if place.is_transient() => self.with_transient_attributes(&node.id),
            (_, name @ ("nodes" | "crm_config" | "rsc_defaults" | "op_defaults")) => self.with_section(name),
            _ => None,
        };
        part.map_or_else(|| self.whole(), Ok)
    }
}

pub(super) fn failed(rc: StandardRc) -> Failure {
    Failure::new(rc.exit_code(), format_args!("Error performing operation: {rc}"))
}
