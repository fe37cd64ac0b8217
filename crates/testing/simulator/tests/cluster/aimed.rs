// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults that are aimed at changes (rules F4, W1, W2 and W4).

use simulator::generate::Aim;
use simulator::run;

#[test]
fn aimed_faults_do_no_harm() {
    for seed in 0..if crate::IS_SAMPLE { 4 } else { 300 } {
        let plan = Aim::new(seed).any();
        assert_eq!(plan.to_string().parse().as_ref(), Ok(&plan));
        assert_eq!(run(&plan).violations, [], "{plan}");
    }
}
