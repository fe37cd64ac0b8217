// SPDX-License-Identifier: GPL-2.0-or-later
//! How the cluster is in one sentence, and what is wrong with it as a whole.
//!
//! Decides: the sentence, and which troubles there are, the worst first. Given: the status in pieces. Leaves to others: why a
//! single resource does not run (`advice`).

use crate::summary::{Tone, list, node, primitive, whole};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use status::json::Piece;

/// The status in pieces, each as a line of JSON by section and name.
pub type Pieces = BTreeMap<Key, Arc<str>>;

/// Section and name.
pub type Key = (String, String);

/// The sections in which resources are.
pub const THINGS: [&str; 4] = ["resource", "group", "clone", "bundle"];

/// The status with words for people: `tone` and `words` in every node and resource, the section `trouble`, and the verdict in
/// the summary.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Told {
    pub pieces: Pieces,
    /// Of each node and resource, what the verdict is made of.
    facts: BTreeMap<Key, Fact>,
}

/// What a piece adds to the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fact {
    Node { online: bool, unclean: bool },
    Thing { tone: Tone, is_device: bool },
}

impl Told {
    pub fn new(found: Vec<Piece>) -> Told {
        let mut told = Told::worded(found);
        told.conclude();
        told
    }

    /// The same after a change, of which a part of the cluster was looked at: what that says of what `is_about` takes the place
    /// of what was known.
    pub fn with(&self, found: Vec<Piece>, is_about: impl Fn(&Key) -> bool) -> Told {
        let part = Told::worded(found);
        let mut all = self.clone();
        all.pieces.retain(|key, _| !is_about(key));
        all.facts.retain(|key, _| !is_about(key));
        all.pieces.extend(part.pieces.into_iter().filter(|(key, _)| is_about(key)));
        all.facts.extend(part.facts.into_iter().filter(|(key, _)| is_about(key)));
        all.conclude();
        all
    }

    fn worded(found: Vec<Piece>) -> Told {
        let mut told = Told::default();
        for ((section, name), mut piece) in found {
            let mut fact = None;
            if section == "node" || THINGS.contains(&section.as_str()) {
                let (tone, words) = match section.as_str() {
                    "node" => node(&piece),
                    "resource" => primitive(&piece),
                    kind => whole(kind, &piece),
                };
                fact = Some(Fact::of(&section, &piece, tone));
                if section != "node" {
                    tell_parts(&mut piece);
                }
                piece["tone"] = tone.as_str().into();
                piece["words"] = words.into();
            }
            // Ids of what is removed may come twice: both are there.
            let mut key = (section, name);
            while told.pieces.contains_key(&key) {
                key.1.push('\'');
            }
            told.facts.extend(fact.map(|fact| (key.clone(), fact)));
            told.pieces.insert(key, piece.to_string().into());
        }
        told
    }

    /// Says anew what is wrong with the cluster as a whole.
    fn conclude(&mut self) {
        let facts = Facts::of(self);
        let (troubles, verdict) = (facts.troubles(), facts.verdict());
        self.pieces.retain(|(section, _), _| section != "trouble");
        for (number, trouble) in troubles.into_iter().enumerate() {
            self.pieces.insert(("trouble".into(), number.to_string()), trouble.to_string().into());
        }
        self.pieces.insert(("summary".into(), "verdict".into()), verdict.to_string().into());
    }
}

impl Fact {
    fn of(section: &str, piece: &Value, tone: Tone) -> Fact {
        if section == "node" {
            return Fact::Node { online: piece["online"] == true, unclean: piece["unclean"] == true };
        }
        let is_device = piece["resource_agent"].as_str().is_some_and(|agent| agent.starts_with("stonith:"));
        Fact::Thing { tone, is_device }
    }
}

/// Each primitive in something gets its words, too.
fn tell_parts(piece: &mut Value) {
    for inner in ["resource", "group", "replica"] {
        for part in piece[inner].as_array_mut().into_iter().flatten() {
            if part["resource_agent"].is_string() {
                let (tone, words) = primitive(part);
                part["tone"] = tone.as_str().into();
                part["words"] = words.into();
            } else {
                tell_parts(part);
            }
        }
        // Asking for a member that is not there makes one.
        if piece[inner].is_null()
            && let Some(members) = piece.as_object_mut()
        {
            members.remove(inner);
        }
    }
}

/// What the sentence is made of.
#[derive(Debug, Default)]
struct Facts<'a> {
    dc: Value,
    options: Value,
    nodes: usize,
    online: usize,
    lost: Vec<&'a str>,
    doubtful: Vec<&'a str>,
    running: usize,
    broken: Vec<&'a str>,
    stopped: Vec<&'a str>,
    busy: usize,
}

