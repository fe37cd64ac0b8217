// SPDX-License-Identifier: GPL-2.0-or-later
//! `verify` runs all checks, and `fix` applies the corrections that can be automated.

use crate::site::{Site, builder_cargo};
use crate::{features, fuzz, layers, purity, schema, test};
use anyhow::Result;
use clap::Args;
use dev_support::{cargo, check, root};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::time::Instant;

#[derive(Args)]
pub struct Options {
    /// Skip rustdoc and the tests
    #[arg(long)]
    quick: bool,
    /// Fail if a test is skipped
    #[arg(long)]
    no_skips: bool,
}

/// Runs the checks, and stops at the first step that fails.
pub fn run(options: &Options) -> Result<()> {
    layers::verify()?;
    features::verify()?;
    purity::verify()?;
    test::layout::verify()?;
    fuzz::verify()?;
    licences()?;
    schema::verify()?;
    step("format");
    check(cargo().args(["fmt", "--all", "--check"]))?;
    check(builder_cargo("fmt").arg("--check"))?;
    step("lints");
    check(cargo().args([
        "clippy",
        "--quiet",
        "--workspace",
        "--all-targets",
        "--all-features",
        "--locked",
        "--",
        "-D",
        "warnings",
    ]))?;
    check(builder_cargo("clippy").args(["--quiet", "--all-targets", "--locked", "--", "-D", "warnings"]))?;
    if !options.quick {
        step("docs");
        check(
            cargo()
                .args(["doc", "--quiet", "--workspace", "--no-deps", "--document-private-items", "--locked"])
                .env("RUSTDOCFLAGS", "-D warnings"),
        )?;
        step("tests");
        check(builder_cargo("test").args(["--quiet", "--locked"]))?;
        // Building it checks its links.
        Site::build()?;
        test::run_all(options.no_skips)?;
    }
    step("done");
    println!("verify: no check failed");
    Ok(())
}

/// Regenerates the schemas, applies the lints' suggestions and formats the code.
pub fn fix() -> Result<()> {
    schema::run()?;
    check(cargo().args(["clippy", "--quiet", "--workspace", "--all-targets", "--fix", "--allow-dirty"]))?;
    check(cargo().args(["fmt", "--all"]))?;
    check(&mut builder_cargo("fmt"))
}

/// Prints the next step with the time elapsed.
fn step(name: &str) {
    static BEGIN: OnceLock<Instant> = OnceLock::new();
    let elapsed = BEGIN.get_or_init(Instant::now).elapsed().as_secs();
    println!("== {name}, after {} min {} s", elapsed / 60, elapsed % 60);
}

/// Checks that every source file has an SPDX line, and every Rust file a module comment.
fn licences() -> Result<()> {
    let mut wrong = Vec::new();
    let listing = Command::new("git").args(["ls-files", "-z"]).current_dir(root()).output();
    let files = match listing {
        Ok(output) if output.status.success() => {
            let names = String::from_utf8_lossy(&output.stdout).into_owned();
            names.split('\0').filter(|name| !name.is_empty()).map(|name| root().join(name)).collect()
        }
        // Not a git checkout (an unpacked release): all that is there.
        _ => everything(&root())?,
    };
    for path in files.iter().filter(|path| path.is_file()) {
        let Some(extension) = path.extension().and_then(|extension| extension.to_str()) else { continue };
        if !matches!(extension, "rs" | "sh" | "toml") {
            continue;
        }
        let text = std::fs::read_to_string(path)?;
        // Scripts have their interpreter in the first line.
        if !text.lines().take(2).any(|line| line.contains("SPDX-License-Identifier: GPL-2.0-or-later")) {
            wrong.push(format!("{}: no SPDX line at its head", path.display()));
        }
        if extension == "rs" && !text.lines().nth(1).is_some_and(|line| line.starts_with("//!")) {
            wrong.push(format!("{}: no module comment (//!) below its SPDX line", path.display()));
        }
    }
    anyhow::ensure!(wrong.is_empty(), "{}", wrong.join("\n"));
    println!("licences: {} files checked", files.len());
    Ok(())
}

fn everything(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default();
        if path.is_dir() && name != "target" && name != ".git" {
            found.extend(everything(&path)?);
        } else if path.is_file() {
            found.push(path);
        }
    }
    Ok(found)
}
