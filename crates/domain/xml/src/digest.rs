// SPDX-License-Identifier: GPL-2.0-or-later
//! Pacemaker's MD5 digests, used for CIB signatures, operation parameters and comparisons between nodes.

use crate::write::{Sink, write_attribute, write_to};
use crate::{Element, Escaping, Style};
use md5::{Digest, Md5};

/// Whether an attribute records the origin or time of a change, and so may differ between equal CIBs.
fn is_provenance(attribute: &str) -> bool {
    matches!(
        attribute,
        "crm-debug-origin" | "cib-last-written" | "update-origin" | "update-client" | "update-user"
    )
}

/// Returns the digest for signature files: the hexadecimal MD5 of a space, the compact XML and a line feed.
pub fn digest_v1(element: &Element, escaping: Escaping) -> String {
    let mut sum = Sum::default();
    sum.push(" ");
    write_to(&mut sum, element, Style::Compact, escaping, |_| false);
    sum.push("\n");
    sum.finish()
}

/// The digest of operation parameters: like [`digest_v1`], with the attributes in the order of their names (of this
/// element: parameters have no children).
pub fn digest_v1_sorted(element: &Element, escaping: Escaping) -> String {
    let mut sorted = element.clone();
    sorted.sort_attrs();
    digest_v1(&sorted, escaping)
}

/// Returns [`digest_v1`] of a `<parameters>` element with these attributes, without building it.
pub fn digest_of_parameters<'a>(
    pairs: impl Iterator<Item = (&'a str, &'a str)>,
    escaping: Escaping,
) -> String {
    let mut sum = Sum::default();
    sum.push(" <parameters");
    pairs.for_each(|(name, value)| write_attribute(name, value, escaping, &mut sum));
    sum.push("/>\n");
    sum.finish()
}

/// Returns the digest that nodes compare: the hexadecimal MD5 of the compact XML, without the attributes that
/// record the origin and time of a change.
pub fn digest_v2(element: &Element, escaping: Escaping) -> String {
    let mut sum = Sum::default();
    write_to(&mut sum, element, Style::Compact, escaping, is_provenance);
    sum.finish()
}

/// Hashes text as it is written, without holding all of it in memory.
struct Sum {
    md5: Md5,
    waiting: String,
}

impl Default for Sum {
    fn default() -> Sum {
        // Enough for the parameters of most operations.
        Sum { md5: Md5::default(), waiting: String::with_capacity(256) }
    }
}

impl Sink for Sum {
    #[inline]
    fn push(&mut self, text: &str) {
        // Buffer small writes, because MD5 works on blocks.
        const PIECE: usize = 1 << 13;
        self.waiting.push_str(text);
        if self.waiting.len() >= PIECE {
            self.md5.update(self.waiting.as_bytes());
            self.waiting.clear();
        }
    }
}

impl Sum {
    fn finish(mut self) -> String {
        self.md5.update(self.waiting.as_bytes());
        let digits =
            |byte: &u8| [byte >> 4, byte & 15].map(|digit| char::from_digit(digit.into(), 16).unwrap_or('0'));
        self.md5.finalize().iter().flat_map(digits).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    fn hex_md5(text: &str) -> String {
        Md5::digest(text.as_bytes()).iter().map(|byte| format!("{byte:02x}")).collect()
    }

    #[test]
    fn parameters_have_the_digest_of_their_element() {
        let all = [("1 odd<name", ""), ("a", "it's <é>\t"), ("b", "\u{1}\0")];
        for pairs in (0..=all.len()).map(|count| all[..count].iter().copied()) {
            let element =
                pairs.clone().fold(Element::new("parameters"), |it, (name, value)| it.with_attr(name, value));
            for escaping in [Escaping::Modern, Escaping::Legacy] {
                assert_eq!(
                    digest_of_parameters(pairs.clone(), escaping),
                    digest_v1_sorted(&element, escaping)
                );
            }
        }
    }

    #[test]
    fn digests_ignore_what_they_should() {
        let a = parse("<cib epoch='1' update-client='me'><n crm-debug-origin='x' id='1'/></cib>").unwrap();
        let b = parse("<cib epoch='1'><n id='1'/></cib>").unwrap();
        assert_eq!(digest_v2(&a, Escaping::Modern), digest_v2(&b, Escaping::Modern));
        assert_ne!(digest_v1(&a, Escaping::Modern), digest_v1(&b, Escaping::Modern));
        // The MD5 of the text itself, so that the framing (blank, line feed) is pinned down.
        assert_eq!(digest_v2(&parse("<a/>").unwrap(), Escaping::Modern), hex_md5("<a/>"));
        assert_eq!(digest_v1(&parse("<a/>").unwrap(), Escaping::Modern), hex_md5(" <a/>\n"));
    }
}
