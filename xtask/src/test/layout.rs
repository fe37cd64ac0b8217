// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that a crate has at most one integration test program, and that it includes every file in `tests`.

use anyhow::{Result, ensure};
use dev_support::root;
use std::fs;
use std::path::{Path, PathBuf};

pub fn verify() -> Result<()> {
    let layers = entries(&root().join("crates"));
    let crates = layers.iter().flat_map(|layer| entries(layer)).chain(layers.clone());
    let mut programs = 0;
    for folder in crates.map(|package| package.join("tests")) {
        let sources = entries(&folder);
        let Ok(main) = fs::read_to_string(folder.join("main.rs")) else {
            // Cargo makes a program of each of these.
            let count = sources.iter().filter(|path| is_rust(path) || path.join("main.rs").exists()).count();
            ensure!(count <= 1, "{} has {count} test programs: make them modules of one", folder.display());
            programs += count;
            continue;
        };
        for path in sources.iter().filter(|path| is_rust(path) || path.join("mod.rs").exists()) {
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            let is_included = name == "main" || main.contains(&format!("mod {name};"));
            ensure!(
                is_included,
                "{} is never compiled: add `mod {name};` to main.rs beside it",
                path.display()
            );
        }
        programs += 1;
    }
    println!("test layout: {programs} integration test programs");
    Ok(())
}

fn is_rust(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "rs")
}

/// Lists a folder; one that does not exist is empty.
fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
