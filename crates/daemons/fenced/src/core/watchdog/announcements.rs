// SPDX-License-Identifier: GPL-2.0-or-later
//! The last announcement of every node's SBD state.

use messages::fencer::{Announcement, SbdState};
use std::collections::BTreeMap;
use xml::Element;

/// Limits the table. Cluster nodes and remote nodes together stay far below.
const NODES_MAX: usize = 10_000;

/// Announcements by node name.
#[derive(Clone, Debug, Default)]
pub(super) struct Announcements(BTreeMap<String, Announcement>);

impl Announcements {
    pub fn get(&self, node: &str) -> Option<&Announcement> {
        self.0.get(&node.to_ascii_lowercase())
    }

    pub fn is_armed(&self, node: &str) -> bool {
        self.get(node).is_some_and(|last| matches!(last.state, SbdState::Armed { .. }))
    }

    pub fn all(&self) -> impl Iterator<Item = &Announcement> {
        self.0.values()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn to_xml(&self) -> Element {
        Announcement::list_to_xml(self.all())
    }

    /// Supersedes the node's announcement. Returns the new one, or `None` if nothing changes.
    pub fn announce(&mut self, node: &str, state: SbdState, is_idle: bool) -> Option<Announcement> {
        let reset_s =
            self.get(node).filter(|_| state != SbdState::Unannounced).map_or(0, |last| last.reset_s);
        self.announce_with(node, state, is_idle, reset_s)
    }

    /// The same with a new [`Announcement::reset_s`].
    pub fn announce_with(
        &mut self,
        node: &str,
        state: SbdState,
        is_idle: bool,
        reset_s: u32,
    ) -> Option<Announcement> {
        let last = self.get(node);
        let before =
            last.map_or((SbdState::Unannounced, false, 0), |last| (last.state, last.is_idle, last.reset_s));
        let sequence = last.map_or(0, |last| last.sequence).saturating_add(1);
        let new = Announcement { node: node.to_ascii_lowercase(), sequence, state, is_idle, reset_s };
        (before != (state, is_idle, reset_s) && self.merge(new.clone())).then_some(new)
    }

    /// Keeps the later announcement, or the more cautious of two concurrent ones. Returns whether that is the new one.
    pub fn merge(&mut self, new: Announcement) -> bool {
        let rank = |entry: &Announcement| (entry.sequence, entry.state, !entry.is_idle, entry.reset_s);
        let wins = self.get(&new.node).map_or(self.0.len() < NODES_MAX, |known| rank(&new) > rank(known));
        if wins {
            self.0.insert(new.node.clone(), new);
        }
        wins
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_merges_does_not_matter() {
        let entry = |sequence, state, is_idle| Announcement {
            node: "n1".into(),
            sequence,
            state,
            is_idle,
            reset_s: 0,
        };
        let mut entries = [
            entry(1, SbdState::Stopped, false),
            entry(2, SbdState::Armed { timeout_s: 5 }, false),
            entry(2, SbdState::Stopped, true),
            entry(2, SbdState::Stopped, false),
        ];
        for _ in 0..entries.len() {
            entries.rotate_left(1);
            let mut evidence = Announcements::default();
            for entry in entries.clone() {
                evidence.merge(entry);
            }
            assert_eq!(evidence.get("n1"), Some(&entry(2, SbdState::Stopped, false)));
        }
    }
}
