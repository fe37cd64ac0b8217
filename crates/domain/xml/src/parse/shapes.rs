// SPDX-License-Identifier: GPL-2.0-or-later
//! A trie that maps name sequences to element shapes.
//!
//! A path consists of an element's name and then its attribute names. Similar elements follow the same path,
//! so the next name can be predicted. Existing paths have no duplicate attributes, so only new edges need
//! that check.
//!
//! A thread keeps its trie for the next document. A daemon's messages are small and alike, and building the trie and the shapes
//! would take most of the time to parse one.

use crate::Name;
use crate::tree::Shape;
use std::cell::Cell;
use std::sync::Arc;

/// The limits on trie nodes, in total and per parent. Beyond them, parsing is slower but the trie does not
/// grow.
const STEPS: usize = 1 << 16;
const MAX_SIBLINGS: u32 = 64;
/// The maximum number of element names.
const ELEMENTS: u32 = 512;
/// The maximum path length.
const LENGTH: u32 = 64;
/// The size of the hash cache for element names.
const HINTS: usize = 256;
/// The largest trie that is kept, in bytes.
const KEPT_BYTES_MAX: usize = 256 << 10;

thread_local! {
    static KEPT: Cell<Option<Shapes>> = const { Cell::new(None) };
}

#[derive(Default)]
struct Step {
    name: Box<str>,
    before: u32,
    length: u32,
    /// The first child, whose siblings are linked through the next field. 0 (the root) means none.
    first: u32,
    beside: u32,
    count: u32,
    /// The most recently visited child.
    last: u32,
    /// The attribute's source prefix: space, name, `=` and quote. Empty if it was last written differently.
    lead: Box<str>,
    /// The shape of an element that ends here.
    shape: Option<Arc<Shape>>,
}

/// A trie node; `None` if the path exceeds the trie's limits.
pub(crate) type Place = Option<u32>;

pub(crate) struct Shapes {
    steps: Vec<Step>,
    hints: Vec<u32>,
    /// An estimate of the memory in use; `usize::MAX` once a path has exceeded a limit.
    bytes: usize,
}

/// A duplicate attribute name.
pub(crate) struct DuplicateName;

impl Shapes {
    pub fn new() -> Shapes {
        Shapes { steps: vec![Step::default()], hints: vec![0; HINTS], bytes: 0 }
    }

    /// Returns the trie that this thread has kept, or a new one.
    pub fn reuse() -> Shapes {
        KEPT.try_with(Cell::take).ok().flatten().unwrap_or_else(Shapes::new)
    }

    /// Keeps the trie for [`Shapes::reuse`], unless it is large or full.
    pub fn keep(self) {
        if self.bytes <= KEPT_BYTES_MAX {
            // This fails only while the thread ends.
            let _ = KEPT.try_with(|kept| kept.set(Some(self)));
        }
    }

    /// Begins an element.
    pub fn element(&mut self, name: &str) -> Place {
        let bytes = name.as_bytes();
        let sum = [bytes.first(), bytes.last(), bytes.get(bytes.len() / 2)];
        let sum = sum.into_iter().flatten().fold(bytes.len(), |sum, byte| sum * 31 + usize::from(*byte));
        let hint = self.hints.get(sum % HINTS).copied().unwrap_or(0);
        if hint != 0 && self.steps.get(hint as usize).is_some_and(|step| *step.name == *name) {
            return Some(hint);
        }
        let found = self.find(0, name).or_else(|| self.make(0, name, ELEMENTS));
        if let (Some(found), Some(hint)) = (found, self.hints.get_mut(sum % HINTS)) {
            *hint = found;
        }
        found
    }

    /// Predicts the next attribute, and returns its trie node and source prefix.
    #[inline]
    pub fn likely(&self, place: Place) -> Option<(Place, &str)> {
        let last = self.steps.get(place? as usize)?.last;
        let lead = &*self.steps.get(last as usize)?.lead;
        (!lead.is_empty()).then_some((Some(last), lead))
    }

    /// Records an attribute's source prefix.
    pub fn begins(&mut self, place: Place, lead: &str) {
        if let Some(step) = place.and_then(|place| self.steps.get_mut(place as usize))
            && *step.lead != *lead
        {
            step.lead = lead.into();
        }
    }

