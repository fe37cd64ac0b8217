// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults at moments nobody would choose, made from seeds: whatever happens, nothing runs twice, and when the faults are over
//! everything runs again and stays.
//!
//! Each seed is one run, the same every time. `SYSTOLE_SEED=17 cargo test -p simulator cluster::faults` replays one and
//! prints its record; `SYSTOLE_SEEDS=1000` tries more than usual.

use simulator::{Outcome, Scenario, generate, run, watch};

/// How many runs, unless more are asked for.
const RUNS: u64 = if crate::IS_SAMPLE { 3 } else { 25 };

fn complaint(scenario: &Scenario, outcome: &Outcome) -> Option<String> {
    let found: Vec<String> = outcome.violations.iter().map(ToString::to_string).collect();
    (!found.is_empty()).then(|| format!("{}\n{scenario}", found.join("\n")))
}

#[test]
fn whatever_fails_nothing_runs_twice_and_the_service_comes_back() {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let replayed = number("SYSTOLE_SEED");
    let seeds = match replayed {
        Some(seed) => seed..seed + 1,
        None => 0..number("SYSTOLE_SEEDS").unwrap_or(RUNS),
    };
    for seed in seeds {
        let scenario = generate::scenario(seed, 3, 8);
        let outcome = run(&scenario);
        if replayed.is_some() {
            println!("{}", watch(&scenario).record.join("\n"));
        }
        let complaint = complaint(&scenario, &outcome);
        assert_eq!(complaint, None, "seed {seed}; replay it with SYSTOLE_SEED={seed}");
    }
}

#[test]
fn larger_clusters_bear_more() {
    for (seed, nodes) in [(1, 2), (2, 5), (3, 9)].into_iter().take(if crate::IS_SAMPLE { 1 } else { 3 }) {
        let scenario = generate::scenario(seed, nodes, 20);
        let complaint = complaint(&scenario, &run(&scenario));
        assert_eq!(complaint, None, "seed {seed} with {nodes} nodes");
    }
}

#[test]
fn the_same_seed_gives_the_same_record_to_the_byte() {
    let record = || watch(&generate::scenario(5, 4, 15)).record;
    let first = record();
    assert!(first.len() > 1000, "the record says something");
    assert_eq!(first, record());
}
