// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures the phases of a failover: failure detection by Corosync, fencing, and recovery.

use anyhow::{Context, Result};
use lab::request::Request;
use lab::tour::event::{Entry, Event, parse};
use lab::tour::testbed::Testbed;
use std::time::Duration;

/// The duration of each phase, in seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Phases {
    noticed: f64,
    fenced: f64,
    started: f64,
}

type Part = fn(&Phases) -> f64;

pub const PHASES: [(&str, Part); 4] = [
    ("not served after a power failure", |phases| phases.noticed + phases.fenced + phases.started),
    ("  until Corosync notices", |phases| phases.noticed),
    ("  until it is fenced", |phases| phases.fenced),
    ("  until it is served again", |phases| phases.started),
];

/// Cuts the power of the active node, and measures the failover.
pub fn measure(testbed: &mut Testbed) -> Result<Phases> {
    let node = testbed.owner()?;
    let witness = testbed.other(&[&node])?;
    testbed.ask(&Request::Crash(node.clone()))?;
    testbed.until_fenced_again(&node)?;
    testbed.settle()?;
    let memberships =
        testbed.run(&witness, "journalctl --unit=corosync --output=short-monotonic --no-pager")?;
    split(&testbed.history()?, &node, &memberships)
        .context("cannot find all failover phases in the trace and Corosync's log")
}

/// Splits a node's last outage into phases, using the trace and a peer's Corosync log.
fn split(trace: &str, node: &str, corosync: &str) -> Option<Phases> {
    let entries: Vec<Entry> = trace.lines().filter_map(parse).collect();
    let lost = entries.iter().rposition(
        |entry| matches!(&entry.event, Event::Off { node: lost, fenced: false } if lost == node),
    )?;
    let after = entries.get(lost..)?;
    let lost_at = after.first()?.at;
    let first = |matches: &dyn Fn(&Event) -> bool| {
        after.iter().find(|entry| matches(&entry.event)).map(|entry| entry.at)
    };
    let noticed_at = corosync.lines().filter_map(membership).find(|at| *at > lost_at)?;
    let fenced_at =
        first(&|event| matches!(event, Event::Switched { node: fenced, done: true, .. } if fenced == node))?;
    let served_at = first(&|event| matches!(event, Event::Served(Some(by)) if by != node))?;
    let between = |from: Duration, to: Duration| to.saturating_sub(from).as_secs_f64();
    Some(Phases {
        noticed: between(lost_at, noticed_at),
        fenced: between(noticed_at, fenced_at),
        started: between(fenced_at, served_at),
    })
}

/// Returns the timestamp of a Corosync log line that announces a new membership.
fn membership(line: &str) -> Option<Duration> {
    let (at, text) = line.strip_prefix('[')?.split_once(']')?;
    text.contains("A new membership").then(|| Duration::try_from_secs_f64(at.trim().parse().ok()?).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_has_three_parts() {
        let trace = "\
            10.0 node1 power off crash\n11.0 node2 fenced node1 reboot done\n20.0 node1 power off crash\n\
            20.1 client served\n25.0 node3 fenced node1 reboot failed\n26.0 node3 fenced node1 reboot done\n\
            26.5 client served node2\n";
        let corosync = "[   12.000000] node2 corosync[5]: [TOTEM ] A new membership (1.2) was formed.\n\
                        [   24.000000] node2 corosync[5]: [TOTEM ] A new membership (1.3) was formed.\n\
                        [   24.100000] node2 corosync[5]: [QUORUM] Members[2]: 2 3\n";
        let phases = split(trace, "node1", corosync);
        assert_eq!(phases, Some(Phases { noticed: 4.0, fenced: 2.0, started: 0.5 }));
        assert_eq!(split(trace, "node2", corosync), None);
    }
}
