// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's part in the compatibility level: it follows the CIB's, and publishes this node's limits.

use crate::core::Controld;
use crate::core::context::AttrdClient;
use crate::core::daemons::Attribute;
use crate::core::liveness::{FEATURE_SET, Fields};
use crate::core::state::State;
use messages::core::Level;
use model::CompatLevel;

impl Controld {
    /// Adopts the level that the local CIB's `crm_feature_set` names.
    pub(in crate::core) fn follow_level(&mut self, crm_feature_set: Option<&str>) {
        let cx = &mut self.cx;
        let old = cx.view.compat();
        if !cx.view.config.compat.follow(crm_feature_set) {
            return;
        }
        let new = cx.view.compat();
        cx.io.feature_set = new.feature_set();
        self.election.iter_mut().for_each(|election| election.set_feature_set(new.feature_set()));
        cx.io.log(Level::Notice, format!("Compatibility level is now {new} (was {old})"));
        // The DC follows the same CIB.
        if let Some(dc) = cx.view.dc.as_mut().filter(|dc| dc.version == old.feature_set()) {
            dc.version = new.feature_set();
        }
        cx.remote_watchdogs().publish_all();
        if cx.view.has_joined {
            cx.attrd().publish_level();
        }
        if matches!(self.state, State::Dc(_)) {
            cx.cib().write_dc_version();
            cx.cib().write_nodes(Fields { join: false, ..Fields::ALL }, "follow_level");
        }
    }
}

impl AttrdClient<'_> {
    /// Sets the node attributes that name this node's level and its limits, for `systole compat-level`.
    pub fn publish_level(&mut self) {
        let (local, config) = (self.view.local_name(), &self.view.config);
        let mut levels = vec![(FEATURE_SET, self.view.compat())];
        if let Some(readable) = config.readable_level {
            levels.push((CompatLevel::HIGHEST_ATTRIBUTE, config.compat.ceiling()));
            levels.push((CompatLevel::READABLE_ATTRIBUTE, readable));
        }
        let set = |(name, level): (&str, CompatLevel)| {
            Attribute::set(&local, name, &level.feature_set().to_string())
        };
        self.set(&levels.into_iter().map(set).collect::<Vec<_>>());
    }
}
