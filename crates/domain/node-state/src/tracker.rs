// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the states in which successive CIBs differ, so that work for each node need not be repeated at each change.

use crate::TAG;
use xml::{Element, Node};

/// Remembers the status section of the last CIB.
#[derive(Clone, Debug, Default)]
pub struct Tracker {
    status: Option<Element>,
}

/// States, and those that have replaced them. All others are unchanged, and some of these may be.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Replacement {
    pub old: Vec<Element>,
    pub new: Vec<Element>,
}

impl Tracker {
    /// Compares a CIB with the last one. At first, all states are new.
    pub fn follow(&mut self, cib: &Element) -> Replacement {
        let empty = || Element::new("status");
        let last = self.status.take().unwrap_or_else(empty);
        let status = self.status.insert(cib.child("status").cloned().unwrap_or_else(empty));
        let state = |node: Option<&Node>| node?.element().filter(|state| state.name() == TAG).cloned();
        let mut replacement = Replacement::default();
        for (old, new) in last.children().unshared_pairs(status.children()) {
            replacement.old.extend(state(old));
            replacement.new.extend(state(new));
        }
        replacement
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_changed_states_are_reported() {
        // Long lists of children are stored in blocks.
        for count in [4, 1000] {
            let status = Element::new("status").with_children((0..count).map(crate::new));
            let (mut cib, mut tracker) = (Element::new("cib").with_child(status), Tracker::default());
            assert_eq!(tracker.follow(&cib).new.len(), count);
            assert_eq!(tracker.follow(&cib), Replacement::default());

            let changed = vec![crate::new(2).with_attr("crmd", "online")];
            crate::find_mut(&mut cib, "2").unwrap().set_attr("crmd", "online");
            assert_eq!(tracker.follow(&cib), Replacement { old: vec![crate::new(2)], new: changed.clone() });
            cib.child_or_insert("status").remove(2);
            assert_eq!(tracker.follow(&cib), Replacement { old: changed, new: Vec::new() });
            cib.child_or_insert("status").extend([Element::new("tickets"), crate::new("x")]);
            assert_eq!(tracker.follow(&cib), Replacement { old: Vec::new(), new: vec![crate::new("x")] });
            for id in ["0", "x"] {
                crate::find_mut(&mut cib, id).unwrap().set_attr("crmd", "online");
            }
            assert_eq!(tracker.follow(&cib).old, [crate::new(0), crate::new("x")]);
            assert_eq!(tracker.follow(&Element::new("cib")).old.len(), count);
        }
    }
}
