// SPDX-License-Identifier: GPL-2.0-or-later
//! The shared definitions of the witness of two nodes (rules W1 to W7): where it is, and what a node's arbiter publishes.

use crate::options::cluster::{WITNESS, WITNESS_CERTIFICATE, WITNESS_SECRET};
use crate::{Flaw, flaw, fnv};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// The longest time for which a node that has lost its peer leaves quorum unknown. It may still win later.
pub const VERDICT_TIMEOUT: Duration = Duration::from_secs(4);
/// The same with a slow witness. It is the default of a quorum device's `sync_timeout` (corosync-qdevice(8)).
pub const SLOW_VERDICT_TIMEOUT: Duration = Duration::from_secs(30);

/// The arbiter's durable state, below the root. The node has a witness if this file or [`RULING_FILE`] exists.
pub const PACT_FILE: &str = "var/lib/systole-arbiter/pact";
/// The file with the [`Ruling`], below the root.
pub const RULING_FILE: &str = "run/crm/witness";

/// The transient node attribute with the node's [`Condition`], a space, the [`Place::id`] in hexadecimal, and then any error.
pub const REPORT_ATTRIBUTE: &str = "#witness-state";
/// The transient node attribute by which an administrator lets a node go on alone. Its value is the number of the node's ring.
pub const OVERRIDE_ATTRIBUTE: &str = "#witness-override";

/// A cluster's record, and the way to it.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Place {
    pub url: String,
    pub secret: String,
    /// What the server's certificate is checked against; empty for the system's authorities.
    pub certificate: String,
}

impl Place {
    /// Reads the cluster options; `None` without a witness.
    pub fn read<'a>(option: impl Fn(&str) -> Option<&'a str>) -> Option<Place> {
        let text = |name| option(name).unwrap_or_default().trim().to_owned();
        let (secret, certificate) = (text(WITNESS_SECRET.name()), text(WITNESS_CERTIFICATE.name()));
        Some(Place { url: text(WITNESS.name()), secret, certificate }).filter(|place| !place.url.is_empty())
    }

    pub fn is_bucket(&self) -> bool {
        self.url.starts_with("https:")
    }

    /// Identifies the record. A new secret or certificate leads to the same one.
    pub fn id(&self) -> u64 {
        fnv::hash_64(fnv::BASIS_64, self.url.bytes().map(u32::from))
    }
}

impl fmt::Debug for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Place").field("url", &self.url).finish_non_exhaustive()
    }
}

/// What decides the quorum of a partition that has only one of two nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Basis {
    /// Corosync: there is no witness.
    #[default]
    Votes,
    /// The witness, so at most one of the two has quorum.
    Witness,
    /// The same while both nodes are members, if the verdict could come too late for a lease (rule W7).
    SlowWitness,
    /// Corosync, since the nodes have agreed to do without their witness. Both may have quorum, and only a device can fence (rule W4).
    Contest,
}

/// Whether a node goes on without its peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Verdict {
    /// It does, and its peer cannot before the two have met again.
    Won,
    /// As without a witness: see [`Basis::Contest`].
    Contested,
    Lost,
}

/// What the arbiter tells the other processes of its node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ruling {
    /// The last ring without the peer on which the arbiter has decided, and its verdict.
    pub alone: Option<(u64, Verdict)>,
    /// That ring is the present one.
    pub is_current: bool,
    /// A split would be decided by [`Basis::Contest`].
    pub is_contest: bool,
    /// Counts this node's meetings with its peer, durably. If this node has won, its peer has not won since the number last changed.
    pub meeting: u64,
    /// The witness or the peer has confirmed the pact in this boot (rule W2).
    #[serde(default)]
    pub is_confirmed: bool,
    /// This node waits longer for its verdict, and (below) its peer may (rule W1).
    #[serde(default)]
    pub is_slow: bool,
    #[serde(default)]
    pub is_peer_slow: bool,
    /// The time that this node expects to need for its verdict after the loss of its peer, which its lease has to cover (rule W7).
    #[serde(default)]
    pub claim_time: Duration,
}

