// SPDX-License-Identifier: GPL-2.0-or-later
//! How text for people looks: on a terminal it has colours and fits, elsewhere neither.

use super::rehearsal::PROGRAMS;
use crate::fold;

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
        let is_command = |line: &str| PROGRAMS.iter().any(|program| line.contains(&format!("{program} ")));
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
