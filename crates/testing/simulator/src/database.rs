// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the seeds of `--postgresql`.

use crate::Verdict;
use crate::output::print;
use simulator::postgresql::Plan;
use std::ops::Range;

/// Runs a seed, and prints its violation. Returns the verdict and the number of actions.
pub(crate) fn report(seed: u64, should_shrink: bool) -> (Verdict, usize) {
    let (plan, violation) = Plan::of(seed);
    let actions = plan.actions.len();
    if let Some(violation) = &violation {
        print(format_args!("Seed {seed}\n  {violation}\n"));
        if should_shrink {
            print(plan.shrink().story().join("\n") + "\n");
        }
    }
    (Verdict::of(violation.map(|violation| violation.kind)), actions)
}

pub(crate) fn many(seeds: Range<u64>, should_shrink: bool) -> Verdict {
    let (mut worst, mut runs, mut failed, mut actions) = (Verdict::Well, 0, 0, 0);
    for seed in seeds {
        let (verdict, count) = report(seed, should_shrink);
        worst = worst.max(verdict);
        runs += 1;
        failed += u64::from(verdict != Verdict::Well);
        actions += count;
    }
    eprintln!("{runs} runs, {failed} failed, {actions} actions");
    worst
}
