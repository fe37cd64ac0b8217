// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares two configurations and yields differences that can be reverted individually.
//!
//! Elements are matched by tag and ID. One difference is an element's changed attributes, or an added or removed
//! subtree.

use crate::edit;
use merge::secrets::SecretNames;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Comparison depth limit, far above the depth of any valid CIB.
const DEPTH_MAX: usize = 64;
/// Maximum number of nvpairs listed for a set.
const SETTINGS_SHOWN: usize = 4;
/// Stands for two values that are both masked.
const SECRET_CHANGED: &str = "changed (a secret)";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Added,
    Removed,
    /// The element's attributes differ.
    Changed,
}

impl Kind {
    /// Returns the name used in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            Kind::Added => "added",
            Kind::Removed => "removed",
            Kind::Changed => "changed",
        }
    }
}

/// An added, removed or changed configuration element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    pub kind: Kind,
    /// The XML tag.
    pub element: String,
    pub id: Option<String>,
    /// Human-readable description.
    pub text: String,
    /// The previous element; `None` if it was added.
    old: Option<Element>,
    /// The parent's ID, or its tag if it has none.
    parent: String,
    /// The index within the parent.
    place: usize,
}

fn key(element: &Element) -> (&str, Option<&str>) {
    (element.name(), element.id())
}

/// Returns the first child with each key, and its position.
fn by_key(parent: &Element) -> BTreeMap<(&str, Option<&str>), (usize, &Element)> {
    let mut children = BTreeMap::new();
    for (place, child) in parent.elements().enumerate() {
        children.entry(key(child)).or_insert((place, child));
    }
    children
}

fn label(element: &Element) -> String {
    match (element.name(), element.attr("name")) {
        ("node", _) => format!("node {}", element.attr("uname").or(element.id()).unwrap_or_default()),
        ("nvpair", Some(name)) => format!("{name} (nvpair {})", element.id().unwrap_or_default()),
        (tag, _) => match element.id() {
            Some(id) => format!("{tag} {id}"),
            None => tag.to_owned(),
        },
    }
}

/// Returns all differences in document order, with each parent's removals first.
pub fn differences(old: &Element, new: &Element, secrets: &SecretNames) -> Vec<Difference> {
    let mut found = Vec::new();
    if let (Some(old), Some(new)) = (old.child("configuration"), new.child("configuration")) {
        compare(old, new, secrets, &mut Vec::new(), &mut found);
    }
    found
}

fn within(owners: &[String]) -> String {
    owners.last().map(|owner| format!(" in {owner}")).unwrap_or_default()
}

fn compare(
    old: &Element,
    new: &Element,
    secrets: &SecretNames,
    owners: &mut Vec<String>,
    found: &mut Vec<Difference>,
) {
    if old.ptr_eq(new) || owners.len() > DEPTH_MAX {
        return;
    }
    let parent = new.id().unwrap_or(new.name()).to_owned();
    let difference =
        |kind: Kind, at: &Element, old: Option<&Element>, place: usize, text: String| Difference {
            kind,
            element: at.name().to_owned(),
            id: at.id().map(str::to_owned),
            text,
            old: old.cloned(),
            parent: parent.clone(),
            place,
        };
    let is_owner = crate::lint::is_resource(new) || new.name() == "node";
    if is_owner {
        owners.push(label(new));
    }
    let (previous, known) = (by_key(old), by_key(new));
    for (place, gone) in old.elements().enumerate().filter(|(_, child)| !known.contains_key(&key(child))) {
        let text = format!("{} removed{}", described(gone, secrets), within(owners));
        found.push(difference(Kind::Removed, gone, Some(gone), place, text));
    }
    for (place, child) in new.elements().enumerate() {
        let Some(&(_, was)) = previous.get(&key(child)) else {
            // For a new wrapper element (`rsc_defaults`, `operations`), report its contents.
            if child.id().is_none()
                && child.attributes().iter().next().is_none()
                && child.first_element().is_some()
            {
                compare(&Element::new(child.name().to_owned()), child, secrets, owners, found);
                continue;
            }
            let text = format!("{} added{}", described(child, secrets), within(owners));
            found.push(difference(Kind::Added, child, None, place, text));
            continue;
        };
        let mut changed = changes(was, child, secrets);
        changed.extend(reordering(was, child));
        if !changed.is_empty() {
            let text = format!("{}: {}{}", label(child), changed.join(", "), within(owners));
            found.push(difference(Kind::Changed, child, Some(was), place, text));
        }
        compare(was, child, secrets, owners, found);
    }
    if is_owner {
        owners.pop();
    }
}

