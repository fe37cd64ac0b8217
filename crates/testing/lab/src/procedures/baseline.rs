// SPDX-License-Identifier: GPL-2.0-or-later
//! The recorded outcomes under Debian's Pacemaker, and their text format.

use super::outcome::Outcome;
use anyhow::{Context, Result, bail, ensure};
use std::collections::BTreeMap;
use std::fmt;

const HEADER: &str = "\
# SPDX-License-Identifier: GPL-2.0-or-later
# Outcomes of the procedures under Debian's Pacemaker, written by `cargo xtask lab procedures --record`.
# docs/internals/lab.md describes the fields. A field that is left out is empty.
";

#[derive(Debug, Default, PartialEq)]
pub struct Baseline {
    /// The packages that produced the outcomes, as `NAME VERSION`.
    packages: Vec<String>,
    cells: BTreeMap<String, Outcome>,
}

impl Baseline {
    pub fn parse(text: &str) -> Result<Baseline> {
        let mut baseline = Baseline::default();
        let mut cell = None;
        for (index, line) in
            text.lines().enumerate().filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
        {
            baseline.parse_line(line, &mut cell).with_context(|| format!("line {}", index + 1))?;
        }
        Ok(baseline)
    }

    fn parse_line<'a>(&mut self, line: &'a str, cell: &mut Option<&'a str>) -> Result<()> {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            ensure!(
                self.cells.insert(name.to_owned(), Outcome::default()).is_none(),
                "[{name}] occurs twice"
            );
            *cell = Some(name);
            return Ok(());
        }
        let (field, value) = line.split_once(": ").context("expected '[CELL]' or 'FIELD: VALUE'")?;
        let words = value.split_whitespace().map(str::to_owned);
        match (field, cell.and_then(|name| self.cells.get_mut(name))) {
            ("package", None) => self.packages.push(value.to_owned()),
            (_, None) => bail!("expected 'package' or '[CELL]', found '{field}'"),
            ("stopped", Some(outcome)) => outcome.stopped.extend(words),
            ("fenced", Some(outcome)) => outcome.fenced.extend(words),
            ("running", Some(outcome)) => outcome.running.extend(words),
            ("twice", Some(outcome)) => outcome.twice.push(value.to_owned()),
            ("incomplete", Some(outcome)) => outcome.incomplete = Some(value.to_owned()),
            (_, Some(_)) => bail!("expected stopped, fenced, running, twice or incomplete, found '{field}'"),
        }
        Ok(())
    }

    pub fn get(&self, cell: &str) -> Option<&Outcome> {
        self.cells.get(cell)
    }

    /// Stores an outcome. Outcomes from other versions of the packages are dropped, so the file never mixes versions.
    pub fn record(&mut self, packages: &[String], cell: &str, outcome: Outcome) {
        if self.packages != packages {
            *self = Baseline { packages: packages.to_vec(), cells: BTreeMap::new() };
        }
        self.cells.insert(cell.to_owned(), outcome);
    }
}

impl fmt::Display for Baseline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(HEADER)?;
        self.packages.iter().try_for_each(|package| writeln!(f, "package: {package}"))?;
        for (name, outcome) in &self.cells {
            writeln!(f, "\n[{name}]")?;
            for (field, list) in
                [("stopped", &outcome.stopped), ("fenced", &outcome.fenced), ("running", &outcome.running)]
            {
                if !list.is_empty() {
                    writeln!(f, "{field}: {}", list.join(" "))?;
                }
            }
            outcome.twice.iter().try_for_each(|report| writeln!(f, "twice: {report}"))?;
            outcome.incomplete.iter().try_for_each(|error| writeln!(f, "incomplete: {error}"))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::catalog::{Cell, cells};
    use super::*;

    const TEXT: &str = "package: pacemaker 2.1.5\n\n[a/b]\nstopped: data@node1 data@node1\nfenced: node1\nrunning: data\n\
                        twice: data is started twice\nincomplete: node1: timed out\n\n[a/c]\n";

    #[test]
    fn the_format_round_trips() {
        let baseline = Baseline::parse(TEXT).unwrap();
        assert_eq!(baseline.get("a/b").unwrap().stopped, ["data@node1", "data@node1"]);
        assert_eq!(baseline.get("a/c"), Some(&Outcome::default()));
        assert_eq!(baseline.to_string(), format!("{HEADER}{TEXT}"));
    }

    #[test]
    fn errors_name_the_line() {
        for (text, expected) in [
            ("stopped: data", "line 1: expected 'package' or '[CELL]', found 'stopped'"),
            ("[a/b]\n\nfenced", "line 3: expected '[CELL]' or 'FIELD: VALUE'"),
            ("[a/b]\n[a/b]", "line 2: [a/b] occurs twice"),
            (
                "[a/b]\nstoped: x",
                "line 2: expected stopped, fenced, running, twice or incomplete, found 'stoped'",
            ),
        ] {
            assert_eq!(format!("{:#}", Baseline::parse(text).unwrap_err()), expected);
        }
    }

    #[test]
    fn recording_with_other_versions_drops_the_old_outcomes() {
        let mut baseline = Baseline::parse(TEXT).unwrap();
        baseline.record(&["pacemaker 2.1.5".to_owned()], "a/d", Outcome::default());
        assert_eq!(baseline.cells.len(), 3);
        baseline.record(&["pacemaker 3.0.0".to_owned()], "a/d", Outcome::default());
        assert_eq!(baseline.cells.len(), 1);
    }

    #[test]
    fn exactly_the_existing_cells_are_recorded() {
        let file = super::super::baseline_file(crate::release::Release::default());
        let text = std::fs::read_to_string(dev_support::root().join(file)).unwrap();
        let mut names: Vec<String> = cells().iter().map(Cell::name).collect();
        names.sort();
        assert_eq!(Baseline::parse(&text).unwrap().cells.into_keys().collect::<Vec<_>>(), names);
    }
}