impl Ruling {
    /// Returns the longest time for which this node waits for its verdict.
    pub const fn verdict_timeout(&self) -> Duration {
        if self.is_slow { SLOW_VERDICT_TIMEOUT } else { VERDICT_TIMEOUT }
    }

    /// Returns the longest time for which its peer may, which every wait for a watchdog has to cover (rule F9).
    pub fn uncertainty(&self) -> Duration {
        let is_peer_slow = self.is_peer_slow && !flaw::has(Flaw::WitnessSlowUnheard);
        if is_peer_slow { SLOW_VERDICT_TIMEOUT } else { VERDICT_TIMEOUT }
    }

    /// Returns the verdict on the present ring; `None` if that has both nodes, or is undecided.
    pub fn verdict(&self) -> Option<Verdict> {
        self.alone.filter(|_| self.is_current).map(|(_, verdict)| verdict)
    }
}

/// A node's relation to its witness, for reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Condition {
    /// The witness would decide a split.
    Ready,
    /// The witness would decide a split, but later than usual.
    Slow,
    /// The nodes are agreeing on the witness, or wait for the peer to do so.
    Pairing,
    /// This node cannot use the witness.
    Unreachable,
    /// The record is missing, unreadable, or older than one that this node has seen.
    Damaged,
    /// This node cannot write its pact, and so cannot answer its peer.
    Unsaved,
    /// This node goes on without its peer, and needs the witness no longer.
    Holding,
    /// The peer has gone on without this node.
    Outrun,
    /// This node is alone, and the witness cannot show that its peer has not gone on: the two had agreed to do without it.
    Unproven,
    /// This node goes on alone by Corosync's quorum.
    Contesting,
    /// Corosync does not list exactly two nodes, or has a quorum device.
    Unfit,
}

const WORDS: [(Condition, &str); 11] = [
    (Condition::Ready, "ready"),
    (Condition::Slow, "slow"),
    (Condition::Pairing, "pairing"),
    (Condition::Unreachable, "unreachable"),
    (Condition::Damaged, "damaged"),
    (Condition::Unsaved, "unsaved"),
    (Condition::Holding, "holding"),
    (Condition::Outrun, "outrun"),
    (Condition::Unproven, "unproven"),
    (Condition::Contesting, "contesting"),
    (Condition::Unfit, "unfit"),
];

impl Condition {
    pub fn word(self) -> &'static str {
        WORDS.iter().find(|(condition, _)| *condition == self).map_or("", |(_, word)| word)
    }
}

/// The value of [`REPORT_ATTRIBUTE`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub condition: Condition,
    /// The [`Place::id`] of the witness that the node uses; 0 for none.
    pub place: u64,
    /// Why the last request to the witness has failed; empty if it has not.
    pub error: String,
}

impl Report {
    /// Parses what `Display` writes.
    pub fn parse(text: &str) -> Option<Report> {
        let mut words = text.splitn(3, ' ');
        let word = words.next()?;
        Some(Report {
            condition: WORDS.iter().find(|(_, known)| *known == word)?.0,
            place: u64::from_str_radix(words.next()?, 16).ok()?,
            error: words.next().unwrap_or_default().to_owned(),
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:x}", self.condition.word(), self.place)?;
        if self.error.is_empty() { Ok(()) } else { write!(f, " {}", self.error) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_round_trip() {
        for ((condition, _), error) in WORDS.into_iter().zip(["", "no route to host"].into_iter().cycle()) {
            let report = Report { condition, place: 0xab, error: error.to_owned() };
            assert_eq!(Report::parse(&report.to_string()), Some(report));
        }
        assert_eq!([Report::parse("ready"), Report::parse("steady ab")], [None, None]);
    }
}
