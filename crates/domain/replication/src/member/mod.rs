// SPDX-License-Identifier: GPL-2.0-or-later
//! The decisions of one member. Each looks at the present state and names one step, so a member can be interrupted after any.

mod campaign;
mod follow;
mod found;
mod invariants;
mod lead;
mod restore;
mod salvage;

use crate::{
    Condition, Era, Goal, Job, Log, Lsn, Mandate, Obstacle, Position, Primary, Prospect, Quorum, Record,
    Recovery, Report, Server, Settings, Source, Stage, State, Survey, Timeline, View,
};
use model::{Flaw, NodeName, flaw};
use salvage::Salvage;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// Replaces the record, durably.
    Store(Record),
    /// Starts the server as a standby, with settings that have no source (rule D3).
    Start(Settings),
    /// Makes the next start use the settings of the last one that worked (rule D24).
    FallBack,
    /// Begins a fast shutdown.
    Stop,
    /// Changes the settings of the running server, and ends a WAL receiver that has others.
    Configure(Settings),
    /// Stores a new era in the CIB.
    Announce(Era),
    Promote(Timeline),
    Checkpoint,
    /// Asks a primary, over a replication connection, how far it has flushed its WAL.
    AskPosition(NodeName),
    /// Saves the WAL from this LSN on, and begins a rewind.
    Rewind(NodeName, Lsn),
    /// Begins a copy beside the data folder.
    Copy(Source, Need),
    CancelCopy,
    /// Gets the next file of this history from the archive. The member needs its WAL at least up to the LSN.
    Fetch(Log, Lsn),
    /// Begins to recover a restored backup up to its target, without clients.
    Recover,
    /// Sets the data aside, and puts the copy in its place. An interruption is made good before the next decision.
    Replace,
}

/// The reason for a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Need {
    Empty,
    /// The data is damaged, half rewound, or from a promotion without an election.
    Unusable,
    ForcedPromotion,
    /// The primary has removed WAL that the member lacks.
    MissingWal,
    /// The member has diverged, and lacks a vote or what `pg_rewind` needs.
    NoRewind,
    /// The member has diverged, and no majority confirms the primary's timeline.
    Unconfirmed,
    /// The member has diverged from the archive's newest history, and is to be promoted with that. Only a backup can help.
    Salvage,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// True of the view, before the step.
    pub report: Report,
    pub step: Option<Step>,
    /// To be stored if it [may replace](Mandate::may_replace) the last one. It is on another disk, so its failure holds up no step.
    pub mandate: Option<Mandate>,
    /// Whether the member may now be promoted without a majority.
    pub accepts_loss: bool,
    /// Asks what the archive has, for as long as the member needs a forced promotion (rule D22).
    pub survey: Option<Survey>,
    /// Whether the attribute of a restore is to be withdrawn, once the report keeps the others from an election (rule D16).
    pub ends_restore: bool,
}

/// A state and the next step.
type Course = (State, Option<Step>);

/// The state that a member keeps between decisions. It may lose this at any time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Member {
    /// The timeline for which it asks for votes. No number is used twice.
    campaign: Option<Timeline>,
    leadership: Option<lead::Leadership>,
    /// Whether the server was stopped for a rewind, after it had replayed all of its WAL.
    may_rewind: bool,
    salvage: Option<Salvage>,
    /// Whether it has led or streamed since its start.
    has_served: bool,
    /// Whether its last report was that of a member without a primary.
    is_waiting: bool,
}

impl Member {
    /// Whether the whole database may have been stopped since this member last served.
    pub const fn is_cold(&self) -> bool {
        !self.has_served
    }

    /// Whether the next view needs [`View::restorer`]. A restore begins with all members stopped.
    pub fn reads_restorer(&self, view: &View) -> bool {
        self.is_cold() && !view.has_primary()
    }

    /// Whether [`View::announced`] has to be read again (rule D21), after the restorer. The administrator deletes the property to keep
    /// an earlier history.
    pub fn reads_era(&self, view: &View) -> bool {
        let is_to_campaign = view.goal == Goal::Primary
            && self.campaign.is_none()
            && matches!(view.server, Server::Standby(_));
        view.is_replaced()
            || !view.has_primary() && (self.is_cold() || view.announced.is_none() || is_to_campaign)
    }

