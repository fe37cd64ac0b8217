// SPDX-License-Identifier: GPL-2.0-or-later
//! Nested, titled lists in the text layout of Pacemaker's tools.

use crate::printable;
use std::fmt::{Arguments, Display};
use std::io::{self, Write};

/// A list writer. The first write error is deferred until [`Lists::finish`].
pub struct Lists<'w> {
    out: &'w mut dyn Write,
    err: &'w mut dyn Write,
    fancy: bool,
    quiet: bool,
    depth: usize,
    failure: Option<io::Error>,
}

impl<'w> Lists<'w> {
    /// Creates a writer. `fancy` enables titles and indentation; `quiet` suppresses informational lines.
    pub fn new(out: &'w mut dyn Write, err: &'w mut dyn Write, fancy: bool, quiet: bool) -> Lists<'w> {
        Lists { out, err, fancy, quiet, depth: 0, failure: None }
    }

    pub fn is_quiet(&self) -> bool {
        self.quiet
    }

    /// Begins a list.
    pub fn begin(&mut self, title: impl Display) {
        if self.fancy {
            self.line(format_args!("{title}:"));
        }
        self.depth += 1;
    }

    /// Begins a list that has no title.
    pub fn begin_untitled(&mut self) {
        self.depth += 1;
    }

    /// Ends the innermost list.
    pub fn end(&mut self) {
        self.depth = self.depth.saturating_sub(1);
    }

    /// Prints an item of the innermost list.
    pub fn item(&mut self, text: impl Display) {
        self.line(format_args!("{text}"));
    }

    /// Prints an item, with its label in fancy mode.
    pub fn labelled(&mut self, label: &str, text: impl Display) {
        if self.fancy {
            self.line(format_args!("{label}: {text}"));
        } else {
            self.item(text);
        }
    }

    /// Prints a line outside any list, unless quiet. Returns whether it was printed.
    pub fn info(&mut self, text: impl Display) -> bool {
        if !self.quiet {
            self.raw(format_args!("{text}\n"));
        }
        !self.quiet
    }

    /// Prints a line to the error stream.
    pub fn error(&mut self, text: impl Display) {
        let result = writeln!(self.err, "{}", printable(&text.to_string())).and_then(|()| self.err.flush());
        self.remember(result);
    }

    /// A blank line.
    pub fn spacer(&mut self) {
        self.raw(format_args!("\n"));
    }

    /// Prints text without indentation or line end.
    pub fn raw(&mut self, text: Arguments<'_>) {
        let result = self.out.write_all(printable(&text.to_string()).as_bytes());
        self.remember(result);
    }

    /// Flushes, and returns the first write error.
    pub fn finish(self) -> io::Result<()> {
        match self.failure {
            Some(failure) => Err(failure),
            None => self.out.flush().and_then(|()| self.err.flush()),
        }
    }

    fn line(&mut self, text: Arguments<'_>) {
        let bullet = if self.fancy && self.depth > 0 { "* " } else { "" };
        let indent = if self.fancy { self.depth * 2 } else { 0 };
        self.raw(format_args!("{:indent$}{bullet}{text}\n", ""));
    }

    fn remember(&mut self, result: io::Result<()>) {
        if let Err(failure) = result {
            self.failure.get_or_insert(failure);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn print(fancy: bool, quiet: bool, say: impl FnOnce(&mut Lists<'_>)) -> String {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut lists = Lists::new(&mut out, &mut err, fancy, quiet);
        say(&mut lists);
        lists.finish().unwrap();
        String::from_utf8(out).unwrap()
    }

    fn nested(lists: &mut Lists<'_>) {
        lists.info("Hello");
        lists.begin("Outer");
        lists.begin("Inner");
        lists.labelled("Label", "text");
        lists.end();
        lists.spacer();
        lists.item("last");
        lists.end();
    }

    #[test]
    fn lists_are_titled_and_indented() {
        assert_eq!(print(true, false, nested), "Hello\nOuter:\n  * Inner:\n    * Label: text\n\n  * last\n");
    }

    #[test]
    fn plain_lists_are_their_items() {
        assert_eq!(print(false, true, nested), "text\n\nlast\n");
    }
}
