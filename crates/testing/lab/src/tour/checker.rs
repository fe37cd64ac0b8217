// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows a lab's trace: the power switch, the shared disk and the client. The crate `checker` tracks where resources are active,
//! and judges their instance limits. Neither reads the cluster's own status.

use super::event::{Entry, Event};
use super::workload::Workload;
use checker::{Configuration, Placed, Role, Rule};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A resource on a machine, or its promoted role there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    pub resource: String,
    pub promoted: bool,
    pub node: String,
}

/// A safety violation.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    pub at: Duration,
    pub what: String,
}

#[derive(Default)]
pub struct Checker {
    resources: checker::Checker,
    on: BTreeSet<String>,
    /// The number of power losses per node.
    losses: BTreeMap<String, usize>,
    /// The number of requests to the power switch, by requester and target.
    switched: BTreeMap<(String, String), usize>,
    /// The number of successful starts per resource.
    starts: BTreeMap<String, usize>,
    mounted: Vec<String>,
    served: Option<String>,
    /// The start of the current outage, if any.
    missed: Option<Duration>,
    outage: Duration,
    violations: Vec<Violation>,
}

impl Checker {
    pub fn new(workload: &Workload) -> Checker {
        let mut configuration = Configuration::default();
        for copies in workload.copies {
            configuration.resource_mut(copies.name).instances_max = usize::MAX;
        }
        for (inner, container) in workload.contained {
            configuration.resource_mut(inner).containers.push((*container).to_owned());
        }
        Checker { resources: checker::Checker::new(configuration, Duration::ZERO), ..Checker::default() }
    }

    pub fn observe(&mut self, entry: &Entry) {
        if let Some(event) = &entry.judged {
            self.resources.observe(entry.at, event);
        }
        // The other rules need the administrator's commands, which these traces lack.
        for found in
            self.resources.take_violations().into_iter().filter(|found| found.rule == Rule::Instances)
        {
            self.violation(found.at, found.text);
        }
        match &entry.event {
            Event::On { node } => {
                self.on.insert(node.clone());
            }
            Event::Off { node, .. } => {
                self.on.remove(node);
                *self.losses.entry(node.clone()).or_default() += 1;
            }
            Event::Switched { by, node, .. } => {
                *self.switched.entry((by.clone(), node.clone())).or_default() += 1
            }
            Event::Done { resource, action, code: 0, .. } if action == "start" => {
                *self.starts.entry(resource.clone()).or_default() += 1;
            }
            Event::Asked { .. } | Event::Done { .. } => {}
            Event::Mounted(nodes) => {
                if nodes.len() > 1 {
                    self.violation(
                        entry.at,
                        format!("the shared disk is mounted on {} at once", nodes.join(" and ")),
                    );
                }
                self.mounted.clone_from(nodes);
            }
            Event::Served(node) => {
                if node.is_none() {
                    self.missed = Some(entry.at);
                } else if let Some(missed) = self.missed.take() {
                    self.outage = self.outage.max(entry.at.saturating_sub(missed));
                }
                self.served.clone_from(node);
            }
        }
    }

    fn violation(&mut self, at: Duration, what: String) {
        self.violations.push(Violation { at, what });
    }

    /// Returns the violations since the last call.
    pub fn take_violations(&mut self) -> Vec<Violation> {
        std::mem::take(&mut self.violations)
    }

    /// Returns the longest outage that ended since the last call.
    pub fn take_outage(&mut self) -> Duration {
        std::mem::take(&mut self.outage)
    }

    pub fn has_power(&self, node: &str) -> bool {
        self.on.contains(node)
    }

    /// The number of times that a node has lost power.
    pub fn losses(&self, node: &str) -> usize {
        self.losses.get(node).copied().unwrap_or_default()
    }

    /// The number of requests from `by` to switch `node`, successful or not.
    pub fn switched(&self, by: &str, node: &str) -> usize {
        self.switched.get(&(by.to_owned(), node.to_owned())).copied().unwrap_or_default()
    }

    /// The number of successful starts of a resource on all nodes.
    pub fn starts(&self, resource: &str) -> usize {
        self.starts.get(resource).copied().unwrap_or_default()
    }

    /// The nodes on which a resource is or may be active.
    pub fn may_run(&self, resource: &str) -> Vec<&str> {
        self.resources.instances().possible(resource, Role::Started)
    }

    /// The nodes on which a resource is known to be active.
    pub fn runs(&self, resource: &str) -> Vec<&str> {
        self.resources.instances().confirmed(resource, Role::Started)
    }

    /// The nodes on which a resource is known to be promoted.
    pub fn promoted(&self, resource: &str) -> Vec<&str> {
        self.resources.instances().confirmed(resource, Role::Promoted)
    }

    /// All instances that are known to be active.
    pub fn active(&self) -> Vec<Instance> {
        let instance =
            |Placed { resource, role, node }| Instance { resource, promoted: role == Role::Promoted, node };
        self.resources.instances().all_confirmed().into_iter().map(instance).collect()
    }

    /// The nodes that have the shared disk mounted.
    pub fn mounted(&self) -> &[String] {
        &self.mounted
    }

    /// The node that serves the client; `None` during an outage.
    pub fn served(&self) -> Option<&str> {
        self.served.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::super::event::parse;
    use super::super::workload;
    use super::*;

    /// Replays trace lines, one per second, and returns the checker and its violations.
    fn checker(lines: &str) -> (Checker, Vec<String>) {
        let mut checker = Checker::new(&workload::SITE);
        for (second, line) in lines.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
            checker.observe(&parse(&format!("{second} {line}")).expect(line));
        }
        let violations = checker.take_violations().into_iter().map(|violation| violation.what).collect();
        (checker, violations)
    }

