// SPDX-License-Identifier: GPL-2.0-or-later
//! Output of the tools: text, XML in Pacemaker's API schema, JSON and HTML.
//!
//! A tool passes each [`Message`] to an [`Output`]. Text is written immediately, with errors on standard error. The
//! other formats collect one report, which [`Output::finish`] writes with the exit status.

pub mod command_line;
pub mod confirm;
pub mod course;
pub mod date;
mod entry;
pub mod fold;
mod html;
mod json;
mod lists;
pub mod outline;
mod printable;
mod record;
mod release;
pub mod request;
mod style;
pub mod terminal;
mod xml_form;

pub use entry::Entry;
pub use html::{Block, Page};
pub use json::value;
pub use lists::Lists;
pub use outline::Outline;
pub use printable::{CLEAR_SCREEN, printable};
pub use release::{Release, release};
pub use style::{EDITING_TOOLS, Style, style};

use crate::terminal::exit_code_after_write;
use diagnostics::Failure;
use model::ExitCode;
use std::fmt::Display;
use std::io::Write;

/// The version of the API schema that reports follow.
pub const API_VERSION: &str = "2.42";

/// The value of `--output-as`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    #[default]
    Text,
    /// Pacemaker's API schema.
    Xml,
    /// The XML report, converted to JSON.
    Json,
    /// Supported by some tools only.
    Html,
    None,
}

/// A unit of output that can be rendered in each format.
pub trait Message {
    /// Returns complete lines of text; only the essentials if `quiet`.
    fn text(&self, quiet: bool) -> String;

    /// Returns the report element, if it occurs at most once.
    fn entry(&self) -> Option<Entry> {
        None
    }

    /// Returns the HTML content.
    fn page(&self) -> Vec<Block> {
        self.text(false).lines().map(|line| Block::Line(line.to_owned())).collect()
    }

    /// Returns the repeatable report elements.
    fn entries(&self) -> Vec<Entry> {
        Vec::new()
    }
}

/// The destination of a tool's messages.
pub struct Output<'a> {
    program: String,
    format: Format,
    quiet: bool,
    out: &'a mut dyn Write,
    err: &'a mut dyn Write,
    report: Entry,
    page: Page,
    /// The report ends with a `status` element.
    has_status: bool,
    errors: Vec<String>,
}

