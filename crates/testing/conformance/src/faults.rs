// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask faults`: faults put into the corpus' CIBs, and what `systole explain` has to say of them.
//!
//! Decides: how they are counted, and how much may go wrong. Given: a seed, how many. Leaves to others: the faults and the judging,
//! which the program's own test shares.

#[path = "../../../systole/tests/faults/mod.rs"]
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

/// Of a hundred causes so many have to be named first.
const NAMED_PERCENT: usize = 97;

#[derive(clap::Args)]
pub struct Options {
    /// How many faults that make a difference
    #[arg(long, value_name = "N", default_value_t = 200)]
    count: usize,
    /// Where to begin with making up
    #[arg(long, value_name = "S", default_value_t = 0)]
    seed: u64,
    /// Also take resources that something was the matter with before, so that the fault is not alone
    #[arg(long)]
    ailing: bool,
    /// The program to ask, instead of one built for it
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
    /// Put CIBs whose fault was not named, or for which a wrong command was offered, into this folder
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

/// Runs the task.
pub fn run(options: &Options) -> Result<()> {
    let Some(cases) = corpus()? else { return Ok(()) };
    let program = match &options.program {
        Some(program) => program.canonicalize().with_context(|| format!("no {}", program.display()))?,
        None => Build::Release.program()?,
    };
    if let Some(folder) = &options.keep {
        fs::create_dir_all(folder)?;
    }
    let scratch = tempfile::tempdir()?;
    let mut stage = Stage::new(&program, scratch.path())?;
    stage.takes_ailing = options.ailing;
    // How many of each kind were tried, and named.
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
            println!("    said instead: {}", verdict.said);
        }
        verdict.wrong.iter().for_each(|command| println!("    does not do it: {command}"));
        if let Some(folder) = &options.keep {
            fs::write(folder.join(format!("{seed}.xml")), xml::write_indented(&verdict.cib))?;
        }
    }
    for (kind, (all, named)) in kinds {
        println!("{named:>4} of {all:>3} {kind}");
    }
    println!("faults: {named} of {tried} named first; {offered} commands offered, {wrong} of them wrong");
    if named * 100 < tried * NAMED_PERCENT || wrong > 0 {
        bail!("an adviser that is wrong is not asked again");
    }
    Ok(())
}

/// A case's CIB in today's words.
fn upgraded(case: &Case) -> Result<xml::Element> {
    Ok(cib::upgrade::upgrade(&case.cib()?, None, model::CompatLevel::NEWEST).cib)
}
