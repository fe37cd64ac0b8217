// SPDX-License-Identifier: GPL-2.0-or-later
//! The digest check: some time after the last change, the primary pings all CIB managers for their digests. Where one
//! differs, the CIB with the higher rank is synced.

use super::Replica;
use crate::core::outbox::Outbox;
use ::cib::Version;
use messages::cib::{CibMetadata, CibSummary};
use messages::core::Level;
use model::FeatureSet;
use xml::Element;

/// The way to repair a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Repair {
    /// Send the local CIB to the peer.
    Push,
    /// Have the peer send its CIB to all. It holds a change that reached no other node while the cluster formed.
    Pull,
}

#[derive(Clone, Debug, Default)]
pub struct DigestCheck {
    ping_id: u64,
    /// The local digest, cached for the current ping.
    digest: Option<String>,
    /// Whether the CIB may have changed since the ping, which makes the replies meaningless.
    is_outdated: bool,
}

impl DigestCheck {
    pub fn invalidate(&mut self) {
        self.is_outdated = true;
    }

    /// Starts a check, and returns the ping to send to all.
    pub fn start(&mut self, feature_set: FeatureSet) -> Element {
        *self = DigestCheck { ping_id: self.ping_id + 1, digest: None, is_outdated: false };
        Element::new("ping")
            .with_attr("t", "cib")
            .with_attr("cib_op", "ping")
            .with_attr("cib_ping_id", self.ping_id)
            .with_attr("crm_feature_set", feature_set)
    }

    /// Compares a peer's reply with the local CIB; `None` if nothing is to be done.
    pub fn compare(
        &mut self,
        reply: &Element,
        cib: &Element,
        digest: impl FnOnce() -> String,
        replica: &Replica,
        out: &mut Outbox,
    ) -> Option<Repair> {
        let pong = reply.child("cib_calldata")?.first_element()?;
        let ping_id = pong.attr("cib_ping_id")?.trim().parse::<u64>().ok()?;
        let theirs = pong.attr("digest")?;
        if ping_id != self.ping_id || self.is_outdated {
            return None;
        }
        let ours = self.digest.get_or_insert_with(digest);
        if ours.eq_ignore_ascii_case(theirs) {
            return None;
        }
        let their_cib = pong.child("cib_calldata").and_then(Element::first_element);
        let field = |name| their_cib.and_then(|cib| cib.attr(name)).unwrap_or("_");
        let text = format!(
            "Local CIB {}.{ours} differs from {}: {}.{}.{}.{theirs}",
            Version::of(cib),
            reply.attr("src").unwrap_or_default(),
            field("admin_epoch"),
            field("epoch"),
            field("num_updates"),
        );
        out.log(Level::Notice, text);
        let (local, remote) = (replica.metadata(), CibMetadata::of(pong));
        let is_theirs_better = their_cib.is_some_and(|theirs| {
            CibSummary::new(theirs, &remote).compare(&CibSummary::new(cib, &local)).is_gt()
        });
        let (repair, source, target) =
            if is_theirs_better { (Repair::Pull, &remote, &local) } else { (Repair::Push, &local, &remote) };
        // A manager that has just started must not erase a complete status section. The DC's join is about to merge
        // them.
        (!source.is_partial || target.is_partial).then_some(repair)
    }
}

/// Builds the data of a ping reply: the digest, the metadata, and the root element so that the log can show what
/// differs.
pub fn pong(
    ping: &Element,
    cib: &Element,
    digest: &str,
    feature_set: FeatureSet,
    replica: &Replica,
) -> Element {
    let mut root = Element::new(cib.name_shared().clone());
    root.replace_attrs(cib);
    let mut pong =
        Element::new("ping_response").with_attr("crm_feature_set", feature_set).with_attr("digest", digest);
    pong.set_attr_opt("cib_ping_id", ping.attr("cib_ping_id"));
    CibMetadata { left: None, ..replica.metadata() }.write(&mut pong);
    pong.with_child(Element::new("cib_calldata").with_child(root))
}
