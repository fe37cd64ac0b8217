// SPDX-License-Identifier: GPL-2.0-or-later
//! Quoting and splitting of POSIX shell words.

/// Returns `text` as one shell word, quoted only if necessary.
pub fn quote(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+:=,@%".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    single_quote(text)
}

/// Puts `text` in single quotes, whether or not it needs them.
pub fn single_quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Appends `lines` to `command` as a here-document that is not expanded.
pub fn here_document(command: &str, lines: &str) -> String {
    let mut end = "END".to_owned();
    while lines.lines().any(|line| line == end) {
        end.push('_');
    }
    format!("{command} <<'{end}'\n{}\n{end}", lines.trim_end_matches('\n'))
}

/// Splits a command line into words, without any expansion. Returns `None` for an unterminated quote.
pub fn split(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut rest = line.chars();
    while let Some(c) = rest.next() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, ' ') => words.extend(word.take()),
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(rest.next()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_back_what_was_meant() {
        let hostile = "it's $(date) `x` \\ \"*\"\n!";
        let script = format!("printf %s {}; {}", quote(hostile), here_document("cat", "$HOME\nEND\n'"));
        let said = std::process::Command::new("/bin/sh").args(["-c", &script]).output().unwrap();
        assert_eq!(String::from_utf8(said.stdout).unwrap(), format!("{hostile}$HOME\nEND\n'\n"));
        assert_eq!(quote("ocf:heartbeat:IPaddr2"), "ocf:heartbeat:IPaddr2");
        assert_eq!(quote(""), "''");
    }

    #[test]
    fn lines_are_taken_apart_as_by_a_shell() {
        assert_eq!(split("a  'b c' \"d 'e'\" f'g'h").unwrap(), ["a", "b c", "d 'e'", "fgh"]);
        assert_eq!(split(r"'it'\''s' ''").unwrap(), ["it's", ""]);
        assert_eq!(split("a 'b"), None);
    }
}
