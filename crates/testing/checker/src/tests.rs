// SPDX-License-Identifier: GPL-2.0-or-later
//! Each rule accepts a right trace, and rejects one that differs in its subject alone.

use crate::sample::pairs;
use crate::{Checker, Configuration, Rule};
use std::time::Duration;

/// Returns the rules that a trace breaks. Steps are a second apart, and `NODE does RESOURCE ACTION` is a whole successful action.
fn broken(constraints: &str, steps: &str) -> Vec<Rule> {
    let cpu = |owner| pairs("utilization", owner, &[("cpu", "1")]);
    let text = format!(
        "<configuration><crm_config>{}</crm_config><nodes><node uname='small'>{}</node></nodes><resources>
         <primitive id='a'>{}</primitive><primitive id='b'>{}</primitive><clone id='dbs'>{}<primitive id='db'/></clone>
         <clone id='pgs'>{}<primitive id='pg'/></clone>
         </resources><constraints>{constraints}</constraints></configuration>",
        pairs("cluster_property_set", "options", &[("placement-strategy", "balanced")]),
        cpu("small"),
        cpu("a"),
        cpu("b"),
        pairs("meta_attributes", "dbs", &[("notify", "true")]),
pairs("meta_attributes", "pgs", &[("notify", "true"), ("notifications", "pre-stop")]),
    );
    let mut checker =
        Checker::new(Configuration::read(&xml::parse(&text).unwrap()).unwrap(), Duration::from_secs(3));
    let mut second = 10;
    for step in steps.split(", ") {
        second += step.strip_prefix("wait ").map_or(1, |seconds| seconds.parse().unwrap());
        let line = format!("{second} {}", step.replace(" does ", " agent "));
        checker.observe_lines(&if step.contains(" does ") { format!("{line}\n{line} 0") } else { line });
    }
    let mut rules: Vec<Rule> = checker.violations().iter().map(|found| found.rule).collect();
    rules.dedup();
    rules
}

/// The trace is right with the steps in brackets, and breaks the rule without them.
#[track_caller]
fn assert_needs(rule: Rule, constraints: &str, steps: &str) {
    let parts: Vec<&str> = steps.split(['[', ']']).collect();
    assert_eq!(broken(constraints, &parts.concat()), []);
    assert_eq!(broken(constraints, &[parts[0], parts[2]].concat()), [rule]);
}

#[test]
fn a_migrated_copy_counts_as_an_instance() {
    let steps = "n1 does a start, n1 handed a n2, n1 power off fenced, [n2 does a stop, ]n3 does a start";
    assert_needs(Rule::Instances, "", steps);
}

#[test]
fn capacity_is_freed_before_it_is_used() {
    assert_needs(Rule::Utilization, "", "small does a start, [small does a stop, ]small does b start");
}

#[test]
fn orderings_hold_in_both_directions_and_after_fencing() {
    let set =
        "<rsc_order><resource_set><resource_ref id='a'/><resource_ref id='b'/></resource_set></rsc_order>";
    for order in ["<rsc_order first='a' then='b'/>", set] {
        assert_needs(Rule::Ordering, order, "n1 agent a start, [n1 agent a start 0, ]n2 does b start");
        assert_needs(
            Rule::Ordering,
            order,
            "n1 does a start, n2 does b start, [n2 does b stop, ]n1 does a stop",
        );
        let lost = "n1 does a start, n2 does b start, wait 9, n1 power off crash, n2 fenced n1 off done";
        assert_needs(Rule::Ordering, order, &format!("{lost}, [n2 does b stop, ]n2 does a start"));
        assert_needs(Rule::Ordering, order, &format!("{lost}, n2 change, [n2 does b stop, ]n2 does a start"));
    }
}

#[test]
fn serialized_starts_do_not_overlap() {
    let order = "<rsc_order first='a' then='b' kind='Serialize'/>";
    assert_needs(Rule::Serialization, order, "n1 agent b start, [n1 agent b start 0, ]n2 does a start");
    let new_dc = "n1 agent b start, n3 power off crash, [n1 agent b start 0, ]n2 does a start";
    assert_needs(Rule::Serialization, order, new_dc);
}

#[test]
fn colocations_hold_with_roles() {
    let with =
        |score| format!("<rsc_colocation rsc='a' with-rsc='dbs' with-rsc-role='Promoted' score='{score}'/>");
    let together = "n1 does db start, n1 does a start, [n1 does db promote, ]wait 9, n1 agent a monitor 0";
    assert_needs(Rule::Colocation, &with("INFINITY"), together);
    let apart = "n1 does db start, n1 does db promote, [n1 does db demote, ]n1 does a start";
    assert_needs(Rule::Colocation, &with("-INFINITY"), apart);
}

#[test]
fn only_the_selected_notifications_are_due() {
    let stop = "n1 change, [n2 notified pg pre stop n1, ]n1 does pg stop";
    assert_needs(
        Rule::Notifications,
        "",
        &format!("n1 does pg start, n2 does pg start, wait 9, {stop}, status pg Started n2"),
    );
}

#[test]
fn surviving_instances_are_notified() {
    for steps in [
        "n1 change, [n2 notified db pre stop n1, ]n1 does db stop, n2 notified db post stop n1",
        "n1 change, n2 notified db pre stop n1, n1 does db stop[, n2 notified db post stop n1]",
        "n1 power off crash, n2 fenced n1 off done[, n2 notified db post stop n1]",
    ] {
        let steps = format!("n1 does db start, n2 does db start, wait 9, {steps}, status db Started n2");
        assert_needs(Rule::Notifications, "", &steps);
    }
}

#[test]
fn the_status_shows_what_runs() {
    assert_needs(Rule::Status, "", "n1 does a start, status[ a Started n1]");
    assert_needs(Rule::Status, "", "n1 does a start, n1 died a, [n1 does a start, ]status a Started n1");
}

#[test]
fn failures_of_other_resources_excuse_no_delay() {
    assert_needs(Rule::Recovery, "", "wait 200, n2 agent a monitor 7, [n1 change, ]n1 does db start");
}
