// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures how many seeds it takes to detect each mutant.

use crate::output::print;
use crate::{Options, broken, database, report};
use clap::Parser as _;
use model::Flaw;
use model::flaw::put_back;
use simulator::Coverage;
use simulator::postgresql::Plan;
use std::ops::Range;
use std::process::ExitCode;

/// The default for `--seeds`.
const SEEDS: Range<u64> = 0..2_000;

/// The number of seeds between progress messages.
const TELL_EVERY: u64 = 100;

const ALL: &str = "all";

/// Returns the named mutant, or every mutant for `all`.
pub(crate) fn called(name: &str) -> Result<Vec<Flaw>, ExitCode> {
    let wanted: Vec<Flaw> =
        Flaw::ALL.iter().copied().filter(|flaw| name == ALL || flaw.name() == name).collect();
    if wanted.is_empty() {
        eprintln!("Unknown mutant '{name}'; valid names:");
        Flaw::ALL.iter().for_each(|flaw| eprintln!("  {:<26} {}", flaw.name(), flaw.about()));
        return Err(ExitCode::from(2));
    }
    Ok(wanted)
}

/// Returns the options of the seeds that detect a mutant; `None` if that takes a scenario or a model, which the tests have.
fn search_for(flaw: Flaw) -> Option<&'static str> {
    use Flaw::*;
    Some(match flaw {
        WatchdogWithoutEvidence => "--faults 60 --topology watchdog",
        RemoteSilenceIsHealth => "--faults 60 --topology watchdog,remote",
        SbdForgetsPeers => "--faults 60 --topology two-node,sbd-disk",
        StaleFencerConfig => "--faults 60 --topology unfencing",
        NodeListIsFixed => "--faults 60 --topology node-list",
        LateQuorumIsLost => "--faults 60 --topology qdevice",
        RemoteRestartIsFailure | RefreshDropsConnections => "--faults 60 --topology remote",
        RefreshForgetsRemote => "--faults 60 --topology guest,bundle",
        ActsBeforeProbes => "--faults 60 --topology services",
        MigrationForgotten => "--faults 60 --topology migration --nodes 3",
        UnrelatedCibWins | MinorityStatusWins | QueuedJobIgnored | LoserDiscarded => {
            "--faults 60 --topology life"
        }
        DisjointQuorumsCompared => "--faults 60 --topology life,qdevice --nodes 2",
        FencesBeforeHeldRecovery
        | HoldsOnlyNeighbours
        | LinkDownIsEvent
        | EventsAfterFailure
        | RetryResetsBootingNode
        | ParkedLacksAttribute => "--differential --topology services --nodes 3",
        HoldsEndByDate | PlanEndsWithHolds | DoneUnobserved | FailedUpdateUndrains => {
            "--operations --nodes 3"
        }
        StartsUnadmitted | WitnessTrustsDisk | WitnessContestForOne | WitnessNeverSlow
        | LeaseWithoutClaim => "--aimed",
        PgAloneUnproven | PgSurvivorUnproven | PgForgetsEra | PgIgnoresArchive | PgIgnoresLinks
        | PgWaitsForStopped | PgNeverTries | PgNeedsConnection | PgNeverFallsBack => "--postgresql",
        PgGrowsUnproven
        | FencingGivesUp
        | StopFollowsEdit
        | ProbeFollowsEdit
        | NoPauses
        | NeverParks
        | ParksNeededNode
        | OverlapStarvesShutdown
        | MergesAfterReturn
        | WaitOutlivesReturn
        | GuardsBeforeHealth
        | WitnessSlowUnheard
        | RingOutranksEpoch
        | CyclicRank
        | MutualLoss
        | LeaseByMinority
        | LeaseEndsUnconfirmed
        | LeaseOfEarlierLife
        | LeaseReplayed
        | LeaseNeverWithheld
        | LeaseOfEarlierRing
        | WitnessReadWins
        | WitnessRetractsAlone
        | WitnessClaimsWhileBound
        | WitnessTrustsOldRecord
        | WitnessTrustsSnapshot
        | WitnessPlacesDiffer
        | LeaseNeedsDatagrams => return None,
        _ => "--topology plain",
    })
}

/// Tests each mutant and prints a table. Fails if any goes undetected.
pub(crate) fn look_for(wanted: &[Flaw], options: &Options) -> ExitCode {
    let (mut missed, mut searched, seeds) = (0, 0, options.seeds.clone().unwrap_or(SEEDS));
    let is_all = options.flaw.as_deref() == Some(ALL);
    print("| name | mutant | seeds | found by |\n|---|---|---|---|\n");
    for &flaw in wanted {
        let is_found = match search_for(flaw) {
            _ if !is_all => search(flaw, &seeds, options),
            Some(line) => search(flaw, &seeds, &options_of(line)),
            None => continue,
        };
        searched += 1;
        missed += usize::from(!is_found);
    }
    if is_all {
        let (found, others) = (searched - missed, wanted.len() - searched);
        print(format_args!(
            "\n{found} of {searched} mutants detected; {others} more are left to the tests\n"
        ));
    }
    if missed > 0 { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

fn options_of(line: &str) -> Options {
    Options::parse_from(["simulator"].into_iter().chain(line.split(' ')))
}

/// Prints a mutant's row, and returns whether a seed has detected it.
fn search(flaw: Flaw, seeds: &Range<u64>, options: &Options) -> bool {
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
            failed.find(|check| flaw.is_none() || options.check.as_ref().is_none_or(|wanted| wanted == check))
        };
        // Ignore seeds that also fail without the mutant.
        let by = violated(Some(flaw)).filter(|_| violated(None).is_none())?;
        Some((tried + 1, by))
    });
    put_back(Some(flaw));
    let (count, by) = found.map_or(("none".to_owned(), "-"), |(count, by)| (count.to_string(), by));
    print(format_args!("| `{}` | {} | {count} | {by} |\n", flaw.name(), flaw.about()));
    let Some(seed) = found.map(|(count, _)| seeds.start + count - 1) else { return false };
    if is_of_database && options.shrink {
        database::report(seed, true);
    } else if !is_of_database && options.html.is_some() {
        report(&options.scenario_of(seed), options, &mut Coverage::default());
    }
    true
}
