// SPDX-License-Identifier: GPL-2.0-or-later
//! Comparing: a while after the last change, the primary asks all managers for the digests of their CIBs, and sends its
//! own to those who have another; or has a newer one sent to all.

use super::Based;
use ::cib::Version;
use messages::cib::{CibMetadata, CibRank};
use messages::core::{ClusterNode, Level};
use model::{Instant, Now};
use xml::Element;

/// A comparison.
#[derive(Debug, Default)]
pub(super) struct Ping {
    /// When to begin the next.
    pub due: Option<Instant>,
    sequence: u64,
    /// Of our CIB, as long as it has not changed.
    digest: Option<String>,
    changed_since: bool,
}

impl Ping {
    /// Answers to the present comparison say nothing any more.
    pub(super) fn changed(&mut self) {
        self.changed_since = true;
    }
}

impl Based {
    pub(super) fn ping_if_due(&mut self, now: Now) {
        if self.ping.due.is_none_or(|due| due > now.instant) {
            return;
        }
        self.ping.due = None;
        if !self.is_primary || self.local.is_none() {
            return;
        }
        self.ping.sequence += 1;
        self.ping.digest = None;
        self.ping.changed_since = false;
        let ping = Element::new("ping")
            .with_attr("t", "cib")
            .with_attr("cib_op", "ping")
            .with_attr("cib_ping_id", self.ping.sequence)
            .with_attr("crm_feature_set", self.config.compat.level().feature_set());
        self.send(None, ping);
    }

    /// The answer to a ping: the digest, and the root element so that people can see what differs.
    pub(super) fn pong(&mut self, message: &Element) -> Element {
        let digest = self.digest();
        let asker = message.attr("src").unwrap_or("local").to_owned();
        let version = Version::of(&self.cib);
        self.log(Level::Info, format!("Reporting our current digest to {asker}: {digest} for {version}"));
        let mut root = Element::new(self.cib.name_shared().clone());
        root.replace_attrs(&self.cib);
        let mut pong = Element::new("ping_response")
            .with_attr("crm_feature_set", self.config.compat.level().feature_set())
            .with_attr("digest", digest);
        pong.set_attr_opt("cib_ping_id", message.attr("cib_ping_id"));
        self.public_metadata().write(&mut pong);
        pong.with_child(Element::new("cib_calldata").with_child(root))
    }

    /// Has another manager send its CIB to all.
    fn ask_for_copy(&mut self, node: &str) {
        let request = Element::new("cib_command")
            .with_attr("t", "cib")
            .with_attr("cib_op", "cib_sync")
            .with_attr("cib_callid", 0)
            .with_attr("cib_callopt", 0)
            .with_attr("cib_host", node);
        self.send(Some(node), request);
    }

    /// Another manager's answer.
    pub(super) fn compare(&mut self, from: &ClusterNode, message: &Element) {
        let Some(pong) = message.child("cib_calldata").and_then(Element::first_element) else { return };
        let sequence = pong.attr("cib_ping_id").and_then(|text| text.trim().parse::<u64>().ok());
        let Some(theirs) = pong.attr("digest") else { return };
        if sequence != Some(self.ping.sequence) || self.ping.changed_since {
            return;
        }
        let ours = match &self.ping.digest {
            Some(ours) => ours.clone(),
            None => self.digest(),
        };
        self.ping.digest = Some(ours.clone());
        if ours.eq_ignore_ascii_case(theirs) {
            return;
        }
        let their_cib = pong.child("cib_calldata").and_then(Element::first_element);
        let field = |name| their_cib.and_then(|cib| cib.attr(name)).unwrap_or("_");
        let text = format!(
            "Local CIB {}.{ours} differs from {}: {}.{}.{}.{theirs}",
            Version::of(&self.cib),
            from.name,
            field("admin_epoch"),
            field("epoch"),
            field("num_updates"),
        );
        self.log(Level::Notice, text);
        let metadata = CibMetadata::of(pong);
        let is_theirs_better = their_cib.is_some_and(|theirs| CibRank::new(theirs, &metadata) > self.rank());
        // Who has just started would take from others what they know of the status. The DC's join is about to bring that together.
        let takes_status = if is_theirs_better {
            metadata.is_partial && self.knows_status
        } else {
            !metadata.is_partial && !self.knows_status
        };
        if takes_status {
            return;
        }
        if is_theirs_better {
            // Somebody was told that his change is in: while the cluster formed, it reached that node alone.
            return self.ask_for_copy(&from.name);
        }
        self.send_copy(message, Some(&from.name));
    }
}
