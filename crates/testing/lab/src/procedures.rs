// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab procedures`: administrative procedures in every topology, compared with their effects under
//! Pacemaker.
//!
//! This file has the command line, the image and the report. A cell (`catalog`) is a procedure (`admin`, `nodes`, `neighbours`) in a
//! topology. Its `outcome` under Systole is compared with the `baseline` by the rule in `comparison`.

mod admin;
mod baseline;
mod catalog;
mod cluster;
mod comparison;
pub mod configuration;
mod neighbours;
mod nodes;
mod outcome;
mod runner;
mod table;
mod topology;
mod waiting;

use super::paths::LabPaths;
use super::release::Release;
use super::{image, root, tour};
use anyhow::{Context, Result, anyhow, ensure};
use baseline::Baseline;
use catalog::Cell;
use comparison::{DIFFERENCES, Verdict};
use outcome::Outcome;
use runner::Runner;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// The page that lists the intended differences, relative to the workspace.
const MANUAL: &str = "docs/pacemaker.md";
const FAILED: &str = "FAILED";

#[derive(clap::Args)]
pub struct Options {
    /// Run only these cells: TOPOLOGY, PROCEDURE or TOPOLOGY/PROCEDURE, each a name or a prefix
    #[arg(value_name = "CELLS")]
    patterns: Vec<String>,
    /// The package to test, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb", conflicts_with = "record")]
    stack: Option<PathBuf>,
    /// Run the cells on Debian's Pacemaker, and store the outcomes in crates/testing/lab/procedures.baseline
    #[arg(long)]
    record: bool,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    jobs: u8,
    /// List the cells, and run nothing
    #[arg(long)]
    list: bool,
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let cells = catalog::select(&options.patterns)?;
    if options.list {
        cells.iter().for_each(|cell| println!("{:<38} {}", cell.name(), cell.procedure.about));
        return Ok(());
    }
    let read = |path: &str| {
        std::fs::read_to_string(dev_support::root().join(path)).with_context(|| format!("cannot read {path}"))
    };
    // A release without recorded outcomes is compared with the default release.
    let own = baseline_file(paths.release());
    let file = if dev_support::root().join(&own).exists() { own } else { baseline_file(Release::default()) };
    let baseline = Baseline::parse(&read(&file)?).context(file.clone())?;
    for name in cells.iter().map(Cell::name) {
        ensure!(
            options.record || baseline.get(&name).is_some(),
            "{file} has no outcome for {name}: cargo xtask lab --release {} procedures --record {name}",
            paths.release().name()
        );
    }
    let run = Run {
        paths,
        image: make_image(paths, options)?,
        is_recording: options.record,
        manual: read(MANUAL)?,
        baseline: Mutex::new(baseline),
        batches: Mutex::new(runner::batches(&cells).into_iter()),
    };
    let begin = Instant::now();
    let results = std::thread::scope(|scope| -> Result<Vec<_>> {
        let run = &run;
        let labs: Vec<_> = (1..=options.jobs).map(|lab| scope.spawn(move || run.work(lab.into()))).collect();
        let results = labs.into_iter().map(|lab| lab.join().map_err(|_| anyhow!("a thread panicked"))?);
        Ok(results.collect::<Result<Vec<_>>>()?.concat())
    })?;
    println!("\n{}", table::format(&results));
    let failed: Vec<String> =
        results.iter().filter(|(_, text)| *text == FAILED).map(|(cell, _)| cell.name()).collect();
    ensure!(failed.is_empty(), "{} of {} cells failed: {}", failed.len(), cells.len(), failed.join(" "));
    let took = begin.elapsed().as_secs();
    let verb = if options.record { "recorded" } else { "passed" };
    println!("{} cells {verb} in {} min {} s", cells.len(), took / 60, took % 60);
    Ok(())
}

/// Returns the file with the outcomes under a release's Pacemaker, relative to the workspace.
fn baseline_file(release: Release) -> String {
    format!("crates/testing/lab/procedures{}.baseline", release.suffix())
}

/// Makes the image unless it is up to date, and returns its name.
fn make_image(paths: &LabPaths, options: &Options) -> Result<String> {
    let mut items =
        ["corosync-qdevice", "corosync-qnetd", "fence-agents", "podman"].map(str::to_owned).to_vec();
    let mut script = [include_str!("tour/agents.sh"), include_str!("procedures/image.sh")].concat();
    let name = if options.record {
        items.extend(["pacemaker", "pacemaker-cli-utils", "sbd"].map(str::to_owned));
        script += include_str!("tour/scenes/debian.sh");
        "procedures-debian".to_owned()
    } else {
        let package = options.stack.clone().map_or_else(tour::newest_package, Ok)?.display().to_string();
        ensure!(package.ends_with(".deb"), "'{package}' is not a package: expected FILE.deb");
        items.extend([format!("{package}:/srv/packages/systole.deb"), package]);
        format!("procedures-of-{}", paths.name())
    };
    let items: Vec<&str> = items.iter().map(String::as_str).collect();
    image::ensure_made(paths, &image::Options::new(&name, &items, &script))?;
    Ok(name)
}

