// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates a tool's man page as roff, and renders it for terminals without needing `man`. The option sections come
//! from `clap_mangen`.

use clap::Command;
use clap::builder::Resettable;
use output::fold::wrapped;
use std::io;

/// Maximum line width in columns; longer lines are hard to read.
const WIDTH_MAX: usize = 100;
/// Columns per indentation level.
const INDENT: usize = 7;

/// Returns the man page as roff.
pub fn source(command: Command) -> io::Result<String> {
    let notes = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let mut command = command.after_help(Resettable::Reset);
    let usage = command.render_usage().to_string();
    let mut page = Vec::new();
    clap_mangen::Man::new(command).section("8").manual("Systole").source("Systole").render(&mut page)?;
    Ok(with_synopsis(&String::from_utf8_lossy(&page), &usage) + &notes_to_roff(&notes))
}

/// Replaces the generated synopsis, which lists every option, with the usage line.
fn with_synopsis(page: &str, usage: &str) -> String {
    let usage = usage.trim_start_matches("Usage:").trim();
    let parts = page
        .split_once(".SH SYNOPSIS\n")
        .and_then(|(before, rest)| Some((before, rest.split_once(".SH ")?.1)));
    match parts {
        Some((before, after)) => format!("{before}.SH SYNOPSIS\n{}\n.SH {after}", escaped(usage)),
        None => page.to_owned(),
    }
}

/// Converts the `after_help` text to roff headings, paragraphs and verbatim commands.
fn notes_to_roff(notes: &str) -> String {
    let lines: Vec<&str> = notes.trim_end().lines().collect();
    let mut text = String::new();
    let mut in_commands = false;
    for (place, line) in lines.iter().enumerate() {
        let next = lines.iter().skip(place + 1).find(|line| !line.is_empty());
        let is_heading = line.ends_with(':')
            && line.split(' ').count() < 4
            && (*line == "Examples:" || next.is_some_and(|next| !next.starts_with(['\t', ' '])));
        let is_command = line.starts_with(['\t', ' ']);
        if is_command != in_commands {
            text.push_str(if is_command { ".RS 4\n.nf\n" } else { ".fi\n.RE\n" });
            in_commands = is_command;
        }
        match line.trim_end_matches(':') {
            "" => text.push_str(".PP\n"),
            heading if is_heading => text.push_str(&format!(".SH \"{}\"\n", heading.to_uppercase())),
            _ => {
                let own = line.strip_prefix('\t').or_else(|| line.strip_prefix("  ")).unwrap_or(line);
                text.push_str(&format!("{}\n", escaped(own)));
            }
        }
    }
    text + if in_commands { ".fi\n.RE\n" } else { "" }
}

fn escaped(line: &str) -> String {
    let line = line.replace('\\', "\\(rs").replace('-', "\\-").replace('\'', "\\(aq");
    if line.starts_with('.') { format!("\\&{line}") } else { line }
}

/// Renders roff as terminal text, with ANSI bold and underline if `is_marked`.
pub fn rendered(source: &str, columns: usize, is_marked: bool) -> String {
    let mut page = Page { width: columns.min(WIDTH_MAX), is_marked, indent: INDENT, ..Page::default() };
    for line in source.lines() {
        match line.strip_prefix('.') {
            Some(request) => page.apply_request(request),
            None => page.take(line),
        }
    }
    page.end_line();
    page.text
}

/// The state of the roff renderer.
#[derive(Default)]
struct Page {
    text: String,
    width: usize,
    is_marked: bool,
    /// The current indent; `outer` has those of the enclosing `.RS` blocks.
    indent: usize,
    outer: Vec<usize>,
    /// Text that is not wrapped yet.
    open: String,
    /// Whether the next line is the tag of a `.TP` paragraph.
    names: bool,
    /// Whether the text is the indented body of a `.TP` paragraph.
    in_tagged_body: bool,
    /// Whether wrapping is off (`.nf`).
    no_fill: bool,
}

