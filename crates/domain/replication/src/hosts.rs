// SPDX-License-Identifier: GPL-2.0-or-later
//! The parameters `members` and `replicas`.

use crate::Names;
use crate::members::{MEMBERS_MAX, MEMBERS_MIN};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The limit of a DNS name (RFC 1035).
const NAME_BYTES_MAX: usize = 255;

/// The wanted members, each with the name or address at which its server is reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hosts(BTreeMap<NodeName, String>);

impl Hosts {
    /// Describes what [`Hosts::parse`] accepts.
    pub const EXPECTED: &str = "2 to 7 different nodes, each as NODE or NODE=HOST, separated by spaces";

    pub fn parse(text: &str) -> Option<Hosts> {
        let mut hosts = BTreeMap::new();
        for entry in entries(text) {
            let (node, host) = node_and_host(entry)?;
            if hosts.insert(node, host).is_some() {
                return None;
            }
        }
        (MEMBERS_MIN..=MEMBERS_MAX).contains(&hosts.len()).then_some(Hosts(hosts))
    }

    pub fn names(&self) -> Names {
        self.0.keys().cloned().collect()
    }

    pub fn of<'a>(&'a self, node: &'a NodeName) -> &'a str {
        self.0.get(node).map_or(node, String::as_str)
    }
}

/// The nodes that follow without being members, each with its host and the delay of its replay in milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replicas(BTreeMap<NodeName, (String, u32)>);

impl Replicas {
    /// Describes what [`Replicas::parse`] accepts.
    pub const EXPECTED: &str = "up to 32 different nodes that are not in members, each as NODE or NODE=HOST, and with a delay as in NODE+1h";
    const COUNT_MAX: usize = 32;

    pub fn parse(text: &str, members: &Names) -> Option<Replicas> {
        let mut replicas = BTreeMap::new();
        for entry in entries(text) {
            let (entry, delay) = entry.split_once('+').unwrap_or((entry, "0"));
            let delay_ms = delay_ms(delay)?;
            let (node, host) = node_and_host(entry).filter(|(node, _)| !members.contains(node))?;
            if replicas.insert(node, (host, delay_ms)).is_some() {
                return None;
            }
        }
        (replicas.len() <= Replicas::COUNT_MAX).then_some(Replicas(replicas))
    }

    pub fn names(&self) -> Names {
        self.0.keys().cloned().collect()
    }

    pub fn host(&self, node: &NodeName) -> Option<&str> {
        self.0.get(node).map(|(host, _)| host.as_str())
    }

    pub fn delay_ms(&self, node: &NodeName) -> Option<u32> {
        self.0.get(node).map(|(_, delay_ms)| *delay_ms)
    }
}

/// Also takes PostgreSQL's unit `d`. The cluster's own times count the days of ISO 8601 from 1, so `P1D` would be no delay at all.
fn delay_ms(text: &str) -> Option<u32> {
    let ms = match text.strip_suffix('d') {
        Some(days) => days.parse::<u64>().ok()?.checked_mul(86_400_000)?,
        None if text.starts_with('P') && !text.starts_with("PT") => return None,
        None => model::lenient::exact_interval(text)?.as_ms(),
    };
    // The limit of `recovery_min_apply_delay`.
    Some(i32::try_from(ms).ok()?.unsigned_abs())
}

fn entries(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', '\t', '\r', '\n', ',']).filter(|entry| !entry.is_empty())
}

fn node_and_host(entry: &str) -> Option<(NodeName, String)> {
    let (node, host) = entry.split_once('=').unwrap_or((entry, entry));
    (is_name(node) && is_name(host)).then(|| (node.into(), host.to_owned()))
}

/// libpq reads a comma as a list of hosts, and a leading `/` or `@` as a local socket.
fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:%".contains(&byte);
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_are_other_nodes_with_optional_delays() {
        let members = Names::from(["a".into()]);
        let replicas = Replicas::parse("d e=10.0.0.5+1h f+1d", &members).unwrap();
        assert_eq!(
            ["d", "e", "f", "g"].map(|node| replicas.delay_ms(&node.into())),
            [Some(0), Some(3_600_000), Some(86_400_000), None]
        );
        assert_eq!(replicas.host(&"e".into()), Some("10.0.0.5"));
        for invalid in ["A", "d d", "d+soon", "d+", "d+1000h", "d+P1D", "d=/tmp"] {
            assert_eq!(Replicas::parse(invalid, &members), None, "{invalid}");
        }
    }

    #[test]
    fn members_are_three_to_seven_different_nodes() {
        let hosts = Hosts::parse(" a, b=fd00::2\tc.example ").unwrap();
        assert_eq!(
            ["A", "b", "other"].map(|node| hosts.of(&node.into()).to_owned()),
            ["a", "fd00::2", "other"]
        );
        for invalid in ["", "a", "a b A", "a b c=", "a b c=/tmp", "a b c'", "1 2 3 4 5 6 7 8"] {
            assert_eq!(Hosts::parse(invalid), None, "{invalid}");
        }
    }
}
