// SPDX-License-Identifier: GPL-2.0-or-later
//! 64-bit keys for finding a child among thousands: a hash of its name in one half, and of its ID in the
//! other.
//!
//! A key match is always verified against the child, so collisions cost only time.

use super::element::{Element, Node};
use super::name::is_same;

/// The key of a child that may have changed since it was hashed.
pub(super) const UNKNOWN: u64 = 0;
/// The key of text and comments. Name hashes have the top bit set, so they cannot collide with it.
const NO_ELEMENT: u64 = 1;
const NO_ID: u32 = 0;

/// A filter on the `id` attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ids<'a> {
    /// Any ID, or none.
    Any,
    /// Exactly this ID.
    Is(&'a str),
    /// No `id` attribute.
    Missing,
}

/// A child lookup by name and ID, with its precomputed key.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    name: &'a str,
    ids: Ids<'a>,
    key: u64,
    mask: u64,
}

impl<'a> Wanted<'a> {
    pub fn new(name: &'a str, ids: Ids<'a>) -> Wanted<'a> {
        let id = match ids {
            Ids::Any | Ids::Missing => NO_ID,
            Ids::Is(id) => of_id(Some(id)),
        };
        let mask = if ids == Ids::Any { u64::from(u32::MAX) << 32 } else { u64::MAX };
        Wanted { name, ids, key: joined(of_name(name), id), mask }
    }

    pub fn may_be(&self, key: u64) -> bool {
        key & self.mask == self.key
    }

    pub fn may_be_in<'f, const WORDS: usize>(
        &self,
        filter: impl FnOnce() -> Option<&'f Filter<WORDS>>,
    ) -> bool {
        self.ids == Ids::Any || filter().is_none_or(|filter| filter.may_have(self.key))
    }

    pub fn is(&self, node: &Node) -> bool {
        node.element().is_some_and(|element| {
            is_same(element.name(), self.name)
                && match self.ids {
                    Ids::Any => true,
                    Ids::Is(id) => element.id() == Some(id),
                    Ids::Missing => element.id().is_none(),
                }
        })
    }
}

/// A Bloom filter of the IDs in a block. With eight bits for each, it lets a search skip 19 of 20 blocks.
pub(super) struct Filter<const WORDS: usize>([u64; WORDS]);

impl<const WORDS: usize> Filter<WORDS> {
    pub fn of(keys: impl Iterator<Item = u64>) -> Self {
        let mut words = [0; WORDS];
        keys.flat_map(Self::bits).for_each(|(word, bit)| words[word] |= bit);
        Filter(words)
    }

    fn may_have(&self, key: u64) -> bool {
        Self::bits(key).into_iter().all(|(word, bit)| self.0[word] & bit != 0)
    }

    fn bits(key: u64) -> [(usize, u64); 2] {
        // The lowest bit only says that there is an ID.
        [key >> 1, key >> 16].map(|hash| ((hash / 64) as usize % WORDS, 1 << (hash % 64)))
    }
}

pub(super) fn of(node: &Node) -> u64 {
    match node {
        Node::Element(element) => of_element(element),
        Node::Text(_) | Node::Comment(_) => NO_ELEMENT,
    }
}

fn of_element(element: &Element) -> u64 {
    joined(element.name_key(), of_id(element.id()))
}

fn joined(name: u32, id: u32) -> u64 {
    u64::from(name) << 32 | u64::from(id)
}

pub(super) fn of_name(name: &str) -> u32 {
    fold(name) | 1 << 31
}

fn of_id(id: Option<&str>) -> u32 {
    id.map_or(NO_ID, |id| fold(id) | 1)
}

/// Hashes eight bytes at a time. Unseeded, so behaviour is deterministic.
pub(super) fn fold(text: &str) -> u32 {
    const FACTOR: u64 = 0x9E37_79B9_7F4A_7C15;
    let mut sum = (text.len() as u64).wrapping_mul(FACTOR);
    let (words, rest) = text.as_bytes().as_chunks::<8>();
    let mut mix = |word: u64| {
        sum = (sum ^ word).wrapping_mul(FACTOR);
        sum ^= sum >> 29;
    };
    for word in words {
        mix(u64::from_le_bytes(*word));
    }
    mix(rest.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)));
    (sum >> 32) as u32
}
