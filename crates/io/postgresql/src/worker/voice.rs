// SPDX-License-Identifier: GPL-2.0-or-later
//! All that the member tells others. The worker's loop can hang in a write, so a second thread then repeats its last report,
//! with what the disks show by now. Nothing here touches the database's disks.

use super::checks::Checks;
use super::disks::{Disks, Folders};
use super::publisher::Publisher;
use crate::attributes::{Attributes, parsed};
use crate::channel::{Channel, Note};
use crate::mandate::MandateFile;
use crate::resource::Resource;
use crate::server;
use agents::native::tolerate;
use model::{NodeName, Score};
use nix::unistd::Pid;
use replication::{
    Ailment, Attribute, Goal, Lsn, Mandate, Position, Report, Reports, Standing, Symptom, diagnose, suspect,
    waiver,
};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The time for which a member leaves the promotion to others after its own has failed.
const FAILURE_PAUSE: Duration = Duration::from_secs(10);
/// The loop speaks at least once a second unless it is held up.
const SILENCE_MAX: Duration = Duration::from_millis(1500);
const GLANCE: Duration = Duration::from_millis(500);

/// The result of one round of the worker's loop.
#[derive(Clone, Default)]
pub struct Findings {
    pub report: Report,
    pub goal: Option<Goal>,
    pub accepts_loss: bool,
    pub postmaster: Option<Pid>,
    /// `None` unless the server is a standby that accepts connections.
    pub replayed: Option<Lsn>,
    /// The reason why a primary's commits do not complete.
    pub stall: Option<Symptom>,
    pub folders: Folders,
    /// A clause that names a tablespace which is gone.
    pub missing_tablespace: Option<String>,
    pub role_checks: Option<SocketAddr>,
}

#[derive(Default)]
struct Speaker {
    publisher: Publisher,
    disks: Disks,
    checks: Checks,
    /// Whether a waiver is due and cannot be stored, as the note says.
    holds_peer_up: Option<bool>,
    stopped_at: Option<Instant>,
    /// The time since which a tablespace is gone.
    missing_at: Option<Instant>,
    /// The other members' positions, and the time of their last change.
    held: (BTreeMap<NodeName, Position>, Option<Instant>),
    last: Option<(Findings, Instant)>,
}

pub struct Voice<'r> {
    resource: &'r Resource,
    speaker: Mutex<Speaker>,
    /// Locked after `speaker`. A standby must be able to waive while its loop hangs.
    mandate: Mutex<MandateFile>,
}

