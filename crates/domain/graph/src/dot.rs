// SPDX-License-Identifier: GPL-2.0-or-later
//! Graphviz output, as written by `crm_simulate -D`.
//!
//! The caller supplies nodes, edges and styles, because the drawing can include actions that are not in the
//! transition graph.

use std::fmt;

/// A builder for a Graphviz document.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dot {
    lines: Vec<String>,
}

impl Dot {
    pub fn new() -> Dot {
        Dot::default()
    }

    /// Draws an action.
    pub fn node(&mut self, name: &str, style: &str, color: &str, font: &str) {
        self.lines.push(format!("\"{name}\" [ style={style} color=\"{color}\" fontcolor=\"{font}\"]"));
    }

    /// Draws an ordering from `first` to `then`.
    pub fn edge(&mut self, first: &str, then: &str, style: &str) {
        self.lines.push(format!("\"{first}\" -> \"{then}\" [ style = {style}]"));
    }
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, " digraph \"g\" {{")?;
        for line in &self.lines {
            writeln!(f, "{line}")?;
        }
        writeln!(f, "}}")
    }
}
