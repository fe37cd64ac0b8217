// SPDX-License-Identifier: GPL-2.0-or-later
//! Maintains the [`QuorumRecord`]: the last quorate term, the term of the last configuration change, and the nodes that may have
//! active resources.
//!
//! The status section lists those nodes too, but is lost when all nodes that had it restart. The best remaining status may then
//! come from a partition without quorum, and show resources as stopped that others have started since.

use super::left_running::is_down;
use super::sync_group::SyncGroup;
use ::cib::Version;
use messages::cib::CibMetadata;
use model::QuorumRecord;
use std::collections::BTreeSet;
use xml::Element;

/// IDs of the nodes that the status section does not show as down.
fn active(cib: &Element) -> BTreeSet<u32> {
    let states = cib.child("status").into_iter().flat_map(Element::elements);
    let active = states.filter(|state| state.name() == "node_state" && !is_down(state));
    active.filter_map(|state| state.id()?.parse().ok()).collect()
}

/// IDs of the nodes that a change deletes from the configuration.
fn deleted(old: &Element, new: &Element) -> BTreeSet<u32> {
    let [old, new] = [old, new].map(|cib| cib.descend(&["configuration", "nodes"]));
    let Some(old) = old.filter(|old| new.is_none_or(|new| !new.ptr_eq(old))) else { return BTreeSet::new() };
    let ids = old.elements().filter_map(Element::id);
    let ids = ids.filter(|id| new.is_none_or(|new| new.child_with_id("node", id).is_none()));
    ids.filter_map(|id| id.parse().ok()).collect()
}

#[derive(Clone, Debug, Default)]
pub struct QuorumRecorder {
    record: QuorumRecord,
    /// The term of the current membership; 0 if the cluster layer numbers none.
    term: u64,
    /// See [`CibMetadata::is_uncounted`].
    is_uncounted: bool,
    /// IDs of the nodes that the local status section does not show as down.
    active: BTreeSet<u32>,
}

impl QuorumRecorder {
    pub fn new(stored: Option<QuorumRecord>) -> QuorumRecorder {
        QuorumRecorder { record: stored.unwrap_or_default(), ..QuorumRecorder::default() }
    }

    /// The record to store and send; `None` if this node was never in a quorate sync group.
    pub fn record(&self) -> Option<QuorumRecord> {
        (self.record.term.max(self.record.config_term) > 0).then(|| self.record.clone())
    }

    pub const fn is_uncounted(&self) -> bool {
        self.is_uncounted
    }

    /// Follows a membership change, and returns whether the record has changed.
    pub fn membership_changed(&mut self, ring: u64, group: &SyncGroup) -> bool {
        self.term = ring;
        let is_new_term = group.has_quorum() && self.term > self.record.term;
        if is_new_term {
            self.record.term = self.term;
        }
        is_new_term
    }

    /// Follows a change from `old` to `new`. `synced` is the sender's metadata if `new` came by a sync.
    pub fn cib_changed(
        &mut self,
        [old, new]: [&Element; 2],
        synced: Option<&CibMetadata>,
        has_quorum: bool,
        group: &SyncGroup,
    ) {
        let theirs = synced.map(|metadata| metadata.quorum_record.clone().unwrap_or_default());
        if let Some(theirs) = &theirs {
            self.record.config_term = theirs.config_term;
            self.is_uncounted = synced.is_some_and(|metadata| metadata.is_uncounted);
        } else if Version::of(new).epoch != Version::of(old).epoch {
            self.is_uncounted |= has_quorum;
        }
        // A change made before the sync is acknowledged at the sync, so it must count from then on.
        if self.is_uncounted && group.is_authoritative() {
            (self.record.config_term, self.is_uncounted) = (self.term, false);
        }
        let was_active = std::mem::replace(&mut self.active, active(new));
        if !group.has_quorum() || self.term == 0 {
            return;
        }
        if let Some(theirs) = theirs {
            // A node with a later record keeps reporting it to the DC until the status section reflects it.
            if theirs.term > self.record.term {
                self.record.nodes = theirs.nodes;
            } else if theirs.term == self.record.term {
                self.record.nodes.extend(theirs.nodes);
            }
            self.record.term = self.term.max(self.record.term);
        } else {
            self.record.nodes.retain(|node| self.active.contains(node) || !was_active.contains(node));
            // The ID of a removed node may be given to another one.
            let deleted = deleted(old, new);
            self.record.nodes.retain(|node| !deleted.contains(node));
        }
        self.record.nodes.extend(&self.active);
    }

    pub fn check_invariants(&self, group: &SyncGroup) -> Result<(), String> {
        if group.has_quorum() && self.record.term < self.term {
            return Err(format!("the quorum record {} lags behind quorate term {}", self.record, self.term));
        }
        Ok(())
    }
}
