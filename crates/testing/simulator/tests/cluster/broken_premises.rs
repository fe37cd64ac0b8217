// SPDX-License-Identifier: GPL-2.0-or-later
//! The cases of "Broken premises" in `docs/internals/premises.md`. No cluster is safe in them, so seeds do not generate them.

use simulator::checks::Kind;
use simulator::machines::{Fact, What};
use simulator::{Scenario, run};
use std::collections::BTreeSet;

/// A resource that may run once, in the scenarios of seed 1.
const SERVICE: &str = "g1-2";

/// Checks that a scenario fails this check, and that it passes all of them without its faults of one kind.
fn harm(text: &str, fault: &str, check: &str) -> Vec<Fact> {
    let mut scenario: Scenario = text.parse().unwrap();
    let outcome = run(&scenario);
    let is_seen = outcome.violations.iter().any(|found| found.check == check && found.kind == Kind::Safety);
    assert!(is_seen, "{:#?}", outcome.violations);
    scenario.faults.retain(|moment| moment.fault.to_string().split(' ').next() != Some(fault));
    let violations = run(&scenario).violations;
    assert!(violations.is_empty(), "without {fault}: {violations:#?}");
    outcome.facts
}

/// Checks also that the cluster has ended the double run.
fn runs_twice_for_a_while(text: &str, fault: &str) {
    let mut nodes = BTreeSet::new();
    for Fact { node, what, .. } in harm(text, fault, "active twice") {
        match what {
            What::Started(resource) if resource == SERVICE => _ = nodes.insert(node),
            What::Stopped(resource) if resource == SERVICE => _ = nodes.remove(&node),
            What::Dead => _ = nodes.remove(&node),
            _ => {}
        }
    }
    assert_eq!(nodes.len(), 1, "{SERVICE} runs on {nodes:?} in the end");
}

#[test]
fn a_false_fencing_lasts_until_the_node_rejoins() {
    let text = include_str!("broken_premises/false-switch.scenario");
    harm(text, "false-switch", "recovered before fencing");
    runs_twice_for_a_while(text, "false-switch");
}

#[test]
fn a_false_stop_lasts_until_the_next_probe() {
    runs_twice_for_a_while(include_str!("broken_premises/false-stop.scenario"), "false-stop");
}

#[test]
fn a_false_confirmation_lasts_until_the_node_rejoins() {
    runs_twice_for_a_while(include_str!("broken_premises/false-confirmation.scenario"), "confirm");
}

#[test]
fn a_start_by_hand_lasts_until_the_next_probe() {
    runs_twice_for_a_while(include_str!("broken_premises/by-hand.scenario"), "by-hand");
}

#[test]
fn a_second_copy_of_a_unit_is_ended_at_once_and_the_real_one_is_left_alone() {
    for (topology, node) in [("life,services", "n2"), ("life,services,remote", "far1")] {
        let text = format!(
            "# A second copy.\nnodes 3\nseed 1\ntopology {topology}\n20 move unit n1\n60 by-hand unit {node}\n200 mend\n"
        );
        let record = simulator::watch(&text.parse().unwrap()).record.join("\n");
        let (_, after) = record.split_once("-- by-hand").unwrap();
        let (after, _) = after.split_once("-- mend").unwrap();
        let stopped = format!("Stopped the second copy of unit on {node}");
        let line = after.lines().find(|line| line.contains(&stopped)).expect(node);
        assert!(line.trim_start().starts_with("60."), "{line}");
        assert_eq!(after.matches("second copy of unit").count(), 1, "{node}");
        assert!(!after.contains("execution of"), "{node}");
    }
}

#[test]
fn a_paused_watchdog_lasts_until_sbd_runs_again() {
    runs_twice_for_a_while(include_str!("broken_premises/paused-watchdog.scenario"), "pause");
}

#[test]
fn a_resumed_snapshot_lasts_until_the_node_rejoins() {
    runs_twice_for_a_while(include_str!("broken_premises/resumed-snapshot.scenario"), "false-switch");
}

#[test]
fn a_lost_record_of_running_services_lasts_until_the_maintenance_ends() {
    runs_twice_for_a_while(include_str!("broken_premises/last-record-wiped.scenario"), "wipe");
}