/// The state that the labs of one invocation share.
struct Run<'a> {
    paths: &'a LabPaths,
    image: String,
    is_recording: bool,
    manual: String,
    baseline: Mutex<Baseline>,
    /// The batches that no lab has taken yet.
    batches: Mutex<std::vec::IntoIter<Vec<Cell>>>,
}

/// The result of a cell.
struct Report {
    /// The entry in the table.
    entry: &'static str,
    /// The numbers of stopped instances and fenced machines.
    counts: String,
    details: Vec<String>,
    keeps_evidence: bool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Run<'_> {
    /// Runs batches in one lab until none is left, and returns the entries for the table.
    fn work(&self, lab: usize) -> Result<Vec<(Cell, &'static str)>> {
        let mut runner = Runner::new(self.paths.sibling(lab)?, &self.image);
        let mut results = Vec::new();
        for cell in std::iter::from_fn(|| lock(&self.batches).next()).flatten() {
            results.push((cell, self.run_cell(&mut runner, &cell)?));
        }
        Ok(results)
    }

    fn run_cell(&self, runner: &mut Runner<'_>, cell: &Cell) -> Result<&'static str> {
        let (name, begin) = (cell.name(), Instant::now());
        let outcome = runner.run(cell);
        let is_fenced = outcome.as_ref().is_ok_and(|outcome| !outcome.fenced.is_empty());
        let report = outcome.and_then(|outcome| match self.is_recording {
            true => self.record(&runner.packages()?, &name, outcome),
            false => self.compare(cell, &outcome),
        });
        let Report { entry, counts, mut details, keeps_evidence } = report.unwrap_or_else(|error| Report {
            entry: FAILED,
            counts: String::new(),
            details: vec![format!("{error:#}")],
            keeps_evidence: true,
        });
        let folder = self.paths.evidence(&name);
        root::remove(&folder)?;
        if keeps_evidence {
            details.extend(runner.cite_evidence(&folder));
        }
        if keeps_evidence || is_fenced {
            runner.discard();
        }
        let mut text = format!("{name:<38} {:>4} s  {entry:<10}  {counts}", begin.elapsed().as_secs());
        for detail in details {
            let _ = write!(text, "\n    {detail}");
        }
        println!("{text}");
        Ok(entry)
    }

    /// Stores an outcome under Pacemaker. The file is written after each cell, so an interrupted run keeps its results.
    fn record(&self, packages: &[String], name: &str, outcome: Outcome) -> Result<Report> {
        let details: Vec<String> = outcome.twice.iter().chain(&outcome.incomplete).cloned().collect();
        let entry = match &outcome {
            Outcome { twice, .. } if !twice.is_empty() => "twice",
            Outcome { incomplete: Some(_), .. } => "incomplete",
            Outcome { fenced, .. } if !fenced.is_empty() => "fences",
            Outcome { stopped, .. } if !stopped.is_empty() => "stops",
            _ => "harmless",
        };
        let counts = counts(&outcome);
        let mut baseline = lock(&self.baseline);
        baseline.record(packages, name, outcome);
        let file = baseline_file(self.paths.release());
        std::fs::write(dev_support::root().join(&file), baseline.to_string())
            .with_context(|| format!("cannot write {file}"))?;
        Ok(Report { entry, counts, keeps_evidence: !details.is_empty() || entry == "fences", details })
    }

    fn compare(&self, cell: &Cell, ours: &Outcome) -> Result<Report> {
        let name = &cell.name();
        let baseline = lock(&self.baseline);
        let pacemaker = baseline.get(name).context("no outcome is recorded")?;
        let limit = comparison::limit(pacemaker, cell.procedure.loses_node);
        let (entry, details) = match comparison::compare(name, ours, &limit, DIFFERENCES, &self.manual) {
            Verdict::Passed => ("ok", Vec::new()),
            Verdict::Documented(row) => ("documented", vec![format!("{MANUAL}: {row}")]),
            Verdict::Failed(reasons) => (FAILED, reasons),
        };
        let counts = format!("{} (Pacemaker: {})", counts(ours), counts(pacemaker));
        Ok(Report { entry, counts, details, keeps_evidence: entry == FAILED })
    }
}

fn counts(outcome: &Outcome) -> String {
    format!("{} stopped, {} fenced", outcome.stopped.len(), outcome.fenced.len())
}
