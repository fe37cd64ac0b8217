// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures a program's CPU time and peak memory with `getrusage`.
//!
//! The kernel aggregates usage over all children of a process, so each run gets a wrapper process with no other child.

use anyhow::{Context, Result};
use nix::sys::resource::{Resource, UsageWho, getrusage, setrlimit};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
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

/// The maximum number of runs.
const TIMES_MAX: usize = 5;

/// Builds Systole for release, and returns the program.
pub fn release_program() -> Result<PathBuf> {
    let build = ["build", "--quiet", "--release", "--locked", "--package", "systole"];
    dev_support::check(dev_support::cargo().args(build))?;
    Ok(dev_support::target_dir().join("release/systole"))
}

/// Creates a folder below `target`. Inputs stay there, for a profiler.
pub fn input_folder(name: &str) -> Result<PathBuf> {
    let folder = dev_support::target_dir().join(name);
    std::fs::create_dir_all(&folder).with_context(|| format!("cannot create {}", folder.display()))?;
    Ok(folder.canonicalize()?)
}

/// The conditions of a measurement.
#[derive(Clone, Copy)]
pub struct Measurement {
    /// The CPU time at which a run is killed.
    pub limit_s: u64,
    /// Runs are repeated until their total CPU time exceeds this.
    pub enough_s: f64,
    /// A higher exit code is an error.
    pub exit_code_max: i32,
}

impl Measurement {
    /// Runs a program, repeatedly if it is quick. Returns the fastest run, because other load can only add time.
    /// `prepare` adds the program and its arguments to the wrapper's.
    pub fn fastest(self, prepare: impl Fn(&mut Command) -> Result<()>) -> Result<Outcome> {
        let (mut least, mut spent_s) = (None::<Cost>, 0.0);
        for _ in 0..TIMES_MAX {
            let mut wrapper = Command::new(std::env::current_exe()?);
            wrapper.args(["bench", "cost", &self.limit_s.to_string(), &self.exit_code_max.to_string(), "--"]);
            prepare(&mut wrapper)?;
            let Some(cost) = run_wrapper(&mut wrapper)? else { return Ok(Outcome::Over(self.limit_s)) };
            spent_s += cost.cpu_s;
            if least.is_none_or(|least| cost.cpu_s < least.cpu_s) {
                least = Some(cost);
            }
            if spent_s > self.enough_s {
                break;
            }
        }
        Ok(least.map_or(Outcome::NotRun, Outcome::Done))
    }
}

/// Returns `None` if the program was killed at its limit.
fn run_wrapper(wrapper: &mut Command) -> Result<Option<Cost>> {
    let output = wrapper.output()?;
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
pub fn cost(limit_s: u64, exit_code_max: i32, command: &[String]) -> Result<()> {
    setrlimit(Resource::RLIMIT_CPU, limit_s, limit_s.saturating_add(5))?;
    let (program, arguments) = command.split_first().context("no program given")?;
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output()?;
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let (user, system) = (usage.user_time(), usage.system_time());
    let seconds = |time: nix::sys::time::TimeVal| time.tv_sec() as f64 + time.tv_usec() as f64 / 1e6;
    let cpu_s = seconds(user) + seconds(system);
    if output.status.signal() == Some(nix::libc::SIGXCPU) {
        println!("{OVER}");
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let has_worked = output.status.code().is_some_and(|code| code <= exit_code_max);
    anyhow::ensure!(has_worked, "{command:?} ended with {}: {said}", output.status);
    println!("{cpu_s} {}", usage.max_rss() as f64 * 1024.0 / 1e6);
    Ok(())
}
