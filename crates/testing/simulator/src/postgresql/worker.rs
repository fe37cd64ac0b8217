// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent's shell: it observes, lets the real core decide, publishes the report, and carries out the step.

use super::ledger::Check;
use super::node::{Folder, Node, Postgres, Process, id as id_of, name};
use super::world::{Applied, require};
use super::{Id, Sickness, World};
use model::NodeName;
use replication::{Archive, Decision, Follower, Job, Record, Server, State, Step, View, score};
use std::sync::Arc;

impl World {
    pub(super) fn observe(&self, id: Id, does_answer: bool) -> View {
        let node = self.node(id);
        let (is_running, member) = (node.server.is_running(), &node.worker.member);
        let is_silent = !does_answer || node.server.is_mute;
        let has_archive = self.archive.is_some();
        let mut view = View {
            node: name(id).clone(),
            goal: node.goal,
            wanted: Some(self.wanted.clone()),
            needs_second_copy: self.needs_second_copy,
            consent: node.consent.filter(|_| member.reads_consent()),
            is_replica: false,
            restorer: None,
            announced: node.worker.announced,
            record: node.disk.record.clone(),
            stamp: node.stamp,
            has_had_record: true,
            data: node.observe_data(self.can_rewind),
            server: if is_running && is_silent { Server::Busy } else { node.observe_server() },
            settings: (is_running && !node.server.is_foreign).then(|| node.server.settings.clone()),
            job: node.worker.job.clone(),
            target: node.worker.target,
            is_overdue: node.writer().is_some_and(|writer| writer.is_overdue),
            is_synchronous: false,
            can_fall_back: node.server.has_refused_settings,
            archive: Archive {
                is_configured: has_archive,
                has_backups: has_archive,
                ..node.worker.archive.clone()
            },
            peers: node.reports(),
            pair: self.observe_pair(id),
        };
        view.is_synchronous = view.needs_synchrony() && node.writer().is_some_and(|writer| writer.waits);
        if member.reads_restorer(&view) {
            let is_near = |&other: &Id| {
                other == id || !(self.is_apart() || self.is_abandoned(id) || self.is_abandoned(other))
            };
            view.restorer = self.restorer.filter(is_near).map(|restorer| name(restorer).clone());
        }
        if member.reads_era(&view) {
            view.announced = Some(node.announced);
        }
        view
    }

    pub(super) fn decide(&mut self, id: Id, does_answer: bool) -> Applied {
        let before = self.node(id).clone();
        require(before.is_active())?;
        match before.worker.step {
            None => self.take_decision(id, does_answer),
            Some(_) => self.assess(id, &before.worker.round.as_ref()?.outdated()),
        }
        require(*self.node(id) != before)
    }

    fn take_decision(&mut self, id: Id, does_answer: bool) {
        let mut view = self.observe(id, does_answer);
        let decision = self.node_mut(id).worker.member.decide(&view);
        if let Err(invariant) = decision.check_invariants(&view) {
            self.ledger.fail(
                Check::ValidSteps,
                format!("{}: {:?} violates that {invariant}", name(id), decision.step),
            );
        }
        let Decision { mut report, step, mandate, accepts_loss, ends_restore, .. } = decision;
        if report.has_vote && self.node(id).wal().is_none() {
            self.ledger.fail(Check::ValidSteps, format!("{} votes with damaged data", name(id)));
        }
        self.restorer.take_if(|_| ends_restore);
        let node = self.node_mut(id);
        if let (State::Primary(primary), Some(folder)) = (&mut report.state, &node.disk.folder) {
            primary.oldest = folder.oldest;
        }
        if !matches!(step, Some(Step::Copy(..) | Step::Fetch(..))) {
            (node.worker.archive.fetched, node.worker.archive.is_exhausted) = Default::default();
        }
        (node.worker.step, node.worker.announced, node.mandate) =
            (step, view.announced, mandate.or(node.mandate));
        if self.clock.is_some() {
            let round = self.round(id, &view, report, accepts_loss);
            self.assess(id, &round);
            self.node_mut(id).worker.round = Some(Arc::new(round));
            return;
        }
        if let (State::Primary(primary), Server::Primary(flushed)) = (&mut report.state, &view.server) {
            primary.followers = flushed.keys().map(|name| (name.clone(), Follower::default())).collect();
        }
        view.peers.insert(view.node.clone(), report.clone());
        let node = self.node_mut(id);
        (node.report, node.score) =
            (Some(Arc::new(report)), score(&view.node, &view.peers, accepts_loss).value());
    }

    /// A step may fail, since the world has moved on after the decision.
    pub(super) fn perform(&mut self, id: Id) -> Applied {
        let step = self.node(id).worker.step.clone().filter(|_| !self.node(id).has(Sickness::DiskHangs))?;
        self.node_mut(id).worker.step = None;
        if let Some(objection) = objection(self.node(id), &step) {
            self.ledger.fail(Check::ValidSteps, format!("{}: {step:?} {objection}", name(id)));
        }
        let before = matches!(step, Step::Rewind(..) | Step::Replace).then(|| self.copies());
        self.attempt(id, step);
        if let Some(before) = before {
            self.check_copies(id, &before);
        }
        Some(())
    }

