// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the cells of a suite or of a live benchmark. A suite only lists its cells, each with its set-up, steps and verdict.
//!
//! `selection` chooses the cells, and `queue` deals them out to the labs. A `slot` holds one lab's cluster and keeps its
//! evidence. `results` has the record for a rerun, the table and the summary.

mod queue;
mod results;
mod selection;
mod slot;
#[cfg(test)]
mod tests;

use crate::paths::LabPaths;
use crate::root;
use crate::stack::Stack;
use anyhow::{Context, Result, anyhow, ensure};
use queue::Queue;
pub use results::Results;
pub use selection::Arguments;
pub use slot::Slot;
use std::fs::File;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

type Steps<'a> = Box<dyn Fn(&mut Slot) -> Result<String> + Sync + 'a>;

pub struct Cell<'a> {
    /// Parts with `/` between them. The first is the column of the table.
    pub name: String,
    about: String,
    /// Cells with the same value can use one cluster; `None` if the cell needs its own.
    cluster: Option<String>,
    steps: Steps<'a>,
}

impl<'a> Cell<'a> {
    /// `steps` fails, or returns the cell's entry in the table, `ok` if it is empty. Further lines of that text are only printed.
    pub fn new(name: impl ToString, steps: impl Fn(&mut Slot) -> Result<String> + Sync + 'a) -> Cell<'a> {
        Cell { name: name.to_string(), about: String::new(), cluster: None, steps: Box::new(steps) }
    }

    /// Adds a description for `--list`.
    pub fn about(self, about: impl ToString) -> Cell<'a> {
        Cell { about: about.to_string(), ..self }
    }

    /// Lets the cell inherit the cluster of one that has passed, and that names the same kind of cluster.
    pub fn sharing(self, cluster: impl ToString) -> Cell<'a> {
        Cell { cluster: Some(cluster.to_string()), ..self }
    }
}

/// Returns the entry of a cell, or fails with all of its problems.
pub fn verdict(entry: String, problems: impl IntoIterator<Item = String>) -> Result<String> {
    let problems = Vec::from_iter(problems);
    ensure!(problems.is_empty(), "{}", format!("{entry}\n{}", problems.join("\n")).trim_start());
    Ok(entry)
}

/// Locks a mutex. A cell that has panicked must not keep the others from running.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Clone)]
pub struct Runner {
    suite: &'static str,
    pub arguments: Arguments,
    pub stack: Stack,
    /// The command line, without the arguments that a rerun may change.
    command: String,
}

impl Runner {
    pub fn new(suite: &'static str, arguments: Arguments, stack: Stack) -> Runner {
        Runner { suite, arguments, stack, command: selection::essence(std::env::args().skip(1)) }
    }

    pub fn paths(&self) -> &LabPaths {
        self.stack.paths()
    }

