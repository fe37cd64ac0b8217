// SPDX-License-Identifier: GPL-2.0-or-later
//! The replication metadata that `cib.xml` holds besides the CIB.
//!
//! Stored as comments after the root element, so that it is written atomically with the CIB, Pacemaker can
//! read the file, and it disappears when Pacemaker rewrites the file. The texts of the comments are a
//! released format.

use crate::Version;
use merge::state::Authors;
use model::{Lineage, QuorumRecord};
use xml::Element;

const AGREED: &str = "Changed without quorum since ";
const QUORUM_RECORD: &str =
    "Last ring with quorum and that of the last change, and nodes that were not known to be down: ";
const BLANK: &str = "Begun from nothing, and has never had a resource";
const LEFT: &str = "Left running by nodes that are down: ";
const LINEAGE: &str = "Lineage: ";
const AUTHORS: &str = "Authors of settings: ";

/// The metadata stored after a CIB.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredMetadata {
    /// The last version that was reached with quorum; `None` if the CIB was not changed without quorum since.
    pub agreed: Option<Version>,
    /// The record of the last quorate membership.
    pub quorum_record: Option<QuorumRecord>,
    /// A status section with only the history of resources that nodes have left running, or would leave
    /// running at shutdown.
    pub left: Option<Element>,
    /// Whether the CIB was created empty and has never had a resource.
    pub is_blank: bool,
    pub authors: Authors,
    /// `None` if Pacemaker or a release before 0.3.0 has written the file.
    pub lineage: Option<Lineage>,
}

impl StoredMetadata {
    /// Takes the information about nodes from later notes. Their other fields describe another CIB.
    pub fn update_node_records(&mut self, later: StoredMetadata) {
        let config_term = self.quorum_record.as_ref().map_or(0, |record| record.config_term);
        if let Some(quorum_record) = later.quorum_record {
            self.quorum_record = Some(QuorumRecord { config_term, ..quorum_record });
        }
        self.left = later.left;
    }

    pub(super) fn write(&self) -> String {
        let agreed = self.agreed.map(|version| format!("<!-- {AGREED}{version} -->\n"));
        let quorum_record = self
            .quorum_record
            .as_ref()
            .map(|quorum_record| format!("<!-- {QUORUM_RECORD}{quorum_record} -->\n"));
        // A comment has no "--" in it.
        let comment = |lead, tree: &Element| {
            format!("<!-- {lead}{} -->\n", xml::write_compact(tree).replace("--", "-&#45;"))
        };
        let left = self.left.as_ref().map(|left| comment(LEFT, left));
        let authors = self.authors.to_xml().map(|authors| comment(AUTHORS, &authors));
        let blank = self.is_blank.then(|| format!("<!-- {BLANK} -->\n"));
        let lineage = self.lineage.as_ref().map(|lineage| format!("<!-- {LINEAGE}{lineage} -->\n"));
        authors
            .into_iter()
            .chain(lineage)
            .chain(blank)
            .chain(agreed)
            .chain(quorum_record)
            .chain(left)
            .collect()
    }

    /// Parses the comments at the end of a file.
    pub(super) fn read(text: &str) -> StoredMetadata {
        let mut notes = StoredMetadata::default();
        let mut rest = text.trim_end();
        // Comments inside the CIB belong to the user.
        while let Some((before, comment)) = rest.strip_suffix("-->").and_then(|rest| rest.rsplit_once("<!--"))
        {
            let comment = comment.trim();
            notes.agreed = notes.agreed.or_else(|| comment.strip_prefix(AGREED)?.parse().ok());
            notes.quorum_record =
                notes.quorum_record.or_else(|| comment.strip_prefix(QUORUM_RECORD)?.parse().ok());
            notes.left = notes.left.or_else(|| xml::parse(comment.strip_prefix(LEFT)?).ok());
            if let Some(authors) = comment.strip_prefix(AUTHORS).and_then(|text| xml::parse(text).ok()) {
                notes.authors = Authors::from_xml(&authors);
            }
            notes.lineage = notes.lineage.or_else(|| Lineage::parse(comment.strip_prefix(LINEAGE)?));
            notes.is_blank |= comment == BLANK;
            rest = before.trim_end();
        }
        notes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn they_are_read_behind_the_cib_only() {
        let agreed = Some(Version::new(1, 20, 3));
        let quorum_record = Some("601/597 1 2 5".parse().unwrap());
        let state = Element::new("node_state").with_attr("id", 3).with_attr("uname", "a--->b<!-- &#45;-");
        let left = Some(Element::new("status").with_child(state));
        let authors = Authors::from_xml(&Element::new("authors").with_attr("agent", "a--b c"));
        for notes in [
            StoredMetadata::default(),
            StoredMetadata { agreed, ..StoredMetadata::default() },
            StoredMetadata { quorum_record: quorum_record.clone(), ..StoredMetadata::default() },
            StoredMetadata { left: left.clone(), ..StoredMetadata::default() },
            StoredMetadata {
                agreed,
                quorum_record,
                left,
                is_blank: true,
                authors,
                lineage: Lineage::parse("3f 7e 0.2 none a:1@0.3"),
            },
        ] {
            let written = notes.write();
            assert_eq!(StoredMetadata::read(&format!("<cib>\n</cib>\n{written}")), notes);
            assert_eq!(StoredMetadata::read(&format!("<cib>\n{written}</cib>\n")), StoredMetadata::default());
        }
        for other in ["", "<cib/>", "<!-- x -->", "<cib/><!-- Changed without quorum since 1.x.3 -->", "-->"]
        {
            assert_eq!(StoredMetadata::read(other), StoredMetadata::default(), "{other}");
        }
    }
}
