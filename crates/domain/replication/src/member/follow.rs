// SPDX-License-Identifier: GPL-2.0-or-later
//! Following a primary, after a rewind or a copy if need be (rules D7 and D9).

use super::{Course, Member, Need, Step, configure, has_vote, is_complete, once_started, standby_settings};
use crate::{
    Condition, Job, Log, Lsn, Members, Obstacle, Position, Primary, Record, Report, Server, Source, Stage,
    Stamp, State, View,
};
use model::{Flaw, NodeName, flaw};

/// The parts of a primary's report.
struct Leader<'a> {
    node: &'a NodeName,
    system: u64,
    members: &'a Members,
    log: &'a Log,
    primary: &'a Primary,
}

impl<'a> Leader<'a> {
    fn of(node: &'a NodeName, report: &'a Report) -> Option<Leader<'a>> {
        let (members, log, primary) = (report.members.as_ref()?, report.log.as_ref()?, report.primary()?);
        Some(Leader { node, system: report.system?, members, log, primary })
    }

    fn source(&self) -> Source {
        Source { node: self.node.clone(), timeline: Some(self.members.timeline) }
    }

    /// Returns the record of a member that follows this primary.
    fn record(&self, old: Option<&Record>, condition: Condition) -> Record {
        let timeline = self.members.timeline;
        let old = old.filter(|old| old.system == self.system && old.members.era == self.members.era);
        Record {
            system: self.system,
            members: old.map_or(self.members, |old| self.members.max(&old.members)).clone(),
            reserved: old.map_or(timeline, |old| old.reserved.max(timeline)),
            floor: timeline,
            pledge: None,
            earlier: Vec::new(),
            condition,
            held: old
                .filter(|_| condition == Condition::Complete)
                .map_or(Position::default(), |old| old.held),
            witnessed: old.map(|old| old.witnessed.clone()).unwrap_or_default(),
            archived: old.and_then(|old| old.archived),
        }
    }

    /// Whether timelines mean the same to this primary and to the owner of `record`, whose log ends at `end`.
    fn shares_timelines(&self, record: &Record, end: Position) -> bool {
        let (own, era) = (record.members.era, self.members.era);
        // Only the first era is certain to be the parent of the next.
        own == era || (own.number, era.number) == (0, 1) && end.timeline < era.timeline
    }
}

impl Member {
    pub(super) fn follow(&mut self, view: &View, node: &NodeName, report: &Report) -> Course {
        self.campaign = None;
        let Some(leader) = Leader::of(node, report) else { return (State::Waiting, None) };
        let is_member = leader.members.names.contains(&view.node);
        if !is_member
            && !view.is_replica
            && view.wanted.as_ref().is_none_or(|wanted| !wanted.contains(&view.node))
        {
            return blocked(view, Obstacle::NotListed);
        }
        let record = view.record.as_ref().filter(|record| record.system == leader.system);
        let is_unusable = record.is_some_and(|record| record.condition == Condition::Unusable);
        if view.data.as_ref().is_some_and(|data| data.system != leader.system) && !is_unusable {
            return (State::Blocked(Obstacle::OtherDatabase), None);
        }
        // Without a record, nothing shows that its last timeline began with an election, and has a number of its own.
        if record.is_none() && view.data.as_ref().is_some_and(|data| !data.is_standby) {
            return copy(view, &leader, Need::Unusable);
        }
        // Nor does anything but the stamp show that its timelines are those of this era.
        let is_of_other_era =
            |stamp: Stamp| stamp.system() == leader.system && stamp.era() != leader.members.era;
        if record.is_none()
            && view.stamp.is_some_and(is_of_other_era)
            && view.data.as_ref().is_some_and(|data| data.backup.is_none())
        {
            return copy(view, &leader, Need::ForcedPromotion);
        }
        // A former primary's data becomes a standby's before its record changes, or it would look promoted by hand.
        if view.server == Server::Stopped
            && !is_unusable
            && view.log().is_some()
            && view.data.as_ref().is_some_and(|data| !data.is_standby)
        {
            return (State::Starting, configure(view, standby_settings(view, None)));
        }
        if let Some(course) = record.and_then(|record| keep_promises(view, record, &leader)) {
            return course;
        }
        let Some(log) = view.log().filter(|_| !is_unusable) else {
            return self.without_usable_data(view, &leader);
        };
        if record.is_some_and(|record| !leader.shares_timelines(record, log.end)) {
            return copy(view, &leader, Need::ForcedPromotion);
        }
        // A later timeline in the log shows that the report is outdated. A rewind could remove that timeline's commits.
        if record.is_some() && log.end.timeline > leader.members.timeline {
            return (once_started(view, State::Waiting), configure(view, standby_settings(view, None)));
        }
        if !leader.log.descends_from(log.end) && !flaw::has(Flaw::PgSkipsAncestry) {
            return self.diverged(view, record, log, &leader);
        }
        let is_streaming = matches!(&view.server, Server::Standby(standby) if standby.is_streaming);
        if log.end.lsn < leader.primary.oldest && !is_streaming {
            return copy(view, &leader, Need::MissingWal);
        }
        if matches!(view.job, Some(Job::Copying(_) | Job::Copied(_))) {
            return (State::Copying, Some(Step::CancelCopy));
        }
        let is_abandoned = |timeline| !leader.log.descends_from(Position { timeline, lsn: Lsn(0) });
        if matches!(&view.server, Server::Standby(standby) if standby.later_timeline.is_some_and(is_abandoned))
        {
            return (State::Connecting, Some(Step::Stop));
        }
        stream(view, record, log, &leader, is_streaming)
    }

