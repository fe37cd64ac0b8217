// SPDX-License-Identifier: GPL-2.0-or-later
//! Judges whether a member can do its part, and decides all that it tells the others (rules D15 and D20).
//!
//! A sign of trouble counts against a primary only while no trial commit completes. The exception is a disk with tables, which such
//! a commit does not touch.

mod commits;
mod signs;
#[cfg(test)]
mod tests;

pub use signs::{Activity, Commits, DiskTest, Links, Round, Router, Signs, Trial};

use crate::lasting::Lasting;
use crate::{Ailment, Goal, Mandate, Proof, Report, Reports, Standing, State, score, waiver};
use commits::Flow;
use model::{Flaw, Instant, NodeName, Score, flaw};
use std::time::Duration;

/// The time for which a sign has to last before it is looked into. An idle database thus gets no trial commit, and archives nothing.
const DOUBT_TIME: Duration = Duration::from_secs(1);
/// A standby has stalled if it confirms nothing for this long, although there is more. PostgreSQL notices only after a minute.
pub(crate) const STALL_TIME: Duration = Duration::from_secs(3);
/// The time for which a definite fault has to last. A query that fills the disk with temporary files ends sooner.
const FAULT_TIME: Duration = Duration::from_secs(7);
/// The same for a commit or write that does not complete, and may only be slow, while no standby gets WAL.
const SILENCE_TIME: Duration = Duration::from_secs(15);
/// No database or disk that is only slow needs this long for one commit or block.
const HANG_TIME: Duration = Duration::from_secs(45);
/// A disk that needs longer for a write is no better than the primary's. It is also the pause between two trial commits.
const PROMPT_TIME: Duration = Duration::from_secs(2);
/// A witness that was lost earlier than this says nothing of a present fault.
const RECENT_TIME: Duration = Duration::from_secs(20);
/// The time for which a member leaves the promotion to others after its own has failed.
const FAILURE_PAUSE: Duration = Duration::from_secs(10);
/// The time in which the other member of a pair would have been started too, and (below) the pause between two summonses.
const ABSENCE_TIME: Duration = Duration::from_secs(10);
const SUMMONS_PAUSE: Duration = Duration::from_secs(30);

/// The state of one member's judgement. It may be lost at any time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Health {
    flow: Flow,
    failing_tables: Lasting,
    failing_disk: Lasting,
    stopped: Lasting,
    unready: Lasting,
    witness_loss: Lasting,
    absence: Lasting,
    summoned_at: Option<Instant>,
    awaits_router: bool,
}

/// All that the member publishes, and the observations that it needs next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assessment {
    pub report: Report,
    pub score: Score,
    pub standing: Standing,
    /// To be stored, and then published.
    pub waiver: Option<Mandate>,
    pub begins_trial: bool,
    pub asks_router: bool,
    /// The node whose agent should be probed, so that it can waive although its resource is stopped.
    pub summons: Option<NodeName>,
}

/// An ailment, the time for which it has shown, and the time that proves it.
struct Symptom {
    ailment: Ailment,
    lasted: Duration,
    proof: Duration,
}

impl Health {
    pub fn assess(
        &mut self,
        now: Instant,
        node: &NodeName,
        round: &Round,
        signs: &Signs,
        peers: &Reports,
    ) -> Assessment {
        let mut report = round.report.clone();
        let is_primary = report.primary().is_some();
        match is_primary {
            true => self.flow.observe(now, node, round, signs, peers),
            false => self.flow = Flow::default(),
        }
        let symptoms = self.symptoms(now, round, signs);
        let after = |time: fn(&Symptom) -> Duration| {
            symptoms.iter().find(|it| it.lasted >= time(it)).map(|it| it.ailment.clone())
        };
        report.ailment = report.ailment.or(after(|it| it.proof));
        if report.ailment.is_none() {
            report.trouble = after(|_| FAULT_TIME).map(|it| it.to_string()).or(report.trouble);
        }
        let is_ready = round.is_responsive && report.ailment.is_none() && are_prompt(&signs.disks);
        report.reaches.take_if(|_| !is_ready);

        self.awaits_router = signs.links.router == Router::Unasked;
        let is_recent = self.witness_loss.holds(now, signs.links.lacks_witness) < Some(RECENT_TIME);
        let links = Links { lacks_witness: signs.links.lacks_witness && is_recent, ..signs.links };
        // A waiver is for good, so a slow moment must not cause one.
        let is_sound = report.ailment.is_none() && self.unready.holds(now, !is_ready) < Some(FAULT_TIME);
        let compares_links = if is_primary { self.is_stalled(now) } else { is_sound };
        let is_pair = report.partner(node).is_some() && !flaw::has(Flaw::PgIgnoresLinks);
        report.lost_links = (is_pair && compares_links).then(|| links.lost());
        let summons = self.summons(now, node, round, &mut report);

        let is_standby = round.goal.is_none_or(|goal| goal == Goal::Standby);
        let mut reports = peers.clone();
        reports.insert(node.clone(), report.clone());
        let is_resting = reports.values().all(|it| it.primary().is_none())
            && round.goal != Some(Goal::Primary)
            && signs.not_promoted_for.is_some_and(|time| time < FAILURE_PAUSE);
        Assessment {
            score: if is_resting { Score::MINUS_INFINITY } else { score(node, &reports, round.accepts_loss) },
            standing: Standing::of(node, &reports, round.replayed),
            waiver: waiver(node, &report, signs.mandate.as_ref(), peers, false).filter(|_| is_standby),
            begins_trial: is_primary && self.begins_trial(now, round, signs),
            asks_router: is_pair && self.asks_router(now, &report, peers),
            summons,
            report,
        }
    }

