// SPDX-License-Identifier: GPL-2.0-or-later
//! Translates POSIX extended regular expressions to the syntax of `regex_lite`.
//!
//! Meaning and validity follow glibc (The Open Group Base Specifications, chapter 9; `regex(7)`). The two
//! syntaxes differ mainly in backslashes, brackets and question marks, as in `[[.-.]/]`, `[\d]` and `a{2}?`.

use std::iter::Peekable;
use std::str::Chars;

/// The maximum number of stacked quantifiers.
const MAX_REPETITIONS: usize = 20;

/// The POSIX character classes.
const CLASSES: [&str; 12] = [
    "alnum", "alpha", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper",
    "xdigit",
];

/// Translates a pattern. The error describes why it is invalid.
pub fn translate(pattern: &str) -> Result<String, String> {
    let mut translation =
        Translation { rest: pattern.chars().peekable(), text: String::new(), groups: Vec::new(), last: None };
    while let Some(c) = translation.rest.next() {
        translation.read(c)?;
    }
    match translation.groups.is_empty() {
        true => Ok(translation.text),
        false => Err("a '(' is not closed".to_owned()),
    }
}

struct Translation<'p> {
    rest: Peekable<Chars<'p>>,
    text: String,
    /// The output offsets of the open groups.
    groups: Vec<usize>,
    /// The atom that a following quantifier applies to.
    last: Option<Atom>,
}

#[derive(Clone, Copy)]
struct Atom {
    /// The atom's output offset.
    start: usize,
    /// The quantifier already applied: `*`, `+`, `?` or `{`.
    repeated: Option<char>,
    /// The number of groups wrapped around the atom for further quantifiers.
    depth: usize,
}

