// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures the planning part of `systole drill`: the loss of each node of the scheduler's benchmark.

use crate::goals::{Goal, Goals};
use crate::process::{self, Measurement};
use crate::scheduler::{self, Size};
use anyhow::{Context, Result};
use std::path::PathBuf;

const SIZE: Size = Size { nodes: 16, resources: 1_000 };
/// The floor is one plan for each node, one after the other. This limits the CPU time and the memory, as multiples of that.
const FLOORS_MAX: f64 = 2.0;

#[derive(clap::Args)]
pub struct Options {
    /// Measure this program instead of a new release build
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
}

pub fn run(options: &Options) -> Result<()> {
    let program = options.program.clone().map_or_else(process::release_program, Ok)?;
    let (file, plan) = scheduler::write_steady(&program, SIZE)?;
    // With a device that shares its node's power, the drill would plan no recovery.
    std::fs::write(&file, std::fs::read_to_string(&file)?.replace("fence_ipmilan", "fence_apc"))?;
    let outcome = Measurement { limit_s: 60, enough_s: 5.0, exit_code_max: 3 }.fastest(|command| {
        command.arg(&program).args(["drill", "--skip", "resource", "--xml-file"]).arg(&file);
        Ok(())
    })?;
    let cost = outcome.cost().context("the drill takes over a minute")?;
    println!("the loss of each node at {SIZE}: {:.1} s, {:.0} MB", cost.cpu_s, cost.peak_mb);
    let (plan, mut goals) = (plan.cost().context("one plan takes minutes")?, Goals::default());
    let cpu = cost.cpu_s / (plan.cpu_s * SIZE.nodes as f64);
    goals.check("CPU time by that of one plan for each node".to_owned(), Some(cpu), Goal::AtMost(FLOORS_MAX));
    goals.check(
        "memory by that of one plan".to_owned(),
        Some(cost.peak_mb / plan.peak_mb),
        Goal::AtMost(FLOORS_MAX),
    );
    goals.finish()
}
