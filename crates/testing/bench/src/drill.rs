// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures the planning part of `systole drill`: the loss of each node of the scheduler's benchmark.

use crate::process::{self, Measurement};
use crate::scheduler::{self, Size};
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;

const SIZE: Size = Size { nodes: 16, resources: 1_000 };
const CPU_MAX_S: f64 = 3.0;
const PEAK_MAX_MB: f64 = 200.0;

#[derive(clap::Args)]
pub struct Options {
    /// Measure this program instead of a new release build
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
}

pub fn run(options: &Options) -> Result<()> {
    let program = options.program.clone().map_or_else(process::release_program, Ok)?;
    let file = scheduler::write_steady(&program, SIZE)?;
    // With a device that shares its node's power, the drill would plan no recovery.
    std::fs::write(&file, std::fs::read_to_string(&file)?.replace("fence_ipmilan", "fence_apc"))?;
    let outcome = Measurement { limit_s: 60, enough_s: 5.0, exit_code_max: 3 }.fastest(|command| {
        command.arg(&program).args(["drill", "--skip", "resource", "--xml-file"]).arg(&file);
        Ok(())
    })?;
    let cost = outcome.cost().context("the drill takes over a minute")?;
    println!("the loss of each node at {SIZE}: {:.1} s, {:.0} MB", cost.cpu_s, cost.peak_mb);
    ensure!(
        cost.cpu_s <= CPU_MAX_S && cost.peak_mb <= PEAK_MAX_MB,
        "the goal is {CPU_MAX_S} s and {PEAK_MAX_MB} MB"
    );
    Ok(())
}
