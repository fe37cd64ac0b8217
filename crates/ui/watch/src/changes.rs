// SPDX-License-Identifier: GPL-2.0-or-later
//! Differences between snapshots, and a bounded log of them so that a reconnecting client can catch up.

use crate::annotated::{Key, StatusItems};
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Maximum number of changes in the log.
const KEPT_MAX: usize = 256;
/// Maximum total size of the log.
const BYTES_MAX: usize = 4 << 20;

/// A snapshot as clients receive it.
#[derive(Serialize, JsonSchema)]
pub struct Update<'a, T> {
    pub revision: &'a str,
    /// Seconds since the epoch.
    pub taken: i64,
    pub configuration: String,
    pub trouble: Option<&'a str>,
    #[serde(flatten)]
    pub content: T,
}

/// Elements by section and name.
type Sections<'a> = BTreeMap<&'a str, BTreeMap<&'a str, &'a RawValue>>;

#[derive(Serialize, JsonSchema)]
pub struct State<'a> {
    state: Sections<'a>,
}

impl<'a> State<'a> {
    pub(crate) fn of(items: impl IntoIterator<Item = (&'a Key, &'a Arc<str>)>) -> State<'a> {
        let mut state = Sections::new();
        for ((section, name), json) in items {
            state
                .entry(section)
                .or_default()
                .insert(name, serde_json::from_str(json).unwrap_or(RawValue::NULL));
        }
        State { state }
    }
}

/// The new and changed elements, and the names of the removed ones.
#[derive(Serialize)]
pub struct Difference<'a> {
    set: Sections<'a>,
    gone: BTreeMap<&'a str, Vec<&'a str>>,
}

impl<'a> Difference<'a> {
    pub fn between(old: &'a StatusItems, new: &'a StatusItems) -> Difference<'a> {
        let mut gone: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (section, name) in old.keys().filter(|key| !new.contains_key(*key)) {
            gone.entry(section).or_default().push(name);
        }
        Difference {
            set: State::of(new.iter().filter(|(key, json)| old.get(*key) != Some(json))).state,
            gone,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.set.is_empty() && self.gone.is_empty()
    }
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
        assert!(Difference::between(&old, &old).is_empty());
        let told = serde_json::to_value(Difference::between(&old, &new)).unwrap();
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
