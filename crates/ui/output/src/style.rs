// SPDX-License-Identifier: GPL-2.0-or-later
//! Colour and line wrapping for terminal output.

use crate::printable::{printable, printable_in_colour};
use crate::{Output, fold, terminal};

/// The tools that suggested commands may use. Lines that name one are never wrapped.
pub const EDITING_TOOLS: [&str; 6] =
    ["cibadmin", "crm_attribute", "crm_resource", "crm_standby", "crm_ticket", "crm_failcount"];

/// Terminal capabilities. The default is plain, unwrapped text.
#[derive(Clone, Copy, Debug, Default)]
pub struct Style {
    pub(crate) colour: bool,
    /// Terminal width; `None` disables wrapping.
    pub(crate) columns: Option<usize>,
}

impl Style {
    /// Escapes control characters, and wraps text to the terminal width. Commands stay on one line so that they can be copied.
    pub fn fit(self, text: String) -> String {
        let is_command = |line: &str| {
            line.trim_start().starts_with("systole ")
                || EDITING_TOOLS.iter().any(|program| line.contains(&format!("{program} ")))
        };
        let text = if self.colour { printable_in_colour(&text) } else { printable(&text) };
        match self.columns {
            Some(columns) => fold::hanging(&text, columns, is_command),
            None => text.into_owned(),
        }
    }

    fn with(self, code: &str, text: &str) -> String {
        if self.colour { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// Bold.
    pub fn heading(self, text: &str) -> String {
        self.with("1", text)
    }

    /// Green.
    pub fn good(self, text: &str) -> String {
        self.with("32", text)
    }

    /// Yellow.
    pub fn warning(self, text: &str) -> String {
        self.with("33", text)
    }

    /// Bold red.
    pub fn bad(self, text: &str) -> String {
        self.with("1;31", text)
    }

    /// Dim.
    pub fn faint(self, text: &str) -> String {
        self.with("2", text)
    }
}

/// Selects colour and wrapping for text on a terminal, and the plain style otherwise.
pub fn style(out: &Output<'_>, to_file: bool) -> Style {
    if !out.is_text() || to_file {
        return Style::default();
    }
    Style { colour: terminal::has_colours(), columns: terminal::columns_of_terminal() }
}
