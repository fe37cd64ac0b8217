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

use crate::runner::{self, Results, Runner, Slot};
use crate::stack::Stack;
use anyhow::{Result, ensure};
use cell::Cell;
use cluster::Cluster;
use course::Method;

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
    /// Interrupt each command with every fault, not with one for each database
    #[arg(long)]
    full: bool,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    runner.run(cell::all(options.full).into_iter().map(|cell| {
        let new = runner::Cell::new(cell, move |slot| run_cell(slot, &runner.stack, cell));
        if cell.fault.is_some() {
            new
        } else {
            new.sharing(format!("{:?} {:?}", cell.database, cell.condition))
        }
    }))
}

fn image(stack: &Stack, kind: &str, packages: &[&str], script: &str) -> Result<String> {
    let script = [include_str!("tour/agents.sh"), include_str!("services/image.sh"), script].concat();
    stack.image(kind, &[&PACKAGES[..], packages].concat(), &script)
}

fn cluster<'a>(slot: &'a mut Slot, stack: &Stack, cell: Cell) -> Result<&'a mut Cluster> {
    // Corosync's idle rotations after each of the agents' updates would take a tenth of the host.
    let totem = "seqno_unchanged_const=3".parse()?;
    slot.cluster(
        |paths| {
            Cluster::boot(paths, &image(stack, "databases", &[], "")?, cell.database, &totem, client::PATIENT)
        },
        Cluster::set_up,
    )
}

fn run_cell(slot: &mut Slot, stack: &Stack, cell: Cell) -> Result<String> {
    let (course, answers) = course::run(cluster(slot, stack, cell)?, cell, Method::Systole)?;
    runner::verdict(course.summary(), verdict::problems(&course, &answers))?;
    if course.lost > 0 || !verdict::is_reusable(&course) {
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