    /// Advances by one attribute name.
    pub fn attribute(&mut self, place: Place, name: &str) -> Result<Place, DuplicateName> {
        let Some(from) = place else { return Ok(None) };
        let last = self.steps.get(from as usize).map_or(0, |step| step.last);
        if last != 0 && self.steps.get(last as usize).is_some_and(|step| *step.name == *name) {
            return Ok(Some(last));
        }
        let found = match self.find(from, name) {
            Some(found) => Some(found),
            None if self.is_on_path(from, name) => return Err(DuplicateName),
            None => self.make(from, name, MAX_SIBLINGS),
        };
        if let (Some(found), Some(step)) = (found, self.steps.get_mut(from as usize)) {
            step.last = found;
        }
        Ok(found)
    }

    fn find(&self, from: u32, name: &str) -> Option<u32> {
        let mut next = self.steps.get(from as usize)?.first;
        while next != 0 {
            let step = self.steps.get(next as usize)?;
            if *step.name == *name {
                return Some(next);
            }
            next = step.beside;
        }
        None
    }

    fn is_on_path(&self, mut place: u32, name: &str) -> bool {
        while let Some(step) = self.steps.get(place as usize)
            && step.length > 1
        {
            if *step.name == *name {
                return true;
            }
            place = step.before;
        }
        false
    }

    fn make(&mut self, from: u32, name: &str, besides: u32) -> Option<u32> {
        let made = u32::try_from(self.steps.len()).ok()?;
        let full = self.steps.len() >= STEPS;
        let before = self.steps.get_mut(from as usize)?;
        if full || before.count >= besides || before.length >= LENGTH {
            self.bytes = usize::MAX;
            return None;
        }
        self.bytes = self.bytes.saturating_add(size_of::<Step>() + 2 * name.len());
        let (beside, length) = (std::mem::replace(&mut before.first, made), before.length + 1);
        before.count += 1;
        self.steps.push(Step { name: name.into(), before: from, length, beside, ..Step::default() });
        Some(made)
    }

    /// Returns the shape cached at a trie node, if any.
    pub fn known(&self, place: Place) -> Option<Arc<Shape>> {
        self.steps.get(place? as usize)?.shape.clone()
    }

    /// Returns the shape with these names, caching it at the trie node.
    pub fn shape(&mut self, place: Place, name: &str, attributes: &[&str]) -> Arc<Shape> {
        let step = place.and_then(|place| self.steps.get_mut(place as usize));
        match step {
            Some(step) => {
                let names: usize = attributes.iter().map(|name| size_of::<Name>() + name.len()).sum();
                self.bytes = self.bytes.saturating_add(size_of::<Shape>() + names);
                Arc::clone(step.shape.get_or_insert_with(|| Shape::shared(name, attributes)))
            }
            None => Shape::shared(name, attributes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ParseErrorKind, parse};

    fn kept_steps() -> usize {
        let shapes = Shapes::reuse();
        let steps = shapes.steps.len();
        shapes.keep();
        steps
    }

    #[test]
    fn the_next_document_reuses_the_trie_but_is_checked_alike() {
        let first = parse("<a x='1' y='2'/>").unwrap();
        let steps = kept_steps();
        assert!(steps > 1);
        assert_eq!((parse("<a x='1' y='2'/>").unwrap(), kept_steps()), (first, steps));
        assert_eq!(parse("<a x='1'/>").unwrap().attributes().len(), 1);
        let error = parse("<a x='1' y='2' x='3'/>").unwrap_err();
        assert!(matches!(error.kind, ParseErrorKind::DuplicateAttribute { .. }));
    }

    #[test]
    fn a_large_or_full_trie_is_not_kept() {
        let long_names: String =
            (0..16).map(|number| format!("<b {}{number}='1'/>", "x".repeat(KEPT_BYTES_MAX / 16))).collect();
        let many_names: String = (0..=MAX_SIBLINGS).map(|number| format!("<b x{number}='1'/>")).collect();
        for children in [long_names, many_names] {
            parse(&format!("<a>{children}</a>")).unwrap();
            assert_eq!(kept_steps(), 1);
        }
    }
}
