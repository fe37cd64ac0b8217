// SPDX-License-Identifier: GPL-2.0-or-later
//! Text that a POSIX shell reads back as it is, whatever stands in it.

/// One word of a command line.
pub(crate) fn word(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+:=,@%".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A command that reads lines from its standard input, with these lines.
pub(crate) fn with_input(command: &str, lines: &str) -> String {
    let mut end = "END".to_owned();
    while lines.lines().any(|line| line == end) {
        end.push('_');
    }
    format!("{command} <<'{end}'\n{}\n{end}", lines.trim_end_matches('\n'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_back_what_was_meant() {
        let hostile = "it's $(date) `x` \\ \"*\"\n!";
        let script = format!("printf %s {}; {}", word(hostile), with_input("cat", "$HOME\nEND\n'"));
        let said = std::process::Command::new("/bin/sh").args(["-c", &script]).output().unwrap();
        assert_eq!(String::from_utf8(said.stdout).unwrap(), format!("{hostile}$HOME\nEND\n'\n"));
        assert_eq!(word("ocf:heartbeat:IPaddr2"), "ocf:heartbeat:IPaddr2");
        assert_eq!(word(""), "''");
    }
}
