// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures a program's CPU time and peak memory with `getrusage`.
//!
//! The kernel aggregates usage over all children of a process, so each run gets a wrapper process with no other child.

use anyhow::{Context, Result};
use nix::sys::resource::{Resource, UsageWho, getrusage, setrlimit};
use std::path::Path;
use std::process::{Command, Stdio};

/// The resource usage of one run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Cost {
    /// User plus system time, in seconds.
    pub cpu_s: f64,
    /// Peak RSS, in megabytes.
    pub peak_mb: f64,
}

/// The result of a measurement.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Outcome {
    Done(Cost),
    /// Killed at this CPU time limit, in seconds.
    Over(u64),
    NotRun,
}

impl Outcome {
    pub fn cost(self) -> Option<Cost> {
        match self {
            Outcome::Done(cost) => Some(cost),
            Outcome::Over(_) | Outcome::NotRun => None,
        }
    }
}

/// Runs are repeated until their total CPU time exceeds this.
const ENOUGH_S: f64 = 1.5;
/// The maximum number of runs.
const TIMES_MAX: usize = 5;

/// Runs a `crm_simulate` on a file, repeatedly if it is quick. Returns the fastest run, because other load can only add
/// time.
pub fn simulate(program: &[&Path], file: &Path, graph: &Path, limit_s: u64) -> Result<Outcome> {
    let (mut least, mut spent_s) = (None::<Cost>, 0.0);
    for _ in 0..TIMES_MAX {
        let Some(cost) = simulate_once(program, file, graph, limit_s)? else {
            return Ok(Outcome::Over(limit_s));
        };
        spent_s += cost.cpu_s;
        if least.is_none_or(|least| cost.cpu_s < least.cpu_s) {
            least = Some(cost);
        }
        if spent_s > ENOUGH_S {
            break;
        }
    }
    Ok(least.map_or(Outcome::NotRun, Outcome::Done))
}

fn simulate_once(program: &[&Path], file: &Path, graph: &Path, limit_s: u64) -> Result<Option<Cost>> {
    // Exclude the cost of overwriting a file.
    if graph.exists() {
        std::fs::remove_file(graph)?;
    }
    let mut between = Command::new(std::env::current_exe()?);
    between.args(["bench", "cost", &limit_s.to_string(), "--"]).args(program);
    let output = between.args(["-R", "-Q", "-x"]).arg(file).arg("-G").arg(graph).output()?;
    anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let said = String::from_utf8_lossy(&output.stdout);
    if said.trim() == OVER {
        return Ok(None);
    }
    let mut numbers = said.split_whitespace().map(str::parse::<f64>);
    match (numbers.next(), numbers.next()) {
        (Some(Ok(cpu_s)), Some(Ok(peak_mb))) => Ok(Some(Cost { cpu_s, peak_mb })),
        _ => anyhow::bail!("unexpected output from the wrapper process: '{said}'"),
    }
}

const OVER: &str = "over";

/// Runs in the wrapper process: runs a program, and prints its CPU time and peak memory.
pub fn cost(limit_s: u64, command: &[String]) -> Result<()> {
    setrlimit(Resource::RLIMIT_CPU, limit_s, limit_s.saturating_add(5))?;
    let (program, arguments) = command.split_first().context("no program given")?;
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output()?;
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let (user, system) = (usage.user_time(), usage.system_time());
    let seconds = |time: nix::sys::time::TimeVal| time.tv_sec() as f64 + time.tv_usec() as f64 / 1e6;
    let cpu_s = seconds(user) + seconds(system);
    if output.status.code().is_none() && cpu_s >= limit_s as f64 {
        println!("{OVER}");
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "{command:?} ended with {}: {said}", output.status);
    println!("{cpu_s} {}", usage.max_rss() as f64 * 1024.0 / 1e6);
    Ok(())
}
