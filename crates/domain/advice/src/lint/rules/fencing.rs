// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for fencing: every node must be fenceable, without fence races.

use crate::lint::facts::{Facts, at, ms, name};
use crate::lint::{Found, Rule, Severity};
use crate::rehearse::proof::last_test;
use model::options::fencing as parameter;
use model::proof::FenceTest;
use std::collections::BTreeSet;
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL004",
        name: "fence-targets-unknown",
        severity: Severity::Notice,
        consequence: "the device is queried for its targets at run time, so a missing node may go unnoticed until fencing fails",
        remedy: "set pcmk_host_list or pcmk_host_map, and test with 'stonith_admin --list NODE'",
        check: targets_unknown,
    },
    Rule {
        id: "SL005",
        name: "two-nodes-without-delay",
        severity: Severity::Warning,
        consequence: "in a split brain, the nodes can fence each other simultaneously (fence race), and both go down",
        remedy: "set priority-fencing-delay with resource priorities, or a different pcmk_delay_base for each node; a quorum device makes that needless, and a witness for as long as it works",
        check: symmetric_delays,
    },
    Rule {
        id: "SL006",
        name: "fence-device-without-monitor",
        severity: Severity::Warning,
        consequence: "a device failure goes undetected until fencing is needed",
        remedy: "add a monitor operation, for example with an interval of 60s or more",
        check: unmonitored_device,
    },
    Rule {
        id: "SL008",
        name: "fencing-timeout-too-short",
        severity: Severity::Warning,
        consequence: "fencing may time out before the device has finished",
        remedy: "raise stonith-timeout (or fencing-timeout, if that is set) above the device's timeout plus its delay",
        check: short_timeout,
    },
    Rule {
        id: "SL018",
        name: "fencing-proof-old",
        severity: Severity::Warning,
        consequence: "changes to passwords, cabling or firmware may have broken fencing since the last test",
        remedy: "run 'systole cluster prove NODE'",
        check: old_proof,
    },
];

/// Returns a device's configured targets; `None` if they are determined at run time.
pub(in crate::lint) fn targets<'a>(facts: &Facts<'a>, device: &'a Element) -> Option<BTreeSet<String>> {
    if facts.parameter(device, parameter::PCMK_HOST_CHECK.name()) == Some("none") {
        return Some(facts.node_names().into_iter().map(str::to_owned).collect());
    }
    scheduler::static_targets(|name| facts.parameter(device, name))
}

fn targets_unknown(facts: &Facts<'_>, found: &mut Vec<Found>) {
    // The watchdog is not queried: without a list, it is for all nodes.
    let is_queried =
        |device: &&Element| device.attr("type") != Some("fence_watchdog") && targets(facts, device).is_none();
    for device in facts.devices().filter(is_queried) {
        found.push(at(device, format!("{} has no static list of targets", name(device))));
    }
}

fn symmetric_delays(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let devices: Vec<&Element> = facts.devices().collect();
    let two = facts.node_names().len() == 2;
    if !two || !facts.is_fencing_enabled() || devices.is_empty() {
        return;
    }
    // Two nodes can fence by watchdog only if one of them loses quorum in a split, by a quorum device or a tie breaker.
    // Those with a witness race while it is lost.
    let has_tie_breaker = crate::risks::witness::place(&facts.cluster).is_none()
        && facts.waits_for_watchdogs()
        && devices.iter().any(|it| it.attr("type") == Some("fence_watchdog"));
    let has_priority = facts.cluster.resources.iter().any(|resource| resource.state.priority != 0);
    if has_tie_breaker || facts.cluster.options.priority_fencing_delay_ms > 0 && has_priority {
        return;
    }
    let delay = |device: &&Element, parameter: &str| {
        facts.devices().find(|other| other == device).and_then(|device| facts.parameter(device, parameter))
    };
    let is_set = |value: Option<&str>| {
        value.is_some_and(|value| value.contains(':') || ms(Some(value)).is_some_and(|ms| ms > 0))
    };
    let random = devices.iter().any(|device| is_set(delay(device, parameter::PCMK_DELAY_MAX.name())));
    let bases: BTreeSet<Option<&str>> =
        devices.iter().map(|device| delay(device, parameter::PCMK_DELAY_BASE.name())).collect();
    let any_base = devices.iter().any(|device| is_set(delay(device, parameter::PCMK_DELAY_BASE.name())));
    let by_node = bases.iter().flatten().any(|base| base.contains(':'));
    if random || by_node || any_base && bases.len() > 1 {
        return;
    }
    // Equal delays, or one device with one delay for both.
    if let Some(device) = devices.first() {
        let what = if any_base {
            "the same fencing delay for both nodes"
        } else {
            "no fencing delay for either node"
        };
        found.push(at(device, format!("two-node cluster with {what}")));
    }
}

fn unmonitored_device(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for device in facts.devices() {
        let monitored = facts.operations(device).iter().any(|operation| {
            operation.xml.attr("name") == Some("monitor")
                && ms(operation.xml.attr("interval")).is_some_and(|ms| ms > 0)
        });
        if !monitored {
            found.push(at(device, format!("{} has no recurring monitor", name(device))));
        }
    }
}

fn short_timeout(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let whole = crate::lint::devices::cluster_timeout_ms(facts);
    for device in facts.devices() {
        let parameter = |name: &str| facts.parameter(device, name);
        let delay = |name: &str| ms(parameter(name).filter(|value| !value.contains(':'))).unwrap_or(0);
        let delays = delay(parameter::PCMK_DELAY_MAX.name()).max(delay(parameter::PCMK_DELAY_BASE.name()));
        for action in ["reboot", "off"] {
            let parameter_name = format!("pcmk_{action}_timeout");
            let Some(own) = ms(parameter(&parameter_name)) else { continue };
            if own.saturating_add(delays) > whole {
                let text = format!(
                    "{}: {parameter_name} is {} s{}, and the fencing timeout is {} s",
                    name(device),
                    own / 1000,
                    if delays > 0 {
                        format!(" after a delay of up to {} s", delays / 1000)
                    } else {
                        String::new()
                    },
                    whole / 1000
                );
                found.push(at(device, text));
                break;
            }
        }
    }
}

const DAY_S: i64 = 24 * 60 * 60;
/// Half a year.
const DAYS_MAX: i64 = 182;

fn old_proof(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for node in &facts.cluster.nodes {
        let Some(FenceTest::Passed(pass)) = last_test(node) else { continue };
        let days = facts.now.secs.saturating_sub(pass.at_s) / DAY_S;
        if days > DAYS_MAX {
            found.push(Found::at_node(
                &node.name,
                format!("fencing of {} was last tested {days} days ago", node.name),
            ));
        }
    }
}
