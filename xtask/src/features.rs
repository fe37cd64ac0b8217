// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that Cargo selects the same features for a dependency whichever program it builds.
//!
//! A dependency with two feature sets is compiled twice, and so is every crate above it.

use anyhow::{Result, ensure};
use dev_support::{cargo, output};
use std::collections::BTreeSet;

const PROGRAMS: [&str; 6] = ["systole", "simulator", "xtask", "lab", "bench", "conformance"];

pub fn verify() -> Result<()> {
    let all = resolve(&["--workspace"])?;
    for program in PROGRAMS {
        let own = resolve(&["--edges", "no-dev", "--package", program])?;
        let different: Vec<&str> = own.difference(&all).map(String::as_str).collect();
        ensure!(
            different.is_empty(),
            "{program} has fewer features of these dependencies than the workspace's tests:\n{}\n\
             Enable the missing ones in crates/workspace-hack; `cargo tree --workspace -e features -i NAME` lists them.",
            different.join("\n")
        );
    }
    println!("features: {} programs share their dependencies' builds", PROGRAMS.len());
    Ok(())
}

/// Returns each dependency of the selected packages, with its features.
fn resolve(selection: &[&str]) -> Result<BTreeSet<String>> {
    let tree =
        output(cargo().args(["tree", "--locked", "--prefix=none", "--format={p} [{f}]"]).args(selection))?;
    Ok(tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
}
