// SPDX-License-Identifier: GPL-2.0-or-later
//! Voting, and asking for votes (rules D3, D5, D6, D12 and D17).

use super::{Course, Member, Step, configure, has_vote, once_started, standby_settings};
use crate::{
    Condition, Era, Goal, Log, Members, Names, Outcome, Pledge, Proof, Record, Report, Server, Settings,
    Source, Standby, State, Timeline, View, Vote, elect,
};
use model::{Flaw, flaw};

impl Member {
    /// Decides for a member with usable data and no primary.
    pub(super) fn elect(&mut self, view: &View, record: &Record) -> Course {
        let waiting = once_started(view, State::Waiting);
        if self.campaign.is_some_and(|timeline| !record.is_pledged(timeline, &view.node)) {
            self.campaign = None;
        }
        // The start comes first because it makes the data a standby's: a voter must never resume as a primary.
        if view.server == Server::Stopped {
            return (waiting, configure(view, standby_settings(view, None)));
        }
        let votes = has_vote(view) && (!view.is_replica || record.members.names.contains(&view.node));
        if let Some(Pledge { timeline, candidate }) = request(view, record).filter(|_| votes) {
            // The receiver ends while the vote is being stored.
            let detach = configure(view, standby_settings(view, None)).filter(|_| has_source(view));
            return (waiting, detach.or(Some(Step::Store(record.pledged(*timeline, candidate)))));
        }
        let newest = view.peers_of(record).filter_map(|(_, report)| report.members.as_ref()).max();
        // An older set may be all that shows a record to be superseded (rule D17).
        let is_superseded = view.stamp.is_some_and(|stamp| stamp.supersedes(record));
        if let Some(members) = newest.filter(|members| **members > record.members && !is_superseded) {
            return (waiting, Some(Step::Store(record.with_members(members))));
        }
        match (&view.server, view.log(), view.goal) {
            (Server::Standby(standby), Some(log), Goal::Primary) if view.announced.is_some() => {
                self.campaign(view, record, standby, log)
            }
            _ if may_stay_attached(view, record) => (waiting, None),
            _ => (waiting, configure(view, standby_settings(view, None))),
        }
    }

    fn campaign(&mut self, view: &View, record: &Record, standby: &Standby, log: &Log) -> Course {
        let expected = tally(view, record, log, |_| true);
        let is_alone = goes_alone(view, record, &expected);
        let is_possible = expected.is_possible() || is_alone;
        let archived = self.archived_timeline();
        let is_forced = archived.is_some() && !is_possible;
        // The CIB may have been read only after the campaign had begun.
        self.campaign.take_if(|_| view.is_replaced() && !is_forced);
        // The worker may have missed a whole promotion and demotion.
        let is_unused = |timeline| timeline > log.end.timeline && Some(timeline) > archived;
        let timeline = self.campaign.filter(|&it| is_unused(it) && !is_outbid(view, record, it));
        let Some(timeline) = timeline else {
            // A campaign that cannot win would only use up a number.
            self.campaign = (is_possible || is_forced).then(|| next_timeline(view, record, log, archived));
            let pledge = self.campaign.map(|timeline| Step::Store(record.pledged(timeline, &view.node)));
            return (once_started(view, State::Waiting), pledge);
        };
        let won = match record.won(&view.node).filter(|_| !view.is_replaced()) {
            Some(_) => record.members.clone(),
            None if is_forced => forced(view, timeline),
            None if is_alone => {
                Members { timeline, ..record.members.followed_by(Names::from([view.node.clone()])) }
            }
            None => Members { timeline, ..record.members.clone() },
        };
        let pledge = Some(Pledge { timeline, candidate: view.node.clone() });
        let source = match tally(view, record, log, |report| report.is_frozen && report.pledge == pledge) {
            _ if is_forced || record.members == won => Ok(()),
            _ if is_alone => view.pair.is_taken(record).ok_or(None),
            Outcome::Elected => Ok(()),
            Outcome::Behind(node) => Err(Some(Source { node, timeline: None })),
            _ => Err(None),
        };
        let quorum = view.quorum(&won);
        let step =
            configure(view, Settings { source: source.clone().err().flatten(), quorum }).or_else(|| {
                // A promotion replays only what recovery can reach, which may be less than the WAL's files have.
                let has_replayed = standby.replayed.map_or(standby.is_closed, |lsn| lsn >= log.end.lsn);
                if source.is_err() || !has_replayed {
                    None
                } else if standby.later_timeline.is_some() {
                    Some(Step::Stop)
                } else if record.members != won {
                    let mut record = record.clone();
                    if won.era != record.members.era {
                        record.witnessed.clear();
                    }
                    let record = Record { members: won, held: log.end, ..record };
                    Some(Step::Store(Record { condition: Condition::Complete, ..record }))
                } else {
                    Some(view.unannounced().map_or(Step::Promote(timeline), Step::Announce))
                }
            });
        (State::Candidate, step)
    }
}

