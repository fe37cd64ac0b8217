// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask conformance --random N --against PATH`: compares Systole with a reference `crm_simulate` on random
//! CIBs. These come from the generator of the scheduler's tests, or from a `mutation` of the corpus.

use super::case::Case;
use super::differential::{Differential, Verdict};
use super::random_cib::{self, Choices};
use super::{mutation, reduce};
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

/// The parameters of a run.
pub struct Plan<'a> {
    pub count: u64,
    pub seed: u64,
    pub against: &'a Path,
    /// The cases to mutate; `None` to generate CIBs.
    pub cases: Option<&'a [Case]>,
    /// The directory for minimized CIBs that show a difference.
    pub keep: Option<PathBuf>,
}

/// Runs the comparisons, and prints the count and seeds of each verdict. Fails on a difference, or if nothing was compared.
pub fn run(plan: &Plan<'_>) -> Result<()> {
    if let Some(folder) = &plan.keep {
        fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    }
    // Panics are reported as verdicts.
    std::panic::set_hook(Box::new(|_| {}));
    let seen = Mutex::new(BTreeMap::<Verdict, Vec<u64>>::new());
    let next = AtomicU64::new(plan.seed);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let work = || -> Result<()> {
        let scratch = tempfile::tempdir()?;
        let differential = Differential { against: plan.against, scratch: scratch.path() };
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= plan.seed.saturating_add(plan.count) {
                return Ok(());
            }
            let verdict = plan.one(seed, &differential).with_context(|| format!("seed {seed}"))?;
            if let Ok(mut seen) = seen.lock() {
                seen.entry(verdict).or_default().push(seed);
            }
        }
    };
    std::thread::scope(|scope| {
        let all: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        all.into_iter()
            .try_for_each(|thread| thread.join().unwrap_or_else(|_| anyhow::bail!("a thread panicked")))
    })?;
    let _ = std::panic::take_hook();
    let mut seen = seen.into_inner().unwrap_or_default();
    for (verdict, seeds) in &mut seen {
        seeds.sort_unstable();
        let shown: Vec<String> = seeds.iter().take(20).map(u64::to_string).collect();
        let more = if seeds.len() > 20 { " …" } else { "" };
        println!("{:>6} {} (seeds {}{more})", seeds.len(), verdict.words(), shown.join(" "));
    }
    judge(&seen)
}

fn judge(seen: &BTreeMap<Verdict, Vec<u64>>) -> Result<()> {
    let wrong: usize =
        seen.iter().filter(|(verdict, _)| verdict.is_wrong()).map(|(_, seeds)| seeds.len()).sum();
    anyhow::ensure!(wrong == 0, "{wrong} CIBs show a difference; --keep DIR saves them");
    anyhow::ensure!(seen.contains_key(&Verdict::Same), "no CIB gave the same result: check the reference");
    Ok(())
}

impl Plan<'_> {
    fn one(&self, seed: u64, differential: &Differential<'_>) -> Result<Verdict> {
        let mut choices = Choices::from_seed(seed);
        let (cib, arguments) = match self.cases {
            None => {
                let cib = random_cib::cib(&mut choices);
                let alone = choices.chance(50);
                let cib = if alone {
                    xml::write_indented(&mutation::restrict_resources(&xml::parse(&cib)?, &mut choices))
                } else {
                    cib
                };
                (cib, Vec::new())
            }
            Some(cases) => {
                let case = choices.pick_any(cases).context("there are no cases")?;
                let cib = mutation::mutate(&case.cib()?, &mut choices);

                (xml::write_indented(&cib), case.arguments.clone())
            }
        };
        let verdict = differential.compare(&cib, &arguments)?;
        if let Some(folder) = self.keep.as_ref().filter(|_| verdict.is_wrong()) {
            let mut arguments = arguments;
            if !arguments.is_empty() && differential.compare(&cib, &[])?.shares(&verdict) {
                arguments.clear();
            }
            let shows = &mut |fewer: &xml::Element| {
                let now = differential.compare(&xml::write_indented(fewer), &arguments);
                now.is_ok_and(|now| now.shares(&verdict))
            };
            let small = xml::write_indented(&reduce::reduce(&xml::parse(&cib)?, shows));
            fs::write(folder.join(format!("{seed}.xml")), small)?;
            fs::write(folder.join(format!("{seed}.args")), arguments.join("\n"))?;
        }
        Ok(verdict)
    }
}

#[test]
fn a_difference_or_an_unusable_reference_is_a_failure() {
    let passes =
        |verdicts: &[Verdict]| judge(&verdicts.iter().map(|it| (it.clone(), vec![1])).collect()).is_ok();
    assert!(passes(&[Verdict::Same, Verdict::NoAnswer]));
    assert!(!passes(&[Verdict::Same, Verdict::Different(vec!["graph"])]));
    assert!(!passes(&[Verdict::NoAnswer]));
}
