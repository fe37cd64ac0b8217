// SPDX-License-Identifier: GPL-2.0-or-later
//! Helpers for finding and editing the elements of a CIB during a mutation.

use super::super::random_cib::{Choices, Made, Primitive};
use xml::Element;

/// The child indices that lead from the root to an element.
pub type Path = Vec<usize>;

/// A CIB that is being mutated.
pub struct Editor {
    pub cib: Element,
    /// The existing objects that new elements can refer to.
    pub known: Made,
    /// The counter for new IDs.
    serial: usize,
    number: usize,
}

impl Editor {
    /// Copies a CIB for the mutation with this sequence number.
    pub fn new(cib: &Element, number: usize) -> Editor {
        // The epoch keeps new IDs distinct from those of earlier mutations.
        let before = cib.attr("epoch").and_then(|text| text.parse().ok()).unwrap_or(0);
        let mut cib = cib.clone();
        cib.set_attr("epoch", before + 1);
        Editor { known: known(&cib), cib, serial: 0, number: number + before * 100 }
    }

    /// Returns an unused ID.
    pub fn id(&mut self, kind: &str) -> String {
        self.serial += 1;
        format!("x{}-{kind}-{}", self.number, self.serial)
    }

    /// Returns the paths of all elements with one of these names.
    pub fn all(&self, names: &[&str]) -> Vec<Path> {
        let mut found = Vec::new();
        let mut open: Vec<(Path, &Element)> = vec![(Path::new(), &self.cib)];
        while let Some((path, element)) = open.pop() {
            for (index, child) in element.children().iter().enumerate() {
                if let Some(child) = child.element() {
                    open.push(([path.as_slice(), &[index]].concat(), child));
                }
            }
            if names.contains(&element.name()) {
                found.push(path);
            }
        }
        found
    }

    /// Picks a random element with one of these names.
    pub fn one(&self, choices: &mut Choices, names: &[&str]) -> Option<Path> {
        choices.pick_any(&self.all(names)).cloned()
    }

    pub fn at(&mut self, path: &[usize]) -> Option<&mut Element> {
        path.iter().try_fold(&mut self.cib, |element, &index| element.element_at_mut(index))
    }

    /// Removes an element, and the constraints and tags that refer to it or its descendants.
    pub fn remove(&mut self, path: &[usize]) -> Option<()> {
        let (last, parent) = path.split_last()?;
        let gone = self.at(parent)?.remove(*last)?;
        let ids: Vec<&str> = gone.element()?.descendants().filter_map(Element::id).collect();
        let names = ["rsc", "with-rsc", "first", "then", "id", "id-ref", "template"];
        let speaks = |element: &Element| {
            names.iter().any(|name| element.attr(name).is_some_and(|value| ids.contains(&value)))
        };
        let configuration = self.cib.child_mut("configuration")?;
        for section in ["constraints", "tags"] {
            if let Some(section) = configuration.child_mut(section) {
                section.remove_elements(|element| element.descendants().any(&speaks));
            }
        }
        Some(())
    }

    /// Sets an nvpair in an element's first set of type `block`, creating the set if needed.
    pub fn set(&mut self, path: &[usize], block: &str, name: &str, value: &str) -> Option<()> {
        let (block_id, pair_id) = (self.id("block"), self.id("pair"));
        let owner = self.at(path)?;
        let index = match owner.position(block, xml::Ids::Any) {
            Some(index) => index,
            None => {
                owner.insert(0, Element::new(xml::Name::new(block)).with_attr("id", block_id));
                0
            }
        };
        let pairs = owner.element_at_mut(index)?;
        if pairs.attr("id-ref").is_some() {
            return None;
        }
        if let Some(pair) = pairs.elements_mut().find(|pair| pair.attr("name") == Some(name)) {
            pair.set_attr("value", value);
        } else {
            let pair = Element::new("nvpair").with_attr("id", pair_id);
            pairs.push(pair.with_attr("name", name).with_attr("value", value));
        }
        Some(())
    }
}

fn known(cib: &Element) -> Made {
    let mut made = Made::default();
    let Some(configuration) = cib.child("configuration") else { return made };
    let section = |name: &str| configuration.child(name).into_iter().flat_map(Element::descendants);
    let owned = |text: Option<&str>| text.map(str::to_owned);
    made.nodes = section("nodes").filter_map(|node| owned(node.attr("uname"))).collect();
    made.tags = section("tags").filter(|tag| tag.name() == "tag").filter_map(|tag| owned(tag.id())).collect();
    let mut cloned = Vec::new();
    for element in section("resources") {
        let Some(id) = owned(element.id()) else { continue };
        match element.name() {
            "clone" | "master" | "bundle" => {
                cloned.extend(element.descendants().filter_map(Element::id));
                made.ids.push(id);
            }
            "group" => made.ids.push(id),
            "template" => made.templates.push(id),
            "primitive" => {
                let promotable =
                    element.attr("type").is_some_and(|agent| agent == "Stateful" || agent == "drbd");
                made.primitives.push(Primitive {
                    class: element.attr("class").unwrap_or("ocf").to_owned(),
                    provider: owned(element.attr("provider")),
                    agent: element.attr("type").unwrap_or("Dummy").to_owned(),
                    cloned: cloned.contains(&&*id),
                    promotable,
                    id: id.clone(),
                });
                if element.attr("type") == Some("remote") {
                    made.reached.push(id.clone());
                }
                made.ids.push(id);
            }
            "nvpair" if element.attr("name") == Some("remote-node") => {
                made.reached.extend(owned(element.attr("value")));
            }
            _ => {}
        }
    }
    made
}