    fn attempt(&mut self, id: Id, step: Step) -> Applied {
        let node = self.node_mut(id);
        match step {
            Step::Store(record) => node.store(record),
            Step::Start(settings) => {
                node.worker.end_job();
                self.start(id, settings)?;
            }
            Step::Stop => node.server.is_stopping = node.server.is_running(),
            Step::Configure(settings) => self.configure(id, settings)?,
            Step::Promote(timeline) => self.recovery_mut(id)?.promotion = Some(timeline),
            Step::Checkpoint => self.checkpoint(id)?,
            Step::AskPosition(primary) => {
                self.node_mut(id).worker.target = Some(self.folder_of_primary(id, &primary)?.wal.end());
            }
            Step::Rewind(primary, _) => {
                node.disk.folder.as_mut()?.is_damaged = true;
                (node.worker.job, node.worker.target) = (Some(Job::Rewinding), None);
                node.worker.rewinds_from = Some(id_of(&primary));
            }
            Step::Copy(source, _) => node.worker.job = Some(Job::Copying(source)),
            Step::CancelCopy => node.worker.end_job(),
            Step::Fetch(goal, _) => self.fetch(id, &goal)?,
            Step::FallBack => (node.worker.falls_back, node.server) = (true, Postgres::default()),
            Step::Recover => node.worker.job = Some(Job::Recovering),
            Step::Announce(era) => {
                (node.announced, node.worker.announced) = (era, Some(era));
                self.share_cib();
            }
            Step::Replace => {
                let old = node.disk.folder.replace(node.worker.copy.take()?);
                node.disk.set_aside.extend(old.filter(|old| !old.is_damaged).map(|old| old.wal));
                (node.worker.job, node.worker.target) = (Some(Job::Finished), None);
            }
        }
        Some(())
    }

    pub(super) fn end_job(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        match node.worker.job.clone()? {
            Job::Copying(source) if source.timeline.is_none() => {
                let copy = self.archive.as_ref().map(|archive| archive.backup.clone());
                let worker = &mut self.node_mut(id).worker;
                (worker.job, worker.copy) = (Some(Job::Copied(source)), copy);
            }
            Job::Recovering => self.end_recovery(id)?,
            Job::Copying(source) => {
                let theirs = self.folder_of_primary(id, &source.node);
                let copy = theirs
                    .filter(|it| Some(it.wal.end().timeline) == source.timeline)
                    .map(|it| Folder { oldest: it.wal.end().lsn, is_standby: true, ..it.clone() });
                let worker = &mut self.node_mut(id).worker;
                (worker.job, worker.copy) = (copy.is_some().then_some(Job::Copied(source)), copy);
            }
            Job::Rewinding => {
                let own = node.disk.folder.as_ref()?;
                // `pg_rewind` goes by the timeline of the source's last checkpoint, and succeeds if it sees no fork.
                let rewound = self.folder_of_primary(id, name(node.worker.rewinds_from?)).map(|theirs| {
                    let result = if theirs.checkpointed == own.wal.end().timeline { own } else { theirs };
                    Folder { is_standby: true, is_damaged: false, ..result.clone() }
                });
                let node = self.node_mut(id);
                node.worker.end_job();
                if rewound.is_some() {
                    (node.disk.folder, node.worker.job) = (rewound, Some(Job::Finished));
                }
            }
            Job::Copied(_) | Job::Finished => return None,
        }
        Some(())
    }

    pub(super) fn hold(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        let end = node.end();
        require(node.is_active() && node.worker.step.is_none())?;
        let old = node.disk.record.as_ref()?;
        let new = Record { held: end, witnessed: self.observe(id, true).testimony(old), ..old.clone() };
        require(new != *old && self.has_vote(id))?;
        self.node_mut(id).store(new);
        Some(())
    }

    /// Whether the member would report a vote now.
    pub(super) fn has_vote(&self, id: Id) -> bool {
        self.node(id).worker.member.clone().decide(&self.observe(id, true)).report.has_vote
    }

    fn folder_of_primary(&self, client: Id, name: &NodeName) -> Option<&Folder> {
        let node = self.node(id_of(name));
        require(self.are_connected(client, id_of(name)))?;
        node.writer().and(node.disk.folder.as_ref())
    }
}

/// Returns the reason why a step would do damage.
fn objection(node: &Node, step: &Step) -> Option<&'static str> {
    match step {
        Step::Start(_) if node.wal().is_none() => Some("without intact data"),
        Step::Rewind(..) | Step::Replace if node.server.process != Process::Stopped => {
            Some("beside a server")
        }
        Step::Promote(_) if node.recovery()?.aim > node.end().timeline => {
            Some("with a later timeline's history")
        }
        Step::Promote(_) if node.server.settings.source.is_some() => Some("with a source"),
        _ => None,
    }
}
