// SPDX-License-Identifier: GPL-2.0-or-later
//! What `cib.xml` says besides the CIB: that it was begun from nothing; that it was changed without quorum, and since which
//! version; which nodes may run something; and what was left running where Pacemaker was stopped, or would be.
//!
//! These are comments behind the CIB, so that they get there together with it, or not at all; so that programs that know nothing
//! of them read the file as ever; and so that they are gone when one of them has written the file.

use crate::Version;
use model::Census;
use xml::Element;

const AGREED: &str = "Changed without quorum since ";
const CENSUS: &str =
    "Last ring with quorum and that of the last change, and nodes that were not known to be down: ";
const BLANK: &str = "Begun from nothing, and has never had a resource";
const LEFT: &str = "Left running by nodes that are down: ";

/// What goes behind a CIB.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    /// The version up to which it was changed with quorum, if it was changed without since.
    pub agreed: Option<Version>,
    /// Who may run something.
    pub census: Option<Census>,
    /// A status that has only the nodes that have left something running, or would if they were shut down now, and of their history
    /// only that.
    pub left: Option<Element>,
    /// It was begun from nothing, and has never had a resource.
    pub is_blank: bool,
}

impl Notes {
    /// Takes from later ones what they say of nodes. What they say of their own CIB is not true of this one.
    pub fn learn_of_nodes(&mut self, later: Notes) {
        let changed = self.census.as_ref().map_or(0, |census| census.changed);
        if let Some(census) = later.census {
            self.census = Some(Census { changed, ..census });
        }
        self.left = later.left;
    }

    pub(super) fn write(&self) -> String {
        let agreed = self.agreed.map(|version| format!("<!-- {AGREED}{version} -->\n"));
        let census = self.census.as_ref().map(|census| format!("<!-- {CENSUS}{census} -->\n"));
        // A comment has no "--" in it.
        let left = self.left.as_ref().map(|left| xml::write_compact(left).replace("--", "-&#45;"));
        let left = left.map(|left| format!("<!-- {LEFT}{left} -->\n"));
        let blank = self.is_blank.then(|| format!("<!-- {BLANK} -->\n"));
        blank.into_iter().chain(agreed).chain(census).chain(left).collect()
    }

    /// What is said there.
    pub(super) fn read(text: &str) -> Notes {
        let mut notes = Notes::default();
        let mut rest = text.trim_end();
        // What is inside the CIB is somebody's own comment.
        while let Some((before, comment)) = rest.strip_suffix("-->").and_then(|rest| rest.rsplit_once("<!--"))
        {
            let comment = comment.trim();
            notes.agreed = notes.agreed.or_else(|| comment.strip_prefix(AGREED)?.parse().ok());
            notes.census = notes.census.or_else(|| comment.strip_prefix(CENSUS)?.parse().ok());
            notes.left = notes.left.or_else(|| xml::parse(comment.strip_prefix(LEFT)?).ok());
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
        let census = Some("601/597 1 2 5".parse().unwrap());
        let state = Element::new("node_state").with_attr("id", 3).with_attr("uname", "a--->b<!-- &#45;-");
        let left = Some(Element::new("status").with_child(state));
        for notes in [
            Notes::default(),
            Notes { agreed, ..Notes::default() },
            Notes { census: census.clone(), ..Notes::default() },
            Notes { left: left.clone(), ..Notes::default() },
            Notes { agreed, census, left, is_blank: true },
        ] {
            let written = notes.write();
            assert_eq!(Notes::read(&format!("<cib>\n</cib>\n{written}")), notes);
            assert_eq!(Notes::read(&format!("<cib>\n{written}</cib>\n")), Notes::default());
        }
        for other in ["", "<cib/>", "<!-- x -->", "<cib/><!-- Changed without quorum since 1.x.3 -->", "-->"]
        {
            assert_eq!(Notes::read(other), Notes::default(), "{other}");
        }
    }
}