/// Describes an element by its settings, which users recognize more readily than set IDs.
fn described(element: &Element, secrets: &SecretNames) -> String {
    let setting = |pair: &Element| {
        Some(format!("{}={}", pair.attr("name")?, secrets.masked([pair], "value")[0].take()?))
    };
    let settings: Vec<String> = match element.name() {
        "nvpair" => setting(element).into_iter().collect(),
        _ => element.elements_named("nvpair").filter_map(setting).collect(),
    };
    if settings.is_empty() || crate::lint::is_resource(element) {
        return match constrained(element) {
            Some(words) => format!("{} ({words})", label(element)),
            None => label(element),
        };
    }
    let more = match settings.len().saturating_sub(SETTINGS_SHOWN) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let told = settings.get(..SETTINGS_SHOWN).unwrap_or(&settings).join(", ");
    format!("{told}{more} ({} {})", element.name(), element.id().unwrap_or_default())
}

/// Summarizes a constraint; `None` if it uses sets or rules.
fn constrained(element: &Element) -> Option<String> {
    let of = |name: &str| element.attr(name);
    // Started is the default role.
    let role = |name: &str| of(name).filter(|role| *role != "Started").map(|role| format!("{role} "));
    let role = |name: &str| role(name).unwrap_or_default();
    let action = |name: &str| of(name).map(|action| format!("{action} ")).unwrap_or_default();
    let score = of("score").map(|score| format!(": {score}")).unwrap_or_default();
    Some(match element.name() {
        "rsc_location" => format!("{}{} on {}{score}", role("role"), of("rsc")?, of("node")?),
        "rsc_colocation" => format!(
            "{}{} with {}{}{score}",
            role("rsc-role"),
            of("rsc")?,
            role("with-rsc-role"),
            of("with-rsc")?
        ),
        "rsc_order" => {
            format!(
                "{}{}, then {}{}",
                action("first-action"),
                of("first")?,
                action("then-action"),
                of("then")?
            )
        }
        "rsc_ticket" => format!("{} needs {}", of("rsc")?, of("ticket")?),
        _ => return None,
    })
}

/// Describes the attributes that differ between two elements.
fn changes(old: &Element, new: &Element, secrets: &SecretNames) -> Vec<String> {
    let names: BTreeSet<&str> = old
        .attributes()
        .iter()
        .chain(new.attributes().iter())
        .map(|attribute| attribute.name().as_str())
        .collect();
    let differ = names.into_iter().filter(|name| old.attr(name) != new.attr(name));
    differ
        .map(|name| {
            let [was, is] = secrets.quoted([old, new], name);
            if was == is { format!("{name} {SECRET_CHANGED}") } else { format!("{name} {was} -> {is}") }
        })
        .collect()
}

/// Describes a changed order of the members of a group or a resource set, or of a constraint's sets.
fn reordering(old: &Element, new: &Element) -> Option<String> {
    if !matches!(new.name(), "group" | "resource_set" | "rsc_order" | "rsc_colocation") {
        return None;
    }
    let common = |parent: &Element, other: &Element| {
        let members =
            parent.elements().filter(|it| matches!(it.name(), "primitive" | "resource_ref" | "resource_set"));
        let others = by_key(other);
        let ids = members.filter(|it| others.contains_key(&key(it))).filter_map(Element::id);
        ids.collect::<Vec<_>>().join(" ")
    };
    let (was, is) = (common(old, new), common(new, old));
    (was != is).then(|| format!("order '{was}' -> '{is}'"))
}

impl Difference {
    /// Returns the new CIB with this difference reverted.
    pub(super) fn reverted(&self, new: &Element) -> Option<Element> {
        match (self.kind, &self.old) {
            (Kind::Added, _) => edit::without(new, self.id.as_deref()?),
            (Kind::Changed, Some(old)) => edit::with_changed(new, self.id.as_deref()?, |element| {
                element.retain_attrs(|_| false);
                for attribute in old.attributes().iter() {
                    element.set_attr(attribute.name().clone(), attribute.value());
                }
                if reordering(old, element).is_some() {
                    let mut children: Vec<Element> = element.elements().cloned().collect();
                    let previous = by_key(old);
                    children.sort_by_key(|child| {
                        previous.get(&key(child)).map_or(usize::MAX, |(place, _)| *place)
                    });
                    element.set_children(children);
                }
            }),
            (Kind::Removed, Some(old)) => {
                let put_back = |element: &mut Element| {
                    element.insert(self.place.min(element.children().len()), old.clone())
                };
                edit::with_changed_at(new, |at| at.id().unwrap_or(at.name()) == self.parent, put_back)
            }
            _ => None,
        }
    }
}
