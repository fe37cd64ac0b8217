// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the settings with which a lost node is not fenced, or not safely.

use super::{Hazard, Risk, Subject, plugs, unfenceable};
use crate::failure::one_line;
use crate::lint::Found;
use crate::lint::facts::{Facts, at, overall};
use crate::rehearse;
use crate::rehearse::proof::{last_test, test_command};
use model::options::cluster as option;
use model::proof::FenceTest;
use model::status::base_name;
use std::collections::BTreeSet;
use xml::Element;

pub(super) fn find(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    if !facts.is_fencing_enabled() {
        let (pair, text) = (facts.property(option::FENCING_ENABLED.name()), "fencing is disabled");
        let place = pair.map_or_else(|| overall("crm_config", text), |pair| at(pair, text));
        let detail = "if a node is lost, its resources may run twice and corrupt their data";
        found.push(Risk::FencingDisabled.at(Subject::Cluster, place).with_detail(detail));
    } else if facts.devices().next().is_some() {
        unfenceable::find(&facts.cluster, found);
    } else if !facts.waits_for_watchdogs() {
        found.push(no_device(facts));
    }
    found.extend(plugs::shared(&facts.cluster).into_iter().map(plugs::SharedPlug::into_hazard));
    for find in [failed_tests, dead_levels, no_startup_fencing, quorum_ignored, failed_stops] {
        find(facts, found);
    }
}

fn no_device(facts: &Facts<'_>) -> Hazard {
    let risk = if facts.primitives().next().is_some() { Risk::NoFenceDevice } else { Risk::NoFenceDeviceYet };
    let hazard = risk.at(Subject::Cluster, overall("resources", "no fence device is configured"));
    match facts.cluster.has_fencing() {
        true => hazard,
        false => hazard.with_detail("fencing is enabled, so nothing is started, stopped or moved"),
    }
}

/// A failure lasts until a test passes, whatever has been changed since.
fn failed_tests(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let cluster = &*facts.cluster;
    for node in &cluster.nodes {
        let Some(FenceTest::Failed { why }) = last_test(node) else { continue };
        let name = &node.name;
        // Without a device, the watchdog's own test has taken the place of this one.
        let plans = rehearse::target_plans(&cluster.cib, cluster.now, Some(name));
        if rehearse::is_tested_by_watchdog(cluster, &plans) {
            continue;
        }
        let title = format!("the fencing of {name} has failed its last test");
        let why = why.map(|why| format!("{}; ", one_line(&why))).unwrap_or_default();
        let detail = format!("{why}correct the device, and run {}", test_command(cluster, name));
        // It depends on the devices too, so its subject is not the node.
        let hazard = Risk::FenceTestFailed.at(Subject::Cluster, Found::at_node(name, title));
        found.push(hazard.on([name.clone()]).with_detail(detail));
    }
}

fn dead_levels(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let Some(topology) = facts.section("fencing-topology") else { return };
    let devices: BTreeSet<&str> = facts.devices().filter_map(Element::id).collect();
    for level in topology.elements_named("fencing-level") {
        let names = level.attr("devices").unwrap_or_default().split(',').map(str::trim);
        for device in names.filter(|device| !device.is_empty() && *device != "watchdog") {
            if !devices.contains(device) {
                found.push(
                    Risk::DeadLevel
                        .at(Subject::Cluster, at(level, format!("fence device {device} does not exist"))),
                );
            }
        }
        if let Some(target) = level.attr("target")
            && facts.cluster.node_named(target).is_none()
        {
            found.push(
                Risk::DeadLevel.at(Subject::Cluster, at(level, format!("node {target} does not exist"))),
            );
        }
    }
}

fn no_startup_fencing(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    if let Some(pair) = facts.property(option::STARTUP_FENCING.name())
        && !option::STARTUP_FENCING.get(&facts.cluster.options)
    {
        found.push(
            Risk::StartupFencingOff
                .at(Subject::Cluster, at(pair, "nodes that are not seen at startup are not fenced")),
        );
    }
}

fn quorum_ignored(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    let Some(pair) = facts.property(option::NO_QUORUM_POLICY.name()) else { return };
    let is_ignored = match pair.attr("value").unwrap_or_default() {
        "ignore" => option::NO_QUORUM_POLICY.text(&facts.cluster.options) == "ignore",
        // The scheduler rejects another spelling, but its author means the same.
        other => other.eq_ignore_ascii_case("ignore"),
    };
    if !is_ignored {
        return;
    }
    let nodes = facts.node_names().len();
    if nodes > 2 {
        found.push(Risk::QuorumIgnored.at(
            Subject::Cluster,
            at(pair, format!("no-quorum-policy is ignore in a cluster of {nodes} nodes")),
        ));
    } else if !facts.is_fencing_enabled() {
        found.push(
            Risk::QuorumIgnored
                .at(Subject::Cluster, at(pair, "no-quorum-policy is ignore, and fencing is disabled")),
        );
    }
}

fn failed_stops(facts: &Facts<'_>, found: &mut Vec<Hazard>) {
    if facts.is_fencing_enabled() && facts.cluster.has_fencing() {
        return;
    }
    let mut reported = BTreeSet::new();
    for failed in &facts.cluster.failed {
        let base = base_name(&failed.resource);
        if failed.record().is("stop") && reported.insert((base, &failed.node)) {
            let text = format!("stop of {base} failed on {}, and the node cannot be fenced", failed.node);
            let element = facts.by_id.get(base).copied().unwrap_or(&failed.operation);
            found.push(Risk::FailedStop.at(facts.subject(element), at(element, text)));
        }
    }
}
