// SPDX-License-Identifier: GPL-2.0-or-later
//! The XML Schema datatypes of attribute values.
//!
//! Follows libxml2 where it deviates from the standard: integers have at most 24 digits, and IDs follow the
//! fourth edition of XML 1.0.

use super::ncname::is_ncname;
use regex_lite::Regex;
use std::borrow::Cow;
use std::fmt;

/// The type of an attribute value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Datatype {
    /// Anything.
    Text,
    /// A name that is unique in the CIB.
    Id,
    /// A reference to an ID in the CIB.
    IdRef,
    /// A number.
    Integer(Integer),
    /// `true`, `false`, `1` or `0`.
    Boolean,
    /// One of these tokens, after collapsing whitespace.
    Words(Vec<String>),
    /// Anything but these, compared in the same way.
    NotWords(Vec<String>),
    /// Exactly one of these strings.
    Exactly(Vec<String>),
    /// A full match of a regular expression.
    Matching(Expression),
    /// One of several types.
    OneOf(Vec<Datatype>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Integer {
    pub sign: Sign,
    pub at_most: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sign {
    Any,
    NotNegative,
    Positive,
}

/// A regular expression, with its text.
#[derive(Clone)]
pub(super) struct Expression {
    pub text: String,
    regex: Regex,
}

impl Expression {
    /// Compiles an expression, anchored at both ends.
    pub fn new(text: &str) -> Result<Expression, String> {
        let regex = Regex::new(&format!("^(?:{text})$")).map_err(|error| error.to_string())?;
        Ok(Expression { text: text.to_owned(), regex })
    }
}

impl PartialEq for Expression {
    fn eq(&self, other: &Expression) -> bool {
        self.text == other.text
    }
}

impl Eq for Expression {}

impl fmt::Debug for Expression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "/{}/", self.text)
    }
}

const fn is_blank(character: char) -> bool {
    matches!(character, ' ' | '\t' | '\n' | '\r')
}

/// Trims XML whitespace.
pub(super) fn trimmed(text: &str) -> &str {
    text.trim_matches(is_blank)
}

/// Trims XML whitespace, and collapses inner runs to one space.
fn collapsed(text: &str) -> Cow<'_, str> {
    let text = trimmed(text);
    let single = |pair: &[u8]| !(pair[0] == b' ' && pair[1] == b' ');
    if text.as_bytes().windows(2).all(single) && !text.contains(['\t', '\n', '\r']) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.split(is_blank).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" "))
}

impl Datatype {
    /// Whether a value has this type. Does not check that IDs are unique or that references resolve.
    pub fn admits(&self, text: &str) -> bool {
        match self {
            Datatype::Text => true,
            Datatype::Id | Datatype::IdRef => is_ncname(trimmed(text)),
            Datatype::Integer(integer) => integer.admits(trimmed(text)),
            Datatype::Boolean => matches!(trimmed(text), "true" | "false" | "1" | "0"),
            Datatype::Words(words) => has(words, &collapsed(text)),
            Datatype::NotWords(words) => !has(words, &collapsed(text)),
            Datatype::Exactly(words) => has(words, text),
            Datatype::Matching(expression) => expression.regex.is_match(text),
            Datatype::OneOf(types) => types.iter().any(|datatype| datatype.admits(text)),
        }
    }

    /// Returns the type's enumerated values, if any.
    pub fn words(&self) -> Vec<&str> {
        match self {
            Datatype::Words(words) | Datatype::Exactly(words) => words.iter().map(String::as_str).collect(),
            Datatype::Boolean => vec!["true", "false"],
            Datatype::OneOf(types) => types.iter().flat_map(Datatype::words).collect(),
            _ => Vec::new(),
        }
    }
}

fn has(words: &[String], text: &str) -> bool {
    words.iter().any(|word| word == text)
}

