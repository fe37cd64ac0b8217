// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells a standby that is still replaying from one that has replayed all its WAL and does not open. That happens if a
//! transaction with over 64 subtransactions was running at its last checkpoint (`ProcArrayApplyRecoveryInfo` in `procarray.c`).

use crate::resource::Resource;
use crate::server::startup_state;
use std::time::{Duration, Instant};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// A wrong guess only makes a promotion wait for the rest of the replay.
const IDLE_TIME: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Unanswered {
    sampled_at: Option<Instant>,
    /// The time since which each sample has found the replay asleep.
    asleep_at: Option<Instant>,
    is_idle: bool,
}

impl Unanswered {
    pub fn is_idle(&mut self, resource: &Resource) -> bool {
        if !self.is_idle && self.sampled_at.get_or_insert_with(Instant::now).elapsed() >= SAMPLE_INTERVAL {
            self.sampled_at = Some(Instant::now());
            self.asleep_at =
                (startup_state(resource) == Some('S')).then(|| self.asleep_at.unwrap_or_else(Instant::now));
            self.is_idle = self.asleep_at.is_some_and(|at| at.elapsed() >= IDLE_TIME);
        }
        self.is_idle
    }
}
