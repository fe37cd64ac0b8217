// SPDX-License-Identifier: GPL-2.0-or-later
//! A member that cannot do its part, and a primary that therefore gives way (rule D15).

use crate::{Proof, Report, Reports, forecast};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::fmt;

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
    /// A trial commit does not complete, and waits for no standby. The members of all releases read this name.
    #[serde(rename = "wal-stalls")]
    CommitHangs,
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
            Ailment::CommitHangs => f.write_str("its server completes no commit"),
            Ailment::Unconfirmed => f.write_str("too few standbys confirm its WAL"),
        }
    }
}

/// Whether `node` is a primary that cannot commit, and a majority or its partner has shown that it could go on without it.
pub fn gives_way(node: &NodeName, reports: &Reports) -> bool {
    let ailing = reports.get(node).filter(|own| own.is_ailing_primary());
    let Some((own, members)) = ailing.and_then(|own| Some((own, own.members.as_ref()?))) else {
        return false;
    };
    let mut ready = reports.clone();
    ready.retain(|other, report| other != node && report.has_vote && report.reaches.is_some());
    if let Some(partner) = members.partner(node) {
        // Rule D20.
        let is_own_fault = own.ailment != Some(Ailment::Unconfirmed);
        let can_take_over =
            |it: &Report| it.proof > Proof::Missing && (is_own_fault || it.is_better_placed_than(own));
        return ready.get(partner).is_some_and(can_take_over);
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
