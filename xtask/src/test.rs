// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask test` runs the same tests as `cargo test --workspace`, with two differences.
//!
//! Each test is a process, and several run at once across all crates, so those that wait for daemons do not leave the
//! processors idle. And skipped tests are counted and listed, which the standard harness cannot do.

mod catalog;
pub mod layout;
mod pool;
mod report;

use anyhow::{Context, Result, ensure};
use catalog::Suite;
use clap::Args;
use dev_support::target_dir;
use std::fs;
use std::num::NonZero;
use std::path::PathBuf;

#[derive(Args, Default)]
pub struct Options {
    /// Run only the tests whose `CRATE NAME` contains this text
    filter: Option<String>,
    /// Run the simulations and model checks at full size and with their mutants, in an optimized build
    #[arg(long)]
    long: bool,
    /// Run only the tests that the last complete run has skipped
    #[arg(long, conflicts_with_all = ["long", "filter"])]
    skipped: bool,
    /// Run only every Nth of the tests with real databases, each of which takes most of a minute of processor time
    #[arg(long, value_name = "N")]
    every_database: Option<NonZero<usize>>,
    /// Fail if a test is skipped
    #[arg(long)]
    no_skips: bool,
}

pub fn run(options: &Options) -> Result<()> {
    let suite = if options.long { Suite::Long } else { Suite::Workspace };
    run_suites(&[suite], options)
}

/// Runs the tests of all suites.
pub fn run_all(no_skips: bool) -> Result<()> {
    run_suites(&Suite::ALL, &Options { no_skips, ..Options::default() })
}

/// The list of the tests that the last complete run has skipped, one per line.
fn skipped_file() -> PathBuf {
    target_dir().join("skipped-tests")
}

/// Builds and runs the tests, and prints the totals. Ends the process if they are not acceptable, so that they stay the last line.
fn run_suites(suites: &[Suite], options: &Options) -> Result<()> {
    let mut tests = Vec::new();
    for suite in suites {
        // The long suite runs first. At the end, its slowest test would leave the other processors idle for minutes.
        let at = if matches!(suite, Suite::Long) { 0 } else { tests.len() };
        tests.splice(at..at, suite.tests()?);
    }
    if let Some(filter) = &options.filter {
        tests.retain(|test| test.to_string().contains(filter));
        ensure!(!tests.is_empty(), "no test's crate and name contain '{filter}'");
    }
    let file = skipped_file();
    if options.skipped {
        let names = fs::read_to_string(&file)
            .with_context(|| format!("cannot read {}; run all tests first", file.display()))?;
        tests.retain(|test| names.lines().any(|name| name == test.to_string()));
        ensure!(tests.len() >= names.lines().count(), "the tests have changed; run all of them first");
    }
    if let Some(step) = options.every_database {
        let (all, mut numbers) = (tests.len(), 0..);
        tests.retain(|test| {
            !test.has_database() || numbers.next().is_some_and(|number: usize| number % step == 0)
        });
        println!("Leaving out {} tests with real databases", all - tests.len());
    }
    let report = pool::run(&tests);
    if options.filter.is_none() && options.every_database.is_none() && !options.long && !options.skipped {
        fs::write(&file, String::from_iter(report.skipped().map(|name| format!("{name}\n"))))
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    print!("\n{report}");
    if !report.is_acceptable(options.no_skips) {
        std::process::exit(1);
    }
    Ok(())
}
