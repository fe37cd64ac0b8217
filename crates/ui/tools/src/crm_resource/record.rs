// SPDX-License-Identifier: GPL-2.0-or-later
//! Removes failures and history from the status section of a CIB file.
//!
//! A live cluster erases the whole history and probes again. A file cannot be probed, so successful operations after
//! the last failure are kept; without any, the resource's state becomes unknown.

use super::refused;
use super::site::Site;
use ::cib::Operation;
use cib_client::CibSession;
use diagnostics::Failure;
use messages::attrd::ClearFailure;
use messages::cib::option;
use messages::failures::is_failure;
use node_state::OpRecord;
use scheduler::Node;
use xml::Element;

/// A status section being edited.
pub(super) struct Record(Element);

impl Record {
    pub fn of(site: &Site<'_>) -> Record {
        Record(site.kept.child("status").cloned().unwrap_or_else(|| Element::new("status")))
    }

    /// Removes the attributes that hold failures, on a node or on all.
    pub fn clear_failures(&mut self, clear: &ClearFailure, node: Option<&Node>) {
        for state in self.states(node) {
            let Some(attributes) = state.child_mut("transient_attributes") else { continue };
            for set in attributes.elements_mut() {
                set.remove_elements(|pair| pair.attr("name").is_some_and(|name| is_failure(name, clear)));
            }
        }
    }

    /// Removes operation history. `None` selects all resources or all nodes.
    pub fn forget(&mut self, resource: Option<&str>, node: Option<&Node>) {
        for state in self.states(node) {
            if let Some(list) = histories(state) {
                list.remove_elements(|entry| resource.is_none_or(|wanted| entry.id() == Some(wanted)));
            }
        }
    }

    /// Removes failed operations of a resource on a node.
    pub fn forget_failed(&mut self, resource: &str, node: &Node, failed: &[&Element]) {
        let is_failed = |entry: &Element| failed.iter().any(|failed| is_same(entry, failed));
        for list in self.states(Some(node)).filter_map(histories) {
            for history in list.elements_mut().filter(|history| history.id() == Some(resource)) {
                let last = history.elements().map(call).max();
                if history.elements().any(|entry| Some(call(entry)) == last && is_failed(entry)) {
                    history.clear();
                } else {
                    history.remove_elements(is_failed);
                }
            }
            list.remove_elements(|history| history.id() == Some(resource) && history.children().is_empty());
        }
    }

    /// Replaces the CIB's status section.
    pub fn save(self, session: &mut CibSession) -> Result<(), Failure> {
        let saved = session.attempt(Operation::Replace, option::NONE, "status", self.0)?;
        saved.map_err(|refusal| match refusal.reason {
            Some(reason) => Failure::new(refusal.rc.exit_code(), reason),
            None => refused(refusal.rc),
        })
    }

    /// Iterates over the `node_state` of one node, or of all.
    fn states(&mut self, node: Option<&Node>) -> impl Iterator<Item = &mut Element> {
        let is_wanted = move |state: &&mut Element| {
            let is_it = |node: &Node| match state.attr("uname") {
                Some(name) => node.name == name,
                None => state.id() == Some(&*node.id),
            };
            state.name() == node_state::TAG && node.is_none_or(is_it)
        };
        self.0.elements_mut().filter(is_wanted)
    }
}

fn histories(state: &mut Element) -> Option<&mut Element> {
    state.child_mut("lrm")?.child_mut("lrm_resources")
}

/// Returns an operation's call ID, or -1 if it has none.
fn call(entry: &Element) -> i64 {
    OpRecord(entry).call_id().unwrap_or(-1)
}

/// Returns whether two entries record the same operation. A failure is also stored as the last operation of its kind.
fn is_same(entry: &Element, other: &Element) -> bool {
    ["operation_key", "call-id", "transition-magic"].iter().all(|name| entry.attr(name) == other.attr(name))
}
