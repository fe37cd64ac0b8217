// SPDX-License-Identifier: GPL-2.0-or-later
//! When a member of a pair holds its mandate, and when it may take it (rules D18 and D19).

use crate::{Claim, Goal, Mandate, Proof, Record, Report, Tenure, View};
use model::witness::{Ruling, Verdict};
use model::{Flaw, NodeName, flaw};
use std::collections::BTreeMap;

/// The arbiter's word.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Witness {
    /// The node has no witness.
    #[default]
    Absent,
    /// The node may have one, and nothing is known.
    Unknown,
    Ruled(Ruling),
}

/// The part of a view that only a pair needs. It was read after the peers' reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Pair {
    /// As it is on the disk.
    pub mandate: Option<Mandate>,
    /// The last waiver of each other node, of any age.
    pub waivers: BTreeMap<NodeName, Mandate>,
    pub witness: Witness,
    /// As in a [`Tenure`]; `None` if it is not known.
    pub session: Option<u64>,
    /// Whether this node has quorum, and the cluster manager has the other member's node as fenced or shut down.
    pub is_peer_down: bool,
    /// Whether a primary's commits have waited for its standby for some seconds.
    pub is_stalled: bool,
}

impl Pair {
    pub(crate) fn tenure(&self) -> Option<Tenure> {
        let meeting = match self.witness {
            Witness::Absent => None,
            Witness::Unknown => return None,
            Witness::Ruled(ruling) => Some(ruling.meeting),
        };
        Some(Tenure { meeting, session: self.session? })
    }

    fn ruling(&self) -> Option<Ruling> {
        if let Witness::Ruled(ruling) = self.witness { Some(ruling) } else { None }
    }

    fn verdict(&self) -> Option<Verdict> {
        self.ruling()?.verdict()
    }

    /// Whether no witness parts the nodes at present, so that only fencing does.
    pub fn relies_on_fencing(&self) -> bool {
        self.witness == Witness::Absent || self.verdict() == Some(Verdict::Contested)
    }

    /// Whether the peer's tenure has ended.
    fn is_peer_out(&self) -> bool {
        self.verdict() == Some(Verdict::Won) || self.relies_on_fencing() && self.is_peer_down
    }

    /// Whether nothing shows that the nodes are apart.
    pub(crate) fn is_together(&self) -> bool {
        self.witness != Witness::Unknown && self.verdict().is_none() && !self.is_peer_out()
    }

    /// Whether the peer is out, and cannot have gone on since this node's mandate was last held.
    pub(crate) fn has_outlasted(&self, record: &Record) -> bool {
        let Some(held) = self.usable(record).and_then(|mandate| mandate.tenure) else { return false };
        let is_unbroken = match self.ruling().filter(|it| it.verdict() == Some(Verdict::Won)) {
            Some(ruling) => held.meeting == Some(ruling.meeting),
            None => Some(held) == self.tenure(),
        };
        self.is_peer_out() && (is_unbroken || flaw::has(Flaw::PgSurvivorUnproven))
    }

    fn usable(&self, record: &Record) -> Option<&Mandate> {
        self.mandate.as_ref().filter(|mandate| mandate.is_for(record) && !mandate.is_waiver())
    }

    pub(crate) fn is_taken(&self, record: &Record) -> bool {
        self.usable(record).is_some_and(|mandate| mandate.claim == Claim::Taken)
    }
}

impl View {
    /// Returns the claim with which the other member has given its mandate up.
    fn waiver_of_peer(&self, record: &Record) -> Option<Claim> {
        let waiver = self.pair.waivers.get(record.members.partner(&self.node)?)?;
        (waiver.is_for(record) && waiver.is_waiver()).then_some(waiver.claim)
    }

    /// Returns the worth of this member's mandate.
    pub(crate) fn proof(&self, record: &Record) -> Proof {
        let Some(mandate) = self.pair.usable(record) else { return Proof::Missing };
        let is_heir = mandate.claim == Claim::Taken && !record.may_have_elected_other(&self.node);
        if is_heir || self.pair.has_outlasted(record) {
            Proof::Complete
        } else if mandate.tenure.is_some() && mandate.tenure == self.pair.tenure() {
            Proof::Present
        } else if mandate.claim == Claim::Held {
            Proof::Earlier
        } else {
            Proof::Missing
        }
    }

    /// Returns the mandate that this member should store. `own` is its report of this view.
    pub(crate) fn next_mandate(&self, own: &Report) -> Option<Mandate> {
        let record = self.record.as_ref().filter(|_| own.has_vote)?;
        let partner = record.members.partner(&self.node)?;
        let (pair, waiver) = (&self.pair, self.waiver_of_peer(record));
        let held = pair.usable(record).and_then(|mandate| mandate.tenure);
        let (takes, holds) = if own.primary().is_some() {
            // A report shows that the partner is back, and that the arbiter or the CIB has yet to notice.
            let is_out = pair.is_peer_out() || flaw::has(Flaw::PgAloneUnproven);
            (waiver.is_some() || is_out && !self.peers.contains_key(partner), pair.is_together())
        } else {
            let inherits = waiver == Some(Claim::Waived) && pair.usable(record).is_some();
            let echo = self
                .peers
                .get(partner)
                .filter(|it| it.system == own.system && it.members == own.members)
                .and_then(|it| it.primary()?.confirms);
            (inherits || self.goal == Goal::Primary && pair.has_outlasted(record), echo == pair.tenure())
        };
        let (claim, tenure) = match (takes, holds) {
            (true, _) => (Claim::Taken, held),
            (false, true) => (Claim::Held, Some(pair.tenure()?)),
            (false, false) => return None,
        };
        let mandate = Mandate { system: record.system, pair: record.members.edition(), claim, tenure };
        mandate.may_replace(pair.mandate.as_ref()).then_some(mandate)
    }

