// SPDX-License-Identifier: GPL-2.0-or-later
//! Benchmarks of live clusters: Systole, then Debian's Pacemaker, in the same lab. They measure failover time, start-up
//! time, idle cost, and operations on many resources.

mod bulk_start;
mod cost;
mod failover;
mod mixed;

use super::table::{Table, seconds};
use anyhow::{Context, Result};
use lab::FOLDER;
use lab::paths::LabPaths;
use lab::request::Request;
use lab::tour::testbed::Testbed;
use lab::tour::{DEBIAN, image};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The number of measured cluster starts.
const STARTS: usize = 3;

/// The benchmarks that `--only` selects.
#[derive(clap::ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    /// A web site: start-up, failover, memory, idle CPU time
    Site,
    /// Many resources of one agent, started at once
    Crowd,
    /// Resources of all classes: started, moved off a node, stopped
    Mixed,
}

#[derive(clap::Args)]
pub struct Options {
    /// Run only this benchmark; may be repeated
    #[arg(long, value_enum)]
    only: Vec<Part>,
    /// The package to measure, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    package: Option<String>,
    /// The duration of the idle measurement
    #[arg(long, value_name = "MINUTES", default_value_t = 10)]
    idle: u32,
    /// The number of power cuts of the active node
    #[arg(long, value_name = "N", default_value_t = 10)]
    cuts: usize,
    /// The number of resources in the `crowd` benchmark
    #[arg(long, value_name = "N", default_value_t = 1000)]
    resources: usize,
    /// The number of resources in the `mixed` benchmark
    #[arg(long, value_name = "N", default_value_t = 500)]
    mixed: usize,
    /// The directory for images and labs
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    folder: PathBuf,
}

/// The results of one stack; `None` for benchmarks that were not selected.
struct Measured {
    site: Option<Site>,
    /// The time to start all resources, in seconds.
    bulk_start: Option<f64>,
    mixed: Option<mixed::Times>,
}

/// The results of the site benchmark. Times are in seconds, memory in megabytes.
struct Site {
    starts: Vec<f64>,
    cuts: Vec<failover::Phases>,
    memory: f64,
    idle: f64,
}

pub fn run(options: &Options) -> Result<()> {
    lab::tools::verify()?;
    let paths = LabPaths::new(&options.folder, "bench")?;
    let ours = measure(options, &paths, options.package.as_deref()).context("cannot measure Systole")?;
    let theirs = measure(options, &paths, Some(DEBIAN)).context("cannot measure Debian's Pacemaker")?;
    report(options, &ours, &theirs).finish()
}

fn measure(options: &Options, paths: &LabPaths, stack: Option<&str>) -> Result<Measured> {
    let image = image(paths, stack)?;
    let asked = |part: Part, what: &str| {
        let asked = options.only.is_empty() || options.only.contains(&part);
        if asked {
            println!("{image}: {what}");
        }
        asked
    };
    let site = asked(Part::Site, "a web site").then(|| site(options, paths, &image)).transpose()?;
    let bulk_start = asked(Part::Crowd, "many resources")
        .then(|| bulk_start::start(paths, &image, options.resources))
        .transpose()?;
    let mixed = asked(Part::Mixed, "resources of all classes")
        .then(|| mixed::measure(paths, &image, options.mixed))
        .transpose()?;
    Ok(Measured { site, bulk_start, mixed })
}

fn site(options: &Options, paths: &LabPaths, image: &str) -> Result<Site> {
    let progress = |what: &str| println!("{image}: {what}");
    let mut testbed = Testbed::up(paths, image, 3)?;
    testbed.configure()?;
    progress("starting");
    let starts = (0..STARTS).map(|_| start(&mut testbed)).collect::<Result<_>>()?;
    progress("failover");
    let cuts = (0..options.cuts).map(|_| failover::measure(&mut testbed)).collect::<Result<_>>()?;
    progress("idle");
    let idle = cost::idle(&testbed, Duration::from_secs(u64::from(options.idle) * 60))?;
    let memory = cost::memory(&testbed)?;
    Ok(Site { starts, cuts, memory, idle })
}

/// Power-cycles all machines, and returns the seconds from power-on until all nodes are online.
fn start(testbed: &mut Testbed) -> Result<f64> {
    let members = testbed.members().to_vec();
    for node in &members {
        testbed.ask(&Request::Crash(node.clone()))?;
    }
    let begin = Instant::now();
    for node in &members {
        testbed.ask(&Request::Boot(node.clone()))?;
    }
    testbed.until_online()?;
    let took = begin.elapsed().as_secs_f64();
    testbed.settle()?;
    Ok(took)
}

fn report(options: &Options, ours: &Measured, theirs: &Measured) -> Table {
    let mut table = Table::new();
    if let (Some(ours), Some(theirs)) = (&ours.site, &theirs.site) {
        table.group("from power to all nodes online");
        table.spread("three machines", &ours.starts, &theirs.starts);
        table.group("power failure of the active node");
        for (what, part) in failover::PHASES {
            let of = |site: &Site| site.cuts.iter().map(part).collect::<Vec<_>>();
            table.spread(what, &of(ours), &of(theirs));
        }
        table.group("cost");
        table.beside("memory of a node's daemons", ours.memory, theirs.memory, |mb| format!("{mb:.1} MB"));
        table.beside(&format!("CPU time, {} min idle", options.idle), ours.idle, theirs.idle, seconds);
    }
    if let (Some(ours), Some(theirs)) = (ours.bulk_start, theirs.bulk_start) {
        table.group("many resources");
        table.beside(&format!("{} Dummy started", options.resources), ours, theirs, seconds);
    }
    if let (Some(ours), Some(theirs)) = (&ours.mixed, &theirs.mixed) {
        table.group(&format!("{} resources of all classes", options.mixed));
        for (what, time) in mixed::TIMES {
            table.beside(what, time(ours), time(theirs), seconds);
        }
    }
    table
}
