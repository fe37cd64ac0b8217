// SPDX-License-Identifier: GPL-2.0-or-later
//! The stored CIBs as revisions of the configuration, filtered by a user's ACLs.
//!
//! A client sends [`REVISIONS_REQUEST`] to its local CIB manager. Without a section, the reply is `<revisions>` with a
//! `<revision file="NAME">` for each file, newest first, that holds the CIB's root element only. With a file's name as
//! the section, it is one `<revision>` with the whole CIB, and a `<partial id="ID">` for each element that has hidden
//! content. The list ends with the `<authors>` of the settings that the user may read. With the ID of a configuration that
//! was set aside, the `<revision>` also has its `<base>`. The request is never sent to a peer.

use super::backups::{INTENT, RECENT};
use super::{LIVE, Store, StoredMetadata, files};
use crate::acl::{self, Facts};
use model::LegacyRc;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use xml::Element;

/// The `cib_op` that reads revisions.
pub const REVISIONS_REQUEST: &str = "systole_revisions";

/// Limit on the listed files, since users may add copies.
const MAX_FILES: usize = 2 * (RECENT.size + INTENT.size) as usize;

/// A request for revisions, with all that decides the user's access.
#[derive(Clone, Debug)]
pub struct RevisionQuery {
    /// The file to read; `None` lists all.
    pub file: Option<String>,
    /// The current CIB.
    pub cib: Element,
    pub user: Option<String>,
    pub facts: Facts,
}

impl RevisionQuery {
    fn view(&self, revision: &Element) -> Option<Element> {
        acl::view_of_past(revision, &self.cib, self.user.as_deref(), &self.facts)
    }
}

impl Store {
    /// Answers a request for revisions. Fails with `EACCES` if the user may not read the CIB's version, and with
    /// `ENXIO` if the file is not in the store or does not match its signature.
    pub fn revisions(&self, query: &RevisionQuery) -> Result<Element, LegacyRc> {
        let seen =
            query.view(&query.cib).filter(|view| view.attr("epoch").is_some()).ok_or(LegacyRc::EACCES)?;
        let mut paths = vec![self.folder.join(LIVE)];
        paths.extend(
            [RECENT, INTENT]
                .iter()
                .flat_map(|ring| files::backups_newest_first(&*self.disk, &self.folder, ring)),
        );
        let named = paths.iter().take(MAX_FILES).filter_map(|path| Some((path.file_name()?.to_str()?, path)));
        let entry = |name: &str, cib| Element::new("revision").with_attr("file", name).with_child(cib);
        let Some(wanted) = &query.file else {
            // A version may be in both rings.
            let mut listed = BTreeSet::new();
            let entries = named.filter_map(|(name, path)| {
                Some(entry(name, self.root_of(path).filter(|root| listed.insert(root.to_string()))?))
            });
            let live = files::read_text(&*self.disk, &self.folder.join(LIVE)).unwrap_or_default();
            let mut authors = StoredMetadata::read(&live).authors;
            if query
                .user
                .as_deref()
                .is_some_and(|user| !acl::reads_everything(&query.cib, user, &query.facts))
            {
                authors.restrict(&seen);
            }
            return Ok(Element::new("revisions").with_children(entries.chain(authors.to_xml())));
        };
        let (cib, base) = match self.read_aside(wanted) {
            Some(aside) => (aside.child("cib").cloned(), aside.descend(&["base", "cib"]).cloned()),
            None => {
                let (_, path) = named.into_iter().find(|(name, _)| name == wanted).ok_or(LegacyRc::ENXIO)?;
                (self.read_verified(path).ok().map(|(cib, _)| cib), None)
            }
        };
        let cib = cib.ok_or(LegacyRc::ENXIO)?;
        let view = query.view(&cib).ok_or(LegacyRc::EACCES)?;
        let partial = partial_ids(&cib, &view).map(|id| Element::new("partial").with_attr("id", id));
        let base = base.and_then(|base| query.view(&base)).map(|base| Element::new("base").with_child(base));
        Ok(entry(wanted, view.clone()).with_children(partial.chain(base)))
    }

    /// Parses only the first tag of a file. Both Pacemaker and we escape `>` in attribute values.
    fn root_of(&self, path: &Path) -> Option<Element> {
        let text = files::read_text(&*self.disk, path).ok()?;
        let (tag, _) = text.get(text.find("<cib ")?..)?.split_once('>')?;
        xml::parse(&format!("{tag}/>")).ok()
    }
}

