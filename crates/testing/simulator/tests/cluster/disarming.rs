// SPDX-License-Identifier: GPL-2.0-or-later
//! `fencing-disarmed`. The checks accept resets and stops after a loss of links, so these cases look at the facts themselves.

use simulator::machines::What;
use simulator::{Outcome, watch};

const NO_LINK: &str = include_str!("../../scenarios/disarmed-without-any-link.scenario");
const CUT_AT_END: &str = include_str!("../../scenarios/disarmed-node-is-cut-off-at-the-end.scenario");

fn play(text: &str) -> Outcome {
    let outcome = watch(&text.parse().unwrap());
    assert!(outcome.violations.is_empty(), "{text}\n{:#?}", outcome.violations);
    outcome
}

/// Lists the resets, stops and starts within these seconds.
fn disruptions(outcome: &Outcome, seconds: std::ops::Range<u64>) -> Vec<String> {
    let facts = outcome.facts.iter().filter(|fact| seconds.contains(&fact.at.elapsed().as_secs()));
    let facts = facts.filter(|fact| {
        matches!(fact.what, What::Dead | What::Stopped(_) | What::Starting(_) | What::Demoted(_))
    });
    facts.map(|fact| format!("{} {:?}", fact.node, fact.what)).collect()
}

fn has_logged(outcome: &Outcome, text: &str) -> bool {
    outcome.record.iter().any(|line| line.contains(text))
}

#[test]
fn pulling_all_cables_resets_and_stops_nothing() {
    for topology in ["watchdog", "watchdog,lease,levels", "sbd-disk"] {
        let text = NO_LINK.replace("topology watchdog", &format!("topology {topology}"));
        let text = text.replace("75.000 split n1", "75.000 unplug n3\n75.000 split n1");
        let text = if topology == "sbd-disk" { text } else { text.replace("75.000 unplug n3\n", "") };
        let outcome = play(&text);
        assert_eq!(disruptions(&outcome, 60..500), [""; 0], "{topology}");
        assert!(has_logged(&outcome, "The time for which fencing was suspended is over"), "{topology}");
    }
    let armed = play(&NO_LINK.replace("1+300", "no"));
    assert!(disruptions(&armed, 60..200).contains(&"n1 Dead".to_owned()));
}

#[test]
fn a_node_that_returns_while_disarmed_gets_its_services_at_the_end() {
    let outcome = play(
        "# x\nnodes 3\ntopology watchdog\n60 option fencing-disarmed 1+300\n61 crash n2\n100 start n2\n500 mend",
    );
    assert_eq!(disruptions(&outcome, 62..355), [""; 0]);
    assert!(disruptions(&outcome, 355..400).iter().any(|it| it.starts_with("n2 Starting")));
}

#[test]
fn a_time_that_runs_out_without_quorum_arms_nobody() {
    assert_eq!(disruptions(&play(&NO_LINK.replace("1+300", "1+60")), 60..500), [""; 0]);
}

#[test]
fn watchdogs_fire_again_after_the_end() {
    let outcome = play(&NO_LINK.replace("500.000 mend", "420.000 split n3\n490.000 heal\n500.000 mend"));
    assert!(disruptions(&outcome, 420..490).contains(&"n3 Dead".to_owned()));
    assert!(has_logged(&outcome, "for n3 to self-fence"));
}

#[test]
fn nobody_counts_on_a_disarmed_watchdog() {
    for (topology, cut) in [("watchdog", "split"), ("watchdog,lease", "split"), ("sbd-disk", "unplug")] {
        let text =
            CUT_AT_END.replace("topology watchdog", &format!("topology {topology}")).replace("split", cut);
        let outcome = play(&text);
        assert!(has_logged(&outcome, "The watchdog of n2 may not fire: it was disarmed"), "{topology}");
        assert!(!disruptions(&outcome, 60..400).contains(&"n2 Dead".to_owned()), "{topology}");
    }
}

#[test]
fn a_device_fences_a_disarmed_node_after_the_end() {
    let outcome = play(&CUT_AT_END.replace("topology watchdog", "topology watchdog,lease,levels"));
    assert_eq!(disruptions(&outcome, 60..120), [""; 0]);
    assert!(disruptions(&outcome, 120..200).contains(&"n2 Dead".to_owned()));
}

#[test]
fn a_node_that_is_cut_off_too_early_is_reset() {
    let outcome = play(include_str!("../../scenarios/cut-while-being-disarmed.scenario"));
    assert!(disruptions(&outcome, 62..120).contains(&"n2 Dead".to_owned()));
}

#[test]
fn restarts_and_clocks_arm_nobody() {
    let outcome = play(include_str!("../../scenarios/restarts-while-disarmed.scenario"));
    assert_eq!(disruptions(&outcome, 111..455), [""; 0]);
}

#[test]
fn a_remote_node_is_disarmed_too() {
    let text = NO_LINK.replace("topology watchdog", "topology watchdog,remote");
    let outcome = play(&text.replace("75.000 split n1", "75.000 unplug far1\n75.000 split n1"));
    assert_eq!(disruptions(&outcome, 60..360), [""; 0]);
    assert!(!disruptions(&outcome, 360..500).contains(&"far1 Dead".to_owned()));
}
