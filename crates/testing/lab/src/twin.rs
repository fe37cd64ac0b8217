// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab twin`: the same random administration under Systole and under Debian's Pacemaker. See docs/internals/twin.md.
//!
//! This file runs the rounds. `steps` draws their commands, with `edits` from the schema's `grammar` and with `values`. The `pair` of
//! clusters takes them, and `comparison` judges the agents' `calls`, apart from the improvements in `instances`.
//! The cells of `packages` and `vendors` run other people's services and agents, on `twins` of their own.

mod calls;
mod cluster;
mod comparison;
mod edits;
mod grammar;
mod instances;
mod packages;
mod pair;
mod steps;
mod twins;
mod values;
mod vendors;

use crate::release::Release;
use crate::runner::{Cell, Results, Runner, Slot, verdict};
use anyhow::{Context, Result, ensure};
use grammar::Grammar;
use pair::{Pace, Pair, Taken};
use rng::Rng;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use values::Values;

/// Its Pacemaker is the nearest to the one that Systole follows.
pub const RELEASE: Release = Release::Trixie;
/// More steps would leave little that still runs, and take long to replay.
const ROUND_STEPS: usize = 16;

#[derive(clap::Args)]
pub struct Options {
    /// Selects the edits, and the order of the steps with a package
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// The number of edits and commands
    #[arg(long, value_name = "N", default_value_t = 500)]
    edits: usize,
    /// Begin no further round after this time
    #[arg(long, value_name = "N")]
    minutes: Option<u64>,
    /// Begin with this round of the seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    round: u64,
    /// Take the steps in this file instead, one in each line; can be repeated
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seed", "edits", "minutes", "round"])]
    replay: Vec<PathBuf>,
    /// Take only these steps with a package, in this order
    #[arg(long, value_name = "STEP,...", value_delimiter = ',', value_parser = packages::step_named)]
    steps: Vec<&'static packages::Step>,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    ensure!(
        !runner.stack.is_debian(),
        "the twin always runs Debian's Pacemaker; --stack selects Systole's package"
    );
    let mut cells = vec![Cell::new("edits", |slot| match options.replay.as_slice() {
        [] => run_seed(runner, slot, options),
        files => replay_files(runner, slot, files),
    })];
    // The others need large images.
    if runner.arguments.has_patterns() || runner.arguments.list {
        cells.extend(packages::cells(runner, options.seed, &options.steps)?);
        cells.extend(vendors::cells(runner));
    }
    runner.run(cells)
}

fn replay_files(runner: &Runner, slot: &mut Slot, files: &[PathBuf]) -> Result<String> {
    let mut problems = Vec::new();
    for file in files {
        let round = replay_file(fresh_pair(runner, slot, Pace::Careful)?, file)?;
        println!("{}:\n{}", file.display(), round.report());
        problems.extend(round.differs().then(|| format!("{} differs", file.display())));
    }
    verdict(String::new(), problems)
}

/// Returns the clusters in their first state. They boot again only if they do not reach it.
fn fresh_pair<'a>(runner: &Runner, slot: &'a mut Slot, pace: Pace) -> Result<&'a mut Pair> {
    if let Some(Err(error)) = slot.inherited::<Pair>().map(|pair| pair.reset(pace)) {
        println!("booting new clusters: {error:#}");
        slot.discard();
    }
    let set_up = |pair: &mut Pair| pair.start().and_then(|()| pair.reset(Pace::Careful));
    slot.cluster(|paths| Pair::boot(paths, &runner.stack), set_up)
}

/// The steps of a round so far, each with its comparison.
#[derive(Default)]
struct Round(Vec<(String, Taken)>);

impl Round {
    fn take(&mut self, pair: &mut Pair, step: String, pace: Pace) -> Result<()> {
        let taken = pair.take(&step, pace).with_context(|| format!("{}{step}", self.report()))?;
        self.0.push((step, taken));
        Ok(())
    }

    fn has_ended(&self) -> bool {
        self.0.last().is_some_and(|(_, taken)| taken.ends_round())
    }