/// Returns the outcome of an election with this member's own vote and those of the counted reports.
fn tally(view: &View, record: &Record, log: &Log, is_counted: impl Fn(&Report) -> bool) -> Outcome {
    let own = Vote { node: &view.node, members: &record.members, log };
    let all = view
        .peers
        .iter()
        .filter(|(_, report)| report.system == Some(record.system) && is_counted(report))
        .filter(|(node, report)| !view.refutes(record, node, report));
    let votes = all.filter_map(|(node, report)| report.vote(node)).chain(has_vote(view).then_some(own));
    elect(&view.node, &votes.collect::<Vec<_>>())
}

pub(super) fn can_win(view: &View, record: &Record, log: &Log) -> bool {
    let expected = tally(view, record, log, |_| true);
    expected.is_possible() || goes_alone(view, record, &expected)
}

/// Whether a member of a pair may do without its partner, and would have to wait for that one's vote.
fn goes_alone(view: &View, record: &Record, expected: &Outcome) -> bool {
    let Some(partner) = record.members.partner(&view.node) else { return false };
    let is_ready = |it: &Report| it.state == State::Waiting && it.error.is_none() && it.ailment.is_none();
    let is_joint = *expected == Outcome::Elected
        && view.pair.is_together()
        && view.peers.get(partner).is_some_and(is_ready);
    has_vote(view) && view.proof(record) == Proof::Complete && !is_joint
}

/// Returns the highest campaign for which this member may still vote.
fn request<'a>(view: &'a View, record: &'a Record) -> Option<&'a Pledge> {
    let candidates = view.peers_of(record).filter(|(_, report)| report.state == State::Candidate);
    let highest =
        candidates.filter_map(|(_, report)| report.pledge.as_ref()).max_by_key(|pledge| pledge.timeline)?;
    let is_reused = flaw::has(Flaw::PgReusesTimeline) && record.pledge.as_ref() != Some(highest);
    (highest.timeline > record.reserved || is_reused).then_some(highest)
}

/// Whether a voter can no longer vote for this campaign.
fn is_outbid(view: &View, record: &Record, timeline: Timeline) -> bool {
    let is_taken = |report: &Report| report.reserved >= timeline && report.pledge != record.pledge;
    let is_open = record.won(&view.node).is_none() && !flaw::has(Flaw::PgReusesTimeline);
    is_open && view.peers_of(record).any(|(_, report)| report.has_vote && is_taken(report))
}

fn next_timeline(view: &View, record: &Record, log: &Log, archived: Option<Timeline>) -> Timeline {
    if flaw::has(Flaw::PgReusesTimeline) {
        return log.end.timeline + 1;
    }
    view.last_timeline(record.system).max(archived.unwrap_or_default()).saturating_add(1)
}

/// The others join again like new members, since any of them may have records that this one lacks.
fn forced(view: &View, timeline: Timeline) -> Members {
    let era = Era::of(&view.node, view.last_era().saturating_add(1), timeline);
    Members { era, timeline, version: 1, names: Names::from([view.node.clone()]), is_pair: false }
}

fn has_source(view: &View) -> bool {
    view.settings.as_ref().is_none_or(|settings| settings.source.is_some())
        && !flaw::has(Flaw::PgVotesAttached)
}

/// A primary has no report while its node's cluster services are stopped for maintenance, and still needs its standbys.
fn may_stay_attached(view: &View, record: &Record) -> bool {
    let is_silent = |source: &Source| {
        source.timeline.is_some_and(|timeline| timeline >= record.promised())
            && !view.peers.contains_key(&source.node)
    };
    match &view.settings {
        Some(settings) => {
            settings.source.as_ref().is_some_and(|it| is_silent(it) || flaw::has(Flaw::PgVotesAttached))
        }
        None => false,
    }
}
