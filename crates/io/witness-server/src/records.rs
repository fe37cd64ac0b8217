// SPDX-License-Identifier: GPL-2.0-or-later
//! One cluster's records on the disk. The caller runs one operation at a time.

use crate::folder::{at, load, names_in, random, store, sync};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};
use witness_store::wire::SCRATCH;

pub(crate) const RECORDS_MAX: usize = 16;
/// A scratch record of this age is left from a proof that was interrupted.
const SCRATCH_LIFETIME: Duration = Duration::from_secs(600);

pub(crate) enum Operation {
    Read,
    /// `None` expects that there is no record.
    Write {
        expected: Option<String>,
        bytes: Vec<u8>,
    },
    Delete,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Found { version: String, bytes: Vec<u8> },
    Absent,
    Written { version: String },
    Conflict,
    TooMany,
    Deleted,
    KeysSet,
}

pub(crate) struct Records {
    folder: PathBuf,
    /// All that can be read is durable. It may not be after a failed write, or one that the last server has not finished.
    is_synced: bool,
}

impl Records {
    pub(crate) fn new(folder: PathBuf) -> Records {
        Records { folder, is_synced: false }
    }

    pub(crate) fn apply(&mut self, record: &str, operation: Operation) -> io::Result<Outcome> {
        if !self.is_synced {
            self.remove_drafts()?;
            sync(&self.folder)?;
        }
        let path = self.folder.join(record);
        let outcome = match operation {
            Operation::Read => load(&path).map(|found| {
                found.map_or(Outcome::Absent, |(version, bytes)| Outcome::Found { version, bytes })
            }),
            Operation::Write { expected, bytes } => self.write(record, expected, &bytes),
            Operation::Delete => match fs::remove_file(&path) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(Outcome::Absent),
                removed => {
                    removed.map_err(at(&path)).and_then(|()| sync(&self.folder)).map(|()| Outcome::Deleted)
                }
            },
        };
        // A cluster that has just been revoked has no folder.
        let outcome = outcome.and_then(|outcome| match outcome {
            Outcome::Absent => self.folder.metadata().map_err(at(&self.folder)).map(|_| outcome),
            _ => Ok(outcome),
        });
        self.is_synced = outcome.is_ok();
        outcome
    }

    fn write(&self, record: &str, expected: Option<String>, bytes: &[u8]) -> io::Result<Outcome> {
        let path = self.folder.join(record);
        if load(&path)?.map(|(version, _)| version) != expected {
            return Ok(Outcome::Conflict);
        }
        if expected.is_none() && self.count_after_cleaning()? >= RECORDS_MAX {
            return Ok(Outcome::TooMany);
        }
        // A counter would repeat itself after a backup has been restored.
        let version = random();
        store(&path, &version, bytes).map(|()| Outcome::Written { version })
    }

    /// Removes what a write has left when the server was killed.
    fn remove_drafts(&self) -> io::Result<()> {
        let entries = fs::read_dir(&self.folder).map_err(at(&self.folder))?.flatten();
        let mut drafts = entries.filter(|entry| entry.file_name().as_encoded_bytes().starts_with(b"."));
        drafts.try_for_each(|draft| fs::remove_file(draft.path()))
    }

    fn count_after_cleaning(&self) -> io::Result<usize> {
        let mut count = 0;
        for (name, written) in self.list()? {
            if name.contains(SCRATCH) && written.elapsed().is_ok_and(|age| age > SCRATCH_LIFETIME) {
                fs::remove_file(self.folder.join(name))?;
            } else {
                count += 1;
            }
        }
        Ok(count)
    }

    /// Returns each record's name, and the time of its last write.
    pub(crate) fn list(&self) -> io::Result<Vec<(String, SystemTime)>> {
        // The server may delete one while a command lists them.
        let dated =
            |name: String| Some((name.clone(), self.folder.join(name).metadata().ok()?.modified().ok()?));
        Ok(names_in(&self.folder)?.into_iter().filter_map(dated).collect())
    }
}
