// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab services`: real databases under faults and under Systole's own commands, judged by a writing client.

mod cell;
mod client;
mod cluster;
mod command;
mod course;
mod database;
pub mod postgres;
mod restoration;
mod scenarios;
mod verdict;

use crate::runner::{self, Results, Runner, Slot};
use crate::stack::Stack;
use crate::totem::Totem;
use anyhow::{Context, Result, ensure};
use cell::{Cell, Condition};
use cluster::{Cluster, STEP_TIMEOUT};
use course::Method;
use database::Database;
pub(crate) use scenarios::kernel_cells;

/// An asynchronous replica lacks a row only if a write has met a short window, so one run by hand may lose none.
const CONTROL_RUNS: usize = 3;

#[derive(clap::Args)]
pub struct Options {
    /// Interrupt each command with every fault, not with one for each database
    #[arg(long)]
    full: bool,
    #[command(flatten)]
    scenarios: scenarios::Options,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    let crossed = cell::all(options.full).into_iter().map(|cell| {
        let new = runner::Cell::new(cell, move |slot| run_cell(slot, &runner.stack, cell));
        if cell.fault.is_some() {
            new
        } else {
            new.sharing(format!("{:?} {:?}", cell.database, cell.condition))
        }
    });
    // Those cells judge Systole's own answers.
    let crossed = crossed.filter(|_| !runner.stack.is_debian());
    runner.run(crossed.chain(scenarios::cells(runner, &options.scenarios)?))
}

/// Corosync's idle rotations after each of the agents' updates would take a tenth of the host.
fn totem() -> Result<Totem> {
    "seqno_unchanged_const=3".parse()
}

fn cluster<'a>(slot: &'a mut Slot, stack: &Stack, cell: Cell) -> Result<&'a mut Cluster> {
    slot.cluster(
        |paths| {
            let machines = Cluster::machines(cell.database, &cell.database.image(stack, "", &[], "")?);
            Cluster::boot(paths, machines, cell.database, &totem()?, client::PATIENT)
        },
        Cluster::set_up,
    )
}

fn run_cell(slot: &mut Slot, stack: &Stack, cell: Cell) -> Result<String> {
    let tested = cluster(slot, stack, cell)?;
    let (course, answers) = course::run(tested, cell, Method::Systole)?;
    runner::verdict(course.summary(), verdict::problems(&course, &answers))?;
    let is_reusable = cell.fault.is_none() && course.lost == 0 && verdict::is_reusable(&course);
    if cell.database == Database::Native {
        // The next degraded cell needs the broken link, and its replica lacks rows for that long.
        let stays_degraded = is_reusable && cell.condition == Condition::Degraded;
        if !stays_degraded {
            tested.restore(STEP_TIMEOUT).and_then(|()| tested.compare_rows()).context(course.summary())?;
        }
    }
    if !is_reusable {
        slot.discard();
    }
    if course.lost == 0 {
        return Ok(course.summary());
    }
    slot.keep_evidence();
    let mut by_hand = 0;
    for _ in 0..CONTROL_RUNS {
        by_hand = course::run(cluster(slot, &stack.debian(), cell)?, cell, Method::ByHand)?.0.lost;
        slot.discard();
        if by_hand > 0 {
            break;
        }
    }
    let summary = format!("{} (by hand {by_hand})", course.summary());
    ensure!(verdict::is_same_loss(course.lost, by_hand), summary);
    Ok(summary)
}