    fn without_usable_data(&mut self, view: &View, leader: &Leader<'_>) -> Course {
        match view.log() {
            Some(log) if std::mem::take(&mut self.may_rewind) && view.server == Server::Stopped => {
                (State::Rewinding, Some(Step::Rewind(leader.node.clone(), log.common_end(leader.log))))
            }
            _ => copy(view, leader, if view.data.is_some() { Need::Unusable } else { Need::Empty }),
        }
    }

    /// A rewind changes the data in place. It waits until a majority has everything that it could destroy.
    fn diverged(&mut self, view: &View, record: Option<&Record>, log: &Log, leader: &Leader<'_>) -> Course {
        // After a forced promotion, the records that a rewind removes may be acknowledged commits.
        if record.is_some_and(|record| record.members.era != leader.members.era) {
            return copy(view, leader, Need::ForcedPromotion);
        }
        let can_rewind = has_vote(view) && view.data.as_ref().is_some_and(|data| data.can_rewind);
        let Some(record) = record.filter(|_| can_rewind) else { return copy(view, leader, Need::NoRewind) };
        if leader.primary.stage == Stage::Overdue {
            return copy(view, leader, Need::Unconfirmed);
        }
        if matches!(view.job, Some(Job::Copying(_) | Job::Copied(_))) {
            return (State::Diverged, Some(Step::CancelCopy));
        }
        let is_safe = leader.primary.stage == Stage::Confirmed || flaw::has(Flaw::PgRewindsEarly);
        let is_due = is_safe && leader.primary.is_checkpointed;
        self.may_rewind &= is_due;
        let step = match &view.server {
            Server::Stopped if self.may_rewind => {
                Some(Step::Store(leader.record(Some(record), Condition::Unusable)))
            }
            Server::Standby(standby)
                if is_due
                    && view.is_frozen()
                    && (standby.replayed >= Some(log.end.lsn) || standby.is_closed) =>
            {
                // The question shows that the primary admits this member, before the data is put at risk.
                ask(view, leader).or_else(|| {
                    self.may_rewind = true;
                    Some(Step::Stop)
                })
            }
            _ => configure(view, standby_settings(view, None)),
        };
        (State::Diverged, step)
    }
}

fn blocked(view: &View, obstacle: Obstacle) -> Course {
    let is_running = view.record.is_some() && matches!(view.server, Server::Standby(_));
    (State::Blocked(obstacle), configure(view, standby_settings(view, None)).filter(|_| is_running))
}

/// Returns `None` if the member has promised nothing that forbids it to follow `leader`.
fn keep_promises(view: &View, record: &Record, leader: &Leader<'_>) -> Option<Course> {
    if record.members.era > leader.members.era {
        return Some(blocked(view, Obstacle::LaterEra));
    }
    let is_allowed = record.members.era < leader.members.era || leader.members.timeline >= record.promised();
    if is_allowed || flaw::has(Flaw::PgFollowsOlder) {
        return None;
    }
    // Only an outdated report shows a primary below the floor.
    let Some(pledge) = &record.pledge else { return Some((once_started(view, State::Waiting), None)) };
    // A candidate never returns to a campaign, and notes a win in its members before it is promoted.
    let has_lost = |report: &Report| {
        let is_running = report.state == State::Candidate && report.pledge.as_ref() == Some(pledge);
        let has_not_won = report.members.as_ref().is_some_and(|members| members.timeline < pledge.timeline);
        report.reserved >= pledge.timeline && !is_running && has_not_won
    };
    let is_void = match pledge.candidate == view.node {
        true => record.members.timeline < pledge.timeline,
        false => view.peers.get(&pledge.candidate).is_some_and(has_lost),
    };
    Some(match is_void {
        true => (State::Connecting, Some(Step::Store(record.released()))),
        false => blocked(view, Obstacle::Pledged(pledge.candidate.clone())),
    })
}

