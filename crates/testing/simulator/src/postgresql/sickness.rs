// SPDX-License-Identifier: GPL-2.0-or-later
//! Members that run but cannot do their part, and the signs of that which the real judgement gets. This needs a world with a clock.

use super::node::{Presence, id as id_of, name};
use super::world::{Applied, require};
use super::{Id, World};
use model::Instant;
use replication::{
    Activity, Ailment, Commits, Contact, DiskTest, Links, Progress, Report, Round, Server, Signs, Trial, View,
};
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Sickness {
    /// No write completes, also none of the worker.
    DiskHangs,
    /// The disk of the tables fails. The WAL has another, so a trial commit completes.
    TablesFail,
    /// A lock of the server holds all commits up, until its process ends.
    CommitsHang,
    /// The card for the clients and the replication has no carrier. The cluster has another link.
    CardFails,
    /// The disk of the WAL has no room for a further segment, and needs none. This does no harm.
    WalIsFull,
}

impl World {
    pub(super) fn now(&self) -> Instant {
        self.clock.unwrap_or_default()
    }

    pub(super) fn tick(&mut self) -> Applied {
        self.clock = Some(self.clock? + Duration::from_secs(1));
        Some(())
    }

    pub(super) fn sicken(&mut self, id: Id, sickness: Sickness) -> Applied {
        let now = self.clock?;
        require(self.node(id).sickness.is_none() && self.node(id).server.is_running())?;
        self.node_mut(id).sickness = Some((sickness, now));
        for other in self.ids() {
            if self.source_of(other).is_some_and(|source| !self.are_connected(other, source)) {
                self.disconnect(other);
            }
        }
        Some(())
    }

    pub(super) fn heal(&mut self, id: Id) -> Applied {
        require(self.node(id).sickness.is_some() || self.node(id).server.is_mute)?;
        let node = self.node_mut(id);
        (node.sickness, node.server.is_mute) = (None, false);
        Some(())
    }

    pub(super) fn mute(&mut self, id: Id) -> Applied {
        require(self.clock.is_some() && self.node(id).writer().is_some() && !self.node(id).server.is_mute)?;
        self.node_mut(id).server.is_mute = true;
        Some(())
    }

    pub(super) fn are_connected(&self, one: Id, other: Id) -> bool {
        [one, other].iter().all(|&id| !self.node(id).has(Sickness::CardFails))
    }

    /// Whether a client's write is stored on this node.
    pub(super) fn takes_writes(&self, id: Id) -> bool {
        ![Sickness::DiskHangs, Sickness::TablesFail, Sickness::CommitsHang]
            .iter()
            .any(|&it| self.node(id).has(it))
    }

    /// The action `demote` for a primary that has withdrawn its score.
    pub(super) fn give_way(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(self.promoted() == Some(id) && node.score < 0 && node.report.as_ref()?.is_ailing_primary())?;
        self.node_mut(id).not_promoted_at = self.clock;
        self.leave(id)
    }

    /// Completes a decision's report as the worker's loop does.
    pub(super) fn round(&mut self, id: Id, view: &View, mut report: Report, accepts_loss: bool) -> Round {
        let (now, mut contacts) = (self.now(), self.node(id).worker.contacts.clone());
        for other in contacts.begin(now, &view.peers) {
            let answers =
                self.are_connected(id, id_of(&other)) && self.node(id_of(&other)).server.is_running();
            contacts.end(&other, if answers { Contact::Reached } else { Contact::Failed(String::new()) });
        }
        contacts.complete(now, view, &mut report);
        report.port = u16::from(self.node(id).server.is_running());
        self.node_mut(id).worker.contacts = contacts;
        let Server::Primary(flushed) = &view.server else {
            return Round::of(view, report, accepts_loss, None);
        };
        let standbys = flushed
            .iter()
            .map(|(node, &lsn)| (node.clone(), Progress { flushed: lsn, replayed: lsn }))
            .collect();
        let activity =
            Activity { completed: self.node(id).end().lsn.0, has_writer: self.hangs(id), has_waiter: false };
        let commits = Commits::of(view, &standbys, activity).map(|commits| {
            let has_waiter = commits.confirmed.flushed < commits.flushed;
            Commits { activity: Activity { has_waiter, ..activity }, ..commits }
        });
        if let replication::State::Primary(primary) = &mut report.state {
            let end = self.node(id).end().lsn;
            let followers = &mut self.node_mut(id).worker.followers;
            followers.update(now, end, &standbys);
            primary.followers = followers.get();
        }
        Round::of(view, report, accepts_loss, commits)
    }

    fn hangs(&self, id: Id) -> bool {
        self.node(id).has(Sickness::DiskHangs) || self.node(id).has(Sickness::CommitsHang)
    }

    /// Publishes the real judgement of a round. The worker's second thread does that with the last one, while the loop is held up.
    pub(super) fn assess(&mut self, id: Id, round: &Round) {
        let now = self.now();
        let confirmed = self.confirmed(id).filter(|_| !self.hangs(id)).map(|(lsn, _)| lsn);
        if let Some((_, Some(lsn))) = self.node(id).server.trial
            && Some(lsn) <= confirmed
        {
            self.node_mut(id).server.trial = Some((now, None));
        }
        let (signs, peers) = (self.signs(id), self.node(id).reports());
        let node = self.node_mut(id);
        let assessment = node.worker.health.assess(now, name(id), round, &signs, &peers);
        (node.report, node.score) = (Some(Arc::new(assessment.report)), assessment.score.value());
        if assessment.begins_trial && node.writer().is_some() {
            self.write(id);
            self.node_mut(id).server.trial = Some((now, Some(self.node(id).end().lsn)));
        }
        if let Some(partner) = assessment.summons {
            self.node_mut(id_of(&partner)).is_probe_due = true;
        }
    }

    fn signs(&self, id: Id) -> Signs {
        let (node, now) = (self.node(id), self.now());
        let disk = |has_tables, failure: Option<Ailment>| DiskTest {
            has_tables,
            writing_for: node
                .sickness
                .filter(|_| node.has(Sickness::DiskHangs))
                .map(|(_, since)| now.since(since)),
            is_short_of_room: matches!(failure, Some(Ailment::DiskFull(_))),
            last: Some(failure.map_or(Ok(Duration::ZERO), Err)),
            ..DiskTest::default()
        };
        Signs {
            disks: vec![
                disk(true, node.has(Sickness::TablesFail).then(|| Ailment::DiskFails(String::new()))),
                disk(false, node.has(Sickness::WalIsFull).then(|| Ailment::DiskFull(String::new()))),
            ],
            trial: match node.server.trial {
                None => Trial::Inconclusive,
                Some((at, None)) => Trial::Committed(now.since(at)),
                Some((at, Some(_))) => Trial::Committing(now.since(at)),
            },
            links: Links { lacks_carrier: node.has(Sickness::CardFails), ..Links::default() },
            mandate: node.mandate,
            not_promoted_for: node.not_promoted_at.map(|at| now.since(at)),
            ..Signs::default()
        }
    }

    /// The probe of a stopped resource.
    pub(super) fn probe(&mut self, id: Id) -> Applied {
        let node = self.node(id);
        require(node.presence == Presence::Managed && node.is_stopped && node.is_probe_due)?;
        require(replication::is_summoned(name(id), &node.reports()))?;
        self.node_mut(id).is_probe_due = false;
        self.store_waiver(id, &Report::default(), true);
        Some(())
    }
}
