// SPDX-License-Identifier: GPL-2.0-or-later
//! `release-check`: the checks that need the optimized build, and those that are too long for CI.

use anyhow::{Context, Result, ensure};
use clap::Args;
use dev_support::{outside_cargo, root, target_dir};
use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The check that makes the package, which those of the lab install.
const PACKAGE: &str = "package";
/// The exit code of a lab suite whose cells have passed, but some only on a rerun.
const FLAKY: i32 = 3;

/// Names and command lines, in the order in which they run. `JOBS` stands for the value of `--jobs`.
const CHECKS: &[(&str, &str)] = &[
    (PACKAGE, "cargo xtask deb"),
    ("demo", ".ci/newcomer demo --release"),
    ("conformance", "cargo xtask conformance"),
    ("faults", "cargo xtask faults"),
    ("verify", "cargo xtask verify --no-skips"),
    ("seeds", "cargo run --release -p simulator -- --new 500 --faults 60 --topology all --jobs JOBS"),
    ("seeds-life", "cargo run --release -p simulator -- --new 500 --faults 60 --topology life --jobs JOBS"),
    ("mutants", "cargo run --release -p simulator --features flaws -- --flaw all"),
    ("bench-cib", "cargo xtask bench cib"),
    ("bench-scheduler", "cargo xtask bench scheduler"),
    ("bench-growth", "cargo xtask bench growth"),
    ("bench-drill", "cargo xtask bench drill"),
    ("bench-witness", "cargo xtask bench witness"),
    ("change-over", "cargo xtask lab change-over --jobs JOBS"),
    ("procedures", "cargo xtask lab procedures --jobs JOBS"),
    ("twin", "cargo xtask lab twin"),
    ("twin-packages", "cargo xtask lab twin package --jobs JOBS"),
    ("storm", "cargo xtask lab storm --jobs JOBS"),
    ("tour", "cargo xtask lab tour --jobs JOBS"),
    ("tour-services", "cargo xtask lab tour --services --jobs JOBS"),
    ("power", "cargo xtask lab power"),
    ("late-starts", "cargo xtask lab late-starts --jobs JOBS"),
    ("constraints", "cargo xtask lab constraints --jobs JOBS"),
    ("services", "cargo xtask lab services --jobs JOBS"),
    ("drill", "cargo xtask lab drill --jobs JOBS"),
    ("day-two", "cargo xtask lab day-two --jobs JOBS"),
    ("false-alarms", "cargo xtask lab false-alarms --jobs JOBS"),
    ("race", "cargo xtask lab race --jobs JOBS"),
    ("sites", "cargo xtask lab sites"),
    ("automation", "cargo xtask lab automation --jobs JOBS"),
    ("manual", "cargo xtask lab manual --jobs JOBS"),
    ("kernel", "cargo xtask lab kernel --jobs JOBS"),
    ("soak", "cargo xtask lab soak"),
    ("bench-live", "cargo xtask bench live"),
];

#[derive(Args)]
pub struct Options {
    /// Run only these checks, after `package` if they need it
    #[arg(value_name = "CHECK", value_parser = Vec::from_iter(CHECKS.iter().map(|(name, _)| *name)))]
    only: Vec<String>,
    /// Print the commands, and run none
    #[arg(long)]
    list: bool,
    /// The number of labs or simulations that run at once
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=16))]
    jobs: u8,
}

struct Check {
    name: &'static str,
    line: String,
}

impl Check {
    fn needs_package(&self) -> bool {
        ["cargo xtask lab ", "cargo xtask bench live"].iter().any(|start| self.line.starts_with(start))
    }

