// SPDX-License-Identifier: GPL-2.0-or-later
//! The primary's rating of its standbys. It is coarse, because each change reaches the CIB and runs the scheduler.

use crate::health::STALL_TIME;
use crate::lasting::Lasting;
use crate::{Follower, Lsn};
use model::{Instant, NodeName};
use std::collections::BTreeMap;
use std::time::Duration;

/// The lag is rounded down to this times a power of four, or to zero.
const LAG_UNIT_BYTES: u64 = 16 << 20;
const LAG_INTERVAL: Duration = Duration::from_secs(10);

/// A standby's positions, as its primary knows them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Progress {
    pub flushed: Lsn,
    pub replayed: Lsn,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Rating {
    follower: Follower,
    /// The standby's position, while it is behind.
    stuck: Lasting<Lsn>,
    rated_at: Instant,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Followers(BTreeMap<NodeName, Rating>);

impl Followers {
    pub fn update(&mut self, now: Instant, own: Lsn, standbys: &BTreeMap<NodeName, Progress>) {
        self.0.retain(|node, _| standbys.contains_key(node));
        for (node, Progress { flushed, replayed }) in standbys {
            let lag_bytes = match own.0.saturating_sub(replayed.0) / LAG_UNIT_BYTES {
                0 => 0,
                units => LAG_UNIT_BYTES << (units.ilog(4) * 2),
            };
            let new = || Rating {
                follower: Follower { lag_bytes, is_stalled: false },
                stuck: Lasting::default(),
                rated_at: now,
            };
            let rating = self.0.entry(node.clone()).or_insert_with(new);
            let stuck_for = rating.stuck.observe(now, (*flushed < own).then_some(*flushed));
            rating.follower.is_stalled = stuck_for >= Some(STALL_TIME);
            if lag_bytes != rating.follower.lag_bytes && now.since(rating.rated_at) >= LAG_INTERVAL {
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
        let (mut followers, start) = (Followers::default(), Instant::default());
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
