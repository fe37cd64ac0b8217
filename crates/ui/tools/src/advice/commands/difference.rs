// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the objects created, modified and removed in each section, and whether applying these changes preserves their
//! order, which the scheduler uses to break ties.

use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Sections in the order in which they can be made: what refers to something comes after it.
const ORDER: [&str; 10] = [
    "crm_config",
    "rsc_defaults",
    "op_defaults",
    "nodes",
    "resources",
    "tags",
    "constraints",
    "fencing-topology",
    "alerts",
    "acls",
];

/// A section in which something is different.
#[derive(Debug)]
pub(super) struct Section<'c> {
    pub name: &'c str,
    pub old: Option<&'c Element>,
    pub new: Option<&'c Element>,
    /// What is there no more.
    pub removed: Vec<&'c Element>,
    /// What is there under the same id, and different.
    pub changed: Vec<&'c Element>,
    pub made: Vec<&'c Element>,
    /// Whether these changes, one after the other, lead to exactly what is new. If not, only the section as a whole does.
    pub is_exact: bool,
}

impl<'c> Section<'c> {
    /// Whether objects of this section may name resources, or what is in them.
    pub fn refers_to_resources(&self) -> bool {
        let place = |name| ORDER.iter().position(|section| *section == name);
        place(self.name) > place("resources")
    }

    /// An object as it was.
    pub fn before(&self, object: &Element) -> Option<&'c Element> {
        self.old?.child_with_id(object.name(), object.id()?)
    }
}

/// The sections in which two configurations differ.
pub(super) fn differences<'c>(old: &'c Element, new: &'c Element) -> Vec<Section<'c>> {
    let others = old.elements().chain(new.elements()).map(Element::name).filter(|name| !ORDER.contains(name));
    let others: BTreeSet<&str> = others.collect();
    let names = ORDER.into_iter().chain(others);
    names.filter_map(|name| section(name, old.child(name), new.child(name))).collect()
}

fn section<'c>(name: &'c str, old: Option<&'c Element>, new: Option<&'c Element>) -> Option<Section<'c>> {
    if old == new {
        return None;
    }
    let parts =
        |section: Option<&'c Element>| section.into_iter().flat_map(Element::elements).collect::<Vec<_>>();
    let (before, after) = (parts(old), parts(new));
    let known: BTreeMap<Key<'_>, &Element> = before.iter().map(|part| (key(part), *part)).collect();
    let wanted: BTreeSet<Key<'_>> = after.iter().map(|part| key(part)).collect();
    let removed: Vec<&Element> = before.iter().copied().filter(|part| !wanted.contains(&key(part))).collect();
    let (kept, made): (Vec<&Element>, Vec<&Element>) =
        after.iter().copied().partition(|part| known.contains_key(&key(part)));
    let changed = kept.iter().copied().filter(|part| known.get(&key(part)) != Some(part)).collect();
    // What is made comes after what is there, and what is changed stays at its place.
    let in_order = before.iter().map(|part| key(part)).filter(|key| wanted.contains(key));
    let same_order = in_order.eq(kept.iter().map(|part| key(part)))
        && after.iter().map(|part| key(part)).eq(kept.iter().chain(&made).map(|part| key(part)));
    let is_exact = same_order
        && known.len() == before.len()
        && wanted.len() == after.len()
        && after.iter().chain(&before).all(|part| part.id().is_some())
        && stays_at_home(&before, &after)
        && is_plain(old)
        && is_plain(new);
    Some(Section { name, old, new, removed, changed, made, is_exact })
}

type Key<'c> = (&'c str, Option<&'c str>);

fn key(part: &Element) -> Key<'_> {
    (part.name(), part.id())
}

/// Whether nothing moves from one object into another: a resource that joins a group, say. Between two commands it would be
/// nowhere, or twice there.
fn stays_at_home(before: &[&Element], after: &[&Element]) -> bool {
    let mut homes = BTreeMap::new();
    for part in before {
        homes.extend(part.descendants().filter_map(|inner| Some((inner.id()?, key(part)))));
    }
    let mut inner =
        after.iter().flat_map(|part| part.descendants().map(move |inner| (inner.id(), key(part))));
    inner.all(|(id, home)| id.and_then(|id| homes.get(id)).is_none_or(|before| *before == home))
}

/// Whether a section is nothing but its objects: no attributes, no comments.
fn is_plain(section: Option<&Element>) -> bool {
    section.is_none_or(|section| {
        section.attributes().is_empty() && section.children().iter().all(|child| child.element().is_some())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configuration(resources: &str) -> Element {
        xml::parse(&format!("<configuration><resources>{resources}</resources></configuration>")).unwrap()
    }

    /// What is removed, changed and made; with a mark if only the whole section leads there.
    fn told(old: &str, new: &str) -> String {
        let (old, new) = (configuration(old), configuration(new));
        let ids =
            |parts: &[&Element]| parts.iter().filter_map(|part| part.id()).collect::<Vec<_>>().join(",");
        let sections = differences(&old, &new);
        let tell = |section: &Section<'_>| {
            let mark = if section.is_exact { "" } else { " whole" };
            format!("-{} ~{} +{}{mark}", ids(&section.removed), ids(&section.changed), ids(&section.made))
        };
        sections.iter().map(tell).collect()
    }

    #[test]
    fn changes_keep_the_order_or_say_that_they_do_not() {
        let old = "<p id='a'/><p id='b'/><p id='c'/>";
        assert_eq!(told(old, old), "");
        assert_eq!(told(old, "<p id='a' x='1'/><p id='c'/><p id='d'/>"), "-b ~a +d");
        assert_eq!(told(old, "<p id='a'/><p id='c'/><p id='b'/>"), "- ~ + whole");
        assert_eq!(told(old, "<p id='d'/><p id='a'/><p id='b'/><p id='c'/>"), "- ~ +d whole");
    }

    #[test]
    fn what_joins_a_group_does_so_at_once() {
        assert_eq!(told("<p id='a'/>", "<g id='g'><p id='a'/></g>"), "-a ~ +g whole");
        assert_eq!(told("<g id='g'><p id='a'/></g>", "<g id='g'><p id='b'/></g>"), "- ~g +");
    }

    #[test]
    fn what_stands_in_no_object_needs_the_whole_section() {
        assert_eq!(told("<p id='a'/>", "<p id='a'/><!-- why --><p id='b'/>"), "- ~ +b whole");
        assert_eq!(told("", "<p/>"), "- ~ + whole");
    }
}
