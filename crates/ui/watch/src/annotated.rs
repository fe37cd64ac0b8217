// SPDX-License-Identifier: GPL-2.0-or-later
//! The status elements with their summaries, which are kept up to date one element at a time.

use crate::findings::Findings;
use crate::summary::{Summary, collective, node, primitive};
use crate::verdict::{Fact, Facts, missing_status};
use progress::Progress;
use serde_json::{Value, json};
use status::json::Status;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Status elements as single-line JSON, by section and name.
pub type StatusItems = BTreeMap<Key, Arc<str>>;

/// Section and name.
pub type Key = (String, String);

/// The sections that contain resources.
pub const RESOURCE_SECTIONS: [&str; 4] = ["resource", "group", "clone", "bundle"];

/// The status with summaries: `tone` and `words` in every node and resource, the section `trouble`, and the verdict in
/// the summary.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AnnotatedStatus {
    pub items: StatusItems,
    /// The verdict's inputs from each node and resource.
    facts: BTreeMap<Key, Fact>,
    progress: Progress,
}

impl AnnotatedStatus {
    /// Takes the elements out of `found`, and adds their summaries. [`AnnotatedStatus::conclude`] completes the result.
    pub fn new(found: &mut Status) -> AnnotatedStatus {
        let mut status = AnnotatedStatus::default();
        let findings = Findings::of(&found.cluster);
        for ((section, name), mut piece) in std::mem::take(&mut found.items) {
            let mut fact = None;
            if section == "node" {
                let summary = node(&piece);
                let summary = findings.node(&name, &mut piece, summary);
                summarize(&mut piece, summary);
                // A container counts as part of its bundle.
                let (online, unclean) = (piece["online"] == true, piece["unclean"] == true);
                let problem = findings.health.of_node(&name).map(ToString::to_string);
                let parked = piece["parked"].as_str().map(str::to_owned);
                fact =
                    piece.get("bundle").is_none().then_some(Fact::Node { online, unclean, problem, parked });
            } else if RESOURCE_SECTIONS.contains(&section.as_str()) {
                let summary =
                    if section == "resource" { primitive(&piece) } else { collective(&section, &piece) };
                let summary = findings.resource(&name, &mut piece, summary);
                let is_device =
                    piece["resource_agent"].as_str().is_some_and(|agent| agent.starts_with("stonith:"));
                fact = Some(Fact::Resource {
                    tone: summary.0,
                    is_device,
                    has_problem: findings.health.of_resource(&name).is_some(),
                });
                annotate_members(&mut piece);
                summarize(&mut piece, summary);
            }
            // IDs of removed resources may repeat; keep both.
            let mut key = (section, name);
            while status.items.contains_key(&key) {
                key.1.push('\'');
            }
            status.facts.extend(fact.map(|fact| (key.clone(), fact)));
            status.items.insert(key, piece.to_string().into());
        }
        status
    }

    /// Returns a copy in which the elements selected by `is_about` are replaced by those in `found`.
    pub fn with(&self, found: &mut Status, is_about: impl Fn(&Key) -> bool) -> AnnotatedStatus {
        let part = AnnotatedStatus::new(found);
        let mut all = self.clone();
        all.items.retain(|key, _| !is_about(key));
        all.facts.retain(|key, _| !is_about(key));
        all.items.extend(part.items.into_iter().filter(|(key, _)| is_about(key)));
        all.facts.extend(part.facts.into_iter().filter(|(key, _)| is_about(key)));
        all
    }

    pub const fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Recomputes the verdict and the problem list.
    pub fn conclude(&mut self, progress: Progress, lacks_status: bool) {
        let facts = Facts::of(&self.items, &self.facts, &progress);
        let troubles: Vec<Value> =
            lacks_status.then(missing_status).into_iter().chain(facts.troubles()).collect();
        let verdict = facts.verdict(&troubles);
        self.items.retain(|(section, _), _| section != "trouble");
        for (number, trouble) in troubles.into_iter().enumerate() {
            self.items.insert(("trouble".into(), number.to_string()), trouble.to_string().into());
        }
        let mut summary = json!({"source": progress.source(), "prospect": progress.prospect.as_str()});
        if let Some(note) = &progress.note {
            summary["note"] = note.as_str().into();
        }
        self.items.insert(("summary".into(), "progress".into()), summary.to_string().into());
        self.items.insert(("summary".into(), "verdict".into()), verdict.to_string().into());
        self.progress = progress;
    }
}

fn summarize(piece: &mut Value, (tone, words): Summary) {
    piece["tone"] = tone.as_str().into();
    piece["words"] = words.into();
}

/// Adds summaries to nested primitives.
fn annotate_members(piece: &mut Value) {
    for inner in ["resource", "group", "replica"] {
        for part in piece[inner].as_array_mut().into_iter().flatten() {
            if part["resource_agent"].is_string() {
                let summary = primitive(part);
                summarize(part, summary);
            } else {
                annotate_members(part);
            }
        }
        // Mutable indexing inserts a missing member.
        if piece[inner].is_null()
            && let Some(members) = piece.as_object_mut()
        {
            members.remove(inner);
        }
    }
}
