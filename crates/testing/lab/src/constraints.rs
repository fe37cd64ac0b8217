// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab constraints`: random configurations under random faults, judged by the crate `checker`.
//!
//! With Debian's Pacemaker, this calibrates the checker: a rule that Pacemaker breaks demands too much.

mod cluster;
mod faults;

use crate::paths::LabPaths;
use crate::tour::testbed::Testbed;
use crate::{image, jobs, tour};
use anyhow::{Context, Result, anyhow, ensure};
use checker::{Checker, Configuration, Violation};
use rng::Rng;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The longest time from an event to the cluster's next action, on a busy host.
const LATENCY: Duration = Duration::from_secs(6);

#[derive(clap::Args)]
pub struct Options {
    /// The stack to test: a package (systole_*.deb), or `debian` for Debian's Pacemaker
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<String>,
    /// The seed of the first configuration
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// The number of configurations
    #[arg(long, value_name = "N", default_value_t = 30)]
    count: u16,
    /// The number of rounds of faults and repairs in each
    #[arg(long, value_name = "N", default_value_t = 3)]
    rounds: usize,
    /// The number of labs to run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=8))]
    jobs: u8,
    /// Keep the trace, the CIB and the journals of the configurations that pass, too
    #[arg(long)]
    keep: bool,
    /// Boot nothing, and judge what earlier runs have kept in these directories
    #[arg(long, value_name = "DIR", num_args = 1.., exclusive = true)]
    judge: Vec<PathBuf>,
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let passed = if options.judge.is_empty() {
        let (image, package) = tour::image_and_package(paths, "constraints", options.stack.as_deref())?;
        let mut items = vec![package.as_str()];
        items.extend((options.stack.as_deref() == Some(tour::DEBIAN)).then_some("pacemaker-cli-utils"));
        image::ensure_made(paths, &image::Options::new(&image, &items, ""))?;
        let seeds: Vec<u64> =
            (0..options.count).map(|index| options.seed.wrapping_add(index.into())).collect();
        jobs::share(options.jobs, &seeds, |lab, &seed| {
            let folder = paths.evidence(&format!("constraints/{seed}"));
            run_seed(cluster::boot(&paths.sibling(lab)?, &image)?, seed, options, &folder)
        })?
    } else {
        options.judge.iter().map(|folder| judge_kept(folder)).collect::<Result<_>>()?
    };
    let failed = passed.iter().filter(|passed| !**passed).count();
    ensure!(failed == 0, "{failed} of {} configurations failed", passed.len());
    println!("{} configurations kept their constraints", passed.len());
    Ok(())
}

/// Returns whether the configuration has passed.
fn run_seed(mut testbed: Testbed, seed: u64, options: &Options, folder: &Path) -> Result<bool> {
    let mut rng = Rng::new(seed);
    let sample = cluster::sample(&testbed, seed);
    let configuration = cluster::configuration(&testbed, &sample, seed);
    let ran = cluster::configure(&mut testbed, &sample, &configuration)
        .and_then(|()| (0..options.rounds).try_for_each(|_| faults::round(&mut testbed, &sample, &mut rng)));
    let mut problems = judge(&configuration, &testbed.history()?)?;
    problems.extend(ran.err().map(|error| format!("{error:#}")));
    if options.keep || !problems.is_empty() {
        testbed.keep_evidence(folder)?;
        std::fs::write(folder.join("configuration.xml"), configuration)?;
    }
    Ok(report(&format!("seed {seed}"), folder, &problems))
}

fn judge_kept(folder: &Path) -> Result<bool> {
    let read = |name| {
        let path = folder.join(name);
        std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
    };
    let problems = judge(&read("configuration.xml")?, &read("trace")?)?;
    Ok(report(&folder.display().to_string(), folder, &problems))
}

fn judge(configuration: &str, trace: &str) -> Result<Vec<String>> {
    let configuration =
        Configuration::read(&xml::parse(configuration)?).map_err(|problem| anyhow!(problem))?;
    let mut checker = Checker::new(configuration, LATENCY);
    checker.observe_lines(trace);
    let describe = |Violation { at, rule, text }: &Violation| {
        format!("at {:.2}, {}: {text}", at.as_secs_f64(), rule.name())
    };
    Ok(checker.violations().iter().map(describe).collect())
}

fn report(name: &str, folder: &Path, problems: &[String]) -> bool {
    match problems {
        [] => println!("{name}: ok"),
        _ => println!("{name}: FAILED (see {})\n    {}", folder.display(), problems.join("\n    ")),
    }
    problems.is_empty()
}
