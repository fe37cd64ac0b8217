// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab tour`: a cluster as people run it, broken in many ways, one after the other.
//!
//! After each case, the cluster has to come to rest with everything running once, and a judge says whether anything was ever
//! active twice, or recovered before its node was fenced. Decides: what is run, and what is said of it. Leaves to others: the
//! cases, the cluster they find (`stage`), the judgement (`judge`).

mod acts;
mod cases;
pub mod event;
pub mod judge;
pub mod rest;
pub mod scene;
pub mod stage;

use super::image;
use super::place::Place;
use anyhow::{Context, Result, bail, ensure};
use cases::Case;
pub use cases::FENCED;
pub use cases::sbd::Disk;
use judge::Wrong;
use scene::Scene;
use stage::Stage;
use std::io::Write as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Debian's own packages, as a stack.
pub const DEBIAN: &str = "debian";

#[derive(clap::Args)]
pub struct Options {
    /// What is to be toured: a package (systole_*.deb), or `debian` for Debian's own Pacemaker
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<String>,
    /// Only the few cases that show most
    #[arg(long)]
    short: bool,
    /// The cases with databases, containers, guests and remote nodes, whose image is a larger one
    #[arg(long, conflicts_with = "short")]
    services: bool,
    /// Only cases whose names begin so
    #[arg(long, value_name = "NAME")]
    only: Vec<String>,
    /// Say what there is, and run nothing
    #[arg(long)]
    list: bool,
}

pub fn run(place: &Place, options: &Options) -> Result<()> {
    let cases = chosen(options)?;
    if options.list {
        for case in cases {
            println!("{:<24} {}", case.name, case.about);
        }
        return Ok(());
    }
    let mut tour = Tour { place, stack: options.stack.as_deref(), stage: None };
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
                options.list || (case.scene.is_large == options.services && (!options.short || case.short))
            }
            false => named,
        }
    };
    let cases: Vec<Case> = cases::all().into_iter().filter(wanted).collect();
    ensure!(!cases.is_empty(), "there is no such case: cargo xtask lab tour --list");
    Ok(cases)
}

/// Makes the image of a stack, unless it is there; gives its name.
pub fn image(place: &Place, stack: Option<&str>) -> Result<String> {
    image_for(place, stack, &scene::SITE)
}

fn image_for(place: &Place, stack: Option<&str>, scene: &Scene) -> Result<String> {
    // Labs that run side by side may have different packages.
    let ours = format!("tour-of-{}", place.name());
    let (name, package) = match stack {
        Some(DEBIAN) => ("tour-debian".to_owned(), "pacemaker".to_owned()),
        Some(file) if file.ends_with(".deb") => (ours, file.to_owned()),
        Some(other) => bail!("'{other}' is neither a package's file nor '{DEBIAN}'"),
        None => (ours, newest_package()?.display().to_string()),
    };
    let mut things = vec![package.as_str(), "crmsh", "faketime", "fence-agents", "sbd"];
    let (mut name, mut script) = (name, include_str!("tour/agents.sh").to_owned());
    if scene.is_large {
        name = name.replacen("tour", "services", 1);
        things.extend(["postgresql", "podman"]);
        script.push_str(include_str!("tour/scenes/services.sh"));
        if stack == Some(DEBIAN) {
            script.push_str(include_str!("tour/scenes/debian.sh"));
        }
    }
    image::ensure_made(place, &image::Options::new(&name, &things, &script))?;
    Ok(name)
}

/// The package made last.
pub fn newest_package() -> Result<PathBuf> {
    let folder = dev_support::root().join("target/deb");
    let files = std::fs::read_dir(&folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let packages = files.filter(|path| path.extension().is_some_and(|extension| extension == "deb"));
    let newest = packages.max_by_key(|path| path.metadata().and_then(|about| about.modified()).ok());
    newest.with_context(|| format!("there is no package in {}: cargo xtask deb", folder.display()))
}

struct Tour<'a> {
    place: &'a Place,
    stack: Option<&'a str>,
    /// The cluster as the last case has left it, if that was good.
    stage: Option<Stage>,
}

impl Tour<'_> {
    /// Runs a case and says how it went: whether it was good.
    fn take(&mut self, case: &Case) -> Result<bool> {
        let mut stage = match self.stage.take() {
            Some(stage)
                if stage.scene().name == case.scene.name
                    && stage.members().len() == case.members
                    && stage.remotes().len() == case.remotes =>
            {
                stage
            }
            other => {
                // One cluster must be gone before the next one comes.
                drop(other);
                let image = image_for(self.place, self.stack, case.scene)?;
                Stage::up_with(self.place, &image, case.scene, case.members, case.remotes)?
            }
        };
        if !stage.is_configured()
            && let Err(error) = stage.configure()
        {
            // No other case would find a better one.
            let kept = self.keep_evidence(&stage, case);
            return Err(error.context(format!("the cluster does not come up ({kept})")));
        }
        let begin = Instant::now();
        let ran = (case.run)(&mut stage).and_then(|()| stage.come_to_rest());
        let took = begin.elapsed();
        let judge = stage.look()?;
        let (wrongs, outage) = (judge.take_wrongs(), judge.take_outage());
        if ran.is_ok() && wrongs.is_empty() {
            println!("{:>6.1} s   {}", took.as_secs_f64(), shown(outage));
            self.stage = Some(stage);
            return Ok(true);
        }
        println!("{:>6.1} s   FAILED", took.as_secs_f64());
        for Wrong { at, what } in wrongs {
            println!("    at {:.3}: {what}", at.as_secs_f64());
        }
        if let Err(error) = ran {
            println!("    {error:#}");
        }
        println!("    {}", self.keep_evidence(&stage, case));
        Ok(false)
    }

    /// Says where it is.
    fn keep_evidence(&self, stage: &Stage, case: &Case) -> String {
        let folder = self.place.evidence(&case.name);
        match stage.keep_evidence(&folder) {
            Ok(()) => format!("journals, CIB and trace: {}", folder.display()),
            Err(error) => format!("the evidence is lost: {error:#}"),
        }
    }
}

fn shown(outage: Duration) -> String {
    if outage.is_zero() {
        "served all the time".to_owned()
    } else {
        format!("not served for {:.1} s", outage.as_secs_f64())
    }
}
