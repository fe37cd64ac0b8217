// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's transitions, with the scheduler's reasons and their progress.

use super::Event;
use super::lane::{Item, Run, span};
use messages::core::Service;
use std::collections::BTreeMap;
use std::time::Duration;

/// A node's current transition.
#[derive(Default)]
struct Plan {
    begun: Option<Duration>,
    steps: Vec<String>,
    aborted: Option<String>,
}

/// Returns the transitions of all DCs.
pub(super) fn items(run: &Run<'_>) -> Vec<Item> {
    let mut drafts: BTreeMap<u32, Vec<String>> = BTreeMap::new();
    let mut plans: BTreeMap<u32, Plan> = BTreeMap::new();
    let mut items = Vec::new();
    for entry in &run.journal.entries {
        let (node, at) = (entry.node, entry.at);
        let mut end =
            |plan: Option<Plan>, how: &str| items.extend(plan.and_then(|plan| plan.end(run, node, at, how)));
        match &entry.event {
            Event::Log(Service::Schedulerd, _, text) => {
                if let Some(step) = text.strip_prefix("Actions: ").or_else(|| text.strip_prefix(" * ")) {
                    let words: Vec<&str> = step.split_whitespace().collect();
                    drafts.entry(node).or_default().push(words.join(" "));
                } else if text.starts_with("Calculated transition ") {
                    end(plans.remove(&node), "it was replaced by another plan");
                    let steps = drafts.remove(&node).unwrap_or_default();
                    plans.insert(node, Plan { begun: Some(at), steps, aborted: None });
                }
            }
            Event::Log(Service::Controld, _, text) if text.starts_with("Transition ") => {
                if text.contains(" (Complete=") {
                    let how = text.rsplit(": ").next().unwrap_or_default();
                    end(plans.remove(&node), ending(how));
                } else if let Some((_, why)) = text.split_once(" aborted")
                    && let Some(plan) = plans.get_mut(&node)
                {
                    let why = why.split(" | ").next().unwrap_or_default().trim_start_matches(": ").trim();
                    plan.aborted.get_or_insert_with(|| why.to_owned());
                }
            }
            Event::PowerLost | Event::Ended(Service::Controld) => {
                end(plans.remove(&node), "its DC was lost before completion");
            }
            _ => {}
        }
    }
    for (node, plan) in plans {
        items.extend(plan.end(run, node, run.end, "the run ended before it did"));
    }
    items.sort_by_key(|item| item.from);
    items
}

impl Plan {
    /// Returns the item for a finished transition; `None` for the frequent empty ones.
    fn end(self, run: &Run<'_>, node: u32, at: Duration, how: &str) -> Option<Item> {
        let from = self.begun.filter(|_| !self.steps.is_empty())?;
        let name = run.name(node);
        let aborted = self.aborted.map(|why| format!(" It was aborted: {why}.")).unwrap_or_default();
        let text = format!(
            "DC {name} scheduled:\n{}\nAfter {}: {how}.{aborted}",
            self.steps.join("\n"),
            span(at.saturating_sub(from))
        );
        let label = self.steps.iter().map(|step| short(step)).collect::<Vec<_>>().join(", ");
        Some(Item { from, to: at, kind: "plan", label, text })
    }
}

/// Describes the completion status that the controller logged.
fn ending(said: &str) -> &str {
    match said {
        "Complete" => "it completed",
        "Stopped" => "it was stopped before completion",
        other => other,
    }
}

/// A step without its reason.
fn short(step: &str) -> String {
    let what = step.split(" )").next().unwrap_or_default();
    let what = what.split(" '").next().unwrap_or_default();
    what.replace(" ( ", " ")
}
