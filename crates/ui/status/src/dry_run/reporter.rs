// SPDX-License-Identifier: GPL-2.0-or-later
//! Output of a simulation: lists printed as it runs, or one structured report at the end.

use crate::{Sections, Show, View};
use diagnostics::Failure;
use output::Lists;
use output::{Entry, Output};
use scheduler::Cluster;
use std::fmt::Display;

/// The destination of a simulation's output.
pub enum Reporter<'o, 'w> {
    /// Text: titled lists separated by blank lines.
    Text(Lists<'o>),
    /// XML or JSON: nested elements, never quiet, without informational lines.
    Structured {
        output: &'o mut Output<'w>,
        /// The open lists, innermost last.
        open: Vec<Entry>,
    },
}

impl<'o, 'w> Reporter<'o, 'w> {
    /// Follows the format of `output`. `fancy` enables list titles and indentation.
    pub fn new(output: &'o mut Output<'w>, fancy: bool) -> Reporter<'o, 'w> {
        match output.is_text() {
            true => Reporter::Text(output.lists(fancy)),
            false => Reporter::Structured { output, open: Vec::new() },
        }
    }

    pub fn is_quiet(&self) -> bool {
        match self {
            Reporter::Text(lists) => lists.is_quiet(),
            Reporter::Structured { .. } => false,
        }
    }

    /// Begins a list, with a title for text and an element for structured output.
    pub fn begin(&mut self, title: impl Display, entry: Entry) {
        match self {
            Reporter::Text(lists) => lists.begin(title),
            Reporter::Structured { open, .. } => open.push(entry),
        }
    }

    /// Ends the innermost list.
    pub fn end(&mut self) {
        match self {
            Reporter::Text(lists) => lists.end(),
            Reporter::Structured { output, open } => {
                let Some(entry) = open.pop() else { return };
                match open.last_mut() {
                    Some(outer) => *outer = std::mem::replace(outer, Entry::new("")).child(entry),
                    None => output.add_once(entry),
                }
            }
        }
    }

    /// Adds an item to the innermost list.
    pub fn item(&mut self, text: impl Display, entry: impl FnOnce() -> Entry) {
        match self {
            Reporter::Text(lists) => lists.item(text),
            Reporter::Structured { open, .. } => add(open, entry()),
        }
    }

    /// Adds an item, unless quiet.
    pub fn detail(&mut self, text: impl Display, entry: impl FnOnce() -> Entry) {
        if !self.is_quiet() {
            self.item(text, entry);
        }
    }

    /// Adds an item to text output only, unless quiet.
    pub fn text_item(&mut self, text: impl Display) {
        match self {
            Reporter::Text(lists) if !lists.is_quiet() => lists.item(text),
            Reporter::Text(_) | Reporter::Structured { .. } => {}
        }
    }

    /// Prints a line between lists. Returns whether it was printed.
    pub fn info(&mut self, text: impl Display) -> bool {
        match self {
            Reporter::Text(lists) => lists.info(text),
            Reporter::Structured { .. } => false,
        }
    }

    /// Reports an error.
    pub fn error(&mut self, text: impl Display) {
        match self {
            Reporter::Text(lists) => lists.error(text),
            Reporter::Structured { output, .. } => output.error(text),
        }
    }

    /// Writes a log line to standard error, in every format.
    pub fn log(&mut self, line: impl Display) {
        match self {
            Reporter::Text(lists) => lists.error(line),
            Reporter::Structured { output, .. } => output.warn(line),
        }
    }

    /// Prints a blank line if `printed` is true.
    pub fn spacer_if(&mut self, printed: bool) {
        if let (Reporter::Text(lists), true) = (self, printed) {
            lists.spacer();
        }
    }

    /// Prints the maintenance mode notice if it applies. Returns whether it was printed.
    pub fn maintenance(&mut self, cluster: &Cluster) -> bool {
        match self {
            Reporter::Text(lists) => {
                cluster.options.maintenance_mode && crate::maintenance_notice(lists, cluster)
            }
            Reporter::Structured { .. } => false,
        }
    }

    /// Adds the cluster status to the innermost list.
    pub fn status(&mut self, cluster: &Cluster, sections: Sections, show: Show) {
        match self {
            Reporter::Text(lists) => drop(crate::print_status(lists, cluster, sections, show)),
            Reporter::Structured { open, .. } => {
                let Some(list) = open.last_mut() else { return };
                for section in View::new(cluster, sections, show).entries() {
                    *list = std::mem::replace(list, Entry::new("")).child(section);
                }
            }
        }
    }

    /// Flushes, and returns any write error.
    pub fn finish(self) -> Result<(), Failure> {
        match self {
            Reporter::Text(lists) => lists.finish().map_err(Failure::unwritable),
            Reporter::Structured { .. } => Ok(()),
        }
    }
}

fn add(open: &mut [Entry], entry: Entry) {
    if let Some(list) = open.last_mut() {
        *list = std::mem::replace(list, Entry::new("")).item(entry);
    }
}
