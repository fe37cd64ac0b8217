// SPDX-License-Identifier: GPL-2.0-or-later
//! Benchmarks of live clusters: Systole and Debian's Pacemaker, in the same lab. They measure outages, start-up time,
//! idle cost, and operations on many resources.

mod chart;
mod cost;
mod crowd;
mod database;
mod endurance;
mod failover;
mod mixed;
mod options;
mod outage;
mod report;
mod samples;
mod site;
mod turns;
mod watched;
mod wide;

use anyhow::{Context, Result, ensure};
use lab::paths::LabPaths;
use lab::totem::Totem;
use lab::web_cluster::{self};
pub use options::Options;
use options::Part;
use samples::{Recorder, Samples, Stack};
use std::path::Path;
use std::time::Instant;

pub fn run(options: &Options) -> Result<()> {
    let folder = dev_support::target_dir().join("bench");
    std::fs::create_dir_all(&folder).with_context(|| format!("cannot create {}", folder.display()))?;
    let (file, mut samples) = match &options.samples {
        Some(file) if options.print || file.exists() => (file.clone(), Samples::read(file)?),
        Some(file) => (file.clone(), Samples::default()),
        None => (folder.join("live.samples"), Samples::default()),
    };
    let failures = if options.print { Vec::new() } else { measure_all(options, &mut samples, &file)? };
    print!("\n{}", report::table(&samples));
    println!("samples: {}", file.display());
    if let Some(svg) = chart::svg(&samples, &outage::group(options.nginx)) {
        let chart = options.chart.clone().unwrap_or_else(|| folder.join("live.svg"));
        std::fs::write(&chart, svg).with_context(|| format!("cannot write {}", chart.display()))?;
        println!("chart: {}", chart.display());
    }
    ensure!(failures.is_empty(), "cannot measure {}", failures.join(", "));
    Ok(())
}

/// Runs the selected benchmarks, and returns the names of those that failed. A failure does not end a long run.
fn measure_all(options: &Options, samples: &mut Samples, file: &Path) -> Result<Vec<String>> {
    lab::tools::verify()?;
    let paths = LabPaths::new(&options.folder, &options.name)?;
    let runs = options.runs();
    ensure!(!runs.is_empty(), "the selected parts do not apply to the selected stacks: see --help");
    if let Some(totem) = &options.totem {
        samples.set_totem(totem.clone(), outage::TUNED);
    }
    let mut failures = Vec::new();
    // These parts boot a cluster for each round, so their stacks can take turns.
    let takes_turns = |part| matches!(part, Part::Database | Part::Wide);
    for run in runs.chunk_by(|(first, _), (next, _)| first == next && takes_turns(*first)) {
        let ((part, stack), stacks) = (run[0], Vec::from_iter(run.iter().map(|(_, stack)| *stack)));
        let titles = Vec::from_iter(stacks.iter().map(|stack| stack.title()));
        let name = format!("{part:?} on {}", titles.join(" and ")).to_lowercase();
        println!("{name}");
        let begin = Instant::now();
        if let Err(error) = measure(options, &paths, part, &stacks, &mut Recorder { samples, file, stack }) {
            eprintln!("{name}: {error:#}");
            failures.push(name.clone());
        }
        println!("{name}: took {} s", begin.elapsed().as_secs());
    }
    Ok(failures)
}

fn measure(
    options: &Options,
    paths: &LabPaths,
    part: Part,
    stacks: &[Stack],
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    let package = options.package_of(recorder.stack);
    let image = || web_cluster::image(paths, package);
    let rounds = options.rounds.into();
    match part {
        Part::Outage => outages(options, paths, &image()?, recorder),
        Part::Database => {
            database::measure(options, paths, stacks, &totem(options, paths, recorder.samples)?, recorder)
        }
        Part::Crowd => crowd::measure(options, paths, &image()?, recorder),
        Part::Watched => watched::measure(paths, &image()?, options.resources, rounds, recorder),
        Part::Wide => wide::measure(options, paths, stacks, recorder),
        Part::Endurance => endurance::measure(paths, &image()?, options.events, recorder),
        Part::Site => site::measure(options, paths, &lab::tour::image(paths, package)?, recorder),
        Part::Mixed => mixed::measure(paths, &image()?, options.mixed, recorder),
    }
}

/// Measures the selected rows on one cluster, and the tuned one on another.
fn outages(options: &Options, paths: &LabPaths, image: &str, recorder: &mut Recorder<'_>) -> Result<()> {
    let configuration = outage::configuration(recorder.stack, options.nginx);
    let (tuned, others): (Vec<_>, Vec<_>) =
        options.rows().into_iter().partition(|row| matches!(row, outage::Row::Tuned | outage::Row::TunedDc));
    if !others.is_empty() {
        let mut cluster = web_cluster::up(paths, image, &configuration, None)?;
        outage::measure(&mut cluster, &others, options, recorder)?;
        outage::memory(&cluster, recorder)?;
    }
    if !tuned.is_empty() {
        let totem = totem(options, paths, recorder.samples)?;
        let mut cluster = web_cluster::up(paths, image, &configuration, Some(&totem))?;
        println!("  {totem}: {}", lab::totem::effective_timeouts(&cluster)?);
        outage::measure(&mut cluster, &tuned, options, recorder)?;
    }
    Ok(())
}

/// Returns the totem settings of the tuned row, which all stacks share. The first call runs `systole tune`.
fn totem(options: &Options, paths: &LabPaths, samples: &mut Samples) -> Result<Totem> {
    if let Some(totem) = samples.totem() {
        return Ok(totem.clone());
    }
    let image = web_cluster::image(paths, options.package.as_deref())?;
    let cluster =
        web_cluster::up(paths, &image, &outage::configuration(Stack::Systole, options.nginx), None)?;
    let totem = Totem::tune(&cluster)?;
    samples.set_totem(totem.clone(), outage::TUNED);
    Ok(totem)
}