impl<'a> Output<'a> {
    /// `request` is the command line, as reports repeat it.
    pub fn new(
        program: &str,
        request: &str,
        format: Format,
        quiet: bool,
        out: &'a mut dyn Write,
        err: &'a mut dyn Write,
    ) -> Output<'a> {
        let report = Entry::new("pacemaker-result")
            .attr("api-version", release().api_version())
            .attr("request", request);
        Output {
            program: program.to_owned(),
            format,
            quiet,
            out,
            err,
            report,
            page: Page { title: request.to_owned(), ..Page::default() },
            has_status: true,
            errors: Vec::new(),
        }
    }

    /// Selects the legacy XML format: a different root and no `status` element.
    pub fn with_old_root(mut self, root: Entry) -> Output<'a> {
        self.report = root;
        self.has_status = false;
        self
    }

    /// Returns the page under construction, if the format is HTML.
    pub fn page_mut(&mut self) -> Option<&mut Page> {
        (self.format == Format::Html).then_some(&mut self.page)
    }

    pub fn is_text(&self) -> bool {
        self.format == Format::Text
    }

    pub const fn is_quiet(&self) -> bool {
        self.quiet
    }

    /// Switches to quiet mode.
    pub const fn set_quiet(&mut self) {
        self.quiet = true;
    }

    /// Prints a message or adds it to the report. Fails on a write error.
    pub fn emit(&mut self, message: &dyn Message) -> Result<(), Failure> {
        if self.is_text() {
            let text = message.text(self.quiet);
            return self.print(&text);
        }
        if self.format == Format::Html {
            self.page.blocks.extend(message.page());
            return Ok(());
        }
        if let Some(entry) = message.entry() {
            self.add_once(entry);
        }
        self.add(message.entries());
        Ok(())
    }

    /// Adds repeatable elements to the report; no effect on text output.
    pub fn add(&mut self, entries: impl IntoIterator<Item = Entry>) {
        let report = std::mem::replace(&mut self.report, Entry::new(""));
        self.report = report.items(entries);
    }

    /// Adds a unique element to the report; no effect on text output.
    pub fn add_once(&mut self, entry: Entry) {
        let report = std::mem::replace(&mut self.report, Entry::new(""));
        self.report = report.child(entry);
    }

    /// Adds an element to JSON only, because Pacemaker's XML schema does not allow it.
    pub fn add_json_only(&mut self, entry: Entry) {
        if self.is_json() {
            self.add_once(entry);
        }
    }

    /// Returns whether the format is JSON, which may contain more than Pacemaker's output.
    pub fn is_json(&self) -> bool {
        self.format == Format::Json
    }

    /// Prints a line in text mode, unless quiet.
    pub fn info(&mut self, line: impl Display) -> Result<(), Failure> {
        if self.is_text() && !self.quiet { self.print(&format!("{line}\n")) } else { Ok(()) }
    }

    /// Outputs XML verbatim; in a report, inside an element called `name`.
    pub fn xml(&mut self, name: &str, text: &str) -> Result<(), Failure> {
        if self.is_text() {
            return self.print(text);
        }
        if self.format == Format::Html {
            self.page.blocks.push(Block::Xml(text.to_owned()));
            return Ok(());
        }
        self.add_once(Entry::raw(name, text));
        Ok(())
    }

    /// Prints an error to standard error, or adds it to the report's errors.
    pub fn error(&mut self, line: impl Display) {
        if self.is_text() {
            // Flush to keep the order. If writing fails, the exit code still reports the error.
            let _ = self.out.flush();
            let _ = writeln!(self.err, "{}", printable(&line.to_string()));
        } else {
            self.errors.push(line.to_string());
        }
    }

    /// Prints a line to standard error in every format, for problems with the invocation itself.
    pub fn warn(&mut self, line: impl Display) {
        let _ = self.out.flush();
        let _ = writeln!(self.err, "{}", printable(&line.to_string()));
    }

    /// Writes log lines to standard error, in every output format.
    pub fn log(&mut self, lines: impl IntoIterator<Item = String>) {
        lines.into_iter().for_each(|line| self.warn(line));
    }

    /// Returns a list writer on the two streams, bypassing the report. `fancy` enables titles and indentation.
    pub fn lists(&mut self, fancy: bool) -> Lists<'_> {
        Lists::new(self.out, self.err, fancy, self.quiet)
    }

    /// Prints text verbatim, bypassing the report.
    pub fn print(&mut self, text: &str) -> Result<(), Failure> {
        self.out.write_all(text.as_bytes()).map_err(Failure::unwritable)
    }

    /// Flushes the output. Call it before blocking or running another program.
    pub fn flush(&mut self) -> Result<(), Failure> {
        self.out.flush().map_err(Failure::unwritable)
    }

    /// Reports any failure, writes the report with its status, and returns the exit code.
    pub fn finish(mut self, ended: Result<ExitCode, Failure>) -> ExitCode {
        // Commands that judge a cluster use these codes for their verdicts. Pacemaker's XML names them as errors all the same.
        let is_verdict = self.is_json()
            && self.errors.is_empty()
            && ended.as_ref().is_ok_and(|code| (1..=3).contains(&code.value()));
        let code = match ended {
            Ok(code) => code,
            Err(failure) => {
                failure.details.iter().for_each(|detail| self.error(detail));
                self.error(failure.error_line(&self.program));
                failure.code
            }
        };
        let mut report = std::mem::replace(&mut self.report, Entry::new(""));
        if self.has_status {
            let message = if is_verdict { "Completed with findings".to_owned() } else { code.to_string() };
            report = report.child(status(code, message, &self.errors));
        }
        let text = match self.format {
            Format::Text | Format::None => String::new(),
            Format::Html => {
                self.page.errors = std::mem::take(&mut self.errors);
                self.page.with(&Outline::default())
            }
            Format::Xml => xml_form::write(&report),
            Format::Json => json::write(&report),
        };
        let written = self.out.write_all(text.as_bytes()).and_then(|()| self.out.flush());
        exit_code_after_write(written, code, &self.program, self.err)
    }
}

/// Builds the final `status` element.
fn status(code: ExitCode, message: String, errors: &[String]) -> Entry {
    let status = Entry::new("status").attr("code", code.value()).attr("message", message);
    if errors.is_empty() {
        return status;
    }
    let errors = errors.iter().map(|error| Entry::new("error").text(error));
    status.child(Entry::new("errors").items(errors))
}
