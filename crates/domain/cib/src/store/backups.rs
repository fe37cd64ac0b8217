// SPDX-License-Identifier: GPL-2.0-or-later
//! The two rings of backups, which are hard links to former `cib.xml`s.
//!
//! The first is Pacemaker's, and gets every version. Agents and holds can fill it within minutes, so the second keeps the
//! versions before and after each change of intent. Pacemaker ignores its names, and nothing is recovered from it.

use super::{LIVE, Store, StoreError, files};
use merge::state::{Authors, is_same_intent};
use std::path::{Path, PathBuf};
use xml::Element;

pub(super) struct Ring {
    pub prefix: &'static str,
    /// The file with the next number.
    sequence: &'static str,
    /// Numbers wrap to 0 at this value.
    pub size: u32,
}

pub(super) const RECENT: Ring = Ring { prefix: "cib-", sequence: "cib.last", size: 100 };
/// Two files for each of 100 changes. Backups are ordered by ctime, which the removal of a link renews; in a larger
/// ring, that happens only to a file that has left [`RECENT`].
pub(super) const INTENT: Ring =
    Ring { prefix: "cib.intent-", sequence: "cib.intent.last", size: 2 * RECENT.size };

impl Store {
    /// Keeps `old`, the content of `cib.xml`, before `new` replaces it.
    pub(super) fn back_up(&self, old: &Element, new: &Element, authors: &Authors) -> Result<(), StoreError> {
        let is_like_old = |cib: &Element| {
            let both = old.child("configuration").zip(cib.child("configuration"));
            both.is_some_and(|(old, other)| is_same_intent(old, other, authors))
        };
        let last = self.backup(&INTENT, self.next_number(&INTENT) + INTENT.size - 1);
        self.link_into(&RECENT)?;
        // A failed write is repeated every minute.
        let signature = |path: &Path| files::read(&*self.disk, &files::signature_of(path)).ok();
        let is_kept = signature(&last).is_some_and(|last| Some(last) == signature(&self.folder.join(LIVE)));
        if is_kept || is_like_old(new) && self.read_cib(&last).is_ok_and(|(last, _)| is_like_old(&last)) {
            return Ok(());
        }
        self.link_into(&INTENT)
    }

    fn next_number(&self, ring: &Ring) -> u32 {
        let text = files::read_text(&*self.disk, &self.folder.join(ring.sequence)).unwrap_or_default();
        text.trim().parse().ok().filter(|number| *number < ring.size).unwrap_or(0)
    }

    fn backup(&self, ring: &Ring, number: u32) -> PathBuf {
        self.folder.join(format!("{}{}.raw", ring.prefix, number % ring.size))
    }

    fn link_into(&self, ring: &Ring) -> Result<(), StoreError> {
        let (disk, number) = (&*self.disk, self.next_number(ring));
        let (live, backup) = (self.folder.join(LIVE), self.backup(ring, number));
        // A stale signature from the previous backup with this number would make this one look damaged.
        files::remove(disk, &files::signature_of(&backup))?;
        files::link_over(disk, &live, &backup)?;
        match files::link_over(disk, &files::signature_of(&live), &files::signature_of(&backup)) {
            Err(error) if !error.is_absent() => return Err(error),
            _ => {}
        }
        let new = self.folder.join("cib.last.new");
        files::write_new(disk, &new, ((number + 1) % ring.size).to_string().as_bytes(), self.owner)?;
        files::rename(disk, &new, &self.folder.join(ring.sequence))
    }
}
