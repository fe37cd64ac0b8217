// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the watchdogs that do not count as fencing, and says why the others hold no lease.

use super::{Hazard, Risk, Subject};
use crate::failure::one_line;
use crate::leases::{has_failed_test, standing};
use crate::lint::Found;
use crate::lint::facts::{Facts, at};
use crate::rehearse::proof::test_command;
use model::NodeName;
use model::lease::Standing;
use model::options::cluster::FENCING_WATCHDOG_TIMEOUT;
use std::collections::BTreeMap;

pub(super) fn find(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let cluster = &*facts.cluster;
    if let Some(value) = cluster.watchdog_timeout().filter(|_| !cluster.options.have_watchdog)
        && let Some(pair) = facts.property(FENCING_WATCHDOG_TIMEOUT.name())
    {
        let text = format!("{} is {value}, but SBD is not running", pair.attr("name").unwrap_or_default());
        found.push(Risk::WatchdogWithoutSbd.at(Subject::Cluster, at(pair, text)));
    }
    for node in &cluster.nodes {
        let name = &node.name;
        if has_failed_test(node) {
            let hazard =
                Risk::WatchdogFailedTest.of_node(name, format!("the watchdog of {name} has failed its test"));
            let detail = format!(
                "it does not count as fencing; correct SBD_WATCHDOG_DEV there, and run {}",
                test_command(cluster, name)
            );
            let place = Found::at_node(name, format!("the watchdog of {name} has failed its last test"));
            found.push(hazard.with_detail(detail).found_as(place));
        }
        if let Some(problem) = &node.state.watchdog_problem {
            let title = format!("{name} cannot be fenced by its watchdog");
            found.push(Risk::WatchdogUnusable.of_node(name, title).with_detail(one_line(problem)));
        }
    }
    let mut cases = BTreeMap::<_, Vec<_>>::new();
    for node in cluster.nodes.iter().filter(|node| !has_failed_test(node)) {
        cases.entry(standing(cluster, node)).or_default().push(&node.name);
    }
    found.extend(cases.into_iter().filter_map(|(standing, nodes)| {
        let (risk, reason, remedy) = explain(standing)?;
        let title = format!("no lease on {}: {reason}", NodeName::list(nodes));
        Some(risk.about(Subject::Cluster, title).with_detail(format!("fence devices go first; {remedy}")))
    }));
}

/// Returns why a node has no lease, and the remedy.
fn explain(standing: Standing) -> Option<(Risk, &'static str, String)> {
    let test = "test it with systole cluster prove NODE, which resets that node";
    let (reason, remedy) = match standing {
        Standing::Held { .. } | Standing::Off | Standing::FailedTest => return None,
        Standing::Unanswered => {
            let remedy = "open UDP port 5404 between the nodes, on each link of Corosync, and give all nodes the same Corosync key";
            return Some((Risk::LeaseBlocked, "other nodes do not answer directly", remedy.to_owned()));
        }
        Standing::Untested => ("the watchdog is untested", test),
        Standing::OtherSetup => {
            ("the watchdog's test was of another machine, firmware, driver or timeout", test)
        }
        Standing::VirtualMachine => {
            ("a virtual machine's watchdog stands still while it is paused", "fence through the hypervisor")
        }
        Standing::NotHardware => (
            "the watchdog is no hardware",
            "load the driver of the board's watchdog, and name it in SBD_WATCHDOG_DEV",
        ),
        Standing::SmallQuorum => (
            "Corosync can give quorum without a majority of the nodes' votes",
            "leases need three nodes or a working witness, and neither a quorum device, a tie breaker nor lowered expected votes",
        ),
        Standing::TooFewPeers => (
            "too few other nodes take part or answer",
            "start the other nodes, with the same release of Systole's SBD; they need half of all votes",
        ),
    };
    Some((Risk::NoLease, reason, remedy.to_owned()))
}
