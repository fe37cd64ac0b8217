// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab change-over`: a serving cluster changes from Debian's Pacemaker to Systole and back, node by node.
//!
//! This file has the command line, the image and the report. A `cell` selects the release, the topology and the order
//! of the nodes. `steps` carries it out on a `cluster`, and `verdict` checks the trace of each step.

mod cell;
mod cluster;
mod configuration;
mod steps;
mod verdict;

use super::paths::LabPaths;
use super::release::Release;
use super::{image, root, tour};
use anyhow::{Context, Result, ensure};
use cell::Cell;
use cluster::Cluster;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The image has no Systole package, so it serves every package and can be made before one is built.
const IMAGE: &str = "change-over";

#[derive(clap::Args)]
pub struct Options {
    /// Run only these cells: RELEASE/TOPOLOGY/ORDER, of which any part may be left out
    #[arg(value_name = "CELLS")]
    patterns: Vec<String>,
    /// The package to test, instead of the newest in target/deb; `debian` reinstalls Debian's Pacemaker, as a control
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<PathBuf>,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    jobs: u8,
    /// List the cells, and run nothing
    #[arg(long)]
    list: bool,
    /// Make the images of these cells, and run nothing; needs no package
    #[arg(long, conflicts_with_all = ["list", "stack"])]
    prepare: bool,
}

/// Runs the selected cells of a release, or of all releases if `release` is `None`.
pub fn run(paths: &LabPaths, release: Option<Release>, options: &Options) -> Result<()> {
    let cells = cell::select(release, &options.patterns)?;
    if options.list {
        cells.iter().for_each(|cell| println!("{:<32} {}", cell.name(), cell.topology.about()));
        return Ok(());
    }
    let package = if options.prepare { None } else { package(options.stack.as_deref())? };
    for release in Release::ALL {
        if cells.iter().any(|cell| cell.release == release) {
            make_image(&paths.with_release(release))?;
        }
    }
    if options.prepare {
        return Ok(());
    }
    let begin = Instant::now();
    let results = crate::jobs::share(options.jobs, &cells, |lab, cell| {
        Ok((*cell, run_cell(paths, lab, *cell, package.as_deref())?))
    })?;
    println!("\n{}", cell::table(&results));
    let failed: Vec<String> =
        results.iter().filter(|(_, passed)| !passed).map(|(cell, _)| cell.name()).collect();
    ensure!(failed.is_empty(), "{} of {} cells failed: {}", failed.len(), cells.len(), failed.join(" "));
    let took = begin.elapsed().as_secs();
    println!("{} cells passed in {} min {} s", cells.len(), took / 60, took % 60);
    Ok(())
}

/// Resolves `--stack` to a package file; `None` stands for Debian's Pacemaker.
fn package(stack: Option<&Path>) -> Result<Option<PathBuf>> {
    let Some(file) = stack else { return tour::newest_package().map(Some) };
    if file == Path::new(tour::DEBIAN) {
        return Ok(None);
    }
    ensure!(
        file.is_file() && file.extension().is_some_and(|extension| extension == "deb"),
        "'{}' is not a package: expected an existing FILE.deb, or '{}'",
        file.display(),
        tour::DEBIAN
    );
    Ok(Some(file.to_owned()))
}

fn make_image(paths: &LabPaths) -> Result<()> {
    let fence_sbd = match paths.release() {
        Release::Bookworm => "fence-agents",
        Release::Trixie => "fence-agents-sbd",
    };
    let packages = ["pacemaker", "pacemaker-cli-utils", "crmsh", "sbd", fence_sbd];
    let script = [include_str!("tour/agents.sh"), include_str!("change_over/image.sh")].concat();
    image::ensure_made(paths, &image::Options::new(IMAGE, &packages, &script))
}

/// Runs a cell in the lab with this number, prints its result, and returns whether it passed.
fn run_cell(paths: &LabPaths, lab: usize, cell: Cell, package: Option<&Path>) -> Result<bool> {
    let begin = Instant::now();
    let folder = paths.evidence(&format!("change-over/{}", cell.name()));
    root::remove(&folder)?;
    let lab = paths.sibling(lab)?.with_release(cell.release);
    let (summary, faults) = match Cluster::boot(&lab, IMAGE, cell.topology) {
        Err(error) => (String::new(), vec![format!("the machines did not boot: {error:#}")]),
        Ok(mut cluster) => {
            let ran = cluster
                .set_up(package)
                .context("the cluster could not be set up")
                .and_then(|()| steps::there_and_back(&mut cluster, cell.order, package.is_some()));
            let mut faults = std::mem::take(&mut cluster.faults);
            faults.extend(ran.as_ref().err().map(|error| format!("{error:#}")));
            if !faults.is_empty() {
                faults.push(cluster.testbed.cite_evidence(&folder));
            }
            (ran.unwrap_or_default(), faults)
        }
    };
    let (name, entry) = (cell.name(), cell::entry(faults.is_empty()));
    let mut text = format!("{name:<32} {:>4} s  {entry:<6}  {summary}", begin.elapsed().as_secs());
    for line in faults.iter().flat_map(|fault| fault.lines()) {
        let _ = write!(text, "\n    {line}");
    }
    println!("{text}");
    Ok(faults.is_empty())
}
