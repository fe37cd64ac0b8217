// SPDX-License-Identifier: GPL-2.0-or-later
//! A node that a running peer saw stop cleanly is not fenced, unless it has been in a later quorum (rules L5 and L6).

use simulator::machines::What;
use simulator::run;

/// Runs a scenario that passes all checks, and returns the nodes that were fenced.
fn fenced(text: &str) -> Vec<String> {
    let outcome = run(&text.parse().unwrap());
    assert!(outcome.violations.is_empty(), "{text}\n{:#?}", outcome.violations);
    let fencings = outcome.facts.into_iter().filter(|fact| fact.what == What::Fenced);
    let mut nodes = Vec::from_iter(fencings.map(|fact| fact.node));
    nodes.sort();
    nodes
}

/// The checks accept the fencing of any node after several faults.
#[test]
fn a_witness_vouches_for_a_clean_stop() {
    for text in [
        include_str!("../../scenarios/seen-to-stop-without-quorum.scenario"),
        include_str!("../../scenarios/seen-to-stop-by-a-respawned-controller.scenario"),
        include_str!("../../scenarios/seen-to-stop-by-a-follower.scenario"),
        include_str!("../../scenarios/seen-to-stop-by-a-node-that-has-left.scenario"),
        include_str!("../../scenarios/seen-to-stop-beside-a-quorum-device.scenario"),
    ] {
        assert_eq!(fenced(text), [""; 0], "{text}");
    }
}

/// Each node is the one that stays, so the DC stays, or stops first, in between or last. A respawn makes the witness the
/// youngest controller, and a node that returns the DC.
#[test]
fn no_order_of_stops_and_starts_gets_a_node_fenced() {
    let sizes = if crate::IS_SAMPLE { 4..=4 } else { 3..=6 };
    for (size, stays) in sizes.flat_map(|size: usize| (0..size).map(move |stays| (size, stays))) {
        let others: Vec<String> = (1..size).map(|step| format!("n{}", (stays + step) % size + 1)).collect();
        for (keeps_corosync, respawn_after) in
            [(false, None), (false, Some(0)), (false, Some(1)), (true, None), (true, Some(1))]
        {
            let mut steps = Vec::new();
            for node in &others {
                steps.push(format!("stop {node}"));
                steps.extend((!keeps_corosync).then(|| format!("crash {node}")));
            }
            let returning = others.iter().take(size / 2).map(Some);
            for (index, node) in returning.chain([None]).enumerate() {
                if respawn_after == Some(index) {
                    steps.push(format!("kill pacemaker-controld n{} 0.5", stays + 1));
                }
                steps.extend(node.map(|node| format!("start {node}")));
            }
            steps.push("mend".to_owned());
            let faults: String =
                (1..).zip(steps).map(|(step, fault)| format!("{} {fault}\n", step * 30)).collect();
            let text = format!("# Clean stops.\nnodes {size}\nseed 1\n{faults}");
            assert_eq!(fenced(&text), [""; 0], "{text}");
        }
    }
}

#[test]
fn resources_that_were_left_running_get_no_node_fenced() {
    let text = include_str!("../../scenarios/seen-to-stop-without-quorum.scenario");
    let text = text.replace("   200.000 stop", "190 maintenance\n200 stop");
    assert!(text.contains("maintenance"));
    // The end of maintenance would get a node fenced that is still absent.
    let text = format!("{text}410 start n2\n450 no-maintenance\n");
    assert_eq!(fenced(&text), [""; 0]);
}

/// Nothing was started there, so the checks would accept that the node is spared.
#[test]
fn a_later_quorum_overrules_the_witness() {
    assert_eq!(
        fenced(include_str!("../../scenarios/seen-to-stop-and-used-elsewhere.scenario")),
        ["n2", "n5"]
    );
}
