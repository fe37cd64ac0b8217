// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab change-over`: a serving cluster changes from Debian's Pacemaker to Systole and back, node by node.
//!
//! This file has the command line and the image. A `cell` selects the release, the topology and the order
//! of the nodes. `steps` carries it out on a `cluster`, and `verdict` checks the trace of each step.

mod cell;
mod cluster;
mod configuration;
mod steps;
mod verdict;

use crate::image;
use crate::paths::LabPaths;
use crate::release::Release;
use crate::runner::{self, Results, Runner, Slot};
use crate::stack::Stack;
use anyhow::{Context, Result};
use cell::Cell;
use cluster::Cluster;

/// The image has no Systole package, so it serves every package and can be made before one is built.
const IMAGE: &str = "change-over";

#[derive(clap::Args)]
pub struct Options {
    /// Make the images of these cells, and run nothing; needs no package
    #[arg(long, conflicts_with_all = ["list", "stack"])]
    prepare: bool,
}

/// Runs the selected cells of a release, or of all releases if `release` is `None`.
pub fn run(runner: &Runner, release: Option<Release>, options: &Options) -> Result<Results> {
    if options.prepare {
        let cells = runner.arguments.select(cell::all(release), |cell| cell.name())?;
        cells.iter().try_for_each(|cell| make_image(&runner.paths().with_release(cell.release)))?;
        return Ok(Results::default());
    }
    runner.run(cell::all(release).into_iter().map(|cell| {
        runner::Cell::new(cell.name(), move |slot| run_cell(slot, &runner.stack, cell))
            .about(cell.topology.about())
    }))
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

fn run_cell(slot: &mut Slot, stack: &Stack, cell: Cell) -> Result<String> {
    let mut packages = stack.empty_packages()?;
    packages.extend((!stack.is_debian()).then(|| stack.package()).transpose()?);
    let boot = |paths: &LabPaths| {
        let paths = paths.with_release(cell.release);
        make_image(&paths).and_then(|()| Cluster::boot(&paths, IMAGE, cell.topology))
    };
    // The set-up is the first step, whose faults are reported like those of the others.
    let cluster = slot.cluster(boot, |_| Ok(()))?;
    let ran = cluster
        .set_up(&packages)
        .context("the cluster could not be set up")
        .and_then(|()| steps::there_and_back(cluster, cell.order, !packages.is_empty()));
    let faults = cluster.faults.drain(..).chain(ran.as_ref().err().map(|error| format!("{error:#}")));
    runner::verdict(String::new(), faults).and(ran).map(|turns| format!("ok\n{turns}"))
}
