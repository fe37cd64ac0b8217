// SPDX-License-Identifier: GPL-2.0-or-later
//! The scenarios in `scenarios/` have to pass, and those in `scenarios/open/` show known problems.

use simulator::{Scenario, run, watch};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

fn read_all(folder: &str) -> impl Iterator<Item = (PathBuf, Scenario)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder);
    let mut paths: Vec<_> = folder.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.is_file());
    paths.sort();
    assert!(!paths.is_empty(), "there are no scenarios in {}", folder.display());
    paths.into_iter().step_by(if crate::IS_SAMPLE { 50 } else { 1 }).map(|path| {
        let scenario = std::fs::read_to_string(&path).unwrap().parse().unwrap();
        (path, scenario)
    })
}

#[test]
fn what_was_mended_stays_mended() {
    for (path, scenario) in read_all("scenarios") {
        let found: Vec<String> = run(&scenario).violations.iter().map(ToString::to_string).collect();
        assert!(found.is_empty(), "{}: {}\n{}", path.display(), scenario.guards, found.join("\n"));
    }
}

#[test]
fn known_problems_fail_as_recorded() {
    for (path, scenario) in read_all("scenarios/open") {
        let failed = BTreeSet::from_iter(run(&scenario).violations.iter().map(|found| found.check));
        let advice = "if this is fixed, move it to scenarios/ and delete its entry in docs/status.md";
        assert!(!failed.is_empty(), "{}: {advice}", path.display());
        assert_eq!(failed, scenario.expected.iter().map(String::as_str).collect(), "{}", path.display());
    }
}

/// Fencing is always safe, so no check minds it. Whoever shuts a node down does.
#[test]
fn a_controller_that_was_started_again_leaves_without_being_fenced() {
    // The oldest controller leads: that of n1, in the end.
    let restarts =
        "20 kill pacemaker-controld n1 1\n50 kill pacemaker-controld n2 1\n80 kill pacemaker-controld n3 1";
    // The DC after the next one, too, has to know that the node was let go.
    for (node, next) in [("n1", "n2"), ("n2", "n1")] {
        let leave = format!("110 stop {node}\n130 kill pacemaker-controld {next} 1");
        let scenario = format!("# Leave.\nnodes 3\nseed 1\n{restarts}\n{leave}\n200 mend\n");
        let record = watch(&scenario.parse().unwrap()).record.join("\n");
        assert!(record.contains("Sending shutdown request to all peers (DC is n1)"), "{node}");
        assert!(record.contains(&format!("{node} pacemakerd Notice: Shutdown complete")), "{node}");
        assert!(!record.contains("Requesting fencing"), "{node}");
    }
}

/// The checks accept any number of fencings of a node that has failed.
#[test]
fn a_join_that_waits_for_a_fencing_does_not_repeat_it() {
    let text = include_str!("../../scenarios/join-waits-for-a-fencing.scenario");
    let record = watch(&text.parse().unwrap()).record.join("\n");
    assert_eq!(record.matches("wants to fence").count(), 1);
}

/// The checks accept any stop on a node that was shut down, so rule L9 needs an assertion of its own.
#[test]
fn a_guest_is_not_recovered_after_its_host_restarts_in_maintenance() {
    let text = include_str!("../../scenarios/guest-host-restarts-in-maintenance.scenario");
    let record = watch(&text.parse().unwrap()).record.join("\n");
    let (_, after) = record.split_once("-- no-maintenance").unwrap();
    assert!(after.contains("Result of probe operation for r1 on guest1: OK"));
    assert!(!after.contains("guest1 power lost"));
}

/// The checks accept a stale name while its node is absent.
#[test]
fn the_restored_history_of_an_absent_node_has_its_new_name() {
    let crashes = include_str!("../../scenarios/left-running-under-a-former-name.scenario");
    let text =
        format!("{crashes}66.5 heal\n67 start n1\n67 start n2\n67 start n3\n67 start n4\n75 start n5\n");
    let record = watch(&text.parse().unwrap()).record.join("\n");
    assert!(record.contains("Node n5-new may have left services running"));
    assert!(!record.contains("Node n5 may have left services running"));
}

/// The checks accept needless probes, and a connected remote node that is recorded as lost (rule L9).
#[test]
fn a_migration_probes_a_remote_node_only_after_its_reboot() {
    let rebooted = include_str!("../../scenarios/remote-reboots-during-migration.scenario");
    let healthy = Vec::from_iter(rebooted.lines().filter(|line| !line.ends_with("far1"))).join("\n");
    for (text, is_probed) in [(rebooted, true), (&healthy, false)] {
        let record = watch(&text.parse().unwrap()).record.join("\n");
        let (_, after) = record.split_once("Result of migrate_to operation for far1").unwrap();
        assert_eq!(after.contains("Result of probe operation for edge on far1"), is_probed);
        assert!(!after.contains("Remote node far1 is now lost"));
    }
}

/// The checks accept a recovery that comes only with `failure-timeout`, or with the repair of the switch.
#[test]
fn a_clock_step_and_a_pulled_cord_do_not_hold_up_recovery() {
    let clock = include_str!("../../scenarios/failure-after-clock-is-set-back.scenario");
    let cord = include_str!("../../scenarios/power-cord-is-pulled.scenario");
    for (text, fault, recovery) in
        [(clock, "-- fail r2", "Result of start operation for r2"), (cord, "-- crash n3", "assumed complete")]
    {
        let record = watch(&text.parse().unwrap()).record.join("\n");
        let (meanwhile, _) = record.split_once(fault).unwrap().1.split_once("-- thaw").unwrap();
        assert!(meanwhile.contains(recovery), "{fault}");
    }
}

#[test]
fn leases_decide_a_fencing_and_outlast_a_bad_link() {
    let record = |text: &str| watch(&text.parse().unwrap()).record.join("\n");
    let cut = record(include_str!("../../scenarios/lease-of-a-node-that-is-cut-off.scenario"));
    assert!(cut.contains("is complete: its lease has expired"));
    let stalled = record(include_str!("../../scenarios/rings-that-never-converge.scenario"));
    assert_eq!(
        (stalled.matches("Lease: wait=").count(), stalled.matches("awaits a majority").count()),
        (3, 0)
    );
}
