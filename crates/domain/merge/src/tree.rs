// SPDX-License-Identifier: GPL-2.0-or-later
//! Merges three versions of an element: its attributes, then its children.
//!
//! Recursion is bounded by the depth that the parser accepts.

use crate::{Conflict, Disputed, is_nvset, is_resource, order};
use std::collections::{BTreeMap, BTreeSet};
use xml::{Element, Node};

/// The inputs of a merge.
#[derive(Clone, Copy)]
pub(crate) struct Versions<T> {
    /// The common ancestor.
    pub base: T,
    /// The cluster's version.
    pub current: T,
    /// The version with the changes to apply.
    pub proposed: T,
}

/// Identifies a child among its siblings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key<'a> {
    /// Empty for a comment.
    tag: &'a str,
    /// The ID, the ID that the element refers to, or a comment's text.
    id: &'a str,
    /// The number of earlier siblings with the same tag and ID.
    occurrence: usize,
}

/// Returns whether two elements are equal but for the order of attributes.
pub fn is_same(one: &Element, other: &Element) -> bool {
    if one.ptr_eq(other) {
        return true;
    }
    let (ones, others) = (one.children(), other.children());
    one.name() == other.name()
        && one.attributes().len() == other.attributes().len()
        && one.attributes().iter().all(|attribute| other.attr(attribute.name()) == Some(attribute.value()))
        && ones.len() == others.len()
        && ones.iter().zip(others.iter()).all(|pair| match pair {
            (Node::Element(one), Node::Element(other)) => is_same(one, other),
            (one, other) => one == other,
        })
}

/// Merges an element that all three versions have. The result is meaningless if conflicts were added.
pub(crate) fn merge(
    versions: Versions<&Element>,
    owner: Option<&Element>,
    conflicts: &mut Vec<Conflict>,
) -> Element {
    let Versions { base, current, proposed } = versions;
    if is_same(base, proposed) || is_same(current, proposed) {
        return current.clone();
    }
    let merged = attributes(versions, owner, conflicts);
    let inner = if is_resource(current) || current.name() == "node" { Some(current) } else { owner };
    let (base, current, proposed) = (keyed(base), keyed(current), keyed(proposed));
    let keys = Versions { base: base.0, current: current.0, proposed: proposed.0 };
    let mut children: BTreeMap<Key<'_>, Node> = BTreeMap::new();
    for &key in keys.current.iter().chain(keys.proposed.iter().filter(|key| !current.1.contains_key(key))) {
        let [base, current, proposed] =
            [&base.1, &current.1, &proposed.1].map(|nodes| nodes.get(&key).copied());
        children
            .extend(child(Versions { base, current, proposed }, inner, conflicts).map(|node| (key, node)));
    }
    let member = ordered_member(versions.current);
    let sequence =
        order::merge(&keys, |key| children.contains_key(key), |key| member.is_none_or(|tag| key.tag == tag));
    if let Some(tag) = member {
        let members: Vec<Key<'_>> = sequence.iter().copied().filter(|key| key.tag == tag).collect();
        if let Some((first, second)) = order::violation(&keys, &members) {
            let problem = format!(
                "the cluster and this change disagree on the order of {} and {}",
                first.id, second.id
            );
            conflicts.push(Conflict::new(versions.current, owner, problem));
        }
    }
    merged.with_children(sequence.iter().filter_map(|key| children.remove(key)))
}

/// Returns the tag of the children whose order has a meaning, if any.
fn ordered_member(parent: &Element) -> Option<&'static str> {
    match parent.name() {
        "group" => Some("primitive"),
        "resource_set" => Some("resource_ref"),
        "rsc_order" | "rsc_colocation" => Some("resource_set"),
        "tag" => Some("obj_ref"),
        _ => None,
    }
}

/// Returns the keys of the children in order, and the children by key.
fn keyed(parent: &Element) -> (Vec<Key<'_>>, BTreeMap<Key<'_>, &Node>) {
    let mut counts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    let (mut keys, mut nodes) = (Vec::new(), BTreeMap::new());
    for node in parent.children().iter() {
        let (tag, id) = match node {
            Node::Element(child) => (child.name(), child.id().or(child.attr("id-ref")).unwrap_or_default()),
            Node::Comment(text) | Node::Text(text) => ("", &**text),
        };
        let count = counts.entry((tag, id)).or_default();
        let key = Key { tag, id, occurrence: *count };
        *count += 1;
        keys.push(key);
        nodes.insert(key, node);
    }
    (keys, nodes)
}

