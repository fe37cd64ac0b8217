// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds the manual as a site with search, and fails if one of its links is dead.
//!
//! mdBook renders the pages. This program gives it the table of contents from `docs/README.md`, and moves the pages from their
//! places in the checkout to those in the site.

mod check;
mod contents;
mod page;
mod paths;
mod render;

use anyhow::{Result, bail, ensure};
use std::path::PathBuf;

fn main() -> Result<()> {
    let arguments: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [checkout, site] = arguments.as_slice() else { bail!("usage: systole-site CHECKOUT FOLDER") };
    render::render(checkout, site)?;
    let faults = check::faults(site)?;
    ensure!(faults.is_empty(), "the site in {} is faulty:\n{}", site.display(), faults.join("\n"));
    Ok(())
}
