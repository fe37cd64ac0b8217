// SPDX-License-Identifier: GPL-2.0-or-later
//! Gives a stated object the IDs, the order and the spellings of its present version, as far as the statement leaves them
//! open. An unchanged statement thus yields exactly the present object, which is also the test of a faithful one.
//!
//! Recursion is bounded by the depth that the parser accepts.

use super::identifiers::is_reference;
use super::object::comments;
use model::{Role, Score};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use xml::{Element, Node};

/// Attributes that mean the same as their absence: the tag, the name and the value.
const DEFAULTS: [(&str, &str, &str); 7] = [
    ("node", "type", "member"),
    ("node", "type", "normal"),
    ("resource_set", "sequential", "true"),
    ("resource_set", "require-all", "true"),
    ("rule", "boolean-op", "and"),
    // crmsh's parser adds it to every rule that has none, where no score counts.
    ("rule", "score", "INFINITY"),
    ("expression", "value-source", "literal"),
];

/// The elements whose order among themselves means nothing.
const UNORDERED: [&str; 3] = ["nvpair", "op", "fencing-level"];

/// Aligns an object. `taken` are the IDs that the statements name, which no other element may keep.
pub(super) fn object(stated: &Element, present: &Element, taken: &BTreeSet<String>) -> Element {
    let mut aligned = element(stated, present, taken);
    if stated.name() == "node" {
        aligned.set_attr_opt("id", present.id());
    }
    if comments(stated) != comments(present) {
        let notes = stated.children().iter().filter(|node| node.element().is_none()).cloned();
        let children = Vec::from_iter(notes.chain(aligned.elements().cloned().map(Node::from)));
        aligned.set_children(children);
    }
    aligned
}

fn element(stated: &Element, present: &Element, taken: &BTreeSet<String>) -> Element {
    let mut aligned = present.without_children();
    let attributes = present.attributes().iter().chain(stated.attributes().iter());
    for name in attributes.map(|attribute| attribute.name()) {
        let keeps_id = name.as_str() == "id"
            && stated.id().is_none()
            && present.id().is_some_and(|id| !taken.contains(id));
        if keeps_id || meaning(stated, name) == meaning(present, name) {
            continue;
        }
        match stated.attr(name) {
            Some(value) => aligned.set_attr(name.clone(), value),
            None => drop(aligned.remove_attr(name)),
        }
    }
    aligned.with_children(children(stated, present, taken))
}

/// Returns one spelling for all values of an attribute that mean the same.
fn meaning(element: &Element, name: &str) -> Option<String> {
    let value = element.attr(name)?;
    let usual = match name {
        // crmsh does not print it. Only the comparisons of size are numerical by default.
        "type" if element.name() == "expression" && value == "string" && !compares_sizes(element) => {
            return None;
        }
        "score" => value.parse::<Score>().ok().map(|score| score.to_string()),
        _ if name.ends_with("role") => value.parse::<Role>().ok().map(|role| role.to_string()),
        _ => None,
    };
    let value = usual.unwrap_or_else(|| value.to_owned());
    (!DEFAULTS.contains(&(element.name(), name, &value))).then_some(value)
}

fn compares_sizes(expression: &Element) -> bool {
    matches!(expression.attr("operation"), Some("lt" | "gt" | "lte" | "gte"))
}

fn children(stated: &Element, present: &Element, taken: &BTreeSet<String>) -> Vec<Node> {
    let (new, old) = (Vec::from_iter(stated.elements()), present.children().to_vec());
    let partners = partners(&new, &old);
    // A child stays in the place of its partner; a new one follows its predecessor.
    let mut placed: BTreeMap<(usize, usize), Node> = BTreeMap::new();
    let mut ordered: BTreeMap<&str, VecDeque<Element>> = BTreeMap::new();
    let mut anchor = 0;
    for (index, (&child, partner)) in new.iter().zip(&partners).enumerate() {
        anchor = partner.map_or(anchor, |at| at + 1);
        let aligned = match partner.and_then(|at| old[at].element()) {
            Some(partner) => element(child, partner, taken),
            None => child.clone(),
        };
        if !UNORDERED.contains(&child.name()) {
            ordered.entry(child.name()).or_default().push_back(aligned.clone());
        }
        placed.insert((anchor, partner.map_or(index + 1, |_| 0)), aligned.into());
    }
    for slot in placed.values_mut() {
        if let Some(next) = slot.element().and_then(|child| ordered.get_mut(child.name())?.pop_front()) {
            *slot = next.into();
        }
    }
    for (at, node) in old.iter().enumerate().filter(|(_, node)| node.element().is_none_or(means_nothing)) {
        placed.entry((at + 1, 0)).or_insert_with(|| node.clone());
    }
    placed.into_values().collect()
}

