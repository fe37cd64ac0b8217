// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask`: the project's checks, generated files and packages.
//!
//! The lab, the benchmarks and the conformance tests are programs in `crates/testing`, and are built only when needed.

mod deb;
mod features;
mod fuzz;
mod install;
mod installed;
mod layers;
mod linkage;
mod notices;
mod package;
mod portable;
mod purity;
mod release_check;
mod rpm;
mod schema;
mod site;
mod test;
mod verify;

use anyhow::{Context, Result};
use clap::{Args, Parser};
use dev_support::{Build, cargo};
use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;

/// Development tasks
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Build and run the tests, and list those that this machine has to skip
    Test(test::Options),
    /// Run all checks: layers, purity of the cores, format, lints, docs, tests and long simulations
    Verify(verify::Options),
    /// Run the checks that need the optimized build, the long suites and the benchmarks (as root; takes a day)
    ReleaseCheck(release_check::Options),
    /// Format the code, apply the lints' suggestions and regenerate the schemas
    Fix,
    /// Compare the scheduler's output with that expected by the corpus
    Conformance(Forwarded),
    /// Inject faults into the corpus' CIBs, and check the diagnoses of `systole explain`
    Faults(Forwarded),
    /// Run benchmarks, beside Pacemaker where it has a counterpart
    Bench(Forwarded),
    /// Fuzz a parser, and keep the inputs that add coverage
    Fuzz(fuzz::Options),
    /// Generate the RNG files from the schema table
    Schema,
    /// Build the manual as a site with search, and check its links
    Site(site::Options),
    /// Build a Debian package that replaces Pacemaker's
    Deb(deb::Options),
    /// Build packages for RHEL and SLES that replace Pacemaker's
    Rpm(rpm::Options),
    /// Build one program for all distributions with glibc 2.28 or later
    Portable(portable::Options),
    /// Run lintian, and install, upgrade and remove the packages in throwaway roots (as root)
    CheckPackages(package::check::Options),
    /// Build for release, and install the programs, agents and manual under a prefix
    Install(install::Options),
    /// Boot Debian machines on this host, install a cluster and inject faults (as root)
    Lab(Forwarded),
}

// The other program parses these, including `--help`.
#[derive(Args)]
#[command(disable_help_flag = true)]
struct Forwarded {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

fn main() -> Result<()> {
    match Task::parse() {
        Task::Test(options) => test::run(&options),
        Task::Verify(options) => verify::run(&options),
        Task::ReleaseCheck(options) => release_check::run(&options),
        Task::Fix => verify::fix(),
        // The corpus has dates in UTC.
        Task::Conformance(_) | Task::Faults(_) => forward("conformance", &[("TZ", "UTC")]),
        Task::Bench(_) => forward("bench", &[]),
        Task::Fuzz(options) => fuzz::run(&options),
        Task::Schema => schema::run(),
        Task::Site(options) => site::run(&options),
        Task::Deb(options) => deb::run(&options),
        Task::Rpm(options) => rpm::run(&options),
        Task::Portable(options) => portable::run(&options),
        Task::CheckPackages(options) => package::check::run(&options),
        Task::Install(options) => install::run(&options),
        Task::Lab(_) => forward("lab", &[]),
    }
}

/// Replaces this process with the program of `package`. Like a Cargo subcommand, it gets the task's name as its first argument.
fn forward(package: &str, environment: &[(&str, &str)]) -> Result<()> {
    let mut command = cargo();
    command.envs(environment.iter().copied()).current_dir(".").args(["run", "--quiet", "--package", package]);
    command.args(Build::new(cfg!(debug_assertions)).option());
    command.arg("--manifest-path").arg(dev_support::root().join("Cargo.toml"));
    Err(command.arg("--").args(std::env::args_os().skip(1)).exec()).context("cannot run cargo")
}
