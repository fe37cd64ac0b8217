// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab services`: real databases under faults and under Systole's own commands, judged by a writing client.

mod cell;
mod client;
mod cluster;
mod command;
mod course;
mod database;
pub mod postgres;
mod verdict;

use crate::paths::LabPaths;
use crate::{image, jobs, tour};
use anyhow::{Result, anyhow, ensure};
use cell::Cell;
use cluster::Cluster;
use course::Method;
use std::sync::OnceLock;
use std::time::Instant;

const PACKAGES: [&str; 11] = [
    "crmsh",
    "postgresql",
    "resource-agents-paf",
    "redis-server",
    "mariadb-server",
    "galera-4",
    "rsync",
    "bc",
    "gawk",
    "sudo",
    "iputils-arping",
];

/// An asynchronous replica lacks a row only if a write has met a short window, so one run by hand may lose none.
const CONTROL_RUNS: usize = 3;

#[derive(clap::Args)]
pub struct Options {
    /// Run only these cells: DATABASE/CONDITION/EVENT, of which any part may be left out
    #[arg(value_name = "CELLS")]
    patterns: Vec<String>,
    /// Interrupt each command with every fault, not with one for each database
    #[arg(long)]
    full: bool,
    /// The package to test, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    stack: Option<String>,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    jobs: u8,
    /// List the cells, and run nothing
    #[arg(long)]
    list: bool,
}

struct Suite<'a> {
    paths: &'a LabPaths,
    image: String,
    /// The image with Debian's Pacemaker, which only a cell that loses rows needs.
    control_image: OnceLock<Result<String>>,
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let cells = cell::select(&options.patterns, options.full)?;
    if options.list {
        cells.iter().for_each(|cell| println!("{cell}"));
        return Ok(());
    }
    let suite =
        Suite { paths, image: make_image(paths, options.stack.as_deref())?, control_image: OnceLock::new() };
    let begin = Instant::now();
    let results = jobs::share(options.jobs, &cell::series(&cells), |lab, series| {
        Ok(suite.run_series(&paths.sibling(lab)?, series))
    })?
    .concat();
    println!("\n{}", cell::table(&results));
    let failed: Vec<String> =
        results.iter().filter(|(_, summary)| summary.is_none()).map(|(cell, _)| cell.to_string()).collect();
    ensure!(failed.is_empty(), "{} of {} cells failed: {}", failed.len(), cells.len(), failed.join(" "));
    println!("{} cells passed in {} min", cells.len(), begin.elapsed().as_secs().div_ceil(60));
    Ok(())
}

/// Builds a stack's image unless it is up to date, and returns its name.
pub fn make_image(paths: &LabPaths, stack: Option<&str>) -> Result<String> {
    make_image_with(paths, "databases", stack, &[], "")
}

fn make_image_with(
    paths: &LabPaths,
    kind: &str,
    stack: Option<&str>,
    packages: &[&str],
    script: &str,
) -> Result<String> {
    let (name, package) = tour::image_and_package(paths, kind, stack)?;
    let script = [include_str!("tour/agents.sh"), include_str!("services/image.sh"), script].concat();
    let items = [&[package.as_str()], &PACKAGES[..], packages].concat();
    image::ensure_made(paths, &image::Options::new(&name, &items, &script))?;
    Ok(name)
}

impl Suite<'_> {
    fn run_series(&self, lab: &LabPaths, series: &[Cell]) -> Vec<(Cell, Option<String>)> {
        let mut reusable = None;
        let run = |&cell: &Cell| {
            let result = self.run_cell(lab, cell, &mut reusable);
            match &result {
                Ok(summary) => println!("{cell}: {summary}"),
                Err(error) => println!("{cell}: FAILED: {error:#}"),
            }
            (cell, result.ok())
        };
        series.iter().map(run).collect()
    }

    /// Returns the cell's entry in the table, or what is wrong.
    fn run_cell(&self, lab: &LabPaths, cell: Cell, reusable: &mut Option<Cluster>) -> Result<String> {
        let folder = self.paths.evidence(&format!("services/{cell}"));
        let mut cluster = reusable.take().map_or_else(|| Cluster::up(lab, &self.image, cell.database), Ok)?;
        let judged = course::run(&mut cluster, cell, Method::Systole).and_then(|course| {
            let problems = verdict::problems(&course, &cluster.answers()?);
            ensure!(problems.is_empty(), "{}\n    {}", course.summary(), problems.join("\n    "));
            Ok(course)
        });
        if !judged.as_ref().is_ok_and(|course| course.lost == 0) {
            cluster.keep_evidence(&folder)?;
        }
        let course = judged.map_err(|error| anyhow!("{error:#}\n    see {}", folder.display()))?;
        if course.lost == 0 {
            *reusable = verdict::is_reusable(&course).then_some(cluster);
            return Ok(course.summary());
        }
        drop(cluster);
        let image = self.control_image.get_or_init(|| make_image(self.paths, Some(tour::DEBIAN)));
        let image = image.as_ref().map_err(|error| anyhow!("{error:#}"))?;
        let mut by_hand = 0;
        for _ in 0..CONTROL_RUNS {
            by_hand = course::run(&mut Cluster::up(lab, image, cell.database)?, cell, Method::ByHand)?.lost;
            if by_hand > 0 {
                break;
            }
        }
        let summary = format!("{} (by hand {by_hand})", course.summary());
        ensure!(verdict::is_same_loss(course.lost, by_hand), "{summary}\n    see {}", folder.display());
        Ok(summary)
    }
}
