// SPDX-License-Identifier: GPL-2.0-or-later
//! Node names, which Pacemaker compares without case.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A node's name. It keeps its spelling, but is compared, ordered and hashed without ASCII case.
#[derive(Clone, Default)]
pub struct NodeName(Arc<str>);

impl NodeName {
    /// Compares two names that are still text, as in a CIB or on a command line.
    pub fn same(one: &str, other: &str) -> bool {
        one.eq_ignore_ascii_case(other)
    }

    /// Joins names with commas.
    pub fn list<'n>(names: impl IntoIterator<Item = &'n NodeName>) -> String {
        Vec::from_iter(names.into_iter().map(NodeName::as_str)).join(", ")
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    fn folded(&self) -> impl Iterator<Item = u8> {
        self.0.bytes().map(|byte| byte.to_ascii_lowercase())
    }
}

impl<T: AsRef<str> + ?Sized> PartialEq<T> for NodeName {
    fn eq(&self, other: &T) -> bool {
        NodeName::same(self, other.as_ref())
    }
}

impl Eq for NodeName {}

impl Ord for NodeName {
    fn cmp(&self, other: &NodeName) -> Ordering {
        self.folded().cmp(other.folded())
    }
}

impl PartialOrd for NodeName {
    fn partial_cmp(&self, other: &NodeName) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for NodeName {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.folded().chain([0xff]).for_each(|byte| state.write_u8(byte));
    }
}

impl<T: AsRef<str> + ?Sized> From<&T> for NodeName {
    fn from(name: &T) -> NodeName {
        NodeName(name.as_ref().into())
    }
}

impl From<String> for NodeName {
    fn from(name: String) -> NodeName {
        NodeName(name.into())
    }
}

impl From<NodeName> for Arc<str> {
    fn from(name: NodeName) -> Arc<str> {
        name.0
    }
}

impl AsRef<str> for NodeName {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

impl std::ops::Deref for NodeName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl serde::Serialize for NodeName {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for NodeName {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<NodeName, D::Error> {
        String::deserialize(deserializer).map(NodeName::from)
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::NodeName;
    use std::collections::{BTreeSet, HashSet};

    #[test]
    fn sets_ignore_case_and_keep_the_spelling() {
        let names = ["B", "a", "b"].map(NodeName::from);
        assert_eq!(HashSet::from(names.clone()).len(), 2);
        assert_eq!(Vec::from_iter(BTreeSet::from(names.clone())), ["A", "B"]);
        assert_eq!(names[0].to_string(), "B");
    }
}
