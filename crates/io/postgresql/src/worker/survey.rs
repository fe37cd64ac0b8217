// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the archive for a [`Survey`], in a thread of its own (rule D22). Nothing that it fetches is kept.

use super::kept::remove;
use super::remote::{Remote, shell};
use crate::account::Account;
use crate::journal::log;
use crate::resource::Resource;
use crate::server::read_text;
use crate::server::wal::{Wal, parse_history};
use replication::{Fork, Holdings, Shelf, Survey, Timeline};
use std::path::Path;
use std::process::Stdio;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Relative to the data folder, as backup tools expect. Backups and rewinds skip the name.
const INCOMING: &str = "pg_wal/pgsql_tmp.surveyed";
/// A command that needs longer for one file ends the survey.
const COMMAND_TIME: Duration = Duration::from_secs(30);
/// The age at which a survey is repeated, and (below) one that has found nothing.
const INTERVAL: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// The time for which an election may only be waiting for a report.
const DELAY: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Surveyor {
    wanted_at: Option<Instant>,
    running: Option<JoinHandle<Holdings>>,
    last: Option<(Holdings, Instant)>,
}

impl Surveyor {
    pub fn holdings(&mut self) -> Option<Holdings> {
        if let Some(thread) = self.running.take_if(|thread| thread.is_finished()) {
            self.last = thread.join().ok().map(|holdings| (holdings, Instant::now()));
        }
        self.last.as_ref().map(|(holdings, _)| holdings.clone())
    }

    pub fn run(&mut self, survey: Option<Survey>, remote: &Remote<'_>) {
        let (Some(survey), Some(line)) = (survey, remote.orders.options.restore_command.clone()) else {
            return self.wanted_at = None;
        };
        let wanted_at = *self.wanted_at.get_or_insert_with(Instant::now);
        let is_recent = |(holdings, at): &(Holdings, Instant)| {
            holdings.of == survey.position()
                && at.elapsed() < if holdings.is_readable { INTERVAL } else { RETRY_PAUSE }
        };
        if self.running.is_some() || wanted_at.elapsed() < DELAY || self.last.as_ref().is_some_and(is_recent)
        {
            return;
        }
        let (resource, account) = (remote.resource.clone(), remote.account.clone());
        let run = move || {
            let unreadable = Holdings { of: survey.position(), ..Holdings::default() };
            let Ok(wal) = Wal::list(&resource.pgdata) else { return unreadable };
            let mut reader = Reader { resource, account, line, wal, has_hung: false };
            let holdings = survey.run(&mut reader);
            if reader.has_hung {
                Holdings { last_timeline: holdings.last_timeline, ..unreadable }
            } else {
                holdings
            }
        };
        let thread = std::thread::Builder::new().spawn(run);
        self.running =
            thread.inspect_err(|error| log(format_args!("Could not read the archive: {error}"))).ok();
    }
}

struct Reader {
    resource: Resource,
    account: Account,
    line: String,
    wal: Wal,
    has_hung: bool,
}

impl Reader {
    /// Passes a fetched file to `read`, and removes it.
    fn fetch<T>(&mut self, file: &Path, read: impl FnOnce(&Path) -> Option<T>) -> Option<T> {
        let (name, incoming) = (file.file_name()?.to_string_lossy(), self.resource.pgdata.join(INCOMING));
        remove(&incoming).ok().filter(|()| !self.has_hung)?;
        let mut command =
            shell(&self.resource, &self.account, &self.line, &[("%f", &name), ("%p", INCOMING)]);
        let (mut child, begun) = (command.stderr(Stdio::null()).spawn().ok()?, Instant::now());
        while child.try_wait().ok()?.is_none() && !self.has_hung {
            std::thread::sleep(Duration::from_millis(5));
            self.has_hung = begun.elapsed() > COMMAND_TIME;
        }
        let is_fetched = child.kill().and_then(|()| child.wait()).ok()?.success() && incoming.exists();
        let result = if is_fetched { read(&incoming) } else { None };
        remove(&incoming).ok().and(result)
    }
}

impl Shelf for Reader {
    fn segment_bytes(&self) -> u64 {
        self.wal.segment_bytes()
    }

    fn history(&mut self, timeline: Timeline) -> Option<Vec<Fork>> {
        self.fetch(&self.wal.history_file(timeline), |file| Some(parse_history(&read_text(file).ok()?)))
    }

    fn has_segment(&mut self, timeline: Timeline, number: u64) -> bool {
        self.fetch(&self.wal.segment_file((number, timeline)), |_| Some(())).is_some()
    }
}
