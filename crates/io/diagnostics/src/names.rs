// SPDX-License-Identifier: GPL-2.0-or-later
//! "Did you mean" suggestions for mistyped names.

use std::fmt::Display;
use strsim::osa_distance;

/// Maximum number of suggestions.
const PROPOSED: usize = 3;

/// Formats an error for an unknown name, with suggestions from `known` and the list `all`.
pub fn unknown(kind: &str, name: &str, known: &[&str], all: impl Display) -> String {
    let suggestion = suggestion(name, known).map(|suggestion| format!(": {suggestion}")).unwrap_or_default();
    format!("unknown {kind} '{name}'{suggestion} (available: {all})")
}

/// Returns "did you mean ...?", or `None` if no known name is close.
pub fn suggestion(name: &str, known: &[&str]) -> Option<String> {
    let near = near(name, known);
    (!near.is_empty()).then(|| format!("did you mean {}?", near.join(" or ")))
}

/// Returns the most similar names, best first.
pub fn near<'a>(name: &str, known: &[&'a str]) -> Vec<&'a str> {
    let name = name.to_lowercase();
    let most = 1 + name.chars().count() / 4;
    let mut found: Vec<(usize, &str)> = Vec::new();
    for other in known {
        let lower = other.to_lowercase();
        let is_part = name.len() > 2 && (lower.contains(&name) || name.contains(&lower) && lower.len() > 2);
        let distance = osa_distance(&name, &lower);
        if distance <= most && distance * 2 < name.len() || is_part {
            found.push((distance, other));
        }
    }
    found.sort_unstable();
    found.dedup();
    found.into_iter().take(PROPOSED).map(|(_, name)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::{near, osa_distance};

    #[test]
    fn near_names_are_found() {
        assert_eq!(
            (osa_distance("strat", "start"), osa_distance("db", "dbb"), osa_distance("", "ab")),
            (1, 1, 2)
        );
        assert_eq!(near("dbb", &["db", "web", "disk"]), ["db"]);
        assert_eq!(near("Postgres", &["postgres-ha", "web"]), ["postgres-ha"]);
        assert!(near("x", &["database", "web"]).is_empty());
    }
}
