// SPDX-License-Identifier: GPL-2.0-or-later
//! The verdict on one step of a change-over, from the lab's trace alone.

use crate::tour::checker::{Checker, Instance};
use crate::tour::event::{self, Entry, Event};
use crate::tour::workload::SITE;
use std::time::Duration;

/// The effects that a step may have. Each instance that is active at its start may end once at most.
#[derive(Clone, Copy)]
pub enum Allowed<'a> {
    /// A start of the whole cluster, in which resources may move to nodes that join later.
    AnyStop,
    Nothing,
    /// The site stops.
    Move,
    /// The instances on this node stop.
    Standby(&'a str),
    /// This node loses its power once, and may be fenced.
    PowerCut(&'a str),
}

impl Allowed<'_> {
    fn ends(self, instance: &Instance) -> bool {
        match self {
            Allowed::AnyStop => true,
            Allowed::Nothing => false,
            Allowed::Move => SITE.together.contains(&instance.resource.as_str()),
            Allowed::Standby(node) | Allowed::PowerCut(node) => instance.node == node,
        }
    }

    fn cuts(self, node: &str) -> bool {
        matches!(self, Allowed::PowerCut(victim) if victim == node)
    }
}

/// Parses a trace. SBD uses no switch, so with a `watchdog` timeout a node counts as fenced once it has been off for
/// that long.
fn entries(trace: &str, watchdog: Option<Duration>) -> Vec<Entry> {
    let (mut entries, mut deadlines) = (Vec::new(), Vec::<(Duration, String)>::new());
    for entry in trace.lines().filter_map(event::parse) {
        for (at, node) in deadlines.extract_if(.., |(at, _)| *at <= entry.at) {
            entries.extend(event::parse(&format!("{} {node} fenced {node} off done", at.as_secs_f64())));
        }
        if let (Event::Off { node, fenced: false }, Some(watchdog)) = (&entry.event, watchdog) {
            deadlines.push((entry.at + watchdog, node.clone()));
        }
        entries.push(entry);
    }
    entries
}

/// Returns the faults of the step whose trace is `during`. `before` is the trace up to its start.
pub fn faults(before: &str, during: &str, allowed: Allowed<'_>, watchdog: Option<Duration>) -> Vec<String> {
    let mut checker = Checker::new(&SITE);
    entries(before, watchdog).iter().for_each(|entry| checker.observe(entry));
    checker.take_violations();
    let mut active = checker.active();
    let mut may_end: Vec<Instance> =
        active.iter().filter(|instance| allowed.ends(instance)).cloned().collect();
    let (mut faults, mut is_cut) = (Vec::new(), false);
    for entry in entries(during, watchdog) {
        let mut fault = |what: String| faults.push(format!("at {:.2}: {what}", entry.at.as_secs_f64()));
        checker.observe(&entry);
        checker.take_violations().into_iter().for_each(|violation| fault(violation.what));
        let previous = std::mem::replace(&mut active, checker.active());
        let ended = previous.iter().filter(|instance| !active.contains(instance));
        match &entry.event {
            Event::Off { node, fenced: false } if allowed.cuts(node) && !is_cut => is_cut = true,
            Event::Off { node, .. } => fault(format!("{node} was reset")),
            Event::Switched { by, node, .. } if !allowed.cuts(node) => fault(format!("{by} fenced {node}")),
            _ if matches!(allowed, Allowed::AnyStop) => {}
            _ => {
                for instance in ended {
                    if may_end.extract_if(.., |allowed| allowed == instance).count() == 0 {
                        let verb = if instance.promoted { "demoted" } else { "stopped" };
                        fault(format!("{} was {verb} on {}", instance.resource, instance.node));
                    }
                }
            }
        }
        if let Event::Off { node, .. } = &entry.event {
            may_end.retain(|instance| instance.node != *node);
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEFORE: &str = "1 node1 power on\n1 node2 power on\n1 node1 agent web start 0\n\
                          1 node1 agent store start 0\n1 node2 agent store start 0\n1 node2 agent store promote 0\n";

    fn checked(allowed: Allowed<'_>, watchdog_s: Option<u64>, lines: &[&str]) -> Vec<String> {
        faults(BEFORE, &lines.join("\n"), allowed, watchdog_s.map(Duration::from_secs))
    }

    #[test]
    fn a_standby_may_stop_each_instance_of_its_node_once() {
        let standby = Allowed::Standby("node1");
        let mut lines = vec![
            "2 node1 agent web stop 0",
            "2 node1 agent store stop 0",
            "3 node2 agent web start 0",
            "4 node1 agent store start 0",
        ];
        assert_eq!(checked(standby, None, &lines), [""; 0]);
        lines.extend(["5 node1 agent store stop 0", "6 node2 agent store demote 0"]);
        assert_eq!(
            checked(standby, None, &lines),
            ["at 5.00: store was stopped on node1", "at 6.00: store was demoted on node2"]
        );
    }

    #[test]
    fn a_move_may_stop_only_the_site() {
        let lines = ["2 node1 agent web stop 0", "3 node1 agent store stop 0"];
        assert_eq!(checked(Allowed::Move, None, &lines), ["at 3.00: store was stopped on node1"]);
        assert_eq!(checked(Allowed::Nothing, None, &lines).len(), 2);
    }

    #[test]
    fn only_the_victim_of_a_power_cut_may_be_fenced_and_only_once() {
        let mut lines =
            vec!["2 node1 power off crash", "3 node2 fenced node1 reboot done", "4 node2 agent web start 0"];
        assert_eq!(checked(Allowed::PowerCut("node1"), None, &lines), [""; 0]);
        assert_eq!(
            checked(Allowed::Standby("node1"), None, &lines),
            ["at 2.00: node1 was reset", "at 3.00: node2 fenced node1"]
        );
        lines.extend(["5 node1 power on", "6 node1 power off watchdog"]);
        assert_eq!(checked(Allowed::PowerCut("node1"), None, &lines), ["at 6.00: node1 was reset"]);
    }

    #[test]
    fn recovery_has_to_wait_for_the_switch_or_the_watchdog() {
        let lines = ["2 node1 power off crash", "20 node2 agent web start"];
        let early = ["at 20.00: web is started on node2 before node1 is confirmed to be off"];
        assert_eq!(checked(Allowed::PowerCut("node1"), None, &lines), early);
        assert_eq!(checked(Allowed::PowerCut("node1"), Some(19), &lines), early);
        assert_eq!(checked(Allowed::PowerCut("node1"), Some(15), &lines), [""; 0]);
    }

    #[test]
    fn two_writers_are_a_fault_in_any_step() {
        assert_eq!(checked(Allowed::AnyStop, None, &["2 disk mounted node1 node2"]).len(), 1);
    }
}
