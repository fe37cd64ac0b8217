// SPDX-License-Identifier: GPL-2.0-or-later
//! The timeline's data model: lanes, rows, items and their source run.

use super::{Entry, Event, Journal};
use crate::machines::Fact;
use messages::core::Service;
use serde_json::{Value, json};
use std::time::Duration;

/// The recorded data of a run.
pub(super) struct Run<'a> {
    pub names: &'a [String],
    pub end: Duration,
    pub journal: &'a Journal,
    pub facts: &'a [Fact],
}

/// An element of the timeline. `page/kinds.js` defines the appearance of each kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Item {
    pub from: Duration,
    /// Equal to `from` for an instantaneous event.
    pub to: Duration,
    pub kind: &'static str,
    /// The caption, shown if it fits.
    pub label: String,
    /// The full description.
    pub text: String,
}

/// Items of one sort.
pub(super) struct Row {
    pub name: String,
    /// The maximum number of lines for stacking overlapping items.
    pub lines: usize,
    pub items: Vec<Item>,
}

/// A node, or the cluster as a whole.
pub(super) struct Lane {
    pub name: String,
    pub rows: Vec<Row>,
}

impl<'a> Run<'a> {
    /// Returns a node's name. IDs start at one.
    pub fn name(&self, node: u32) -> &'a str {
        let index = usize::try_from(node).unwrap_or(0).wrapping_sub(1);
        self.names.get(index).map_or("?", String::as_str)
    }

    /// Returns all node IDs.
    pub fn nodes(&self) -> std::ops::RangeInclusive<u32> {
        1..=u32::try_from(self.names.len()).unwrap_or(u32::MAX)
    }

    /// Returns a daemon's log messages from all nodes.
    pub fn logged(&self, by: Service) -> impl Iterator<Item = (&'a Entry, &'a str)> {
        self.journal.entries.iter().filter_map(move |entry| match &entry.event {
            Event::Log(service, _, text) if *service == by => Some((entry, text.as_str())),
            _ => None,
        })
    }

    /// Returns the time of a node's next power loss before `end`, if any.
    pub fn dies(&self, node: u32, from: Duration, end: Duration) -> Option<Duration> {
        let entries = &self.journal.entries;
        let first = entries.partition_point(|entry| entry.at < from);
        let next = entries.iter().skip(first).take_while(|entry| entry.at < end);
        next.filter(|entry| entry.node == node && matches!(entry.event, Event::PowerLost))
            .map(|entry| entry.at)
            .next()
    }
}

/// Converts to microseconds, the page's unit of time.
pub(super) fn micros(at: Duration) -> u64 {
    u64::try_from(at.as_micros()).unwrap_or(u64::MAX)
}

impl Item {
    /// Creates an item without duration.
    pub fn moment(
        at: Duration,
        kind: &'static str,
        label: impl Into<String>,
        text: impl Into<String>,
    ) -> Item {
        Item { from: at, to: at, kind, label: label.into(), text: text.into() }
    }

    fn to_json(&self) -> Value {
        json!([micros(self.from), micros(self.to), self.kind, self.label, self.text])
    }
}

impl Lane {
    pub fn to_json(&self) -> Value {
        let row = |row: &Row| {
            let items: Vec<Value> = row.items.iter().map(Item::to_json).collect();
            json!({ "name": row.name, "lines": row.lines, "items": items })
        };
        json!({ "name": self.name, "rows": self.rows.iter().map(row).collect::<Vec<_>>() })
    }
}

/// Joins names as in "a, b and c".
pub(super) fn list(names: &[&str]) -> String {
    match names {
        [] => "nobody".to_owned(),
        [one] => (*one).to_owned(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

/// Formats a duration in a suitable unit.
pub(super) fn span(span: Duration) -> String {
    match span.as_millis() {
        0..1_000 => format!("{} ms", span.as_millis()),
        1_000..60_000 => format!("{:.1} s", span.as_secs_f64()),
        _ => format!("{} min {} s", span.as_secs() / 60, span.as_secs() % 60),
    }
}
