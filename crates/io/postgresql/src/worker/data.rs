// SPDX-License-Identifier: GPL-2.0-or-later
//! The data folder, as the worker reads and prepares it.

use super::instance::Observation;
use super::kept;
use super::recovery::Inspector;
use super::unlogged;
use crate::account::Account;
use crate::resource::Resource;
use crate::server::control::{Control, backup_checkpoint};
use crate::server::wal::{Scan, Wal};
use crate::server::{self, RECOVERY_SIGNAL, STANDBY_SIGNAL, settings};
use agents::native::{Error, Result};
use replication::{Data, Job, Log, Lsn, Server, Timeline};
use std::time::{Duration, Instant};

/// The time for which a scan may keep the worker from answering.
pub const SCAN_TIME: Duration = Duration::from_millis(200);

/// From this version on, `pg_rewind` also takes the timeline from the minimum recovery point.
const REWINDS_AFTER_ANY_SWITCH: u32 = 16;

pub enum Reading {
    Done(Option<Data>),
    /// There is more WAL to scan.
    Unfinished,
}

pub struct Folder<'r> {
    resource: &'r Resource,
    account: &'r Account,
    inspector: Inspector,
    /// The scan so far, and whether the server ran during it. A new server may have taken another timeline.
    scan: Option<(Scan, bool)>,
    /// The last result, for a server that cannot be asked.
    log: Option<Log>,
    oldest: Lsn,
    redo: Lsn,
}

