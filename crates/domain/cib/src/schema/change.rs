// SPDX-License-Identifier: GPL-2.0-or-later
//! Incremental validation of a change to a valid CIB.
//!
//! Subtrees shared with the valid CIB are skipped. IDs and references are global: if the change adds either,
//! or removes an ID, one pass over the tree checks just those values. If validity cannot be shown, the caller
//! falls back to `validator`.

use super::compiled::{Compiled, CompiledKind};
use super::datatype::trimmed;
use super::grammar::KindId;
use super::machine::{AttributeMatch, Machine, State};
use super::validator::MAX_DEPTH;
use std::collections::{BTreeMap, VecDeque};
use xml::{Element, Node};

/// Returns true if `new` is valid, given that `old` is. False is inconclusive.
pub(super) fn is_surely_valid(
    old: &Element,
    new: &Element,
    compiled: &Compiled,
    machine: &mut Machine,
) -> bool {
    let root = compiled.grammar.root;
    if old.name() != new.name() || new.name() != compiled.grammar.kinds[root].name {
        return false;
    }
    let mut walk = Walk { compiled, machine, gone: Vec::new(), came: Vec::new() };
    if !walk.changed(old, new, root, 0) {
        return false;
    }
    let Walk { gone, came, .. } = walk;
    Changes::of(gone, came).are_right(new, compiled)
}

/// An id or a reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Mark<'a> {
    is_id: bool,
    id: &'a str,
}

// --- content models ---------------------------------------------------------------------------------------------

struct Walk<'a, 'm> {
    compiled: &'m Compiled,
    machine: &'m mut Machine,
    /// The marks in the unshared parts of the old tree; `came` has those of the new tree.
    gone: Vec<Mark<'a>>,
    came: Vec<Mark<'a>>,
}

impl<'a> Walk<'a, '_> {
    /// Validates an element that replaces a valid one of the same kind.
    fn changed(&mut self, old: &'a Element, new: &'a Element, id: KindId, depth: usize) -> bool {
        let kind = self.compiled.kind(id);
        if old.ptr_eq(new) || kind.holds_anything {
            return true;
        }
        self.gone.extend(marks(old, kind, self.compiled));
        let Some(mut state) = self.begin(new, id, depth) else { return false };
        let (before, after) = (old.children(), new.children());
        let (begin, end) = before.shared_ends(after);
        let mut replaced = Replaced::new(before.range(begin..before.len() - end));
        // Shared siblings are valid, but they determine which children are allowed between them.
        for (index, node) in after.iter().enumerate() {
            let Some((child, next)) = self.step(node, state) else { return false };
            state = next;
            let is_shared = index < begin || index >= after.len() - end;
            let Some((child, kind)) = child.filter(|_| !is_shared) else { continue };
            let valid = match replaced.take(child) {
                Some(other) => self.changed(other, child, kind, depth + 1),
                None => self.fresh(child, kind, depth + 1),
            };
            if !valid {
                return false;
            }
        }
        replaced.rest().for_each(|child| self.taken(child, id));
        self.machine.is_complete(state)
    }

    /// Validates a new element.
    fn fresh(&mut self, new: &'a Element, id: KindId, depth: usize) -> bool {
        if self.compiled.kind(id).holds_anything {
            return true;
        }
        let Some(mut state) = self.begin(new, id, depth) else { return false };
        for node in new.children() {
            let Some((child, next)) = self.step(node, state) else { return false };
            state = next;
            if child.is_some_and(|(child, kind)| !self.fresh(child, kind, depth + 1)) {
                return false;
            }
        }
        self.machine.is_complete(state)
    }

    /// Records the marks of a removed subtree.
    fn taken(&mut self, old: &'a Element, parent: KindId) {
        if let Some(kind) = self.compiled.child(parent, old) {
            self.gone.extend(all_marks(old, kind, self.compiled));
        }
    }

    /// Returns the state after an element's attributes; `None` if they are invalid.
    fn begin(&mut self, new: &'a Element, id: KindId, depth: usize) -> Option<State> {
        if depth >= MAX_DEPTH {
            return None;
        }
        let kind = self.compiled.kind(id);
        let mut state = self.machine.start(id);
        for attribute in new.attributes() {
            let (name, value) = (attribute.name().as_str(), attribute.value());
            match self.machine.attribute_of(kind, state, name, value, self.compiled) {
                AttributeMatch::Fit(_, next) => state = next,
                AttributeMatch::Unfit(_) | AttributeMatch::Misplaced => return None,
            }
        }
        self.came.extend(marks(new, kind, self.compiled));
        self.machine.opened(state)
    }

    /// Returns the child with its kind (if it is an element) and the next state; `None` if it is not allowed.
    fn step(&mut self, node: &'a Node, state: State) -> Option<(Option<(&'a Element, KindId)>, State)> {
        match node {
            Node::Element(child) => {
                let name = self.compiled.names.find(child.name())?;
                let (kind, next) = self.machine.child(state, name, self.compiled)?;
                Some((Some((child, kind)), next))
            }
            Node::Text(text) if !trimmed(text).is_empty() => None,
            Node::Text(_) | Node::Comment(_) => Some((None, state)),
        }
    }
}

