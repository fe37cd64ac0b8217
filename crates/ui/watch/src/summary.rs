// SPDX-License-Identifier: GPL-2.0-or-later
//! The status in a few words for people in a hurry, the same on every screen.
//!
//! Decides: how bad something is ([`Tone`]), and how it is said in a line. Given: elements of the status as programs get them.
//! Leaves to others: what the states mean (`tools`), and why (`advice`).

use serde_json::Value;
use std::collections::BTreeSet;

/// How bad it is, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    /// Somebody misses something.
    Bad,
    /// The cluster is at work on it.
    Busy,
    /// It is well, but not as usual.
    Warn,
    /// It is well.
    Good,
    /// It is not there, and is not meant to be.
    Off,
}

impl Tone {
    /// As one word.
    pub const fn as_str(self) -> &'static str {
        match self {
            Tone::Bad => "bad",
            Tone::Busy => "busy",
            Tone::Warn => "warn",
            Tone::Good => "good",
            Tone::Off => "off",
        }
    }

    /// That of a word.
    pub fn named(word: &str) -> Tone {
        let all = [Tone::Bad, Tone::Busy, Tone::Warn, Tone::Good];
        all.into_iter().find(|tone| tone.as_str() == word).unwrap_or(Tone::Off)
    }
}

/// What is said of something.
pub type Words = (Tone, String);

/// Names as people list them.
pub fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    const SHOWN: usize = 5;
    let all: Vec<&str> = names.into_iter().collect();
    match all.as_slice() {
        [] => String::new(),
        [one] => (*one).to_owned(),
        [first @ .., last] if all.len() <= SHOWN => format!("{} and {last}", first.join(", ")),
        many => format!("{} and {} more", many[..SHOWN].join(", "), many.len() - SHOWN),
    }
}

fn array<'a>(piece: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> {
    piece[name].as_array().into_iter().flatten()
}

/// The nodes a primitive is on.
pub fn nodes_of(piece: &Value) -> Vec<&str> {
    array(piece, "node").filter_map(|node| node["name"].as_str()).collect()
}

/// The primitives in something, in their order.
pub fn primitives(piece: &Value) -> Vec<&Value> {
    if piece["resource_agent"].is_string() {
        return vec![piece];
    }
    // Recursion is bounded: a clone of a group in a bundle is as deep as it gets.
    ["resource", "group", "replica"]
        .into_iter()
        .flat_map(|inner| array(piece, inner))
        .flat_map(primitives)
        .collect()
}

fn is_promoted(piece: &Value) -> bool {
    piece["role"] == "Promoted"
}

/// Whether the configuration wants it stopped.
fn is_disabled(piece: &Value) -> bool {
    piece["target_role"].as_str().is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
        || piece["disabled"] == true
}

const DISABLED: &str = "stopped, as it was told";

/// How a primitive is.
pub fn primitive(piece: &Value) -> Words {
    let on = nodes_of(piece);
    let place = if on.is_empty() { String::new() } else { format!(" on {}", list(on.iter().copied())) };
    // A node that is lost may still run it.
    let lost = array(piece, "node").any(|node| node["cached"] == false);
    let doing = piece["pending"].as_str().filter(|pending| *pending != "Monitoring");
    match piece["role"].as_str().unwrap_or_default() {
        _ if piece["blocked"] == true => (Tone::Bad, format!("blocked{place}")),
        _ if lost => (Tone::Bad, format!("was{place}, which is lost")),
        _ if piece["failed"] == true => (Tone::Bad, format!("failed{place}")),
        _ if doing.is_some() => (Tone::Busy, format!("{}{place}", doing.unwrap_or_default().to_lowercase())),
        "Stopped" if is_disabled(piece) => (Tone::Off, DISABLED.to_owned()),
        "Stopped" => (Tone::Bad, "does not run".to_owned()),
        _ if on.len() > 1 => (Tone::Bad, format!("runs more than once:{place}")),
        _ if piece["managed"] == false => (Tone::Warn, format!("left alone{place}")),
        "Promoted" => (Tone::Good, format!("promoted{place}")),
        role if role.ends_with("ing") => (Tone::Busy, format!("{}{place}", role.to_lowercase())),
        _ => (Tone::Good, format!("runs{place}")),
    }
}

