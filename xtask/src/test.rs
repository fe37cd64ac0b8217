// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask test` runs the same tests as `cargo test --workspace`, with two differences.
//!
//! Each test is a process, and several run at once across all crates, so those that wait for daemons do not leave the
//! processors idle. And skipped tests are counted and listed, which the standard harness cannot do.

mod catalog;
pub mod layout;
mod pool;
mod report;

use anyhow::{Result, ensure};
pub use catalog::Suite;
use clap::Args;

#[derive(Args)]
pub struct Options {
    /// Run only the tests whose `CRATE NAME` contains this text
    filter: Option<String>,
    /// Run the simulations and model checks at full size and with their mutants, in an optimized build
    #[arg(long)]
    long: bool,
    /// Fail if a test is skipped
    #[arg(long)]
    no_skips: bool,
}

pub fn run(options: &Options) -> Result<()> {
    let suite = if options.long { Suite::Long } else { Suite::Workspace };
    run_suites(&[suite], options.filter.as_deref(), options.no_skips)
}

/// Builds the tests without running them.
pub fn build(suites: &[Suite]) -> Result<()> {
    suites.iter().try_for_each(|suite| suite.tests().map(drop))
}

/// Builds and runs the tests, and prints the totals. Ends the process if they are not acceptable, so that they stay the last line.
pub fn run_suites(suites: &[Suite], filter: Option<&str>, no_skips: bool) -> Result<()> {
    let mut tests = Vec::new();
    for suite in suites {
        // The long suite runs first. At the end, its slowest test would leave the other processors idle for minutes.
        let at = if matches!(suite, Suite::Long) { 0 } else { tests.len() };
        tests.splice(at..at, suite.tests()?);
    }
    if let Some(filter) = filter {
        tests.retain(|test| test.to_string().contains(filter));
        ensure!(!tests.is_empty(), "no test's crate and name contain '{filter}'");
    }
    let report = pool::run(&tests);
    print!("\n{report}");
    if !report.is_acceptable(no_skips) {
        std::process::exit(1);
    }
    Ok(())
}
