// SPDX-License-Identifier: GPL-2.0-or-later
//! Restarts, moves, drains and updates, with faults in their course.

use simulator::{generate, run, watch};

#[test]
fn operations_keep_their_promises() {
    let mut done = 0;
    for seed in 0..if crate::IS_SAMPLE { 2 } else { 20 } {
        let scenario = generate::operations(seed, 3);
        assert_eq!(scenario.to_string().parse().as_ref(), Ok(&scenario));
        let outcome = watch(&scenario);
        assert_eq!(outcome.violations, [], "seed {seed}");
        done += outcome
            .record
            .iter()
            .filter(|line| line.ends_with("ended: Done") && !line.contains("undrain"))
            .count();
    }
    assert!(done > 0);
}

#[test]
fn holds_begin_and_end_whatever_the_clocks_show() {
    for offset_s in [-3600, 3600] {
        let text = format!(
            "# x\nnodes 3\nagents-take 5\n300 calendar n2 {offset_s}\n400 operate n2 restart RESOURCE\n\
             800 operate n2 restart RESOURCE\n801 kill-worker"
        );
        let resources = simulator::workload::Workload::of(&text.parse().unwrap()).resources();
        assert_eq!(run(&text.replace("RESOURCE", &resources[0]).parse().unwrap()).violations, []);
    }
}

/// A command, and a scenario for it. It runs on n2 first, and then twice on n1.
struct Case {
    /// The lines before the first run.
    before: &'static str,
    command: &'static str,
    /// Whether the third run has work too.
    repeats: bool,
    /// The command that takes it back.
    back: &'static str,
}

const fn once(before: &'static str, command: &'static str, back: &'static str) -> Case {
    Case { before, command, repeats: false, back }
}

const fn repeated(before: &'static str, command: &'static str, back: &'static str) -> Case {
    Case { before, command, repeats: true, back }
}

/// `instants` are the seconds after the command's start at which its worker or its node is lost, in a sample and at full size.
fn interrupt(cluster: &str, cases: &[Case], instants: [&[f64]; 2]) {
    for (number, Case { before, command, repeats, back }) in cases.iter().enumerate() {
        let instants = instants[usize::from(!crate::IS_SAMPLE)].iter().map(|after| 400.0 + after);
        let faults = ["kill-worker", "crash n2"];
        let faults = if crate::IS_SAMPLE { &faults[number % 2..][..1] } else { &faults };
        for (at, fault) in instants.flat_map(|at| faults.iter().map(move |fault| (at, fault))) {
            let text = format!(
                "# x\n{cluster}\nagents-take 2\n{before}\n400 operate n2 {command}\n{at} {fault}\n500 start n2\n600 start n3\n\
                 900 operate n1 {command}\n1100 operate n1 {command}\n1300 operate n1 {back}"
            );
            let text = if cluster.starts_with("nodes 2") { text.replace("600 start n3\n", "") } else { text };
            let resources = simulator::workload::Workload::of(&text.parse().unwrap()).resources();
            let text = text.replace("RESOURCE", &resources[0]);
            let outcome = watch(&text.parse().unwrap());
            assert_eq!(outcome.violations, [], "{text}");
            let later = outcome.record.iter().skip_while(|line| !line.trim_start().starts_with("900."));
            let steps = Vec::from_iter(
                later.filter(|line| line.contains("' ended: ") || line.ends_with("operation: Begun")),
            );
            // The second run may have work left, and the third has none.
            let steps = steps
                .iter()
                .enumerate()
                .filter(|(index, line)| !line.ends_with("Begun") || !repeats && *index > 0);
            let ends = Vec::from_iter(steps.take(2));
            assert!(
                ends.len() == 2 && ends.iter().all(|(_, line)| line.ends_with("ended: Done")),
                "{text}\n{ends:#?}"
            );
        }
    }
}

#[test]
fn an_interrupted_command_is_finished_by_a_second_run() {
    let cases = [
        once("", "stop RESOURCE", "start RESOURCE"),
        once("300 operate n1 stop RESOURCE", "start RESOURCE", "start RESOURCE"),
        once("300 fail RESOURCE", "cleanup", "cleanup"),
        once("", "maintenance on", "maintenance off"),
        once("300 operate n1 maintenance on", "maintenance off", "maintenance off"),
        repeated("399 fail RESOURCE", "settle RESOURCE", "cleanup"),
    ];
    interrupt("nodes 3", &cases, [&[0.01], &[0.001, 0.01, 0.05, 1.0, 4.0]]);
}

#[test]
fn an_interrupted_drain_or_restart_can_be_repeated() {
    let cases = [
        once("", "drain n3", "undrain n3"),
        once("300 operate n1 drain n3", "undrain n3", "undrain n3"),
        repeated("", "restart RESOURCE", "cleanup"),
    ];
    interrupt("nodes 3", &cases, [&[1.0], &[0.001, 0.01, 0.05, 1.0, 3.0, 5.0]]);
}

#[test]
fn an_interrupted_change_of_the_witness_is_finished_by_a_second_run() {
    const ADDED: &str = "20 witness removed\n100 operate n1 witness add";
    let cases = [
        once("20 witness removed", "witness add", "witness remove"),
        once(ADDED, "witness remove", "witness add"),
        repeated(ADDED, "witness replace", "witness remove"),
    ];
    interrupt("nodes 2\ntopology witness", &cases, [&[0.5], &[0.01, 0.06, 0.2, 0.5, 1.0, 1.5, 2.5]]);
}

#[test]
fn an_interrupted_fencing_test_can_be_repeated() {
    let cases = [repeated("300 operate n1 drain n3", "prove n3", "undrain n3")];
    interrupt("nodes 3", &cases, [&[1.0], &[0.01, 0.06, 0.3, 1.0, 3.0, 6.0, 9.0]]);
}

#[test]
fn an_interrupted_test_of_a_watchdog_can_be_repeated() {
    let cases = [repeated("300 operate n1 drain n3", "prove n3", "undrain n3")];
    interrupt("nodes 3\ntopology watchdog", &cases, [&[3.0], &[0.01, 0.06, 0.5, 3.0, 16.0, 18.0]]);
}

#[test]
fn an_interrupted_disarming_or_arming_is_finished_by_a_second_run() {
    let cases = [repeated("", "disarm", "arm"), once("300 operate n1 disarm", "arm", "arm")];
    interrupt("nodes 3\ntopology watchdog", &cases, [&[0.5], &[0.001, 0.01, 0.5, 1.5, 3.0]]);
}

/// The other nodes stay off, so these run on n1 both times.
#[test]
fn an_interrupted_confirmation_or_override_is_finished_by_a_second_run() {
    let cases = [
        ("nodes 3\n299 stuck-switch n2 1000", "confirm-off n2"),
        ("nodes 2\ntopology witness\n300 witness away n1 n2", "witness override"),
    ];
    let instants: &[f64] = if crate::IS_SAMPLE { &[0.005] } else { &[0.001, 0.003, 0.005, 0.007, 0.01, 0.1] };
    for (after, (cluster, command)) in instants.iter().flat_map(|after| cases.map(|case| (after, case))) {
        let text = format!(
            "# x\n{cluster}\n300 crash n2\n400 operate n1 {command}\n{:.3} kill-worker\n900 operate n1 {command}",
            400.0 + after
        );
        let outcome = watch(&text.parse().unwrap());
        assert_eq!(outcome.violations, [], "{text}");
        let last = outcome.record.iter().rfind(|line| line.contains(&format!("'{command}' ended: ")));
        assert!(last.is_some_and(|line| line.ends_with("ended: Done")), "{text}\n{last:?}");
    }
}
