// SPDX-License-Identifier: GPL-2.0-or-later
//! One node: its disk, its server and its worker, and what the worker observes of them.

use super::archive::Owed;
use super::wal::{ReignId, Wal};
use super::{Id, Sickness};
use model::{Instant, NodeName};
use replication::{
    Consent, Contacts, Data, Era, Followers, Goal, Health, Job, Lsn, Mandate, Member, Obstacle, Position,
    Record, Report, Reports, Round, Server, Settings, Stamp, Standby, State, Step, Timeline,
};
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// The identifier of the only database.
pub(super) const SYSTEM: u64 = 1;

static NAMES: LazyLock<Vec<NodeName>> =
    LazyLock::new(|| (0..u8::BITS).map(|id| format!("n{id}").into()).collect());

pub(super) fn name(id: Id) -> &'static NodeName {
    &NAMES[id]
}

pub(super) fn id(name: &NodeName) -> Id {
    NAMES.iter().take_while(|known| *known != name).count()
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Folder {
    pub wal: Wal,
    /// A standby whose log ends earlier cannot stream from it.
    pub oldest: Lsn,
    pub is_standby: bool,
    pub checkpointed: Timeline,
    /// A rewind has begun to overwrite it, which the agent cannot see.
    pub is_damaged: bool,
    /// Whether the folder is a restored backup that has yet to reach its target.
    pub is_in_recovery: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Disk {
    pub record: Option<Record>,
    pub folder: Option<Folder>,
    pub set_aside: Vec<Wal>,
}

/// A standby's connection to its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Link {
    Down,
    /// The standby confirms its position, but cannot store the source's records.
    Futile,
    Streaming,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Recovery {
    /// `None` until it accepts connections.
    pub replayed: Option<Lsn>,
    /// The newest timeline of which it has a history file. It follows no source that lacks this one.
    pub aim: Timeline,
    pub link: Link,
    pub promotion: Option<Timeline>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Writer {
    pub reign: ReignId,
    /// The timeline in each standby's `application_name`, and the position that it has confirmed.
    pub senders: BTreeMap<Id, (Option<Timeline>, Lsn)>,
    pub is_overdue: bool,
    /// Whether its commits wait for the standbys that its settings name.
    pub waits: bool,
}

impl Writer {
    pub(super) fn flushed(&self, timeline: Timeline) -> impl Iterator<Item = (&'static NodeName, Lsn)> {
        let checked = self.senders.iter().filter(move |(_, (checked, _))| *checked == Some(timeline));
        checked.map(|(&id, &(_, lsn))| (name(id), lsn))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Process {
    #[default]
    Stopped,
    Crashed,
    Standby(Recovery),
    Primary(Writer),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Postgres {
    pub process: Process,
    pub settings: Settings,
    /// Whether the present worker has not written the settings.
    pub is_foreign: bool,
    pub is_stopping: bool,
    pub is_mute: bool,
    /// Whether the server has exited because of its configured settings.
    pub has_refused_settings: bool,
    /// The start of a trial commit with the record that it waits for, or else its end.
    pub trial: Option<(Instant, Option<Lsn>)>,
}

impl Postgres {
    pub(super) const fn is_running(&self) -> bool {
        matches!(self.process, Process::Standby(_) | Process::Primary(_))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Worker {
    pub member: Member,
    /// Decided, but not carried out.
    pub step: Option<Step>,
    pub job: Option<Job>,
    /// The source of the running rewind.
    pub rewinds_from: Option<Id>,
    /// The result of [`Job::Copied`].
    pub copy: Option<Folder>,
    pub target: Option<Position>,
    /// The CIB's era, as it was last read.
    pub announced: Option<Era>,
    pub archive: replication::Archive,
    /// Whether the next start uses the settings of the last.
    pub falls_back: bool,
    /// These four are used only in a world with a clock.
    pub round: Option<Arc<Round>>,
    pub health: Health,
    pub contacts: Contacts,
    pub followers: Followers,
}

impl Worker {
    pub(super) fn end_job(&mut self) {
        (self.job, self.rewinds_from, self.copy) = (None, None, None);
    }
}

/// The cluster manager's relation to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Presence {
    Managed,
    Off,
    Abandoned,
}

/// A node's attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Word {
    pub report: Option<Arc<Report>>,
    pub waiver: Option<Mandate>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Node {
    pub presence: Presence,
    pub goal: Goal,
    pub disk: Disk,
    /// It is on the system's disk.
    pub stamp: Option<Stamp>,
    /// So is this.
    pub mandate: Option<Mandate>,
    /// Counts its boots.
    pub session: u64,
    pub server: Postgres,
    pub worker: Worker,
    pub report: Option<Arc<Report>>,
    pub score: i32,
    /// The reports of the others, as this node has them.
    pub peers: BTreeMap<Id, Arc<Report>>,
    pub waivers: BTreeMap<Id, Mandate>,
    pub consent: Option<Consent>,
    /// By the archive at the time of that consent.
    pub owed: Owed,
    /// The era in this node's CIB, and (below) that at the time when the cluster manager has asked for its promotion.
    pub announced: Era,
    pub announced_at_promotion: Era,
    /// Whether the cluster manager keeps the resource stopped here.
    pub is_stopped: bool,
    pub is_probe_due: bool,
    pub not_promoted_at: Option<Instant>,
    /// With its start.
    pub sickness: Option<(Sickness, Instant)>,
    pub delayed: Word,
    pub backup: Option<Folder>,
    /// The record at the time of `backup`.
    pub backup_record: Option<Record>,
}

impl Node {
    pub(super) fn new(folder: Option<Folder>) -> Node {
        Node {
            presence: Presence::Managed,
            goal: Goal::Standby,
            disk: Disk { folder, ..Disk::default() },
            server: Postgres::default(),
            worker: Worker::default(),
            report: None,
            score: 0,
            peers: BTreeMap::new(),
            consent: None,
            owed: Owed::default(),
            announced: Era::default(),
            announced_at_promotion: Era::default(),
            is_stopped: false,
            is_probe_due: false,
            not_promoted_at: None,
            sickness: None,
            delayed: Word::default(),
            waivers: BTreeMap::new(),
            mandate: None,
            session: 0,
            backup: None,
            backup_record: None,
            stamp: None,
        }
    }

    /// Whether it runs a worker.
    pub(super) fn is_active(&self) -> bool {
        self.presence != Presence::Off && !self.is_stopped
    }

    pub(super) fn has(&self, sickness: Sickness) -> bool {
        self.sickness.is_some_and(|(own, _)| own == sickness)
    }

    pub(super) fn store(&mut self, record: Record) {
        self.mandate.take_if(|_| Mandate::is_ended_by(self.disk.record.as_ref(), &record));
        self.stamp = Some(Stamp::after(self.stamp, self.disk.record.as_ref(), &record));
        self.disk.record = Some(record);
    }

    pub(super) fn word(&self) -> Word {
        let waiver = self.mandate.filter(|mandate| mandate.is_waiver() && self.presence != Presence::Off);
        Word { report: self.report.clone(), waiver }
    }

    pub(super) fn reports(&self) -> Reports {
        self.peers.iter().map(|(&peer, report)| (name(peer).clone(), Report::clone(report))).collect()
    }

    /// Returns the WAL of a data folder that is intact.
    pub(super) fn wal(&self) -> Option<&Wal> {
        self.disk.folder.as_ref().filter(|folder| !folder.is_damaged).map(|folder| &folder.wal)
    }

    pub(super) fn end(&self) -> Position {
        self.disk.folder.as_ref().map(|folder| folder.wal.end()).unwrap_or_default()
    }

    /// Whether a rewind or copy may be under way.
    pub(super) fn is_being_repaired(&self) -> bool {
        let is_down = self.server.is_stopping || !self.server.is_running();
        self.worker.job.is_some() || self.worker.step.is_some() || self.report.is_some() && is_down
    }

    pub(super) fn obstacle(&self) -> Option<&Obstacle> {
        if let State::Blocked(obstacle) = &self.report.as_ref()?.state { Some(obstacle) } else { None }
    }

    pub(super) fn era(&self) -> Option<Era> {
        Some(self.disk.record.as_ref()?.members.era)
    }

    pub(super) const fn writer(&self) -> Option<&Writer> {
        if let Process::Primary(writer) = &self.server.process { Some(writer) } else { None }
    }

    pub(super) const fn recovery(&self) -> Option<&Recovery> {
        if let Process::Standby(recovery) = &self.server.process { Some(recovery) } else { None }
    }

    pub(super) fn observe_data(&self, can_rewind: bool) -> Option<Data> {
        let Folder { wal, is_standby, checkpointed, is_in_recovery, .. } = self.disk.folder.as_ref()?;
        let (is_standby, checkpointed) = (*is_standby, *checkpointed);
        Some(Data {
            system: SYSTEM,
            log: Some(wal.log()),
            is_standby,
            checkpointed,
            can_rewind,
            recovery: is_in_recovery.then_some(replication::Recovery::Targeted),
            backup: None,
        })
    }

    pub(super) fn observe_server(&self) -> Server {
        match &self.server.process {
            Process::Stopped => Server::Stopped,
            Process::Crashed => Server::Crashed,
            _ if self.server.is_stopping => Server::Busy,
            Process::Standby(recovery) if recovery.promotion.is_some() => Server::Busy,
            Process::Standby(recovery) => Server::Standby(Standby {
                is_closed: false,
                replayed: recovery.replayed,
                is_receiving: recovery.link != Link::Down,
                is_streaming: recovery.link == Link::Streaming,
                later_timeline: Some(recovery.aim).filter(|aim| *aim > self.end().timeline),
            }),
            Process::Primary(writer) => Server::Primary(
                writer.flushed(self.end().timeline).map(|(name, lsn)| (name.clone(), lsn)).collect(),
            ),
        }
    }
}
