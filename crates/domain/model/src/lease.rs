// SPDX-License-Identifier: GPL-2.0-or-later
//! The shared definitions of leases (rules F12 and F13): their times, a watchdog's proof, and SBD's report.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

/// The transient node attribute with the node's [`Standing`].
pub const STANDING_ATTRIBUTE: &str = "#watchdog-lease";

/// How much later than measured a watchdog may fire. Intel's TCO timer counts in ticks of 0.6 s (`seconds_to_ticks` in Linux's
/// `iTCO_wdt.c`), and a test measures in steps of 0.1 s.
pub const WATCHDOG_MARGIN: Duration = Duration::from_millis(700);

/// The times of a node's lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseTimes {
    /// The time between two beacons.
    pub interval: Duration,
    /// The time from a confirmed beacon to the node's reset.
    pub term: Duration,
    /// The age at which a peer's last answer no longer shows that it can be reached.
    pub answer_age: Duration,
}

impl LeaseTimes {
    /// Limits the traffic of a tuned cluster.
    pub const INTERVAL_MIN: Duration = Duration::from_millis(100);
    /// About three intervals add to the recovery time.
    const INTERVAL_MAX: Duration = Duration::from_millis(200);

    /// `detection` is the sum of Corosync's `token`, `consensus` and `join`. `watchdog` is the time from a feeding to the reset.
    /// `claim` is [`crate::witness::Ruling::claim_time`], or zero without a witness.
    pub fn new(detection: Duration, watchdog: Duration, claim: Duration) -> LeaseTimes {
        let interval = (detection / 16).clamp(Self::INTERVAL_MIN, Self::INTERVAL_MAX);
        // A beacon is confirmed by the peer's next one, so the last confirmed one can be two intervals old.
        let term = detection + watchdog + claim + 2 * interval;
        LeaseTimes { interval, term, answer_age: (detection / 2).max(4 * interval) }
    }

    /// Returns the time after which a term that another node has counted must have ended in its reset. No clock gains more than a
    /// ninth on another: chrony slews by a twelfth at most (`maxslewrate` in chrony.conf(5)).
    pub fn expiry(term: Duration) -> Duration {
        term + term / 9 + WATCHDOG_MARGIN
    }

    /// Returns a time that has certainly passed on the local clock while `span` has on another.
    pub fn at_least(span: Duration) -> Duration {
        span - span / 10
    }

    /// Returns the longest time from a node's failure until the others know that it was reset.
    pub fn wait(self) -> Duration {
        Self::expiry(self.term) + 2 * self.interval
    }
}

/// The result of the last test of a node's watchdog, which permanent node attributes record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Proof {
    #[default]
    Untested,
    /// The watchdog has not reset its machine.
    Failed,
    Passed {
        /// The time from the last feeding to the reset.
        fired_ms: u32,
        /// The digest of the machine, driver and timeouts that were tested; `None` for a test by release 0.3.0.
        setup: Option<u64>,
    },
}

impl Proof {
    /// The attribute with the test's date in seconds since the epoch, or 0 if it has failed.
    pub const DATE_ATTRIBUTE: &str = "watchdog-proof";
    pub const FIRED_ATTRIBUTE: &str = "watchdog-fired-ms";
    pub const SETUP_ATTRIBUTE: &str = "watchdog-setup";

    /// Reads a node's attributes.
    pub fn read<'a>(attribute: impl Fn(&str) -> Option<&'a str>) -> Proof {
        let fired_ms = attribute(Self::FIRED_ATTRIBUTE).and_then(|ms| ms.parse().ok());
        let setup = attribute(Self::SETUP_ATTRIBUTE).and_then(|digest| digest.parse().ok());
        match (attribute(Self::DATE_ATTRIBUTE), fired_ms) {
            (Some("0"), _) => Proof::Failed,
            (Some(_), Some(fired_ms)) => Proof::Passed { fired_ms, setup },
            _ => Proof::Untested,
        }
    }
}

