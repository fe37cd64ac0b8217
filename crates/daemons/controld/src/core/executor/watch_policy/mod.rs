// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the local and remote executors informed of the resources that they may watch for events.
//!
//! Only executors that have announced the request receive it. The CIB is read only once there is such an executor,
//! or if this node may stand down (rule F14).

mod updates;

use super::Executor;
use super::watch_config::WatchConfig;
use messages::execd::WatchPolicy;
use model::Instant;
use std::collections::BTreeSet;

/// The source of all executors' policies.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct WatchPolicies {
    /// `None` until the CIB has been read.
    config: Option<WatchConfig>,
    /// The call ID of the open query. One at a time is enough (rule T6).
    query: Option<i32>,
    /// The time of the next query that no change prompts.
    deadline: Option<Instant>,
}

impl WatchPolicies {
    pub fn next_timeout(&self) -> Option<Instant> {
        self.deadline
    }

    /// Returns the resources of those of these units that are guarded.
    pub fn resources_of(&self, units: &BTreeSet<String>) -> BTreeSet<String> {
        units.iter().filter_map(|unit| self.config.as_ref()?.resources_of(unit)).flatten().cloned().collect()
    }

    /// Whether the configuration is known, and leaves nothing on this executor's node to an administrator.
    pub fn is_all_managed(&self, executor: &Executor) -> bool {
        self.query.is_none()
            && self.config.as_ref().is_some_and(|config| config.is_all_managed(&executor.site))
    }
}

/// An executor's support for the request.
#[derive(Clone, Debug, Default)]
pub(super) enum WatchSupport {
    #[default]
    Absent,
    /// Announced, with the last policy sent.
    Present(Option<WatchPolicy>),
}
