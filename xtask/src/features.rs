// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that Cargo selects the same features for a dependency whichever program it builds.
//!
//! A dependency with two feature sets is compiled twice, and so is every crate above it.

use anyhow::{Result, ensure};
use dev_support::{cargo, output};
use std::collections::BTreeSet;

const PROGRAMS: [&str; 6] = ["systole", "simulator", "xtask", "lab", "bench", "conformance"];

pub fn verify() -> Result<()> {
    // A crate that is built for macros too has a second feature set, which could hide a difference in the first.
    for (edges, own_edges) in
        [("normal,build,dev", "no-dev"), ("no-build,no-proc-macro", "no-dev,no-build,no-proc-macro")]
    {
        let all = resolve(&["--edges", edges, "--workspace"])?;
        for program in PROGRAMS {
            let own = resolve(&["--edges", own_edges, "--package", program])?;
            let different: Vec<&str> = own.difference(&all).map(String::as_str).collect();
            ensure!(
                different.is_empty(),
                "{program} has fewer features of these dependencies than the workspace's tests:\n{}\n\
                 Enable the missing ones in crates/workspace-hack; `cargo tree --workspace -e features -i NAME` lists them.",
                different.join("\n")
            );
        }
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
