// SPDX-License-Identifier: GPL-2.0-or-later
//! Actual resource states and agent actions on a node, one row per resource.

use super::lane::{Item, Row, Run, span};
use super::{Event, Work};
use crate::machines::What;
use std::collections::BTreeMap;
use std::time::Duration;

/// A resource that runs, since when, and whether it is promoted.
type Open<'a> = BTreeMap<&'a str, (Duration, bool)>;

/// A node's rows, in the order of the resources' names.
pub(super) fn rows(run: &Run<'_>, node: u32) -> Vec<Row> {
    let mut rows: BTreeMap<&str, Vec<Item>> = BTreeMap::new();
    running(run, run.name(node), &mut rows);
    working(run, node, &mut rows);
    let row = |(name, mut items): (&str, Vec<Item>)| {
        items.sort_by_key(|item| item.from);
        Row { name: name.to_owned(), lines: 1, items }
    };
    rows.into_iter().map(row).collect()
}

fn running<'a>(run: &Run<'a>, node: &str, rows: &mut BTreeMap<&'a str, Vec<Item>>) {
    let mut open = Open::new();
    for fact in run.facts.iter().filter(|fact| fact.node == node) {
        let at = fact.at.elapsed();
        let mut close = |open: &mut Open<'a>, resource: &'a str, why: &str| {
            if let Some((from, is_promoted)) = open.remove(resource) {
                rows.entry(resource).or_default().push(bar(resource, node, (from, at), is_promoted, why));
            }
        };
        match &fact.what {
            What::Started(resource) => {
                open.entry(resource).or_insert((at, false));
            }
            What::Promoted(resource) => {
                close(&mut open, resource, "then it was promoted");
                open.insert(resource, (at, true));
            }
            What::Demoted(resource) => {
                close(&mut open, resource, "then it was demoted");
                open.insert(resource, (at, false));
            }
            What::Stopped(resource) => close(&mut open, resource, "then it was stopped"),
            What::Failed(resource) => {
                close(&mut open, resource, "then it crashed");
                let text = format!("{resource} crashed on {node}");
                rows.entry(resource).or_default().push(Item::moment(at, "failed", "crashed", text));
            }
            What::Dead => {
                for resource in open.keys().copied().collect::<Vec<_>>() {
                    close(&mut open, resource, &format!("then {node} lost its power"));
                }
            }
            What::Starting(_)
            | What::Absent(_)
            | What::Confirmed
            | What::Booted
            | What::Outvoted
            | What::Quorate
            | What::Fenced
            | What::Unfenced
            | What::Detached => {}
        }
    }
    for (resource, (from, is_promoted)) in open {
        let item = bar(resource, node, (from, run.end), is_promoted, "until the end");
        rows.entry(resource).or_default().push(item);
    }
}

fn bar(resource: &str, node: &str, (from, to): (Duration, Duration), is_promoted: bool, why: &str) -> Item {
    let (kind, how) = if is_promoted { ("promoted", "runs promoted") } else { ("runs", "runs") };
    let text = format!("{resource} {how} on {node}, for {}, {why}", span(to.saturating_sub(from)));
    Item { from, to, kind, label: resource.to_owned(), text }
}

fn working<'a>(run: &Run<'a>, node: u32, rows: &mut BTreeMap<&'a str, Vec<Item>>) {
    for entry in run.journal.entries.iter().filter(|entry| entry.node == node) {
        let Event::Agent(Work { on, action, takes, failure }) = &entry.event else { continue };
        let (from, end, name) = (entry.at, entry.at + *takes, run.name(node));
        let took = span(*takes);
        let what = format!("{action} of {on} on {name}");
        let (to, kind, text) = match (run.dies(node, from, end), failure) {
            (Some(death), _) => (death, "failed", format!("{what} was cut short: {name} lost its power")),
            (None, Some(why)) => (end, "failed", format!("{what} failed after {took}: {why}")),
            (None, None) => (end, "action", format!("{what} took {took}")),
        };
        let label = if failure.is_some() { format!("{action} failed") } else { action.clone() };
        rows.entry(on).or_default().push(Item { from, to, kind, label, text });
    }
}
