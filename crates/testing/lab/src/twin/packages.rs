// SPDX-License-Identifier: GPL-2.0-or-later
//! The cells that run Debian's packages under both stacks, as the packages leave their units.
//!
//! Each `site` has a service of the `catalog`, and takes the administrators' `steps`. A `watcher` sees the `harm` of each.

mod catalog;
mod harm;
mod site;
mod steps;
mod watcher;

use super::twins::Twins;
use crate::image;
use crate::runner::{Cell, Runner, Slot, verdict};
use crate::stack::Stack;
use crate::wait;
use anyhow::{Context, Result, ensure};
use catalog::Package;
use harm::{Harm, SecondCopy};
use rng::Rng;
use site::Site;
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;
pub use steps::{Step, named as step_named};

/// A run of only these packages needs a much smaller image.
const SMALL: [&str; 4] = ["openvpn", "anacron", "fcgiwrap", "nginx"];
/// Systole settles sooner, so what merely takes its time gets this much more there: more than a timer's job has left.
const LATE_TIMEOUT: Duration = Duration::from_secs(30);

fn cell_name(package: &Package) -> String {
    format!("package/{}", package.name)
}

/// `chosen` replaces the steps that `seed` draws, unless it is empty.
pub fn cells<'a>(runner: &'a Runner, seed: u64, chosen: &[&'static Step]) -> Result<Vec<Cell<'a>>> {
    let mut large = catalog::all()?.into_iter().filter(|package| !SMALL.contains(&package.name));
    let names = BTreeSet::from_iter(catalog::all()?.iter().map(cell_name));
    let needs_all = large.any(|package| runner.arguments.selects(&cell_name(&package), &names));
    let cell = |package: Package| {
        let mut rng = Rng::new(seed.rotate_left(32) ^ u64::from(model::fnv::hash_32(package.name)));
        let steps = if chosen.is_empty() { steps::draw(&mut rng) } else { chosen.to_vec() };
        let (name, shape) = (cell_name(&package), package.shape);
        let run = move |slot: &mut Slot| {
            let boot = |paths: &_, stack: &Stack| Site::boot(paths, &image(stack, needs_all)?);
            let sites = slot.cluster(
                |paths| Twins::boot(paths, &runner.stack, boot),
                |sites| sites.both(Site::start).map(drop),
            )?;
            let mut all = Vec::new();
            let ended = take_all(sites, &package, &steps, &mut all);
            if ended.is_ok() {
                slot.vouch();
            }
            judge(&all, ended)
        };
        Cell::new(name, run).about(shape).sharing("packages")
    };
    Ok(catalog::all()?.into_iter().map(cell).collect())
}

/// Returns the image of a stack. Both lie on one with the packages, which outlasts a new build of Systole.
fn image(stack: &Stack, needs_all: bool) -> Result<String> {
    let name = if needs_all { "twin-packages" } else { "twin-small-packages" };
    let packages = catalog::all()?.into_iter().filter(|package| needs_all || SMALL.contains(&package.name));
    let debs = BTreeSet::from_iter(packages.flat_map(|package| package.debs.split(' ')).chain(["logrotate"]));
    let debs = Vec::from_iter(debs);
    let script = format!("set -- {}\n{}", debs.join(" "), include_str!("packages/image.sh"));
    image::ensure_made(stack.paths(), &image::Options::new(name, &debs, &script))?;
    let script =
        "systemctl --quiet enable pacemaker; systemctl --quiet disable sbd sbd_remote 2> /dev/null || :";
    stack.image_on(Some(name), name, &[], script)
}

/// A step under both stacks.
struct Comparison {
    step: &'static str,
    ours: Harm,
    theirs: Harm,
    is_repeated: bool,
    /// A command has failed only under Systole.
    is_refused: bool,
    has_socket: bool,
}

impl Comparison {
    fn is_worse(&self) -> bool {
        // Whatever Pacemaker does, no step is a reason for fencing, and no client for a second copy.
        let is_revived =
            self.has_socket && self.step == "standby-client" && self.ours.second_copy == SecondCopy::Lasting;
        self.ours.exceeds(&self.theirs) || self.ours.is_fenced || is_revived
    }

    /// Whether the step fails its cell. A ban needs no repetition: it changes how soon the cluster reacts the next time.
    fn is_proven_worse(&self) -> bool {
        self.is_repeated && self.is_worse() || self.ours.is_banned && !self.theirs.is_banned
    }

    fn is_better(&self) -> bool {
        self.theirs.exceeds(&self.ours) && !self.is_worse()
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Comparison { step, ours, theirs, is_refused, .. } = self;
        let refusal = if *is_refused { "a command fails, " } else { "" };
        write!(out, "{step}: Systole: {refusal}{ours}; Pacemaker: {theirs}")
    }
}

/// Adds each step's comparison to `all`. One that has cost Systole more is taken again, since harm may depend on a race.
fn take_all(
    sites: &mut Twins<Site>,
    package: &Package,
    steps: &[&'static Step],
    all: &mut Vec<Comparison>,
) -> Result<()> {
    for &step in [&steps::ADOPT].iter().chain(steps) {
        for is_repeated in [false, true] {
            if step.name == steps::ADOPT.name {
                sites.both(|site| site.choose(package))?;
            }
            let comparison = take(sites, package, step, is_repeated).context(step.name)?;
            let is_in_doubt = comparison.is_worse() && !comparison.is_proven_worse();
            sites.systole.note(&comparison.to_string());
            all.push(comparison);
            sites.both(Site::repair).with_context(|| format!("after {}", step.name))?;
            if !is_in_doubt {
                break;
            }
        }
    }
    Ok(())
}

fn take(sites: &mut Twins<Site>, package: &Package, step: &Step, is_repeated: bool) -> Result<Comparison> {
    let (we_succeed, they_succeed) = sites.both(|site| site.take(step))?;
    let theirs = sites.pacemaker.harm()?;
    let late = wait::retry(LATE_TIMEOUT, Duration::from_secs(1), || {
        let ours = sites.systole.harm()?;
        ensure!(!ours.lasts() || !ours.exceeds(&theirs), "{ours}");
        Ok(ours)
    });
    let ours = late.or_else(|_| sites.systole.harm())?;
    Ok(Comparison {
        step: step.name,
        ours,
        theirs,
        is_repeated,
        is_refused: they_succeed && !we_succeed,
        has_socket: package.has_socket(),
    })
}

fn judge(all: &[Comparison], ended: Result<()>) -> Result<String> {
    let lines = String::from_iter(all.iter().map(|comparison| format!("\n{comparison}")));
    let worse = all.iter().filter(|comparison| comparison.is_proven_worse());
    let problems = worse.map(|comparison| format!("worse than Pacemaker: {}", comparison.step));
    verdict(summary(all) + &lines, problems.chain(ended.err().map(|error| format!("{error:#}"))))
}

fn summary(all: &[Comparison]) -> String {
    let mut parts = vec![format!("{} steps", all.iter().filter(|it| !it.is_repeated).count())];
    let mut add = |title: &str, counts: fn(&Comparison) -> bool| {
        let names = BTreeSet::from_iter(all.iter().filter(|it| counts(it)).map(|it| it.step));
        parts.extend((!names.is_empty()).then(|| format!("{title}: {}", Vec::from_iter(names).join(" "))));
    };
    add("better", Comparison::is_better);
    add("a command fails", |comparison| comparison.is_refused);
    add("worse only once", |comparison| comparison.is_repeated && !comparison.is_worse());
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_catalog_has_the_small_packages() {
        let all = catalog::all().unwrap();
        assert!(SMALL.iter().all(|name| all.iter().any(|package| package.name == *name)));
    }
}
