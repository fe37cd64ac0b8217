// SPDX-License-Identifier: GPL-2.0-or-later
//! The status elements with their summaries, which are kept up to date one element at a time.

use crate::findings::Findings;
use crate::summary::{Summary, Tone, collective, node, primitive};
use crate::verdict::{Fact, headline, lasting_waits, troubles};
use advice::verdict::{Concern, Probes, RedisPrimary, Sight, Subject, Verdict};
use reports::progress::{Answer, Progress};
use reports::verdict::{controller_concern, wait_concern};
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

    facts: BTreeMap<Key, Fact>,
    progress: Progress,
    /// The part of the verdict that follows from the CIB.
    of_cib: Verdict,
    verdict: Verdict,
    /// Without the status, inferred waits would be wrong.
    lacks_status: bool,
}

impl AnnotatedStatus {
    /// Takes the elements out of `found`, and adds their summaries. [`AnnotatedStatus::conclude`] completes the result.
    pub fn new(found: &mut Status, sight: Sight) -> AnnotatedStatus {
        let findings = Findings::of(&found.cluster);
        let is_hidden = sight.hides_status(&found.cluster.cib);
        let mut status = AnnotatedStatus {
            of_cib: Verdict::of(&found.cluster, &findings.health, sight),
            lacks_status: is_hidden || sight == Sight::NoStatus,
            ..AnnotatedStatus::default()
        };
        let hidden = |_: &Value| (Tone::Off, "state hidden by ACLs".to_owned());
        for ((section, name), mut piece) in std::mem::take(&mut found.items) {
            let (is_resource, mut fact) = (RESOURCE_SECTIONS.contains(&section.as_str()), None);
            if is_hidden && (is_resource || section == "node") {
                piece["hidden"] = true.into();
                annotate_members(&mut piece, hidden);
                summarize(&mut piece, hidden(&Value::Null));
            } else if section == "node" {
                let summary = node(&piece);
                let summary = findings.node(&name, &mut piece, summary);
                summarize(&mut piece, summary);
                let state = if piece["online"] == true { Fact::OnlineNode } else { Fact::OfflineNode };
                // A container counts as part of its bundle.
                fact = piece.get("bundle").is_none().then_some(state);
            } else if is_resource {
                let summary =
                    if section == "resource" { primitive(&piece) } else { collective(&section, &piece) };
                let summary = findings.resource(&name, &mut piece, summary);
                let is_device =
                    piece["resource_agent"].as_str().is_some_and(|agent| agent.starts_with("stonith:"));
                fact = (matches!(summary.0, Tone::Good | Tone::Warn) && !is_device)
                    .then_some(Fact::RunningResource);
                annotate_members(&mut piece, primitive);
                summarize(&mut piece, summary);
            } else if section == "summary"
                && name == "cluster_options"
                && let Some(cluster_name) = found.cluster.options.cluster_name.as_deref()
            {
                piece["cluster-name"] = cluster_name.into();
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
        let part = AnnotatedStatus::new(found, Sight::Whole);
        let mut all = self.clone();
        all.items.retain(|key, _| !is_about(key));
        let is_renewed = |concern: &Concern| match &concern.subject {
            Subject::Cluster => true,
            Subject::Node(name) => is_about(&("node".to_owned(), name.clone())),
            Subject::Resource(id) => is_about(&("resource".to_owned(), id.clone())),
        };
        all.of_cib = all
            .of_cib
            .without(is_renewed)
            .with(part.of_cib.concerns().iter().filter(|it| is_renewed(it)).cloned());
        all.facts.retain(|key, _| !is_about(key));
        all.items.extend(part.items.into_iter().filter(|(key, _)| is_about(key)));
        all.facts.extend(part.facts.into_iter().filter(|(key, _)| is_about(key)));
        all
    }

    pub const fn progress(&self) -> &Progress {
        &self.progress
    }

    pub const fn verdict(&self) -> &Verdict {
        &self.verdict
    }

    pub fn redis_primaries(&self) -> Vec<RedisPrimary> {
        self.of_cib.redis_primaries()
    }

    /// Recomputes the verdict and the problem list.
    pub fn conclude(&mut self, mut progress: Progress, answer: &Answer, probes: &Probes) {
        if self.lacks_status && progress.note.is_some() {
            progress.lines.clear();
        }
        let waits = lasting_waits(&progress);
        let of_dc = waits.iter().map(|line| wait_concern(line)).chain(controller_concern(answer));
        self.verdict = self.of_cib.clone().with_probes(probes).with(of_dc);
        let troubles = troubles(&self.verdict, &waits);
        let verdict = headline(&self.verdict, &troubles, self.facts.values());
        self.items.retain(|(section, _), _| section != "trouble");
        for (number, trouble) in troubles.into_iter().enumerate() {
            self.items.insert(("trouble".into(), number.to_string()), trouble.into_json().to_string().into());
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
fn annotate_members(piece: &mut Value, summary_of: fn(&Value) -> Summary) {
    for inner in ["resource", "group", "replica"] {
        for part in piece[inner].as_array_mut().into_iter().flatten() {
            if part["resource_agent"].is_string() {
                let summary = summary_of(part);
                summarize(part, summary);
            } else {
                annotate_members(part, summary_of);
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
