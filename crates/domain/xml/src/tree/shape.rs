// SPDX-License-Identifier: GPL-2.0-or-later
//! Shapes: interned sequences of element and attribute names.
//!
//! Nearly all of a large cluster's 64,000 operation results have the same attributes in the same order. They
//! share one shape, even across documents, so an element costs little more than its values.

use super::key;
use super::name::{Name, is_same};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The name of an element and those of its attributes, in order.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    name: Name,
    attributes: Vec<Name>,
    /// For each hash bucket, the index of its first attribute plus one; 0 if empty.
    places: [u8; PLACES],
    name_key: u32,
}

const PLACES: usize = 64;

/// Hashes an attribute name by its length and three bytes. The compiler can constant-fold this for literal
/// names.
#[inline]
pub(super) fn place(name: &str) -> usize {
    let bytes = name.as_bytes();
    let byte = |at: usize| bytes.get(at).map_or(0, |byte| usize::from(*byte));
    let last = bytes.len().wrapping_sub(1);
    (bytes.len() * 5 + byte(0) * 3 + byte(bytes.len() / 2) * 11 + byte(last) * 27) % PLACES
}

/// Records an attribute's index, unless its bucket is taken.
fn note(places: &mut [u8; PLACES], name: &str, at: usize) {
    if let Some(first @ 0) = places.get_mut(place(name)) {
        // Lookups scan forward from this index, so clamping is safe.
        *first = at.min(254) as u8 + 1;
    }
}

impl Shape {
    pub fn new(name: Name, attributes: Vec<Name>) -> Shape {
        let name_key = key::of_name(&name);
        let mut places = [0; PLACES];
        for (at, name) in attributes.iter().enumerate() {
            note(&mut places, name, at);
        }
        Shape { name, attributes, places, name_key }
    }

    pub fn name(&self) -> &Name {
        &self.name
    }

    pub fn name_key(&self) -> u32 {
        self.name_key
    }

    pub fn attributes(&self) -> &[Name] {
        &self.attributes
    }

    pub fn position(&self, name: &str) -> Option<usize> {
        self.position_by(place(name), name)
    }

    /// Returns an attribute's index, given its hash from [`place`].
    #[inline(always)]
    pub fn position_by(&self, place: usize, name: &str) -> Option<usize> {
        let from = usize::from(*self.places.get(place)?).checked_sub(1)?;
        if is_same(self.attributes.get(from)?, name) { Some(from) } else { self.position_after(from, name) }
    }

    /// Continues a lookup whose bucket begins with another name.
    #[cold]
    fn position_after(&self, first: usize, name: &str) -> Option<usize> {
        let later = self.attributes.get(first + 1..)?;
        later.iter().position(|own| is_same(own, name)).map(|at| first + 1 + at)
    }

    pub fn push(&mut self, name: Name) {
        note(&mut self.places, &name, self.attributes.len());
        self.attributes.push(name);
    }

    /// True if the attributes have the same names in the same order.
    pub fn has_same_attributes(self: &Arc<Shape>, other: &Arc<Shape>) -> bool {
        Arc::ptr_eq(self, other) || self.attributes == other.attributes
    }

    fn is(&self, name: &str, attributes: &[&str]) -> bool {
        self.name.as_str() == name
            && self.attributes.len() == attributes.len()
            && self.attributes.iter().zip(attributes).all(|(own, other)| is_same(own, other))
    }

    /// Returns the interned shape, or a private one if a limit is exceeded. Names must be valid and distinct.
    pub fn shared(name: &str, attributes: &[&str]) -> Arc<Shape> {
        let make =
            || Arc::new(Shape::new(Name::new(name), attributes.iter().map(|name| Name::new(name)).collect()));
        if attributes.len() > WIDEST
            || name.len() + attributes.iter().map(|a| a.len()).sum::<usize>() > LONGEST
        {
            return make();
        }
        // Poisoning is harmless: each update of the table is a single call.
        TABLE.lock().unwrap_or_else(PoisonError::into_inner).find(name, attributes, make)
    }
}

