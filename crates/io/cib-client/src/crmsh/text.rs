// SPDX-License-Identifier: GPL-2.0-or-later
//! Splits a file into statements, as people save it: with any line ends, with a terminal's colours, or as a session of `crm`.

use super::CrmshError;

/// The first words of statements (`parser_for` in crmsh's `parse.py`).
const KEYWORDS: [&str; 26] = [
    "node",
    "primitive",
    "group",
    "clone",
    "ms",
    "master",
    "location",
    "colocation",
    "collocation",
    "order",
    "property",
    "rsc_defaults",
    "op_defaults",
    "rsc_template",
    "rsc_ticket",
    "bundle",
    "monitor",
    "fencing_topology",
    "fencing-topology",
    "alert",
    "tag",
    "role",
    "user",
    "acl_target",
    "acl_group",
    "xml",
];

/// Lines of a script for `crm -f` that change no configuration.
const NAVIGATION: [&str; 9] = ["configure", "verify", "show", "commit", "end", "up", "quit", "exit", "bye"];

/// What word processors and web pages put in the place of blanks and quotes.
const LOOKALIKES: [char; 7] =
    ['\u{a0}', '\u{200b}', '\u{feff}', '\u{2018}', '\u{2019}', '\u{201c}', '\u{201d}'];

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Statement {
    /// The line on which it begins, from 1.
    pub line: usize,
    /// On one line.
    pub text: String,
    /// The comment lines since the previous statement, with their `#`.
    pub comments: Vec<String>,
}

impl Statement {
    /// Returns the XML of an `xml` statement.
    pub fn xml(&self) -> Option<&str> {
        after_word(&self.text, "xml")
    }
}

/// Whether a text is a configuration in this syntax.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Likeness {
    Statements,
    OnlyComments,
    Other,
}

/// Judges a file by its start. Two statements suffice if the first is misspelled.
pub(crate) fn likeness(start: &str) -> Likeness {
    let text = plain(start);
    let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    match lines().next() {
        None => Likeness::OnlyComments,
        Some(first) if is_statement(first) || lines().filter(|line| is_statement(line)).count() > 1 => {
            Likeness::Statements
        }
        Some(_) => Likeness::Other,
    }
}

fn is_statement(line: &str) -> bool {
    KEYWORDS.iter().chain(&["configure"]).any(|keyword| after_word(line, keyword).is_some())
}

/// Returns the rest of a text that begins with this word, in any letter case.
fn after_word<'t>(text: &'t str, word: &str) -> Option<&'t str> {
    let (first, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    first.eq_ignore_ascii_case(word).then(|| rest.trim_start())
}

/// Removes the byte order mark and the escape sequences for colours (ECMA-48, 5.4), and unifies the line ends.
fn plain(text: &str) -> String {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    // Some terminals' sequence for "no colour" ends with Shift In.
    let text = text.replace('\u{f}', "");
    let mut parts = text.split('\u{1b}');
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_parameter = |letter: char| letter.is_ascii_digit() || letter == ';';
        let colour = part.strip_prefix('[').map(|rest| rest.trim_start_matches(is_parameter));
        match colour.and_then(|rest| rest.strip_prefix(['m', 'K'])).or(part.strip_prefix("(B")) {
            Some(rest) => result += rest,
            None => result.extend(["\u{1b}", part]),
        }
    }
    result
}

/// Joins continued lines as crmsh does (`lines2cli` in its `utils.py`), except that a comment hides no statement.
pub(super) fn split(text: &str) -> Result<Vec<Statement>, CrmshError> {
    let mut statements = Vec::new();
    let (mut comments, mut open) = (Vec::new(), None::<Joined>);
    let mut is_comment_continued = false;
    let text = plain(text);
    // The empty line at the end closes a statement that ends with a backslash.
    for (number, line) in (1..).zip(text.lines().chain([""])) {
        if let Some(letter) = line.chars().find(|letter| letter.is_ascii_control() && *letter != '\t') {
            let problem = format_args!("has the control character {}; remove it", letter.escape_unicode());
            return Err(CrmshError::at(number, problem));
        }
        // crmsh indents the rest of a statement.
        if open.as_ref().is_some_and(|it| it.quote.is_none())
            && line.trim_end().contains(' ')
            && is_statement(line)
        {
            let problem = "begins a statement, but the line before ends with a backslash; remove that, or indent this line";
            return Err(CrmshError::at(number, problem));
        }
        let line = line.trim();
        let is_continued = line.ends_with('\\');
        let is_comment = match &open {
            // A rule's `#uname` may begin a line.
            Some(_) => line.starts_with('#') && !begins_with_builtin(line),
            None => line.starts_with('#') || is_comment_continued && !is_statement(line),
        };
        is_comment_continued = is_comment && is_continued && open.is_none();
        if !is_comment {
            let joined = open.get_or_insert_with(|| Joined { line: number, ..Joined::default() });
            joined.append(number, line.trim_end_matches('\\'))?;
        } else if open.is_none() && line.starts_with('#') {
            comments.push(line.trim_end_matches(['\\', ' ']).to_owned());
        }
        let Some(Joined { line, text, quote, .. }) = open.take_if(|_| !is_continued) else { continue };
        if let Some(quote) = quote {
            return Err(CrmshError::at(line, format_args!("a {quote} is not closed")));
        }
        let text = text.trim();
        let text = after_word(text, "configure").unwrap_or(text);
        if !text.is_empty() && !NAVIGATION.iter().any(|word| text.eq_ignore_ascii_case(word)) {
            statements.push(Statement {
                line,
                text: text.to_owned(),
                comments: std::mem::take(&mut comments),
            });
        }
    }
    Ok(statements)
}

