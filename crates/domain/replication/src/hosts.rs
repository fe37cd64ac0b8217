// SPDX-License-Identifier: GPL-2.0-or-later
//! The parameter `members`.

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
    pub const EXPECTED: &str = "3 to 7 different nodes, each as NODE or NODE=HOST, separated by spaces";

    pub fn parse(text: &str) -> Option<Hosts> {
        let mut hosts = BTreeMap::new();
        for entry in text.split([' ', '\t', '\n', ',']).filter(|entry| !entry.is_empty()) {
            let (node, host) = entry.split_once('=').unwrap_or((entry, entry));
            if !is_name(node) || !is_name(host) || hosts.insert(node.into(), host.to_owned()).is_some() {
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

/// libpq reads a comma as a list of hosts, and a leading `/` or `@` as a local socket.
fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:%".contains(&byte);
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_three_to_seven_different_nodes() {
        let hosts = Hosts::parse(" a, b=fd00::2\tc.example ").unwrap();
        assert_eq!(
            ["A", "b", "other"].map(|node| hosts.of(&node.into()).to_owned()),
            ["a", "fd00::2", "other"]
        );
        for invalid in ["", "a b", "a b A", "a b c=", "a b c=/tmp", "a b c'", "1 2 3 4 5 6 7 8"] {
            assert_eq!(Hosts::parse(invalid), None, "{invalid}");
        }
    }
}