impl Translation<'_> {
    fn read(&mut self, c: char) -> Result<(), String> {
        match c {
            '\\' => return self.escaped(),
            '[' => return self.bracket(),
            '*' | '+' | '?' => return self.repeat(c),
            '{' => return self.repeat_counted(),
            '(' => {
                self.groups.push(self.text.len());
                self.text.push(c);
                self.last = None;
            }
            ')' if !self.groups.is_empty() => {
                let start = self.groups.pop().unwrap_or_default();
                self.text.push(c);
                self.last = Some(Atom { start, repeated: None, depth: 0 });
            }
            '|' | '^' | '$' => {
                self.text.push(c);
                self.last = None;
            }
            '.' => self.atom("."),
            // An unmatched `)` is a literal too.
            plain => self.literal(plain),
        }
        Ok(())
    }

    fn atom(&mut self, text: &str) {
        self.last = Some(Atom { start: self.text.len(), repeated: None, depth: 0 });
        self.text.push_str(text);
    }

    fn literal(&mut self, c: char) {
        self.atom(&regex_lite::escape(c.encode_utf8(&mut [0; 4])));
    }

    fn escaped(&mut self) -> Result<(), String> {
        match self.rest.next() {
            None => return Err("it ends with a backslash".to_owned()),
            Some(digit @ '1'..='9') => {
                return Err(format!("back-references such as \\{digit} are not supported"));
            }
            // GNU extensions.
            Some('w') => self.atom("[[:alnum:]_]"),
            Some('W') => self.atom("[^[:alnum:]_]"),
            Some('s') => self.atom("[[:space:]]"),
            Some('S') => self.atom("[^[:space:]]"),
            Some(boundary @ ('b' | 'B' | '<' | '>' | '`' | '\'')) => {
                self.text.push_str(match boundary {
                    'b' => r"\b",
                    'B' => r"\B",
                    '<' => r"\b{start}",
                    '>' => r"\b{end}",
                    '`' => "^",
                    _ => "$",
                });
                self.last = None;
            }
            Some(plain) => self.literal(plain),
        }
        Ok(())
    }

    fn repeat(&mut self, how: char) -> Result<(), String> {
        let Some(atom) = &mut self.last else {
            return Err(format!("'{how}' has nothing to repeat"));
        };
        match atom.repeated {
            // Two equal quantifiers collapse to one; two different ones equal `*`.
            Some(before) if before != '{' => {
                self.text.pop();
                self.text.push(if before == how { how } else { '*' });
                atom.repeated = Some(if before == how { how } else { '*' });
                Ok(())
            }
            _ => self.append_repetition(how, how.encode_utf8(&mut [0; 4])),
        }
    }

    /// `{2}`, `{2,}`, `{2,3}` or `{,3}`.
    fn repeat_counted(&mut self) -> Result<(), String> {
        let mut inner = String::new();
        loop {
            match self.rest.next() {
                Some('}') => break,
                Some(c @ ('0'..='9' | ',')) if inner.len() < 20 => inner.push(c),
                _ => return Err("a '{' is not followed by numbers and a '}'".to_owned()),
            }
        }
        let (least, most) = inner.split_once(',').unwrap_or((&inner, &inner));
        let number = |text: &str| {
            text.parse::<u16>().map_err(|_| format!("'{{{inner}}}' is not a valid repetition count"))
        };
        let least = if least.is_empty() && inner.starts_with(',') { 0 } else { number(least)? };
        let repetition = match most {
            "" => format!("{{{least},}}"),
            most => {
                let most = number(most)?;
                if most < least {
                    return Err(format!("'{{{inner}}}' has the larger number first"));
                }
                format!("{{{least},{most}}}")
            }
        };
        self.append_repetition('{', &repetition)
    }

    fn append_repetition(&mut self, how: char, repetition: &str) -> Result<(), String> {
        let Some(atom) = &mut self.last else {
            return Err(format!("'{how}' has nothing to repeat"));
        };
        if atom.repeated.is_some() {
            atom.depth += 1;
            if atom.depth > MAX_REPETITIONS {
                return Err("it has too many consecutive quantifiers".to_owned());
            }
            self.text.insert_str(atom.start, "(?:");
            self.text.push(')');
        }
        atom.repeated = Some(how);
        self.text.push_str(repetition);
        Ok(())
    }

    // --- bracket expressions --------------------------------------------------------------------------------------

    fn bracket(&mut self) -> Result<(), String> {
        let mut set = String::from("[");
        if self.rest.next_if_eq(&'^').is_some() {
            set.push('^');
        }
        let mut first = true;
        loop {
            let start = match self.element(first)? {
                Element::End => break,
                Element::Class(class) => {
                    set.push_str(&format!("[:{class}:]"));
                    first = false;
                    continue;
                }
                Element::One(c) => c,
            };
            first = false;
            let end = match self.range_end()? {
                Some(end) if end < start => return Err(format!("the range '{start}-{end}' is empty")),
                end => end.unwrap_or(start),
            };
            // Write code points, so that no character is special in the output.
            set.push_str(&format!("\\x{{{:x}}}-\\x{{{:x}}}", u32::from(start), u32::from(end)));
        }
        set.push(']');
        self.atom(&set);
        Ok(())
    }

    /// Parses the next item of a bracket expression. `]` is literal when first, and `-` when first or last.
    fn element(&mut self, first: bool) -> Result<Element, String> {
        let open = || "a '[' is not closed".to_owned();
        match self.rest.next().ok_or_else(open)? {
            ']' if !first => Ok(Element::End),
            '-' if !first && self.rest.peek() != Some(&']') => {
                Err("a '-' within brackets is neither part of a range nor first or last".to_owned())
            }
            '[' => match self.rest.next_if(|c| matches!(c, ':' | '.' | '=')) {
                None => Ok(Element::One('[')),
                Some(kind) => self.named(kind),
            },
            c => Ok(Element::One(c)),
        }
    }

    /// `[:digit:]`, `[.-.]` or `[=a=]`, of which the beginning has been read.
    fn named(&mut self, kind: char) -> Result<Element, String> {
        let mut name = String::new();
        loop {
            match self.rest.next() {
                Some(c) if c == kind && self.rest.next_if_eq(&']').is_some() => break,
                Some(c) if name.len() < 20 => name.push(c),
                _ => return Err(format!("a '[{kind}' is not closed")),
            }
        }
        let mut characters = name.chars();
        match (kind, characters.next(), characters.next()) {
            (':', ..) => {
                let class = CLASSES.into_iter().find(|class| *class == name);
                class.map(Element::Class).ok_or_else(|| format!("unknown character class '{name}'"))
            }
            (_, Some(c), None) => Ok(Element::One(c)),
            _ => Err(format!("unknown collating element '{name}'")),
        }
    }

    /// The other end, if a range follows.
    fn range_end(&mut self) -> Result<Option<char>, String> {
        let mut ahead = self.rest.clone();
        if ahead.next() != Some('-') || ahead.peek() == Some(&']') {
            return Ok(None);
        }
        self.rest = ahead;
        match self.element(true)? {
            Element::One(c) => Ok(Some(c)),
            Element::Class(_) | Element::End => Err("a range ends with a character class".to_owned()),
        }
    }
}

