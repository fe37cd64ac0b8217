// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares documented output with actual output, word by word, ignoring line breaks. `...` matches omitted lines, or
//! the rest of a line. Variable values are masked by the table below.

use crate::manual::terminal::COLUMNS;
use regex_lite::Regex;

/// What stands for text that a page leaves out.
const GAP: &str = "...";

/// How lines begin that are commands for people to copy.
const COMMANDS: [&str; 2] = ["crm_", "cibadmin "];

/// What is different each time, and how it looks.
const CHANGING: [(&str, &str); 10] = [
    ("DATE", r"\w{3}\s+\w{3}\s+\d+\s+\d\d:\d\d:\d\d\s+\d{4}"),
    ("DATE", r"\d{4}-\d\d-\d\d\s+\d\d:\d\d:\d\d(\.\d+)?( ?Z| ?[+-]\d\d:\d\d)?"),
    ("REVISION DATE", r"\b0\.\d+\s+DATE"),
    ("SECONDS", r"\b\d+\.\d+ ?s\b"),
    ("PROCESS", r"\b(pacemaker-?[a-z]*|crm_[a-z]+|stonith_admin)(\.\d+|\[\d+\])"),
    ("PORT", r"\b127\.0\.0\.1:\d+"),
    ("id=FENCING", r"\bid=[0-9a-f]{8}\b"),
    ("FOLDER", r"/tmp/[^ ]*/demo\b"),
    // The user of an unprivileged demo is its cluster user.
    ("USER", r"\b(root|hacluster)\b"),
    // Which of the demo's nodes leads, and which one serves, is the cluster's affair.
    ("NODE", r"\bn[123]\b"),
];

/// Where a page begins to show something else than what was said, by its lines; `None` if it does not.
pub fn difference(shown: &[&str], said: &str) -> Option<usize> {
    let said = masked(said) + "\n";
    let said = said.trim_start();
    let begins_so = |count: usize| {
        let pattern: String = shown[..count].iter().map(|line| pattern(line)).collect();
        Regex::new(&format!("^{pattern}(?s:.*)$")).unwrap().is_match(said)
    };
    let whole: String = shown.iter().map(|line| pattern(line)).collect();
    if Regex::new(&format!("^{whole}$")).unwrap().is_match(said) {
        return None;
    }
    Some((1..=shown.len()).find(|count| !begins_so(*count)).map_or(shown.len(), |count| count - 1))
}

/// What a line of a page stands for.
fn pattern(line: &str) -> String {
    let line = line.trim();
    if line == GAP {
        return r"(?s:.*\s)?".to_owned();
    }
    let (words, rest) = match line.strip_suffix(GAP) {
        Some(words) => (words, r".*\s+"),
        None => (line, ""),
    };
    let words = masked(words);
    let words = words.split_whitespace().map(|word| regex_lite::escape(word) + r"\s+");
    words.collect::<String>() + rest
}

/// Text with the kinds of what changes instead of it.
fn masked(text: &str) -> String {
    CHANGING.iter().fold(text.to_owned(), |text, (kind, look)| {
        Regex::new(look).unwrap().replace_all(&text, *kind).into_owned()
    })
}

/// A line as a page shows it: broken between words if it is too long, and going on below its own text.
pub fn fitted(line: &str) -> Vec<String> {
    let line = line.trim_end().replace('\t', "        ");
    let is_command = COMMANDS.iter().any(|name| line.trim_start().starts_with(name));
    if is_command && line.len() > COLUMNS {
        // In pieces, it would be another one.
        let end = line[..COLUMNS - GAP.len()].rfind(' ').unwrap_or_default();
        return vec![line[..end].to_owned() + " " + GAP];
    }
    let own = line.len() - line.trim_start().len();
    let label = line.trim_start().find("  ").map(|at| own + at).filter(|at| *at < COLUMNS / 2);
    let text = |at: usize| at + line[at..].len() - line[at..].trim_start().len();
    let indent = label.map_or(own + 2, text);
    let mut lines = Vec::new();
    let mut rest = line;
    while rest.chars().count() > COLUMNS {
        let end = rest.char_indices().nth(COLUMNS + 1).map_or(rest.len(), |(at, _)| at);
        let Some(end) = rest[..end].rfind(' ').filter(|end| *end > indent) else { break };
        let next = " ".repeat(indent) + rest[end..].trim_start();
        rest.truncate(end);
        lines.push(std::mem::replace(&mut rest, next));
    }
    lines.push(rest);
    lines
}

#[test]
fn words_count_and_lines_do_not() {
    let is_as_shown = |shown: &[&str], said: &str| difference(shown, said).is_none();
    let said = "one   two three\nfour five\nsix\n";
    assert!(is_as_shown(&["one two", "  three", "four five", "six"], said));
    assert!(is_as_shown(&["one ...", "four five", "..."], said));
    assert!(is_as_shown(&["...", "six"], said));
    assert!(!is_as_shown(&["one two three", "four five"], said));
    assert!(!is_as_shown(&["one ...", "six"], said));
    assert!(!is_as_shown(&["two three", "four five", "six"], said));
    assert!(is_as_shown(&["after 1.500 s, on n1"], "after 0.7 s, on n3\n"));
    assert!(!is_as_shown(&["after 1.500 s"], "after 3 tries\n"));
    assert_eq!(difference(&["one ...", "four six"], said), Some(1));
    assert_eq!(difference(&["one ...", "four five"], said), Some(2));
}

#[test]
fn long_lines_go_on_below_their_text() {
    let long = format!("  because {}end", "word ".repeat(16));
    assert_eq!(
        fitted(&long),
        [format!("  because {}", "word ".repeat(14).trim_end()), "    word word end".to_owned()]
    );
    assert_eq!(fitted("short"), ["short"]);
}
