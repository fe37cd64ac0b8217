// SPDX-License-Identifier: GPL-2.0-or-later
//! Overall cluster health: a one-line verdict and a list of cluster-wide problems, most severe first.

use crate::summary::{Tone, collective, list, node, primitive};
use serde_json::{Value, json};
use status::json::StatusItem;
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
}

/// One element's contribution to the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fact {
    Node { online: bool, unclean: bool },
    Resource { tone: Tone, is_device: bool },
}

impl AnnotatedStatus {
    pub fn new(found: Vec<StatusItem>) -> AnnotatedStatus {
        let mut status = AnnotatedStatus::annotate(found);
        status.conclude();
        status
    }

    /// Returns a copy in which the elements selected by `is_about` are replaced by those in `found`.
    pub fn with(&self, found: Vec<StatusItem>, is_about: impl Fn(&Key) -> bool) -> AnnotatedStatus {
        let part = AnnotatedStatus::annotate(found);
        let mut all = self.clone();
        all.items.retain(|key, _| !is_about(key));
        all.facts.retain(|key, _| !is_about(key));
        all.items.extend(part.items.into_iter().filter(|(key, _)| is_about(key)));
        all.facts.extend(part.facts.into_iter().filter(|(key, _)| is_about(key)));
        all.conclude();
        all
    }

    fn annotate(found: Vec<StatusItem>) -> AnnotatedStatus {
        let mut status = AnnotatedStatus::default();
        for ((section, name), mut piece) in found {
            let mut fact = None;
            if section == "node" || RESOURCE_SECTIONS.contains(&section.as_str()) {
                let (tone, words) = match section.as_str() {
                    "node" => node(&piece),
                    "resource" => primitive(&piece),
                    kind => collective(kind, &piece),
                };
                fact = Some(Fact::of(&section, &piece, tone));
                if section != "node" {
                    annotate_members(&mut piece);
                }
                piece["tone"] = tone.as_str().into();
                piece["words"] = words.into();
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
    fn conclude(&mut self) {
        let facts = Facts::of(self);
        let (troubles, verdict) = (facts.troubles(), facts.verdict());
        self.items.retain(|(section, _), _| section != "trouble");
        for (number, trouble) in troubles.into_iter().enumerate() {
            self.items.insert(("trouble".into(), number.to_string()), trouble.to_string().into());
        }
        self.items.insert(("summary".into(), "verdict".into()), verdict.to_string().into());
    }
}

impl Fact {
    fn of(section: &str, piece: &Value, tone: Tone) -> Fact {
        if section == "node" {
            return Fact::Node { online: piece["online"] == true, unclean: piece["unclean"] == true };
        }
        let is_device = piece["resource_agent"].as_str().is_some_and(|agent| agent.starts_with("stonith:"));
        Fact::Resource { tone, is_device }
    }
}

/// Adds summaries to nested primitives.
fn annotate_members(piece: &mut Value) {
    for inner in ["resource", "group", "replica"] {
        for part in piece[inner].as_array_mut().into_iter().flatten() {
            if part["resource_agent"].is_string() {
                let (tone, words) = primitive(part);
                part["tone"] = tone.as_str().into();
                part["words"] = words.into();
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

/// The inputs of the verdict.
#[derive(Debug, Default)]
struct Facts<'a> {
    dc: Value,
    options: Value,
    nodes: usize,
    online: usize,
    lost: Vec<&'a str>,
    unclean: Vec<&'a str>,
    running: usize,
    broken: Vec<&'a str>,
    stopped: Vec<&'a str>,
    busy: usize,
}

impl Facts<'_> {
    fn of(status: &AnnotatedStatus) -> Facts<'_> {
        let summary = |name: &str| {
            let piece = status.items.get(&("summary".to_owned(), name.to_owned()));
            piece.and_then(|piece| serde_json::from_str(piece).ok()).unwrap_or_default()
        };
        let mut facts =
            Facts { dc: summary("current_dc"), options: summary("cluster_options"), ..Facts::default() };
        for ((_, name), fact) in &status.facts {
            match *fact {
                Fact::Node { online, unclean } => {
                    facts.nodes += 1;
                    facts.online += usize::from(online);
                    if unclean {
                        (if online { &mut facts.unclean } else { &mut facts.lost }).push(name);
                    }
                }
                Fact::Resource { tone: Tone::Bad, .. } => facts.broken.push(name),
                Fact::Resource { tone: Tone::Off, .. } => facts.stopped.push(name),
                Fact::Resource { tone: Tone::Busy, .. } => facts.busy += 1,
                Fact::Resource { is_device, .. } => facts.running += usize::from(!is_device),
            }
        }
        facts
    }

    /// Returns cluster-wide problems, most severe first.
    fn troubles(&self) -> Vec<Value> {
        let mut all = Vec::new();
        let mut add = |tone: Tone, title: String, text: &str, action: Option<&str>| {
            let tone = tone.as_str();
            // `deed` is a released alias of `action`.
            all.push(json!({ "tone": tone, "title": title, "text": text, "action": action, "deed": action }));
        };
        let are = |names: &[&str]| if names.len() > 1 { "are" } else { "is" };
        let names = |names: &[&str]| list(names.iter().copied());
        let (dc, options) = (&self.dc, &self.options);
        if dc["present"] == true && dc["with_quorum"] == false {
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
            add(Tone::Bad, format!("{} will be fenced", names(&self.unclean)), text, None);
        }
        if dc["present"] == false {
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

    fn verdict(&self) -> Value {
        let troubles = self.troubles();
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
            (Tone::Busy, "A transition is in progress".to_owned())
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

    fn items(all: &[(&str, &str, Value)]) -> Vec<StatusItem> {
        let piece = |(section, name, piece): &(&str, &str, Value)| {
            (((*section).to_owned(), (*name).to_owned()), piece.clone())
        };
        all.iter().map(piece).collect()
    }

    fn piece(items: &StatusItems, section: &str, name: &str) -> Value {
        serde_json::from_str(&items[&(section.to_owned(), name.to_owned())]).unwrap()
    }

    fn cluster(second: Value, role: &str) -> StatusItems {
        let status = AnnotatedStatus::new(items(&[
            ("node", "n1", json!({"name": "n1", "online": true, "health": "green"})),
            ("node", "n2", second),
            (
                "resource",
                "web",
                json!({"id": "web", "resource_agent": "ocf:x:y", "role": role, "node": [{"name": "n1"}]}),
            ),
            ("summary", "current_dc", json!({"present": true, "with_quorum": true})),
        ]));
        status.items
    }

    #[test]
    fn a_suggested_action_is_sent_under_both_names() {
        let options = json!({"maintenance-mode": true});
        let status = AnnotatedStatus::new(items(&[("summary", "cluster_options", options)]));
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
