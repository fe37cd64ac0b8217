// SPDX-License-Identifier: GPL-2.0-or-later
//! `site`: the manual as HTML, with search. Its builder is the workspace in `site/`, which is compiled when it is first needed.

use crate::install::copy_tree;
use anyhow::Result;
use clap::Args;
use dev_support::{cargo, check, root};
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

#[derive(Args)]
pub struct Options {
    /// The output directory; an earlier site in it is replaced
    #[arg(long, default_value_os_t = root().join("target/site"))]
    into: PathBuf,
}

/// Builds the site, and fails if a link is dead.
pub fn run(options: &Options) -> Result<()> {
    build_into(&std::path::absolute(&options.into)?)?;
    println!("made {}", options.into.join("index.html").display());
    Ok(())
}

/// A site for installation. It is built once for all packages of a task.
pub struct Site(TempDir);

impl Site {
    pub fn build() -> Result<Site> {
        let folder = tempfile::tempdir()?;
        build_into(folder.path()).map(|()| Site(folder))
    }

    /// Copies it to where `systole web` looks for it.
    pub fn lay(&self, prefix: &Path) -> Result<()> {
        copy_tree(self.0.path(), &prefix.join("share/doc/systole/html"))
    }

    /// Returns the licences of its scripts, styles and icons.
    pub fn notices(&self) -> Result<String> {
        Ok(std::fs::read_to_string(self.0.path().join("notices.txt"))?)
    }
}

/// Returns a Cargo command for the builder's workspace.
pub fn builder_cargo(subcommand: &str) -> Command {
    let mut command = cargo();
    command.args([subcommand, "--manifest-path", "site/Cargo.toml"]);
    command
}

fn build_into(folder: &Path) -> Result<()> {
    check(builder_cargo("run").args(["--locked", "--"]).arg(root()).arg(folder))
}