    pub const fn reads_consent(&self) -> bool {
        self.is_waiting || self.salvage.is_some()
    }

    pub fn decide(&mut self, view: &View) -> Decision {
        if view.goal != Goal::Primary || view.server == Server::Crashed {
            self.campaign = None;
        }
        if !matches!(view.server, Server::Primary(_) | Server::Busy) {
            self.leadership = None;
        }
        let has_primary = view.has_primary() || matches!(view.server, Server::Primary(_));
        self.salvage.take_if(|salvage| has_primary || salvage.is_withdrawn(view));
        let (state, step) = self.course(view);
        let record = view.record.as_ref();
        // Voters release their pledges once a report shows that the campaign is over.
        let is_candidate =
            self.campaign.is_some_and(|it| record.is_some_and(|record| record.is_pledged(it, &view.node)));
        let state = if is_candidate { State::Candidate } else { state };
        self.has_served |= state == State::Streaming || matches!(view.server, Server::Primary(_));
        self.is_waiting = matches!(state, State::Waiting | State::Candidate);
        let surveys = view.archive.is_configured && state == State::Waiting && salvage::is_stuck(view);
        let prospect = view.holdings().map_or(Prospect::Pending, |it| it.prospect(view.archive.has_backups));
        let is_salvaging = state == State::Recovering && self.salvage.is_some();
        let is_restoring = matches!(state, State::Recovering | State::Blocked(Obstacle::NoBackup));
        let mut log = view.log().cloned();
        if let Some(log) = &mut log {
            log.forks.drain(..log.forks.len().saturating_sub(Log::FORKS_MAX));
        }
        let of_pair = record.filter(|record| record.members.is_pair && has_vote(view));
        let report = Report {
            state,
            tenure: of_pair.and_then(|_| view.pair.tenure()),
            proof: of_pair.map(|record| view.proof(record)).unwrap_or_default(),
            system: view.data.as_ref().map(|data| data.system),
            log,
            members: record.map(|record| record.members.clone()),
            has_vote: has_vote(view),
            is_replaced: view.is_replaced(),
            held: record.map(|record| record.held).unwrap_or_default(),
            witnessed: record.map(|record| record.witnessed.clone()).unwrap_or_default(),
            was_primary: view.data.as_ref().is_some_and(|data| !data.is_standby),
            reserved: record.map_or(0, |record| record.reserved),
            pledge: record.and_then(|record| record.pledge.clone()),
            is_frozen: view.is_frozen() || flaw::has(Flaw::PgVotesAttached),
            is_closed: matches!(&view.server, Server::Standby(standby) if standby.is_closed),
            prospect: (surveys || is_salvaging).then_some(prospect),
            ..Report::default()
        };
        Decision {
            mandate: view.next_mandate(&report),
            report,
            step,
            accepts_loss: self.archived_timeline().is_some(),
            survey: Survey::of(view).filter(|_| surveys),
            ends_restore: view.restorer.as_ref() == Some(&view.node) && !is_restoring,
        }
    }

    /// Returns the archive's highest timeline, if a forced promotion may begin.
    fn archived_timeline(&self) -> Option<Timeline> {
        self.salvage.as_ref()?.result()
    }

    fn course(&mut self, view: &View) -> Course {
        if view.job == Some(Job::Rewinding) {
            return (State::Rewinding, None);
        }
        if let Some(course) = restore::course(view) {
            return course;
        }
        if is_in_recovery(view) {
            return (State::Blocked(Obstacle::UnfinishedRecovery), None);
        }
        if let Some(record) = &view.record {
            if view.job == Some(Job::Finished) && record.condition == Condition::Unusable {
                let record =
                    Record { condition: Condition::CatchingUp, held: Default::default(), ..record.clone() };
                return (State::Starting, Some(Step::Store(record)));
            }
            if is_promoted_by_hand(view, record) && record.condition != Condition::Unusable {
                return (
                    State::Diverged,
                    Some(Step::Store(Record { condition: Condition::Unusable, ..record.clone() })),
                );
            }
        }
        match (&view.server, view.goal) {
            (Server::Primary(_) | Server::Busy, Goal::Handover) => {
                (self.leading(view, Some(Stage::Leaving)), None)
            }
            (_, Goal::Handover) => (State::Starting, None),
            (Server::Crashed, _) if view.can_fall_back && !flaw::has(Flaw::PgNeverFallsBack) => {
                (State::Starting, Some(Step::FallBack))
            }
            (Server::Crashed, _) => (State::Crashed, None),
            (Server::Busy, _) => self.without_answer(view),
            (Server::Primary(flushed), _) => self.as_primary(view, flushed),
            (Server::Stopped | Server::Standby(_), _) => match view.primary() {
                Some((node, report)) => self.follow(view, node, report),
                None => self.without_primary(view),
            },
        }
    }

