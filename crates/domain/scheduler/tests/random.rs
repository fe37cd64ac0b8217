// SPDX-License-Identifier: GPL-2.0-or-later
//! Properties of random CIBs: no panic, deterministic output, graphs that complete, and no unsafe starts.
//!
//! `SYSTOLE_ROUNDS` multiplies the number of cases.

use crate::random_cib;
use crate::random_cib::{Choices, MOMENT};
use graph::walk::{Ending, Limits, Outcome, Output, Walk};
use proptest::prelude::*;
use scheduler::{ActionId, Cluster, Schedule};

fn plan(text: &str) -> (Cluster, Schedule) {
    let cib = xml::parse(text).unwrap();
    let (cluster, _) = scheduler::unpack(&cib, model::WallTime::from_secs(MOMENT));
    let schedule =
        scheduler::schedule(&cluster, &scheduler::Options { record_allocation: true, ..Default::default() });
    (cluster, schedule)
}

fn bytes(cluster: &Cluster, schedule: &Schedule) -> String {
    let scores: Vec<String> = schedule.scores.iter().map(ToString::to_string).collect();
    let dot = schedule.to_dot(cluster, true, true).to_string();
    xml::write_indented(&schedule.graph.to_xml()) + &dot + &scores.join("\n")
}

/// Walks a graph as a simulation does; the actions in the order in which they were done.
fn walk(schedule: &Schedule) -> (Ending, Vec<ActionId>) {
    let mut walk = Walk::new(schedule.graph.clone(), Limits::default());
    let (mut ending, mut done) = (Ending::Complete, Vec::new());
    while let Some(output) = walk.poll(model::Instant::default()) {
        match output {
            Output::Passed(id) | Output::Run(id) => {
                done.push(ActionId::new(id as usize - 1));
                walk.confirm(id, Outcome::Done);
            }
            Output::Lost(_) => {}
            Output::Finished(how) => ending = how,
        }
    }
    (ending, done)
}

/// Checks all properties for one CIB.
fn check(text: &str) -> Result<(), TestCaseError> {
    let (cluster, schedule) = plan(text);
    let (again, schedule_again) = plan(text);
    prop_assert_eq!(bytes(&cluster, &schedule), bytes(&again, &schedule_again));
    let (ending, done) = walk(&schedule);
    prop_assert_eq!(ending, Ending::Complete, "the graph cannot be walked to its end");
    let planned: usize = schedule.graph.synapses.iter().map(|synapse| synapse.actions.len()).sum();
    prop_assert_eq!(done.len(), planned);
    let found = schedule.unsafe_actions(&cluster);
    let texts: Vec<String> = found.iter().map(|start| start.text(&cluster)).collect();
    prop_assert!(texts.is_empty(), "{}", texts.join("; "));
    Ok(())
}

fn cases() -> u32 {
    let factor: u32 = std::env::var("SYSTOLE_ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(1);
    32 * factor
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, max_shrink_iters: 4_000, ..ProptestConfig::default() })]

    #[test]
    fn random_cibs_keep_scheduler_invariants(list in prop::collection::vec(any::<u16>(), 0..1_500)) {
        let text = random_cib::cib(&mut Choices::from_list(list));
        if let Err(error) = check(&text) {
            return Err(TestCaseError::fail(format!("{error}\n{text}")));
        }
    }
}

#[test]
fn seeded_cibs_keep_scheduler_invariants() {
    for seed in 0..u64::from(cases()) {
        let text = random_cib::cib(&mut Choices::from_seed(seed));
        if let Err(error) = check(&text) {
            panic!("seed {seed}: {error}");
        }
    }
}
