// SPDX-License-Identifier: GPL-2.0-or-later
//! Differences between snapshots, and a bounded log of them so that a reconnecting client can catch up.

use crate::annotated::StatusItems;
use std::collections::VecDeque;
use std::fmt::Write as _;
use std::sync::Arc;

/// Maximum number of changes in the log.
const KEPT_MAX: usize = 256;
/// Maximum total size of the log.
const BYTES_MAX: usize = 4 << 20;

/// Returns the JSON members `set` (new and changed elements, by section and name) and `gone` (removed names), or `None`
/// if nothing changed.
pub fn difference(old: &StatusItems, new: &StatusItems) -> Option<String> {
    let set = new.iter().filter(|(key, piece)| old.get(*key) != Some(piece));
    let set = sections(set.map(|((section, name), piece)| {
        (section.as_str(), format!("{}:{piece}", serde_json::Value::from(name.as_str())))
    }));
    let gone = old.keys().filter(|key| !new.contains_key(*key));
    let gone = sections(
        gone.map(|(section, name)| (section.as_str(), serde_json::Value::from(name.as_str()).to_string())),
    );
    if set.is_empty() && gone.is_empty() {
        return None;
    }
    let object = |list: Vec<(&str, String)>, (open, close): (char, char)| {
        let mut text = String::new();
        for (section, members) in list {
            let comma = if text.is_empty() { "" } else { "," };
            let _ = write!(text, "{comma}{}:{open}{members}{close}", serde_json::Value::from(section));
        }
        text
    };
    Some(format!("\"set\":{{{}}},\"gone\":{{{}}}", object(set, ('{', '}')), object(gone, ('[', ']'))))
}

/// Members that follow each other, joined by section.
fn sections<'a>(members: impl Iterator<Item = (&'a str, String)>) -> Vec<(&'a str, String)> {
    let mut all: Vec<(&str, String)> = Vec::new();
    for (section, member) in members {
        match all.last_mut() {
            Some((same, text)) if *same == section => {
                text.push(',');
                text.push_str(&member);
            }
            _ => all.push((section, member)),
        }
    }
    all
}

/// The last changes.
#[derive(Debug, Default)]
pub struct ChangeLog {
    /// Changes by snapshot number.
    kept: VecDeque<(u64, Arc<str>)>,
    bytes: usize,
    /// The number of the last evicted change.
    since: u64,
}

impl ChangeLog {
    /// Appends a change, evicting the oldest beyond the limits.
    pub fn add(&mut self, number: u64, change: String) {
        self.bytes += change.len();
        self.kept.push_back((number, change.into()));
        while self.kept.len() > KEPT_MAX || self.bytes > BYTES_MAX {
            let Some((number, change)) = self.kept.pop_front() else { return };
            self.bytes -= change.len();
            self.since = number;
        }
    }

    /// Returns the changes after snapshot `number`, or `None` if it is outside the log.
    pub fn after(&self, number: u64) -> Option<Vec<(u64, Arc<str>)>> {
        let last = self.kept.back().map_or(self.since, |(last, _)| *last);
        let known = (self.since..=last).contains(&number);
        known.then(|| self.kept.iter().filter(|(at, _)| *at > number).cloned().collect())
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    fn items(all: &[(&str, &str, &str)]) -> StatusItems {
        let piece = |(section, name, text): &(&str, &str, &str)| {
            ((section.to_string(), name.to_string()), Arc::from(*text))
        };
        all.iter().map(piece).collect()
    }

    #[test]
    fn only_what_has_changed_is_told() {
        let old = items(&[("node", "a", "1"), ("node", "b", "1"), ("resource", "\"", "1")]);
        let new = items(&[("node", "a", "1"), ("node", "b", "2"), ("node", "c", "3"), ("x", "y", "0")]);
        assert_eq!(difference(&old, &old), None);
        let told = format!("{{{}}}", difference(&old, &new).unwrap());
        let told: serde_json::Value = serde_json::from_str(&told).unwrap();
        let expected = serde_json::json!({
            "set": {"node": {"b": 2, "c": 3}, "x": {"y": 0}}, "gone": {"resource": ["\""]},
        });
        assert_eq!(told, expected);
    }

    #[test]
    fn who_was_away_too_long_is_told_everything() {
        let mut change_log = ChangeLog::default();
        assert_eq!(change_log.after(0).unwrap().len(), 0);
        assert!(change_log.after(5).is_none(), "of another life of the program");
        for number in 1..=300 {
            change_log.add(number, "x".into());
        }
        assert_eq!(change_log.after(298).unwrap().iter().map(|(at, _)| *at).collect::<Vec<_>>(), [299, 300]);
        assert!(change_log.after(10).is_none());
        change_log.add(301, "x".repeat(BYTES_MAX + 1));
        assert!(change_log.after(300).is_none(), "too large to be kept");
        assert_eq!(change_log.after(301).unwrap().len(), 0);
    }
}