/// Describes the expected value for an error message.
impl fmt::Display for Datatype {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Datatype::Text => f.write_str("any text"),
            Datatype::Id => f.write_str("a name (a letter or '_', then letters, digits, '.', '-', '_')"),
            Datatype::IdRef => f.write_str("the id of an element in the CIB"),
            Datatype::Integer(integer) => integer.fmt(f),
            Datatype::Boolean => f.write_str("true or false"),
            Datatype::Words(words) | Datatype::Exactly(words) => f.write_str(&super::suggest::either(words)),
            Datatype::NotWords(words) => write!(f, "anything but {}", super::suggest::either(words)),
            Datatype::Matching(expression) => write!(f, "a value matching {}", expression.text),
            Datatype::OneOf(types) => f.write_str(&super::suggest::either(
                &types.iter().map(ToString::to_string).collect::<Vec<_>>(),
            )),
        }
    }
}

/// The maximum number of significant digits.
const MAX_DIGITS: usize = 24;

impl Integer {
    fn admits(self, text: &str) -> bool {
        let (negative, digits) = match text.as_bytes().first() {
            Some(b'-') => (true, &text[1..]),
            Some(b'+') => (false, &text[1..]),
            _ => (false, text),
        };
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return false;
        }
        let significant = digits.trim_start_matches('0');
        let zero = significant.is_empty();
        let side = match self.sign {
            Sign::Any => true,
            Sign::NotNegative => zero || !negative,
            Sign::Positive => !zero && !negative,
        };
        let small = self.at_most.is_none_or(|most| {
            zero || negative || significant.parse::<u32>().is_ok_and(|number| number <= most)
        });
        significant.len() <= MAX_DIGITS && side && small
    }
}

impl fmt::Display for Integer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.sign {
            Sign::Any => "an integer",
            Sign::NotNegative => "a non-negative integer",
            Sign::Positive => "a positive integer",
        })?;
        match self.at_most {
            Some(most) => write!(f, ", at most {most}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn integer(sign: Sign, at_most: Option<u32>) -> Datatype {
        Datatype::Integer(Integer { sign, at_most })
    }

    #[test]
    fn numbers_are_what_libxml2_takes_for_them() {
        let any = integer(Sign::Any, None);
        for good in ["0", "-0", "+5", " 5\t", "00005", &"9".repeat(24), &format!("{}5", "0".repeat(30))] {
            assert!(any.admits(good), "{good:?}");
        }
        for bad in ["", " ", "-", "--5", "5.0", "1e3", "1 2", "0x5", "\u{663}", &"9".repeat(25)] {
            assert!(!any.admits(bad), "{bad:?}");
        }
        assert!(integer(Sign::NotNegative, None).admits("-0"));
        assert!(!integer(Sign::NotNegative, None).admits("-5"));
        assert!(!integer(Sign::Positive, None).admits("+0"));
        let level = integer(Sign::Positive, Some(9));
        assert!(level.admits(" 09 ") && !level.admits("10") && !level.admits(&"9".repeat(24)));
    }

    #[test]
    fn blanks_count_only_to_the_letter() {
        let words = |text: &str| Datatype::Words(vec![text.to_owned()]);
        for good in ["a b", " a b ", "a  b", "a\nb"] {
            assert!(words("a b").admits(good), "{good:?}");
        }
        assert!(!words("a b").admits("ab") && !words("a b").admits("a\u{a0}b"));
        let exactly = Datatype::Exactly(vec!["a b".to_owned()]);
        assert!(exactly.admits("a b") && !exactly.admits(" a b "));
    }

    #[test]
    fn expressions_match_from_end_to_end() {
        let devices = Datatype::Matching(Expression::new(r"[a-zA-Z0-9_.\-]+(,[a-zA-Z0-9_.\-]+)*").unwrap());
        for good in ["a", "a,b", "a.b-c_d"] {
            assert!(devices.admits(good), "{good:?}");
        }
        for bad in ["", ",", "a,", "a, b", "a\n", "\u{e9}", "a,,b"] {
            assert!(!devices.admits(bad), "{bad:?}");
        }
    }
}
