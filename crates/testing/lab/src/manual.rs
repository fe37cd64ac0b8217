// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab manual`: types the commands of the installation page and of the recipes, and tests the resulting clusters.

mod install;
mod page;
mod recipe;

use crate::jobs;
use crate::paths::LabPaths;
use crate::tour::testbed::Testbed;
use anyhow::{Result, anyhow, ensure};
use std::path::Path;
use std::time::Duration;

const INSTALL: &str = "install";

/// The limit of each command and each wait, long enough for emulated machines.
pub(crate) const STEP_TIMEOUT: Duration = Duration::from_secs(420);

#[derive(clap::Args)]
pub struct Options {
    /// Test only these pages
    #[arg(value_name = "PAGE", value_parser = all_pages())]
    pages: Vec<String>,
    /// The package to test, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    stack: Option<String>,
    /// The number of labs that run side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    jobs: u8,
}

fn all_pages() -> Vec<&'static str> {
    [INSTALL].into_iter().chain(recipe::ALL.iter().map(|it| it.name)).collect()
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let mut pages = all_pages();
    pages.retain(|page| options.pages.is_empty() || options.pages.iter().any(|it| it == page));
    let passed =
        jobs::share(options.jobs, &pages, |lab, name| test_page(paths, lab, name, options.stack.as_deref()))?;
    let failed = passed.iter().filter(|it| !**it).count();
    ensure!(failed == 0, "{failed} of {} pages failed", pages.len());
    println!("{} pages passed", pages.len());
    Ok(())
}

/// Prints the page's result, and returns whether it has passed.
pub(crate) fn test_page(paths: &LabPaths, lab: usize, name: &str, stack: Option<&str>) -> Result<bool> {
    let (image, package) = crate::tour::image_and_package(paths, name, stack)?;
    let (lab, recipe) = (paths.sibling(lab)?, recipe::ALL.iter().find(|it| it.name == name));
    let mut testbed = match recipe {
        Some(recipe) => recipe.boot(&lab, &image, &package)?,
        None => install::boot(&lab, &image, &package)?,
    };
    let result = match recipe {
        Some(recipe) => recipe.test(&mut testbed),
        None => install::test(&mut testbed),
    };
    report(&testbed, name, &result, &paths.evidence(&format!("manual/{name}")))
}

/// Prints a summary, or keeps the evidence of a failure. Returns whether the case has passed.
pub(crate) fn report(testbed: &Testbed, name: &str, result: &Result<String>, folder: &Path) -> Result<bool> {
    match result {
        Ok(summary) => println!("{name}: {summary}"),
        Err(error) => {
            println!("{name}: FAILED: {error:#}\n    see {}", folder.display());
            testbed.keep_evidence(folder)?;
        }
    }
    Ok(result.is_ok())
}

/// Repeats an attempt until it succeeds.
pub(crate) fn eventually<T>(attempt: impl FnMut() -> Result<T>) -> Result<T> {
    crate::wait::retry(STEP_TIMEOUT, Duration::from_secs(3), attempt)
}

/// Returns a node on which the trace has the resource running.
pub(crate) fn host_of(testbed: &mut Testbed, resource: &str) -> Result<String> {
    let node = testbed.read_trace()?.runs(resource).first().map(|node| (*node).to_owned());
    node.ok_or_else(|| anyhow!("{resource} does not run"))
}

pub(crate) fn until_online(testbed: &Testbed) -> Result<()> {
    eventually(|| testbed.is_online().then_some(()).ok_or_else(|| anyhow!("not all nodes are online")))
}