/// Returns the step that asks for the primary's position, unless that is known.
fn ask(view: &View, leader: &Leader<'_>) -> Option<Step> {
    let is_known = view.target.is_some_and(|target| target.timeline == leader.members.timeline);
    (!is_known).then(|| Step::AskPosition(leader.node.clone()))
}

fn stream(
    view: &View,
    record: Option<&Record>,
    log: &Log,
    leader: &Leader<'_>,
    is_streaming: bool,
) -> Course {
    let source = Some(leader.source());
    let is_attached = view.settings.as_ref().is_some_and(|it| it.source == source);
    // The ancestry is proved only for a log that another source cannot extend meanwhile.
    let settings = standby_settings(view, source.filter(|_| is_attached || view.is_frozen()));
    let state =
        if is_streaming && is_attached { State::Streaming } else { once_started(view, State::Connecting) };
    let condition = if is_complete(view) { Condition::Complete } else { Condition::CatchingUp };
    let following = leader.record(record, condition);
    let may_attach = record.is_some_and(|record| {
        record.members.era == leader.members.era
            && record.promised() == following.floor
            && record.condition == condition
    });
    // A standby of another manager keeps its connection until ours is known to work.
    let question = ask(view, leader).filter(|_| condition != Condition::Complete);
    let step = question.or_else(|| configure(view, settings).filter(|_| may_attach)).or_else(|| {
        if record != Some(&following) {
            return Some(Step::Store(following));
        }
        let has_caught_up = state == State::Streaming
            && view.target.is_some_and(|target| log.contains(target))
            && log.end >= view.witnessed(&following, &view.node);
        (condition != Condition::Complete && has_caught_up).then_some(Step::Store(Record {
            condition: Condition::Complete,
            held: log.end,
            ..following
        }))
    });
    (state, step)
}

/// The old data keeps its vote until the copy is complete, and passes it on: a copy has the first record of the primary's
/// timeline, and all that this member has confirmed on it. Otherwise a majority could be without a vote at once.
fn copy(view: &View, leader: &Leader<'_>, need: Need) -> Course {
    let keeps_vote =
        has_vote(view) && view.record.as_ref().is_some_and(|it| it.members.era == leader.members.era);
    // A later era has replaced this history, which must not be elected again if that primary fails (rule D16).
    if let Some(record) = view.record.as_ref().filter(|_| is_complete(view) && !keeps_vote) {
        let record = Record { condition: Condition::CatchingUp, ..record.clone() };
        return (State::Copying, Some(Step::Store(record)));
    }
    let condition = if keeps_vote { Condition::Complete } else { Condition::Unusable };
    let replaced = leader.record(view.record.as_ref(), condition);
    let is_attached = matches!(view.server, Server::Standby(_)) && !view.is_frozen();
    let step = match &view.job {
        _ if is_attached => configure(view, standby_settings(view, None)),
        Some(Job::Copying(source) | Job::Copied(source)) if *source != leader.source() => {
            Some(Step::CancelCopy)
        }
        Some(Job::Copying(_)) => None,
        Some(Job::Copied(_)) if view.server != Server::Stopped => Some(Step::Stop),
        Some(Job::Copied(_)) if view.record.as_ref() != Some(&replaced) => Some(Step::Store(replaced)),
        Some(Job::Copied(_)) => Some(Step::Replace),
        // A copy would slow the failover down, and a new database has no role for it yet.
        _ if leader.primary.stage == Stage::Unconfirmed => None,
        _ if may_fetch(view, need) => Some(Step::Fetch(leader.log.clone(), leader.primary.oldest)),
        _ => Some(Step::Copy(leader.source(), need)),
    };
    (State::Copying, step)
}

/// Whether the archive may spare the member a copy. A restored backup has none of its WAL yet.
fn may_fetch(view: &View, need: Need) -> bool {
    let is_backup = view.data.as_ref().is_some_and(|data| data.backup.is_some())
        && view.record.as_ref().is_none_or(|record| record.condition != Condition::Unusable);
    view.archive.is_configured
        && !view.archive.is_exhausted
        && (need == Need::MissingWal || need == Need::Unusable && is_backup)
}
