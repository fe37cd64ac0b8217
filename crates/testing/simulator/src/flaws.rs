// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures how many seeds it takes to detect each mutant.

use crate::output::print;
use crate::{Options, broken, database, report};
use model::Flaw;
use model::flaw::put_back;
use simulator::Coverage;
use simulator::postgresql::Plan;
use std::process::ExitCode;

/// The default for `--seeds`.
const SEEDS: std::ops::Range<u64> = 0..2_000;

/// The number of seeds between progress messages.
const TELL_EVERY: u64 = 100;

/// Returns the named mutant, or every mutant for `all`.
pub(crate) fn called(name: &str) -> Result<Vec<Flaw>, ExitCode> {
    let wanted: Vec<Flaw> =
        Flaw::ALL.iter().copied().filter(|flaw| name == "all" || flaw.name() == name).collect();
    if wanted.is_empty() {
        eprintln!("Unknown mutant '{name}'; valid names:");
        Flaw::ALL.iter().for_each(|flaw| eprintln!("  {:<26} {}", flaw.name(), flaw.about()));
        return Err(ExitCode::from(2));
    }
    Ok(wanted)
}

/// Tests each mutant and prints a table. Fails if any goes undetected.
pub(crate) fn look_for(wanted: &[Flaw], options: &Options) -> ExitCode {
    let (mut missed, seeds) = (0, options.seeds.clone().unwrap_or(SEEDS));
    print("| name | mutant | seeds | found by |\n|---|---|---|---|\n");
    for &flaw in wanted {
        let is_of_database = flaw.name().starts_with("pg-");
        let failed_checks = |seed| match is_of_database {
            true => Plan::of(seed).1.iter().map(|violation| violation.check).collect(),
            false => broken(&options.scenario_of(seed)),
        };
        let found = seeds.clone().find_map(|seed| {
            let tried = seed - seeds.start;
            if tried > 0 && tried.is_multiple_of(TELL_EVERY) {
                eprintln!("{}: not found in {tried} seeds so far", flaw.name());
            }
            let violated = |flaw| {
                put_back(flaw);
                let mut failed = failed_checks(seed).into_iter();
                failed.find(|check| {
                    flaw.is_none() || options.check.as_ref().is_none_or(|wanted| wanted == check)
                })
            };
            // Ignore seeds that also fail without the mutant.
            let by = violated(Some(flaw)).filter(|_| violated(None).is_none())?;
            Some((tried + 1, by))
        });
        put_back(Some(flaw));
        let (count, by) = found.map_or(("none".to_owned(), "-"), |(count, by)| (count.to_string(), by));
        print(format_args!("| `{}` | {} | {count} | {by} |\n", flaw.name(), flaw.about()));
        missed += usize::from(found.is_none());
        let Some(seed) = found.map(|(count, _)| seeds.start + count - 1) else { continue };
        if is_of_database && options.shrink {
            database::report(seed, true);
        } else if !is_of_database && options.html.is_some() {
            report(&options.scenario_of(seed), options, &mut Coverage::default());
        }
    }
    if missed > 0 { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}
