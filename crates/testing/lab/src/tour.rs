// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab tour`: injects a series of faults into a realistic cluster.
//!
//! After each case, the cluster must settle with all resources running. The `checker` reports any resource that was
//! active twice, or was recovered before its node was fenced.

mod actions;
mod cases;
pub mod checker;
pub mod event;
pub mod steady_state;
pub mod testbed;
pub mod workload;

use self::checker::Violation;
use super::image;
use super::paths::LabPaths;
use anyhow::{Context, Result, bail, ensure};
use cases::Case;
pub use cases::FENCING_TIMEOUT;
pub use cases::sbd::Disk;
use std::io::Write as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use testbed::Testbed;
use workload::Workload;

/// The value of `--stack` that selects Debian's Pacemaker.
pub const DEBIAN: &str = "debian";

#[derive(clap::Args)]
pub struct Options {
    /// The stack to test: a package (systole_*.deb), or `debian` for Debian's Pacemaker
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<String>,
    /// Run only a few representative cases
    #[arg(long)]
    short: bool,
    /// Run the cases with databases, containers, guest nodes and remote nodes, which need a larger image
    #[arg(long, conflicts_with = "short")]
    services: bool,
    /// Run only cases whose names have this prefix
    #[arg(long, value_name = "NAME")]
    only: Vec<String>,
    /// List the cases, and run nothing
    #[arg(long)]
    list: bool,
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let cases = chosen(options)?;
    if options.list {
        for case in cases {
            println!("{:<24} {}", case.name, case.about);
        }
        return Ok(());
    }
    let mut tour = Tour { paths, stack: options.stack.as_deref(), testbed: None };
    let begin = Instant::now();
    let mut failed = Vec::new();
    for case in &cases {
        print!("{:<24} ", case.name);
        std::io::stdout().flush()?;
        if !tour.take(case)? {
            failed.push(case.name.as_str());
        }
    }
    let took = begin.elapsed().as_secs();
    ensure!(failed.is_empty(), "{} of {} cases failed: {}", failed.len(), cases.len(), failed.join(", "));
    println!("{} cases in {} min {} s: nothing was active twice", cases.len(), took / 60, took % 60);
    Ok(())
}

fn chosen(options: &Options) -> Result<Vec<Case>> {
    let wanted = |case: &Case| {
        let named = options.only.iter().any(|name| case.name.starts_with(name.as_str()));
        match options.only.is_empty() {
            true => {
                options.list || (case.workload.is_large == options.services && (!options.short || case.short))
            }
            false => named,
        }
    };
    let mut cases: Vec<Case> = cases::all().into_iter().filter(wanted).collect();
    ensure!(!cases.is_empty(), "there is no such case: cargo xtask lab tour --list");
    if options.stack.as_deref() == Some(DEBIAN) {
        cases.retain(|case| !case.needs_systole);
        ensure!(!cases.is_empty(), "these cases test what only Systole does: leave out --stack {DEBIAN}");
    }
    Ok(cases)
}

/// Builds the image of a stack unless it is up to date, and returns its name. `None` selects the newest package.
pub fn image(paths: &LabPaths, stack: Option<&str>) -> Result<String> {
    image_for(paths, stack, &workload::SITE)
}

/// Returns the name of a stack's image of this `kind`, and the package to install in it.
pub(crate) fn image_and_package(
    paths: &LabPaths,
    kind: &str,
    stack: Option<&str>,
) -> Result<(String, String)> {
    // Labs that run side by side may have different packages.
    let ours = format!("{kind}-of-{}", paths.name());
    Ok(match stack {
        Some(DEBIAN) => (format!("{kind}-debian"), "pacemaker".to_owned()),
        Some(file) if file.ends_with(".deb") => (ours, file.to_owned()),
        Some(other) => bail!("'{other}' is neither a .deb file nor '{DEBIAN}'"),
        None => (ours, newest_package()?.display().to_string()),
    })
}

