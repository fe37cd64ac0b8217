// SPDX-License-Identifier: GPL-2.0-or-later
//! Random mutations that drop, duplicate, rename, move or change elements and attributes.

use crate::examples::Example;
use rng::Rng;
use std::collections::{BTreeMap, BTreeSet};
use xml::{Element, Node};

/// Values that are on the edge of one type or another.
const ODD_VALUES: [&str; 32] = [
    "",
    " ",
    "0",
    "1",
    " 5 ",
    "-1",
    "+7",
    "9",
    "10",
    "00",
    "3.5",
    "999999999999999999999999",
    "9999999999999999999999999",
    "true",
    "True",
    " true",
    "yes",
    "INFINITY",
    "-INFINITY",
    "+INFINITY",
    "infinity",
    "a",
    "a b",
    "a:b",
    "1a",
    "-",
    "é",
    "a,b",
    "a, b",
    "none",
    "string",
    "Started ",
];

/// Names that are nearly right.
const ODD_NAMES: [&str; 8] =
    ["primitve", "Primitive", "x", "id", "id-ref", "foo:bar", "rsc-location", "status"];

/// Draws names and values from the examples, so that mutations are plausible.
pub struct Damager {
    elements: Vec<String>,
    attributes: Vec<String>,
    values: BTreeMap<String, Vec<String>>,
    parts: Vec<Element>,
}

impl Damager {
    pub fn new(examples: &[Example]) -> Damager {
        let (mut elements, mut attributes) = (BTreeSet::new(), BTreeSet::new());
        let mut values: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let mut parts = BTreeMap::new();
        for example in examples {
            let configuration = example.tree.elements().filter(|element| element.name() != "status");
            for element in configuration.flat_map(Element::descendants) {
                elements.insert(element.name().to_owned());
                for attribute in element.attributes() {
                    let name = attribute.name().as_str().to_owned();
                    let known = values.entry(name.clone()).or_default();
                    if known.len() < 40 {
                        known.insert(attribute.value().to_owned());
                    }
                    attributes.insert(name);
                }
                if element.children().len() <= 6 && example.size < 12_000 {
                    let names: Vec<&str> =
                        element.attributes().into_iter().map(|a| a.name().as_str()).collect();
                    parts.insert(format!("{} {names:?}", element.name()), element.clone());
                }
            }
        }
        let values = values.into_iter().map(|(name, values)| (name, values.into_iter().collect())).collect();
        Damager {
            elements: elements.into_iter().collect(),
            attributes: attributes.into_iter().collect(),
            values,
            parts: parts.into_values().collect(),
        }
    }

    /// Returns a copy with one to three mutations.
    pub fn damage(&self, tree: &Element, rng: &mut Rng) -> Element {
        let mut tree = tree.clone();
        for _ in 0..=rng.below(3) {
            // The status holds anything; so hardly anything is done there.
            let paths = paths(&tree);
            let path = rng.one_of(&paths);
            self.damage_at(&mut tree, path, rng);
        }
        tree
    }

    fn damage_at(&self, root: &mut Element, path: &[usize], rng: &mut Rng) {
        let Some((last, above)) = path.split_last() else {
            return self.damage_attributes(root, rng);
        };
        let Some(parent) = follow(root, above) else { return };
        match rng.below(12) {
            0 => {
                parent.remove(*last);
            }
            1 => {
                if let Some(copy) = parent.children().get(*last).cloned() {
                    parent.insert(*last, copy);
                }
            }
            2 => {
                let copy = parent
                    .children()
                    .get(*last)
                    .and_then(Node::element)
                    .map(|element| self.with_own_ids(element, rng));
                if let Some(copy) = copy {
                    parent.insert(*last, copy);
                }
            }
            3 => {
                if let Some(element) = parent.children().get(*last).and_then(Node::element) {
                    let mut renamed = Element::new(self.element_name(rng));
                    renamed.replace_attrs(element);
                    renamed.set_children(element.children().iter().cloned());
                    parent.replace(*last, renamed);
                }
            }
            4 => {
                if let Some(moved) = parent.remove(*last) {
                    let to = rng.below(parent.children().len() + 1);
                    parent.insert(to, moved);
                }
            }
            5 => {
                let part = self.with_own_ids(rng.one_of(&self.parts), rng);
                parent.insert(*last, part);
            }
            6 if rng.one_in(4) => {
                let text: std::sync::Arc<str> = (*rng.one_of(&["text", " ", "\n  "])).into();
                parent.insert(*last, Node::Text(text));
            }
            _ => {
                if let Some(element) = parent.element_at_mut(*last) {
                    self.damage_attributes(element, rng);
                }
            }
        }
    }

