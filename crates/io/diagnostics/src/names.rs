// SPDX-License-Identifier: GPL-2.0-or-later
//! Names that somebody may have meant who wrote one that there is not.
//!
//! Decides: which are near enough. Given: the name, and those there are. Leaves to others: saying so.

use strsim::osa_distance;
use std::fmt::Display;

/// So many are proposed.
const PROPOSED: usize = 3;

/// What there is not, with what may have been meant, and what there is.
pub fn unknown(kind: &str, name: &str, known: &[&str], all: impl Display) -> String {
    let meant = meant(name, known).map(|meant| format!(": {meant}")).unwrap_or_default();
    format!("there is no {kind} '{name}'{meant} (there are {all})")
}

/// The question whether one of the nearest names was meant, if there are such.
pub fn meant(name: &str, known: &[&str]) -> Option<String> {
    let near = near(name, known);
    (!near.is_empty()).then(|| format!("did you mean {}?", near.join(" or ")))
}

/// The nearest names, the nearest first.
fn near<'a>(name: &str, known: &[&'a str]) -> Vec<&'a str> {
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
    use super::{osa_distance, near};

    #[test]
    fn near_names_are_found() {
        assert_eq!((osa_distance("strat", "start"), osa_distance("db", "dbb"), osa_distance("", "ab")), (1, 1, 2));
        assert_eq!(near("dbb", &["db", "web", "disk"]), ["db"]);
        assert_eq!(near("Postgres", &["postgres-ha", "web"]), ["postgres-ha"]);
        assert!(near("x", &["database", "web"]).is_empty());
    }
}
