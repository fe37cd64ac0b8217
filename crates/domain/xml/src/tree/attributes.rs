// SPDX-License-Identifier: GPL-2.0-or-later
//! Attribute storage: names are in the element's shape, and all values in one allocation.

use super::name::Name;
use super::shape::Shape;
use std::fmt;
use std::iter::FusedIterator;
use std::sync::Arc;

/// A borrowed attribute. Elements preserve attribute order, because digests depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attribute<'a> {
    name: &'a Name,
    value: &'a str,
}

impl<'a> Attribute<'a> {
    pub fn name(&self) -> &'a Name {
        self.name
    }

    /// Returns the unescaped value.
    pub fn value(&self) -> &'a str {
        self.value
    }
}

/// Packed attribute values: the concatenated values, their end offsets, and one byte for the offset width. An
/// offset has two, three or five 7-bit digits, so the whole buffer is valid UTF-8.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Values(String);

/// Below this total length, offsets take two bytes.
const SHORT: usize = 0x4000;
/// The initial capacity, enough for most elements that are built one attribute at a time.
const INITIAL_CAPACITY: usize = 96;

impl Values {
    /// Returns value `index` of `count`.
    #[inline]
    pub fn value(&self, count: usize, index: usize) -> &str {
        let found = match self.0.as_bytes().last() {
            Some(2) => self.find::<2>(count, index),
            _ => self.find_in_long(count, index),
        };
        found.unwrap_or_default()
    }

    #[cold]
    fn find_in_long(&self, count: usize, index: usize) -> Option<&str> {
        match self.0.as_bytes().last()? {
            3 => self.find::<3>(count, index),
            _ => self.find::<5>(count, index),
        }
    }

    #[inline]
    fn find<const WIDTH: usize>(&self, count: usize, index: usize) -> Option<&str> {
        let (_, rest) = self.0.as_bytes().split_last()?;
        let (ends, _) = rest.get(rest.len().checked_sub(WIDTH * count)?..)?.as_chunks::<WIDTH>();
        let end = number(ends.get(index)?);
        self.0.get(index.checked_sub(1).map_or(0, |previous| number(&ends[previous]))..end)
    }

    /// Sets value `index` of `count`, or appends if they are equal. Returns false if the buffer is too long
    /// and must be repacked.
    pub fn set(&mut self, count: usize, index: usize, value: &str) -> bool {
        if self.0.len() + value.len() >= SHORT {
            return false;
        }
        if self.0.pop().is_none() {
            self.0.reserve(INITIAL_CAPACITY);
        }
        let length = self.0.len() - 2 * count;
        if index == count {
            self.0.insert_str(length, value);
            self.push_end(length + value.len());
        } else {
            let digits = self.0.split_off(length);
            let end = |at: usize| number(digits.as_bytes().get(2 * at..2 * at + 2).unwrap_or_default());
            let old = index.checked_sub(1).map_or(0, end)..end(index);
            self.0.replace_range(old.clone(), value);
            for at in 0..count {
                self.push_end(if at < index { end(at) } else { end(at) + value.len() - old.len() });
            }
        }
        self.0.push('\u{2}');
        true
    }

    fn push_end(&mut self, end: usize) {
        self.0.push(char::from(end as u8 & 0x7f));
        self.0.push(char::from((end >> 7) as u8 & 0x7f));
    }
}

/// Decodes little-endian 7-bit digits.
#[inline]
fn number(digits: &[u8]) -> usize {
    digits.iter().rev().fold(0, |number, digit| number << 7 | usize::from(*digit))
}

/// A reusable builder for [`Values`].
#[derive(Default)]
pub(crate) struct Packer {
    text: String,
    ends: Vec<usize>,
    /// The encoded end offsets.
    digits: Vec<u8>,
}

impl Packer {
    /// Has room for this many short values.
    pub fn with_capacity(count: usize) -> Packer {
        Packer {
            text: String::with_capacity(24 * count),
            ends: Vec::with_capacity(count),
            digits: Vec::with_capacity(2 * count + 1),
        }
    }

    pub fn push(&mut self, value: &str) {
        self.text.push_str(value);
        self.ends.push(self.text.len());
    }

