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

/// The faults before a command, the command, and the one that takes it back.
const EVERYDAY: [(&str, &str, &str); 5] = [
    ("", "stop RESOURCE", "start RESOURCE"),
    ("300 operate n1 stop RESOURCE\n", "start RESOURCE", "start RESOURCE"),
    ("300 fail RESOURCE\n", "cleanup", "cleanup"),
    ("", "maintenance on", "maintenance off"),
    ("300 operate n1 maintenance on\n", "maintenance off", "maintenance off"),
];

#[test]
fn an_interrupted_command_is_finished_by_a_second_run() {
    let instants: &[&str] =
        if crate::IS_SAMPLE { &["400.01"] } else { &["400.001", "400.01", "400.05", "401", "404"] };
    for (before, command, back) in EVERYDAY {
        for (at, fault) in instants.iter().flat_map(|at| ["kill-worker", "crash n2"].map(|fault| (at, fault)))
        {
            let text = format!(
                "# x\nnodes 3\nagents-take 2\n{before}400 operate n2 {command}\n{at} {fault}\n500 start n2\n\
                 900 operate n1 {command}\n1000 operate n3 {command}\n1100 operate n1 {back}"
            );
            let resources = simulator::workload::Workload::of(&text.parse().unwrap()).resources();
            let text = text.replace("RESOURCE", &resources[0]);
            let outcome = watch(&text.parse().unwrap());
            assert_eq!(outcome.violations, [], "{text}");
            let later = outcome.record.iter().skip_while(|line| !line.trim_start().starts_with("900."));
            let steps = Vec::from_iter(
                later.filter(|line| line.contains("' ended: ") || line.ends_with("operation: Begun")),
            );
            // The second run may have work left, and the third has none.
            let ends = &steps[usize::from(steps[0].ends_with("Begun"))..][..2];
            assert!(ends.iter().all(|line| line.ends_with("ended: Done")), "{text}\n{steps:#?}");
        }
    }
}
