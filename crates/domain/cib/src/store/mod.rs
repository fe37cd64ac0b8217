// SPDX-License-Identifier: GPL-2.0-or-later
//! The CIB on disk: `cib.xml`, its signature and numbered backups.
//!
//! A crash during a write leaves either the old or the new CIB. A file that is unparsable or does not match
//! its signature was edited by hand or damaged, and is never used or overwritten. Reading archives it and
//! loads the newest valid backup.

mod aside;
mod backups;
mod disk;
mod files;
mod notes;
mod reserve;
mod revisions;

#[cfg(test)]
mod tests;

pub use aside::{AsideWrite, Loser};
pub use disk::Owner;
pub use notes::StoredMetadata;
pub use revisions::{REVISIONS_REQUEST, RevisionQuery};

use crate::empty;
use disk::{Disk, RealDisk};
use model::{CompatLevel, Lineage};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use xml::{Element, Escaping, Limits, TextPolicy, digest_v1, write_indented};

const LIVE: &str = "cib.xml";

/// Temporary file names, used until the content is synced.
const NEW: &str = "cib.new";
const NEW_SIGNATURE: &str = "cib.new.sig";

/// A CIB, and [`Loaded::notes`].
type Kept = (Element, StoredMetadata);

/// An error from reading or writing the CIB on disk.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A system call failed.
    #[error("{action} {path}: {source}")]
    Io {
        /// The failed operation, such as "read".
        action: &'static str,
        path: PathBuf,
        source: std::io::Error,
    },
    /// The file cannot be parsed as a CIB.
    #[error("{path} cannot be read as a CIB: {why}")]
    Corrupt { path: PathBuf, why: String },
    /// The file does not match its signature.
    #[error(
        "{path} does not match its signature (digest {found}, signed {signed}); it was edited by hand or damaged"
    )]
    Modified {
        path: PathBuf,
        /// The digest of the file's content.
        found: String,
        /// The digest that was signed.
        signed: String,
    },
}

impl StoreError {
    fn is_io(&self) -> bool {
        matches!(self, StoreError::Io { .. })
    }

    fn is_absent(&self) -> bool {
        matches!(self, StoreError::Io { source, .. } if source.kind() == std::io::ErrorKind::NotFound)
    }
}

/// The origin of a loaded CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// `cib.xml`.
    Live,
    /// The newest backup that could be trusted.
    Backup(PathBuf),
    /// No usable file was found, so the CIB is empty.
    Nothing,
}

/// The result of [`Store::read`].
#[derive(Debug)]
pub struct Loaded {
    /// The CIB. Its status section is empty unless [`Store::keeping_status`] was set.
    pub cib: Element,
    pub source: Source,
    /// The replication metadata stored with the CIB.
    pub notes: StoredMetadata,
    /// Messages to log, such as which files were skipped and why.
    pub warnings: Vec<String>,
}

/// A CIB directory.
#[derive(Clone, Debug)]
pub struct Store {
    folder: PathBuf,
    compat: CompatLevel,
    keeps_status: bool,
    keeps_reserve: bool,
    owner: Option<Owner>,
    disk: Arc<dyn Disk>,
    written: Arc<Mutex<Option<Written>>>,
}

/// The last write. As long as both files have this content, the next write need not parse and hash the old CIB.
#[derive(Debug)]
struct Written {
    text: String,
    signature: String,
    cib: Element,
}

impl Store {
    /// Creates a store for a directory, without accessing it.
    pub fn new(folder: impl Into<PathBuf>, compat: CompatLevel) -> Store {
        let (disk, written) = (Arc::new(RealDisk), Arc::default());
        Store {
            folder: folder.into(),
            compat,
            keeps_status: false,
            keeps_reserve: false,
            owner: None,
            disk,
            written,
        }
    }

    /// Sets the owner of written files. Writing then requires root.
    #[must_use]
    pub fn owned_by(mut self, owner: Owner) -> Store {
        self.owner = Some(owner);
        self
    }

    /// Keeps any status section found on disk, as a stand-alone CIB manager does.
    #[must_use]
    pub fn keeping_status(mut self) -> Store {
        self.keeps_status = true;
        self
    }

