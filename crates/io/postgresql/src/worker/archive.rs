// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the archive continuous across promotions (rule D13).
//!
//! Patroni (`_archive_ready_wals`) and CloudNativePG have a former primary archive its rest when it returns. It may never
//! return, so here its successor does, through PostgreSQL's own archiver.

use super::launch::configured;
use super::{clock, kept};
use crate::account::Account;
use crate::journal::log;
use crate::resource::Resource;
use crate::server::archiver::{Archiver, Mode};
use crate::server::copy_whole;
use crate::server::sql::Session;
use crate::server::wal::{Mark, Wal};
use agents::native::{Error, Result};
use replication::{Archived, Backlog, Log, Queue, QueueChange, Report, Server, Timeline, View};
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

/// The pause between two looks at a primary's archiver.
const INTERVAL: Duration = Duration::from_secs(1);

pub struct Archive<'r> {
    resource: &'r Resource,
    /// As the server last had it.
    mode: Option<Mode>,
    archived: Option<Archived>,
    looked_at: Option<Instant>,
    backlog: Backlog,
    error: Option<String>,
    has_unnoted_gap: bool,
}

impl<'r> Archive<'r> {
    pub fn new(resource: &'r Resource) -> Archive<'r> {
        Archive {
            resource,
            mode: None,
            archived: None,
            looked_at: None,
            backlog: Backlog::default(),
            error: None,
            has_unnoted_gap: false,
        }
    }

    /// Finds out how far the archive has got, and completes `report`.
    pub fn run(
        &mut self,
        mode: Option<Mode>,
        session: Option<&mut Session>,
        view: &View,
        report: &mut Report,
    ) {
        self.mode = mode.or(self.mode);
        let is_neglected = self.mode == Some(Mode::On) && Archived::is_neglected(view);
        if let Some(known) = self.archived.take_if(|_| is_neglected) {
            let text = format!(
                "The archive may lack the WAL from {} on. Check the primary's archive_mode.",
                known.end.lsn
            );
            if let Err(error) = note_gap(self.resource, &text) {
                log(format_args!("Could not note the gap: {error}"));
                self.has_unnoted_gap = true;
            }
        }
        self.archived = Archived::newest(view, self.archived).filter(|_| self.mode != Some(Mode::Off));
        let kept = kept::unarchived(self.resource);
        // Only the marks of a primary are true, also once it has stopped.
        let has_marks = report.has_vote && report.was_primary && self.mode != Some(Mode::Off);
        let is_needed = has_marks || !kept.is_empty();
        let wal = is_needed.then(|| Wal::list(&self.resource.pgdata).ok()).flatten();
        match wal.as_ref().zip(view.log()).filter(|_| has_marks) {
            Some((wal, log)) => {
                let archives = self.mode.is_some() || !wal.ready().is_empty();
                let known = self.archived.or_else(|| archives.then(|| wal.first_archived(log)));
                self.archived = known.map(|known| wal.archived(known, log));
                let is_due = self.looked_at.is_none_or(|at| at.elapsed() >= INTERVAL);
                if let Some(session) = session.filter(|_| is_due && matches!(view.server, Server::Primary(_)))
                {
                    self.error = self.watch(session, wal, log).unwrap_or_else(|error| Some(error.reason));
                }
            }
            None => (self.looked_at, self.backlog, self.error) = Default::default(),
        }
        (report.archived, report.archive_error) = (self.archived, self.error.clone());
        let unsettled = kept.iter().filter(|file| !wal.as_ref().is_some_and(|wal| self.settle(wal, file)));
        report.has_unarchived = unsettled.count() > 0 || self.has_unnoted_gap;
    }

    /// Deletes a kept segment if the archive has got it. Returns whether it has, or the primary will deliver it.
    fn settle(&self, wal: &Wal, file: &Path) -> bool {
        self.archived.zip(wal.start_of(file)).is_some_and(|(known, start)| {
            start >= known.since && (start >= known.end.lsn || std::fs::remove_file(file).is_ok())
        })
    }

    /// Queues the files of earlier primaries, before the promotion to `timeline`. The archive has the history files up to `archived`.
    pub fn inherit(
        &mut self,
        account: &Account,
        [archived, timeline]: [Timeline; 2],
        own: &Log,
    ) -> Result<()> {
        // A server that has never opened has not told it.
        self.mode = self
            .mode
            .or_else(|| configured(self.resource, account, "archive_mode").map(|it| Mode::named(&it)));
        if self.mode.is_none_or(|mode| mode == Mode::Off) {
            return Ok(());
        }
        let mut queue = || {
            let wal = Wal::list(&self.resource.pgdata)?;
            if let Some(known) = self.archived.as_mut().filter(|_| self.mode == Some(Mode::On)) {
                wal.inherit(known, own)?;
                if let Some(gap) = wal.missing(known, own) {
                    let text = format!("The archive may lack the WAL from {} to {}.", gap.start, gap.end);
                    note_gap(self.resource, &text)?;
                    known.since = gap.end;
                }
            }
            // A recovery looks for later timelines only up to the first number without a file (`findNewestTimeLine`).
            (own.end.timeline + 1..timeline).try_for_each(|skipped| {
                if skipped > archived { Mark::Ready } else { Mark::Done }.set(&wal.history_file(skipped))
            })
        };
        queue().map_err(Error::during("queue the earlier WAL for the archive"))
    }

    /// Keeps the archiver's queue moving. Returns what hinders it.
    fn watch(&mut self, session: &mut Session, wal: &Wal, log: &Log) -> Result<Option<String>> {
        let archiver = Archiver::read(session)?;
        self.looked_at = Some(Instant::now());
        let pending = self.archived.map(|known| wal.pending(&known, log)).unwrap_or_default();
        let queue = Queue {
            timeline: log.end.timeline,
            successes: archiver.successes,
            failures: archiver.failures,
            last_failed: archiver.last_failed.clone(),
            ready: wal.ready().iter().map(|file| (name(file), waited(file).unwrap_or_default())).collect(),
            pending: pending.iter().map(|file| (name(file), Mark::of(file).is_some())).collect(),
        };
        let (changes, error) = self.backlog.review(clock::now(), &queue);
        for change in changes {
            self.apply(wal, change).map_err(Error::during("change the archiver's queue"))?;
            archiver.wake();
        }
        Ok(error)
    }

    fn apply(&self, wal: &Wal, change: QueueChange) -> io::Result<()> {
        match change {
            QueueChange::Postpone(name) => kept::remove(&Mark::Ready.file(&wal.file(&name))),
            QueueChange::Offer(name) => Mark::Ready.set(&wal.file(&name)),
            QueueChange::GiveUp { name, keeps_copy } => {
                log(format_args!(
                    "Giving up {name}, an earlier primary's file that the archive does not take"
                ));
                if keeps_copy {
                    let copy = kept::create(self.resource, kept::UNARCHIVED)?.join(format!("{name}.refused"));
                    copy_whole(&wal.file(&name), &copy)?;
                }
                Mark::Done.set(&wal.file(&name))
            }
        }
    }
}

/// Leaves a file that makes `systole status` warn until the administrator removes it.
fn note_gap(resource: &Resource, text: &str) -> io::Result<()> {
    log(text);
    let note = kept::create(resource, kept::UNARCHIVED)?.join(kept::dated("missing"));
    sys::files::replace(&note, format!("{text}\n").as_bytes())
}

fn name(file: &Path) -> String {
    file.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn waited(file: &Path) -> Option<Duration> {
    Mark::Ready.file(file).metadata().ok()?.modified().ok()?.elapsed().ok()
}
