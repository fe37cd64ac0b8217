// SPDX-License-Identifier: GPL-2.0-or-later
//! Overall cluster health: a one-line verdict and a list of cluster-wide problems, most severe first.

use crate::findings::Findings;
use crate::summary::{Summary, Tone, collective, list, node, primitive};
use messages::activity::{Action, Wait};
use progress::{Line, Progress};
use serde_json::{Value, json};
use status::json::Status;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The age from which an action is listed. Most take less, and would only make the list flicker.
const SLOW_ACTION: Duration = Duration::from_secs(2);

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

/// One element's contribution to the verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Fact {
    Node { online: bool, unclean: bool, problem: Option<String> },
    Resource { tone: Tone, is_device: bool, has_problem: bool },
}

impl AnnotatedStatus {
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
                fact = piece.get("bundle").is_none().then_some(Fact::Node { online, unclean, problem });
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

    /// Recomputes the verdict and the problem list.
    pub fn conclude(&mut self, progress: Progress) {
        let facts = Facts::of(self, &progress);
        let troubles = facts.troubles();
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

/// Returns the DC's waits as problems, without those that are over in a moment.
fn waits(progress: &Progress) -> Vec<Value> {
    let is_lasting = |line: &&Line| match line {
        Line::Wait(Wait::Action(Action { age, .. })) => age.is_none_or(|age| age >= SLOW_ACTION),
        Line::Wait(Wait::Scheduler { backoff }) => backoff.is_some(),
        _ => true,
    };
    let mut lines: Vec<&Line> = progress.lines.iter().filter(is_lasting).collect();
    // The rest of a list of quick actions is quick too.
    if lines.len() < progress.lines.len() {
        lines.retain(|line| !matches!(line, Line::More(_)));
    }
    let trouble = |line: &Line| {
        let mut trouble = output::value(&line.entry());
        trouble["tone"] = if line.is_fault() { Tone::Bad } else { Tone::Busy }.as_str().into();
        (trouble["action"], trouble["deed"]) = (Value::Null, Value::Null);
        trouble
    };
    lines.into_iter().map(trouble).collect()
}

/// The inputs of the verdict.
#[derive(Debug, Default)]
struct Facts<'a> {
    dc: Value,
    options: Value,
    nodes: usize,
    online: usize,
    lost: Vec<&'a str>,
    unclean: Vec<&'a str>,
    /// The first reason why a node makes the cluster unhealthy.
    node_problem: Option<&'a str>,
    running: usize,
    broken: Vec<&'a str>,
    /// Clones and bundles with the wrong number of instances.
    incomplete: Vec<&'a str>,
    stopped: Vec<&'a str>,
    waits: Vec<Value>,
    busy: usize,
}

impl Facts<'_> {
    fn of<'a>(status: &'a AnnotatedStatus, progress: &Progress) -> Facts<'a> {
        let summary = |name: &str| {
            let piece = status.items.get(&("summary".to_owned(), name.to_owned()));
            piece.and_then(|piece| serde_json::from_str(piece).ok()).unwrap_or_default()
        };
        let mut facts =
            Facts { dc: summary("current_dc"), options: summary("cluster_options"), ..Facts::default() };
        facts.waits = waits(progress);
        for ((_, name), fact) in &status.facts {
            match *fact {
                Fact::Node { online, unclean, ref problem } => {
                    facts.node_problem = facts.node_problem.or(problem.as_deref());
                    facts.nodes += 1;
                    facts.online += usize::from(online);
                    if unclean {
                        (if online { &mut facts.unclean } else { &mut facts.lost }).push(name);
                    }
                }
                Fact::Resource { tone: Tone::Bad, .. } => facts.broken.push(name),
                Fact::Resource { tone: Tone::Off, .. } => facts.stopped.push(name),
                Fact::Resource { tone: Tone::Busy, .. } => facts.busy += 1,
                Fact::Resource { is_device, has_problem, .. } => {
                    facts.running += usize::from(!is_device);
                    facts.incomplete.extend(has_problem.then_some(name.as_str()));
                }
            }
        }
        facts
    }

    /// Returns what the DC is waiting for, and then the cluster-wide problems, most severe first.
    fn troubles(&self) -> Vec<Value> {
        let lacks_quorum = self.dc["present"] == true && self.dc["with_quorum"] == false;
        // The problem below says more about the lack of quorum.
        let waits = self.waits.iter().filter(|wait| !(lacks_quorum && wait["kind"] == "quorum"));
        let mut all: Vec<Value> = waits.cloned().collect();
        let waits_for = |kind: &str| self.waits.iter().any(|wait| wait["kind"] == kind);
        let mut add = |tone: Tone, title: String, text: &str, action: Option<&str>| {
            let tone = tone.as_str();
            // `deed` is a released alias of `action`.
            all.push(json!({ "tone": tone, "title": title, "text": text, "action": action, "deed": action }));
        };
        let are = |names: &[&str]| if names.len() > 1 { "are" } else { "is" };
        let names = |names: &[&str]| list(names.iter().copied());
        let (dc, options) = (&self.dc, &self.options);
        if lacks_quorum {
            let text = "Without quorum no resources are started, so that none runs twice. Recovery resumes \
             when enough nodes rejoin.";
            add(Tone::Bad, "The partition has no quorum".into(), text, None);
        }
        if !self.lost.is_empty() {
            let text = "A lost node is fenced before its resources are recovered elsewhere, so that none runs twice.";
            add(Tone::Bad, format!("{} {} lost", names(&self.lost), are(&self.lost)), text, None);
        }
        if !self.unclean.is_empty() {
            let text = "The node is unclean, for example after a failed stop. Its resources are recovered after fencing.";
            add(Tone::Bad, format!("{} must be fenced", names(&self.unclean)), text, None);
        }
        if dc["present"] == false && !waits_for("election") {
            let text = "The nodes are electing a DC. This should finish shortly.";
            add(Tone::Busy, "The cluster has no DC".into(), text, None);
        }
        if options["maintenance-mode"] == true {
            let text = "Resources are not started, stopped or recovered.";
            add(Tone::Warn, "The cluster is in maintenance mode".into(), text, Some("ready-all"));
        }
        if options["stop-all-resources"] == true {
            add(
                Tone::Warn,
                "All resources are stopped".into(),
                "The option stop-all-resources is set.",
                None,
            );
        }
        if options["stonith-enabled"] == false && self.nodes > 1 {
            let text = "If a node is lost, its resources may run twice and corrupt their data.";
            add(Tone::Warn, "Fencing is disabled".into(), text, None);
        }
        all
    }

    fn verdict(&self, troubles: &[Value]) -> Value {
        let first = |tone: Tone| {
            troubles
                .iter()
                .find(|trouble| trouble["tone"] == tone.as_str())
                .and_then(|trouble| trouble["title"].as_str())
        };
        let broken = match self.broken.as_slice() {
            [] => None,
            [one] => Some(format!("{one} needs attention")),
            many => Some(format!("{} resources need attention", many.len())),
        };
        let (tone, title) = if let Some(title) = first(Tone::Bad) {
            (Tone::Bad, title.to_owned())
        } else if let Some(broken) = broken {
            (Tone::Bad, broken)
        } else if self.busy > 0 || first(Tone::Busy).is_some() {
            let wait = self.waits.first().and_then(|wait| wait["title"].as_str());
            (Tone::Busy, wait.unwrap_or("A transition is in progress").to_owned())
        } else if let Some(first) = self.incomplete.first() {
            let title = match self.incomplete.len() {
                1 => format!("{first} is incomplete"),
                many => format!("{many} resources are incomplete"),
            };
            (Tone::Warn, title)
        } else if let Some(title) = first(Tone::Warn) {
            (Tone::Warn, title.to_owned())
        } else if let Some(first) = self.stopped.first() {
            let title = match self.stopped.len() {
                1 => format!("{first} is stopped"),
                many => format!("{many} resources are stopped"),
            };
            (Tone::Warn, title)
        } else if self.online < self.nodes {
            (Tone::Warn, format!("All resources are running, on {} of {} nodes", self.online, self.nodes))
        } else if let Some(problem) = self.node_problem {
            (Tone::Warn, problem.to_owned())
        } else {
            (Tone::Good, "The cluster is healthy".to_owned())
        };
        let services = match self.running {
            0 => "No resources are running".to_owned(),
            1 => "1 resource is running".to_owned(),
            many => format!("{many} resources are running"),
        };
        let nodes = if self.nodes == 1 { "node is" } else { "nodes are" };
        let facts = format!("{services}, {} of {} {nodes} online", self.online, self.nodes);
        json!({ "tone": tone.as_str(), "title": title, "facts": facts })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    /// Annotates elements that have no findings.
    fn annotated(all: &[(&str, &str, Value)]) -> AnnotatedStatus {
        let piece = |(section, name, piece): &(&str, &str, Value)| {
            (((*section).to_owned(), (*name).to_owned()), piece.clone())
        };
        let (cluster, _) = scheduler::unpack(&xml::Element::new("cib"), model::WallTime::default());
        let mut status =
            AnnotatedStatus::new(&mut Status { items: all.iter().map(piece).collect(), cluster });
        status.conclude(Progress::default());
        status
    }

    fn piece(items: &StatusItems, section: &str, name: &str) -> Value {
        serde_json::from_str(&items[&(section.to_owned(), name.to_owned())]).unwrap()
    }

    fn cluster(second: Value, role: &str) -> StatusItems {
        let status = annotated(&[
            ("node", "n1", json!({"name": "n1", "online": true, "health": "green"})),
            ("node", "n2", second),
            (
                "resource",
                "web",
                json!({"id": "web", "resource_agent": "ocf:x:y", "role": role, "node": [{"name": "n1"}]}),
            ),
            ("summary", "current_dc", json!({"present": true, "with_quorum": true})),
        ]);
        status.items
    }

    #[test]
    fn a_suggested_action_is_sent_under_both_names() {
        let options = json!({"maintenance-mode": true});
        let status = annotated(&[("summary", "cluster_options", options)]);
        let trouble = piece(&status.items, "trouble", "0");
        assert_eq!(trouble["action"], "ready-all");
        assert_eq!(trouble["deed"], "ready-all");
    }

    #[test]
    fn the_worst_is_said_first() {
        let well = cluster(json!({"name": "n2", "online": true, "health": "green"}), "Started");
        let verdict = piece(&well, "summary", "verdict");
        assert_eq!(
            verdict,
            json!({"tone": "good", "title": "The cluster is healthy", "facts": "1 resource is running, 2 of 2 nodes are online"})
        );
        assert_eq!(piece(&well, "resource", "web")["words"], "running on n1");
        assert_eq!(piece(&well, "resource", "web").get("group"), None);
        let lost = cluster(json!({"name": "n2", "online": false, "unclean": true}), "Stopped");
        assert_eq!(piece(&lost, "summary", "verdict")["title"], "n2 is lost");
        assert_eq!(piece(&lost, "trouble", "0")["tone"], "bad");
        let off = cluster(json!({"name": "n2", "online": false}), "Stopped");
        assert_eq!(piece(&off, "summary", "verdict")["title"], "web needs attention");
        let off = cluster(json!({"name": "n2", "online": false}), "Started");
        assert_eq!(piece(&off, "summary", "verdict")["title"], "All resources are running, on 1 of 2 nodes");
    }
}
