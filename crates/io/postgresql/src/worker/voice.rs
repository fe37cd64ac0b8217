// SPDX-License-Identifier: GPL-2.0-or-later
//! All that the member tells others. The worker's loop can hang in a write, so a second thread then repeats its last report,
//! with what the disks show by now. Nothing here touches the database's disks.

use super::checks::Checks;
use super::clock;
use super::disks::{Disks, Folders};
use super::links::LinkWatch;
use super::publisher::Publisher;
use super::trial::Trials;
use crate::attributes::{Attributes, parsed};
use crate::channel::{Channel, Note};
use crate::mandate::MandateFile;
use crate::parting::summon;
use crate::resource::Resource;
use crate::server::{self, Postmaster};
use agents::native::tolerate;
use replication::{Assessment, Attribute, Health, Links, Mandate, Report, Reports, Round, Signs};
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The loop speaks at least once a second unless it is held up.
const SILENCE_MAX: Duration = Duration::from_millis(1500);
const GLANCE: Duration = Duration::from_millis(500);

/// The result of one round of the worker's loop.
#[derive(Clone, Default)]
pub struct Findings {
    pub round: Round,
    pub postmaster: Option<Postmaster>,
    /// The host of the other member of a pair.
    pub partner: Option<String>,
    pub folders: Folders,
    /// A clause that names a tablespace which is gone.
    pub missing_tablespace: Option<String>,
    pub role_checks: Option<SocketAddr>,
}

impl Findings {
    /// For a worker that has not got as far as a decision.
    pub fn of(report: Report) -> Findings {
        Findings { round: Round { report, ..Round::default() }, ..Findings::default() }
    }
}

#[derive(Default)]
struct Speaker {
    health: Health,
    trials: Trials,
    links: LinkWatch,
    publisher: Publisher,
    disks: Disks,
    checks: Checks,
    /// Whether a waiver is due and cannot be stored, as the note says.
    holds_peer_up: Option<bool>,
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

    /// As in a [`replication::Pair`].
    pub fn is_stalled(&self) -> bool {
        self.speaker().health.is_stalled(clock::now())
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
            findings.round = findings.round.outdated();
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
        let signs = self.observe(voice, attributes, findings);
        let Assessment { mut report, score, standing, waiver, begins_trial, asks_router, summons } =
            self.health.assess(clock::now(), &resource.node, &findings.round, &signs, &reports);
        if let (true, Some(postmaster)) = (begins_trial, &findings.postmaster) {
            self.trials.begin(resource, postmaster);
        }
        self.links.ask_router(asks_router);
        let mut mandate = voice.mandate_file();
        waiver.into_iter().for_each(|waiver| mandate.store(waiver));
        let holds_peer_up = waiver.is_some() && mandate.error().is_some();
        if self.holds_peer_up.replace(holds_peer_up) != Some(holds_peer_up) {
            Channel::of(resource).note(Note::CannotWaive, holds_peer_up);
        }
        let (waiver, error) = (mandate.waiver(), mandate.error());
        drop(mandate);
        report.trouble = report.trouble.or(error).or(self.checks.error());
        reports.insert(resource.node.clone(), report.clone());
        self.checks
            .tell(findings.role_checks, (standing, findings.postmaster.as_ref().map(|it| it.pid.as_raw())));
        // The scheduler needs the scores at once only while it has a primary to choose.
        let is_urgent = reports.values().all(|it| it.primary().is_none());
        self.publisher.publish(attributes, &report, (score, is_urgent), standing, waiver);
        if let Some(partner) = summons {
            summon(resource, &partner);
        }
        reports
    }

    fn observe(&mut self, voice: &Voice<'_>, attributes: &mut Attributes<'_>, findings: &Findings) -> Signs {
        self.disks.watch(&findings.folders);
        let (postmaster, partner) = (findings.postmaster.as_ref(), findings.partner.as_deref());
        let lacks_witness = partner.is_some() && attributes.lacks_witness();
        Signs {
            disks: self.disks.tests(),
            missing_tablespace: findings.missing_tablespace.clone(),
            is_postmaster_stopped: postmaster.is_some_and(|it| server::is_stopped(it.pid)),
            trial: self.trials.last(postmaster),
            links: Links { lacks_witness, ..self.links.look(partner) },
            mandate: voice.mandate(),
            not_promoted_for: Channel::of(voice.resource).age(Note::NotPromoted),
        }
    }
}
