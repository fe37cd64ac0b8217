// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds the header and the node and resource rows from a snapshot.

use serde_json::Value;
use std::collections::BTreeMap;
use watch::{RESOURCE_SECTIONS, Snapshot, Tone, nodes_of, primitives};

/// The subject of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum About {
    /// A node, and whether it is in standby.
    Node { standby: bool },
    /// A resource, whether it is disabled, and whether no node has its agent.
    Resource { stopped: bool, lacks_agent: bool },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub about: About,
    pub name: String,
    pub tone: Tone,
    pub words: String,
    /// A node's resources, or a resource's agent or members.
    pub more: String,
    /// A resource's latest failure, with the agent's exit reason.
    pub failure: Option<String>,
}

/// The header above the list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Head {
    pub name: String,
    pub tone: Option<Tone>,
    pub title: String,
    pub facts: String,
    pub troubles: Vec<(Option<Tone>, String)>,
    /// The reason why the waits among the problems are not the DC's own report.
    pub note: Option<String>,
}

fn word<'a>(piece: &'a Value, name: &str) -> &'a str {
    piece[name].as_str().unwrap_or_default()
}

/// Returns the elements of a section, with their names.
fn section<'a>(snapshot: &'a Snapshot, section: &'a str) -> impl Iterator<Item = (&'a String, Value)> + 'a {
    let of_section = snapshot.items().iter().filter(move |((known, _), _)| known == section);
    of_section.filter_map(|((_, name), piece)| Some((name, serde_json::from_str(piece).ok()?)))
}

fn items<'a>(snapshot: &'a Snapshot, name: &'a str) -> impl Iterator<Item = Value> + 'a {
    section(snapshot, name).map(|(_, piece)| piece)
}

/// Builds the header.
pub fn head(snapshot: &Snapshot) -> Head {
    let summary = |name: &str| {
        let piece = snapshot.items().get(&("summary".to_owned(), name.to_owned()));
        piece.and_then(|piece| serde_json::from_str::<Value>(piece).ok()).unwrap_or_default()
    };
    let verdict = summary("verdict");
    let tone = |piece: &Value| piece["tone"].as_str().map(Tone::named);
    let name = match word(&summary("cluster_options"), "cluster-name") {
        "" => "Cluster".to_owned(),
        name => name.to_owned(),
    };
    let mut head = Head {
        name,
        tone: tone(&verdict),
        title: word(&verdict, "title").into(),
        facts: word(&verdict, "facts").into(),
        ..Head::default()
    };
    if let Some(trouble) = &snapshot.trouble {
        head = Head {
            tone: Some(Tone::Bad),
            title: "The cluster is not reachable".into(),
            facts: trouble.clone(),
            ..head
        };
    }
    let mut troubles: Vec<(&String, Value)> = section(snapshot, "trouble").collect();
    troubles.sort_by_key(|(number, _)| (number.len(), *number));
    let has_waits = troubles.iter().any(|(_, piece)| piece["level"].is_null());
    for (_, piece) in &troubles {
        let (title, text) = (word(piece, "title"), word(piece, "text"));
        // The text of a critical concern is a general explanation, or is repeated in a row.
        let details = Some(text).filter(|text| piece["level"] != "critical" && !text.is_empty());
        let line = match (title == head.title, details) {
            (true, None) => continue,
            (true, Some(details)) => details.to_owned(),
            (false, None) => title.to_owned(),
            (false, Some(details)) => format!("{title}: {details}"),
        };
        head.troubles.push((tone(piece), line));
    }
    head.note = summary("progress")["note"].as_str().filter(|_| has_waits).map(|note| format!("({note})"));
    head
}

/// Returns all rows, nodes first, in natural order; resources with problems come first. A bundle's containers are not nodes.
pub fn rows(snapshot: &Snapshot) -> Vec<Row> {
    let mut things: Vec<(&str, Value)> = RESOURCE_SECTIONS
        .iter()
        .flat_map(|kind| items(snapshot, kind).map(move |piece| (*kind, piece)))
        .collect();
    things.sort_by(|(_, a), (_, b)| {
        let rank = |piece: &Value| match word(piece, "tone") {
            "bad" => 0,
            "warn" => 1,
            _ => 2,
        };
        let device = |piece: &Value| word(piece, "resource_agent").starts_with("stonith:");
        rank(a)
            .cmp(&rank(b))
            .then(device(a).cmp(&device(b)))
            .then_with(|| in_order(word(a, "id"), word(b, "id")))
    });
    let mut running: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (_, piece) in &things {
        for node in primitives(piece).into_iter().flat_map(nodes_of) {
            let there = running.entry(node.to_owned()).or_default();
            let id = word(piece, "id");
            if there.last().is_none_or(|last| last != id) {
                there.push(id.to_owned());
            }
        }
    }
    let mut nodes: Vec<Value> = items(snapshot, "node").filter(|node| node["bundle"].is_null()).collect();
    nodes.sort_by(|a, b| in_order(word(a, "name"), word(b, "name")));
    let nodes = nodes.iter().map(|node| Row {
        about: About::Node { standby: node["standby"] == true },
        name: word(node, "name").into(),
        tone: Tone::named(word(node, "tone")),
        words: format!("{}{}", word(node, "words"), if node["is_dc"] == true { ", DC" } else { "" }),
        more: running.get(word(node, "name")).map(|there| there.join(" ")).unwrap_or_default(),
        failure: None,
    });
    let things = things.iter().map(|(kind, piece)| Row {
        about: About::Resource {
            stopped: word(piece, "tone") == "off",
            lacks_agent: piece["missing_agent"] == true,
        },
        name: word(piece, "id").into(),
        tone: Tone::named(word(piece, "tone")),
        words: word(piece, "words").into(),
        failure: piece["failure"].as_str().map(str::to_owned),
        more: match *kind {
            "resource" => word(piece, "resource_agent").into(),
            kind => {
                let mut names: Vec<&str> = primitives(piece).iter().map(|part| word(part, "id")).collect();
                names.dedup();
                format!("{kind}: {}", names.join(" "))
            }
        },
    });
    nodes.chain(things).collect()
}

/// `n2` before `n10`: runs of digits count as numbers.
fn in_order(a: &str, b: &str) -> std::cmp::Ordering {
    let parts = |text: &str| {
        let mut all: Vec<(u64, String)> = Vec::new();
        for c in text.chars() {
            match (c.to_digit(10), all.last_mut()) {
                (Some(digit), Some((number, rest))) if rest.is_empty() => {
                    *number = number.saturating_mul(10).saturating_add(digit.into());
                }
                (Some(digit), _) => all.push((digit.into(), String::new())),
                (None, Some((_, rest))) => rest.push(c),
                (None, None) => all.push((0, c.to_string())),
            }
        }
        all
    };
    // The text before the first number, then numbers with the text behind them.
    let lead = |text: &str| text.split(|c: char| c.is_ascii_digit()).next().unwrap_or_default().to_owned();
    lead(a).cmp(&lead(b)).then_with(|| parts(a).cmp(&parts(b))).then_with(|| a.cmp(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_as_people_count() {
        let mut names = ["n10", "n2", "db", "n1b", "n1", "n2a3", "n2a20", "3"];
        names.sort_by(|a, b| in_order(a, b));
        assert_eq!(names, ["3", "db", "n1", "n1b", "n2", "n2a3", "n2a20", "n10"]);
    }
}