fn image_for(paths: &LabPaths, stack: Option<&str>, workload: &Workload) -> Result<String> {
    let (name, package) = image_and_package(paths, "tour", stack)?;
    let mut items = vec![package.as_str(), "crmsh", "curl", "faketime", "fence-agents", "sbd"];
    let (mut name, mut script) = (name, include_str!("tour/agents.sh").to_owned());
    if workload.is_large {
        name = name.replacen("tour", "services", 1);
        items.extend(["postgresql", "podman"]);
        script.push_str(include_str!("tour/scenes/services.sh"));
        if stack == Some(DEBIAN) {
            script.push_str(include_str!("tour/scenes/debian.sh"));
        }
    }
    image::ensure_made(paths, &image::Options::new(&name, &items, &script))?;
    Ok(name)
}

/// Returns the newest package in target/deb.
pub fn newest_package() -> Result<PathBuf> {
    let folder = dev_support::root().join("target/deb");
    let files = std::fs::read_dir(&folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let packages = files.filter(|path| path.extension().is_some_and(|extension| extension == "deb"));
    let newest = packages.max_by_key(|path| path.metadata().and_then(|about| about.modified()).ok());
    newest.with_context(|| format!("there is no package in {}: cargo xtask deb", folder.display()))
}

struct Tour<'a> {
    paths: &'a LabPaths,
    stack: Option<&'a str>,
    /// The cluster of the previous case, if that passed.
    testbed: Option<Testbed>,
}

impl Tour<'_> {
    /// Runs a case, prints its result, and returns whether it passed.
    fn take(&mut self, case: &Case) -> Result<bool> {
        let mut is_new = false;
        let mut testbed = match self.testbed.take() {
            Some(testbed)
                if testbed.workload().name == case.workload.name
                    && testbed.members().len() == case.members
                    && testbed.remotes().len() == case.remotes =>
            {
                testbed
            }
            other => {
                // The old lab must stop before the next one boots.
                drop(other);
                is_new = true;
                let image = image_for(self.paths, self.stack, case.workload)?;
                Testbed::up_with(self.paths, &image, case.workload, case.members, case.remotes)?
            }
        };
        if is_new && let Err(error) = testbed.configure() {
            // Abort the tour: the remaining cases would fail in the same way.
            let kept = testbed.cite_evidence(&self.paths.evidence(&case.name));
            return Err(error.context(format!("the cluster failed to start ({kept})")));
        }
        let begin = Instant::now();
        let ran = (case.run)(&mut testbed).and_then(|()| testbed.settle());
        let took = begin.elapsed();
        let checker = testbed.read_trace()?;
        let (violations, outage) = (checker.take_violations(), checker.take_outage());
        if ran.is_ok() && violations.is_empty() {
            println!("{:>6.1} s   {}", took.as_secs_f64(), shown(outage));
            self.testbed = Some(testbed);
            return Ok(true);
        }
        println!("{:>6.1} s   FAILED", took.as_secs_f64());
        for Violation { at, what } in violations {
            println!("    at {:.3}: {what}", at.as_secs_f64());
        }
        if let Err(error) = ran {
            println!("    {error:#}");
        }
        println!("    {}", testbed.cite_evidence(&self.paths.evidence(&case.name)));
        Ok(false)
    }
}

fn shown(outage: Duration) -> String {
    if outage.is_zero() {
        "served all the time".to_owned()
    } else {
        format!("not served for {:.1} s", outage.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debian_is_spared_the_cases_that_need_systole() {
        let count = |stack: Option<&str>, short: bool, only: &[&str]| {
            let (stack, only) =
                (stack.map(str::to_owned), only.iter().map(|name| (*name).to_owned()).collect());
            let cases = chosen(&Options { stack, short, services: false, only, list: false });
            cases.ok().map(|cases| cases.iter().filter(|case| case.needs_systole).count())
        };
        assert_eq!(count(None, false, &[]), Some(5));
        assert_eq!(count(None, true, &[]), Some(1));
        assert_eq!(count(Some(DEBIAN), false, &[]), Some(0));
        assert_eq!(count(Some(DEBIAN), false, &["event-"]), None);
    }
}
