// SPDX-License-Identifier: GPL-2.0-or-later
//! The attribute table: each node's values, the dampening, and the state of writes.

use messages::attrd::{INSTANCE_ATTRIBUTES, UTILIZATION, Update, UpdateKind};
use model::{Instant, Interval, NodeName, Score};
use std::collections::BTreeMap;
use std::time::Duration;

/// All attributes, by name.
pub(super) type Attributes = BTreeMap<String, Attribute>;

pub(super) fn value_of<'a>(attributes: &'a Attributes, name: &str, node: &str) -> Option<&'a str> {
    attributes.get(name)?.value(node)
}

/// The delay before a failed write of an attribute without dampening is retried.
const RETRY: Duration = Duration::from_secs(2);

/// One node's value.
#[derive(Clone, Debug)]
pub(super) struct Value {
    /// The node's name as first received.
    pub node: String,
    /// The value; `None` is unset.
    pub current: Option<String>,
    /// The value that is being written, for the log.
    pub requested: Option<String>,
    /// The node is a remote node.
    pub is_remote: bool,
    /// Whether the value was received from a peer. Otherwise peers may lack it.
    pub is_from_peer: bool,
    /// Restored from the journal and not confirmed since, so a peer's value takes priority.
    pub is_provisional: bool,
}

impl Value {
    /// A node's value before its first update.
    pub fn unset(node: &str) -> Value {
        Value {
            node: node.to_owned(),
            current: None,
            requested: None,
            is_remote: false,
            is_from_peer: false,
            is_provisional: false,
        }
    }
}

/// One attribute, on all nodes.
#[derive(Clone, Debug)]
pub(super) struct Attribute {
    pub name: String,
    pub set_type: String,
    pub set: Option<String>,
    pub user: Option<String>,
    pub is_private: bool,
    /// The dampening: the wait for further changes before a write.
    pub delay: Interval,
    /// Boxed, because a map reserves room for eleven values, and most attributes have few.
    pub values: BTreeMap<NodeName, Box<Value>>,
    /// The time of the last update of a value.
    pub updated_at: Instant,
    /// Some value has changed since the last write.
    pub is_changed: bool,
    /// Whether a value could not be written because its node's ID is unknown.
    pub is_node_unknown: bool,
    /// To be written by the next writer without delay, even if unchanged.
    pub force_write: bool,
    /// The end of the write delay.
    pub write_at: Option<Instant>,
    /// The CIB call that writes it.
    pub write_call: Option<i32>,
}

impl Attribute {
    /// Creates an attribute from its first update. Fails with a log message if the set type is invalid.
    pub fn new(update: &Update, name: &str) -> Result<Attribute, String> {
        let set_type = update.set_type.as_deref().unwrap_or(INSTANCE_ATTRIBUTES);
        if !update.is_private && ![INSTANCE_ATTRIBUTES, UTILIZATION].contains(&set_type) {
            return Err(format!("Ignoring attribute {name} with invalid set type {set_type}"));
        }
        Ok(Attribute {
            name: name.to_owned(),
            set_type: set_type.to_owned(),
            set: update.set.clone().filter(|set| !set.is_empty()),
            user: update.user.clone(),
            is_private: update.is_private,
            delay: update.dampening.as_deref().and_then(|text| text.parse().ok()).unwrap_or_default(),
            values: BTreeMap::new(),
            updated_at: Instant::default(),
            is_changed: false,
            is_node_unknown: false,
            force_write: false,
            write_at: None,
            write_call: None,
        })
    }

    /// A node's value.
    pub fn value(&self, node: &str) -> Option<&str> {
        self.values.get(&node.into())?.current.as_deref()
    }

    /// Builds the update that sends a value to peers.
    pub fn update(&self, value: &Value, host_id: Option<&String>) -> Update {
        Update {
            kind: UpdateKind::Value,
            name: Some(self.name.clone()),
            pattern: None,
            value: value.current.clone(),
            dampening: Some(peer_delay(self.delay)),
            host: Some(value.node.clone()),
            host_id: host_id.cloned(),
            set: self.set.clone(),
            set_type: Some(self.set_type.clone()),
            user: self.user.clone(),
            is_remote: value.is_remote,
            is_private: self.is_private,
            force_write: false,
            sync_point: None,
        }
    }

    /// Restarts the write timer with the dampening, or with the retry delay if there is none.
    pub fn delay_write(&mut self, now: Instant) {
        let delay = if self.delay.is_zero() { RETRY } else { self.delay.into() };
        self.write_at = Some(now + delay);
    }

    /// Returns the set's name for the log.
    pub fn set_name(&self) -> &str {
        self.set.as_deref().unwrap_or("unspecified")
    }
}

/// Formats a delay for peers: in whole seconds if possible, which all releases parse.
fn peer_delay(delay: Interval) -> String {
    match delay.as_ms() % 1000 {
        0 => delay.as_secs().to_string(),
        _ => delay.to_string(),
    }
}

/// Whether a value is an increment: `value++` or `value+=N`. Only the position of the operator is checked.
pub(super) fn is_increment(value: &str) -> bool {
    matches!(value.as_bytes(), [_, _, _, _, _, b'+', b'+' | b'=', ..])
}

/// Applies an increment. A non-numeric old value or increment counts as 0.
pub(super) fn incremented(value: &str, old: Option<&str>) -> i32 {
    let Ok(old) = old.map_or(Ok(Score::ZERO), str::parse::<Score>) else {
        return 0;
    };
    let by = match value.as_bytes() {
        [_, _, _, _, _, b'+', b'+', ..] => 1,
        _ => value.get(7..).and_then(|text| text.parse::<Score>().ok()).map_or(0, Score::value),
    };
    Score::new(i64::from(old.value()) + i64::from(by)).value()
}

/// Formats a duration for the log: `1m30s`, `2.500s`, `250ms`.
pub(super) fn readable(delay: Interval) -> String {
    if delay.is_zero() { "no".to_owned() } else { delay.readable() }
}

/// Returns an attribute's value for the log, which all of `haclient` can read.
pub(super) fn logged_value<'a>(name: &str, value: Option<&'a str>) -> &'a str {
    value.map_or("(unset)", |value| if model::is_secret(name) { model::secret::MASK } else { value })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn increments_are_told_by_the_place_of_the_sign() {
        assert!(is_increment("value++") && is_increment("value+=3") && is_increment("value+=-3"));
        assert!(
            !is_increment("1++") && !is_increment("value+") && !is_increment("") && !is_increment("value-=1")
        );
        for (value, old, new) in [
            ("value++", None, 1),
            ("value++", Some("4"), 5),
            ("value++", Some("abc"), 0),
            ("value+=10", Some("4"), 14),
            ("value+=-10", Some("4"), -6),
            ("value+=x", Some("4"), 4),
            ("value+=INFINITY", Some("4"), 1_000_000),
            ("value++", Some("INFINITY"), 1_000_000),
        ] {
            assert_eq!(incremented(value, old), new, "{value} of {old:?}");
        }
    }

    #[test]
    fn spans_are_readable() {
        for (ms, text) in [(0, "no"), (5000, "5s"), (250, "250ms"), (2500, "2.500s"), (90_000, "1m30s")] {
            assert_eq!(readable(Interval::from_ms(ms)), text);
        }
    }
}
