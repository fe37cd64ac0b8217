// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the resources that are transitively linked to a resource by colocation and ordering constraints.

use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The search stops once it has found this many resources.
const RESOURCES_MAX: usize = 60;

/// Constraint attributes that reference a resource.
const NAMES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

/// Returns the IDs of related resources with their distance in constraints, nearest first. Resources under the same
/// top-level resource have distance 0.
pub(super) fn related(cib: &Element, id: &str) -> Vec<(String, usize)> {
    let index = Index::new(cib);
    let constraints: Vec<BTreeSet<&str>> = cib
        .descend(&["configuration", "constraints"])
        .into_iter()
        .flat_map(Element::elements)
        .filter(|constraint| matches!(constraint.name(), "rsc_colocation" | "rsc_order"))
        .map(|constraint| index.named_by(constraint))
        .collect();
    let Some(&start) = index.tops.get(id) else { return Vec::new() };
    let mut found: Vec<(String, usize)> = Vec::new();
    let mut seen = BTreeSet::from([start]);
    let mut open = BTreeSet::from([start]);
    let mut distance = 0;
    while !open.is_empty() && found.len() < RESOURCES_MAX {
        for top in &open {
            found.extend(index.parts(top).map(|part| (part.to_owned(), distance)));
        }
        let mut next = BTreeSet::new();
        for constraint in constraints.iter().filter(|all| !all.is_disjoint(&open)) {
            next.extend(constraint.iter().copied().filter(|top| seen.insert(top)));
        }
        open = next;
        distance += 1;
    }
    found
}

/// Resolves the references in constraints to resources.
struct Index<'a> {
    /// The outermost resource of each id.
    tops: BTreeMap<&'a str, &'a str>,
    /// The resources of each tag and template.
    several: BTreeMap<&'a str, Vec<&'a str>>,
    /// The IDs under each top-level resource, starting with its own.
    within: BTreeMap<&'a str, Vec<&'a str>>,
}

impl<'a> Index<'a> {
    fn new(cib: &'a Element) -> Index<'a> {
        let mut index = Index { tops: BTreeMap::new(), several: BTreeMap::new(), within: BTreeMap::new() };
        let section = |name| cib.descend(&["configuration", name]).into_iter().flat_map(Element::elements);
        for top in section("resources").filter(|top| crate::lint::is_resource(top)) {
            let Some(top_id) = top.id() else { continue };
            let inner = std::iter::once(top).chain(top.descendants());
            for resource in inner.filter(|resource| crate::lint::is_resource(resource)) {
                let Some(id) = resource.id() else { continue };
                if index.tops.insert(id, top_id).is_none() {
                    index.within.entry(top_id).or_default().push(id);
                }
                if let Some(template) = resource.attr("template") {
                    index.several.entry(template).or_default().push(id);
                }
            }
        }
        for tag in section("tags") {
            let members = tag.elements().filter_map(Element::id);
            index.several.entry(tag.id().unwrap_or_default()).or_default().extend(members);
        }
        index
    }

    fn parts(&self, top: &str) -> impl Iterator<Item = &'a str> {
        self.within.get(top).into_iter().flatten().copied()
    }

    /// The outermost resources that a constraint names.
    fn named_by(&self, constraint: &'a Element) -> BTreeSet<&'a str> {
        let own = NAMES.iter().filter_map(|name| constraint.attr(name));
        let members = constraint.descendants().filter(|element| element.name() == "resource_ref");
        let mut tops = BTreeSet::new();
        for id in own.chain(members.filter_map(Element::id)) {
            let several = self.several.get(id).into_iter().flatten().copied();
            tops.extend(several.chain([id]).filter_map(|id| self.tops.get(id).copied()));
        }
        tops
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::related;

    #[test]
    fn relations_follow_sets_and_tags() {
        let cib = xml::parse(
            "<cib><configuration><resources><primitive id='a'/><group id='g'><primitive id='b'/></group><primitive id='c'/>\
             <primitive id='d'/></resources><constraints><rsc_order id='o' first='a' then='b'/><rsc_colocation id='k'>\
             <resource_set id='s'><resource_ref id='g'/><resource_ref id='t'/></resource_set></rsc_colocation></constraints>\
             <tags><tag id='t'><obj_ref id='c'/></tag></tags></configuration></cib>",
        )
        .unwrap();
        let names = |id: &str| -> Vec<String> {
            related(&cib, id).into_iter().map(|(id, distance)| format!("{id}{distance}")).collect()
        };
        assert_eq!(names("a"), ["a0", "g1", "b1", "c2"]);
        assert_eq!(names("d"), ["d0"]);
        assert!(names("none").is_empty());
    }
}
