// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps count of who may run something ([`QuorumRecord`]), for those who come after.
//!
//! The status says it, but is gone when all who knew it have been restarted. Then the CIB of nodes without quorum is the best there
//! is, and calls stopped what others have started since.

use super::Based;
use super::left::is_down;
use ::cib::Version;
use messages::cib::CibMetadata;
use messages::core::Membership;
use model::QuorumRecord;
use std::collections::BTreeSet;
use xml::Element;

/// Nodes of which the status does not say that they are down.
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

impl Based {
    /// What is to be told of it, if there is anything.
    pub(super) fn quorum_record(&self) -> Option<QuorumRecord> {
        Some(self.quorum_record.clone()).filter(|record| record.term.max(record.config_term) > 0)
    }

    /// There is a new ring. Whoever shares this CIB knows what happens from now on.
    pub(super) fn count_in_ring(&mut self, membership: &Membership) {
        self.ring = membership.ring;
        if self.lineage.has_quorum() && self.ring > self.quorum_record.term {
            self.quorum_record.term = self.ring;
            self.write_notes();
        }
    }

    /// Writes the CIB though it has not changed, with what is known besides it now.
    pub(super) fn write_notes(&mut self) {
        if self.config.writes {
            self.persist(self.cib.attr("cib-last-written").unwrap_or_default().to_owned());
        }
    }

    /// A change is about to be made to the CIB.
    pub(super) fn recount(&mut self, new: &Element, copied: Option<&CibMetadata>) {
        let active = active(new);
        let theirs = copied.map(|metadata| metadata.quorum_record.clone().unwrap_or_default());
        if let Some(theirs) = &theirs {
            self.quorum_record.config_term = theirs.config_term;
            self.is_uncounted = copied.is_some_and(|metadata| metadata.is_uncounted);
        } else if Version::of(new).epoch != Version::of(&self.cib).epoch {
            self.is_uncounted |= self.has_quorum;
        }
        // What was changed before they shared a CIB counts as soon as they do: whoever asked for it is told then that it is in.
        if self.is_uncounted && self.lineage.has_last_word() {
            (self.quorum_record.config_term, self.is_uncounted) = (self.ring, false);
        }
        if !self.lineage.has_quorum() || self.ring == 0 {
            self.active = active;
            return;
        }
        if let Some(theirs) = theirs {
            // Whoever knew more than the others is heard by the DC, and says it until it is in the status.
            if theirs.term > self.quorum_record.term {
                self.quorum_record.nodes = theirs.nodes;
            } else if theirs.term == self.quorum_record.term {
                self.quorum_record.nodes.extend(theirs.nodes);
            }
            self.quorum_record.term = self.ring.max(self.quorum_record.term);
        } else {
            self.quorum_record.nodes.retain(|node| active.contains(node) || !self.active.contains(node));
            // The ID of a removed node may be given to another one.
            let deleted = deleted(&self.cib, new);
            self.quorum_record.nodes.retain(|node| !deleted.contains(node));
        }
        self.quorum_record.nodes.extend(&active);
        self.active = active;
    }
}
