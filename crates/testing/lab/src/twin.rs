// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab twin`: the same random administration under Systole and under Debian's Pacemaker. See docs/internals/twin.md.
//!
//! This file runs the rounds. `steps` draws their commands, with `edits` from the schema's `grammar` and with `values`. The `pair` of
//! clusters takes them, and `comparison` judges the agents' `calls`.

mod calls;
mod cluster;
mod comparison;
mod edits;
mod grammar;
mod pair;
mod steps;
mod values;

use crate::release::Release;
use crate::runner::{Cell, Results, Runner, Slot, verdict};
use anyhow::{Context, Result, ensure};
use grammar::Grammar;
use pair::{Pace, Pair, Verdict};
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
    /// Selects the edits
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
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    ensure!(
        !runner.stack.is_debian(),
        "the twin always runs Debian's Pacemaker; --stack selects Systole's package"
    );
    if options.replay.is_empty() {
        return runner
            .run([Cell::new(format!("seed-{}", options.seed), |slot| run_seed(runner, slot, options))]);
    }
    runner.run([Cell::new("replay", |slot| {
        let mut problems = Vec::new();
        for file in &options.replay {
            problems.extend(replay_file(fresh_pair(runner, slot, Pace::Careful)?, file)?);
        }
        verdict(String::new(), problems)
    })])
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

fn run_seed(runner: &Runner, slot: &mut Slot, options: &Options) -> Result<String> {
    let end = options.minutes.map(|minutes| Instant::now() + Duration::from_secs(60 * minutes));
    let (mut edits, mut unrepeated, mut problems) = (0, 0, Vec::new());
    for round in options.round.. {
        if edits >= options.edits || end.is_some_and(|end| Instant::now() > end) {
            break;
        }
        let (began, mut rng) = (Instant::now(), Rng::new(options.seed.rotate_left(32) ^ round));
        let pair = fresh_pair(runner, slot, Pace::Quick)?;
        let (steps, outcome) = draw_round(pair, &mut rng, ROUND_STEPS.min(options.edits - edits))?;
        edits += steps.len();
        println!("round {round}: {} steps in {} s", steps.len(), began.elapsed().as_secs());
        let Verdict::Different(first) = outcome else { continue };
        let (count, differences, remark) = match replay(fresh_pair(runner, slot, Pace::Careful)?, &steps)? {
            (count, Verdict::Different(again)) => {
                problems.push(format!("round {round} differs"));
                (count, again, "differs")
            }
            _ => {
                unrepeated += 1;
                (steps.len(), first, "has differed, but not in its replay")
            }
        };
        let report = report(&steps[..count], &differences);
        let file = runner.paths().evidence("twin").join(format!("seed-{}-round-{round}", options.seed));
        std::fs::write(&file, &report)?;
        println!("round {round} {remark}: --replay {}\n{report}", file.display());
    }
    let (calls, plans) = slot.inherited::<Pair>().map_or((0, 0), |pair| (pair.calls, pair.plans));
    verdict(
        format!("{edits} edits, {calls} calls, {plans} plans, {unrepeated} differences not repeated"),
        problems,
    )
}

/// Draws and takes steps until the clusters differ. Returns the steps, and the last one's verdict.
fn draw_round(pair: &mut Pair, rng: &mut Rng, most: usize) -> Result<(Vec<String>, Verdict)> {
    let version = pair.systole.cib().attr("validate-with").context("the CIB names no schema")?;
    let grammar = Grammar::new(version.parse()?)?;
    let (mut steps, mut subject) = (Vec::new(), String::new());
    while steps.len() < most {
        let configuration = pair.systole.configuration()?;
        let mut values = Values { grammar: &grammar, configuration: &configuration, rng };
        if edits::primitives(&configuration).all(|primitive| primitive.id() != Some(&subject)) {
            subject = values.id_of(&["primitive"]);
        }
        let step = if steps.is_empty() {
            steps::condition(&mut values, &subject)
        } else {
            steps::next(&mut values, &subject)
        };
        let verdict =
            pair.take(&step, Pace::Quick).with_context(|| report(&steps, std::slice::from_ref(&step)))?;
        steps.push(step);
        if !matches!(verdict, Verdict::Same) {
            return Ok((steps, verdict));
        }
    }
    Ok((steps, Verdict::Same))
}

/// Takes steps until the clusters differ. Returns how many it has taken, and the last one's verdict.
fn replay(pair: &mut Pair, steps: &[String]) -> Result<(usize, Verdict)> {
    for (index, step) in steps.iter().enumerate() {
        match pair.take(step, Pace::Careful)? {
            Verdict::Same => {}
            verdict => return Ok((index + 1, verdict)),
        }
    }
    Ok((steps.len(), Verdict::Same))
}

/// Returns the report if the clusters differ.
fn replay_file(pair: &mut Pair, file: &Path) -> Result<Option<String>> {
    let text = std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
    let steps = Vec::from_iter(
        text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned),
    );
    Ok(match replay(pair, &steps)? {
        (count, Verdict::Different(differences)) => {
            Some(format!("{}:\n{}", file.display(), report(&steps[..count], &differences)))
        }
        _ => None,
    })
}

/// Returns a file for `--replay`: the steps, and as comments the differences after the last.
fn report(steps: &[String], differences: &[String]) -> String {
    let comments =
        differences.iter().flat_map(|difference| difference.lines()).map(|line| format!("# {line}\n"));
    steps.iter().map(|step| format!("{step}\n")).chain(comments).collect()
}
