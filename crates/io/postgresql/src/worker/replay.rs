// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells a replay that goes on from one that hangs. A promotion waits for the first, and leaves the role to another member otherwise.

use crate::resource::Resource;
use crate::server::startup_state;
use replication::{Goal, Lsn, Server, View};
use std::time::{Duration, Instant};

/// The time without a further record after which the process has to show that it works. One record can take minutes.
const RECORD_TIME: Duration = Duration::from_secs(2);

/// The last position, and the time at which it was first seen.
#[derive(Default)]
pub struct Replay(Option<(Option<Lsn>, Instant)>);

impl Replay {
    pub fn is_under_way(&mut self, resource: &Resource, view: &View) -> bool {
        let known = self.0.take();
        let Server::Standby(standby) = &view.server else { return false };
        if !view.is_replaying() {
            return false;
        }
        let since =
            known.filter(|(at, _)| *at == standby.replayed).map_or_else(Instant::now, |(_, since)| since);
        self.0 = Some((standby.replayed, since));
        since.elapsed() < RECORD_TIME
            || view.goal == Goal::Primary && matches!(startup_state(resource), Some('R' | 'D'))
    }
}
