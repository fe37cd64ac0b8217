// SPDX-License-Identifier: GPL-2.0-or-later
//! Whole clusters that run, ours and Debian's, one after the other in the same lab: how long clients wait when a machine dies,
//! how long a cluster takes to start, what it costs while nothing happens, and how long many resources take.
//!
//! Decides: what is measured, and how often. Leaves to others: the cluster (`lab::tour`), the parts of an outage (`cut`), a
//! thousand resources (`crowd`), resources of all classes (`mixed`), what daemons cost (`cost`).

mod cost;
mod crowd;
mod cut;
mod mixed;

use super::table::{Table, seconds};
use anyhow::{Context, Result};
use lab::FOLDER;
use lab::place::Place;
use lab::request::Request;
use lab::tour::stage::Stage;
use lab::tour::{DEBIAN, image};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// How often a cluster is started.
const STARTS: usize = 3;

/// What can be measured alone.
#[derive(clap::ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    /// A web site: starts, outages, memory, idle time
    Site,
    /// Many resources of one agent, started at once
    Crowd,
    /// Resources of all classes: started, moved off a node, stopped
    Mixed,
}

#[derive(clap::Args)]
pub struct Options {
    /// Measure only that; several times for several
    #[arg(long, value_enum)]
    only: Vec<Part>,
    /// Our package; without it, the one that `cargo xtask deb` has made last
    #[arg(long, value_name = "FILE.deb")]
    package: Option<String>,
    /// How long a cluster is watched while nothing happens
    #[arg(long, value_name = "MINUTES", default_value_t = 10)]
    idle: u32,
    /// How often the power of the machine that serves is cut
    #[arg(long, value_name = "N", default_value_t = 10)]
    cuts: usize,
    /// How many resources are started at once
    #[arg(long, value_name = "N", default_value_t = 1000)]
    resources: usize,
    /// How many resources of all classes there are
    #[arg(long, value_name = "N", default_value_t = 500)]
    mixed: usize,
    /// Where images and labs are kept
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    folder: PathBuf,
}

/// What was measured of one stack: what was asked for.
struct Measured {
    site: Option<Site>,
    /// In seconds.
    crowd: Option<f64>,
    mixed: Option<mixed::Times>,
}

/// In seconds or megabytes.
struct Site {
    starts: Vec<f64>,
    cuts: Vec<cut::Parts>,
    memory: f64,
    idle: f64,
}

pub fn run(options: &Options) -> Result<()> {
    lab::tools::verify()?;
    let place = Place::new(&options.folder, "bench")?;
    let ours = measure(options, &place, options.package.as_deref()).context("ours")?;
    let theirs = measure(options, &place, Some(DEBIAN)).context("Debian's")?;
    report(options, &ours, &theirs).finish()
}

fn measure(options: &Options, place: &Place, stack: Option<&str>) -> Result<Measured> {
    let image = image(place, stack)?;
    let asked = |part: Part, what: &str| {
        let asked = options.only.is_empty() || options.only.contains(&part);
        if asked {
            println!("{image}: {what}");
        }
        asked
    };
    let site = asked(Part::Site, "a web site").then(|| site(options, place, &image)).transpose()?;
    let crowd = asked(Part::Crowd, "many resources")
        .then(|| crowd::start(place, &image, options.resources))
        .transpose()?;
    let mixed = asked(Part::Mixed, "resources of all classes")
        .then(|| mixed::measure(place, &image, options.mixed))
        .transpose()?;
    Ok(Measured { site, crowd, mixed })
}

fn site(options: &Options, place: &Place, image: &str) -> Result<Site> {
    let says = |what: &str| println!("{image}: {what}");
    let mut stage = Stage::up(place, image, 3)?;
    stage.configure()?;
    says("starting");
    let starts = (0..STARTS).map(|_| start(&mut stage)).collect::<Result<_>>()?;
    says("losing machines");
    let cuts = (0..options.cuts).map(|_| cut::measure(&mut stage)).collect::<Result<_>>()?;
    says("idle");
    let idle = cost::idle(&stage, Duration::from_secs(u64::from(options.idle) * 60))?;
    let memory = cost::memory(&stage)?;
    Ok(Site { starts, cuts, memory, idle })
}

/// Gives all machines their power at once: how long it is until every node is online.
fn start(stage: &mut Stage) -> Result<f64> {
    let members = stage.members().to_vec();
    for node in &members {
        stage.ask(&Request::Crash(node.clone()))?;
    }
    let begin = Instant::now();
    for node in &members {
        stage.ask(&Request::Boot(node.clone()))?;
    }
    stage.until_online()?;
    let took = begin.elapsed().as_secs_f64();
    stage.come_to_rest()?;
    Ok(took)
}

fn report(options: &Options, ours: &Measured, theirs: &Measured) -> Table {
    let mut table = Table::new();
    if let (Some(ours), Some(theirs)) = (&ours.site, &theirs.site) {
        table.group("from power to all nodes online");
        table.spread("three machines", &ours.starts, &theirs.starts);
        table.group("the machine that serves loses its power");
        for (what, part) in cut::PARTS {
            let of = |site: &Site| site.cuts.iter().map(part).collect::<Vec<_>>();
            table.spread(what, &of(ours), &of(theirs));
        }
        table.group("cost");
        table.beside("memory of a node's daemons", ours.memory, theirs.memory, |mb| format!("{mb:.1} MB"));
        table.beside(&format!("processor, {} min idle", options.idle), ours.idle, theirs.idle, seconds);
    }
    if let (Some(ours), Some(theirs)) = (ours.crowd, theirs.crowd) {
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
