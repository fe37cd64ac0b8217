// SPDX-License-Identifier: GPL-2.0-or-later
//! Every check can fail. A check that is no longer given its evidence would otherwise pass unnoticed.

use model::Flaw;
use model::flaw::put_back;
use simulator::{Scenario, generate, run};

/// Each check, a mutant that it must catch, and the seed at which the search starts.
const SEES: [(&str, Flaw, u64); 14] = [
    ("active twice", Flaw::StopBesideStart, 6),
    ("recovered before fencing", Flaw::FencingNotAwaited, 2),
    ("started without quorum", Flaw::AlwaysQuorate, 2),
    ("order of a graph", Flaw::FirstInputIsEnough, 0),
    ("overlapping transitions", Flaw::NoConflicts, 0),
    ("one key, one action", Flaw::OldResultsConfirm, 10),
    ("unsafe plan", Flaw::StartNotAfterStop, 6),
    ("acknowledged changes", Flaw::AnswerBeforeDisk, 3),
    ("one DC", Flaw::NoRespawn, 13),
    ("one CIB", Flaw::CopiesIgnored, 0),
    ("everything runs", Flaw::NoRespawn, 13),
    ("goes on without some", Flaw::SilentHoldsJoin, 2),
    ("attributes are written", Flaw::WriterStays, 36),
    ("ends only when told", Flaw::ErrorExitsWell, 1),
];

/// The same for checks that need a topology.
const SEES_IN: [(&str, Flaw, u64, &str); 7] = [
    ("explained", Flaw::RemoteRestartIsFailure, 3, "remote"),
    ("explained", Flaw::LateQuorumIsLost, 0, "qdevice"),
    ("started before unfencing", Flaw::StaleFencerConfig, 14, "unfencing"),
    ("everything runs", Flaw::UnrelatedCibWins, 3, "life"),
    ("runs without its ticket", Flaw::MinorityStatusWins, 8, "life"),
    ("active twice", Flaw::QueuedJobIgnored, 8, "life"),
    ("acknowledged changes", Flaw::LoserDiscarded, 0, "life"),
];

/// The same for checks that only a scenario reaches.
const SEES_WITH: [(&str, Flaw, &str); 10] = [
    (
        "active twice",
        Flaw::GuardsBeforeHealth,
        include_str!("../scenarios/cut-off-before-sbd-has-seen-quorum.scenario"),
    ),
    (
        "active twice",
        Flaw::WitnessSlowUnheard,
        include_str!("../scenarios/slow-witness-and-a-pulled-network.scenario"),
    ),
    (
        "invariants",
        Flaw::LeaseByMinority,
        include_str!("../scenarios/lease-of-a-node-that-is-cut-off.scenario"),
    ),
    (
        "invariants",
        Flaw::LeaseEndsUnconfirmed,
        include_str!("../scenarios/lease-of-a-node-that-is-cut-off.scenario"),
    ),
    ("active twice", Flaw::StopFollowsEdit, include_str!("../scenarios/agent-is-edited.scenario")),
    (
        "active twice",
        Flaw::ProbeFollowsEdit,
        include_str!("../scenarios/edited-and-refreshed-in-maintenance.scenario"),
    ),
    ("no storm", Flaw::NoPauses, include_str!("../scenarios/every-start-fails-at-once.scenario")),
    ("fencing is retried", Flaw::FencingGivesUp, include_str!("../scenarios/switch-returns-late.scenario")),
    ("no reboot loop", Flaw::NeverParks, include_str!("../scenarios/probe-fails-at-every-boot.scenario")),
    (
        "everything runs",
        Flaw::ParksNeededNode,
        include_str!("../scenarios/parked-remote-node-is-needed.scenario"),
    ),
];

#[test]
fn scenarios_catch_their_mutants() {
    crate::with_mutants(|| {
        for (check, flaw, scenario) in SEES_WITH {
            let failed = |flaw| {
                put_back(flaw);
                run(&scenario.parse().unwrap()).violations
            };
            let found = failed(Some(flaw));
            assert!(found.iter().any(|found| found.check == check), "{flaw:?}: {found:?}");
            assert_eq!(failed(None), [], "{check}");
        }
    });
}

