// SPDX-License-Identifier: GPL-2.0-or-later
//! The files of configurations that a join has set aside (rule C10).
//!
//! `cib.aside-HASH.xml` has the status section's entry as its root. That contains the losing `<cib>` and, if it is known,
//! a `<base>` with the last `<cib>` whose changes the winner had too. Of a dismissed one, the root may remain.

use super::backups::{INTENT, RECENT};
use super::{LIVE, Store, StoreError, files};
use merge::without_managed;
use model::Lineage;
use std::path::{Path, PathBuf};
use xml::{Element, write_indented};

/// A CIB that a sync has replaced, although the winner may lack some of its changes.
#[derive(Clone, Debug)]
pub struct Loser {
    /// The file's content, without a base.
    pub document: Element,
    /// The part of its lineage that the winner has too; `None` if no revision is known to be common to both.
    pub shared: Option<Lineage>,
    /// The `<configuration>` that has replaced it.
    pub winner: Element,
}

/// A change of these files. It must be on disk before the CIB that is written with it.
#[derive(Clone, Debug)]
pub enum AsideWrite {
    /// Becomes a [`AsideWrite::Keep`] by [`Store::complete`].
    Loser(Loser),
    Keep(Element),
    /// The ID of a dismissed one.
    Remove(String),
}

impl Loser {
    /// Returns the file's content; `None` if the winner has the effect of all changes since the base.
    fn with_base(&self, base: Element) -> Option<Element> {
        let settings = |cib: &Element| cib.child("configuration").map(without_managed);
        let winner = without_managed(&self.winner);
        let merged = settings(&base).zip(self.document.child("cib").and_then(settings));
        let merged = merged.and_then(|(base, lost)| merge::merge(&base, &winner, &lost).ok());
        merged
            .is_none_or(|merged| merged != winner)
            .then(|| self.document.clone().with_child(Element::new("base").with_child(base)))
    }
}

impl Store {
    /// Adds the base to a loser, from the backups. `None` if nothing is lost after all.
    pub fn complete(&self, loser: &Loser) -> Option<Element> {
        let Some(shared) = &loser.shared else { return Some(loser.document.clone()) };
        let rings =
            [RECENT, INTENT].map(|ring| files::backups_newest_first(&*self.disk, &self.folder, &ring));
        let is_shared = |lineage: Lineage| lineage.is_within(shared);
        let mut stored = [self.folder.join(LIVE)].into_iter().chain(rings.into_iter().flatten());
        let base = stored.find_map(|path| {
            let (cib, notes) = self.read_verified(&path).ok()?;
            notes.lineage.is_some_and(is_shared).then_some(cib)
        });
        base.map_or_else(|| Some(loser.document.clone()), |base| loser.with_base(base))
    }

    /// Writes a file durably.
    pub fn keep_aside(&self, document: &Element) -> Result<(), StoreError> {
        let Some(path) = document.id().and_then(|id| self.aside(id)) else { return Ok(()) };
        let (disk, new) = (&*self.disk, self.folder.join("cib.aside.new"));
        files::write_new(disk, &new, write_indented(document).as_bytes(), self.owner)?;
        files::rename(disk, &new, &path)?;
        files::sync_folder(disk, &self.folder)
    }

    pub fn remove_aside(&self, id: &str) -> Result<(), StoreError> {
        self.aside(id).map_or(Ok(()), |path| files::remove(&*self.disk, &path))
    }

    /// Returns the root elements of all files, without children.
    pub fn list_aside(&self) -> Vec<Element> {
        let id = |path: &Path| Some(path.file_stem()?.to_str()?.strip_prefix("cib.")?.to_owned());
        let documents =
            self.disk.files(&self.folder).into_iter().filter_map(|path| self.read_aside(&id(&path)?));
        documents.map(|document| document.without_children()).collect()
    }