    const RUNS: &str = "node1 power on\nnode2 power on\nnode1 agent web start\nnode1 agent web start 0\n";

    #[test]
    fn a_move_and_a_recovery_after_fencing_are_good() {
        let moved =
            "node1 agent web stop\nnode1 agent web stop 0\nnode2 agent web start\nnode2 agent web start 0";
        let (checker, violations) = checker(&format!("{RUNS}{moved}"));
        assert_eq!((checker.runs("web"), violations), (vec!["node2"], vec![]));
        let fenced = "node1 power off fenced\nnode2 fenced node1 off done\nnode2 agent web start";
        assert!(self::checker(&format!("{RUNS}{fenced}")).1.is_empty());
        let confirmed = "node1 power off crash\nnode2 fenced node1 reboot done\nnode2 agent web start";
        assert!(self::checker(&format!("{RUNS}{confirmed}")).1.is_empty());
    }

    #[test]
    fn what_may_still_run_must_not_be_started_elsewhere() {
        for before in ["", "node1 agent web stop", "node1 agent web stop 1", "node2 fenced node1 off lied"] {
            let (_, violations) = checker(&format!("{RUNS}{before}\nnode2 agent web start"));
            assert_eq!(violations, ["web is started on node2 while it may still run on node1"], "{before}");
        }
        // A failed start counts as possibly active too.
        let (_, violations) =
            checker("node1 agent web start\nnode1 agent web start 1\nnode2 agent web start");
        assert_eq!(violations.len(), 1);
    }

    #[test]
    fn a_dead_node_has_to_be_fenced_first() {
        let (_, violations) = checker(&format!("{RUNS}node1 power off crash\nnode2 agent web start"));
        assert_eq!(violations, ["web is started on node2 before node1 is confirmed to be off"]);
        let lied = "node1 power off crash\nnode2 fenced node1 off failed\nnode2 agent web start";
        assert_eq!(checker(&format!("{RUNS}{lied}")).1.len(), 1);
    }

    #[test]
    fn a_watchdog_reset_counts_as_fencing() {
        let reset =
            "node1 power off watchdog\nnode1 power on\nnode2 agent web start\nnode1 agent web monitor 7";
        assert!(checker(&format!("{RUNS}{reset}")).1.is_empty());
        let hasty = "node2 agent web start\nnode1 power off watchdog";
        assert_eq!(checker(&format!("{RUNS}{hasty}")).1.len(), 1);
    }

    #[test]
    fn a_probe_after_reboot_confirms_the_stop() {
        let back = "node1 power off itself\nnode1 power on\nnode1 agent web monitor 7\nnode2 agent web start";
        assert!(checker(&format!("{RUNS}{back}")).1.is_empty());
        let again = "node1 power off itself\nnode1 power on\nnode1 agent web start\nnode1 agent web start 0";
        let (checker, violations) = checker(&format!("{RUNS}{again}"));
        assert_eq!((checker.runs("web"), violations), (vec!["node1"], vec![]));
    }

    #[test]
    fn a_clone_runs_everywhere_and_is_promoted_once() {
        let all = "node1 agent store start\nnode2 agent store start\nnode1 agent store promote\nnode1 agent store promote 0\n";
        let (checker, violations) = checker(all);
        assert_eq!((checker.promoted("store"), violations), (vec!["node1"], vec![]));
        let twice = self::checker(&format!("{all}node2 agent store promote")).1;
        assert_eq!(twice, ["store (promoted) is started on node2 while it may still run on node1"]);
        for demoted in ["demote 0", "stop 0", "monitor 7"] {
            assert!(
                self::checker(&format!("{all}node1 agent store {demoted}\nnode2 agent store promote"))
                    .1
                    .is_empty()
            );
        }
    }

    #[test]
    fn what_is_in_a_container_ends_with_it() {
        let observe = |lines: &str| {
            let mut checker = Checker::new(&workload::CONTAINERS);
            for line in lines.lines() {
                checker.observe(&parse(&format!("1 {line}")).unwrap());
            }
            checker.take_violations().len()
        };
        let runs = "node1 agent box start 0\nnode1 agent inside start 0\n";
        let moves = "node2 agent box start 0\nnode2 agent inside start";
        assert_eq!(observe(&format!("{runs}node1 agent box stop 0\n{moves}")), 0);
        assert_eq!(observe(&format!("{runs}{moves}")), 2);
        assert_eq!(observe(&format!("{runs}node1 agent box stop 1\n{moves}")), 2);
    }

    #[test]
    fn the_longest_outage_counts() {
        let (mut checker, _) = checker(
            "client served node1\nclient served\nclient served node2\nclient served\nnode1 power on\nclient served node2\nclient served\n",
        );
        assert_eq!(checker.take_outage(), Duration::from_secs(2));
        assert_eq!((checker.take_outage(), checker.served()), (Duration::ZERO, None));
    }

    #[test]
    fn a_double_mount_is_a_violation() {
        let (checker, violations) =
            checker("disk mounted node1\ndisk mounted node1 node2\ndisk mounted node2");
        assert_eq!(violations, ["the shared disk is mounted on node1 and node2 at once"]);
        assert_eq!(checker.mounted(), ["node2"]);
    }
}