    /// Returns the state of a member whose server cannot be asked.
    fn leading(&self, view: &View, stage: Option<Stage>) -> State {
        self.leadership.as_ref().map_or(State::Starting, |leadership| {
            State::Primary(Primary { stage: stage.unwrap_or(leadership.stage(view)), ..Primary::default() })
        })
    }

    fn without_primary(&mut self, view: &View) -> Course {
        self.may_rewind = false;
        let restorer = view.restorer.as_ref().filter(|node| **node != view.node);
        let has_copy = matches!(view.job, Some(Job::Copying(_) | Job::Copied(_)));
        if self.salvage.is_none() && restorer.is_none() && !has_copy {
            self.salvage = Salvage::begin(view);
        }
        if let (Some(salvage), Some(record)) = (&mut self.salvage, &view.record)
            && let Some(course) = salvage.course(view, record)
        {
            self.campaign = None;
            return course;
        }
        if has_copy {
            return (State::Copying, Some(Step::CancelCopy));
        }
        if let Some(node) = restorer {
            return (State::Blocked(Obstacle::Restoring(node.clone())), None);
        }
        let Some(data) = &view.data else { return (State::Empty, None) };
        let Some(record) = &view.record else { return found::without_record(view) };
        if data.system != record.system {
            return (State::Blocked(Obstacle::OtherDatabase), None);
        }
        if record.condition == Condition::Unusable || data.log.is_none() {
            return (State::Empty, salvage::first_wal(view, record));
        }
        self.elect(view, record)
    }
}

/// Rules D2 and D21.
fn has_vote(view: &View) -> bool {
    is_complete(view) && !view.is_replaced()
}

/// Whether the data has all that this member has confirmed in the era of its record.
fn is_complete(view: &View) -> bool {
    is_current(view) && !is_in_recovery(view)
}

fn is_current(view: &View) -> bool {
    let (Some(record), Some(data), Some(log)) = (&view.record, &view.data, view.log()) else { return false };
    let is_complete =
        record.condition == Condition::Complete && log.end >= record.held && !view.is_superseded();
    data.system == record.system
        && !is_promoted_by_hand(view, record)
        && (is_complete || flaw::has(Flaw::PgIncompleteVotes))
}

/// Rule D14.
fn is_in_recovery(view: &View) -> bool {
    // Unusable data is never started, and a fresh copy is the primary's.
    let is_unusable = view.record.as_ref().is_some_and(|record| record.condition == Condition::Unusable);
    match view.data.as_ref().and_then(|data| data.recovery) {
        None => false,
        _ if is_unusable || view.job == Some(Job::Finished) => false,
        Some(Recovery::Targeted) => true,
        // The member's own promotion was interrupted, or has left `recovery.signal` behind.
        Some(Recovery::Open) => !is_current(view),
    }
}

/// Whether the recorded database has left recovery without an election. Its timeline would outrank others that have more commits.
fn is_promoted_by_hand(view: &View, record: &Record) -> bool {
    let (Some(data), Some(log)) = (&view.data, view.log()) else { return false };
    // A promotion can be interrupted before its first record. The log then ends where the election has left it.
    // It can also have forked before that position, if nothing showed how far the server had replayed (rule D4).
    let has_all = record.held == Position::default() || log.descends_from(record.held);
    let is_on = |timeline| log.end.timeline == timeline && has_all;
    let is_elected = record.won(&view.node).is_some_and(|timeline| is_on(timeline) || log.end == record.held);
    data.system == record.system && !data.is_standby && !is_elected
}

/// Returns the settings of a standby. It names standbys that it does not have, so that no commit is acknowledged if it is
/// promoted by hand.
fn standby_settings(view: &View, source: Option<Source>) -> Settings {
    let quorum = view.record.as_ref().and_then(|record| view.quorum(&record.members));
    Settings { source, quorum: quorum.map(|quorum| Quorum { timeline: 0, ..quorum }) }
}

