// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing operations: requester, executing node, and the device's actual effect.

use super::lane::{Item, Run, span};
use super::{Event, Work};
use crate::machines::What;
use messages::core::Service;
use std::time::Duration;

/// A request that has no answer yet.
struct Asked<'a> {
    by: u32,
    target: &'a str,
    at: Duration,
}

/// Returns the DCs' fencing requests and their results.
pub(super) fn requests(run: &Run<'_>) -> Vec<Item> {
    let mut open: Vec<Asked<'_>> = Vec::new();
    let mut items = Vec::new();
    for entry in &run.journal.entries {
        let (node, at) = (entry.node, entry.at);
        match &entry.event {
            Event::Log(Service::Controld, _, text) if text.starts_with("Requesting fencing ") => {
                if let Some(target) = word_after(text, " targeting node ") {
                    open.push(Asked { by: node, target, at });
                }
            }
            // All fencers log the result; use the requester's. Messages about an agent's own result name its process.
            Event::Log(Service::Fenced, _, text)
                if text.starts_with("Operation '") && !text.contains("' [") =>
            {
                let target = word_after(text, " targeting ").unwrap_or_default();
                let said = text.split(" | ").next().unwrap_or_default();
                for asked in open.extract_if(.., |asked| asked.by == node && asked.target == target) {
                    let is_done = said.contains(": OK (");
                    items.push(answered(run, &asked, at, is_done, said));
                }
            }
            Event::PowerLost | Event::Ended(Service::Controld) => {
                for asked in open.extract_if(.., |asked| asked.by == node) {
                    let said = format!("{} was lost before the result arrived", run.name(node));
                    items.push(answered(run, &asked, at, false, &said));
                }
            }
            _ => {}
        }
    }
    for asked in open {
        items.push(answered(run, &asked, run.end, false, "none before the end of the run"));
    }
    items.sort_by_key(|item| item.from);
    items
}

fn answered(run: &Run<'_>, asked: &Asked<'_>, at: Duration, is_done: bool, said: &str) -> Item {
    let (by, target) = (run.name(asked.by), asked.target);
    let (kind, how) = if is_done { ("fenced", "fenced") } else { ("unfenced", "not fenced") };
    let text = format!(
        "DC {by} requested fencing of {target}.\nResult after {}: {said}",
        span(at.saturating_sub(asked.at))
    );
    Item { from: asked.at, to: at, kind, label: format!("{target} {how}, requested by {by}"), text }
}

/// Returns the fence agents' actions, with their reported and actual effects.
pub(super) fn switching(run: &Run<'_>) -> Vec<Item> {
    let mut items = Vec::new();
    for entry in &run.journal.entries {
        let Event::Switch(Work { on, action, takes, failure }) = &entry.event else { continue };
        let (from, to, by) = (entry.at, entry.at + *takes, run.name(entry.node));
        let is_true = || {
            let confirmed = |fact: &crate::machines::Fact| fact.node == *on && fact.what == What::Confirmed;
            run.facts.iter().any(|fact| fact.at.elapsed() == to && confirmed(fact))
        };
        let (kind, label, came) = match failure {
            Some(why) => ("unfenced", format!("switch of {on} failed"), format!("It failed: {why}.")),
            None if is_true() => {
                ("fenced", format!("{on} is off"), format!("The switch confirms: {on} is off."))
            }
            None => (
                "lie",
                format!("false success: {on} is not off"),
                format!("The switch says that {on} is off. That is not true: {on} has kept its power."),
            ),
        };
        let text =
            format!("{by} runs the fence agent against {on} ({action}). {came} It took {}.", span(*takes));
        items.push(Item { from, to, kind, label, text });
    }
    items
}

fn word_after<'a>(text: &'a str, before: &str) -> Option<&'a str> {
    text.split_once(before)?.1.split(' ').next()
}
