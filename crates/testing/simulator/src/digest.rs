// SPDX-License-Identifier: GPL-2.0-or-later
//! A hash of everything that the cores do in a run except logging. A refactoring must leave it unchanged.

use messages::core::{Output, Service};
use std::fmt::{Debug, Write as _};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

/// The outputs so far. Comparable between builds made with the same Rust release.
#[derive(Clone, Debug, Default)]
pub struct Digest(DefaultHasher);

impl Digest {
    /// Adds the virtual time and the daemon of the output that was added last.
    pub fn add_origin(&mut self, at: Duration, node: u32, service: Service) {
        (at, node, service).hash(&mut self.0);
    }

    /// Adds an output.
    pub fn add<F: Debug>(&mut self, output: &Output<F>) {
        let mut text = String::new();
        let _ = write!(text, "{output:?}");
        if matches!(output, Output::Effect { .. }) {
            text = values_of(&text);
        }
        text.hash(&mut self.0);
    }

    /// Returns the hash.
    pub fn finish(&self) -> u64 {
        self.0.finish()
    }
}

/// Keeps the strings, numbers and booleans of a `Debug` text, so that renaming a type or a field changes nothing.
fn values_of(text: &str) -> String {
    let mut values = String::new();
    for (index, part) in text.split('"').enumerate() {
        if index % 2 == 1 {
            values.push_str(part);
            continue;
        }
        let words = part.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let is_value = |word: &&str| word.starts_with(char::is_numeric) || ["true", "false"].contains(word);
        values.extend(words.filter(is_value).flat_map(|word| [word, " "]));
    }
    values
}

#[cfg(test)]
mod tests {
    use super::values_of;

    #[test]
    fn names_are_left_out_and_values_are_kept() {
        let before = values_of(r#"Persist { remarks: Census { ring: 7, whole: true }, node: "n1" }"#);
        let renamed = values_of(r#"Write { metadata: Record { term: 7, is_whole: true }, node: "n1" }"#);
        let changed = values_of(r#"Persist { remarks: Census { ring: 8, whole: true }, node: "n1" }"#);
        assert_eq!(before, renamed);
        assert_ne!(before, changed);
    }
}
