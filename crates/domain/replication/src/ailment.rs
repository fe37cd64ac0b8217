// SPDX-License-Identifier: GPL-2.0-or-later
//! A member that cannot do its part, and a primary that therefore gives way (rule D15).

use crate::{Proof, Report, Reports, forecast};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// The time for which a definite fault has to last. A query that fills the disk with temporary files ends sooner.
const FAULT_TIME: Duration = Duration::from_secs(7);
/// The same for a write that does not complete, which may only be slow. The failover then ends within 30 s.
const SILENCE_TIME: Duration = Duration::from_secs(17);
/// The time without new WAL on any standby that goes with that. They report their positions every 2 s.
const STANDSTILL_TIME: Duration = Duration::from_secs(14);
/// No disk that is only slow needs this long for one block. New WAL proves nothing of a tablespace's disk.
const HANG_TIME: Duration = Duration::from_secs(45);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ailment {
    /// A test write in this folder does not complete.
    DiskHangs(String),
    /// With the folder and the error, as a clause.
    DiskFails(String),
    /// The disk of this folder has no room.
    DiskFull(String),
    /// A signal or a debugger has stopped the postmaster.
    Stopped,
    /// Sessions wait for the WAL to be written, and it is not.
    WalStalls,
    /// Too few standbys are connected, or they confirm nothing although there is more.
    Unconfirmed,
}

impl Ailment {
    /// Whether it explains a server that accepts no new connection.
    pub const fn hinders_connections(&self) -> bool {
        matches!(self, Ailment::DiskHangs(_) | Ailment::Stopped)
    }
}

impl fmt::Display for Ailment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ailment::DiskHangs(folder) => write!(f, "the disk of {folder} completes no write"),
            Ailment::DiskFails(clause) => f.write_str(clause),
            Ailment::DiskFull(folder) => write!(f, "the disk of {folder} is full"),
            Ailment::Stopped => f.write_str("its postmaster has been stopped by a signal or a debugger"),
            Ailment::WalStalls => f.write_str("its server writes no WAL, although sessions wait for that"),
            Ailment::Unconfirmed => f.write_str("too few standbys confirm its WAL"),
        }
    }
}

/// An observation, and the time for which it has held without a break.
pub type Symptom = (Ailment, Duration);

/// Returns the first symptom that has lasted long enough. `standstill` is the time since a standby has last got WAL; `None`
/// unless this member is the primary.
pub fn diagnose(
    symptoms: impl IntoIterator<Item = Symptom>,
    standstill: Option<Duration>,
) -> Option<Ailment> {
    let is_proved = |(ailment, lasted): &Symptom| match ailment {
        Ailment::DiskHangs(_) if *lasted >= HANG_TIME => true,
        Ailment::DiskHangs(_) | Ailment::WalStalls => {
            *lasted >= SILENCE_TIME && standstill.is_none_or(|time| time >= STANDSTILL_TIME)
        }
        Ailment::DiskFails(_) | Ailment::DiskFull(_) | Ailment::Stopped | Ailment::Unconfirmed => {
            *lasted >= FAULT_TIME
        }
    };
    symptoms.into_iter().find(is_proved).map(|(ailment, _)| ailment)
}

/// Returns a symptom that is worth a warning, although it may only be slowness.
pub fn suspect(symptoms: &[Symptom]) -> Option<&Ailment> {
    symptoms.iter().find(|(_, lasted)| *lasted >= FAULT_TIME).map(|(ailment, _)| ailment)
}

/// Whether `node` is a primary that cannot commit, and a majority or its partner has shown that it could go on without it.
pub fn gives_way(node: &NodeName, reports: &Reports) -> bool {
    let ailing = reports.get(node).filter(|own| own.is_ailing_primary());
    let Some(members) = ailing.and_then(|own| own.members.as_ref()) else { return false };
    let mut ready = reports.clone();
    ready.retain(|other, report| other != node && report.has_vote && report.reaches.is_some());
    if let Some(partner) = members.partner(node) {
        // Rule D20.
        let is_own_fault = ailing.is_some_and(|own| own.ailment != Some(Ailment::Unconfirmed));
        return is_own_fault && ready.get(partner).is_some_and(|report| report.proof > Proof::Missing);
    }
    ready.keys().any(|successor| {
        let reaches = |report: &Report| report.reaches.iter().flatten().any(|it| it == successor);
        members.has_majority(|other| other == successor || ready.get(other).is_some_and(reaches))
            && forecast(successor, &ready).is_possible()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::tests::peer;
    use crate::{Primary, State};

    #[test]
    fn a_slow_disk_is_no_ailment_while_wal_reaches_the_standbys() {
        let found = |ailment: Ailment, lasted, standstill: Option<u64>| {
            diagnose([(ailment, Duration::from_secs(lasted))], standstill.map(Duration::from_secs)).is_some()
        };
        let (hangs, fails) = (|| Ailment::DiskHangs("/a".into()), || Ailment::DiskFails("full".into()));
        assert!(!found(hangs(), 16, Some(60)) && !found(hangs(), 44, Some(5)) && found(hangs(), 45, Some(0)));
        assert!(found(hangs(), 17, Some(14)) && found(hangs(), 17, None));
        assert!(!found(fails(), 6, Some(60)) && found(fails(), 7, Some(0)));
    }

    #[test]
    fn a_primary_gives_way_only_to_a_majority_that_reaches_one_successor() {
        let with = |ailment: Option<Ailment>, of_b: Option<&[&str]>, of_c: Option<&[&str]>| {
            let standby = |reaches: Option<&[&str]>| Report {
                reaches: reaches.map(|names| names.iter().map(|&name| name.into()).collect()),
                ..peer(&[(1, 10)])
            };
            let own = Report { state: State::Primary(Primary::default()), ailment, ..peer(&[(1, 20)]) };
            let reports = [("a".into(), own), ("b".into(), standby(of_b)), ("c".into(), standby(of_c))];
            gives_way(&"a".into(), &reports.into())
        };
        let ailing = || Some(Ailment::Unconfirmed);
        assert!(with(ailing(), Some(&["c"]), Some(&[])));
        assert!(!with(None, Some(&["c"]), Some(&["b"])));
        assert!(!with(ailing(), Some(&["a"]), Some(&["a"])), "the whole network is down");
        assert!(!with(ailing(), Some(&["c"]), None), "c has not proved that it can write");
    }
}
