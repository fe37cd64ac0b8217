// SPDX-License-Identifier: GPL-2.0-or-later
//! A structure-aware mutator that keeps fuzz inputs well-formed XML.

use xml::Element;

const MOST_BYTES: usize = 1 << 16;

/// Applies one to four tree mutations, deterministically for a given seed. Returns `None` if the input is not XML or
/// the result exceeds 64 KiB.
pub fn mutate(text: &[u8], seed: u64, words: &[&str]) -> Option<String> {
    let mut tree = xml::parse_bytes(text).ok()?;
    let mut chance = Chance::new(seed);
    for _ in 0..=chance.below(4) {
        let place = chance.below(tree.descendants().count());
        let taken = chance.below(tree.descendants().count());
        let elsewhere = tree.descendants().nth(taken).cloned()?;
        let edit = Edit { place, elsewhere: &elsewhere, words };
        // Ignore a mutation that drops or duplicates the root.
        let mut roots = edit.within(&tree, &mut 0, &mut chance);
        if roots.len() == 1 {
            tree = roots.pop()?;
        }
    }
    Some(xml::write_compact(&tree)).filter(|text| text.len() <= MOST_BYTES)
}

/// A seeded xorshift generator.
struct Chance(u64);

impl Chance {
    fn new(seed: u64) -> Chance {
        // Decorrelate adjacent seeds.
        let mixed = seed.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        Chance((mixed ^ (mixed >> 29)) | 1)
    }

    fn below(&mut self, limit: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        let limit = u64::try_from(limit).unwrap_or(u64::MAX).max(1);
        usize::try_from((self.0 >> 11) % limit).unwrap_or(0)
    }

    /// Picks a dictionary token and strips its markup.
    fn word(&mut self, words: &[&str]) -> String {
        let word = words.get(self.below(words.len())).copied().unwrap_or("x");
        word.trim_matches(|c: char| !c.is_alphanumeric() && c != '-' && c != '#' && c != '%').to_owned()
    }

    fn name(&mut self, words: &[&str]) -> String {
        let fits = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        let name: String = self.word(words).chars().filter(fits).collect();
        if name.starts_with(|c: char| c.is_ascii_alphabetic()) { name } else { "x".to_owned() }
    }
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
    fn within(&self, element: &Element, number: &mut usize, chance: &mut Chance) -> Vec<Element> {
        let is_here = *number == self.place;
        *number += 1;
        let mut new = without_children(element, element.name(), |_| true);
        for child in element.elements() {
            for child in self.within(child, number, chance) {
                new.push(child);
            }
        }
        if is_here { self.change(new, chance) } else { vec![new] }
    }

    fn change(&self, mut element: Element, chance: &mut Chance) -> Vec<Element> {
        match chance.below(10) {
            0 => {
                let dropped = some_attribute(&element, chance);
                let mut new =
                    without_children(&element, element.name(), |name| dropped.as_deref() != Some(name));
                element.elements().for_each(|child| new.push(child.clone()));
                return vec![new];
            }
            1 => {
                let name = some_attribute(&element, chance).unwrap_or_else(|| "id".to_owned());
                element.set_attr(name, chance.word(self.words));
            }
            2 => {
                if let Some(name) = some_attribute(self.elsewhere, chance) {
                    let value = self.elsewhere.attr(&name).unwrap_or_default().to_owned();
                    element.set_attr(name, value);
                }
            }
            3 => element.set_attr(chance.name(self.words), chance.word(self.words)),
            4 => {
                let mut new = without_children(&element, &chance.name(self.words), |_| true);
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

fn some_attribute(element: &Element, chance: &mut Chance) -> Option<String> {
    let mut names = Vec::new();
    for attribute in element.attributes() {
        names.push(attribute.name().to_string());
    }
    let chosen = chance.below(names.len());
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
    fn what_was_xml_stays_xml_and_changes() {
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