impl<'r> Folder<'r> {
    pub fn new(resource: &'r Resource, account: &'r Account) -> Folder<'r> {
        Folder {
            resource,
            account,
            inspector: Inspector::default(),
            scan: None,
            log: None,
            oldest: Lsn(0),
            redo: Lsn(0),
        }
    }

    pub fn oldest(&self) -> Lsn {
        self.oldest
    }

    pub fn redo(&self) -> Lsn {
        self.redo
    }

    /// Also completes `seen` with what the folder shows.
    pub fn read(&mut self, seen: &mut Observation, job: Option<&Job>) -> Reading {
        let pgdata = &self.resource.pgdata;
        let Ok(control) = Control::read(pgdata) else {
            (self.scan, self.log, self.redo) = (None, None, Lsn(0));
            // No database has the identifier 0, so files that are not one are never replaced either.
            let unknown = Data {
                system: 0,
                log: None,
                is_standby: true,
                checkpointed: 0,
                can_rewind: false,
                recovery: None,
                backup: None,
            };
            return Reading::Done((!kept::is_empty(pgdata)).then_some(unknown));
        };
        let is_changing = matches!(job, Some(Job::Rewinding | Job::Recovering));
        let wal = Wal::list(pgdata).ok().filter(|_| !is_changing);
        (self.oldest, self.redo) = (wal.as_ref().map_or(Lsn(0), Wal::oldest), control.redo);
        match (&wal, &seen.server, seen.flushed) {
            (Some(wal), _, Some(end)) => {
                (self.scan, self.log) = (None, Some(Log { end, forks: wal.forks(end.timeline) }))
            }
            (Some(_), Server::Busy, _) => {}
            // The failure has to be reported at once, and the next start scans anyway.
            (None, ..) | (_, Server::Crashed, _) => (self.scan, self.log) = (None, None),
            (Some(wal), ..) => {
                if !self.scan(wal, control, seen) {
                    return Reading::Unfinished;
                }
            }
        }
        if let (Server::Standby(standby), Some(wal), Some(log)) = (&mut seen.server, &wal, &self.log) {
            standby.later_timeline = wal.later_timelines(log.end.timeline).next_back();
        }
        let checkpointed = control.checkpoint.timeline;
        let is_on_own_timeline = self.log.as_ref().is_some_and(|log| log.end.timeline == checkpointed);
        let can_rewind = is_on_own_timeline || self.resource.version() >= Some(REWINDS_AFTER_ANY_SWITCH);
        // A base backup that has never run has no timeline of its own either.
        let backup = backup_checkpoint(pgdata);
        let is_standby = server::is_standby(self.resource) || backup.is_some();
        // The agent's own server has no target.
        let is_foreign = match seen.server {
            Server::Stopped => true,
            Server::Standby(_) => seen.settings.is_none(),
            Server::Crashed | Server::Busy | Server::Primary(_) => false,
        };
        let is_inspected = is_foreign && !is_changing;
        Reading::Done(Some(Data {
            recovery: is_inspected.then(|| self.inspector.find(self.resource, self.account)).flatten(),
            system: control.system,
            log: self.log.clone(),
            is_standby,
            checkpointed,
            can_rewind,
            backup,
        }))
    }

    /// Returns whether the scan has reached the end.
    fn scan(&mut self, wal: &Wal, control: Control, seen: &Observation) -> bool {
        let is_running = seen.server != Server::Stopped;
        let checkpoint = backup_checkpoint(&self.resource.pgdata).unwrap_or(control.checkpoint);
        let known =
            self.scan.filter(|&(scan, was_running)| (is_running || !was_running) && scan.end() > checkpoint);
        let mut scan = known.map(|(scan, _)| scan).or_else(|| Scan::at(wal, checkpoint));
        let limit = seen.received.unwrap_or(Lsn(u64::MAX));
        let is_done = scan.as_mut().is_none_or(|scan| scan.advance(wal, limit, Instant::now() + SCAN_TIME));
        (self.scan, self.log) = (scan.map(|scan| (scan, is_running)), scan.map(|scan| scan.log(wal)));
        is_done
    }

    /// Forgets the scan, because the WAL is about to be replaced.
    pub fn forget(&mut self) {
        (self.scan, self.log) = (None, None);
    }

    /// Makes the data that of a standby which stays on its own timeline (rule D3).
    pub fn prepare_start(&self, log: Option<&Log>) -> Result<()> {
        if let Some(clause) = super::tablespaces::missing(self.resource) {
            return Err(Error::failed(format!(
                "{clause}; mount its volume, or empty the data folder to get a copy"
            )));
        }
        let pgdata = &self.resource.pgdata;
        let prepare = || {
            let wal = Wal::list(pgdata)?;
            let was_primary = !server::is_standby(self.resource);
            unlogged::hide(
                self.resource,
                log.map(|log| log.end).unwrap_or_default(),
                was_primary && backup_checkpoint(pgdata).is_none(),
            )?;
            if was_primary {
                kept::save_unarchived(self.resource, &wal.ready_segments())?;
                // Beside the signal, the target of a recovery that has ended would count again (rule D14).
                settings::write(pgdata, &Default::default())?;
                sys::files::replace(&pgdata.join(STANDBY_SIGNAL), b"")?;
            }
            kept::remove(&pgdata.join(RECOVERY_SIGNAL))?;
            // The recovery of a copy may have to reach a timeline whose records it has yet to stream.
            let own = log
                .filter(|_| backup_checkpoint(pgdata).is_none())
                .map_or(Timeline::MAX, |log| log.end.timeline);
            wal.later_timelines(own)
                .rev()
                .try_for_each(|timeline| std::fs::remove_file(wal.history_file(timeline)))
        };
        prepare().map_err(Error::during("prepare the data folder for a start"))
    }

    /// Makes the next promotion choose `timeline` (rule D5). The files stay, because standbys ask for every number.
    pub fn skip_to(&self, timeline: Timeline, log: Option<&Log>) -> Result<()> {
        let skip = || {
            let wal = Wal::list(&self.resource.pgdata)?;
            let mut skipped = log.map_or(timeline, |log| log.end.timeline + 1)..timeline;
            skipped.try_for_each(|it| {
                sys::files::replace(&wal.history_file(it), b"# No primary was elected with this number.\n")
            })
        };
        skip().map_err(Error::during("write a history file"))
    }
}
