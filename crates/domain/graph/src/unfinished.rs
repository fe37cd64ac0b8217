// SPDX-License-Identifier: GPL-2.0-or-later
//! The unfinished actions of earlier transitions, as the DC lists them in the scheduler's input (rule T7).

use crate::{Action, list};
use std::collections::BTreeSet;
use xml::Element;

/// The meta-attribute with the milliseconds for which an action may be queued behind a pending operation.
pub const QUEUED_META: &str = "systole_queued_ms";

const LIST: &str = "systole_unfinished";

/// An action that is in flight, or that an earlier transition can still initiate.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnfinishedAction {
    /// The task, such as `start` or `stonith`.
    pub operation: String,
    /// The resource's history ID; `None` for actions on a node.
    pub resource: Option<String>,
    /// The name of the target node.
    pub node: Option<String>,
}

impl From<&Action> for UnfinishedAction {
    fn from(action: &Action) -> UnfinishedAction {
        UnfinishedAction {
            operation: action.identity.operation.clone(),
            resource: action.resource.as_ref().map(|resource| resource.id.clone()),
            node: action.identity.node.as_ref().map(|node| node.name.clone()),
        }
    }
}

impl UnfinishedAction {
    /// Reads the list of a scheduler input.
    pub fn read_all(cib: &Element) -> Vec<UnfinishedAction> {
        let read = |action: &Element| UnfinishedAction {
            operation: action.attr("operation").unwrap_or_default().to_owned(),
            resource: action.attr("resource").map(str::to_owned),
            node: action.attr("node").map(str::to_owned),
        };
        list::read(cib, LIST).map(read).collect()
    }

    /// Writes the list of a scheduler input.
    pub fn write_all(cib: &mut Element, actions: &BTreeSet<UnfinishedAction>) {
        list::write(cib, LIST, actions.iter().map(UnfinishedAction::to_xml).collect());
    }

    fn to_xml(&self) -> Element {
        let mut action = Element::new("action").with_attr("operation", &self.operation);
        action.set_attr_opt("resource", self.resource.as_deref());
        action.set_attr_opt("node", self.node.as_deref());
        action
    }
}
