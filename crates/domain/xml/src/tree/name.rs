// SPDX-License-Identifier: GPL-2.0-or-later
//! Names of elements and attributes.

use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

/// The name of an element or attribute. Cheap to clone; compares by text.
#[derive(Clone)]
pub enum Name {
    /// A name known at compile time.
    Static(&'static str),
    /// A name created at run time, and shared by similar elements; see [`crate::Element`].
    Shared(Arc<str>),
}

impl Name {
    /// Copies `text` into a shared name.
    pub fn new(text: &str) -> Name {
        Name::Shared(Arc::from(text))
    }

    /// Returns the text, without copying that of a shared name.
    pub fn to_shared(&self) -> Arc<str> {
        match self {
            Name::Static(text) => Arc::from(*text),
            Name::Shared(text) => Arc::clone(text),
        }
    }

    pub fn as_str(&self) -> &str {
        match self {
            Name::Static(text) => text,
            Name::Shared(text) => text,
        }
    }
}

impl From<&'static str> for Name {
    fn from(text: &'static str) -> Name {
        Name::Static(text)
    }
}

impl From<String> for Name {
    fn from(text: String) -> Name {
        Name::Shared(text.into())
    }
}

impl From<&Name> for Name {
    fn from(name: &Name) -> Name {
        name.clone()
    }
}

impl Deref for Name {
    type Target = str;
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl Borrow<str> for Name {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

/// Equivalent to `==`. Name comparison is the hottest operation, and names are too short to justify calling
/// `memcmp`.
#[inline(always)]
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    fn at_both_ends<const N: usize>(one: &[u8], other: &[u8]) -> bool {
        one.first_chunk::<N>() == other.first_chunk() && one.last_chunk::<N>() == other.last_chunk()
    }
    let (one, other) = (one.as_bytes(), other.as_bytes());
    one.len() == other.len()
        && match one.len() {
            2..4 => at_both_ends::<2>(one, other),
            4..8 => at_both_ends::<4>(one, other),
            8..=16 => at_both_ends::<8>(one, other),
            17..=32 => at_both_ends::<16>(one, other),
            _ => one == other,
        }
}

impl PartialEq for Name {
    fn eq(&self, other: &Name) -> bool {
        let (a, b) = (self.as_str(), other.as_str());
        std::ptr::eq(a, b) || is_same(a, b)
    }
}

impl Eq for Name {}

impl PartialEq<str> for Name {
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}

impl PartialOrd for Name {
    fn partial_cmp(&self, other: &Name) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Name {
    fn cmp(&self, other: &Name) -> std::cmp::Ordering {
        self.as_str().cmp(other.as_str())
    }
}

impl std::hash::Hash for Name {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.as_str().hash(state);
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_of_a_name_counts() {
        for length in 0..20 {
            let name = "a".repeat(length);
            assert!(is_same(&name, &name.clone()) && !is_same(&name, &"a".repeat(length + 1)));
            for at in 0..length {
                let mut other = name.clone();
                other.replace_range(at..=at, "b");
                assert!(!is_same(&name, &other), "{other}");
            }
        }
    }
}
