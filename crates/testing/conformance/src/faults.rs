// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask faults`: injects faults into the corpus' CIBs, and scores the diagnoses of `systole explain`. The
//! faults and their checks are shared with the tests of the `systole` crate.

#[path = "../../../systole/tests/offline/faults/judge/mod.rs"]
mod judge;

use crate::{Case, corpus, random_cib};
use anyhow::{Context, Result, bail};
use dev_support::Build;
use judge::Stage;
use random_cib::Choices;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

mod choices {
    pub use super::random_cib::Choices;
}

/// The required percentage of faults that are named as the first cause.
const NAMED_PERCENT: usize = 97;

#[derive(clap::Args)]
pub struct Options {
    /// The number of faults to test; those without effect do not count
    #[arg(long, value_name = "N", default_value_t = 200)]
    count: usize,
    /// The initial random seed
    #[arg(long, value_name = "S", default_value_t = 0)]
    seed: u64,
    /// Include resources that already had a problem before the fault
    #[arg(long)]
    ailing: bool,
    /// Test this program instead of building one
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
    /// Save CIBs with a missed fault or a wrong suggested command in this directory
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

/// Fails if too few faults are diagnosed, or if any suggested command is wrong.
pub fn run(options: &Options) -> Result<()> {
    let cases = corpus()?;
    let program = match &options.program {
        Some(program) => {
            program.canonicalize().with_context(|| format!("cannot find {}", program.display()))?
        }
        None => Build::Release.program()?,
    };
    if let Some(folder) = &options.keep {
        fs::create_dir_all(folder)?;
    }
    let scratch = tempfile::tempdir()?;
    let mut stage = Stage::new(&program, scratch.path())?;
    stage.takes_ailing = options.ailing;
    // Per kind of fault: the numbers tried and diagnosed.
    let mut kinds: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    let (mut tried, mut named, mut offered, mut wrong) = (0, 0, 0, 0);
    let mut seed = options.seed;
    while tried < options.count {
        seed += 1;
        let mut choices = Choices::from_seed(seed);
        let case: &Case = choices.pick_any(&cases).context("there are no cases")?;
        let Some(verdict) = stage.try_one(&upgraded(case)?, &mut choices) else { continue };
        tried += 1;
        named += usize::from(verdict.named);
        offered += verdict.offered;
        wrong += verdict.wrong.len();
        let count = kinds.entry(verdict.kind).or_default();
        *count = (count.0 + 1, count.1 + usize::from(verdict.named));
        if verdict.named && verdict.wrong.is_empty() {
            continue;
        }
        println!("seed {seed} ({}): {} of {}", case.name, verdict.kind, verdict.resource);
        if !verdict.named {
            println!("    reported instead: {}", verdict.said);
        }
        verdict.wrong.iter().for_each(|command| println!("    ineffective command: {command}"));
        if let Some(folder) = &options.keep {
            fs::write(folder.join(format!("{seed}.xml")), xml::write_indented(&verdict.cib))?;
        }
    }
    for (kind, (all, named)) in kinds {
        println!("{named:>4} of {all:>3} {kind}");
    }
    println!("faults: {named} of {tried} named first; {offered} commands offered, {wrong} of them wrong");
    if named * 100 < tried * NAMED_PERCENT || wrong > 0 {
        bail!("expected at least {NAMED_PERCENT}% of the faults to be named first, and no wrong command");
    }
    Ok(())
}

/// Returns a case's CIB, upgraded to the newest schema.
fn upgraded(case: &Case) -> Result<xml::Element> {
    Ok(cib::upgrade::upgrade(&case.cib()?, None, model::CompatLevel::NEWEST).cib)
}
