// SPDX-License-Identifier: GPL-2.0-or-later
//! The actions of clones whose `post` notifications are still due (rule T12).
//!
//! The scheduler lists in the graph what each round of notifications reports. The DC lists in the next input what has taken place
//! without its round.

use crate::walk::ActionId;
use crate::{Action, list};
use std::collections::BTreeSet;
use xml::Element;

/// The meta-attribute of the pseudo-action that ends a round of `post` notifications.
pub const REPORTS_META: &str = "systole_reports";

const LIST: &str = "systole_unreported";

/// A start, stop, promotion or demotion of a clone's instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InstanceChange {
    pub operation: String,
    /// The instance's history ID.
    pub resource: String,
    pub node_id: String,
}

/// A change that a round of notifications reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub change: InstanceChange,
    /// The action with which it takes place: its own, or the fencing that implies it. `None` if an earlier transition had that.
    pub action: Option<ActionId>,
}

impl Report {
    /// Returns the value of [`REPORTS_META`]. IDs contain neither spaces nor commas.
    pub fn write_all(reports: &[Report]) -> String {
        let write = |Report { change: InstanceChange { operation, resource, node_id }, action }: &Report| {
            format!("{} {operation} {resource} {node_id}", action.map_or("-".to_owned(), |id| id.to_string()))
        };
        Vec::from_iter(reports.iter().map(write)).join(",")
    }

    /// Returns what the round that ends with this action reports.
    pub fn read_all(end: &Action) -> Vec<Report> {
        let read = |text: &str| {
            let [action, operation, resource, node_id] =
                <[&str; 4]>::try_from(Vec::from_iter(text.splitn(4, ' '))).ok()?;
            let change = InstanceChange {
                operation: operation.into(),
                resource: resource.into(),
                node_id: node_id.into(),
            };
            Some(Report { change, action: action.parse().ok() })
        };
        end.meta(REPORTS_META).unwrap_or_default().split(',').filter_map(read).collect()
    }
}

impl InstanceChange {
    /// Reads the unreported changes of a scheduler input.
    pub fn read_all(cib: &Element) -> Vec<InstanceChange> {
        let read = |entry: &Element| {
            let text = |name| entry.attr(name).map(str::to_owned);
            Some(InstanceChange {
                operation: text("operation")?,
                resource: text("resource")?,
                node_id: text("node-id")?,
            })
        };
        list::read(cib, LIST).filter_map(read).collect()
    }

    /// Writes the unreported changes of a scheduler input.
    pub fn write_all(cib: &mut Element, changes: &BTreeSet<InstanceChange>) {
        let write = |InstanceChange { operation, resource, node_id }: &InstanceChange| {
            Element::new("action")
                .with_attr("operation", operation)
                .with_attr("resource", resource)
                .with_attr("node-id", node_id)
        };
        list::write(cib, LIST, changes.iter().map(write).collect());
    }
}
