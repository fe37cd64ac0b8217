// SPDX-License-Identifier: GPL-2.0-or-later
//! One-line summaries and severities of nodes and resources, shared by `web` and `top`.

use serde_json::Value;
use std::collections::BTreeSet;

/// Severity, most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    /// Failed or unavailable.
    Bad,
    /// In transition.
    Busy,
    /// Working, but in an unusual state.
    Warn,
    /// Healthy.
    Good,
    /// Disabled or offline.
    Off,
}

impl Tone {
    /// Returns the name used in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Tone::Bad => "bad",
            Tone::Busy => "busy",
            Tone::Warn => "warn",
            Tone::Good => "good",
            Tone::Off => "off",
        }
    }

    /// Parses an API name; unknown names are `Off`.
    pub fn named(word: &str) -> Tone {
        let all = [Tone::Bad, Tone::Busy, Tone::Warn, Tone::Good];
        all.into_iter().find(|tone| tone.as_str() == word).unwrap_or(Tone::Off)
    }
}

/// A severity and its text.
pub type Summary = (Tone, String);

/// Joins names as "a, b and c", abbreviating after five.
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

/// Returns the primitives of a resource, in order.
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

const DISABLED: &str = "stopped (disabled)";

/// Summarizes a primitive.
pub fn primitive(piece: &Value) -> Summary {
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
        "Stopped" => (Tone::Bad, "not running".to_owned()),
        _ if on.len() > 1 => (Tone::Bad, format!("multiply active{place}")),
        _ if piece["managed"] == false => (Tone::Warn, format!("unmanaged{place}")),
        "Promoted" => (Tone::Good, format!("promoted{place}")),
        role if role.ends_with("ing") => (Tone::Busy, format!("{}{place}", role.to_lowercase())),
        _ => (Tone::Good, format!("running{place}")),
    }
}

/// Summarizes a group, clone or bundle. A stopped clone instance is not a fault in itself.
pub fn collective(kind: &str, piece: &Value) -> Summary {
    let all = primitives(piece);
    let active: Vec<&Value> =
        all.iter().copied().filter(|one| one["role"] != "Stopped" || one["failed"] == true).collect();
    if active.is_empty() {
        let doing = all.iter().map(|one| primitive(one)).find(|(tone, _)| *tone == Tone::Busy);
        let disabled = is_disabled(piece) || all.iter().any(|one| is_disabled(one));
        return match doing {
            Some(doing) => doing,
            None if disabled => (Tone::Off, DISABLED.to_owned()),
            None => (Tone::Bad, "not running".to_owned()),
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
            let word = if tone == Tone::Warn { "unmanaged" } else { "running" };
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

/// Summarizes a node.
pub fn node(piece: &Value) -> Summary {
    let is = |name: &str| piece[name] == true;
    let (tone, word) = match () {
        () if is("unclean") && !is("online") => (Tone::Bad, "lost"),
        () if is("unclean") => (Tone::Bad, "unclean"),
        () if !is("online") => (Tone::Off, "offline"),
        () if is("pending") => (Tone::Busy, "joining"),
        () if is("shutdown") => (Tone::Busy, "shutting down"),
        () if is("maintenance") => (Tone::Warn, "maintenance"),
        () if is("standby") || is("standby_onfail") => (Tone::Warn, "standby"),
        () => match piece["health"].as_str() {
            Some("red") => (Tone::Warn, "health red"),
            Some("yellow") => (Tone::Warn, "health yellow"),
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
        assert_eq!(says(&runs), "good: running on n1");
        assert_eq!(says(&one("a", "Promoted", &["n1"])), "good: promoted on n1");
        assert_eq!(says(&one("a", "Stopped", &[])), "bad: not running");
        assert_eq!(
            says(&with(one("a", "Stopped", &[]), "target_role", json!("stopped"))),
            "off: stopped (disabled)"
        );
        assert_eq!(says(&with(one("a", "Stopped", &[]), "pending", json!("Starting"))), "busy: starting");
        assert_eq!(says(&with(runs.clone(), "pending", json!("Monitoring"))), "good: running on n1");
        assert_eq!(says(&with(runs.clone(), "failed", json!(true))), "bad: failed on n1");
        assert_eq!(says(&with(runs.clone(), "managed", json!(false))), "warn: unmanaged on n1");
        assert_eq!(
            says(&with(runs, "node", json!([{"name": "n1", "cached": false}]))),
            "bad: was on n1, which is lost"
        );
        assert_eq!(says(&one("a", "Started", &["n1", "n2"])), "bad: multiply active on n1 and n2");
    }

    #[test]
    fn what_is_made_of_several_is_told_as_one() {
        let group = |parts: Vec<Value>| json!({"id": "g", "resource": parts});
        let says = |kind: &str, piece: Value| {
            let (tone, words) = collective(kind, &piece);
            format!("{}: {words}", tone.as_str())
        };
        let (up, down) = (one("a", "Started", &["n1"]), one("b", "Stopped", &[]));
        assert_eq!(
            says("group", group(vec![up.clone(), one("b", "Started", &["n1"])])),
            "good: running on n1"
        );
        assert_eq!(says("group", group(vec![up.clone(), down.clone()])), "bad: b not running");
        assert_eq!(says("clone", group(vec![up, down.clone()])), "good: running on n1");
        assert_eq!(says("clone", group(vec![down])), "bad: not running");
        let promotable = vec![one("a", "Unpromoted", &["n1"]), one("a", "Promoted", &["n2"])];
        assert_eq!(says("clone", group(promotable)), "good: promoted on n2, also on n1");
    }

    #[test]
    fn many_names_are_few_words() {
        assert_eq!(list(["a", "b", "c"]), "a, b and c");
        assert_eq!(list(["a", "b", "c", "d", "e", "f", "g"]), "a, b, c, d, e and 2 more");
    }
}
