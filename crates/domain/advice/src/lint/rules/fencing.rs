// SPDX-License-Identifier: GPL-2.0-or-later
//! Lint rules for fencing: every node must be fenceable, without fence races.

use crate::lint::facts::{Facts, at, is_true, ms, name, overall};
use crate::lint::{Found, Rule, Severity};
use model::options::{cluster as option, fencing as parameter};
use std::collections::BTreeSet;
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL001",
        name: "fencing-disabled",
        severity: Severity::Danger,
        consequence: "resources are recovered while a lost node may still be running them, which can corrupt shared data",
        remedy: "configure a fence device for every node, then set stonith-enabled=true and delete any fencing-enabled",
        check: disabled,
    },
    Rule {
        id: "SL002",
        name: "no-fence-device",
        severity: Severity::Danger,
        consequence: "a lost node cannot be fenced, so its resources are not recovered",
        remedy: "configure a fence device (class stonith) for every node",
        check: no_device,
    },
    Rule {
        id: "SL003",
        name: "node-without-fence-device",
        severity: Severity::Danger,
        consequence: "if this node is lost, it cannot be fenced and its resources are not recovered",
        remedy: "add the node to pcmk_host_list or pcmk_host_map of a device that can fence it, or add a device",
        check: node_without_device,
    },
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
        remedy: "set priority-fencing-delay with resource priorities, or a different pcmk_delay_base for each node; a quorum device makes that needless",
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
        id: "SL007",
        name: "fencing-level-dead-reference",
        severity: Severity::Danger,
        consequence: "the level cannot be used, so fencing of its target may fail",
        remedy: "correct the devices and target of the fencing-level, or remove it",
        check: dead_levels,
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
        id: "SL009",
        name: "startup-fencing-off",
        severity: Severity::Danger,
        consequence: "nodes not seen since cluster startup are assumed to be down, but may be running resources",
        remedy: "remove startup-fencing=false",
        check: no_startup_fencing,
    },
];

fn disabled(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if facts.is_fencing_enabled() {
        return;
    }
    if let Some(pair) = facts.property(option::FENCING_ENABLED.name()) {
        found.push(at(pair, "fencing is disabled"));
    }
}

fn has_watchdog(facts: &Facts<'_>) -> bool {
    let timeout = facts.property_value(option::FENCING_WATCHDOG_TIMEOUT.name());
    facts.cluster.options.have_watchdog && ms(timeout).is_some_and(|ms| ms != 0)
}

fn no_device(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if facts.is_fencing_enabled()
        && facts.devices().next().is_none()
        && !has_watchdog(facts)
        && facts.primitives().next().is_some()
    {
        found.push(overall("resources", "no fence device is configured"));
    }
}

/// Returns a device's configured targets; `None` if they are determined at run time.
pub(in crate::lint) fn targets<'a>(facts: &Facts<'a>, device: &'a Element) -> Option<BTreeSet<String>> {
    if facts.parameter(device, parameter::PCMK_HOST_CHECK.name()) == Some("none") {
        return Some(facts.node_names().into_iter().map(str::to_owned).collect());
    }
    scheduler::static_targets(|name| facts.parameter(device, name))
}

fn node_without_device(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let devices: Vec<_> = facts.devices().map(|device| targets(facts, device)).collect();
    // A device with dynamic targets may be able to fence any node.
    if !facts.is_fencing_enabled() || devices.is_empty() || devices.contains(&None) || has_watchdog(facts) {
        return;
    }
    for node in facts.node_names() {
        if !devices.iter().flatten().any(|targets| targets.contains(&node.to_lowercase())) {
            found.push(Found {
                element: "node".to_owned(),
                id: Some(node.to_owned()),
                text: format!("no fence device has {node} among its targets"),
            });
        }
    }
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
    if facts.cluster.options.priority_fencing_delay_ms > 0 {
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

fn dead_levels(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let Some(topology) = facts.section("fencing-topology") else { return };
    let devices: BTreeSet<&str> = facts.devices().filter_map(Element::id).collect();
    for level in topology.elements_named("fencing-level") {
        let names = level.attr("devices").unwrap_or_default().split(',').map(str::trim);
        for device in names.filter(|device| !device.is_empty() && *device != "watchdog") {
            if !devices.contains(device) {
                found.push(at(level, format!("fence device {device} does not exist")));
            }
        }
        if let Some(target) = level.attr("target")
            && facts.cluster.node_named(target).is_none()
        {
            found.push(at(level, format!("node {target} does not exist")));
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

fn no_startup_fencing(facts: &Facts<'_>, found: &mut Vec<Found>) {
    if let Some(pair) = facts.property(option::STARTUP_FENCING.name())
        && !is_true(pair.attr("value"))
    {
        found.push(at(pair, "nodes that are not seen at startup are not fenced"));
    }
}