/// crmsh does not print these.
fn means_nothing(element: &Element) -> bool {
    element.name() == "operations" && element.first_element().is_none() && element.attr("id-ref").is_none()
}

/// Returns for each new element the index of the old one that it continues: by ID, else by what it sets, else by name.
fn partners(new: &[&Element], old: &[Node]) -> Vec<Option<usize>> {
    const SUBJECT: [&str; 8] =
        ["name", "interval", "role", "index", "target", "target-pattern", "target-attribute", "target-value"];
    let mut partners = vec![None; new.len()];
    let mut is_free = vec![true; old.len()];
    for names in [&["id"][..], &SUBJECT, &["name"]] {
        let key = |element: &Element| {
            let counts = if names == ["id"] { element.id().is_some() } else { !is_reference(element) };
            let values = names.iter().chain(&["id-ref"]).map(|name| meaning(element, name));
            counts.then(|| (element.name().to_owned(), Vec::from_iter(values)))
        };
        let mut free: BTreeMap<_, VecDeque<usize>> = BTreeMap::new();
        for (at, node) in old.iter().enumerate().filter(|(at, _)| is_free[*at]) {
            if let Some(key) = node.element().and_then(key) {
                free.entry(key).or_default().push_back(at);
            }
        }
        for (child, partner) in new.iter().zip(&mut partners).filter(|(_, partner)| partner.is_none()) {
            *partner = key(child).and_then(|key| free.get_mut(&key)?.pop_front());
            partner.iter().for_each(|&at| is_free[at] = false);
        }
    }
    partners
}

#[cfg(test)]
mod tests {
    use super::*;

    fn aligned(stated: &str, present: &str) -> String {
        let [stated, present] = [stated, present].map(|text| xml::parse(text).unwrap());
        object(&stated, &present, &BTreeSet::new()).to_string().replace('"', "'")
    }

    #[test]
    fn an_unchanged_statement_yields_the_present_object() {
        let present = "<p id='a'><!-- note --><operations/><set id='s'><nvpair id='2' name='y' value='2'/><nvpair id='1' name='x' value='1'/></set>\
                       <rule id='r' role='Master' boolean-op='and' score='+INFINITY'/></p>";
        let stated = "<p id='a'><!--# note--><rule role='Promoted' score='INFINITY'/>\
                      <set><nvpair name='x' value='1'/><nvpair name='y' value='2'/></set></p>";
        assert_eq!(aligned(stated, present), present);
    }

    #[test]
    fn members_take_the_stated_order() {
        let present = "<group id='g'><crmsh-ref id='a'/><crmsh-ref id='b'/><meta id='m'/></group>";
        let stated = "<group id='g'><meta/><crmsh-ref id='c'/><crmsh-ref id='b'/><crmsh-ref id='a'/></group>";
        let expected =
            "<group id='g'><crmsh-ref id='c'/><crmsh-ref id='b'/><meta id='m'/><crmsh-ref id='a'/></group>";
        assert_eq!(aligned(stated, present), expected);
    }

    #[test]
    fn a_changed_operation_keeps_its_id() {
        let present = "<o><op id='1' name='monitor' interval='5'/><op id='2' name='monitor' interval='9' timeout='1'/></o>";
        let stated = "<o><op name='monitor' interval='7'/><op name='monitor' interval='5'/></o>";
        let expected =
            "<o><op id='1' name='monitor' interval='5'/><op id='2' name='monitor' interval='7'/></o>";
        assert_eq!(aligned(stated, present), expected);
    }
}
