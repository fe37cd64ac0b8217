// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent's shell: it observes, lets the real core decide, publishes the report, and carries out the step.

use super::ledger::Check;
use super::node::{Folder, Node, Presence, Process, id as id_of, name};
use super::world::{Applied, require};
use super::{Id, World};
use model::NodeName;
use replication::{Decision, Follower, Job, Record, Server, State, Step, View, score};
use std::sync::Arc;

impl World {
    fn observe(&self, id: Id, does_answer: bool) -> View {
        let node = self.node(id);
        let is_running = node.server.is_running();
        View {
            node: name(id).clone(),
            goal: node.goal,
            wanted: Some(self.wanted.clone()),
            accepts_loss: node.consent == Some(node.end()),
            is_replica: false,
            restorer: None,
            // This world has no CIB, so no member learns of another's era from it.
            announced: Some(node.disk.record.as_ref().map(|it| it.members.era).unwrap_or_default()),
            record: node.disk.record.clone(),
            stamp: node.stamp,
            has_had_record: true,
            data: node.observe_data(self.can_rewind),
            server: if is_running && !does_answer { Server::Busy } else { node.observe_server() },
            settings: (is_running && !node.server.is_foreign).then(|| node.server.settings.clone()),
            job: node.worker.job.clone(),
            target: node.worker.target,
            is_overdue: node.writer().is_some_and(|writer| writer.is_overdue),
            peers: node.reports(),
            pair: self.observe_pair(id),
        }
    }

    pub(super) fn decide(&mut self, id: Id, does_answer: bool) -> Applied {
        let node = self.node(id);
        require(node.presence != Presence::Off && node.worker.step.is_none())?;
        let (mut view, mut member) = (self.observe(id, does_answer), node.worker.member.clone());
        let Decision { mut report, step, mandate } = member.decide(&view);
        if let (State::Primary(primary), Server::Primary(flushed)) = (&mut report.state, &view.server) {
            primary.followers = flushed.keys().map(|name| (name.clone(), Follower::default())).collect();
        }
        if let (State::Primary(primary), Some(folder)) = (&mut report.state, &node.disk.folder) {
            primary.oldest = folder.oldest;
        }
        view.peers.insert(view.node.clone(), report.clone());
        let score = score(&view.node, &view.peers, view.accepts_loss).value();
        let is_same =
            (&member, score, Some(&report)) == (&node.worker.member, node.score, node.report.as_deref());
        require(step.is_some() || mandate.is_some() || !is_same)?;
        if report.has_vote && node.wal().is_none() {
            self.ledger.fail(Check::ValidSteps, format!("{} votes with damaged data", name(id)));
        }
        let node = self.node_mut(id);
        (node.worker.member, node.worker.step, node.score) = (member, step, score);
        (node.report, node.mandate) = (Some(Arc::new(report)), mandate.or(node.mandate));
        Some(())
    }

    /// A step may fail, since the world has moved on after the decision.
    pub(super) fn perform(&mut self, id: Id) -> Applied {
        let step = self.node(id).worker.step.clone()?;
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
                self.node_mut(id).worker.target = Some(self.folder_of_primary(&primary)?.wal.end());
            }
            Step::Rewind(primary, _) => {
                node.disk.folder.as_mut()?.is_damaged = true;
                (node.worker.job, node.worker.target) = (Some(Job::Rewinding), None);
                node.worker.rewinds_from = Some(id_of(&primary));
            }
            Step::Copy(source, _) => node.worker.job = Some(Job::Copying(source)),
            Step::CancelCopy => node.worker.end_job(),
            Step::Recover => self.ledger.fail(Check::ValidSteps, format!("{} recovers unasked", name(id))),
            Step::Announce(_) => self.ledger.fail(Check::ValidSteps, format!("{} announces again", name(id))),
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
            Job::Copying(source) => {
                let theirs = self.folder_of_primary(&source.node);
                let copy = theirs
                    .filter(|it| Some(it.wal.end().timeline) == source.timeline)
                    .map(|it| Folder { oldest: it.wal.end().lsn, is_standby: true, ..it.clone() });
                let worker = &mut self.node_mut(id).worker;
                (worker.job, worker.copy) = (copy.is_some().then_some(Job::Copied(source)), copy);
            }
            Job::Rewinding => {
                let own = node.disk.folder.as_ref()?;
                // `pg_rewind` goes by the timeline of the source's last checkpoint, and succeeds if it sees no fork.
                let rewound = self.folder_of_primary(name(node.worker.rewinds_from?)).map(|theirs| {
                    let result = if theirs.checkpointed == own.wal.end().timeline { own } else { theirs };
                    Folder { is_standby: true, is_damaged: false, ..result.clone() }
                });
                let node = self.node_mut(id);
                node.worker.end_job();
                if rewound.is_some() {
                    (node.disk.folder, node.worker.job) = (rewound, Some(Job::Finished));
                }
            }
            Job::Copied(_) | Job::Recovering | Job::Finished => return None,
        }
        Some(())
    }

    pub(super) fn hold(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        let end = node.end();
        require(node.presence != Presence::Off && node.worker.step.is_none())?;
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

    fn folder_of_primary(&self, name: &NodeName) -> Option<&Folder> {
        let node = self.node(id_of(name));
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