    /// Reserves space so that the node information in [`StoredMetadata`] can be saved on a full disk. Used in a
    /// cluster.
    #[must_use]
    pub fn keeping_reserve(mut self) -> Store {
        self.keeps_reserve = true;
        self
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Signs as the Pacemaker release of the CIB's level does, which must accept the file after a rollback.
    fn signature(&self, cib: &Element) -> String {
        let level = crate::compat::level_of(cib).unwrap_or(self.compat);
        digest_v1(cib, if level.has_modern_escaping() { Escaping::Modern } else { Escaping::Legacy })
    }

    /// Loads the newest valid CIB, or an empty one if there is none.
    ///
    /// Fails if `cib.xml` exists but cannot be read: falling back to a backup would undo later changes.
    pub fn read(&self) -> Result<Loaded, StoreError> {
        let mut warnings = Vec::new();
        let live = self.folder.join(LIVE);
        self.finish_interrupted(&live);
        let ((cib, mut notes), source) = match self.read_verified(&live) {
            Ok(kept) => (kept, Source::Live),
            Err(error) if error.is_io() && !error.is_absent() => return Err(error),
            Err(error) => {
                warnings.push(format!("Continuing but NOT using CIB from {}: {error}", live.display()));
                if !error.is_io() {
                    warnings.push(self.put_aside());
                }
                self.newest_backup(&mut warnings)
            }
        };
        if let Some(later) = self.read_reserve(&cib) {
            notes.update_node_records(later);
        }
        Ok(Loaded { cib: self.prepared(cib, &mut warnings), source, notes, warnings })
    }

    fn newest_backup(&self, warnings: &mut Vec<String>) -> (Kept, Source) {
        for path in files::backups_newest_first(&*self.disk, &self.folder, &backups::RECENT) {
            match self.read_verified(&path) {
                Ok(kept) => {
                    warnings.push(format!("Loaded CIB from last valid backup {}", path.display()));
                    return (kept, Source::Backup(path));
                }
                Err(error) => warnings.push(format!("Not using next most recent CIB backup: {error}")),
            }
        }
        warnings.push("Continuing with an empty configuration".to_owned());
        ((empty(self.compat), StoredMetadata::default()), Source::Nothing)
    }

    /// Drops stale runtime state, and sets missing version fields to 0.
    fn prepared(&self, mut cib: Element, warnings: &mut Vec<String>) -> Element {
        if !self.keeps_status {
            cib.remove_elements(|element| element.name() == "status");
        }
        if cib.child("status").is_none() {
            cib.push(Element::new("status"));
        }
        for field in crate::version::FIELDS {
            if cib.attr(field).is_none() {
                warnings.push(format!(
                    "Defaulting missing {field} to 0, but cluster may get confused about which node's configuration is \
                     most recent"
                ));
                cib.set_attr(field, 0);
            }
        }
        cib.remove_attr("dc-uuid");
        cib
    }

    /// Reads a CIB and verifies its signature. A file without a signature is accepted.
    fn read_verified(&self, path: &Path) -> Result<Kept, StoreError> {
        let (cib, mut notes) = self.read_cib(path)?;
        let signature = files::signature_of(path);
        match files::read_text(&*self.disk, &signature) {
            Err(error) if error.is_absent() => {
                // That is how a file is edited by hand, so it may have a change that its lineage lacks.
                notes.lineage = self.edited(notes.lineage, &cib);
                Ok((cib, notes))
            }
            Err(error) => Err(error),
            Ok(signed) => {
                let signed = signed.trim().to_owned();
                if is_signed(&cib, &signed) {
                    return Ok((cib, notes));
                }
                Err(StoreError::Modified { path: path.to_owned(), found: self.signature(&cib), signed })
            }
        }
    }

    /// Moves files that cannot be trusted out of the way, so that what is in them is not lost.
    fn put_aside(&self) -> String {
        match files::archive(&*self.disk, &self.folder, &[LIVE, "cib.xml.sig"]) {
            Ok(folder) => {
                format!("Archived cib.xml and cib.xml.sig, which cannot be trusted, in {}", folder.display())
            }
            Err(error) => format!("Could not archive cib.xml, which cannot be trusted: {error}"),
        }
    }

    /// Adds a change that no CIB manager has made to a lineage.
    fn edited(&self, lineage: Option<Lineage>, cib: &Element) -> Option<Lineage> {
        let mut lineage = lineage?;
        let series = u64::from_str_radix(self.signature(cib).get(..16)?, 16).ok()?;
        lineage.record(series, crate::Version::of(cib).revision());
        Some(lineage)
    }

    /// Writes an edited CIB atomically and durably. The previous one becomes a backup if the configuration changed. Of its
    /// metadata, only the lineage continues.
    pub fn write(&self, cib: &Element, last_written: &str) -> Result<(), StoreError> {
        let lineage = self.read_verified(&self.folder.join(LIVE)).ok().and_then(|(_, notes)| notes.lineage);
        let notes = StoredMetadata { lineage: self.edited(lineage, cib), ..StoredMetadata::default() };
        self.write_with_metadata(cib, last_written, &notes)
    }

    /// Like [`Store::write`], with replication metadata.
    pub fn write_with_metadata(
        &self,
        cib: &Element,
        last_written: &str,
        notes: &StoredMetadata,
    ) -> Result<(), StoreError> {
        let written = self.write_live(cib, last_written, notes);
        if !self.keeps_reserve {
            return written;
        }
        if written.is_err() {
            self.write_node_records(notes);
        }
        written.and_then(|()| self.renew_reserve(notes))
    }

    /// Saves the information about nodes while `cib.xml` cannot be replaced. If that fails too, the first error is the more
    /// informative one.
    pub fn write_node_records(&self, notes: &StoredMetadata) {
        if let Ok((old, before)) = self.read_cib(&self.folder.join(LIVE)) {
            let _ = self.write_reserve(&old, notes, before);
        }
    }

    fn write_live(
        &self,
        cib: &Element,
        last_written: &str,
        notes: &StoredMetadata,
    ) -> Result<(), StoreError> {
        let live = self.folder.join(LIVE);
        self.finish_interrupted(&live);
        let on_disk = on_disk(cib, last_written);
        match self.read_before_write(&live) {
            // Only configuration changes get a backup.
            Ok(old) if is_same_configuration(&old, &on_disk) => {}
            Ok(old) => self.back_up(&old, &on_disk, &notes.authors)?,
            Err(error) if error.is_absent() => {}
            // This may be an unfinished manual edit. Leave it for the next read to archive.
            Err(error) => return Err(error),
        }
        let text = write_indented(&on_disk) + &notes.write();
        let signature = self.signature(&on_disk);
        let (new_cib, new_signature) = (self.folder.join(NEW), self.folder.join(NEW_SIGNATURE));
        files::write_new(&*self.disk, &new_cib, text.as_bytes(), self.owner)?;
        let in_place = self
            .check_written(&new_cib, &on_disk, &signature)
            .and_then(|()| files::write_new(&*self.disk, &new_signature, signature.as_bytes(), self.owner))
            .and_then(|()| files::rename(&*self.disk, &new_cib, &live));
        if let Err(error) = in_place {
            let _ = files::remove(&*self.disk, &new_cib);
            let _ = files::remove(&*self.disk, &new_signature);
            return Err(error);
        }
        files::rename(&*self.disk, &new_signature, &files::signature_of(&live))?;
        *self.written() = Some(Written { text, signature, cib: on_disk });
        files::sync_folder(&*self.disk, &self.folder)
    }

    fn written(&self) -> MutexGuard<'_, Option<Written>> {
        // Poisoning is harmless: each update is a single assignment.
        self.written.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the verified CIB that a write is about to replace.
    fn read_before_write(&self, live: &Path) -> Result<Element, StoreError> {
        let has = |path: &Path, text: &str| {
            files::read(&*self.disk, path).is_ok_and(|found| found == text.as_bytes())
        };
        let written = self.written().take();
        match written.filter(|it| has(live, &it.text) && has(&files::signature_of(live), &it.signature)) {
            Some(written) => Ok(written.cib),
            None => self.read_verified(live).map(|(cib, _)| cib),
        }
    }

    /// Reads a file back and verifies its digest.
    fn check_written(&self, path: &Path, cib: &Element, signature: &str) -> Result<(), StoreError> {
        let (read, _) = self.read_cib(path)?;
        // Equal trees have the same digest, and comparing them is much cheaper.
        if read == *cib {
            return Ok(());
        }
        let found = self.signature(&read);
        if found != signature {
            return Err(StoreError::Modified { path: path.to_owned(), found, signed: signature.to_owned() });
        }
        Ok(())
    }

    /// Completes a write that was interrupted between its two renames, which leaves the signature under its
    /// temporary name.
    fn finish_interrupted(&self, live: &Path) {
        let new_signature = self.folder.join(NEW_SIGNATURE);
        let Ok(signed) = files::read_text(&*self.disk, &new_signature) else { return };
        let fits = self.read_cib(live).is_ok_and(|(cib, _)| is_signed(&cib, signed.trim()));
        // If it cannot be renamed, the file counts as modified, and the backup is used: safe, only older.
        if fits && files::rename(&*self.disk, &new_signature, &files::signature_of(live)).is_ok() {
            let _ = files::sync_folder(&*self.disk, &self.folder);
        }
    }

    fn read_cib(&self, path: &Path) -> Result<Kept, StoreError> {
        let corrupt = |why: String| StoreError::Corrupt { path: path.to_owned(), why };
        let text = files::read_text(&*self.disk, path)?;
        if text.is_empty() {
            return Err(corrupt("it is empty".to_owned()));
        }
        let cib = xml::parse_with(&text, TextPolicy::Drop, Limits::default());
        let cib = cib.map_err(|error| corrupt(error.to_string()))?;
        if cib.name() != "cib" {
            return Err(corrupt(format!("its root element is <{}>, expected <cib>", cib.name())));
        }
        Ok((cib, StoredMetadata::read(&text)))
    }
}

/// Whether two CIBs have the same `admin_epoch`, `epoch` and configuration.
fn is_same_configuration(one: &Element, other: &Element) -> bool {
    let same = |name: &str| one.attr(name) == other.attr(name);
    ["admin_epoch", "epoch"].into_iter().all(same)
        && one.child("configuration") == other.child("configuration")
}

/// Returns the CIB as stored: without status, and with `num_updates` reset.
fn on_disk(cib: &Element, last_written: &str) -> Element {
    let mut on_disk = cib.clone();
    on_disk.remove_elements(|element| element.name() == "status");
    on_disk.set_attr("num_updates", 0);
    on_disk.set_attr("cib-last-written", last_written);
    on_disk
}

/// Accepts both kinds of signature: Pacemaker and a pinned node sign by their own release, whatever the CIB's level.
fn is_signed(cib: &Element, signature: &str) -> bool {
    [Escaping::Modern, Escaping::Legacy].into_iter().any(|escaping| digest_v1(cib, escaping) == signature)
}
