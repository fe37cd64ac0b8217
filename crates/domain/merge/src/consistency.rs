// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds conflicts between changes of different elements: faults of the merged configuration that neither side has.

use crate::tree::Versions;
use crate::{Conflict, is_nvset, is_resource};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Attributes that hold another element's ID.
const REFERENCES: [&str; 7] = ["rsc", "with-rsc", "first", "then", "template", "id-ref", "reference"];

/// An element's tag and ID.
type Name<'a> = (&'a str, Option<&'a str>);

/// The definitions, references and settings of a configuration.
#[derive(Default)]
struct Index<'a> {
    definitions: BTreeMap<&'a str, Vec<&'a Element>>,
    /// The referring elements, by their name and the target's ID.
    references: BTreeMap<(Name<'a>, &'a str), &'a Element>,
    /// The owner and the unconditional values of each setting, by the owner's name, the set's tag and the nvpair's name.
    settings: BTreeMap<(Name<'a>, &'a str, &'a str), (&'a Element, BTreeSet<&'a str>)>,
}

impl<'a> Index<'a> {
    fn of(configuration: &'a Element) -> Index<'a> {
        let mut index = Index::default();
        for element in configuration.descendants() {
            let name = (element.name(), element.id());
            match name {
                ("resource_ref" | "obj_ref" | "role", Some(id)) => {
                    index.references.extend([((name, id), element)])
                }
                // These IDs are node IDs and user names, with a namespace of their own.
                ("node" | "acl_target" | "acl_group", _) | (_, None) => {}
                (_, Some(id)) => index.definitions.entry(id).or_default().push(element),
            }
            let targets = REFERENCES.iter().filter_map(|attribute| element.attr(attribute));
            index.references.extend(targets.map(|target| ((name, target), element)));
            for set in element.elements().filter(|set| is_nvset(set) && set.child("rule").is_none()) {
                for (setting, value) in
                    set.elements().filter_map(|pair| pair.attr("name").zip(pair.attr("value")))
                {
                    let entry = index.settings.entry((name, set.name(), setting));
                    entry.or_insert_with(|| (element, BTreeSet::new())).1.insert(value);
                }
            }
        }
        index
    }

    fn count(&self, id: &str) -> usize {
        self.definitions.get(id).map_or(0, Vec::len)
    }
}

pub(crate) fn check(versions: Versions<&Element>, merged: &Element) -> Vec<Conflict> {
    let (base, merged) = (Index::of(versions.base), Index::of(merged));
    let sides = [versions.current, versions.proposed].map(Index::of);
    let mut conflicts = Vec::new();
    for (id, elements) in &merged.definitions {
        let Some(element) = elements.first() else { continue };
        if sides.iter().all(|side| side.count(id) < elements.len()) {
            conflicts.push(Conflict::new(
                element,
                None,
                "the cluster and this change put this ID in different places",
            ));
        } else if is_resource(element) && base.count(id) > 0 && sides.iter().any(|side| side.count(id) == 0) {
            conflicts.push(Conflict::new(element, None, "one side deletes it, and the other moves it"));
        }
    }
    for (reference @ (_, target), element) in &merged.references {
        let was_dangling =
            |side: &Index<'_>| side.references.contains_key(reference) && side.count(target) == 0;
        if merged.count(target) == 0 && !sides.iter().any(was_dangling) {
            conflicts.push(Conflict::new(
                element,
                None,
                format_args!("it refers to {target}, which the other side deletes"),
            ));
        }
    }
    for (key @ (_, _, setting), (owner, values)) in &merged.settings {
        let has_all =
            |side: &Index<'_>| side.settings.get(key).is_some_and(|(_, theirs)| values.is_subset(theirs));
        if values.len() > 1 && !sides.iter().any(has_all) {
            let problem = format!("the cluster and this change set {setting} to different values");
            conflicts.push(Conflict::new(owner, None, problem));
        }
    }
    conflicts
}