    /// Runs or lists the selected cells. A failed cell is a result, and no error.
    pub fn run<'a>(&self, cells: impl IntoIterator<Item = Cell<'a>>) -> Result<Results> {
        self.run_for(Duration::MAX, cells)
    }

    /// Like [`Runner::run`], but leaves out the remaining cells of a kind of cluster once its cells have taken `budget`.
    pub fn run_for<'a>(
        &self,
        budget: Duration,
        cells: impl IntoIterator<Item = Cell<'a>>,
    ) -> Result<Results> {
        let cells = self.arguments.select(Vec::from_iter(cells), |cell| cell.name.clone())?;
        if self.arguments.list {
            let rows = Vec::from_iter(cells.iter().map(|cell| vec![&*cell.name, &cell.about]));
            print!("{}", crate::table::align(&rows));
            return Ok(Results::default());
        }
        // Without a package, every cell would fail and replace the last run's evidence.
        self.stack.package()?;
        let claim = self.claim()?;
        let file = self.paths().evidence(self.suite).join("results");
        let mut results = Results::new(file, &self.command, cells.iter().map(|cell| &*cell.name));
        if self.arguments.failed {
            results.resume()?;
        }
        let queue = Queue::new(cells.iter().enumerate().filter(|(row, _)| !results.has_passed(*row)), budget);
        let (queue, results) = (Mutex::new(queue), Mutex::new(results));
        let width = cells.iter().map(|cell| cell.name.len()).max().unwrap_or_default();
        std::thread::scope(|scope| {
            for lab in 1..=self.arguments.jobs {
                let (queue, results) = (&queue, &results);
                scope.spawn(move || {
                    let ended = self.work(lab, queue, results, width);
                    lock(results).require(ended);
                });
            }
        });
        claim.unlock()?;
        let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
        results.leave_out(lock(&queue).beyond_budget());
        Ok(results)
    }

    /// Locks the lab's name. A second run would find its labs taken, and replace this one's results with failures.
    fn claim(&self) -> Result<File> {
        let folder = self.paths().evidence("");
        let opened = std::fs::create_dir_all(&folder).and_then(|()| File::open(&folder));
        let claim = opened.with_context(|| format!("cannot open {}", folder.display()))?;
        let name = self.paths().name();
        claim.try_lock().with_context(|| format!("a suite is running as '{name}'; choose another --name"))?;
        Ok(claim)
    }

    /// Runs cells in one lab until none is left.
    fn work(&self, lab: u8, queue: &Mutex<Queue<'_>>, results: &Mutex<Results>, width: usize) -> Result<()> {
        let (mut slot, mut kind) = (Slot::new(self.paths().sibling(lab.into())?), &None);
        for (row, cell) in std::iter::from_fn(|| lock(queue).next(lab)) {
            if cell.cluster.is_none() || cell.cluster != *kind {
                slot.discard();
            }
            kind = &cell.cluster;
            let (failures, began) = (lock(results).begin(row)?, Instant::now());
            let entry = self.run_cell(cell, failures, &mut slot, width);
            lock(results).end(row, entry)?;
            if slot.has_failed_set_up() {
                lock(queue).note_failed_set_up(cell);
            }
            lock(queue).note_time(cell, began.elapsed());
        }
        Ok(())
    }

    /// Runs a cell that has failed so many times before, and prints its line. Returns its entry if it has passed.
    fn run_cell(&self, cell: &Cell<'_>, failures: u32, slot: &mut Slot, width: usize) -> Option<String> {
        let (began, mut folder) = (Instant::now(), self.paths().evidence(self.suite).join(&cell.name));
        folder.extend((failures > 0).then(|| format!("rerun-{failures}")));
        slot.begin(folder.clone());
        let result = root::remove(&folder).and_then(|()| {
            catch_unwind(AssertUnwindSafe(|| (cell.steps)(slot)))
                .unwrap_or_else(|_| Err(anyhow!("the cell panicked")))
        });
        let result = result.map(|text| if text.is_empty() { "ok".to_owned() } else { text });
        let text =
            result.as_ref().map_or_else(|error| format!("{}\n{error:#}", results::FAILED), String::clone);
        if result.is_err() || self.arguments.keep {
            slot.keep_evidence();
        }
        if result.is_err() {
            slot.discard_unless_sound();
        }
        let details = Vec::from_iter(text.lines().map(str::to_owned).chain(slot.end(&text))).join("\n    ");
        println!("{:<width$} {:>4} s  {details}", cell.name, began.elapsed().as_secs());
        result.ok().map(|text| text.lines().next().unwrap_or_default().to_owned())
    }

    /// Runs a suite. Prints its table, and as the last line its summary.
    pub fn conclude(&self, suite: impl FnOnce(&Runner) -> Result<Results>) -> ExitCode {
        let began = Instant::now();
        let (text, code) = match suite(self) {
            Ok(results) => results.report(self.suite, began.elapsed()),
            Err(error) => (format!("{}: {}: {error:#}\n", self.suite, results::FAILED), 1),
        };
        print!("{text}");
        ExitCode::from(code)
    }
}
