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
