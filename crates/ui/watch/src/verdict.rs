// SPDX-License-Identifier: GPL-2.0-or-later
//! Overall cluster health: a one-line verdict and a list of cluster-wide problems, most severe first.

use crate::annotated::{Key, StatusItems};
use crate::summary::{Tone, list};
use messages::activity::{Action, Wait};
use progress::{Line, Progress};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// The age from which an action is listed. Most take less, and would only make the list flicker.
const SLOW_ACTION: Duration = Duration::from_secs(2);

/// One element's contribution to the verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    Node { online: bool, unclean: bool, problem: Option<String>, parked: Option<String> },
    Resource { tone: Tone, is_device: bool, has_problem: bool },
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

/// Returns the problem of a file without node states, which explains all the others.
pub fn missing_status() -> Value {
    let text = "It is like the cib.xml on disk or a backup, so nodes seem lost and resources stopped. \
                'cibadmin --query' saves one with status.";
    json!({ "tone": Tone::Bad.as_str(), "title": "This CIB has no status", "text": text, "action": null, "deed": null })
}

/// The inputs of the verdict.
#[derive(Debug, Default)]
pub struct Facts<'a> {
    dc: Value,
    options: Value,
    nodes: usize,
    online: usize,
    lost: Vec<&'a str>,
    unclean: Vec<&'a str>,
    /// The first reason why a node makes the cluster unhealthy.
    node_problem: Option<&'a str>,
    /// The parked nodes, each with its reason.
    parked: Vec<(&'a str, &'a str)>,
    running: usize,
    broken: Vec<&'a str>,
    /// Clones and bundles with the wrong number of instances.
    incomplete: Vec<&'a str>,
    stopped: Vec<&'a str>,
    waits: Vec<Value>,
    busy: usize,
}

impl Facts<'_> {
    pub fn of<'a>(
        items: &StatusItems,
        of_elements: &'a BTreeMap<Key, Fact>,
        progress: &Progress,
    ) -> Facts<'a> {
        let summary = |name: &str| {
            let piece = items.get(&("summary".to_owned(), name.to_owned()));
            piece.and_then(|piece| serde_json::from_str(piece).ok()).unwrap_or_default()
        };
        let mut facts =
            Facts { dc: summary("current_dc"), options: summary("cluster_options"), ..Facts::default() };
        facts.waits = waits(progress);
        for ((_, name), fact) in of_elements {
            match *fact {
                Fact::Node { online, unclean, ref problem, ref parked } => {
                    facts.parked.extend(parked.as_deref().map(|reason| (name.as_str(), reason)));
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
    pub fn troubles(&self) -> Vec<Value> {
        let lacks_quorum = self.dc["present"] == true && self.dc["with_quorum"] == false;
        // The problem below says more about the lack of quorum.
        let waits = self.waits.iter().filter(|wait| !(lacks_quorum && wait["kind"] == "quorum"));
        let mut all: Vec<Value> = waits.cloned().collect();
        all.extend(self.parked.iter().map(|&(node, reason)| {
            let command = scheduler::release_command(node);
            json!({
                "tone": Tone::Warn.as_str(), "kind": "parked", "node": node, "title": format!("{node} is parked"),
                "text": format!("{reason}; fix that, and release it with: {command}"), "command": command,
                "action": null, "deed": null,
            })
        }));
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

    pub fn verdict(&self, troubles: &[Value]) -> Value {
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
    use crate::annotated::AnnotatedStatus;
    use status::json::Status;

    /// Annotates elements that have no findings.
    fn annotated(all: &[(&str, &str, Value)]) -> AnnotatedStatus {
        let piece = |(section, name, piece): &(&str, &str, Value)| {
            (((*section).to_owned(), (*name).to_owned()), piece.clone())
        };
        let (cluster, _) = scheduler::unpack(&xml::Element::new("cib"), model::WallTime::default());
        let mut status =
            AnnotatedStatus::new(&mut Status { items: all.iter().map(piece).collect(), cluster });
        status.conclude(Progress::default(), false);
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