    /// Whether a primary has neither taken its mandate nor a reason to.
    pub(crate) fn may_confirm(&self, record: &Record) -> bool {
        self.pair.is_together() && !self.pair.is_taken(record) && self.waiver_of_peer(record).is_none()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::view::tests::standby;
    use crate::{Era, Member, Names, Step};

    /// Returns the view of `a`, which holds its mandate in a pair with `b`, and has no report of that.
    pub(crate) fn paired() -> View {
        let mut view = standby(&[(1, 10)]);
        let record = view.record.as_mut().unwrap();
        (record.members.names, record.members.is_pair) = (Names::from(["a".into(), "b".into()]), true);
        view.wanted = Some(record.members.names.clone());
        view.pair = Pair { witness: ruled(None, 7), session: Some(1), ..Pair::default() };
        let (pair, tenure) = (record.members.edition(), view.pair.tenure());
        view.pair.mandate = Some(Mandate { system: 1, pair, claim: Claim::Held, tenure });
        view
    }

    fn ruled(verdict: Option<Verdict>, meeting: u64) -> Witness {
        Witness::Ruled(Ruling {
            alone: verdict.map(|it| (4, it)),
            is_current: true,
            meeting,
            ..Ruling::default()
        })
    }

    fn is_promoted(mut view: View) -> bool {
        view.goal = Goal::Primary;
        let mut member = Member::default();
        (0..10).any(|_| {
            let decision = member.decide(&view);
            view.pair.mandate = decision.mandate.or(view.pair.mandate);
            match decision.step {
                Some(Step::Store(record)) => view.record = Some(record),
                Some(Step::Configure(settings)) => view.settings = Some(settings),
                step => return matches!(step, Some(Step::Promote(_))),
            }
            false
        })
    }

    #[test]
    fn a_standby_is_promoted_alone_only_in_the_tenure_of_its_mandate() {
        use Verdict::{Contested, Lost, Won};
        for (witness, session, is_peer_down, expected) in [
            (ruled(Some(Won), 7), 1, false, true),
            (ruled(Some(Won), 7), 2, false, true),
            (ruled(Some(Won), 8), 1, true, false),
            (ruled(Some(Contested), 7), 1, true, true),
            (ruled(Some(Contested), 7), 1, false, false),
            (ruled(Some(Contested), 7), 2, true, false),
            (ruled(Some(Contested), 8), 1, true, false),
            (ruled(Some(Lost), 7), 1, true, false),
            (ruled(None, 7), 1, true, false),
            (Witness::Unknown, 1, true, false),
            (Witness::Absent, 1, true, false),
        ] {
            let mut view = paired();
            view.pair = Pair { witness, session: Some(session), is_peer_down, ..view.pair };
            assert_eq!(is_promoted(view), expected, "{witness:?}, {session}, {is_peer_down}");
        }
    }

    #[test]
    fn a_member_that_has_missed_a_new_era_is_promoted_only_with_consent() {
        let mut view = paired();
        view.pair.witness = ruled(Some(Verdict::Won), 7);
        assert!(is_promoted(view.clone()));
        assert!(!is_promoted(View { announced: None, ..view.clone() }));
        view.announced = Some(Era::of(&"b".into(), 2, 5));
        assert!(!is_promoted(view.clone()));
        let reports = [("a".into(), Member::default().decide(&view).report)].into();
        assert!(crate::score(&"a".into(), &reports, false).value() < 0);

        (view.consent, view.goal) = (crate::view::tests::consent(&view), Goal::Primary);
        let (mut member, era) = (Member::default(), Era::of(&"a".into(), 3, 6));
        loop {
            match member.decide(&view).step {
                Some(Step::Store(record)) => view.record = Some(record),
                Some(Step::Configure(settings)) => view.settings = Some(settings),
                step => break assert_eq!(step, Some(Step::Announce(era))),
            }
        }
        view.announced = Some(era);
        assert_eq!(member.decide(&view).step, Some(Step::Promote(6)));
    }

    #[test]
    fn a_waiver_is_void_for_a_member_that_has_voted_for_its_author() {
        let with = |claim| {
            let mut view = paired();
            view.pair.waivers.insert("b".into(), Mandate { claim, ..view.pair.mandate.unwrap() });
            view
        };
        assert!(is_promoted(with(Claim::Waived)) && !is_promoted(with(Claim::Declined)));
        let mut voted = with(Claim::Waived);
        voted.record = voted.record.map(|record| record.pledged(2, &"b".into()));
        assert!(!is_promoted(voted));
    }
}