    fn damage_attributes(&self, element: &mut Element, rng: &mut Rng) {
        let names: Vec<String> =
            element.attributes().into_iter().map(|a| a.name().as_str().to_owned()).collect();
        if names.is_empty() || rng.one_in(4) {
            let name = self.attribute_name(rng);
            let value = self.value(&name, rng);
            return element.set_attr(name, value);
        }
        let name = rng.one_of(&names);
        match rng.below(4) {
            0 => {
                element.remove_attr(name);
            }
            1 => {
                let value = element.attr(name).unwrap_or_default().to_owned();
                element.remove_attr(name);
                element.set_attr(self.attribute_name(rng), value);
            }
            _ => {
                let value = self.value(name, rng);
                element.set_attr(name.clone(), value);
            }
        }
    }

    fn element_name(&self, rng: &mut Rng) -> String {
        if rng.one_in(8) { (*rng.one_of(&ODD_NAMES)).to_owned() } else { rng.one_of(&self.elements).clone() }
    }

    fn attribute_name(&self, rng: &mut Rng) -> String {
        match rng.below(12) {
            0 => "id-ref".to_owned(),
            1 => (*rng.one_of(&["ID", "scor", "xml:lang", "clas", "xmlns:foo"])).to_owned(),
            _ => rng.one_of(&self.attributes).clone(),
        }
    }

    fn value(&self, name: &str, rng: &mut Rng) -> String {
        let value = match self.values.get(name) {
            Some(values) if !rng.one_in(3) => rng.one_of(values).clone(),
            _ => (*rng.one_of(&ODD_VALUES)).to_owned(),
        };
        if name.starts_with("xmlns") && value.is_empty() { "urn:x".to_owned() } else { value }
    }

    /// A copy with ids that nothing else has, mostly.
    fn with_own_ids(&self, element: &Element, rng: &mut Rng) -> Element {
        let mut copy = element.clone();
        let suffix = rng.below(100_000);
        rename_ids(&mut copy, suffix);
        copy
    }
}

fn rename_ids(element: &mut Element, suffix: usize) {
    if let Some(id) = element.id().map(|id| format!("{id}-{suffix}"))
        && !matches!(element.name(), "resource_ref" | "obj_ref" | "role" | "role_ref")
    {
        element.set_attr("id", id);
    }
    element.elements_mut().for_each(|child| rename_ids(child, suffix));
}

fn follow<'a>(root: &'a mut Element, path: &[usize]) -> Option<&'a mut Element> {
    path.iter().try_fold(root, |element, index| element.element_at_mut(*index))
}

/// Returns the paths of all elements outside the status section.
fn paths(root: &Element) -> Vec<Vec<usize>> {
    let (mut paths, mut next) = (vec![(Vec::new(), root)], 0);
    while let Some((path, element)) = paths.get(next).cloned() {
        next += 1;
        if element.name() == "status" {
            continue;
        }
        for (index, child) in element.children().iter().enumerate() {
            if let Node::Element(child) = child {
                let mut way = path.clone();
                way.push(index);
                paths.push((way, child));
            }
        }
    }
    paths.into_iter().map(|(path, _)| path).collect()
}