    fn differs(&self) -> bool {
        self.0.last().is_some_and(|(_, taken)| !taken.differences.is_empty())
    }

    /// Returns a file for `--replay`: the steps, with what they have shown as comments.
    fn report(&self) -> String {
        let mut lines = Vec::new();
        for (step, taken) in &self.0 {
            lines.push(format!("{step}\n"));
            lines.extend(
                taken.improvement.map(|improvement| format!("# documented: {}\n", improvement.row())),
            );
            lines.extend(taken.has_raced.then(|| "# an action has raced with an abort\n".to_owned()));
            lines.extend(taken.is_restless.then(|| "# Pacemaker does not settle\n".to_owned()));
            lines
                .extend(taken.differences.iter().flat_map(|it| it.lines()).map(|line| format!("# {line}\n")));
        }
        lines.concat()
    }
}

fn run_seed(runner: &Runner, slot: &mut Slot, options: &Options) -> Result<String> {
    let end = options.minutes.map(|minutes| Instant::now() + Duration::from_secs(60 * minutes));
    let (mut all, mut unrepeated, mut problems) = (Vec::new(), 0, Vec::new());
    for number in options.round.. {
        if all.len() >= options.edits || end.is_some_and(|end| Instant::now() > end) {
            break;
        }
        let (began, mut rng) = (Instant::now(), Rng::new(options.seed.rotate_left(32) ^ number));
        let most = ROUND_STEPS.min(options.edits - all.len());
        let round = draw_round(fresh_pair(runner, slot, Pace::Quick)?, &mut rng, most)?;
        let file = runner.paths().evidence("twin").join(format!("seed-{}-round-{number}", options.seed));
        std::fs::write(&file, round.report())?;
        println!("round {number}: {} steps in {} s", round.0.len(), began.elapsed().as_secs());
        if round.differs() {
            let again = replay_file(fresh_pair(runner, slot, Pace::Careful)?, &file)?;
            if again.differs() {
                println!("round {number} differs: --replay {}\n{}", file.display(), again.report());
                problems.push(format!("round {number} differs"));
            } else {
                println!("round {number} has differed, but not in its replay:\n{}", round.report());
                unrepeated += 1;
            }
        }
        all.extend(round.0.into_iter().map(|(_, taken)| taken));
    }
    verdict(format!("{}, {unrepeated} not repeated", summary(&all)), problems)
}

fn summary(all: &[Taken]) -> String {
    let count = |counts: fn(&Taken) -> bool| all.iter().filter(|taken| counts(taken)).count();
    format!(
        "{} edits, {} calls, {} plans, {} documented, {} raced, {} restless",
        all.len(),
        all.iter().map(|taken| taken.calls).sum::<usize>(),
        count(|taken| taken.has_plan),
        count(|taken| taken.improvement.is_some()),
        count(|taken| taken.has_raced),
        count(|taken| taken.is_restless),
    )
}

fn draw_round(pair: &mut Pair, rng: &mut Rng, most: usize) -> Result<Round> {
    let version = pair.systole().cib().attr("validate-with").context("the CIB names no schema")?;
    let grammar = Grammar::new(version.parse()?)?;
    let (mut round, mut subject) = (Round::default(), String::new());
    while round.0.len() < most && !round.has_ended() {
        let configuration = pair.systole().configuration()?;
        let mut values = Values { grammar: &grammar, configuration: &configuration, rng };
        if edits::primitives(&configuration).all(|primitive| primitive.id() != Some(&subject)) {
            subject = values.id_of(&["primitive"]);
        }
        let draw = if round.0.is_empty() { steps::condition } else { steps::next };
        round.take(pair, draw(&mut values, &subject), Pace::Quick)?;
    }
    Ok(round)
}

fn replay_file(pair: &mut Pair, file: &Path) -> Result<Round> {
    let text = std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
    let mut round = Round::default();
    for step in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if !round.has_ended() {
            round.take(pair, step.to_owned(), Pace::Careful)?;
        }
    }
    Ok(round)
}
