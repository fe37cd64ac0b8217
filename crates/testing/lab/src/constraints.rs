// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab constraints`: random configurations under random faults, judged by the crate `checker`.
//!
//! With Debian's Pacemaker, this calibrates the checker: a rule that Pacemaker breaks demands too much.

mod cluster;
mod faults;

use crate::runner::{Cell, Results, Runner, Slot, verdict};
use crate::stack::Stack;
use anyhow::{Context, Result, anyhow};
use checker::{Checker, Configuration, Rule, Violation};
use rng::Rng;
use std::path::{Path, PathBuf};
use std::time::Duration;
use xml::Element;

/// The longest time from an event to the cluster's next action, on a busy host.
const LATENCY: Duration = Duration::from_secs(6);

#[derive(clap::Args)]
pub struct Options {
    /// The seed of the first configuration
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,
    /// The number of configurations
    #[arg(long, value_name = "N", default_value_t = 30)]
    count: u16,
    /// The number of rounds of faults and repairs in each
    #[arg(long, value_name = "N", default_value_t = 3)]
    rounds: usize,
    /// Boot nothing, and judge what earlier runs have kept in these directories
    #[arg(long, value_name = "DIR", num_args = 1.., exclusive = true)]
    judge: Vec<PathBuf>,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    if !options.judge.is_empty() {
        // Not as cells, which would replace the evidence that they judge.
        let problems = options.judge.iter().map(|folder| judge_kept(folder)).collect::<Result<Vec<_>>>()?;
        println!("{}", verdict(format!("{} traces judged", problems.len()), problems.concat())?);
        return Ok(Results::default());
    }
    let seeds = (0..options.count).map(|index| options.seed.wrapping_add(index.into()));
    runner.run(
        seeds.map(|seed| Cell::new(seed, move |slot| run_seed(slot, &runner.stack, seed, options.rounds))),
    )
}

fn run_seed(slot: &mut Slot, stack: &Stack, seed: u64, rounds: usize) -> Result<String> {
    let testbed =
        slot.cluster(|paths| cluster::boot(paths, &stack.image("constraints", &[], "")?), |_| Ok(()))?;
    let (mut rng, sample) = (Rng::new(seed), cluster::sample(testbed, seed));
    let configuration = cluster::configuration(testbed, &sample, seed);
    let ran = cluster::configure(testbed, &sample, &configuration)
        .and_then(|()| (0..rounds).try_for_each(|_| faults::round(testbed, &sample, &mut rng)));
    let mut problems = judge(&configuration, &testbed.history()?)?;
    problems.extend(ran.err().map(|error| format!("{error:#}")));
    verdict(String::new(), problems)
}

fn judge_kept(folder: &Path) -> Result<Vec<String>> {
    let read = |name| {
        let path = folder.join(name);
        std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
    };
    let problems = judge(&read("configuration.xml")?, &read("trace")?)?;
    Ok(problems.iter().map(|problem| format!("{}: {problem}", folder.display())).collect())
}

fn judge(configuration: &str, trace: &str) -> Result<Vec<String>> {
    violations(&xml::parse(configuration)?, trace, |_| true)
}

/// Judges a recipe's trace by all its constraints. The time of a recovery is left out, since real agents may put off a promotion.
pub(crate) fn judge_recipe(configuration: &Element, trace: &str) -> Result<Vec<String>> {
    violations(configuration, trace, |rule| rule != Rule::Recovery)
}

fn violations(configuration: &Element, trace: &str, applies: fn(Rule) -> bool) -> Result<Vec<String>> {
    let configuration = Configuration::read(configuration).map_err(|problem| anyhow!(problem))?;
    let mut checker = Checker::new(configuration, LATENCY);
    checker.observe_lines(trace);
    let describe = |Violation { at, rule, text }: &Violation| {
        format!("at {:.2}, {}: {text}", at.as_secs_f64(), rule.name())
    };
    Ok(checker.violations().iter().filter(|found| applies(found.rule)).map(describe).collect())
}