/// Shapes with more attributes, or more bytes of names, are not shared: no document of Pacemaker's has them.
const WIDEST: usize = 64;
const LONGEST: usize = 2_000;
/// The capacity of the intern table. Unused shapes are evicted when it is full.
const KNOWN: usize = 4_096;
/// The maximum number of shapes per hash, which bounds the cost of deliberate collisions.
const MAX_COLLISIONS: usize = 8;

/// The process-wide intern table. It holds weak references, so names from untrusted input are freed with
/// their document.
struct Table {
    known: BTreeMap<u64, Vec<Weak<Shape>>>,
    count: usize,
}

static TABLE: Mutex<Table> = Mutex::new(Table { known: BTreeMap::new(), count: 0 });

impl Table {
    fn find(&mut self, name: &str, attributes: &[&str], make: impl FnOnce() -> Arc<Shape>) -> Arc<Shape> {
        let sum = attributes.iter().fold(u64::from(key::fold(name)), |sum, attribute| {
            sum.rotate_left(7).wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ u64::from(key::fold(attribute))
        });
        let found = self.known.get(&sum).into_iter().flatten().filter_map(Weak::upgrade);
        if let Some(shape) = found.into_iter().find(|shape| shape.is(name, attributes)) {
            return shape;
        }
        let shape = make();
        if self.count >= KNOWN {
            self.sweep();
        }
        if self.count < KNOWN {
            let alike = self.known.entry(sum).or_default();
            // Reuse dead entries, or a shape recreated for each message would fill its bucket.
            if let Some(dead) = alike.iter_mut().find(|known| known.strong_count() == 0) {
                *dead = Arc::downgrade(&shape);
            } else if alike.len() < MAX_COLLISIONS {
                alike.push(Arc::downgrade(&shape));
                self.count += 1;
            }
        }
        shape
    }

    /// Evicts unused shapes. If the table stays over half full, also evicts half of the live ones, trading
    /// memory for fewer sweeps.
    fn sweep(&mut self) {
        self.known.retain(|_, alike| {
            alike.retain(|shape| shape.strong_count() > 0);
            !alike.is_empty()
        });
        self.count = self.known.values().map(Vec::len).sum();
        if self.count > KNOWN / 2 {
            let mut at = 0;
            self.known.retain(|_, _| {
                at += 1;
                at % 2 == 0
            });
            self.count = self.known.values().map(Vec::len).sum();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_shapes_are_one_and_die_with_their_users() {
        let a = Shape::shared("shape-test", &["id", "x"]);
        let b = Shape::shared("shape-test", &["id", "x"]);
        assert!(Arc::ptr_eq(&a, &b));
        assert!(!Arc::ptr_eq(&a, &Shape::shared("shape-test", &["x", "id"])));
        let weak = Arc::downgrade(&a);
        drop((a, b));
        assert!(weak.upgrade().is_none());
    }

    #[test]
    fn a_shape_is_shared_however_often_it_has_died() {
        let mut table = Table { known: BTreeMap::new(), count: 0 };
        let mut find = || table.find("a", &[], || Arc::new(Shape::new("a".into(), Vec::new())));
        for _ in 0..2 * MAX_COLLISIONS {
            assert!(Arc::ptr_eq(&find(), &find()));
        }
    }

    #[test]
    fn the_table_does_not_grow_with_what_strangers_say() {
        let mut table = Table { known: BTreeMap::new(), count: 0 };
        let make = |n: usize| move || Arc::new(Shape::new(Name::from(format!("n{n}")), Vec::new()));
        let kept: Vec<_> = (0..3 * KNOWN).map(|n| table.find(&format!("n{n}"), &[], make(n))).collect();
        assert!(table.count <= KNOWN && kept.len() == 3 * KNOWN);
        drop(kept);
        for n in 0..3 * KNOWN {
            table.find(&format!("m{n}"), &[], make(n));
        }
        assert!(table.known.values().map(Vec::len).sum::<usize>() <= KNOWN);
    }
}
