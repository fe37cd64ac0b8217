// SPDX-License-Identifier: GPL-2.0-or-later
//! The lists that the DC adds to the status section of a scheduler input.

use xml::Element;

pub(crate) fn read<'a>(cib: &'a Element, name: &str) -> impl Iterator<Item = &'a Element> + use<'a> {
    cib.descend(&["status", name]).into_iter().flat_map(Element::elements)
}

/// A CIB that was restored from a saved input may have an old list, which is removed.
pub(crate) fn write(cib: &mut Element, name: &'static str, entries: Vec<Element>) {
    if cib.descend(&["status", name]).is_some() {
        cib.child_or_insert("status").remove_elements(|element| element.name() == name);
    }
    if !entries.is_empty() {
        cib.child_or_insert("status").push(Element::new(name).with_children(entries));
    }
}
