// SPDX-License-Identifier: GPL-2.0-or-later
//! The timeline's data model: lanes, rows, items and their source run.

use super::{Entry, Event, Journal};
use crate::machines::Fact;
use messages::core::Service;
use serde_json::{Value, json};
use std::time::Duration;

/// All that is known of a run.
pub(super) struct Run<'a> {
    pub names: &'a [String],
    pub end: Duration,
    pub journal: &'a Journal,
    pub facts: &'a [Fact],
}

/// Something with a place in the picture. The page knows how each kind looks (`page/kinds.js`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Item {
    pub from: Duration,
    /// The same moment, if it takes no time.
    pub to: Duration,
    pub kind: &'static str,
    /// What is written on it, if there is room.
    pub label: String,
    /// What it is, in a sentence or a few lines.
    pub text: String,
}

/// Items of one sort.
pub(super) struct Row {
    pub name: String,
    /// So many lines of text it may have, where its items would cover each other.
    pub lines: usize,
    pub items: Vec<Item>,
}

/// A node, or the cluster as a whole.
pub(super) struct Lane {
    pub name: String,
    pub rows: Vec<Row>,
}

impl<'a> Run<'a> {
    /// A node's name. They are numbered from one.
    pub fn name(&self, node: u32) -> &'a str {
        let index = usize::try_from(node).unwrap_or(0).wrapping_sub(1);
        self.names.get(index).map_or("?", String::as_str)
    }

    /// All nodes' numbers.
    pub fn nodes(&self) -> std::ops::RangeInclusive<u32> {
        1..=u32::try_from(self.names.len()).unwrap_or(u32::MAX)
    }

    /// What a daemon has logged, on all nodes.
    pub fn logged(&self, by: Service) -> impl Iterator<Item = (&'a Entry, &'a str)> {
        self.journal.entries.iter().filter_map(move |entry| match &entry.event {
            Event::Log(service, _, text) if *service == by => Some((entry, text.as_str())),
            _ => None,
        })
    }

    /// When a node loses its power next, if it does before `end`.
    pub fn dies(&self, node: u32, from: Duration, end: Duration) -> Option<Duration> {
        let entries = &self.journal.entries;
        let first = entries.partition_point(|entry| entry.at < from);
        let next = entries.iter().skip(first).take_while(|entry| entry.at < end);
        next.filter(|entry| entry.node == node && matches!(entry.event, Event::PowerLost))
            .map(|entry| entry.at)
            .next()
    }
}

/// Microseconds since the beginning, as all moments are given to the page.
pub(super) fn micros(at: Duration) -> u64 {
    u64::try_from(at.as_micros()).unwrap_or(u64::MAX)
}

impl Item {
    /// Something that happens in a moment.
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

/// Names as people list them.
pub(super) fn list(names: &[&str]) -> String {
    match names {
        [] => "nobody".to_owned(),
        [one] => (*one).to_owned(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

/// A span in the unit that suits it.
pub(super) fn span(span: Duration) -> String {
    match span.as_millis() {
        0..1_000 => format!("{} ms", span.as_millis()),
        1_000..60_000 => format!("{:.1} s", span.as_secs_f64()),
        _ => format!("{} min {} s", span.as_secs() / 60, span.as_secs() % 60),
    }
}
