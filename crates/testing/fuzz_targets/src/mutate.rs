// SPDX-License-Identifier: GPL-2.0-or-later
//! A structure-aware mutator that keeps fuzz inputs well-formed XML.

use rng::Rng;
use xml::Element;

const BYTES_MAX: usize = 1 << 16;

/// Applies one to four tree mutations, deterministically for a given seed. Returns `None` if the input is not XML or
/// the result exceeds 64 KiB.
pub fn mutate(text: &[u8], seed: u64, words: &[&str]) -> Option<String> {
    let mut tree = xml::parse_bytes(text).ok()?;
    let mut random = Rng::new(seed);
    for _ in 0..=random.below(4) {
        let place = random.below(tree.descendants().count());
        let taken = random.below(tree.descendants().count());
        let elsewhere = tree.descendants().nth(taken).cloned()?;
        let edit = Edit { place, elsewhere: &elsewhere, words };
        // Ignore a mutation that drops or duplicates the root.
        let mut roots = edit.within(&tree, &mut 0, &mut random);
        if roots.len() == 1 {
            tree = roots.pop()?;
        }
    }
    Some(xml::write_compact(&tree)).filter(|text| text.len() <= BYTES_MAX)
}

/// Picks a dictionary token and strips its markup.
fn word(random: &mut Rng, words: &[&str]) -> String {
    let word = random.pick(words).copied().unwrap_or("x");
    word.trim_matches(|c: char| !c.is_alphanumeric() && c != '-' && c != '#' && c != '%').to_owned()
}

fn xml_name(random: &mut Rng, words: &[&str]) -> String {
    let fits = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    let name: String = word(random, words).chars().filter(fits).collect();
    if name.starts_with(|c: char| c.is_ascii_alphabetic()) { name } else { "x".to_owned() }
}

struct Edit<'a> {
    /// The number, in document order, of the element to change.
    place: usize,
    /// A random element from which attributes or subtrees are copied.
    elsewhere: &'a Element,
    words: &'a [&'a str],
}

impl Edit<'_> {
    /// Returns the elements that replace `element`. The parser's depth limit bounds the recursion.
    fn within(&self, element: &Element, number: &mut usize, random: &mut Rng) -> Vec<Element> {
        let is_here = *number == self.place;
        *number += 1;
        let mut new = without_children(element, element.name(), |_| true);
        for child in element.elements() {
            for child in self.within(child, number, random) {
                new.push(child);
            }
        }
        if is_here { self.change(new, random) } else { vec![new] }
    }

    fn change(&self, mut element: Element, random: &mut Rng) -> Vec<Element> {
        match random.below(10) {
            0 => {
                let dropped = some_attribute(&element, random);
                let mut new =
                    without_children(&element, element.name(), |name| dropped.as_deref() != Some(name));
                element.elements().for_each(|child| new.push(child.clone()));
                return vec![new];
            }
            1 => {
                let name = some_attribute(&element, random).unwrap_or_else(|| "id".to_owned());
                element.set_attr(name, word(random, self.words));
            }
            2 => {
                if let Some(name) = some_attribute(self.elsewhere, random) {
                    let value = self.elsewhere.attr(&name).unwrap_or_default().to_owned();
                    element.set_attr(name, value);
                }
            }
            3 => element.set_attr(xml_name(random, self.words), word(random, self.words)),
            4 => {
                let mut new = without_children(&element, &xml_name(random, self.words), |_| true);
                element.elements().for_each(|child| new.push(child.clone()));
                return vec![new];
            }
            5 => return vec![without_children(&element, element.name(), |_| true)],
            6 => element.push(self.elsewhere.clone()),
            7 => return Vec::new(),
            8 => return vec![element, self.elsewhere.clone()],
            _ => return vec![element.clone(), element],
        }
        vec![element]
    }
}

fn some_attribute(element: &Element, random: &mut Rng) -> Option<String> {
    let mut names = Vec::new();
    for attribute in element.attributes() {
        names.push(attribute.name().to_string());
    }
    let chosen = random.below(names.len());
    names.into_iter().nth(chosen)
}

fn without_children(element: &Element, name: &str, keep: impl Fn(&str) -> bool) -> Element {
    let mut new = Element::new(name.to_owned());
    for attribute in element.attributes() {
        let name = attribute.name().to_string();
        if keep(&name) {
            new.set_attr(name, attribute.value());
        }
    }
    new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mutations_are_well_formed_and_varied() {
        let text = r#"<cib id="a"><nodes><node id="1" uname="n"/></nodes><status/></cib>"#;
        let words = ["group", "id=\"", "10s"];
        let mut different = std::collections::BTreeSet::new();
        for seed in 0..500 {
            let changed = mutate(text.as_bytes(), seed, &words).unwrap();
            assert_eq!(mutate(text.as_bytes(), seed, &words).unwrap(), changed);
            xml::parse(&changed).unwrap();
            different.insert(changed);
        }
        assert!(different.len() > 200, "{}", different.len());
        assert_eq!(mutate(b"<cib", 1, &words), None);
    }
}
