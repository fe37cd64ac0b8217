// SPDX-License-Identifier: GPL-2.0-or-later
//! `check-packages`: runs lintian, and installs, upgrades and removes the packages in throwaway roots.
//!
//! The packages are the real ones, except that a small program stands in for each binary: lintian and rpm read a
//! binary once for each of its names, which takes minutes. The lab runs the package with the real program.

use crate::install::Program;
use crate::linkage::Linkage;
use crate::rpm::Distribution;
use crate::site::Site;
use crate::{deb, rpm};
use anyhow::{Result, ensure};
use clap::Args;
use dev_support::{Build, check, root};
use std::path::PathBuf;
use std::process::Command;

const STAND_IN: &str = "/usr/bin/true";

#[derive(Args)]
pub struct Options {
    /// Take names and man pages from this program instead of building one, and pack no small binaries
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
}

/// Runs all checks, and stops at the first failure.
pub fn run(options: &Options) -> Result<()> {
    ensure!(nix::unistd::geteuid().is_root(), "installing packages needs root, also in a throwaway root");
    let mut program = match &options.binary {
        Some(path) => Program::new(path.canonicalize()?, None)?,
        None => Program::build(Build::Development)?,
    };
    let script = |name: &str| Command::new(root().join("packaging/tests").join(name));
    check(script("downgrade-cib.sh").arg(&program.built))?;

    for file in program.installed_files() {
        *file = STAND_IN.into();
    }
    let site = Site::build()?;
    let folder = tempfile::tempdir()?;
    let package = deb::make(&program, &site, Build::Development, folder.path())?;
    // The empty packages differ only in their names.
    let packages = std::fs::read_dir(folder.path())?.flatten().map(|entry| entry.path());
    let empty = packages.filter(|path| *path != package).min();
    check(
        Command::new("lintian")
            .args(["--allow-root", "--fail-on", "error,warning"])
            .arg(&package)
            .args(empty),
    )?;
    check(script("deb.sh").arg(&package))?;
    check(script("ubuntu.sh").arg(&package).arg(Linkage::read(&program.built)?.glibc.to_string()))?;
    // One of each family; together they have both directories for daemons.
    for distribution in [Distribution::El9, Distribution::Sles15] {
        check(script("rpm.sh").arg(rpm::make(
            &program,
            &site,
            distribution,
            Build::Development,
            folder.path(),
        )?))?;
    }
    println!("check-packages: all passed");
    Ok(())
}
