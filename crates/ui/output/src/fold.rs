// SPDX-License-Identifier: GPL-2.0-or-later
//! Word wrapping for human-readable text. Never apply it to output that programs parse.

/// Wraps text at `width` columns, keeping existing newlines.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    text.lines().flat_map(|line| broken(line, width, 0)).collect()
}

/// Joins and rewraps paragraphs. Indented lines, usually commands, stay unchanged.
pub fn reflowed(text: &str, width: usize) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut open = false;
    for line in text.lines() {
        let is_prose = !line.is_empty() && !line.starts_with([' ', '\t']);
        match lines.last_mut().filter(|_| open && is_prose) {
            Some(last) => {
                last.push(' ');
                last.push_str(line);
            }
            None => lines.push(line.to_owned()),
        }
        open = is_prose && !line.ends_with(':');
    }
    let fit = |line: String| match line.starts_with([' ', '\t']) {
        true => vec![line],
        false => broken(&line, width, 0),
    };
    lines.into_iter().flat_map(fit).map(|line| line + "\n").collect()
}

/// Wraps with a hanging indent after any label or bullet. Lines for which `is_whole` returns true stay unchanged.
pub fn hanging(text: &str, width: usize, is_whole: impl Fn(&str) -> bool) -> String {
    let fit = |line: &str| match seen(line) <= width || is_whole(line) {
        true => vec![line.to_owned()],
        false => broken(line, width, hanging_indent(line, width)),
    };
    text.lines().flat_map(fit).map(|line| line + "\n").collect()
}

/// Returns the column after a bullet, or after a label followed by two or more spaces.
fn hanging_indent(line: &str, width: usize) -> usize {
    let plain = plain(line);
    let own = plain.len() - plain.trim_start().len();
    let text = plain.trim_start();
    if text.starts_with("* ") {
        return own + 2;
    }
    let most = width / 2;
    let label = text.find("  ").map(|at| (at, text.get(at..).unwrap_or_default()));
    match label.map(|(at, rest)| own + at + rest.len() - rest.trim_start().len()) {
        Some(column) if column <= most => column,
        _ => (own + 2).min(most),
    }
}

/// Wraps one line, indenting its continuations by `indent`.
fn broken(line: &str, width: usize, indent: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut open = String::new();
    let (mut filled, mut gap, mut has_word) = (0, 0, false);
    for (place, word) in line.split(' ').enumerate() {
        gap += usize::from(place > 0);
        if word.is_empty() {
            continue;
        }
        let length = seen(word);
        if has_word && filled + gap + length > width {
            lines.push(std::mem::replace(&mut open, " ".repeat(indent)));
            filled = indent;
        } else {
            open.push_str(&" ".repeat(gap));
            filled += gap;
        }
        open.push_str(word);
        filled += length;
        (gap, has_word) = (0, true);
    }
    lines.push(open);
    lines
}

/// Returns the maximum display width, counting a tab as eight columns.
fn seen(text: &str) -> usize {
    plain(text).chars().map(|c| if c == '\t' { 8 } else { 1 }).sum()
}

/// Strips ANSI colour sequences.
fn plain(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c == '\x1b' {
            chars.find(|c| c.is_ascii_alphabetic());
        } else {
            plain.push(c);
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_broken_between_words() {
        assert_eq!(wrapped("one two three\n\nfour", 9), ["one two", "three", "", "four"]);
        assert_eq!(wrapped("  in  dented", 20), ["  in  dented"]);
        assert_eq!(wrapped("unbreakable word", 5), ["unbreakable", "word"]);
    }

    #[test]
    fn paragraphs_find_a_new_width_and_commands_stay() {
        let text = "Notes:\n\nA first line\nand its second.\n\n\tcrm_mon --one-shot --group-by-node\n";
        assert_eq!(reflowed(text, 60), text.replace("line\nand", "line and"));
        assert!(
            reflowed(text, 16)
                .starts_with("Notes:\n\nA first line and\nits second.\n\n\tcrm_mon --one-shot ")
        );
    }

    #[test]
    fn what_goes_on_stands_below_its_text() {
        let folded = |text| hanging(text, 30, |line| line.starts_with('$'));
        assert_eq!(
            folded("  because  the node has failed and is gone"),
            "  because  the node has failed\n           and is gone\n"
        );
        assert_eq!(
            folded("  * Online: [ alpha beta gamma delta ]"),
            "  * Online: [ alpha beta gamma\n    delta ]\n"
        );
        assert_eq!(folded("$ a command that is longer than that"), "$ a command that is longer than that\n");
        assert_eq!(folded("  * w\t(x):\t Started").lines().count(), 2);
        assert_eq!(folded("\x1b[1;31m123456789012345678901\x1b[0m 12345678").lines().count(), 1);
    }
}
