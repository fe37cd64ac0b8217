// SPDX-License-Identifier: GPL-2.0-or-later
//! The file with the stamp of the last record (rule D2). It is root's, and stays when the data's volume is missing or replaced.

use crate::account::as_root;
use crate::resource::Resource;
use crate::server::read_bytes;
use replication::Stamp;
use std::io::{self, ErrorKind};
use std::path::PathBuf;

pub struct StampFile {
    path: PathBuf,
    stamp: Option<Stamp>,
    /// The reason why the file does not have `stamp`.
    error: Option<String>,
}

impl StampFile {
    pub fn open(resource: &Resource) -> StampFile {
        let path = resource.stamp_file();
        let read = as_root(|| read_bytes(&path)).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
        let (stamp, error) = match read {
            Ok(stamp) => (Some(stamp), None),
            Err(error) if error.kind() == ErrorKind::NotFound => (None, None),
            Err(error) => (None, Some(format!("{} cannot be read: {error}", path.display()))),
        };
        StampFile { path, stamp, error }
    }

    pub fn get(&self) -> Option<Stamp> {
        self.stamp
    }

    pub fn error(&self) -> Option<String> {
        self.error
            .as_ref()
            .map(|error| format!("an older copy of its volume might go unnoticed, because {error}"))
    }

    pub fn remove(&mut self) -> io::Result<()> {
        match as_root(|| std::fs::remove_file(&self.path)) {
            Err(error) if self.stamp.is_some() && error.kind() != ErrorKind::NotFound => return Err(error),
            _ => self.stamp = None,
        }
        Ok(())
    }

    /// A failure is only reported: the database must not depend on a second disk.
    pub fn store(&mut self, stamp: Stamp) {
        if self.stamp == Some(stamp) && self.error.is_none() {
            return;
        }
        let write = || {
            sys::files::folder(self.path.parent().unwrap_or(&self.path))?;
            sys::files::replace(&self.path, &serde_json::to_vec(&stamp)?)
        };
        self.error =
            as_root(write).err().map(|error| format!("{} cannot be written: {error}", self.path.display()));
        if self.error.is_some() && self.stamp.is_some_and(|old| !old.is_complete()) {
            // That stamp would cost the member its vote after a restart. The failure is reported already.
            let _ = self.remove();
        }
        self.stamp = Some(stamp);
    }
}