impl Page {
    fn apply_request(&mut self, request: &str) {
        let words = arguments(request);
        let word = |place: usize| words.get(place).map_or("", String::as_str);
        match word(0) {
            "TH" => {
                let (name, manual) = (format!("{}({})", word(1), word(2)), word(5));
                let gap = self.width.saturating_sub(2 * name.len() + manual.len()) / 2;
                self.text = format!("{name}{:gap$}{manual}{:gap$}{name}\n", "", "");
            }
            "SH" => {
                self.end_paragraph();
                (self.indent, self.outer) = (INDENT, Vec::new());
                let heading = self.marked(word(1), "1");
                self.text.push_str(&format!("{heading}\n"));
            }
            "PP" => self.end_paragraph(),
            "TP" => {
                self.end_paragraph();
                self.names = true;
            }
            "IP" => {
                self.end_line();
                self.open.push_str("* ");
            }
            "RS" => {
                self.end_line();
                self.outer.push(self.indent);
                self.indent += word(1).parse().unwrap_or(INDENT);
                self.in_tagged_body = false;
            }
            "RE" => {
                self.end_line();
                self.indent = self.outer.pop().unwrap_or(INDENT);
            }
            "br" => self.end_line(),
            "nf" | "fi" => {
                self.end_line();
                self.no_fill = word(0) == "nf";
            }
            // Other requests do not affect terminal output.
            _ => {}
        }
    }

    fn take(&mut self, line: &str) {
        let text = self.inline(line);
        if !self.open.is_empty() && !self.open.ends_with(' ') {
            self.open.push(' ');
        }
        self.open.push_str(&text);
        if self.no_fill || self.names {
            self.end_line();
            self.in_tagged_body |= std::mem::take(&mut self.names);
        }
    }

    /// Wraps and emits the pending text.
    fn end_line(&mut self) {
        let indent = self.indent + if self.in_tagged_body { INDENT } else { 0 };
        let open = std::mem::take(&mut self.open);
        let lines = match self.no_fill {
            true => vec![open],
            false => wrapped(open.trim_end(), self.width.saturating_sub(indent)),
        };
        for line in lines.iter().filter(|line| !line.is_empty()) {
            self.text.push_str(&format!("{:indent$}{line}\n", ""));
        }
    }

    fn end_paragraph(&mut self) {
        self.end_line();
        self.in_tagged_body = false;
        if !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
    }

    fn marked(&self, text: &str, code: &str) -> String {
        if self.is_marked { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// Expands roff escapes: fonts such as `\fB`, the minus `\-`, and the quotes `\(aq` and `\*(Aq`.
    fn inline(&self, line: &str) -> String {
        let mut text = String::new();
        let mut rest = line.chars();
        while let Some(c) = rest.next() {
            if c != '\\' {
                text.push(c);
                continue;
            }
            match rest.next() {
                Some('f') => match rest.next() {
                    Some('B') if self.is_marked => text.push_str("\x1b[1m"),
                    Some('I') if self.is_marked => text.push_str("\x1b[4m"),
                    Some('R') if self.is_marked => text.push_str("\x1b[0m"),
                    _ => {}
                },
                Some('*') => {
                    rest.nth(2);
                    text.push('\'');
                }
                Some('(') => text.push(match (rest.next(), rest.next()) {
                    (Some('r'), Some('s')) => '\\',
                    _ => '\'',
                }),
                Some('&') | None => {}
                Some(other) => text.push(other),
            }
        }
        text
    }
}

/// Splits a roff request into words, honouring double quotes.
fn arguments(request: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut is_quoted = false;
    for c in request.chars() {
        match c {
            '"' => is_quoted = !is_quoted,
            ' ' if !is_quoted => words.push(String::new()),
            c => words.last_mut().into_iter().for_each(|word| word.push(c)),
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Arg;

    #[test]
    fn a_page_reads_like_a_page() {
        let option =
            Arg::new("all").short('a').long("all").help("Show what is there, and what is not there any more");
        let command = Command::new("tell").about("tells").arg(option).disable_help_flag(true);
        let command = command.override_usage("tell [OPTION...]");
        let notes = "Notes:\n\nIt's told.\n\nExamples:\n\nAll of it:\n\n\ttell -a 'x\\y'\n\ttell --all";
        let page = source(command.after_help(notes)).unwrap();
        assert_eq!(
            rendered(&page, 40, false),
            "tell(8)         Systole         tell(8)\n\nNAME\n       tell - tells\n\nSYNOPSIS\n       tell [OPTION...]\n\n\
             DESCRIPTION\n       tells\n\nOPTIONS\n\n       -a, --all\n              Show what is there, and\n              \
             what is not there any more\n\nNOTES\n\n       It's told.\n\nEXAMPLES\n\n       All of it:\n\n           tell -a \
             'x\\y'\n           tell --all\n"
        );
    }
}