impl Facts<'_> {
    fn of(told: &Told) -> Facts<'_> {
        let summary = |name: &str| {
            let piece = told.pieces.get(&("summary".to_owned(), name.to_owned()));
            piece.and_then(|piece| serde_json::from_str(piece).ok()).unwrap_or_default()
        };
        let mut facts =
            Facts { dc: summary("current_dc"), options: summary("cluster_options"), ..Facts::default() };
        for ((_, name), fact) in &told.facts {
            match *fact {
                Fact::Node { online, unclean } => {
                    facts.nodes += 1;
                    facts.online += usize::from(online);
                    if unclean {
                        (if online { &mut facts.doubtful } else { &mut facts.lost }).push(name);
                    }
                }
                Fact::Thing { tone: Tone::Bad, .. } => facts.broken.push(name),
                Fact::Thing { tone: Tone::Off, .. } => facts.stopped.push(name),
                Fact::Thing { tone: Tone::Busy, .. } => facts.busy += 1,
                Fact::Thing { is_device, .. } => facts.running += usize::from(!is_device),
            }
        }
        facts
    }

    /// What is wrong with the cluster as a whole, the worst first.
    fn troubles(&self) -> Vec<Value> {
        let mut all = Vec::new();
        let mut add = |tone: Tone, title: String, text: &str, deed: Option<&str>| {
            all.push(json!({ "tone": tone.as_str(), "title": title, "text": text, "deed": deed }));
        };
        let are = |names: &[&str]| if names.len() > 1 { "are" } else { "is" };
        let names = |names: &[&str]| list(names.iter().copied());
        let (dc, options) = (&self.dc, &self.options);
        if dc["present"] == true && dc["with_quorum"] == false {
            let text = "Without quorum nothing new is started, so that no service runs twice. It goes on when more nodes are back.";
            add(Tone::Bad, "Less than half of the cluster is here".into(), text, None);
        }
        if !self.lost.is_empty() {
            let text = "The cluster makes sure that the power is off before what ran there is started elsewhere: so nothing runs twice.";
            add(Tone::Bad, format!("{} {} lost", names(&self.lost), are(&self.lost)), text, None);
        }
        if !self.doubtful.is_empty() {
            let text = "Something there did not do as it was told, so the cluster takes the power away and begins anew.";
            add(Tone::Bad, format!("{} will be fenced", names(&self.doubtful)), text, None);
        }
        if dc["present"] == false {
            let text = "The nodes are choosing a coordinator. That takes a moment.";
            add(Tone::Busy, "Nobody decides for the cluster just now".into(), text, None);
        }
        if options["maintenance-mode"] == true {
            let text = "It leaves everything as it is, whatever happens.";
            add(Tone::Warn, "The cluster is in maintenance".into(), text, Some("ready-all"));
        }
        if options["stop-all-resources"] == true {
            add(Tone::Warn, "Everything is stopped".into(), "The option stop-all-resources says so.", None);
        }
        if options["stonith-enabled"] == false && self.nodes > 1 {
            let text = "If a node is lost, its services may run twice and destroy their data.";
            add(Tone::Warn, "Fencing is off".into(), text, None);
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
            many => Some(format!("{} services need attention", many.len())),
        };
        let (tone, title) = if let Some(title) = first(Tone::Bad) {
            (Tone::Bad, title.to_owned())
        } else if let Some(broken) = broken {
            (Tone::Bad, broken)
        } else if self.busy > 0 || first(Tone::Busy).is_some() {
            (Tone::Busy, "The cluster is at work".to_owned())
        } else if let Some(title) = first(Tone::Warn) {
            (Tone::Warn, title.to_owned())
        } else if let Some(first) = self.stopped.first() {
            let title = match self.stopped.len() {
                1 => format!("{first} is stopped"),
                many => format!("{many} services are stopped"),
            };
            (Tone::Warn, title)
        } else if self.online < self.nodes {
            (Tone::Warn, format!("Everything runs, on {} of {} nodes", self.online, self.nodes))
        } else {
            (Tone::Good, "All is well".to_owned())
        };
        let services = match self.running {
            0 => "No service runs".to_owned(),
            1 => "1 service runs".to_owned(),
            many => format!("{many} services run"),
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

    fn pieces(all: &[(&str, &str, Value)]) -> Vec<Piece> {
        let piece = |(section, name, piece): &(&str, &str, Value)| {
            (((*section).to_owned(), (*name).to_owned()), piece.clone())
        };
        all.iter().map(piece).collect()
    }

    fn piece(pieces: &Pieces, section: &str, name: &str) -> Value {
        serde_json::from_str(&pieces[&(section.to_owned(), name.to_owned())]).unwrap()
    }

    fn cluster(second: Value, role: &str) -> Pieces {
        let told = Told::new(pieces(&[
            ("node", "n1", json!({"name": "n1", "online": true, "health": "green"})),
            ("node", "n2", second),
            (
                "resource",
                "web",
                json!({"id": "web", "resource_agent": "ocf:x:y", "role": role, "node": [{"name": "n1"}]}),
            ),
            ("summary", "current_dc", json!({"present": true, "with_quorum": true})),
        ]));
        told.pieces
    }

    #[test]
    fn the_worst_is_said_first() {
        let well = cluster(json!({"name": "n2", "online": true, "health": "green"}), "Started");
        let verdict = piece(&well, "summary", "verdict");
        assert_eq!(
            verdict,
            json!({"tone": "good", "title": "All is well", "facts": "1 service runs, 2 of 2 nodes are online"})
        );
        assert_eq!(piece(&well, "resource", "web")["words"], "runs on n1");
        assert_eq!(piece(&well, "resource", "web").get("group"), None);
        let lost = cluster(json!({"name": "n2", "online": false, "unclean": true}), "Stopped");
        assert_eq!(piece(&lost, "summary", "verdict")["title"], "n2 is lost");
        assert_eq!(piece(&lost, "trouble", "0")["tone"], "bad");
        let off = cluster(json!({"name": "n2", "online": false}), "Stopped");
        assert_eq!(piece(&off, "summary", "verdict")["title"], "web needs attention");
        let off = cluster(json!({"name": "n2", "online": false}), "Started");
        assert_eq!(piece(&off, "summary", "verdict")["title"], "Everything runs, on 1 of 2 nodes");
    }
}
