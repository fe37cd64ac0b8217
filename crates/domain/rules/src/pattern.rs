// SPDX-License-Identifier: GPL-2.0-or-later
//! User-supplied regular expressions (`rsc-pattern`, `target-pattern`, attribute names), and the expansion of
//! `%0` to `%9`.

mod posix;

use regex_lite::{Regex, RegexBuilder};

/// Longer patterns are refused: the names of all nodes of the largest cluster are shorter.
const MAX_PATTERN_BYTES: usize = 1 << 16;

/// A pattern is refused that needs more memory than this once compiled.
const MAX_COMPILED_BYTES: usize = 1 << 20;

/// Expansion stops beyond this length, which no attribute name reaches.
const MAX_EXPANDED_BYTES: usize = 1 << 20;

/// A POSIX extended regular expression, as used throughout Pacemaker. Matching takes linear time, so
/// back-references are rejected. Unlike in POSIX, the first matching alternative wins, not the longest.
#[derive(Clone, Debug)]
pub struct Pattern(Regex);

/// An invalid regular expression.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{pattern}' is not a valid regular expression: {reason}")]
pub struct PatternError {
    pub pattern: String,
    pub reason: String,
}

impl Pattern {
    /// Compiles a pattern. Fails if it is invalid, unsupported or too large.
    pub fn parse(pattern: &str) -> Result<Pattern, PatternError> {
        let refused = |reason| PatternError { pattern: pattern.to_owned(), reason };
        if pattern.len() > MAX_PATTERN_BYTES {
            return Err(refused(format!("it is longer than {MAX_PATTERN_BYTES} bytes")));
        }
        let text = posix::translate(pattern).map_err(refused)?;
        let mut builder = RegexBuilder::new(&text);
        let built = builder.size_limit(MAX_COMPILED_BYTES).dot_matches_new_line(true).build();
        built.map(Pattern).map_err(|error| refused(error.to_string()))
    }

    /// Whether the pattern matches anywhere in `text`.
    pub fn is_match(&self, text: &str) -> bool {
        self.0.is_match(text)
    }

    /// Returns the submatches of the first match in `text`, if any.
    pub fn find(&self, text: &str) -> Option<Submatches> {
        let captures = self.0.captures(text)?;
        let groups = captures.iter().take(10);
        Some(Submatches(groups.map(|group| group.map_or("", |part| part.as_str()).to_owned()).collect()))
    }
}

/// The captures of a match: the whole match at 0, and groups from 1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Submatches(Vec<String>);

impl Submatches {
    /// Replaces `%0` to `%9` with the submatches. A missing one expands to the empty string.
    pub fn expand(&self, text: &str) -> String {
        let mut expanded = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('%') {
            if expanded.len() > MAX_EXPANDED_BYTES {
                return expanded;
            }
            expanded.push_str(before);
            match after.chars().next().and_then(|c| c.to_digit(10)) {
                Some(digit) => {
                    let group = usize::try_from(digit).ok().and_then(|index| self.0.get(index));
                    expanded.push_str(group.map_or("", String::as_str));
                    rest = after.get(1..).unwrap_or_default();
                }
                None => {
                    expanded.push('%');
                    rest = after;
                }
            }
        }
        expanded.push_str(rest);
        expanded
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_found_is_put_in() {
        let found = Pattern::parse("^ip-([a-z]+)-([0-9]+)?").unwrap().find("ip-db-7x").unwrap();
        assert_eq!(found.expand("loc-%1-%2"), "loc-db-7");
        assert_eq!(found.expand("%0|%3|%%1|100%"), "ip-db-7||%db|100%");
        assert_eq!(found.expand("plain"), "plain");
        let found = Pattern::parse("a(x)?(b)").unwrap().find("..ab").unwrap();
        assert_eq!(found.expand("[%1%2]"), "[b]");
        assert!(Pattern::parse("^b").unwrap().find("ab").is_none());
        assert!(Pattern::parse("[[:digit:]]+").unwrap().find("node12").is_some());
    }

    #[test]
    fn patterns_that_are_none_or_too_much() {
        let error = Pattern::parse("ip-(").unwrap_err();
        assert_eq!(error.to_string(), "'ip-(' is not a valid regular expression: a '(' is not closed");
        assert!(Pattern::parse(r"(a)\1").is_err());
        assert!(Pattern::parse("((((a{100}){100}){100}){100})").is_err());
        assert!(Pattern::parse(&"a|".repeat(MAX_PATTERN_BYTES)).is_err());
        let long = "x".repeat(500_000);
        let found = Pattern::parse("x*").unwrap().find(&long).unwrap();
        assert!(found.expand(&"%0".repeat(500_000)).len() < 3_000_000);
    }
}