/// The built-in node attributes of Pacemaker Explained, "Node Attribute Expressions".
fn begins_with_builtin(line: &str) -> bool {
    ["#uname", "#id", "#kind", "#is_dc", "#cluster-name", "#site-name", "#role", "#ra-version"]
        .iter()
        .any(|name| after_word(line, name).is_some())
}

/// The lines of a statement so far. Quotes are those of a POSIX shell.
#[derive(Default)]
struct Joined {
    line: usize,
    text: String,
    quote: Option<char>,
    is_escaped: bool,
}

impl Joined {
    /// Cuts the line at a lone `#`, whose words crmsh would take for parameters.
    fn append(&mut self, number: usize, line: &str) -> Result<(), CrmshError> {
        let beginning = if self.text.is_empty() { line } else { &self.text };
        if after_word(after_word(beginning, "configure").unwrap_or(beginning), "xml").is_some() {
            self.text += line;
            return Ok(());
        }
        for (at, letter) in line.char_indices() {
            match (self.quote, letter) {
                _ if self.is_escaped => self.is_escaped = false,
                (None | Some('"'), '\\') => self.is_escaped = true,
                (None, '"' | '\'') => self.quote = Some(letter),
                (Some(opening), _) if letter == opening => self.quote = None,
                (None, '#') if self.text.ends_with([' ', '\t']) && after_word(&line[at..], "#").is_some() => {
                    break;
                }
                (None, _) if LOOKALIKES.contains(&letter) => {
                    let code = letter.escape_unicode();
                    let problem = format_args!(
                        "has the character {code}; use a plain blank or quote, or quote the value"
                    );
                    return Err(CrmshError::at(number, problem));
                }
                _ => {}
            }
            self.text.push(letter);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(file: &str) -> Vec<String> {
        Vec::from_iter(split(file).unwrap().iter().map(|it| format!("{}:{}", it.line, it.text)))
    }

    #[test]
    fn saved_forms_give_the_same_statements() {
        for file in [
            "\nnode n1\nprimitive a Dummy \\\n\top start\n",
            "\u{feff}\r\n  node n1 \r\nprimitive a Dummy \\ \r\n op start \\",
            "\rnode n1\rprimitive a Dummy op start",
            "\nnode n1\nprimitive a Dummy # it's new \\\n op start",
            "configure\nnode n1 # the first\nconfigure primitive a Dummy op start\nverify\nCOMMIT\n",
            "\n\u{1b}[33mnode\u{1b}(B\u{1b}[m n1\n\u{1b}[1;33mprimitive\u{1b}[m\u{f} a Dummy op start",
            "# old \\\nnode n1\nprimitive a Dummy \\\n# op monitor \\\n#op stop \\\nop start\n# primitive b Dummy \\\n op stop",
        ] {
            assert_eq!(texts(file), ["2:node n1", "3:primitive a Dummy op start"], "{file:?}");
            assert_eq!(likeness(file), Likeness::Statements, "{file:?}");
        }
    }

    #[test]
    fn a_hash_in_a_rule_or_a_value_is_no_comment() {
        assert_eq!(texts("location l a rule 1: \\\n #uname eq n1"), ["1:location l a rule 1: #uname eq n1"]);
        assert_eq!(texts("property a=\"x # y\" b=#"), ["1:property a=\"x # y\" b=#"]);
    }

    #[test]
    fn mistakes_name_their_line_and_no_value() {
        for (file, expected) in [
            ("\nproperty password=\"sesame", "line 2: a \" is not closed"),
            ("property a=\u{201c}b\u{201d}", "line 1: has the character \\u{201c}; use a plain"),
            ("group g a \\\nlocation l g 1: n1", "line 2: begins a statement, but the line before"),
            ("\n\nnode\0n1", "line 3: has the control character \\u{0}"),
        ] {
            assert!(split(file).unwrap_err().to_string().starts_with(expected), "{file:?}");
        }
    }

    #[test]
    fn other_text_is_told_apart() {
        assert_eq!(likeness("# a\n\n# b"), Likeness::OnlyComments);
        assert_eq!(likeness("Dear all,\norder a disk"), Likeness::Other);
        assert_eq!(likeness("primitve a Dummy\nPRIMITIVE b Dummy\ngroup g a b"), Likeness::Statements);
    }
}