/// Returns the current element without children, with the proposed changes of its attributes.
fn attributes(
    versions: Versions<&Element>,
    owner: Option<&Element>,
    conflicts: &mut Vec<Conflict>,
) -> Element {
    let Versions { base, current, proposed } = versions;
    let mut merged = current.without_children();
    let mut seen = BTreeSet::new();
    let names =
        proposed.attributes().iter().chain(base.attributes().iter()).map(|attribute| attribute.name());
    for name in names.filter(|name| seen.insert(name.as_str())) {
        let [was, is, wanted] = [base, current, proposed].map(|element| element.attr(name));
        if wanted == was || wanted == is {
            continue;
        }
        if is != was {
            let values = Some(Disputed {
                attribute: name.as_str().to_owned(),
                versions: [current.clone(), proposed.clone()],
            });
            conflicts.push(Conflict { values, ..Conflict::new(current, owner, name.as_str()) });
        } else if let Some(wanted) = wanted {
            merged.set_attr(name.clone(), wanted);
        } else {
            merged.remove_attr(name);
        }
    }
    merged
}

/// Merges a child that some versions may lack; `None` if it is deleted.
fn child(
    nodes: Versions<Option<&Node>>,
    owner: Option<&Element>,
    conflicts: &mut Vec<Conflict>,
) -> Option<Node> {
    let [base, current, proposed] = [nodes.base, nodes.current, nodes.proposed].map(|node| node?.element());
    let merged = match (base, current, proposed) {
        // A comment is identified by its text, so it can only be added or deleted.
        (None, None, None) => {
            let is_deleted = nodes.base.is_some() && (nodes.current.is_none() || nodes.proposed.is_none());
            return nodes.current.or(nodes.proposed).filter(|_| !is_deleted).cloned();
        }
        (None, Some(added), None) | (None, None, Some(added)) => added.clone(),
        (Some(base), Some(current), Some(proposed)) => {
            merge(Versions { base, current, proposed }, owner, conflicts)
        }
        (None, Some(current), Some(proposed)) => {
            let (base, before) = (&Element::new(current.name_shared().clone()), conflicts.len());
            let merged = merge(Versions { base, current, proposed }, owner, conflicts);
            // The union of two new resources or constraints is neither of them.
            if conflicts.len() == before
                && merged != *current
                && !(is_container(current) && is_container(proposed))
            {
                conflicts.push(Conflict::new(
                    current,
                    owner,
                    "the cluster and this change add it with different content",
                ));
            }
            merged
        }
        (Some(_), None, None) => return None,
        (Some(base), Some(kept), None) | (Some(base), None, Some(kept)) => {
            if is_same(base, kept) {
                return None;
            }
            if !is_container(base) || !is_container(kept) {
                let problem = match current {
                    Some(_) => "it was changed in the cluster, and this change deletes it",
                    None => "it was deleted in the cluster, and this change modifies it",
                };
                conflicts.push(Conflict::new(kept, owner, problem));
                return None;
            }
            let emptied = &base.without_children();
            let versions =
                Versions { base, current: current.unwrap_or(emptied), proposed: proposed.unwrap_or(emptied) };
            Some(merge(versions, owner, conflicts)).filter(|rest| !rest.children().is_empty())?
        }
    };
    Some(merged.into())
}

/// Returns whether an element means nothing but its children. Tools create it with its first child, and may delete it
/// with its last.
fn is_container(element: &Element) -> bool {
    let is_section = matches!(
        element.name(),
        "operations" | "rsc_defaults" | "op_defaults" | "fencing-topology" | "acls" | "tags" | "alerts"
    );
    let is_plain = || {
        element.child("rule").is_none()
            && element.attributes().iter().all(|attribute| attribute.name().as_str() == "id")
    };
    // The cluster itself creates a node's entry, without children.
    element.name() == "node" || ((is_section || is_nvset(element)) && is_plain())
}
