// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's part in the compatibility level: it follows the CIB's, and as DC records one where there is none.

use super::attributes::{Attribute, FEATURE_SET};
use super::cib_calls::Purpose;
use super::context::Context;
use super::node_state::Facets;
use messages::core::Level;
use model::CompatLevel;
use xml::Element;

impl Context {
    pub fn compat(&self) -> CompatLevel {
        self.config.compat.level()
    }

    /// Adopts the level that the local CIB's `crm_feature_set` names.
    pub fn follow_level(&mut self, crm_feature_set: Option<&str>, is_dc: bool) {
        let old = self.compat();
        if !self.config.compat.follow(crm_feature_set) {
            return;
        }
        let new = self.compat();
        self.log(Level::Notice, format!("Compatibility level is now {new} (was {old})"));
        // The DC follows the same CIB.
        if let Some(leader) = self.leader.as_mut().filter(|leader| leader.version == old.feature_set()) {
            leader.version = new.feature_set();
        }
        self.publish_watchdogs();
        if self.has_joined {
            self.publish_level();
        }
        if is_dc {
            self.write_dc_version();
            self.write_nodes(Facets::LIVENESS, true, "follow_level");
        }
    }

    /// Sets the node attributes that name this node's level and its limits, for `systole compat-level`.
    pub fn publish_level(&mut self) {
        let local = self.local_name();
        let mut attributes = vec![Attribute::set(&local, FEATURE_SET, &self.feature_set().to_string())];
        if let Some(readable) = self.config.readable_level {
            let limits = [
                (CompatLevel::HIGHEST_ATTRIBUTE, self.config.compat.ceiling()),
                (CompatLevel::READABLE_ATTRIBUTE, readable),
            ];
            attributes.extend(
                limits.map(|(name, level)| Attribute::set(&local, name, &level.feature_set().to_string())),
            );
        }
        self.set_attributes(&attributes);
    }

    /// Puts the time since which each node is a member into the scheduler's input, where `node-pending-timeout` needs it
    /// and the level's status format has no room for it.
    pub fn add_membership_times(&self, cib: &mut Element) {
        if !self.options.has_pending_timeout || self.states_are_times() {
            return;
        }
        for peer in self.peers.iter().filter(|peer| peer.member_since > 0) {
            let state = super::leftovers::state_mut(cib, &peer.id.to_string());
            if let Some(state) = state.filter(|state| state.attr("in_ccm") == Some("true")) {
                state.set_attr("in_ccm", peer.member_since);
            }
        }
    }

    /// Writes to the CIB's root, from which the CIB managers learn that a join begins (`Lineage::watch_for_dc`).
    ///
    /// Other nodes may have a CIB of a higher level than this one, so only a pinned node writes its level here.
    pub fn announce_takeover(&mut self) {
        if self.config.compat.is_pinned() {
            self.record_level();
        } else {
            self.cib_modify("cib", Element::new("cib"), Purpose::Takeover);
        }
    }

    /// Writes this node's level into the CIB.
    pub fn record_level(&mut self) {
        let root = Element::new("cib").with_attr("crm_feature_set", self.feature_set());
        self.cib_modify("cib", root, Purpose::Takeover);
    }

    /// Writes `dc-version`. Tools that wait for the cluster compare it with their own release and build, to see whether
    /// the DC makes the same plans as they do.
    pub fn write_dc_version(&mut self) {
        let version = format!("{}-{}", self.compat().release(), self.compat().build());
        let update = self.options.property_update("dc-version", &version);
        self.cib_create("crm_config", update, Purpose::Takeover);
    }
}
