// SPDX-License-Identifier: GPL-2.0-or-later
//! Names that somebody may have meant who wrote one that there is not.
//!
//! Decides: which are near enough. Given: the name, and those there are. Leaves to others: saying so.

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
        let distance = distance(&name, &lower);
        if distance <= most && distance * 2 < name.len() || is_part {
            found.push((distance, other));
        }
    }
    found.sort_unstable();
    found.dedup();
    found.into_iter().take(PROPOSED).map(|(_, name)| name).collect()
}

/// How many letters have to be added, left out, replaced, or exchanged with the next.
fn distance(a: &str, b: &str) -> usize {
    let (a, b): (Vec<char>, Vec<char>) = (a.chars().collect(), b.chars().collect());
    let at = |row: &[usize], place: usize| row.get(place).copied().unwrap_or(usize::MAX / 2);
    let mut before: Vec<usize> = Vec::new();
    let mut last: Vec<usize> = (0..=b.len()).collect();
    for (i, &x) in a.iter().enumerate() {
        let mut row = vec![i + 1];
        for (j, &y) in b.iter().enumerate() {
            let replaced = at(&last, j) + usize::from(x != y);
            let mut least = replaced.min(at(&last, j + 1) + 1).min(at(&row, j) + 1);
            let exchanged = i > 0 && j > 0 && a.get(i - 1) == Some(&y) && b.get(j - 1) == Some(&x);
            if exchanged {
                least = least.min(at(&before, j - 1) + 1);
            }
            row.push(least);
        }
        before = std::mem::replace(&mut last, row);
    }
    at(&last, b.len())
}

#[cfg(test)]
mod tests {
    use super::{distance, near};

    #[test]
    fn near_names_are_found() {
        assert_eq!((distance("strat", "start"), distance("db", "dbb"), distance("", "ab")), (1, 1, 2));
        assert_eq!(near("dbb", &["db", "web", "disk"]), ["db"]);
        assert_eq!(near("Postgres", &["postgres-ha", "web"]), ["postgres-ha"]);
        assert!(near("x", &["database", "web"]).is_empty());
    }
}
