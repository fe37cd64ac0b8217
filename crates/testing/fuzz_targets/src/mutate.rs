// SPDX-License-Identifier: GPL-2.0-or-later
//! A structure-aware mutator that keeps fuzz inputs well-formed XML.

use xml::Element;

const BYTES_MAX: usize = 1 << 16;

/// Applies one to four tree mutations, deterministically for a given seed. Returns `None` if the input is not XML or
/// the result exceeds 64 KiB.
pub fn mutate(text: &[u8], seed: u64, words: &[&str]) -> Option<String> {
    let mut tree = xml::parse_bytes(text).ok()?;
    let mut random = Xorshift::new(seed);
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

/// A seeded xorshift generator.
struct Xorshift(u64);

impl Xorshift {
    fn new(seed: u64) -> Xorshift {
        // Decorrelate adjacent seeds.
        let mixed = seed.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        Xorshift((mixed ^ (mixed >> 29)) | 1)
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
    fn within(&self, element: &Element, number: &mut usize, random: &mut Xorshift) -> Vec<Element> {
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

    fn change(&self, mut element: Element, random: &mut Xorshift) -> Vec<Element> {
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
                element.set_attr(name, random.word(self.words));
            }
            2 => {
                if let Some(name) = some_attribute(self.elsewhere, random) {
                    let value = self.elsewhere.attr(&name).unwrap_or_default().to_owned();
                    element.set_attr(name, value);
                }
            }
            3 => element.set_attr(random.name(self.words), random.word(self.words)),
            4 => {
                let mut new = without_children(&element, &random.name(self.words), |_| true);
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

fn some_attribute(element: &Element, random: &mut Xorshift) -> Option<String> {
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
