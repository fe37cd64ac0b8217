// SPDX-License-Identifier: GPL-2.0-or-later
//! The primary's rating of its standbys. It is coarse, because each change reaches the CIB and runs the scheduler.

use crate::server::state::Progress;
use model::NodeName;
use replication::{Follower, Lsn};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// A standby has stalled if it confirms nothing for this long, although there is more. PostgreSQL notices only after a minute.
pub const STALL_TIME: Duration = Duration::from_secs(3);
/// The lag is rounded down to this times a power of four, or to zero.
const LAG_UNIT_BYTES: u64 = 16 << 20;
const LAG_INTERVAL: Duration = Duration::from_secs(10);

struct Rating {
    follower: Follower,
    /// The standby's position, and the time since which it has been behind there.
    stuck: Option<(Lsn, Instant)>,
    rated_at: Instant,
}

#[derive(Default)]
pub struct Followers(BTreeMap<NodeName, Rating>);

impl Followers {
    pub fn update(&mut self, now: Instant, own: Lsn, standbys: &BTreeMap<NodeName, Progress>) {
        self.0.retain(|node, _| standbys.contains_key(node));
        for (node, Progress { flushed, replayed }) in standbys {
            let lag_bytes = match own.0.saturating_sub(replayed.0) / LAG_UNIT_BYTES {
                0 => 0,
                units => LAG_UNIT_BYTES << (units.ilog(4) * 2),
            };
            let new =
                || Rating { follower: Follower { lag_bytes, is_stalled: false }, stuck: None, rated_at: now };
            let rating = self.0.entry(node.clone()).or_insert_with(new);
            let before = rating.stuck.filter(|(lsn, _)| lsn == flushed);
            rating.stuck = (*flushed < own).then(|| before.unwrap_or((*flushed, now)));
            rating.follower.is_stalled = rating.stuck.is_some_and(|(_, since)| now - since >= STALL_TIME);
            if lag_bytes != rating.follower.lag_bytes && now - rating.rated_at >= LAG_INTERVAL {
                (rating.follower.lag_bytes, rating.rated_at) = (lag_bytes, now);
            }
        }
    }

    pub fn get(&self) -> BTreeMap<NodeName, Follower> {
        self.0.iter().map(|(node, rating)| (node.clone(), rating.follower)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_stalls_only_while_it_is_behind_and_does_not_move() {
        let (mut followers, start) = (Followers::default(), Instant::now());
        let mut rate = |seconds: u64, own: u64, standby: u64| {
            let progress = Progress { flushed: Lsn(standby << 20), replayed: Lsn(standby << 20) };
            followers.update(
                start + Duration::from_secs(seconds),
                Lsn(own << 20),
                &[("b".into(), progress)].into(),
            );
            followers.get().into_values().map(|it| (it.is_stalled, it.lag_bytes >> 20)).next().unwrap()
        };
        let ratings =
            [(0, 5, 5), (9, 5, 5), (10, 6, 5), (12, 80, 5), (13, 80, 5), (14, 80, 79), (30, 80, 80)];
        let expected = [(false, 0), (false, 0), (false, 0), (false, 64), (true, 64), (false, 64), (false, 0)];
        assert_eq!(ratings.map(|(seconds, own, standby)| rate(seconds, own, standby)), expected);
    }
}
