// SPDX-License-Identifier: GPL-2.0-or-later
//! Room that is kept for [`Notes`], so that a node with a full disk does not forget who may run something.
//!
//! Decides: how large `cib.reserve` is, and when what is in it counts. It is blank as long as `cib.xml` can be written. When that
//! fails, notes are written over the blanks, which takes no new blocks (but on file systems that copy on write). Making room by
//! removing a file would not do: whoever has filled the disk takes that, too.

use super::{Notes, Store, StoreError, files};
use std::path::PathBuf;
use xml::{Element, Escaping, digest_v1};

/// It has room for twice the notes that were written last, and at least for so many bytes.
const SMALLEST: usize = 1 << 18;

/// The first line: notes count only if they are whole, and only beside the very CIB that was there when they were written.
fn seal(cib: &Element, notes: &str) -> String {
    let both = Element::new("reserve").with_attr("notes", notes.trim_end()).with_child(cib.clone());
    digest_v1(&both, Escaping::Modern)
}

impl Store {
    fn reserve(&self) -> PathBuf {
        self.folder.join("cib.reserve")
    }

    /// What was noted since this CIB was written, if anything.
    pub(super) fn read_reserve(&self, cib: &Element) -> Option<Notes> {
        let text = files::read_text(&*self.disk, &self.reserve()).ok()?;
        let (sealed, notes) = text.split_once('\n')?;
        (sealed == seal(cib, notes)).then(|| Notes::read(notes))
    }

    /// Notes something beside the CIB that is on disk. If there is not room for all, then who may run something.
    pub(super) fn write_reserve(
        &self,
        cib: &Element,
        notes: &Notes,
        before: Notes,
    ) -> Result<(), StoreError> {
        let room = files::read(&*self.disk, &self.reserve())?.len();
        let sealed = |notes: &Notes| {
            let text = notes.write();
            format!("{}\n{text}", seal(cib, &text)).into_bytes()
        };
        let mut content = sealed(notes);
        if content.len() > room {
            let left = self.read_reserve(cib).unwrap_or(before).left;
            content = sealed(&Notes { left, ..notes.clone() });
        }
        content.resize(room.max(content.len()), b' ');
        files::overwrite(&*self.disk, &self.reserve(), &content)
    }

    /// These notes are in `cib.xml`: the reserve is to be blank, and large enough for the next.
    pub(super) fn renew_reserve(&self, notes: &Notes) -> Result<(), StoreError> {
        let (disk, path) = (&*self.disk, self.reserve());
        let content = files::read(disk, &path).unwrap_or_default();
        if content.first().is_some_and(|byte| *byte != b' ') {
            files::overwrite(disk, &path, &vec![b' '; content.len()])?;
        }
        let wanted = SMALLEST.max(2 * notes.write().len());
        if content.len() < wanted {
            // The CIB is on disk, even if there is no room for this; the next write tries again.
            let new = self.folder.join("cib.reserve.new");
            let _ = files::write_new(disk, &new, &vec![b' '; wanted.next_power_of_two()], self.owner)
                .and_then(|()| files::rename(disk, &new, &path))
                .and_then(|()| files::sync_folder(disk, &self.folder));
        }
        Ok(())
    }
}
