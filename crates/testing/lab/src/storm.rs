// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab storm`: every recipe of the manual under every kind of fault.
//!
//! `recipe`, `fault` and `change` are tables that know nothing of each other. A seed draws `episode`s from the faults, and each is a cell
//! for each recipe. `course` takes a `cluster` through an episode and reports what was seen from outside; `judges` and `control`
//! give the verdict on that.

mod change;
mod client;
mod cluster;
mod control;
mod course;
mod episode;
mod fault;
mod judges;
mod known;
mod recipe;
mod set_up;
mod strike;
mod watcher;

use crate::runner::{self, Cell, Results, Runner, Slot};
use crate::stack::Stack;
use anyhow::{Result, ensure};
use cluster::{Cluster, Manager};
use control::{Controls, Harm};
use episode::Episode;
use judges::Objection;
use known::Known;
use recipe::Recipe;
use rng::Rng;
use std::time::Duration;

/// No episode is shorter than this, so `--minutes` never runs out of them.
const EPISODES_PER_MINUTE: u64 = 3;

#[derive(clap::Args)]
pub struct Options {
    /// Selects the faults, their strengths, their targets and their instants
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The time for each recipe; the episode that is running then is completed
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    minutes: u64,
    /// Draw at most this many episodes
    #[arg(long, value_name = "N")]
    episodes: Option<u64>,
    /// Draw only faults that strike inside a change, such as a join
    #[arg(long)]
    changes: bool,
    /// Run this episode instead of drawn ones, such as 'slow-bmc:15@serving pause:12@serving' or 'cut@serving during:join'; may be repeated
    #[arg(long, value_name = "FAULTS", conflicts_with_all = ["changes", "episodes"])]
    episode: Vec<Episode>,
    /// Run the known faults instead; each must still fail
    #[arg(long, conflicts_with_all = ["seed", "episodes", "changes", "episode"])]
    known: bool,
}

struct Storm<'a> {
    stack: &'a Stack,
    known: Vec<Known>,
    controls: Controls,
}

impl Options {
    fn select_episodes(&self) -> Vec<Episode> {
        let count = self.episodes.unwrap_or(self.minutes * EPISODES_PER_MINUTE);
        if !self.episode.is_empty() {
            let rng = &mut Rng::new(self.seed);
            self.episode.iter().map(|episode| episode.clone().with_instant(rng)).collect()
        } else if self.changes {
            episode::draw_aimed(self.seed, count)
        } else {
            episode::draw(self.seed, count)
        }
    }
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    ensure!(!runner.stack.is_debian(), "the storm runs Debian's Pacemaker by itself, as a control");
    let storm = Storm { stack: &runner.stack, known: known::all()?, controls: Controls::default() };
    let episodes = options.select_episodes();
    let mut cells = Vec::new();
    for recipe in &recipe::ALL {
        if options.known {
            let known = storm.known.iter().filter(|known| known.concerns(recipe));
            cells.extend(
                (1..)
                    .zip(known)
                    .map(|(number, known)| storm.cell(recipe, number, known.episode(), Some(known))),
            );
        } else {
            let possible = (1..).zip(&episodes).filter(|(_, episode)| episode.applies_to(recipe));
            cells.extend(possible.map(|(number, episode)| storm.cell(recipe, number, episode, None)));
        }
    }
    runner.run_for(Duration::from_secs(options.minutes * 60), cells)
}

impl Storm<'_> {
    /// The cell fails on any objection that is not known, and also if none is `expected`'s.
    fn cell<'a>(
        &'a self,
        recipe: &'static Recipe,
        number: usize,
        episode: &'a Episode,
        expected: Option<&'a Known>,
    ) -> Cell<'a> {
        let steps = move |slot: &mut Slot| {
            let (summary, objections) = self.judge(slot, recipe, episode)?;
            slot.vouch();
            let is_expected = |known: &Known| objections.iter().any(|it| known.excuses(recipe, episode, it));
            ensure!(expected.is_none_or(is_expected), "this fault is gone: remove it from {}", known::FILE);
            let (mut entry, mut notes, mut problems) = (summary, String::new(), Vec::new());
            for objection in &objections {
                match self.known.iter().find(|known| known.excuses(recipe, episode, objection)) {
                    Some(known) => notes += &format!("\nknown, {}: {objection}", known.reason),
                    None => problems.push(objection.to_string()),
                }
            }
            if !notes.is_empty() {
                entry += "; known fault";
            }
            runner::verdict(format!("{entry}\n{episode}{notes}"), problems)
        };
        Cell::new(format!("{}/{number}/{}", recipe.name, episode.name()), steps)
            .about(episode)
            .sharing(recipe.name)
    }

    /// Returns the cell's entry in the table, and the objections of all judges.
    fn judge(
        &self,
        slot: &mut Slot,
        recipe: &'static Recipe,
        episode: &Episode,
    ) -> Result<(String, Vec<Objection>)> {
        let is_new = |it: &Objection| !self.known.iter().any(|known| known.excuses(recipe, episode, it));
        let mut run_ours = |objections: &mut Vec<Objection>| {
            let boot = |paths: &_| Cluster::boot(paths, self.stack, recipe, Manager::Systole);
            let cluster = slot.cluster(boot, Cluster::set_up)?;
            let (report, paths) = (course::run(cluster, episode)?, cluster.paths.clone());
            objections.extend(judges::objections(recipe, episode, &report));
            if objections.iter().any(is_new) {
                slot.keep_evidence();
            }
            if !report.is_reusable() {
                slot.discard();
            }
            anyhow::Ok((Harm::of(&report), paths))
        };
        let mut objections = Vec::new();
        let (first, paths) = run_ours(&mut objections)?;
        if objections.iter().any(is_new) {
            // No control can save the cell.
            return Ok((first.to_string(), objections));
        }
        let again = || run_ours(&mut objections).map(|(harm, _)| harm);
        let run_control = |manager| self.controls.run(&paths, self.stack, recipe, manager, episode);
        let comparison = control::compare(recipe, episode, first, again, run_control)?;
        objections.extend(comparison.objections);
        Ok((comparison.summary, objections))
    }
}
