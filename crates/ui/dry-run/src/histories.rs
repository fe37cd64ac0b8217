// SPDX-License-Identifier: GPL-2.0-or-later
//! Where the histories of resources are among thousands of others, so that each of a million simulated results finds its
//! place at once.
//!
//! Decides: nothing. Given: the state of nodes. Leaves to others: what is written (`status_edit`).

use std::collections::{HashMap, HashSet};
use xml::Element;

/// What is known of nodes' lists of histories.
#[derive(Debug, Default)]
pub struct Histories {
    /// By the nodes' names.
    of: HashMap<String, (Element, Index)>,
}

/// What is in a list.
#[derive(Debug, Default)]
pub struct Index {
    /// Where the first of an id is.
    places: HashMap<Box<str>, usize>,
    /// Which ids are there more than once.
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

    /// A history came to stand there.
    pub fn added(&mut self, id: &str, at: usize) {
        if self.places.contains_key(id) {
            self.doubled.insert(id.into());
        } else {
            self.places.insert(id.into(), at);
        }
    }

    pub fn has_doubled(&self) -> bool {
        !self.doubled.is_empty()
    }
}

fn list_of(state: &Element) -> Option<&Element> {
    state.descend(&["lrm", "lrm_resources"])
}

impl Histories {
    /// Where a node's history is that has one of these ids; none if it is not there, or more than once: which of several
    /// would be meant?
    pub fn find(&mut self, state: &Element, name: &str, other_name: &str) -> Option<usize> {
        let list = list_of(state)?;
        let node = state.attr("uname").unwrap_or_default();
        // A tree never changes under its holder: if the node still has the very same list, all in it is as it was.
        let fresh = self.of.get(node).is_some_and(|(known, _)| known.ptr_eq(list));
        if !fresh {
            self.of.insert(node.to_owned(), (list.clone(), Index::of(list)));
        }
        let (_, index) = self.of.get(node)?;
        let once = |id: &str| index.places.get(id).copied().filter(|_| !index.doubled.contains(id));
        once(name).or_else(|| once(other_name))
    }

    /// Hands out what [`Histories::find`] has just found out of a node's list, which is to be changed.
    pub fn take(&mut self, state: &Element) -> Index {
        let node = state.attr("uname").unwrap_or_default();
        self.of.remove(node).map(|(_, index)| index).unwrap_or_default()
    }

    /// Remembers what is in a node's list now.
    pub fn put(&mut self, state: &Element, index: Index) {
        if let Some(list) = list_of(state) {
            self.of.insert(state.attr("uname").unwrap_or_default().to_owned(), (list.clone(), index));
        }
    }
}
