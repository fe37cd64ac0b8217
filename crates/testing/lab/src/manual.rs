// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab manual`: types the commands of the manual's guides and recipes, and tests the resulting clusters.

mod application;
pub(crate) mod bare;
mod booth;
mod cluster;
mod disaster;
mod first_cluster;
mod install;
pub(crate) mod page;
mod recipe;
mod site;
mod two_nodes;
pub(crate) mod virtual_machines;

use crate::runner::{Cell, Results, Runner};
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use anyhow::{Result, anyhow};
use std::time::Duration;

/// The cell of the first cluster with pcs, and its page.
const INSTALL: &str = "install";
const PCS_PAGE: &str = "pcs";

/// The limit of each command and each wait, long enough for emulated machines.
pub(crate) const STEP_TIMEOUT: Duration = Duration::from_secs(420);

pub fn run(runner: &Runner) -> Result<Results> {
    let stack = &runner.stack;
    let install = Cell::new(INSTALL, |slot| {
        install::test(slot.cluster(|paths| install::boot(paths, stack), |_| Ok(()))?)
    });
    let guides = [install, first_cluster::cell(stack)]
        .into_iter()
        .chain(two_nodes::cells(stack))
        .chain(disaster::cells(stack));
    let guides = guides
        .chain([application::cell(stack), booth::cell(stack), virtual_machines::cell(stack)])
        .chain(cluster::cells(stack))
        .chain(virtual_machines::faults::cells(stack));
    runner.run(guides.chain(recipe::ALL.iter().map(|recipe| recipe.cell(stack))))
}

/// The recipes that need virtual machines.
pub(crate) fn kernel_cells(stack: &Stack) -> impl Iterator<Item = Cell<'_>> {
    recipe::ALL.iter().filter(|recipe| recipe.on_kernels.is_some()).map(|recipe| recipe.cell(stack))
}

/// Repeats an attempt until it succeeds.
pub(crate) fn eventually<T>(attempt: impl FnMut() -> Result<T>) -> Result<T> {
    crate::wait::retry(STEP_TIMEOUT, Duration::from_secs(3), attempt)
}

/// Returns a node on which the trace has the resource running.
pub(crate) fn host_of(testbed: &mut Testbed, resource: &str) -> Result<String> {
    let node = testbed.read_trace()?.runs(resource).first().map(|node| (*node).to_owned());
    node.ok_or_else(|| anyhow!("{resource} does not run"))
}

pub(crate) fn until_online(testbed: &Testbed) -> Result<()> {
    eventually(|| testbed.is_online().then_some(()).ok_or_else(|| anyhow!("not all nodes are online")))
}
