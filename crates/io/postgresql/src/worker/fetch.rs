// SPDX-License-Identifier: GPL-2.0-or-later
//! Gets the WAL that the primary no longer has from the archive, which spares the member a copy. A forced promotion gets all that
//! the archive has (rule D22).
//!
//! PostgreSQL's own `restore_command` would follow the newest timeline in the archive, which may be that of a trial restore.
//! The agent asks only for the files of one history (rule D7), and for none during an election (rule D3).

use super::kept::remove;
use super::remote::{Remote, shell};
use crate::journal::log;
use crate::resource::Resource;
use crate::server::control::Label;
use crate::server::free_bytes;
use crate::server::wal::{Mark, Wal};
use agents::native::{Error, Result};
use replication::{Log, Lsn, Position, View};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};

/// Relative to the data folder, as backup tools expect. Backups and rewinds skip the name.
const INCOMING: &str = "pg_wal/pgsql_tmp.fetched";
const COMMAND_TIME: Duration = Duration::from_secs(300);
const ATTEMPTS_MAX: u32 = 3;
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The time after which a member that has no other way tries again.
const EXHAUSTION_TIME: Duration = Duration::from_secs(5);

struct Request {
    child: Child,
    file: PathBuf,
    /// The start of the next segment; zero for a history file.
    next: Lsn,
    begun_at: Instant,
}

#[derive(Default)]
pub struct Fetch {
    running: Option<Request>,
    /// The end of the segments that have been fetched.
    next: Lsn,
    failures: u32,
    /// The time and the reason of the last.
    failure: Option<(Instant, String)>,
}

impl Fetch {
    /// Puts the file of a command that has ended in place.
    pub fn poll(&mut self, resource: &Resource) {
        let collected = self.collect(resource);
        self.note(collected);
    }

    /// Requests the next file of a history, whose WAL the member needs up to `until`.
    pub fn run(&mut self, remote: &Remote<'_>, view: &View, history: &Log, until: Lsn) -> Result<()> {
        if self.failure.as_ref().is_some_and(|(at, _)| at.elapsed() > EXHAUSTION_TIME) {
            (self.failures, self.failure) = (0, None);
        }
        if let Some((_, error)) = self.failure.as_ref().filter(|_| self.is_exhausted()) {
            return Err(Error::failed(format!("Could not get WAL from the archive: {error}")));
        }
        let requested = self.request(remote, view.log(), history, until);
        self.note(requested);
        Ok(())
    }

    fn note(&mut self, result: io::Result<()>) {
        if let Err(error) = result {
            log(format_args!("Could not get WAL from the archive: {error}"));
            (self.failures, self.failure) = (self.failures + 1, Some((Instant::now(), error.to_string())));
        }
    }

    pub const fn end(&self) -> Lsn {
        self.next
    }

    pub const fn is_exhausted(&self) -> bool {
        self.failures >= ATTEMPTS_MAX
    }

    pub const fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub fn cancel(&mut self) {
        // The command may have just ended. It writes only to a name that nothing reads.
        let _ = std::mem::take(self).running.map(|mut it| it.child.kill().and_then(|()| it.child.wait()));
    }

    fn collect(&mut self, resource: &Resource) -> io::Result<()> {
        let has_ended = |it: &mut Request| {
            it.begun_at.elapsed() > COMMAND_TIME || !it.child.try_wait().is_ok_and(|status| status.is_none())
        };
        let Some(Request { mut child, file, next, .. }) = self.running.take_if(has_ended) else {
            return Ok(());
        };
        let status = child.kill().and_then(|()| child.wait())?;
        if !status.success() {
            return Err(io::Error::other(format!(
                "restore_command ends with {status} for {}",
                file.display()
            )));
        }
        let incoming = resource.pgdata.join(INCOMING);
        File::open(&incoming)?.sync_all()?;
        std::fs::create_dir_all(file.with_file_name("archive_status"))
            .and_then(|()| Mark::Done.set(&file))?;
        std::fs::rename(incoming, &file)?;
        (self.next, self.failures) = (self.next.max(next), 0);
        File::open(file.with_file_name("."))?.sync_all()
    }

    fn request(
        &mut self,
        remote: &Remote<'_>,
        own: Option<&Log>,
        history: &Log,
        until: Lsn,
    ) -> io::Result<()> {
        if self.running.is_some() || self.failure.as_ref().is_some_and(|(at, _)| at.elapsed() < RETRY_PAUSE) {
            return Ok(());
        }
        let command = remote.orders.options.restore_command.as_ref().ok_or(io::ErrorKind::NotFound)?;
        let (file, next) = self.next_file(&remote.resource.pgdata, own, history, until)?;
        if self.next == Lsn(0) && next > Lsn(0) {
            log("Getting WAL from the archive, because no primary has it");
        }
        remove(&remote.resource.pgdata.join(INCOMING))?;
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let child =
            shell(remote.resource, remote.account, command, &[("%f", &name), ("%p", INCOMING)]).spawn()?;
        self.running = Some(Request { child, file, next, begun_at: Instant::now() });
        Ok(())
    }

    fn next_file(
        &self,
        pgdata: &Path,
        own: Option<&Log>,
        theirs: &Log,
        until: Lsn,
    ) -> io::Result<(PathBuf, Lsn)> {
        let label = Label::read(pgdata);
        let of_label = label.as_ref().map(|it| Position { lsn: it.redo, ..it.checkpoint });
        let from = own.map(|log| log.end).or(of_label).filter(|&from| theirs.descends_from(from));
        let from = from.ok_or_else(|| io::Error::other("the data is not from that history"))?;
        // Only a segment shows the size of segments.
        if let Some(first) =
            label.map(|it| pgdata.join("pg_wal").join(it.segment)).filter(|_| Wal::list(pgdata).is_err())
        {
            return Ok((first, Lsn(0)));
        }
        let wal = Wal::list(pgdata)?;
        // A standby looks for later timelines up to the first missing number, so it sees the newest first, or none.
        let mut histories = (from.timeline.max(2)..=theirs.end.timeline).rev().map(|it| wal.history_file(it));
        if let Some(history) = histories.find(|file| !file.exists()) {
            return Ok((history, Lsn(0)));
        }
        let lsn = self.next.max(from.lsn);
        if until.0.saturating_sub(lsn.0) > free_bytes(&pgdata.join("pg_wal")) / 2 {
            return Err(io::Error::other("the missing WAL would fill more than half of the free space"));
        }
        if lsn > theirs.end.lsn {
            return Err(io::Error::other("its segments do not continue this member's WAL"));
        }
        Ok(wal.file_with(theirs.end.timeline, lsn))
    }
}
