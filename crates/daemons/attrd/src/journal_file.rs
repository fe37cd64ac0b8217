// SPDX-License-Identifier: GPL-2.0-or-later
//! The file that holds the journal. It has to outlive the process, not the machine, so it is never synced.

use crate::core::{Attrd, Effect, Event};
use messages::core::EffectId;
use runtime::{Effects, Outcomes};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Carries out the core's effects.
pub(crate) struct JournalFile {
    path: PathBuf,
    /// `None` until the first rewrite, and from a failed write until the next rewrite.
    file: Option<File>,
}

impl JournalFile {
    pub fn in_directory(run: &Path) -> JournalFile {
        JournalFile { path: run.join("attrd.journal"), file: None }
    }

    /// Returns the predecessor's journal. Without a predecessor the file is from an earlier session, and is removed.
    pub fn inherit(&mut self, respawned: bool) -> String {
        if !respawned {
            self.discard();
        }
        // A crash may have cut the last character in two.
        fs::read(&self.path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
    }

    fn apply(&mut self, effect: Effect) {
        let written = match effect {
            Effect::AppendToJournal(text) => {
                self.file.as_mut().map_or(Ok(()), |file| file.write_all(text.as_bytes()))
            }
            Effect::ReplaceJournal(text) => self.replace(&text),
            Effect::DiscardJournal => return self.discard(),
        };
        if let Err(error) = written {
            let path = self.path.display();
            tracing::warn!("Cannot write {path}: {error}; a respawn would lose this node's attributes");
            // An outdated journal would bring back old values.
            self.discard();
        }
    }

    fn replace(&mut self, text: &str) -> io::Result<()> {
        let new = self.path.with_extension("new");
        remove(&new)?;
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&new)?;
        file.write_all(text.as_bytes())?;
        fs::rename(&new, &self.path)?;
        self.file = Some(file);
        Ok(())
    }

    fn discard(&mut self) {
        self.file = None;
        if let Err(error) = remove(&self.path) {
            tracing::warn!("Cannot remove {}: {error}", self.path.display());
        }
    }
}

fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
        .or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

impl Effects<Attrd> for JournalFile {
    fn start(&mut self, _id: EffectId, effect: Effect, _outcomes: &Outcomes<Event>) {
        self.apply(effect);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_respawned_manager_inherits_the_journal() {
        let run = tempfile::tempdir().unwrap();
        let inherited = |respawned| JournalFile::in_directory(run.path()).inherit(respawned);
        let mut journal = JournalFile::in_directory(run.path());
        journal.apply(Effect::ReplaceJournal("old\n".into()));
        journal.apply(Effect::ReplaceJournal("a\n".into()));
        journal.apply(Effect::AppendToJournal("b\n".into()));
        assert_eq!(inherited(true), "a\nb\n");
        assert_eq!(inherited(false), "");
        assert_eq!(inherited(true), "");
    }

    #[test]
    fn a_failed_write_leaves_no_outdated_journal() {
        let run = tempfile::tempdir().unwrap();
        let mut journal = JournalFile::in_directory(run.path());
        journal.apply(Effect::ReplaceJournal("a\n".into()));
        fs::create_dir(run.path().join("attrd.new")).unwrap();
        journal.apply(Effect::ReplaceJournal("b\n".into()));
        journal.apply(Effect::AppendToJournal("c\n".into()));
        assert_eq!(journal.inherit(true), "");
    }
}