    pub(super) fn read_aside(&self, id: &str) -> Option<Element> {
        let text = files::read_text(&*self.disk, &self.aside(id)?).ok()?;
        let document = xml::parse_with(&text, xml::TextPolicy::Drop, xml::Limits::default()).ok()?;
        (document.id() == Some(id)).then_some(document)
    }

    /// `None` for any other text than an ID, which may come from a peer or a client.
    fn aside(&self, id: &str) -> Option<PathBuf> {
        model::is_set_aside_id(id).then(|| self.folder.join(format!("cib.{id}.xml")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{RevisionQuery, StoredMetadata};
    use model::{CompatLevel, LegacyRc};

    const ID: &str = "aside-0123abcd";

    fn cib(resources: &[&str]) -> Element {
        let mut cib = crate::empty(CompatLevel::NEWEST).with_attr("epoch", resources.len());
        let primitives = resources.iter().map(|id| Element::new("primitive").with_attr("id", id));
        cib.child_or_insert("configuration").child_or_insert("resources").extend(primitives);
        cib
    }

    fn lineage(changes: usize) -> Option<Lineage> {
        Lineage::parse(&format!("1 7e 0.0 none 1:{changes}@0.{changes}"))
    }

    /// Stores three revisions, of which the winner has the first two, and returns what is kept of the last.
    fn lose(store: &Store, winner: &[&str]) -> Option<Element> {
        let resources = ["a", "b", "lost"];
        for count in 1..=3 {
            let notes = StoredMetadata { lineage: lineage(count), ..StoredMetadata::default() };
            store.write_with_metadata(&cib(&resources[..count]), "then", &notes).unwrap();
        }
        let document = Element::new("entry").with_attr("id", ID).with_child(cib(&resources));
        store.complete(&Loser {
            document,
            shared: lineage(2),
            winner: cib(winner).child("configuration")?.clone(),
        })
    }

    #[test]
    fn a_loser_is_served_with_its_base_until_it_is_removed() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::new(folder.path(), CompatLevel::NEWEST);
        store.keep_aside(&lose(&store, &["a", "b", "won"]).unwrap()).unwrap();
        assert_eq!(store.list_aside(), [Element::new("entry").with_attr("id", ID)]);
        let query =
            RevisionQuery { file: Some(ID.to_owned()), cib: cib(&[]), user: None, facts: Default::default() };
        let reply = store.revisions(&query).unwrap();
        let epochs = [&["cib"][..], &["base", "cib"]].map(|path| reply.descend(path).unwrap().attr("epoch"));
        assert_eq!(epochs, [Some("3"), Some("2")]);
        store.remove_aside(ID).unwrap();
        assert_eq!(store.revisions(&query), Err(LegacyRc::ENXIO));
    }

    #[test]
    fn a_change_that_both_sides_have_made_is_not_lost() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(lose(&Store::new(folder.path(), CompatLevel::NEWEST), &["a", "b", "lost", "won"]), None);
    }

    #[test]
    fn an_edit_by_hand_counts_as_a_change() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::new(folder.path(), CompatLevel::NEWEST);
        lose(&store, &[]);
        let signed = store.read().unwrap().notes.lineage.unwrap();
        std::fs::remove_file(folder.path().join("cib.xml.sig")).unwrap();
        let by_editor = store.read().unwrap().notes.lineage.unwrap();
        store.write(&cib(&["a", "b", "c", "d"]), "now").unwrap();
        let by_tool = store.read().unwrap().notes.lineage.unwrap();
        assert!(signed.is_ancestor_of(&by_editor) && by_editor.is_ancestor_of(&by_tool));
    }

    #[test]
    fn only_an_id_names_a_file() {
        let store = Store::new("/nowhere", CompatLevel::NEWEST);
        for id in ["", "xml", "aside-../../x", "aside-0123abcd/", "aside-0123abc"] {
            assert_eq!(store.aside(id), None, "{id}");
        }
    }
}