/// Iterates over the IDs of the elements of `view` that lack something of their original in `cib`.
fn partial_ids<'a>(cib: &'a Element, view: &'a Element) -> impl Iterator<Item = &'a str> {
    let key = |element: &'a Element| Some((element.name(), element.id()?));
    let originals: BTreeMap<_, &Element> =
        cib.descendants().filter_map(|element| Some((key(element)?, element))).collect();
    view.descendants().filter_map(move |element| {
        let key = key(element)?;
        (*originals.get(&key)? != element).then_some(key.1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::CompatLevel;

    const DB: &str = "<primitive id='db' class='lsb' type='db'><instance_attributes id='i'>\
        <nvpair id='port' name='port' value='1'/><nvpair id='pw' name='password' value='sesame'/>\
        </instance_attributes></primitive>";
    const DENY: &str = "<acl_permission id='hide' kind='deny' reference='pw'/>";

    fn cib(epoch: u32, resources: &str, deny: &str) -> Element {
        xml::parse(&format!(
            "<cib admin_epoch='0' epoch='{epoch}' num_updates='0'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/></cluster_property_set>\
             </crm_config><resources>{resources}</resources><acls><acl_role id='see'>\
             <acl_permission id='all' kind='read' xpath='/cib'/>{deny}</acl_role>\
             <acl_target id='olaf'><role id='see'/></acl_target></acls></configuration></cib>"
        ))
        .unwrap()
    }

    /// Stores both CIBs, and sends a request while the second is current.
    fn ask(old: &Element, current: &Element, user: &str, file: Option<&str>) -> Result<String, LegacyRc> {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::new(folder.path(), CompatLevel::NEWEST);
        store.write(old, "then").unwrap();
        store.write(current, "now").unwrap();
        let (file, user) = (file.map(str::to_owned), Some(user.to_owned()));
        let query = RevisionQuery { file, cib: current.clone(), user, facts: Facts::default() };
        store.revisions(&query).map(|reply| reply.to_string())
    }

    #[test]
    fn files_are_listed_newest_first_and_only_listed_ones_are_read() {
        let (old, current) = (cib(1, DB, ""), cib(2, "", ""));
        let list = xml::parse(&ask(&old, &current, "root", None).unwrap()).unwrap();
        let listed =
            list.elements().map(|entry| (entry.attr("file"), entry.child("cib").unwrap().attr("epoch")));
        assert!(listed.eq([(Some("cib.xml"), Some("2")), (Some("cib-0.raw"), Some("1"))]), "{list}");
        assert!(ask(&old, &current, "root", Some("cib-0.raw")).unwrap().contains("sesame"));
        for name in ["cib.last", "./cib-0.raw", ""] {
            assert_eq!(ask(&old, &current, "root", Some(name)), Err(LegacyRc::ENXIO), "{name}");
        }
        assert_eq!(ask(&old, &current, "nobody", None), Err(LegacyRc::EACCES));
    }

    #[test]
    fn state_and_holds_do_not_displace_the_last_hundred_changes_of_intent() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::new(folder.path(), CompatLevel::NEWEST);
        // Every fourth version changes the intent.
        let version = |epoch: u32| {
            let mut cib = cib(epoch, &format!("<primitive id='r{}'/>", epoch / 4), "");
            let nodes = format!(
                "<nodes><node id='1'><instance_attributes id='n'><nvpair id='s' name='master-db' value='{epoch}'/>\
             </instance_attributes><instance_attributes id='systole-hold-{epoch}'/></node></nodes>"
            );
            cib.child_or_insert("configuration").push(xml::parse(&nodes).unwrap());
            cib
        };
        (0..423).for_each(|epoch| store.write(&version(epoch), "then").unwrap());
        let query = RevisionQuery { file: None, cib: version(422), user: None, facts: Facts::default() };
        let list = store.revisions(&query).unwrap();
        let epochs: BTreeSet<u32> =
            list.descendants().filter_map(|root| root.attr("epoch")?.parse().ok()).collect();
        assert_eq!(epochs, (23..423).filter(|epoch| matches!(epoch % 4, 0 | 3) || *epoch >= 322).collect());
    }

    #[test]
    fn a_write_that_keeps_failing_displaces_no_change_of_intent() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::new(folder.path(), CompatLevel::NEWEST);
        store.write(&cib(1, DB, ""), "then").unwrap();
        std::fs::create_dir(folder.path().join("cib.new")).unwrap();
        assert!((0..3).all(|_| store.write(&cib(2, "", ""), "now").is_err()));
        assert_eq!(files::backups_newest_first(&*store.disk, folder.path(), &INTENT).len(), 1);
    }

    #[test]
    fn a_password_that_was_hidden_then_or_is_hidden_now_stays_hidden() {
        for (old, current) in [(cib(1, DB, DENY), cib(2, "", "")), (cib(1, DB, ""), cib(2, DB, DENY))] {
            let seen = ask(&old, &current, "olaf", Some("cib-0.raw")).unwrap();
            assert!(seen.contains("\"port\"") && !seen.contains("sesame"), "{seen}");
            assert!(
                seen.contains("<partial id=\"db\"/>") && !seen.contains("<partial id=\"port\"/>"),
                "{seen}"
            );
        }
    }
}