/// Returns the step that gives the server these settings, if it lacks them.
fn configure(view: &View, settings: Settings) -> Option<Step> {
    match &view.server {
        Server::Stopped => Some(Step::Start(Settings { source: None, ..settings })),
        Server::Standby(standby) if standby.is_receiving && settings.source.is_none() => {
            Some(Step::Configure(settings))
        }
        _ => (view.settings.as_ref() != Some(&settings)).then_some(Step::Configure(settings)),
    }
}

/// Returns `state`, unless the server is still on its way to accepting connections.
fn once_started(view: &View, state: State) -> State {
    match &view.server {
        Server::Standby(standby) if standby.replayed.is_some() || standby.is_closed => state,
        _ => State::Starting,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Data;
    use crate::view::tests::standby;

    #[test]
    fn a_server_that_never_opens_is_promoted_and_checked_afterwards() {
        let mut view = View { goal: Goal::Primary, ..standby(&[(1, 10)]) };
        let Server::Standby(server) = &mut view.server else { panic!() };
        (server.replayed, server.is_closed) = (None, true);
        let mut member = Member::default();
        let last = std::iter::repeat_n((), 5).find_map(|()| {
            let Decision { report, step, .. } = member.decide(&view);
            view.peers.insert("b".into(), Report { state: State::Waiting, ..report });
            match step {
                Some(Step::Store(record)) => view.record = Some(record),
                Some(Step::Configure(settings)) => view.settings = Some(settings),
                step => return step,
            }
            None
        });
        assert_eq!(last, Some(Step::Promote(2)));
        for (fork, is_primary) in [(10, true), (9, false)] {
            let data = standby(&[(1, fork), (2, 11)]).data.map(|data| Data { is_standby: false, ..data });
            let promoted = View { data, server: Server::Primary(Default::default()), ..view.clone() };
            let report = member.decide(&promoted).report;
            assert_eq!((report.primary().is_some(), report.has_vote), (is_primary, is_primary));
        }
    }

    #[test]
    fn a_replica_follows_but_does_not_vote() {
        let mut view = View { node: "d".into(), is_replica: true, ..standby(&[(1, 10)]) };
        let pledge = Some(crate::Pledge { timeline: 2, candidate: "b".into() });
        let peer = crate::view::tests::peer(&[(1, 10)]);
        view.peers.insert("b".into(), Report { state: State::Candidate, pledge, ..peer.clone() });
        assert!(!matches!(Member::default().decide(&view).step, Some(Step::Store(_))));
        view.peers.insert("b".into(), Report { state: State::Primary(Primary::default()), ..peer });
        assert_eq!(Member::default().decide(&view).report.state, State::Connecting);
        let state = Member::default().decide(&View { is_replica: false, ..view }).report.state;
        assert_eq!(state, State::Blocked(Obstacle::NotListed));
    }

    #[test]
    fn data_in_a_recovery_is_neither_started_nor_founded_nor_forced() {
        let mut member = View { server: Server::Stopped, goal: Goal::Primary, ..standby(&[(1, 10)]) };
        member.consent = crate::view::tests::consent(&member);
        let peers =
            ["b", "c"].map(|node| (node.into(), Report { state: State::Empty, ..Report::default() })).into();
        let data = member.data.clone().map(|data| Data { is_standby: false, ..data });
        let restored = View { record: None, data, peers, ..member.clone() };
        let decide = |view: &View, recovery| {
            let data = view.data.clone().map(|data| Data { recovery, ..data });
            Member::default().decide(&View { data, ..view.clone() })
        };
        assert!(matches!(decide(&restored, None).step, Some(Step::Store(_))));
        assert!(matches!(decide(&member, Some(Recovery::Open)).step, Some(Step::Start(_))));
        for (view, recovery) in
            [(&restored, Recovery::Open), (&restored, Recovery::Targeted), (&member, Recovery::Targeted)]
        {
            let Decision { report, step, .. } = decide(view, Some(recovery));
            let blocked = State::Blocked(Obstacle::UnfinishedRecovery);
            assert_eq!((report.state, report.has_vote, step), (blocked, false, None));
        }
    }
}
