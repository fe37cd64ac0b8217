// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask`: what is done to the project rather than by it. One subcommand, one file.

mod arrows;
mod bench;
mod conformance;
mod deb;
mod faults;
mod fuzz;
mod install;
mod installed;
mod lab;
mod linkage;
mod notices;
mod package;
mod portable;
mod purity;
mod rpm;
mod schema;
mod verify;

use anyhow::{Context, Result};
use clap::{Parser, Subcommand};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The one of what is measured here.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[derive(Parser)]
#[command(name = "cargo xtask", about = "What is done to the project rather than by it")]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Check everything and change nothing: format, lints, docs, tests, dependency arrows, purity of the cores
    Verify(verify::Options),
    /// Write what `verify` would complain of, where a machine can
    Fix,
    /// Run the scheduler's conformance cases and count those whose outputs are as expected
    Conformance(conformance::Options),
    /// Put faults into the corpus' CIBs, and see whether `systole explain` names them and its commands help
    Faults(faults::Options),
    /// Measure how fast we are, beside C where there is a counterpart
    Bench(bench::Options),
    /// Fuzz a reader of untrusted text for some minutes, and keep the inputs that show most
    Fuzz(fuzz::Options),
    /// Write the RNG files that we ship from the table of the schema
    Schema,
    /// Make a Debian package that takes the place of Pacemaker's
    Deb(deb::Options),
    /// Make packages for RHEL and SLES that take the place of Pacemaker's
    Rpm(rpm::Options),
    /// Build one program for all distributions with glibc 2.28 or later
    Portable(portable::Options),
    /// Run lintian, and install, upgrade and remove the packages in throwaway roots (as root)
    CheckPackages(package::check::Options),
    /// Build for release and lay the programs and agents out below a folder
    Install(install::Options),
    /// Whole machines on this one, to install the cluster on and to break (as root)
    Lab(lab::Options),
}

fn main() -> Result<()> {
    match Arguments::parse().task {
        Task::Verify(options) => verify::run(&options),
        Task::Fix => verify::fix(),
        Task::Conformance(options) => conformance::run(&options),
        Task::Faults(options) => faults::run(&options),
        Task::Bench(options) => bench::run(&options),
        Task::Fuzz(options) => fuzz::run(&options),
        Task::Schema => schema::run(),
        Task::Deb(options) => deb::run(&options),
        Task::Rpm(options) => rpm::run(&options),
        Task::Portable(options) => portable::run(&options),
        Task::CheckPackages(options) => package::check::run(&options),
        Task::Install(options) => install::run(&options),
        Task::Lab(options) => lab::run(&options),
    }
}

/// The workspace's root folder.
fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().map_or_else(PathBuf::new, Path::to_path_buf)
}

/// The cargo that runs us.
fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root());
    // `cargo run` describes this package in these variables. `ring`'s build script watches them, so passing them on would
    // rebuild it and all above it after every plain `cargo build`.
    for (name, _) in std::env::vars_os() {
        if name
            .to_str()
            .is_some_and(|name| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_"))
        {
            command.env_remove(name);
        }
    }
    command
}

/// Runs a command to its end; says which one failed.
fn check(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("cannot run {command:?}"))?;
    anyhow::ensure!(status.success(), "{command:?} ended with {status}");
    Ok(())
}

/// Runs a command and returns its standard output without the final newline. The error includes its standard error.
fn output(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot run {command:?}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "{command:?} ended with {}: {errors}", output.status);
    Ok(String::from_utf8(output.stdout)?.trim_end().to_owned())
}
