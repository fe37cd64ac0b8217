// SPDX-License-Identifier: GPL-2.0-or-later
//! The effects of a procedure, derived from the lab's trace alone.

use crate::tour::checker::{Checker, Instance};
use crate::tour::event::{self, Event};
use crate::tour::workload::PROCEDURES;

/// All lists are sorted, and have an entry for each occurrence.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Outcome {
    /// Instances that ended, by a stop, a demotion or a loss of power: `data@node1`, `store:promoted@node1`.
    pub stopped: Vec<String>,
    /// Machines that lost their power. No procedure switches one off, so each was fenced or reset itself.
    pub fenced: Vec<String>,
    /// Resources that are active at the end: `data`, `store:promoted`.
    pub running: Vec<String>,
    /// The checker's reports of a resource that may have been active twice.
    pub twice: Vec<String>,
    /// The reason why the procedure could not be completed.
    pub incomplete: Option<String>,
}

fn role(instance: &Instance) -> String {
    format!("{}{}", instance.resource, if instance.promoted { ":promoted" } else { "" })
}

impl Outcome {
    /// Replays a trace, whose first `begin` bytes precede the procedure. With `initial_only`, only the first end of
    /// each instance that was active at that point counts.
    pub fn of_trace(trace: &str, begin: usize, initial_only: bool) -> Outcome {
        let (before, during) = trace.split_at_checked(begin).unwrap_or((trace, ""));
        let mut checker = Checker::new(&PROCEDURES);
        before.lines().filter_map(event::parse).for_each(|entry| checker.observe(&entry));
        let mut outcome = Outcome::default();
        let mut active = checker.active();
        let mut initial = active.clone();
        for entry in during.lines().filter_map(event::parse) {
            checker.observe(&entry);
            if let Event::Off { node, .. } = entry.event {
                outcome.fenced.push(node);
            }
            let previous = std::mem::replace(&mut active, checker.active());
            for ended in previous.iter().filter(|instance| !active.contains(instance)) {
                if !initial_only || initial.contains(ended) {
                    outcome.stopped.push(format!("{}@{}", role(ended), ended.node));
                }
                initial.retain(|instance| instance != ended);
            }
        }
        outcome.running = active.iter().map(role).collect();
        // Those before the procedure too: a double run while the cluster was set up or reset must not go unreported.
        outcome.twice = checker.take_violations().into_iter().map(|violation| violation.what).collect();
        for list in [&mut outcome.stopped, &mut outcome.fenced, &mut outcome.running, &mut outcome.twice] {
            list.sort();
        }
        outcome
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEFORE: &str = "1 node1 power on\n1 node2 power on\n1 node2 agent data start 0\n1 node2 agent data stop 0\n\
                          1 node1 agent data start 0\n1 node1 agent store start 0\n1 node1 agent store promote 0\n";

    fn outcome(lines: &[&str], initial_only: bool) -> Outcome {
        let during: String = lines.iter().map(|line| format!("2 {line}\n")).collect();
        Outcome::of_trace(&format!("{BEFORE}{during}"), BEFORE.len(), initial_only)
    }

    #[test]
    fn monitors_reloads_and_stops_of_inactive_resources_are_no_stops() {
        let lines = ["node1 agent data monitor 0", "node1 agent data reload 0", "node2 agent data stop 0"];
        let running = ["data", "store", "store:promoted"].map(str::to_owned).to_vec();
        assert_eq!(outcome(&lines, false), Outcome { running, ..Outcome::default() });
    }

    #[test]
    fn a_loss_of_power_ends_each_instance_once() {
        let outcome = outcome(
            &["node1 agent data stop 0", "node1 power off watchdog", "node2 agent data start 0"],
            false,
        );
        assert_eq!(outcome.stopped, ["data@node1", "store:promoted@node1", "store@node1"]);
        assert_eq!((outcome.fenced, outcome.running), (vec!["node1".to_owned()], vec!["data".to_owned()]));
        assert!(outcome.twice.is_empty());
    }

    #[test]
    fn later_instances_count_unless_all_nodes_stop_at_once() {
        let lines = [
            "node1 agent data stop 0",
            "node2 agent data start 0",
            "node2 agent data stop 0",
            "node1 agent data start 0",
            "node1 agent data stop 0",
        ];
        assert_eq!(outcome(&lines, false).stopped, ["data@node1", "data@node1", "data@node2"]);
        assert_eq!(outcome(&lines, true).stopped, ["data@node1"]);
    }

    #[test]
    fn a_double_run_is_reported() {
        let twice = outcome(&["node2 agent data start"], true).twice;
        assert_eq!(twice, ["data is started on node2 while it may still run on node1"]);
    }
}