/// An item of a bracket expression.
enum Element {
    One(char),
    Class(&'static str),
    /// The closing bracket.
    End,
}

#[cfg(test)]
mod tests {
    use crate::Pattern;

    /// As `regcomp` and `regexec` of GNU's C library answer.
    #[test]
    fn expressions_mean_what_they_mean_to_the_c_library() {
        for (pattern, text, found) in [
            ("^n(1|2|3)$", "n3", true),
            ("^n(1|2|3)$", "n4", false),
            ("^n[[:digit:]]{1,2}$", "n12", true),
            ("^n[[:digit:]]{1,2}$", "n123", false),
            ("^a{,2}$", "aaa", false),
            ("colou?r|grey", "color", true),
            ("^node[^0-9]", "node1", false),
            ("a\\.b", "axb", false),
            // A backslash is literal in brackets; outside, it makes a letter literal.
            ("^[\\d]$", "7", false),
            ("^[\\d]$", "\\", true),
            ("\\d", "7", false),
            ("\\w\\W", "n-", true),
            ("\\<1", "n1 1", true),
            // Characters that are special in brackets in other regex dialects.
            ("^[a&&b]$", "&", true),
            ("^[[a]$", "[", true),
            ("^[]a]$", "]", true),
            ("^[a-]$", "-", true),
            ("^[[.-.]/]$", "-", true),
            ("^[[=a=]]$", "a", true),
            // Repetitions of repetitions, not lazy or greedy ones.
            ("^a+?$", "", true),
            ("^(ab){2}{2}$", "abababab", true),
            ("^(ab){2}{2}$", "ababab", false),
            ("a)", "a)", true),
            ("^()$", "", true),
            ("^a.b$", "a\nb", true),
            ("a#b ~", "a#b ~", true),
        ] {
            assert_eq!(Pattern::parse(pattern).unwrap().is_match(text), found, "{pattern} {text:?}");
        }
    }

    #[test]
    fn what_is_none_is_refused_with_a_reason() {
        for (pattern, reason) in [
            ("[", "a '[' is not closed"),
            ("a\\", "it ends with a backslash"),
            ("*a", "'*' has nothing to repeat"),
            ("(?:a)", "'?' has nothing to repeat"),
            ("a|{2}", "'{' has nothing to repeat"),
            ("a{x}", "a '{' is not followed by numbers and a '}'"),
            ("a{3,2}", "'{3,2}' has the larger number first"),
            ("[b-a]", "the range 'b-a' is empty"),
            ("[a-c-e]", "a '-' within brackets is neither part of a range nor first or last"),
            ("[[:word:]]", "unknown character class 'word'"),
            ("(a)\\1", "back-references such as \\1 are not supported"),
        ] {
            assert_eq!(Pattern::parse(pattern).unwrap_err().reason, reason, "{pattern}");
        }
        assert!(Pattern::parse(&format!("a{}", "{2}".repeat(1000))).is_err());
    }
}