    /// Whether a primary's standby holds its commits up, so that it should ask for a waiver (rule D20).
    pub fn is_stalled(&self, now: Instant) -> bool {
        self.flow.held_up_for(now) >= Some(if self.awaits_router { FAULT_TIME } else { STALL_TIME })
    }

    /// The first that is proved names the cause.
    fn symptoms(&mut self, now: Instant, round: &Round, signs: &Signs) -> Vec<Symptom> {
        let (is_primary, flow) = (round.report.primary().is_some(), &self.flow);
        let mut symptoms = Vec::new();
        let mut add = |ailment: Option<Ailment>, lasted: Option<Duration>, proof| {
            symptoms.extend(ailment.zip(lasted).map(|(ailment, lasted)| Symptom { ailment, lasted, proof }));
        };
        let without_commit = |lasted: Option<Duration>| lasted.map(|time| flow.without_commit(now, time));

        let missing = signs.missing_tablespace.clone().map(Ailment::DiskFails);
        let of_tables = missing.or(signs.disks.iter().filter(|disk| disk.has_tables).find_map(failure));
        let lasted = self.failing_tables.holds(now, of_tables.is_some());
        add(of_tables, lasted, FAULT_TIME);
        // A standby has no commits to go by, and its promotion would need a new segment.
        let short = signs.disks.iter().find(|disk| disk.is_short_of_room && !is_primary);
        let of_disk = short.map(|disk| Ailment::DiskFull(disk.folder.clone()));
        let of_disk = of_disk.or(signs.disks.iter().find_map(failure));
        let lasted = self.failing_disk.holds(now, of_disk.is_some());
        add(of_disk, without_commit(lasted), FAULT_TIME);
        add(Some(Ailment::Stopped), self.stopped.holds(now, signs.is_postmaster_stopped), FAULT_TIME);

        let is_still = !is_primary || flow.standstill(now) >= SILENCE_TIME;
        let hang_time = if is_still { SILENCE_TIME } else { HANG_TIME };
        for disk in &signs.disks {
            let hangs = Some(Ailment::DiskHangs(disk.folder.clone()));
            add(hangs.clone(), without_commit(disk.writing_for), hang_time);
            add(hangs, disk.writing_for.filter(|_| disk.has_tables), HANG_TIME);
        }
        add(Some(Ailment::Unconfirmed), without_commit(flow.held_up_for(now)), FAULT_TIME);
        if let (Trial::Committing(lasted), true) = (signs.trial, is_primary && !has_waiter(round)) {
            add(Some(Ailment::CommitHangs), Some(lasted), hang_time);
        }
        symptoms
    }

    fn begins_trial(&self, now: Instant, round: &Round, signs: &Signs) -> bool {
        let is_free = match signs.trial {
            Trial::Inconclusive => true,
            Trial::LoggingIn | Trial::Committing(_) => false,
            Trial::Committed(ago) => ago >= PROMPT_TIME,
        };
        // Only a weak `synchronous_commit` lets commits complete without the standbys.
        let of_standbys = self.flow.held_up_for(now).filter(|_| round.report.unsafe_setting.is_some());
        let of_disks = signs.disks.iter().map(|disk| disk.writing_for).max().flatten();
        // The sessions that wait answer the question themselves.
        let is_held_up = has_waiter(round) && self.flow.held_up_for(now) >= Some(DOUBT_TIME);
        let doubts = [self.flow.in_doubt_for(now), self.failing_disk.lasted(now), of_standbys, of_disks];
        is_free
            && round.goal == Some(Goal::Primary)
            && !is_held_up
            && doubts.into_iter().max().flatten() >= Some(DOUBT_TIME)
            && !flaw::has(Flaw::PgNeverTries)
    }

    fn asks_router(&self, now: Instant, own: &Report, peers: &Reports) -> bool {
        match own.state {
            State::Primary(_) => self.flow.held_up_for(now) >= Some(DOUBT_TIME),
            State::Streaming => peers.values().any(|report| report.lost_links > Some(0)),
            _ => true,
        }
    }

    /// Rule D20.
    fn summons(
        &mut self,
        now: Instant,
        node: &NodeName,
        round: &Round,
        own: &mut Report,
    ) -> Option<NodeName> {
        let is_blocked = own.state == State::Waiting && matches!(own.proof, Proof::Earlier | Proof::Present);
        let absent = self.absence.holds(now, is_blocked && round.misses_partner);
        own.summons_partner = absent >= Some(ABSENCE_TIME) && !flaw::has(Flaw::PgWaitsForStopped);
        if !own.summons_partner || self.summoned_at.is_some_and(|at| now.since(at) < SUMMONS_PAUSE) {
            return None;
        }
        self.summoned_at = Some(now);
        own.partner(node).cloned()
    }
}

fn has_waiter(round: &Round) -> bool {
    round.commits.is_some_and(|commits| commits.activity.has_waiter)
}

fn failure(disk: &DiskTest) -> Option<Ailment> {
    disk.last.clone()?.err()
}

/// Whether each has room, and has completed its last write quickly.
fn are_prompt(disks: &[DiskTest]) -> bool {
    let is_prompt = |disk: &DiskTest| {
        matches!(disk.last, Some(Ok(took)) if took < PROMPT_TIME)
            && disk.writing_for < Some(PROMPT_TIME)
            && !disk.is_short_of_room
    };
    !disks.is_empty() && disks.iter().all(is_prompt)
}
