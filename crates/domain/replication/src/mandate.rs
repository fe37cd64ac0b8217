// SPDX-License-Identifier: GPL-2.0-or-later
//! The right of one member of a pair to go on alone (rules D17 and D20).

use crate::{Ailment, Edition, Record, Report, Reports, State};
use model::NodeName;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The time after a failed promotion within which a stop is its recovery.
const RECOVERY_TIME: Duration = Duration::from_secs(30);

/// A time in which a node has been neither outrun by its peer nor fenced (rule D18).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Tenure {
    /// As in the arbiter's ruling; `None` without a witness.
    pub meeting: Option<u64>,
    /// Changes when the node's cluster services start.
    pub session: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Claim {
    /// The member has had every commit, and each further one waits for it.
    Held,
    /// The member may have gone on alone, and never waives.
    Taken,
    /// The member has not gone on alone, and never will.
    Waived,
    /// The same promise by a node that has not held the mandate, and so may have forgotten that it took it.
    Declined,
}

/// A node's part in the newest pair that it knows. It is on the system's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Mandate {
    pub system: u64,
    pub pair: Edition,
    pub claim: Claim,
    /// The last one in which it was held.
    pub tenure: Option<Tenure>,
}

impl Mandate {
    /// Whether this may be stored in the place of `old`.
    pub fn may_replace(&self, old: Option<&Mandate>) -> bool {
        old.filter(|old| old.system == self.system).is_none_or(|old| {
            self.pair > old.pair || self.pair == old.pair && old.claim == Claim::Held && self != old
        })
    }

    pub const fn is_waiver(&self) -> bool {
        matches!(self.claim, Claim::Waived | Claim::Declined)
    }

    /// Whether storing `new` ends a node's mandate. A database that begins anew uses the same editions again.
    pub const fn is_ended_by(old: Option<&Record>, new: &Record) -> bool {
        old.is_none() && new.members.version == 0
    }

    pub(crate) fn is_for(&self, record: &Record) -> bool {
        (self.system, self.pair) == (record.system, record.members.edition())
    }
}

/// Whether a member could go on alone. Its peer and the forecasts read this.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Proof {
    /// The member cannot.
    #[default]
    Missing,
    /// The member can if its peer waives.
    Earlier,
    /// The member also can if its peer is lost.
    Present,
    /// The member can now.
    Complete,
}

/// Returns the waiver that `node` should store, and then publish. It must be neither a primary nor about to become one.
/// `own` is its last report, and `is_leaving` tells that its resource is being stopped or gives way.
pub fn waiver(
    node: &NodeName,
    own: &Report,
    mandate: Option<&Mandate>,
    peers: &Reports,
    is_leaving: bool,
) -> Option<Mandate> {
    let (_, heir) = peers.iter().find(|(other, it)| it.partner(other) == Some(node) && can_inherit(it))?;
    let (system, members) = (heir.system?, heir.members.as_ref()?);
    let is_asked = heir.primary().is_some_and(|it| it.asks_for_waiver) && !own.is_better_placed_than(heir);
    // The candidate would wait for WAL that it cannot get, and of which no commit was acknowledged.
    let end = |report: &Report| report.log.as_ref().map(|log| log.end);
    let is_cut_off =
        heir.state == State::Candidate && heir.is_better_placed_than(own) && end(own) > end(heir);
    let is_unfit = !own.has_vote || own.ailment.is_some() || own.state == State::Crashed;
    if !(is_leaving || is_asked || is_unfit || is_cut_off) || own.members.as_ref() > Some(members) {
        return None;
    }
    let pair = members.edition();
    let was_held = mandate.is_some_and(|it| (it.system, it.pair) == (system, pair));
    let claim = if was_held { Claim::Waived } else { Claim::Declined };
    Some(Mandate { system, pair, claim, tenure: None }).filter(|new| new.may_replace(mandate))
}

/// Whether the stop of a member is only the restart after its failed promotion, for which the other may be the reason.
pub fn is_restarting(own: &Report, peers: &Reports, not_promoted_for: Option<Duration>) -> bool {
    not_promoted_for.is_some_and(|time| time < RECOVERY_TIME)
        && own.has_vote
        && own.ailment.is_none()
        && own.state != State::Crashed
        && peers.values().all(|report| report.primary().is_none())
}

/// Whether a member whose resource is stopped should waive.
pub fn is_summoned(node: &NodeName, peers: &Reports) -> bool {
    peers.iter().any(|(other, report)| report.summons_partner && report.partner(other) == Some(node))
}

fn can_inherit(report: &Report) -> bool {
    report.has_vote
        && report.state != State::Crashed
        && matches!(report.ailment, None | Some(Ailment::Unconfirmed))
        && (report.primary().is_some() || report.proof > Proof::Missing)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Primary;
    use crate::pair::tests::paired;

    #[test]
    fn a_mandate_is_taken_or_waived_once() {
        let held = paired().pair.mandate.unwrap();
        let with = |claim| Mandate { claim, ..held };
        for last in [Claim::Taken, Claim::Waived, Claim::Declined].map(with) {
            assert!(last.may_replace(Some(&held)));
            assert!(
                ![Claim::Held, Claim::Taken, Claim::Waived]
                    .iter()
                    .any(|&it| with(it).may_replace(Some(&last)))
            );
            let later = Edition { version: held.pair.version + 2, ..held.pair };
            assert!(Mandate { pair: later, ..held }.may_replace(Some(&last)));
        }
    }

    #[test]
    fn a_member_waives_only_for_a_peer_that_can_go_on() {
        let view = paired();
        let own = crate::Member::default().decide(&view).report;
        let claim = |own: &Report, peer: Report, is_leaving| {
            let peers = [("b".into(), peer)].into();
            waiver(&view.node, own, view.pair.mandate.as_ref(), &peers, is_leaving).map(|it| it.claim)
        };
        let primary = |asks_for_waiver| Report {
            state: State::Primary(Primary { asks_for_waiver, ..Primary::default() }),
            ..own.clone()
        };
        assert_eq!(claim(&own, primary(false), false), None);
        assert_eq!(claim(&own, primary(true), false), Some(Claim::Waived));
        assert_eq!(claim(&Report::default(), primary(false), false), Some(Claim::Waived));
        assert_eq!(claim(&own, own.clone(), true), Some(Claim::Waived));
        assert_eq!(claim(&own, Report { proof: Proof::Missing, ..own.clone() }, true), None);
        assert_eq!(claim(&own, Report { ailment: Some(Ailment::Stopped), ..primary(true) }, true), None);
    }
}
