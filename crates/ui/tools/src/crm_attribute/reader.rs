// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads no more of the CIB than a request needs. Agents call this tool in most of their actions, and nearly all of a large CIB is
//! resources and their history.

use super::node::{self, Node};
use super::place::Place;
use ::cib::section_path;
use cib_client::{CibSession, Refused};
use diagnostics::Failure;
use model::{ExitCode, StandardRc};
use xml::Element;

pub(super) struct Reader {
    pub session: CibSession,
    /// `None` as long as parts suffice.
    whole: Option<Element>,
    /// The section that was read last: a permanent node attribute needs `nodes` for the node's ID too.
    section: Option<(String, Element)>,
}

impl Reader {
    pub fn new(session: CibSession) -> Result<Reader, Failure> {
        let mut reader = Reader { session, whole: None, section: None };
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

    /// Returns a CIB with just what an XPath selects, inside the element that `wrap` makes; the whole CIB if that has been read.
    fn part(
        &mut self,
        xpath: &str,
        wrap: impl FnOnce(Option<Element>) -> Element,
    ) -> Result<Element, Failure> {
        if self.whole.is_some() {
            return self.whole();
        }
        let found = match self.session.read_xpath(xpath)? {
            Ok(found) => Some(found),
            Err(Refused { rc: StandardRc::ENXIO, .. }) => None,
            Err(Refused { rc, .. }) => return Err(failed(rc)),
        };
        Ok(Element::new("cib").with_child(wrap(found)))
    }

    fn section(&mut self, name: &str) -> Result<Element, Failure> {
        if let Some((_, cib)) = self.section.as_ref().filter(|(last, _)| last == name) {
            return Ok(cib.clone());
        }
        let Some(path) = section_path(name) else { return self.whole() };
        let xpath = format!("/cib/{}", path.join("/"));
        let cib = self.part(&xpath, |found| Element::new("configuration").with_children(found))?;
        self.section = Some((name.to_owned(), cib.clone()));
        Ok(cib)
    }

    pub fn node(&mut self, name: &str) -> Result<Node, Failure> {
        if let Some(node) = node::find(&self.section("nodes")?, name) {
            return Ok(node);
        }
        let unknown = || Failure::new(ExitCode::NOSUCH, format!("Could not map name={name} to a UUID"));
        node::find(&self.whole()?, name).ok_or_else(unknown)
    }

    /// Returns a CIB that has all attributes of a place.
    pub fn covering(&mut self, place: &Place) -> Result<Element, Failure> {
        match (&place.node, place.searched_section()) {
            (Some(Node { id, .. }), _) if place.is_transient() => {
                let Some(literal) = xml::xpath_literal(id) else { return self.whole() };
                let xpath = format!("/cib/status/{}[@id={literal}]/transient_attributes", node_state::TAG);
                self.part(&xpath, |found| {
                    Element::new("status").with_child(node_state::new(id).with_children(found))
                })
            }
            (_, name @ ("nodes" | "crm_config" | "rsc_defaults" | "op_defaults")) => self.section(name),
            _ => self.whole(),
        }
    }
}

pub(super) fn failed(rc: StandardRc) -> Failure {
    Failure::new(rc.exit_code(), format_args!("Error performing operation: {rc}"))
}