    /// Writes its output to `log`.
    fn run(&self, log: &Path) -> Result<Verdict> {
        let mut words = self.line.split(' ');
        let mut command: Command = match words.next().unwrap_or_default() {
            "cargo" => dev_support::cargo(),
            program => outside_cargo(root().join(program)),
        };
        let file = File::create(log).with_context(|| format!("cannot create {}", log.display()))?;
        command.args(words).current_dir(root()).stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        Ok(match command.status().with_context(|| format!("cannot run {}", self.line))?.code() {
            Some(0) => Verdict::Ok,
            Some(FLAKY) if self.needs_package() => Verdict::Flaky,
            _ => Verdict::Failed,
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Ok,
    Flaky,
    Failed,
    NotRun,
}

struct Row {
    name: &'static str,
    verdict: Verdict,
    took: Duration,
    summary: String,
}

impl std::fmt::Display for Row {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let verdict = match self.verdict {
            Verdict::Ok => "ok",
            Verdict::Flaky => "FLAKY",
            Verdict::Failed => "FAILED",
            Verdict::NotRun => "NOT RUN",
        };
        let minutes = self.took.as_secs().div_ceil(60);
        write!(f, "{:<16} {verdict:<8} {minutes:>4} min  {}", self.name, self.summary)
    }
}

fn select(only: &[String], jobs: u8) -> Vec<Check> {
    let check =
        |&(name, line): &(&'static str, &str)| Check { name, line: line.replace("JOBS", &jobs.to_string()) };
    let is_named = |check: &Check| only.is_empty() || only.iter().any(|name| name == check.name);
    let needs_package = CHECKS.iter().map(check).any(|check| is_named(&check) && check.needs_package());
    CHECKS
        .iter()
        .map(check)
        .filter(|check| is_named(check) || needs_package && check.name == PACKAGE)
        .collect()
}

/// Runs every check, also after a failure. Only a failed `package` keeps others from running: they would test an older one.
fn run_all(checks: &[Check], folder: &Path) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    for check in checks {
        let (began, log) = (Instant::now(), folder.join(format!("{}.log", check.name)));
        let lacks_package = rows.iter().any(|row| row.name == PACKAGE && row.verdict != Verdict::Ok);
        let (verdict, summary) = if lacks_package && check.needs_package() {
            (Verdict::NotRun, "there is no package".to_owned())
        } else {
            println!("== {} > {}", check.line, log.display());
            match check.run(&log) {
                Ok(verdict) => (verdict, last_line(&log)),
                Err(error) => (Verdict::Failed, format!("{error:#}")),
            }
        };
        let row = Row { name: check.name, verdict, took: began.elapsed(), summary };
        println!("{row}");
        rows.push(row);
    }
    rows
}

fn last_line(log: &Path) -> String {
    let text = fs::read(log).unwrap_or_default();
    String::from_utf8_lossy(&text)
        .lines()
        .rfind(|line| !line.trim().is_empty())
        .unwrap_or_default()
        .to_owned()
}

pub fn run(options: &Options) -> Result<()> {
    let checks = select(&options.only, options.jobs);
    if options.list {
        checks.iter().for_each(|check| println!("{:<16} {}", check.name, check.line));
        return Ok(());
    }
    let needs_root = checks.iter().find(|check| check.needs_package() || check.line.starts_with(".ci/"));
    if let Some(check) = needs_root {
        ensure!(
            nix::unistd::geteuid().is_root(),
            "the check '{}' needs root; name others, or run this as root",
            check.name
        );
    }
    let folder = target_dir().join("release-check");
    fs::create_dir_all(&folder).with_context(|| format!("cannot create {}", folder.display()))?;
    let rows = run_all(&checks, &folder);
    println!("\n{:<16} {:<8} {:>8}  last line", "check", "result", "time");
    rows.iter().for_each(|row| println!("{row}"));
    let passed = rows.iter().filter(|row| row.verdict == Verdict::Ok).count();
    let summary =
        format!("{passed} of {} checks passed; their output is in {}", rows.len(), folder.display());
    ensure!(passed == rows.len(), "release-check: {summary}");
    println!("release-check: {summary}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_suite_brings_the_package_with_it() {
        let lines = |only: &str| Vec::from_iter(select(&[only.to_owned()], 3).into_iter().map(|it| it.line));
        assert_eq!(lines("race"), ["cargo xtask deb", "cargo xtask lab race --jobs 3"]);
        assert_eq!(lines("faults"), ["cargo xtask faults"]);
        assert_eq!(select(&[], 1).len(), CHECKS.len());
    }

    #[test]
    fn a_failure_stops_only_the_checks_that_need_its_package() {
        let folder = tempfile::tempdir().unwrap();
        let checks = [
            (PACKAGE, "/bin/false"),
            ("race", "cargo xtask lab race"),
            ("missing", ".ci/missing"),
            ("other", "/bin/echo 2 cells"),
        ];
        let rows = run_all(&checks.map(|(name, line)| Check { name, line: line.to_owned() }), folder.path());
        let verdicts = Vec::from_iter(rows.iter().map(|row| row.verdict));
        assert_eq!(verdicts, [Verdict::Failed, Verdict::NotRun, Verdict::Failed, Verdict::Ok]);
        assert_eq!(rows[3].summary, "2 cells");
    }
}
