// SPDX-License-Identifier: GPL-2.0-or-later
//! The results of a run and of its reruns: their file, their table and the summary.
//!
//! The file has the command line, and then for each cell its name, its number of failures and, if it has passed, its entry.

use anyhow::{Context, Result, ensure};
use std::path::PathBuf;
use std::time::Duration;

pub(super) const FAILED: &str = "FAILED";
/// The exit code if all cells have passed, but some only on a rerun. Clap exits with 2.
const FLAKY_CODE: u8 = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Passed,
    Flaky,
    Failed,
    NotRun,
}

struct Row {
    name: String,
    failures: u32,
    /// `None` until the cell has passed.
    entry: Option<String>,
}

impl Row {
    fn parse(line: &str) -> Option<Row> {
        let mut fields = line.splitn(3, '\t').map(str::to_owned);
        Some(Row { name: fields.next()?, failures: fields.next()?.parse().ok()?, entry: fields.next() })
    }

    fn state(&self) -> State {
        match (&self.entry, self.failures) {
            (Some(_), 0) => State::Passed,
            (Some(_), _) => State::Flaky,
            (None, 0) => State::NotRun,
            (None, _) => State::Failed,
        }
    }

    fn text(&self) -> String {
        let entry = self.entry.as_deref().unwrap_or_default();
        match self.state() {
            State::Passed => entry.to_owned(),
            State::Flaky => format!("FLAKY: {entry}"),
            State::Failed => FAILED.to_owned(),
            State::NotRun => "NOT RUN".to_owned(),
        }
    }
}

/// The default is the result of a command that runs no cells, such as `--list`.
#[derive(Default)]
pub struct Results {
    file: PathBuf,
    command: String,
    rows: Vec<Row>,
    /// The failed verdicts on the run as a whole.
    problems: Vec<String>,
}

impl Results {
    pub(super) fn new<'a>(file: PathBuf, command: &str, names: impl Iterator<Item = &'a str>) -> Results {
        let rows = names.map(|name| Row { name: name.to_owned(), failures: 0, entry: None }).collect();
        Results { file, command: command.to_owned(), rows, problems: Vec::new() }
    }

    /// Continues the last run. It must have had the same cells and options, or its passes would count for another run.
    pub(super) fn resume(&mut self) -> Result<()> {
        let file = self.file.display();
        let text = std::fs::read_to_string(&self.file)
            .with_context(|| format!("no run to repeat: cannot read {file}"))?;
        let (command, lines) = text.split_once('\n').unwrap_or_default();
        ensure!(
            command == self.command,
            "the last run had other arguments; repeat it with: cargo xtask {command} --failed"
        );
        let rows = Vec::from_iter(lines.lines().filter_map(Row::parse));
        let is_same = rows.iter().map(|row| &row.name).eq(self.rows.iter().map(|row| &row.name));
        ensure!(is_same, "{file} has other cells than this suite; run it without --failed");
        self.rows = rows;
        Ok(())
    }

    pub(super) fn has_passed(&self, row: usize) -> bool {
        self.rows[row].entry.is_some()
    }

    /// Returns the cell's earlier failures. It counts as failed until it ends, since the run may be killed because it hangs.
    pub(super) fn begin(&mut self, row: usize) -> Result<u32> {
        self.rows[row].failures += 1;
        self.save().map(|()| self.rows[row].failures - 1)
    }

    pub(super) fn end(&mut self, row: usize, entry: Option<String>) -> Result<()> {
        self.rows[row].failures -= u32::from(entry.is_some());
        self.rows[row].entry = entry;
        self.save()
    }

    /// Removes rows from the table and the summary. The file keeps them, so a rerun goes on with them.
    pub(super) fn leave_out(&mut self, rows: &[usize]) {
        let all = std::mem::take(&mut self.rows).into_iter().enumerate();
        self.rows = all.filter(|(index, _)| !rows.contains(index)).map(|(_, row)| row).collect();
    }

    fn save(&self) -> Result<()> {
        let line = |Row { name, failures, entry }: &Row| match entry {
            Some(entry) => format!("{name}\t{failures}\t{entry}\n"),
            None => format!("{name}\t{failures}\n"),
        };
        let text = format!("{}\n{}", self.command, String::from_iter(self.rows.iter().map(line)));
        let folder = self.file.parent().map_or(Ok(()), std::fs::create_dir_all);
        folder
            .and_then(|()| std::fs::write(&self.file, text))
            .with_context(|| format!("cannot write {}", self.file.display()))
    }

    /// The entries of the cells that have passed.
    pub fn entries(&self) -> impl Iterator<Item = &str> {
        self.rows.iter().filter_map(|row| row.entry.as_deref())
    }

    /// Adds a verdict on the run as a whole.
    pub fn require(&mut self, verdict: Result<()>) {
        self.problems.extend(verdict.err().map(|error| format!("{error:#}")));
    }

    /// Returns the table with the summary, and the exit code.
    pub(super) fn report(&self, suite: &str, took: Duration) -> (String, u8) {
        let problems = String::from_iter(self.problems.iter().map(|problem| format!("{problem}\n")));
        if self.rows.is_empty() {
            return (problems, u8::from(!self.problems.is_empty()));
        }
        let [passed, flaky, failed, not_run] = [State::Passed, State::Flaky, State::Failed, State::NotRun]
            .map(|state| self.rows.iter().filter(|row| row.state() == state).count());
        let (verdict, code) = match (failed + not_run + self.problems.len(), flaky) {
            (0, 0) => ("ok", 0),
            (0, _) => ("FLAKY", FLAKY_CODE),
            _ => (FAILED, 1),
        };
        let (cells, minutes, seconds) = (self.rows.len(), took.as_secs() / 60, took.as_secs() % 60);
        let counts =
            format!("{passed} of {cells} cells passed, {flaky} flaky, {failed} failed, {not_run} not run");
        (
            format!(
                "\n{}\n{problems}{suite}: {verdict}: {counts}, in {minutes} min {seconds} s\n",
                self.table()
            ),
            code,
        )
    }

    /// Has a column for each first part of the names, unless that saves no line.
    fn table(&self) -> String {
        let texts = Vec::from_iter(self.rows.iter().map(Row::text));
        let places: Option<Vec<(&str, &str)>> =
            self.rows.iter().map(|row| row.name.split_once('/')).collect();
        let places = places.unwrap_or_default();
        let columns = crate::table::distinct(places.iter().map(|(column, _)| *column));
        let lines = crate::table::distinct(places.iter().map(|(_, line)| *line));
        if lines.len() == places.len() {
            return crate::table::align(&Vec::from_iter(
                self.rows.iter().zip(&texts).map(|(row, text)| vec![&*row.name, text]),
            ));
        }
        let entry = |place| places.iter().position(|it| *it == place).map_or("-", |row| &texts[row]);
        let line = |name| {
            Vec::from_iter([name].into_iter().chain(columns.iter().map(|column| entry((*column, name)))))
        };
        let head = [&[""], &columns[..]].concat();
        crate::table::align(&Vec::from_iter([head].into_iter().chain(lines.into_iter().map(line))))
    }
}
