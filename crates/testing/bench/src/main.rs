// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask bench`: how fast we are, beside C where there is a counterpart. What is measured is a file each.

mod cib;
mod generate;
mod libxml2;
mod live;
mod measure;
mod scheduler;
mod table;

use anyhow::Result;
use std::path::PathBuf;

/// The allocator that the scheduler has in the product.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[derive(clap::Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Run benchmarks, beside Pacemaker where it has a counterpart
    Bench(Options),
    /// For `bench live`: a lab runs the current program again in its own namespaces
    #[command(hide = true)]
    Lab(Box<lab::Options>),
}

fn main() -> Result<()> {
    match <Task as clap::Parser>::parse() {
        Task::Bench(options) => run(&options),
        Task::Lab(options) => lab::run(&options),
    }
}

#[derive(clap::Args)]
struct Options {
    #[command(subcommand)]
    what: What,
}

#[derive(clap::Subcommand)]
enum What {
    /// The CIB: reading, checking, changing, comparing it, at several sizes
    Cib(cib::Options),
    /// The scheduler: whole clusters of several sizes and states planned, beside C's `crm_simulate`
    Scheduler(scheduler::Options),
    /// Clusters that run, ours and Debian's, in the same lab (as root; takes an hour)
    Live(live::Options),
    /// How much memory copies of a CIB need: what `cib` runs as a process of its own
    #[command(hide = true)]
    Memory { file: PathBuf, copies: usize },
    /// What a program costs: what `scheduler` runs as a process between itself and the program
    #[command(hide = true)]
    Cost {
        limit_s: u64,
        #[arg(last = true)]
        command: Vec<String>,
    },
    /// How long each stage of planning a file takes: what `scheduler` runs as a process of its own
    #[command(hide = true)]
    Stages { file: PathBuf },
}

/// Runs the task; a build for development hands over to one for release, which alone says something about speed.
fn run(options: &Options) -> Result<()> {
    if let What::Live(options) = &options.what {
        // What is measured there is not in this program.
        return live::run(options);
    }
    if cfg!(debug_assertions) {
        let arguments = std::env::args_os().skip(1);
        let release = ["run", "--quiet", "--release", "--package", "bench", "--"];
        return dev_support::check(dev_support::cargo().args(release).args(arguments));
    }
    match &options.what {
        What::Cib(options) => cib::run(options),
        What::Scheduler(options) => scheduler::run(options),
        What::Live(options) => live::run(options),
        What::Cost { limit_s, command } => scheduler::cost(*limit_s, command),
        What::Stages { file } => scheduler::stages(file),
        What::Memory { file, copies } => cib::memory(file, *copies),
    }
}