#[test]
fn every_check_catches_a_mutant() {
    crate::with_mutants(|| {
        let is_blind = |&(check, flaw, first_seed, topology): &(&str, Flaw, u64, &str)| {
            let choice = topology.parse().unwrap();
            !catches((check, flaw, first_seed), |seed| generate::scenario_in(&choice, seed, 5, 60))
        };
        let all = SEES.into_iter().map(|(check, flaw, seed)| (check, flaw, seed, "plain"));
        let all = all.chain(SEES_IN);
        assert_eq!(all.filter(is_blind).collect::<Vec<_>>(), []);
    });
}

#[test]
fn differential_runs_catch_their_mutants() {
    let mutants = [
        ("no further fencing", Flaw::FencesBeforeHeldRecovery, 22),
        ("bounded recovery", Flaw::HoldsOnlyNeighbours, 273),
        ("active twice", Flaw::LinkDownIsEvent, 8),
        ("no further outage", Flaw::LinkDownIsEvent, 24),
        ("no further outage", Flaw::EventsAfterFailure, 8),
        ("no further outage", Flaw::RetryResetsBootingNode, 2),
        ("no further outage", Flaw::ParkedLacksAttribute, 393),
    ];
    let services = "services".parse().unwrap();
    crate::with_mutants(|| {
        for mutant in mutants {
            assert!(catches(mutant, |seed| generate::differential(&services, seed, 3)), "{mutant:?}");
        }
    });
}

#[test]
fn operations_catch_their_mutants() {
    let mutants = [
        ("false Done", Flaw::DoneUnobserved, 0),
        ("leftover setting", Flaw::HoldsEndByDate, 5),
        ("operations succeed", Flaw::HoldsEndByDate, 5),
        ("stays drained", Flaw::FailedUpdateUndrains, 2),
        ("unplanned stop", Flaw::PlanEndsWithHolds, 4),
    ];
    crate::with_mutants(|| {
        for mutant in mutants {
            assert!(catches(mutant, |seed| generate::operations(seed, 3)), "{mutant:?}");
        }
    });
}

#[test]
fn aimed_faults_catch_their_mutants() {
    let mutants = [
        ("active twice", Flaw::StartsUnadmitted, 43),
        ("active twice", Flaw::StartsUnadmitted, 281),
        ("active twice", Flaw::WitnessTrustsDisk, 41),
        ("serves if it can", Flaw::WitnessContestForOne, 31),
        ("serves if it can", Flaw::WitnessNeverSlow, 646),
        ("serves if it can", Flaw::LeaseWithoutClaim, 53),
    ];
    crate::with_mutants(|| {
        for mutant in mutants {
            assert!(catches(mutant, |seed| generate::Aim::new(seed).any()), "{mutant:?}");
        }
    });
}

#[test]
fn seeds_catch_a_forgotten_migration() {
    let plan = |seed| generate::scenario_in(&"migration".parse().unwrap(), seed, 3, 60);
    crate::with_mutants(|| assert!(catches(("active twice", Flaw::MigrationForgotten, 81), plan)));
}

#[test]
fn seeds_catch_a_comparison_of_disjoint_quorums() {
    let plan = |seed| generate::scenario_in(&"life,qdevice".parse().unwrap(), seed, 2, 60);
    crate::with_mutants(|| {
        assert!(catches(("acknowledged changes", Flaw::DisjointQuorumsCompared, 7), plan))
    });
}

/// Whether some seed fails a check with a mutant, and passes it without.
fn catches((check, flaw, first_seed): (&str, Flaw, u64), plan: impl Fn(u64) -> Scenario) -> bool {
    let fails = |seed, flaw| {
        put_back(flaw);
        run(&plan(seed)).violations.iter().any(|found| found.check == check)
    };
    let found = (first_seed..first_seed + 500).find(|&seed| fails(seed, Some(flaw)) && !fails(seed, None));
    // With `--nocapture`, this gives the seeds at which the search should start.
    println!("{check}, {flaw:?}: {found:?}");
    found.is_some()
}
