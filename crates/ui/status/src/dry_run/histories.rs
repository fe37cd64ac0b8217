// SPDX-License-Identifier: GPL-2.0-or-later
//! An index of resource histories by node, so that recording a simulated result needs no linear search.

use std::collections::{HashMap, HashSet};
use xml::Element;

/// Cached indexes of each node's `lrm_resources`.
#[derive(Debug, Default)]
pub struct Histories {
    /// Keyed by node name.
    of: HashMap<String, (Element, Index)>,
}

/// The index of one `lrm_resources` element.
#[derive(Debug, Default)]
pub struct Index {
    /// The position of each ID's first occurrence.
    places: HashMap<Box<str>, usize>,
    /// IDs that occur more than once.
    doubled: HashSet<Box<str>>,
}

impl Index {
    fn of(list: &Element) -> Index {
        let mut index = Index::default();
        for (at, child) in list.children().iter().enumerate() {
            let history = child.element().filter(|child| child.name() == "lrm_resource");
            if let Some(id) = history.and_then(Element::id) {
                index.added(id, at);
            }
        }
        index
    }

    /// Records a new history at position `at`.
    pub fn added(&mut self, id: &str, at: usize) {
        if self.places.contains_key(id) {
            self.doubled.insert(id.into());
        } else {
            self.places.insert(id.into(), at);
        }
    }

    pub fn has_duplicates(&self) -> bool {
        !self.doubled.is_empty()
    }
}

fn list_of(state: &Element) -> Option<&Element> {
    state.descend(&["lrm", "lrm_resources"])
}

impl Histories {
    /// Returns the position of the history with either ID, or `None` if it is missing or ambiguous.
    pub fn find(&mut self, state: &Element, name: &str, other_name: &str) -> Option<usize> {
        let list = list_of(state)?;
        let node = state.attr("uname").unwrap_or_default();
        // Trees are copy-on-write, so an identical pointer means that the index is current.
        let fresh = self.of.get(node).is_some_and(|(known, _)| known.ptr_eq(list));
        if !fresh {
            self.of.insert(node.to_owned(), (list.clone(), Index::of(list)));
        }
        let (_, index) = self.of.get(node)?;
        let once = |id: &str| index.places.get(id).copied().filter(|_| !index.doubled.contains(id));
        once(name).or_else(|| once(other_name))
    }

    /// Changes the records of a resource's history, and keeps the index current.
    pub fn edit(&mut self, state: &mut Element, resource: &str, change: impl FnOnce(&mut Element)) {
        let Some(at) = self.find(state, resource, resource) else { return };
        let index = self.take(state);
        if let Some(history) =
            state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources")?.element_at_mut(at))
        {
            change(history);
        }
        self.put(state, index);
    }

    /// Takes the index built by [`Histories::find`], before the list is modified.
    pub fn take(&mut self, state: &Element) -> Index {
        let node = state.attr("uname").unwrap_or_default();
        self.of.remove(node).map(|(_, index)| index).unwrap_or_default()
    }

    /// Stores the index of the modified list.
    pub fn put(&mut self, state: &Element, index: Index) {
        if let Some(list) = list_of(state) {
            self.of.insert(state.attr("uname").unwrap_or_default().to_owned(), (list.clone(), index));
        }
    }
}
