// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests whether the server's disks take writes (rule D15). Each has a thread, since a write that hangs cannot be interrupted.

use super::tablespaces;
use crate::journal::log;
use crate::server::lacks_room;
use replication::{Ailment, DiskTest};
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(2);
/// Backups and rewinds skip names that begin like this (`PG_TEMP_FILE_PREFIX`). The file has it only for a moment.
const FILE: &str = "pgsql_tmp.systole";
const BLOCK_BYTES: usize = 512;
/// Eight of PostgreSQL's pages.
const GROWTH_BYTES: usize = 64 << 10;

#[derive(Clone, PartialEq, Eq)]
pub enum Folder {
    Data(PathBuf),
    Wal(PathBuf),
    Tablespace(PathBuf),
}

impl Folder {
    fn path(&self) -> &Path {
        let (Folder::Data(path) | Folder::Wal(path) | Folder::Tablespace(path)) = self;
        path
    }

    fn has_tables(&self) -> bool {
        match self {
            Folder::Data(_) => true,
            Folder::Wal(_) => false,
            Folder::Tablespace(location) => tablespaces::has_tables(location),
        }
    }
}

/// The folders on each device.
pub type Folders = BTreeMap<u64, Vec<Folder>>;

pub fn folders(pgdata: &Path) -> Folders {
    let tablespaces =
        tablespaces::links(pgdata).into_iter().map(|(_, location)| Folder::Tablespace(location));
    let mut folders = Folders::new();
    for folder in
        [Folder::Data(pgdata.to_owned()), Folder::Wal(pgdata.join("pg_wal"))].into_iter().chain(tablespaces)
    {
        if let Ok(metadata) = folder.path().metadata() {
            folders.entry(metadata.dev()).or_default().push(folder);
        }
    }
    folders
}

struct Disk {
    /// The first takes the writes.
    folders: Vec<Folder>,
    /// With the start of the write that has not returned yet. `None` while the disk has only temporary objects.
    results: Mutex<Option<(DiskTest, Option<Instant>)>>,
}

#[derive(Default)]
pub struct Disks(BTreeMap<u64, Arc<Disk>>);

impl Disks {
    pub fn watch(&mut self, folders: &Folders) {
        self.0.retain(|device, disk| folders.get(device) == Some(&disk.folders));
        for (&device, folders) in folders {
            let Some(first) = folders.first().filter(|_| !self.0.contains_key(&device)) else { continue };
            let folder = first.path().display().to_string();
            let untested =
                DiskTest { folder, has_tables: !matches!(first, Folder::Wal(_)), ..DiskTest::default() };
            let disk =
                Arc::new(Disk { folders: folders.clone(), results: Mutex::new(Some((untested, None))) });
            let (watched, path) = (Arc::downgrade(&disk), first.path().to_owned());
            match std::thread::Builder::new().spawn(move || test_repeatedly(&watched, &path)) {
                Ok(_) => _ = self.0.insert(device, disk),
                Err(error) => log(format_args!("Could not watch {}: {error}", first.path().display())),
            }
        }
    }

    pub fn tests(&self) -> Vec<DiskTest> {
        let results = self.0.values().filter_map(|disk| disk.results().clone());
        results.map(|(test, begun)| DiskTest { writing_for: begun.map(|at| at.elapsed()), ..test }).collect()
    }
}

impl Disk {
    fn results(&self) -> MutexGuard<'_, Option<(DiskTest, Option<Instant>)>> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn test(&self, path: &Path, file: &mut Option<File>) -> Option<DiskTest> {
        let (begun, folder) = (Instant::now(), path.display().to_string());
        if let Some((_, writing)) = &mut *self.results() {
            *writing = Some(begun);
        }
        let has_tables = self.folders.iter().any(Folder::has_tables);
        if !has_tables && self.folders.iter().all(|it| matches!(it, Folder::Tablespace(_))) {
            return None;
        }
        let is_short_of_room = lacks_room(path).is_some();
        let last = match write(path, file, is_short_of_room) {
            Ok(()) => Ok(begun.elapsed()),
            Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                Err(Ailment::DiskFull(folder.clone()))
            }
            Err(error) => Err(Ailment::DiskFails(format!("{folder} cannot be written: {error}"))),
        };
        Some(DiskTest { folder, has_tables, writing_for: None, last: Some(last), is_short_of_room })
    }
}

fn test_repeatedly(watched: &Weak<Disk>, path: &Path) {
    let mut file = None;
    while let Some(disk) = watched.upgrade() {
        let test = disk.test(path, &mut file);
        *disk.results() = test.map(|test| (test, None));
        drop(disk);
        std::thread::sleep(INTERVAL);
    }
}

/// Overwrites a block in place, as a commit does. That waits for no journal, and so not for other files' data. With `grows`, the file
/// also grows for a moment, as a table does.
fn write(folder: &Path, open: &mut Option<File>, grows: bool) -> io::Result<()> {
    let create = || {
        let file = sys::files::create(&folder.join(FILE), 0o600)?;
        std::fs::remove_file(folder.join(FILE)).map(|()| file)
    };
    let file = open.take().map_or_else(create, Ok)?;
    file.write_all_at(&[1; BLOCK_BYTES], 0).and_then(|()| file.sync_data())?;
    if grows {
        let end = BLOCK_BYTES as u64;
        file.write_all_at(&vec![1; GROWTH_BYTES], end).and_then(|()| file.set_len(end))?;
    }
    *open = Some(file);
    Ok(())
}