/// The unshared old children, by name and ID.
struct Replaced<'a>(BTreeMap<(&'a str, &'a str), VecDeque<&'a Element>>);

impl<'a> Replaced<'a> {
    fn new(nodes: impl Iterator<Item = &'a Node>) -> Replaced<'a> {
        let mut by_name: BTreeMap<_, VecDeque<_>> = BTreeMap::new();
        for element in nodes.filter_map(Node::element) {
            by_name.entry(key(element)).or_default().push_back(element);
        }
        Replaced(by_name)
    }

    fn take(&mut self, element: &'a Element) -> Option<&'a Element> {
        self.0.get_mut(&key(element))?.pop_front()
    }

    fn rest(self) -> impl Iterator<Item = &'a Element> {
        self.0.into_values().flatten()
    }
}

fn key(element: &Element) -> (&str, &str) {
    (element.name(), element.id().unwrap_or_default())
}

// --- ids and references -----------------------------------------------------------------------------------------

/// The ids and references of an element.
fn marks<'a, 'c>(
    element: &'a Element,
    kind: &'c CompiledKind,
    compiled: &'c Compiled,
) -> impl Iterator<Item = Mark<'a>> + use<'a, 'c> {
    kind.marks.iter().filter_map(|(attribute, is_id)| {
        let id = trimmed(element.attr(compiled.grammar.attributes[*attribute].name)?);
        Some(Mark { is_id: *is_id, id })
    })
}

/// The marks of an element of a kind and of all that is in it.
fn all_marks<'a, 'c>(
    element: &'a Element,
    kind: KindId,
    compiled: &'c Compiled,
) -> impl Iterator<Item = Mark<'a>> + use<'a, 'c> {
    let mut waiting = vec![(element, kind)];
    std::iter::from_fn(move || {
        let (element, id) = waiting.pop()?;
        let kind = compiled.kind(id);
        if !kind.holds_anything {
            let children = element.elements();
            waiting.extend(children.filter_map(|child| Some((child, compiled.child(id, child)?))));
        }
        Some(marks(element, kind, compiled))
    })
    .flatten()
}

/// The net change in IDs and references.
struct Changes<'a> {
    /// Added IDs.
    ids_more: Vec<&'a str>,
    /// Removed IDs.
    ids_less: Vec<&'a str>,
    /// Added references.
    references: Vec<&'a str>,
}

impl<'a> Changes<'a> {
    fn of(mut gone: Vec<Mark<'a>>, mut came: Vec<Mark<'a>>) -> Changes<'a> {
        gone.sort_unstable();
        came.sort_unstable();
        let ids = |marks: Vec<Mark<'a>>| marks.into_iter().filter(|mark| mark.is_id).map(|mark| mark.id);
        Changes {
            references: left_over(&came, &gone)
                .into_iter()
                .filter(|mark| !mark.is_id)
                .map(|mark| mark.id)
                .collect(),
            ids_more: ids(left_over(&came, &gone)).collect(),
            ids_less: ids(left_over(&gone, &came)).collect(),
        }
    }

    /// Whether IDs are still unique and references still resolve. Walks the whole tree unless nothing needs
    /// checking.
    fn are_right(mut self, new: &Element, compiled: &Compiled) -> bool {
        // A reference to an added ID resolves; the ID itself is checked below.
        self.references.retain(|id| self.ids_more.binary_search(id).is_err());
        self.references.dedup();
        if self.ids_more.is_empty() && self.ids_less.is_empty() && self.references.is_empty() {
            return true;
        }
        let (mut found_ids, mut found_references) =
            (vec![false; self.ids_more.len()], vec![false; self.references.len()]);
        for mark in all_marks(new, compiled.grammar.root, compiled) {
            if !mark.is_id {
                if self.ids_less.binary_search(&mark.id).is_ok() {
                    return false;
                }
                continue;
            }
            if let Ok(at) = self.references.binary_search(&mark.id) {
                found_references[at] = true;
            }
            // The search returns the same index for equal IDs, so a duplicate finds its flag set.
            if let Ok(at) = self.ids_more.binary_search(&mark.id)
                && std::mem::replace(&mut found_ids[at], true)
            {
                return false;
            }
        }
        found_references.into_iter().all(|found| found)
    }
}

/// Returns the multiset difference of two sorted lists.
fn left_over<T: Ord + Copy>(list: &[T], other: &[T]) -> Vec<T> {
    let mut other = other.iter().peekable();
    let is_left = |item: &&T| {
        while other.next_if(|next| next < item).is_some() {}
        other.next_if(|next| next == item).is_none()
    };
    list.iter().filter(is_left).copied().collect()
}
