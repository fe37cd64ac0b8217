// SPDX-License-Identifier: GPL-2.0-or-later
//! The arguments that all suites have, and the cells that they select.

use anyhow::{Result, ensure};
use std::collections::BTreeSet;

#[derive(clap::Args, Clone)]
pub struct Arguments {
    /// Run only these cells. Parts of a name may be left out or cut short, as in `remote/cut`
    #[arg(value_name = "CELLS")]
    pub patterns: Vec<String>,
    /// The same as CELLS; may be repeated
    #[arg(long, value_name = "CELLS")]
    only: Vec<String>,
    /// List the cells, and run nothing
    #[arg(long)]
    pub list: bool,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    pub jobs: u8,
    /// Added to the last command line: run only the cells that failed or did not run. They count as flaky if they pass now
    #[arg(long, conflicts_with = "list")]
    pub failed: bool,
    /// Keep the evidence of the cells that pass, too
    #[arg(long)]
    pub(super) keep: bool,
}

impl Arguments {
    pub fn has_patterns(&self) -> bool {
        !self.patterns.is_empty() || !self.only.is_empty()
    }

    /// Returns the cells that any pattern selects; all if there is no pattern.
    pub fn select<T>(&self, mut cells: Vec<T>, name: impl Fn(&T) -> String) -> Result<Vec<T>> {
        let names = BTreeSet::from_iter(cells.iter().map(&name));
        ensure!(!names.is_empty(), "these options leave no cell");
        ensure!(names.len() == cells.len(), "two cells have the same name");
        for pattern in self.patterns.iter().chain(&self.only) {
            ensure!(
                names.iter().any(|name| matches(name, pattern, &names)),
                "'{pattern}' selects no cell; --list shows them"
            );
        }
        cells.retain(|cell| self.selects(&name(cell), &names));
        Ok(cells)
    }

    /// Whether a cell is selected among those with these names.
    pub fn selects(&self, name: &str, names: &BTreeSet<String>) -> bool {
        !self.has_patterns()
            || self.patterns.iter().chain(&self.only).any(|pattern| matches(name, pattern, names))
    }
}

fn matches(name: &str, pattern: &str, names: &BTreeSet<String>) -> bool {
    // A complete part selects only itself, even if it is the beginning of another.
    let is_complete = |part| names.iter().flat_map(|name| name.split('/')).any(|own| own == part);
    let has = |part| name.split('/').any(|own| own == part || own.starts_with(part) && !is_complete(part));
    !pattern.is_empty() && pattern.split_terminator('/').all(has)
}

/// Returns a command line without the arguments that change neither the cells nor their steps.
pub(super) fn essence(mut words: impl Iterator<Item = String>) -> String {
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--jobs" => drop(words.next()),
            "--failed" | "--keep" => {}
            _ if word.starts_with("--jobs=") => {}
            _ => kept.push(word),
        }
    }
    kept.join(" ")
}
