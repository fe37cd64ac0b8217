// SPDX-License-Identifier: GPL-2.0-or-later
//! Which changes count when nodes meet: those made without quorum do only if the others have none of their own
//! ([`CibRank`]).

use super::Based;
use super::recent::Recent;
use ::cib::{Request, Version};
use messages::cib::{CibMetadata, CibRank};
use messages::core::Level;
use model::{Flaw, flaw};
use std::cmp::Ordering;
use xml::Element;

/// In which attribute a copy says what it was sent for.
pub(super) const ORIGINAL_OP: &str = "original_cib_op";

/// What it says if it was sent against another one.
const OBJECTION: &str = "cib_objection";

pub(super) fn has_resources(cib: &Element) -> bool {
    cib.descend(&["configuration", "resources"]).and_then(Element::first_element).is_some()
}

impl Based {
    /// What other nodes are told of it beside the CIB's version.
    pub(super) fn metadata(&self) -> CibMetadata {
        if flaw::has(Flaw::HighestVersionWins) {
            return CibMetadata::default();
        }
        let agreed = self.agreed.map(|version| version.to_string());
        let (quorum_record, left) = (self.quorum_record(), self.left.note());
        CibMetadata {
            agreed,
            is_partial: !self.knows_status,
            quorum_record,
            is_uncounted: self.is_uncounted,
            left,
            is_blank: Some(self.is_blank),
        }
    }

    /// The same for anybody. What was left running is part of the status: that is large, and ACLs may hide it.
    pub(super) fn public_metadata(&self) -> CibMetadata {
        CibMetadata { left: None, ..self.metadata() }
    }

    pub(super) fn rank(&self) -> CibRank {
        CibRank::new(&self.cib, &self.metadata())
    }

    /// Whether the CIB that a request brings from another node counts more than ours, or less, whatever their numbers are.
    pub(super) fn weigh(&self, request: &Request, message: &Element) -> Ordering {
        let copy = request.input.as_ref().filter(|copy| request.keeps_version && !copy.ptr_eq(&self.cib));
        // Whoever has taken what a DC had chosen counts it as everybody's. Those who object have not.
        let proposed = self.proposed.filter(|_| message.attr(ORIGINAL_OP) == Some(OBJECTION));
        let ours = || proposed.unwrap_or_else(|| self.rank());
        copy.map_or(Ordering::Equal, |copy| CibRank::new(copy, &CibMetadata::of(message)).cmp(&ours()))
    }

    /// A CIB was sent to all that counts less than ours, by somebody who does not know ours: the DC asks controllers whose CIB is
    /// the best, and this node may have none. All are given this one. If only the status differs, it is no more than a change that
    /// was on its way.
    pub(super) fn object(&mut self, request: &Request, message: &Element) {
        // The epoch alone does not say it: both sides may have counted as far with other changes.
        let has_ours = |copy: &Element| copy.child("configuration") == self.cib.child("configuration");
        let Some(copy) = &request.input else { return };
        let is_due = match message.attr(ORIGINAL_OP) {
            Some("cib_sync") => !has_ours(copy),
            // Pacemaker's primary answers a differing digest with its own CIB, however old, and never asks for ours. A difference
            // of the epochs would stay until the next join.
            Some("ping") => {
                let epochs = |cib| (Version::of(cib).admin_epoch, Version::of(cib).epoch);
                message.attr(Recent::LAST).is_none() && epochs(copy) < epochs(&self.cib)
            }
            _ => false,
        };
        if !is_due {
            return;
        }
        // Others may object to this one, too. It was not taken here, so theirs has to count more than all that was changed since.
        self.proposed = None;
        let sender = message.attr("src").unwrap_or_default();
        // Who has just started would take from others what they know of the status.
        let knows_less = !self.knows_status && !CibMetadata::of(message).is_partial;
        if self.lineage.is_kin(sender) && message.attr(ORIGINAL_OP) == Some("cib_sync") || knows_less {
            return;
        }
        self.log(
            Level::Notice,
            format!("Sending all nodes our CIB, which counts more than that of {sender}"),
        );
        let request = Element::new("cib_command").with_attr("t", "cib").with_attr("cib_op", OBJECTION);
        self.send_copy(&request.with_attr("src", sender), None);
    }

    /// Counts a change that is about to be made.
    pub(super) fn count_change(&mut self, request: &Request, message: &Element, cib: &Element) {
        let (old, new) = (Version::of(&self.cib), Version::of(cib));
        let sender = message.attr("src").unwrap_or_default();
        // Our own copy comes back as the CIB is now, and what was said of it when it was sent may no longer be true.
        let describe = || if self.is_here(sender) { self.metadata() } else { CibMetadata::of(message) };
        let copied = request.keeps_version.then(describe);
        // What a client has asked for, all take: the DC has compared them. What one manager has asked for may be refused by those
        // who know better.
        let is_chosen = message.attr("cib_clientid").is_some();
        let is_shared = is_chosen && self.lineage.was_for_all(message);
        if let Some(metadata) = &copied {
            self.give_way_to(sender);
            let for_all = is_shared && message.attr(ORIGINAL_OP) == Some("cib_sync");
            // A copy that all are given is the beginning, if they are enough to begin.
            self.knows_status = (self.has_quorum && for_all) || !metadata.is_partial;
            self.proposed = None;
            if for_all {
                self.lineage.unite(self.has_quorum);
                // As the others have heard of it, for all have to judge an objection alike.
                self.proposed = Some(CibRank::new(cib, &CibMetadata::of(message)));
            }
        }
        let was_blank = copied.as_ref().and_then(|metadata| metadata.is_blank).unwrap_or(self.is_blank);
        self.is_blank = was_blank && !has_resources(cib);
        self.recount(cib, copied.as_ref());
        self.left.follow(cib, copied.as_ref());
        // Machines on which Pacemaker is stopped give quorum, and may know better.
        let has_quorum = self.has_quorum && self.lineage.are_all_manned;
        self.agreed = match (self.agreed, copied) {
            // What all are given is agreed on by those who are there.
            (_, Some(_)) if has_quorum && is_shared => None,
            (_, Some(metadata)) => metadata.agreed.and_then(|text| text.parse().ok()),
            // The others make this change, too.
            (Some(agreed), None) if has_quorum => {
                let epochs = new.epoch.saturating_sub(old.epoch).max(0);
                let updates = new.num_updates.saturating_sub(old.num_updates).max(0);
                let num_updates = if epochs > 0 { 0 } else { agreed.num_updates.saturating_add(updates) };
                Some(Version { epoch: agreed.epoch.saturating_add(epochs), num_updates, ..agreed })
            }
            (None, None) if !has_quorum && old != new => Some(old),
            (unchanged, None) => unchanged,
        };
    }
}
