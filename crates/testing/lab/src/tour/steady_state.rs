// SPDX-License-Identifier: GPL-2.0-or-later
//! The steady state of a cluster: all resources run where they should, and the client is served.

use super::checker::Checker;
use super::workload::{Copies, Workload};
use anyhow::{Result, anyhow};

/// Fails with the first deviation from the steady state.
pub fn check(workload: &Workload, checker: &Checker, members: &[String]) -> Result<()> {
    missing(workload, checker, members).map_or(Ok(()), |deviation| Err(anyhow!(deviation)))
}

fn missing(workload: &Workload, checker: &Checker, members: &[String]) -> Option<String> {
    let list = |nodes: &[&str]| if nodes.is_empty() { "no node".to_owned() } else { nodes.join(" and ") };
    if let Some(off) = members.iter().find(|node| !checker.has_power(node)) {
        return Some(format!("{off} has no power"));
    }
    let first = workload.together.first().copied().unwrap_or_default();
    let owner = checker.runs(first);
    for resource in workload.together {
        let nodes = checker.runs(resource);
        if nodes.len() != 1 || nodes != owner {
            return Some(format!("{resource} runs on {}, {first} on {}", list(&nodes), list(&owner)));
        }
    }
    if workload.together.contains(&"disk") && checker.mounted() != owner {
        return Some("the shared disk is not mounted where it should be".to_owned());
    }
    if checker.served() != owner.first().copied() {
        return Some("the site is not served".to_owned());
    }
    if let Some(resource) = workload.alone.iter().find(|resource| checker.runs(resource).len() != 1) {
        return Some(format!("{resource} runs on {}", list(&checker.runs(resource))));
    }
    workload.copies.iter().find_map(|Copies { name, number, has_promoted }| {
        let (copies, promoted) = (checker.runs(name), checker.promoted(name));
        let is_good =
            copies.len() == number.unwrap_or(members.len()) && promoted.len() == usize::from(*has_promoted);
        (!is_good).then(|| format!("{name} runs on {}, promoted on {}", list(&copies), list(&promoted)))
    })
}

#[cfg(test)]
mod tests {
    use super::super::event::parse;
    use super::super::workload;
    use super::*;

    /// Checks that the steady state needs each of these lines.
    fn all_is_needed(workload: &Workload, lines: &[&str]) {
        let members = ["node1".to_owned(), "node2".to_owned()];
        let missing = |without: usize| {
            let mut checker = Checker::new(workload);
            for (_, line) in lines.iter().enumerate().filter(|(number, _)| *number != without) {
                checker.observe(&parse(&format!("1 {line}")).unwrap());
            }
            super::missing(workload, &checker, &members)
        };
        assert_eq!(missing(lines.len()), None);
        for (number, line) in lines.iter().enumerate() {
            assert!(missing(number).is_some(), "{line}");
        }
    }

    #[test]
    fn all_has_to_run_once_and_be_served() {
        let lines = [
            "node1 power on",
            "node2 power on",
            "node2 agent disk start 0",
            "node2 agent address start 0",
            "node2 agent web start 0",
            "disk mounted node2",
            "client served node2",
            "node1 agent store start 0",
            "node2 agent store start 0",
            "node1 agent store promote 0",
        ];
        all_is_needed(&workload::SITE, &lines);
    }

    #[test]
    fn what_runs_alone_or_in_containers_is_looked_at_too() {
        let lines = [
            "node1 power on",
            "node2 power on",
            "node2 agent address start 0",
            "client served node2",
            "node1 agent web start 0",
            "node2 agent web start 0",
            "node1 agent guest-address start 0",
            "node1 agent box start 0",
            "node1 agent inside start 0",
            "node4 agent far start 0",
            "node5 agent farther start 0",
        ];
        all_is_needed(&workload::CONTAINERS, &lines);
    }
}