    /// Packs the pushed values, and resets the builder.
    pub fn finish(&mut self) -> Values {
        if self.ends.is_empty() {
            self.text.clear();
            return Values::default();
        }
        let width: u8 = match self.text.len() {
            0..SHORT => 2,
            SHORT..0x20_0000 => 3,
            _ => 5,
        };
        let digit = |end: usize, place: u8| (end >> (7 * place)) as u8 & 0x7f;
        self.digits.clear();
        if width == 2 {
            self.digits.resize(self.ends.len() * 2, 0);
            for (digits, end) in self.digits.as_chunks_mut().0.iter_mut().zip(&self.ends) {
                *digits = [digit(*end, 0), digit(*end, 1)];
            }
        } else {
            self.digits.extend(self.ends.iter().flat_map(|end| (0..width).map(|place| digit(*end, place))));
        }
        self.digits.push(width);
        self.ends.clear();
        // 7-bit bytes are valid UTF-8.
        self.text.push_str(std::str::from_utf8(&self.digits).unwrap_or_default());
        let values = Values(self.text.clone());
        self.text.clear();
        // Do not retain the capacity needed by one huge value.
        self.text.shrink_to(1 << 16);
        values
    }
}

/// The attributes of an element, in order.
#[derive(Clone, Copy)]
pub struct Attributes<'a> {
    shape: &'a Arc<Shape>,
    values: &'a Values,
}

impl<'a> Attributes<'a> {
    pub(super) fn new(shape: &'a Arc<Shape>, values: &'a Values) -> Attributes<'a> {
        Attributes { shape, values }
    }

    pub fn len(&self) -> usize {
        self.shape.attributes().len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the attribute at `index`.
    #[inline]
    pub fn get(&self, index: usize) -> Option<Attribute<'a>> {
        let name = self.shape.attributes().get(index)?;
        Some(Attribute { name, value: self.values.value(self.len(), index) })
    }

    /// Returns the attribute with this name.
    pub fn named(&self, name: &str) -> Option<Attribute<'a>> {
        self.get(self.shape.position(name)?)
    }

    /// Returns the index of the attribute with this name.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.shape.position(name)
    }

    /// Iterates in document order.
    pub fn iter(&self) -> AttributesIter<'a> {
        AttributesIter { of: *self, next: 0, end: self.len() }
    }
}

impl PartialEq for Attributes<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.shape.has_same_attributes(other.shape) && self.values == other.values
    }
}

impl Eq for Attributes<'_> {}

impl fmt::Debug for Attributes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter().map(|attribute| (attribute.name, attribute.value))).finish()
    }
}

impl<'a> IntoIterator for Attributes<'a> {
    type Item = Attribute<'a>;
    type IntoIter = AttributesIter<'a>;
    fn into_iter(self) -> AttributesIter<'a> {
        self.iter()
    }
}

/// Iterates over attributes, see [`Attributes::iter`].
#[derive(Clone)]
pub struct AttributesIter<'a> {
    of: Attributes<'a>,
    next: usize,
    end: usize,
}

impl<'a> Iterator for AttributesIter<'a> {
    type Item = Attribute<'a>;

    fn next(&mut self) -> Option<Attribute<'a>> {
        if self.next >= self.end {
            return None;
        }
        self.next += 1;
        self.of.get(self.next - 1)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.end - self.next, Some(self.end - self.next))
    }
}

impl DoubleEndedIterator for AttributesIter<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.next >= self.end {
            return None;
        }
        self.end -= 1;
        self.of.get(self.end)
    }
}

impl ExactSizeIterator for AttributesIter<'_> {}
impl FusedIterator for AttributesIter<'_> {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_all_lengths_come_back() {
        let long = ["x".repeat(20_000), "é".repeat(1_500_000)];
        for values in
            [vec!["", "a", "", "é"], vec!["b", &long[0], "", "c"], vec![&long[1], "d", &long[0]], vec![]]
        {
            let mut packer = Packer::default();
            values.iter().for_each(|value| packer.push(value));
            let packed = packer.finish();
            let back: Vec<&str> = (0..values.len()).map(|index| packed.value(values.len(), index)).collect();
            assert!(back == values);
        }
    }

    #[test]
    fn what_is_set_in_place_is_as_if_it_had_been_packed() {
        let (mut values, mut meant) = (Values::default(), Vec::new());
        let long = "é".repeat(300);
        for (index, value) in
            [(0, ""), (1, "a"), (2, "é"), (0, &long), (1, ""), (3, "b"), (0, "c"), (3, &long)]
        {
            assert!(values.set(meant.len(), index, value));
            meant.resize(meant.len().max(index + 1), "");
            meant[index] = value;
            let mut packer = Packer::default();
            meant.iter().for_each(|value| packer.push(value));
            assert!(values == packer.finish(), "{meant:?}");
        }
        let before = values.clone();
        assert!(!values.set(meant.len(), 1, &"x".repeat(SHORT)) && values == before);
    }
}