/// How a group, clone or bundle is. Of a clone, an instance that is nowhere is no fault by itself.
pub fn whole(kind: &str, piece: &Value) -> Words {
    let all = primitives(piece);
    let active: Vec<&Value> =
        all.iter().copied().filter(|one| one["role"] != "Stopped" || one["failed"] == true).collect();
    if active.is_empty() {
        let doing = all.iter().map(|one| primitive(one)).find(|(tone, _)| *tone == Tone::Busy);
        let disabled = is_disabled(piece) || all.iter().any(|one| is_disabled(one));
        return match doing {
            Some(doing) => doing,
            None if disabled => (Tone::Off, DISABLED.to_owned()),
            None => (Tone::Bad, "does not run".to_owned()),
        };
    }
    let counts = if kind == "group" { &all } else { &active };
    let worst = counts.iter().map(|one| (primitive(one), *one)).min_by_key(|((tone, _), _)| *tone);
    let names: BTreeSet<&str> = active.iter().flat_map(|one| nodes_of(one)).collect();
    let promoted: BTreeSet<&str> =
        active.iter().filter(|one| is_promoted(one)).flat_map(|one| nodes_of(one)).collect();
    match worst {
        Some(((tone @ (Tone::Bad | Tone::Busy), words), one)) => {
            (tone, format!("{} {words}", one["id"].as_str().unwrap_or_default()))
        }
        Some(((tone, _), _)) if promoted.is_empty() => {
            let word = if tone == Tone::Warn { "left alone" } else { "runs" };
            (tone, format!("{word} on {}", list(names)))
        }
        Some(((tone, _), _)) => {
            let others = list(names.difference(&promoted).copied());
            let others = if others.is_empty() { String::new() } else { format!(", also on {others}") };
            (tone, format!("promoted on {}{others}", list(promoted)))
        }
        None => (Tone::Off, String::new()),
    }
}

/// How a node is.
pub fn node(piece: &Value) -> Words {
    let is = |name: &str| piece[name] == true;
    let (tone, word) = match () {
        () if is("unclean") && !is("online") => (Tone::Bad, "lost"),
        () if is("unclean") => (Tone::Bad, "not in order"),
        () if !is("online") => (Tone::Off, "off"),
        () if is("pending") => (Tone::Busy, "joins"),
        () if is("shutdown") => (Tone::Busy, "shuts down"),
        () if is("maintenance") => (Tone::Warn, "maintenance"),
        () if is("standby") || is("standby_onfail") => (Tone::Warn, "standby"),
        () => match piece["health"].as_str() {
            Some("red") => (Tone::Warn, "in bad health"),
            Some("yellow") => (Tone::Warn, "in doubtful health"),
            _ => (Tone::Good, "online"),
        },
    };
    (tone, word.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn one(id: &str, role: &str, on: &[&str]) -> Value {
        let nodes: Vec<Value> = on.iter().map(|name| json!({"name": name, "cached": true})).collect();
        json!({"id": id, "resource_agent": "ocf:x:y", "role": role, "managed": true, "node": nodes})
    }

    fn with(mut piece: Value, name: &str, value: Value) -> Value {
        piece[name] = value;
        piece
    }

    #[test]
    fn a_resource_is_told_in_a_few_words() {
        let says = |piece: &Value| {
            let (tone, words) = primitive(piece);
            format!("{}: {words}", tone.as_str())
        };
        let runs = one("a", "Started", &["n1"]);
        assert_eq!(says(&runs), "good: runs on n1");
        assert_eq!(says(&one("a", "Promoted", &["n1"])), "good: promoted on n1");
        assert_eq!(says(&one("a", "Stopped", &[])), "bad: does not run");
        assert_eq!(
            says(&with(one("a", "Stopped", &[]), "target_role", json!("stopped"))),
            "off: stopped, as it was told"
        );
        assert_eq!(says(&with(one("a", "Stopped", &[]), "pending", json!("Starting"))), "busy: starting");
        assert_eq!(says(&with(runs.clone(), "pending", json!("Monitoring"))), "good: runs on n1");
        assert_eq!(says(&with(runs.clone(), "failed", json!(true))), "bad: failed on n1");
        assert_eq!(says(&with(runs.clone(), "managed", json!(false))), "warn: left alone on n1");
        assert_eq!(
            says(&with(runs, "node", json!([{"name": "n1", "cached": false}]))),
            "bad: was on n1, which is lost"
        );
        assert_eq!(says(&one("a", "Started", &["n1", "n2"])), "bad: runs more than once: on n1 and n2");
    }

    #[test]
    fn what_is_made_of_several_is_told_as_one() {
        let group = |parts: Vec<Value>| json!({"id": "g", "resource": parts});
        let says = |kind: &str, piece: Value| {
            let (tone, words) = whole(kind, &piece);
            format!("{}: {words}", tone.as_str())
        };
        let (up, down) = (one("a", "Started", &["n1"]), one("b", "Stopped", &[]));
        assert_eq!(says("group", group(vec![up.clone(), one("b", "Started", &["n1"])])), "good: runs on n1");
        assert_eq!(says("group", group(vec![up.clone(), down.clone()])), "bad: b does not run");
        assert_eq!(says("clone", group(vec![up, down.clone()])), "good: runs on n1");
        assert_eq!(says("clone", group(vec![down])), "bad: does not run");
        let promotable = vec![one("a", "Unpromoted", &["n1"]), one("a", "Promoted", &["n2"])];
        assert_eq!(says("clone", group(promotable)), "good: promoted on n2, also on n1");
    }

    #[test]
    fn many_names_are_few_words() {
        assert_eq!(list(["a", "b", "c"]), "a, b and c");
        assert_eq!(list(["a", "b", "c", "d", "e", "f", "g"]), "a, b, c, d, e and 2 more");
    }
}
