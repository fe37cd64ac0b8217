// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps control characters in users' and agents' text from acting on a terminal.
//!
//! Text for people is always escaped, since it also reaches terminals through pipes and ssh. Values that scripts read,
//! such as an attribute or a CIB, are escaped only if standard output is a terminal.

use model::printable::escaped;
pub use model::printable::printable;
use std::borrow::Cow;
use std::io::{self, Write};

/// The sequence that clears the screen.
pub const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";
/// The parameters of the SGR sequences that our tools write. None can hide text or move the cursor.
const COLOURS: [&str; 9] = ["0", "1", "2", "4", "31", "32", "33", "34", "1;31"];

/// Like [`printable`], but keeps our colours.
pub(crate) fn printable_in_colour(text: &str) -> Cow<'_, str> {
    escaped(text, &COLOURS)
}

/// A writer that escapes what goes to a terminal. Each write must hold whole characters and sequences.
pub(crate) struct TerminalWriter<'a> {
    pub out: &'a mut dyn Write,
    /// A write may begin with [`CLEAR_SCREEN`].
    pub may_clear: bool,
}

impl Write for TerminalWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(bytes);
        let (clear, rest) = match text.strip_prefix(CLEAR_SCREEN) {
            Some(rest) if self.may_clear => (CLEAR_SCREEN, rest),
            _ => ("", &*text),
        };
        write!(self.out, "{clear}{}", printable_in_colour(rest))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_become_text() {
        assert_eq!(printable("a\rb\u{9b}2J\x1b[31m\x7f\tü\r\n"), "a\\rb\\u009b2J\\u001b[31m\\u007f\tü\n");
    }

    #[test]
    fn only_our_own_sequences_reach_a_terminal() {
        let shown = |may_clear, text: &str| {
            let mut out = Vec::new();
            TerminalWriter { out: &mut out, may_clear }.write_all(text.as_bytes()).unwrap();
            String::from_utf8(out).unwrap()
        };
        assert_eq!(
            shown(false, "\x1b[1;31mbad\x1b[0m\x1b[8m\x1b]0;x\x07"),
            "\x1b[1;31mbad\x1b[0m\\u001b[8m\\u001b]0;x\\u0007"
        );
        assert_eq!(shown(false, CLEAR_SCREEN), "\\u001b[H\\u001b[2J");
        assert_eq!(shown(true, "\x1b[H\x1b[2Ja\x1b[2J"), "\x1b[H\x1b[2Ja\\u001b[2J");
    }
}