/// Whether a node holds a lease, or why not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Standing {
    /// The others know that the node was reset at most this long after its failure.
    Held {
        wait_ms: u32,
    },
    /// Leases are off, or SBD is not armed.
    #[default]
    Off,
    /// Too few peers take part in leases to tell that this one has expired.
    TooFewPeers,
    /// Peers that take part do not answer over Corosync's links.
    Unanswered,
    /// A partition can have quorum without a majority of the nodes' votes.
    SmallQuorum,
    Untested,
    /// The test was of another machine, driver or timeout.
    OtherSetup,
    VirtualMachine,
    /// The watchdog is `softdog`, or has no driver that names itself.
    NotHardware,
    FailedTest,
}

const WORDS: [(Standing, &str); 9] = [
    (Standing::Off, "off"),
    (Standing::TooFewPeers, "too-few-peers"),
    (Standing::Unanswered, "unanswered"),
    (Standing::SmallQuorum, "small-quorum"),
    (Standing::Untested, "untested"),
    (Standing::OtherSetup, "other-setup"),
    (Standing::VirtualMachine, "virtual-machine"),
    (Standing::NotHardware, "not-hardware"),
    (Standing::FailedTest, "failed-test"),
];

impl Standing {
    /// Parses what `Display` writes.
    pub fn parse(text: &str) -> Option<Standing> {
        match text.strip_prefix("wait=") {
            Some(ms) => Some(Standing::Held { wait_ms: ms.parse().ok()? }),
            None => WORDS.iter().find(|(_, word)| *word == text).map(|(standing, _)| *standing),
        }
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Standing::Held { wait_ms } = self {
            return write!(f, "wait={wait_ms}");
        }
        WORDS.iter().filter(|(standing, _)| standing == self).try_for_each(|(_, word)| f.write_str(word))
    }
}

/// The local SBD's view of the leases. SBD publishes this in a file, for the fencer and the controller.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaseReport {
    pub standing: Standing,
    /// The ring in which `expired` was concluded.
    pub ring: u64,
    /// The IDs of the absent nodes whose leases have expired.
    pub expired: BTreeSet<u32>,
}

impl LeaseReport {
    /// Parses what `Display` writes. The SBD of 0.3.0 runs on after an upgrade, and its reports begin with another word.
    pub fn parse(text: &str) -> Option<LeaseReport> {
        let mut words = text.split_whitespace();
        Some(LeaseReport {
            standing: Standing::parse(words.next()?)?,
            ring: words.next()?.strip_prefix("in-ring=")?.parse().ok()?,
            expired: words.map(|word| word.strip_prefix("reset=")?.parse().ok()).collect::<Option<_>>()?,
        })
    }
}

impl fmt::Display for LeaseReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in-ring={}", self.standing, self.ring)?;
        self.expired.iter().try_for_each(|node| write!(f, " reset={node}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_round_trip_and_others_are_no_evidence() {
        for standing in WORDS.map(|(standing, _)| standing).into_iter().chain([Standing::Held { wait_ms: 7 }])
        {
            let report = LeaseReport { standing, ring: 12, expired: [2, 5].into() };
            assert_eq!(LeaseReport::parse(&report.to_string()), Some(report));
        }
        for text in ["", "off in-ring=12 reset=three", "ring=12 watchdog=5000 wait=7866 expired=3"] {
            assert_eq!(LeaseReport::parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_proof_needs_a_date_and_a_time() {
        let read = |date, fired, setup| {
            Proof::read(|name| match name {
                Proof::DATE_ATTRIBUTE => date,
                Proof::FIRED_ATTRIBUTE => fired,
                _ => setup,
            })
        };
        assert_eq!(
            read(Some("9"), Some("4900"), Some("7")),
            Proof::Passed { fired_ms: 4900, setup: Some(7) }
        );
        assert_eq!(read(Some("9"), Some("4900"), None), Proof::Passed { fired_ms: 4900, setup: None });
        assert_eq!(read(Some("0"), Some("4900"), Some("7")), Proof::Failed);
        assert_eq!([read(None, Some("4900"), Some("7")), read(Some("9"), None, None)], [Proof::Untested; 2]);
    }
}
