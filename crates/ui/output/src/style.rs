// SPDX-License-Identifier: GPL-2.0-or-later
//! How text for people looks: on a terminal it has colours and fits, elsewhere neither.

use crate::{Output, fold, terminal};

/// The programs that are told of.
pub const EDITING_TOOLS: [&str; 6] =
    ["cibadmin", "crm_attribute", "crm_resource", "crm_standby", "crm_ticket", "crm_failcount"];

/// What a terminal can show.
#[derive(Clone, Copy, Debug, Default)]
pub struct Style {
    /// Whether there is colour.
    pub(crate) colour: bool,
    /// How wide it is.
    pub(crate) columns: Option<usize>,
}

impl Style {
    /// Makes a whole text fit. Commands stay in one piece, for who copies them.
    pub fn fit(self, text: String) -> String {
        let is_command = |line: &str| EDITING_TOOLS.iter().any(|program| line.contains(&format!("{program} ")));
        match self.columns {
            Some(columns) => fold::hanging(&text, columns, is_command),
            None => text,
        }
    }

    fn with(self, code: &str, text: &str) -> String {
        if self.colour { format!("\x1b[{code}m{text}\x1b[0m") } else { text.to_owned() }
    }

    /// What a part is about.
    pub fn heading(self, text: &str) -> String {
        self.with("1", text)
    }

    /// Well.
    pub fn good(self, text: &str) -> String {
        self.with("32", text)
    }

    /// To be looked at.
    pub fn warning(self, text: &str) -> String {
        self.with("33", text)
    }

    /// Bad.
    pub fn bad(self, text: &str) -> String {
        self.with("1;31", text)
    }

    /// Beside the point.
    pub fn faint(self, text: &str) -> String {
        self.with("2", text)
    }
}

/// How what is said of it looks: for people at a terminal in colours, and folded to its width.
pub fn style(out: &Output<'_>, to_file: bool) -> Style {
    if !out.is_text() || to_file {
        return Style::default();
    }
    Style { colour: terminal::has_colours(), columns: terminal::columns_of_terminal() }
}