impl<'r> Voice<'r> {
    pub fn new(resource: &'r Resource) -> Voice<'r> {
        Voice { resource, speaker: Mutex::default(), mandate: Mutex::new(MandateFile::open(resource)) }
    }

    fn speaker(&self) -> MutexGuard<'_, Speaker> {
        self.speaker.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn mandate_file(&self) -> MutexGuard<'_, MandateFile> {
        self.mandate.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn mandate(&self) -> Option<Mandate> {
        self.mandate_file().get().copied()
    }

    /// Returns whether the mandate is now this one.
    pub fn store_mandate(&self, mandate: Mandate) -> bool {
        let mut file = self.mandate_file();
        file.store(mandate);
        file.get() == Some(&mandate)
    }

    pub fn end_mandate(&self, attributes: &mut Attributes<'_>) {
        let mut file = self.mandate_file();
        if file.get().is_some() {
            file.remove();
            tolerate(attributes.set(Attribute::Waiver, None));
        }
    }

    /// Publishes the findings, and returns the reports of all members, with this one's as it was published.
    pub fn speak(&self, attributes: &mut Attributes<'_>, findings: Findings, peers: &Reports) -> Reports {
        let mut speaker = self.speaker();
        let reports = speaker.publish(self, attributes, &findings, peers.clone());
        speaker.last = Some((findings, Instant::now()));
        reports
    }

    /// Speaks for the loop whenever that is held up, until the sender of `end` is dropped.
    pub fn stand_in(&self, end: &Receiver<()>) {
        let mut attributes = Attributes::new(self.resource);
        while end.recv_timeout(GLANCE) == Err(RecvTimeoutError::Timeout) {
            let mut speaker = self.speaker();
            let last = speaker.last.as_ref().filter(|(_, at)| at.elapsed() > SILENCE_MAX);
            let Some(mut findings) = last.map(|(findings, _)| findings.clone()) else { continue };
            // The member could not vote now.
            findings.report.reaches = None;
            let peers = parsed(&attributes.other_reports());
            speaker.publish(self, &mut attributes, &findings, peers);
        }
    }
}

impl Speaker {
    fn publish(
        &mut self,
        voice: &Voice<'_>,
        attributes: &mut Attributes<'_>,
        findings: &Findings,
        mut reports: Reports,
    ) -> Reports {
        let resource = voice.resource;
        let (node, mut report) = (&resource.node, findings.report.clone());
        self.disks.watch(&findings.folders);
        let symptoms = self.symptoms(findings);
        let suspicion = suspect(&symptoms).map(ToString::to_string);
        report.ailment = report.ailment.or(diagnose(symptoms, self.standstill(findings, &reports)));
        report.reaches.take_if(|_| report.ailment.is_some() || !self.disks.are_prompt());
        let mut mandate = voice.mandate_file();
        let is_standby = findings.goal.is_none_or(|goal| goal == Goal::Standby);
        let due = waiver(node, &report, mandate.get(), &reports, false).filter(|_| is_standby);
        due.into_iter().for_each(|waiver| mandate.store(waiver));
        let holds_peer_up = due.is_some() && mandate.error().is_some();
        if self.holds_peer_up.replace(holds_peer_up) != Some(holds_peer_up) {
            Channel::of(resource).note(Note::CannotWaive, holds_peer_up);
        }
        let (waiver, error) = (mandate.waiver(), mandate.error());
        drop(mandate);
        report.trouble = suspicion
            .filter(|_| report.ailment.is_none())
            .or(report.trouble)
            .or(error)
            .or(self.checks.error());
        let has_primary = reports.values().any(|it| it.primary().is_some());
        let is_resting = report.primary().is_none()
            && !has_primary
            && findings.goal != Some(Goal::Primary)
            && Channel::of(resource).age(Note::NotPromoted).is_some_and(|age| age < FAILURE_PAUSE);
        reports.insert(node.clone(), report.clone());
        let score = match is_resting {
            true => Score::MINUS_INFINITY,
            false => replication::score(node, &reports, findings.accepts_loss),
        };
        let standing = Standing::of(node, &reports, findings.replayed);
        self.checks.tell(findings.role_checks, (standing, findings.postmaster.map(Pid::as_raw)));
        // The scheduler needs the scores at once only while it has a primary to choose.
        self.publisher.publish(attributes, &report, (score, !has_primary), standing, waiver);
        reports
    }

    fn symptoms(&mut self, findings: &Findings) -> Vec<Symptom> {
        let is_stopped = findings.postmaster.is_some_and(server::is_stopped);
        self.stopped_at = is_stopped.then(|| self.stopped_at.unwrap_or_else(Instant::now));
        let of_server = self.stopped_at.map(|at| (Ailment::Stopped, at.elapsed()));
        let missing = findings.missing_tablespace.clone().map(Ailment::DiskFails);
        self.missing_at = missing.is_some().then(|| self.missing_at.unwrap_or_else(Instant::now));
        let of_tablespace = missing.zip(self.missing_at.map(|at| at.elapsed()));
        let others = [of_tablespace, of_server, findings.stall.clone()];
        self.disks.symptoms().into_iter().chain(others.into_iter().flatten()).collect()
    }

    /// Returns the time since a primary's standby has last got WAL.
    fn standstill(&mut self, findings: &Findings, peers: &Reports) -> Option<Duration> {
        let (held, moved_at) = &mut self.held;
        for (node, report) in peers {
            if held.insert(node.clone(), report.held) != Some(report.held) {
                *moved_at = Some(Instant::now());
            }
        }
        findings.report.primary().map(|_| moved_at.map_or(Duration::MAX, |at| at.elapsed()))
    }
}
