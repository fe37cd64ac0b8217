// SPDX-License-Identifier: GPL-2.0-or-later
//! The local SBD's report on the nodes' leases (rule F10). SBD publishes this in a file, for the fencer and the controller.

use std::fmt;

/// The state of the local node's lease.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum OwnLease {
    /// The node has not asked for one, or has no confirmation yet.
    #[default]
    None,
    /// The others know that the node was reset at most this long after its failure.
    Held { wait_ms: u32 },
    /// A partition can have quorum without a majority of the nodes' votes, and would lose its leases.
    SmallQuorum,
}

/// The last sign of life of a node whose watchdog was tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct WatchdogTest {
    /// The time since the last feeding.
    pub unfed_ms: u32,
    pub timeout_ms: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LeaseReport {
    pub own: OwnLease,
    /// The timeout of the local watchdog.
    pub watchdog_ms: u32,
    /// The ring in which this was concluded.
    pub ring: u64,
    /// The IDs of the nodes whose leases have expired. One that is a member was reset before it returned.
    pub expired: Vec<u32>,
    /// The nodes that were lost during a test, by ID.
    pub tested: Vec<(u32, WatchdogTest)>,
}

const SMALL_QUORUM: &str = "small-quorum";

impl LeaseReport {
    /// Parses what `Display` writes. Unknown words are skipped: SBD outlives an upgrade, and may be the newer after a rollback.
    pub fn parse(text: &str) -> Option<LeaseReport> {
        let mut report = LeaseReport::default();
        for (name, value) in text.split_whitespace().filter_map(|word| word.split_once('=')) {
            match (name, &Vec::from_iter(value.split(':'))[..]) {
                ("wait", [SMALL_QUORUM]) => report.own = OwnLease::SmallQuorum,
                ("wait", [ms]) => report.own = OwnLease::Held { wait_ms: ms.parse().ok()? },
                ("watchdog", [ms]) => report.watchdog_ms = ms.parse().ok()?,
                ("ring", [number]) => report.ring = number.parse().ok()?,
                ("expired", [node]) => report.expired.push(node.parse().ok()?),
                ("tested", [node, unfed_ms, timeout_ms]) => {
                    let test = WatchdogTest {
                        unfed_ms: unfed_ms.parse().ok()?,
                        timeout_ms: timeout_ms.parse().ok()?,
                    };
                    report.tested.push((node.parse().ok()?, test));
                }
                _ => {}
            }
        }
        Some(report)
    }
}

impl fmt::Display for LeaseReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ring={} watchdog={}", self.ring, self.watchdog_ms)?;
        match self.own {
            OwnLease::None => {}
            OwnLease::Held { wait_ms } => write!(f, " wait={wait_ms}")?,
            OwnLease::SmallQuorum => write!(f, " wait={SMALL_QUORUM}")?,
        }
        self.expired.iter().try_for_each(|node| write!(f, " expired={node}"))?;
        self.tested
            .iter()
            .try_for_each(|(node, it)| write!(f, " tested={node}:{}:{}", it.unfed_ms, it.timeout_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_survive_their_file_and_damaged_ones_are_no_evidence() {
        for own in [OwnLease::None, OwnLease::Held { wait_ms: 7500 }, OwnLease::SmallQuorum] {
            let tested = vec![(2, WatchdogTest { unfed_ms: 4950, timeout_ms: 5000 })];
            let report = LeaseReport { own, watchdog_ms: 5000, ring: 12, expired: vec![2, 5], tested };
            assert_eq!(LeaseReport::parse(&format!("{report} later=word")), Some(report));
        }
        for text in ["ring=x expired=3", "ring=12 expired=three"] {
            assert_eq!(LeaseReport::parse(text), None, "{text}");
        }
    }
}
