// SPDX-License-Identifier: GPL-2.0-or-later
//! The entries of the status section that name configurations which a join has set aside (rule C10).

use model::printable::printable;
use xml::Element;

/// The name of the element, a child of `<status>`.
pub const TAG: &str = "systole_set_aside";

/// A configuration that has lost in a join, and has changes that the winner lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetAside {
    /// The name by which `systole config` finds it.
    pub id: String,
    /// The node that had it.
    pub node: String,
    /// The configuration's `admin_epoch.epoch`.
    pub revision: String,
    pub is_dismissed: bool,
}

impl SetAside {
    pub fn read(element: &Element) -> Option<SetAside> {
        let text = |name| element.attr(name).unwrap_or_default().to_owned();
        Some(SetAside {
            id: element.id().filter(|id| element.name() == TAG && model::is_set_aside_id(id))?.to_owned(),
            node: text("node"),
            revision: text("revision"),
            is_dismissed: element.attr("dismissed").and_then(model::parse_bool) == Some(true),
        })
    }

    /// States the fact, as a clause.
    pub fn title(&self) -> String {
        let SetAside { id, node, revision, .. } = self;
        printable(&format!("a join has set aside changes in revision {revision} of {node}, as {id}"))
            .into_owned()
    }

    /// Names the commands for it, as a clause.
    pub fn remedy(&self) -> String {
        let aside = &self.id;
        format!(
            "'systole config diff {aside}' shows them; bring them back with 'systole config apply {aside}' if they are wanted, \
             then run 'systole config dismiss {aside}'"
        )
    }

    /// An entry that is not dismissed says nothing of that, so merging it into the status undoes no dismissal.
    pub fn to_xml(&self) -> Element {
        let mut element = Element::new(TAG)
            .with_attr("id", &self.id)
            .with_attr("node", &self.node)
            .with_attr("revision", &self.revision);
        element.set_attr_opt("dismissed", self.is_dismissed.then_some(true));
        element
    }
}

/// Iterates over the entries of a CIB, including the dismissed ones.
pub fn all(cib: &Element) -> impl Iterator<Item = SetAside> {
    cib.child("status").into_iter().flat_map(|status| status.elements_named(TAG)).filter_map(SetAside::read)
}

/// Iterates over the entries that are not dismissed.
pub fn open(cib: &Element) -> impl Iterator<Item = SetAside> {
    all(cib).filter(|entry| !entry.is_dismissed)
}
