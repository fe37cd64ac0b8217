// SPDX-License-Identifier: GPL-2.0-or-later
//! A restored backup that the administrator makes the database (rule D16).

use super::{Course, Step, found, is_complete};
use crate::{Archived, Condition, Era, Job, Obstacle, Record, Server, State, View};

/// Returns `None` unless this member is asked to restore, and has something to do for that.
pub(super) fn course(view: &View) -> Option<Course> {
    if view.job == Some(Job::Recovering) {
        return Some((State::Recovering, None));
    }
    if view.restorer.as_ref() != Some(&view.node) || view.server != Server::Stopped {
        return None;
    }
    let refusal = Some((State::Blocked(Obstacle::NoBackup), None));
    let Some(data) = &view.data else { return refusal };
    if data.recovery.is_some() {
        // The recovery takes the archive's next timeline. If the record's was never archived, the result would pass for the recorded data.
        let complete = view.record.clone().filter(|record| record.condition == Condition::Complete);
        let step = complete
            .map_or(Step::Recover, |old| Step::Store(Record { condition: Condition::CatchingUp, ..old }));
        return Some((State::Recovering, Some(step)));
    }
    if view.announced.is_none() {
        return Some((State::Recovering, None));
    }
    if let Some(era) = view.unannounced().filter(|_| is_complete(view)) {
        return Some((State::Recovering, Some(Step::Announce(era))));
    }
    if is_complete(view) {
        let is_restored =
            view.record.as_ref().is_some_and(|it| it.members.version == 1 && it.members.era.number > 1);
        return refusal.filter(|_| !is_restored);
    }
    let Some(timeline) = view.log().filter(|_| !data.is_standby).map(|log| log.end.timeline) else {
        return refusal;
    };
    let mut record = found::first_record(&view.node, data.system, timeline);
    // With the gap, no member takes this era for the child of its own, and compares timelines with it.
    let number = view.last_era().saturating_add(2);
    record.members.era = Era::of(&view.node, number, timeline);
    record.members.version = 1;
    let archived = Archived::after_restore(view, &record);
    let record = Record { reserved: view.last_timeline(data.system), archived, ..record };
    Some((State::Recovering, Some(Step::Store(record))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::tests::{peer, standby};
    use crate::{Data, Member, Need, Obstacle, Primary, Recovery, Report, Stage, score};

    #[test]
    fn a_restore_holds_the_others_back_and_replaces_their_data() {
        let decide = |view: &View| Member::default().decide(view);
        let old = View { restorer: Some("b".into()), ..standby(&[(1, 10), (2, 20)]) };
        assert_eq!(decide(&old).report.state, State::Blocked(Obstacle::Restoring("b".into())));

        // The recovery has taken a number that the others have used without archiving it.
        let data = standby(&[(1, 5), (2, 30)]).data.map(|data| Data { is_standby: false, ..data });
        let peers = [("a".into(), peer(&[(1, 10), (7, 20)]))].into();
        let mut restored = View { node: "b".into(), server: Server::Stopped, data, peers, ..old.clone() };
        let unfinished = restored.data.clone().map(|it| Data { recovery: Some(Recovery::Targeted), ..it });
        let Some(Step::Store(given_up)) = decide(&View { data: unfinished.clone(), ..restored.clone() }).step
        else {
            panic!()
        };
        restored.record = Some(given_up);
        assert_eq!(decide(&View { data: unfinished, ..restored.clone() }).step, Some(Step::Recover));
        let Some(Step::Store(record)) = decide(&restored).step else { panic!() };
        assert_eq!(record.reserved, 7);
        let era = record.members.era;
        restored.record = Some(record);
        let announcing = decide(&restored);
        assert_eq!(
            (announcing.report.state, announcing.step),
            (State::Recovering, Some(Step::Announce(era)))
        );
        restored.announced = Some(era);
        let report = decide(&restored).report;
        assert_eq!((&report.state, report.has_vote), (&State::Starting, true));

        let waiting = || Report { state: State::Waiting, ..peer(&[(1, 10), (2, 20)]) };
        let reports = [("a".into(), waiting()), ("b".into(), report.clone()), ("c".into(), waiting())].into();
        assert!(score(&"a".into(), &reports, false).value() < 0);
        let state = State::Primary(Primary { stage: Stage::Confirmed, ..Primary::default() });
        let peers = [("b".into(), Report { state, ..report })].into();
        let mut replaced = View { restorer: None, peers, ..old };
        let Some(Step::Store(record)) = decide(&replaced).step else { panic!() };
        replaced.record = Some(record);
        assert!(!decide(&View { peers: Default::default(), ..replaced.clone() }).report.has_vote);
        let step = decide(&replaced).step;
        assert!(matches!(step, Some(Step::Copy(_, Need::ForcedPromotion))), "{step:?}");
    }
}
