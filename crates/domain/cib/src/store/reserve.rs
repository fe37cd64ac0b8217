// SPDX-License-Identifier: GPL-2.0-or-later
//! Preallocated space for [`StoredMetadata`], so that a node with a full disk still records which nodes may have
//! active resources.
//!
//! `cib.reserve` holds only spaces while `cib.xml` is writable. When a write fails, the metadata overwrites
//! them, which needs no new blocks except on copy-on-write file systems. Freeing space by deleting a file
//! would not work: the process that filled the disk could take it.

use super::{Store, StoreError, StoredMetadata, files};
use std::path::PathBuf;
use xml::{Element, Escaping, digest_v1};

/// The minimum size in bytes. The reserve also holds at least twice the last metadata written.
const SMALLEST: usize = 1 << 18;

/// Returns the checksum for the first line, which detects partial writes and ties the metadata to the CIB on
/// disk.
fn seal(cib: &Element, notes: &str) -> String {
    let both = Element::new("reserve").with_attr("notes", notes.trim_end()).with_child(cib.clone());
    digest_v1(&both, Escaping::Modern)
}

impl Store {
    fn reserve(&self) -> PathBuf {
        self.folder.join("cib.reserve")
    }

    /// Returns the metadata saved since `cib` was written, if any.
    pub(super) fn read_reserve(&self, cib: &Element) -> Option<StoredMetadata> {
        let text = files::read_text(&*self.disk, &self.reserve()).ok()?;
        let (sealed, notes) = text.split_once('\n')?;
        (sealed == seal(cib, notes)).then(|| StoredMetadata::read(notes))
    }

    /// Saves metadata for the CIB on disk. If it does not fit, keeps the previous resource history and
    /// updates the rest.
    pub(super) fn write_reserve(
        &self,
        cib: &Element,
        notes: &StoredMetadata,
        before: StoredMetadata,
    ) -> Result<(), StoreError> {
        let room = files::read(&*self.disk, &self.reserve())?.len();
        let sealed = |notes: &StoredMetadata| {
            let text = notes.write();
            format!("{}\n{text}", seal(cib, &text)).into_bytes()
        };
        let mut content = sealed(notes);
        if content.len() > room {
            let left = self.read_reserve(cib).unwrap_or(before).left;
            content = sealed(&StoredMetadata { left, ..notes.clone() });
        }
        content.resize(room.max(content.len()), b' ');
        files::overwrite(&*self.disk, &self.reserve(), &content)
    }

    /// Clears the reserve after `notes` were written to `cib.xml`, and grows it if necessary.
    pub(super) fn renew_reserve(&self, notes: &StoredMetadata) -> Result<(), StoreError> {
        let (disk, path) = (&*self.disk, self.reserve());
        let (first, length) = disk.peek(&path).unwrap_or((b' ', 0));
        if first != b' ' {
            files::overwrite(disk, &path, &vec![b' '; length])?;
        }
        let wanted = SMALLEST.max(2 * notes.write().len());
        if length < wanted {
            // The CIB is on disk, even if there is no room for this; the next write tries again.
            let new = self.folder.join("cib.reserve.new");
            let _ = files::write_new(disk, &new, &vec![b' '; wanted.next_power_of_two()], self.owner)
                .and_then(|()| files::rename(disk, &new, &path))
                .and_then(|()| files::sync_folder(disk, &self.folder));
        }
        Ok(())
    }
}
