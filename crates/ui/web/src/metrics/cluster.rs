// SPDX-License-Identifier: GPL-2.0-or-later
//! Metrics from the CIB and the fencing history.

use super::Family;
use advice::verdict::{Kind, Verdict};
use model::Score;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use watch::Snapshot;
use xml::Element;

/// Node states: the status field and the exporter's label.
const NODE: [(&str, &str); 9] = [
    ("online", "online"),
    ("standby", "standby"),
    ("standby_onfail", "standby_onfail"),
    ("maintenance", "maintenance"),
    ("pending", "pending"),
    ("unclean", "unclean"),
    ("shutdown", "shutdown"),
    ("expected_up", "expected_up"),
    ("is_dc", "dc"),
];
const RESOURCE: [&str; 5] = ["active", "orphaned", "blocked", "failed", "failure_ignored"];

fn flag(value: bool) -> f64 {
    f64::from(u8::from(value))
}

/// Converts a score, mapping INFINITY to floating-point infinity.
fn score(text: &str) -> f64 {
    let Ok(score) = text.parse::<Score>() else { return 0.0 };
    if score.value().abs() < 1_000_000 {
        f64::from(score.value())
    } else {
        f64::INFINITY.copysign(f64::from(score.value()))
    }
}

pub fn families(snapshot: &Snapshot) -> Vec<Family> {
    let up = Family::gauge("systole_cluster_up", "Whether the cluster is reachable")
        .with(&[], flag(snapshot.cib.is_some()));
    let Some(cib) = snapshot.schedulable.as_ref().or(snapshot.cib.as_ref()) else { return vec![up] };
    let items = |section: &'static str| {
        let of_section = snapshot.items().iter().filter(move |((known, _), _)| known == section);
        of_section.filter_map(|(_, piece)| serde_json::from_str::<Value>(piece).ok())
    };
    let mut nodes =
        Family::gauge("ha_cluster_pacemaker_nodes", "The status of each node: one line for each status");
    for node in items("node") {
        let name = node["name"].as_str().unwrap_or_default();
        for (ours, theirs) in NODE {
            let labels =
                [("node", name), ("status", theirs), ("type", node["type"].as_str().unwrap_or("member"))];
            nodes.add(&labels, flag(node[ours] == true));
        }
    }
    let mut resources = Family::gauge(
        "ha_cluster_pacemaker_resources",
        "The status of each resource: one line for each status",
    );
    for section in ["resource", "group", "clone", "bundle"] {
        items(section).for_each(|piece| add_resources(&mut resources, section, &piece, Parents::default()));
    }
    let summary = |name: &str| {
        let piece = snapshot.items().get(&("summary".to_owned(), name.to_owned()));
        piece.and_then(|piece| serde_json::from_str::<Value>(piece).ok()).unwrap_or_default()
    };
    let fencing = summary("cluster_options")["stonith-enabled"] == true;
    let maintenance = summary("cluster_options")["maintenance-mode"] == true;
    let mut all = vec![
        up,
        nodes,
        resources,
        Family::gauge("ha_cluster_pacemaker_stonith_enabled", "Whether fencing is enabled")
            .with(&[], flag(fencing)),
        Family::gauge(
            "ha_cluster_pacemaker_maintenance_mode_enabled",
            "Whether the whole cluster is in maintenance",
        )
        .with(&[], flag(maintenance)),
        node_attributes(items("attributes")),
        constraints(cib),
    ];
    if let Some(at) = cib.attr("cib-last-written").and_then(written) {
        let help = "Time of the last configuration change, in seconds since the epoch";
        all.push(Family::gauge("ha_cluster_pacemaker_config_last_change", help).with(&[], at));
    }
    all.extend(ours(snapshot, cib));
    all
}

pub fn health(verdict: &Verdict) -> [Family; 2] {
    let mut concerns = Family::gauge("systole_health_concerns", "Number of concerns of each kind");
    for &kind in Kind::ALL {
        let count = verdict.concerns().iter().filter(|concern| concern.kind == kind).count();
        concerns.add(&[("kind", kind.as_str()), ("level", kind.level().as_str())], count as f64);
    }
    let level = Family::gauge("systole_health", "The verdict: 0 ok, 1 warning, 2 critical, 3 unknown");
    [level.with(&[], f64::from(verdict.level().code())), concerns]
}

/// Leaves out secrets, because the metrics port has no login.
fn node_attributes(nodes: impl Iterator<Item = Value>) -> Family {
    let mut family =
        Family::gauge("ha_cluster_pacemaker_node_attributes", "Node attributes, one series each");
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    for node in nodes {
        for attribute in node["attribute"].as_array().into_iter().flatten() {
            let [node, name, value] = [&node["name"], &attribute["name"], &attribute["value"]].map(text);
            if !model::is_secret(&name) {
                family.add(
                    &[
                        ("name", &name),
                        ("node", &node),
                        ("value", &model::secret::mask_by_form(&value, &['='])),
                    ],
                    1.0,
                );
            }
        }
    }
    family
}

/// The IDs of the group and the clone that contain a resource; empty if there is none.
#[derive(Clone, Copy, Default)]
struct Parents<'a> {
    group: &'a str,
    clone: &'a str,
}

/// Adds the series of a primitive, or of all members of a group, clone or bundle.
fn add_resources<'a>(family: &mut Family, kind: &str, piece: &'a Value, mut parents: Parents<'a>) {
    // An instance of a cloned group has its number appended.
    let name = piece["id"].as_str().and_then(|id| id.split(':').next()).unwrap_or_default();
    match kind {
        "group" => parents.group = name,
        "clone" => parents.clone = name,
        _ => {}
    }
    // Children are under `resource`, `group` (cloned groups) or `replica` (bundles).
    for inner in ["resource", "group", "replica"] {
        piece[inner]
            .as_array()
            .into_iter()
            .flatten()
            .for_each(|piece| add_resources(family, inner, piece, parents));
    }
    let Some(agent) = piece["resource_agent"].as_str() else { return };
    let role = piece["pending"].as_str().or(piece["role"].as_str()).unwrap_or("stopped").to_lowercase();
    let managed = if piece["managed"] == true { "true" } else { "false" };
    let on = piece["node"].as_array().into_iter().flatten().filter_map(|node| node["name"].as_str());
    let on: Vec<&str> = on.collect();
    for node in if on.is_empty() { vec![""] } else { on } {
        for status in RESOURCE {
            let id = piece["id"].as_str().unwrap_or_default();
            let labels = [
                ("agent", agent),
                ("clone", parents.clone),
                ("group", parents.group),
                ("managed", managed),
                ("node", node),
                ("resource", id),
                ("role", &role),
                ("status", status),
            ];
            family.add(&labels, flag(piece[status] == true));
        }
    }
}

fn constraints(cib: &Element) -> Family {
    let mut family =
        Family::gauge("ha_cluster_pacemaker_location_constraints", "Scores of location constraints");
    let constraints = cib.descend(&["configuration", "constraints"]).into_iter();
    for location in constraints.flat_map(|list| list.elements_named("rsc_location")) {
        let word = |name| location.attr(name).unwrap_or_default();
        let labels = [
            ("constraint", word("id")),
            ("node", word("node")),
            ("resource", word("rsc")),
            ("role", &word("role").to_lowercase()),
        ];
        family.add(&labels, score(word("score")));
    }
    family
}

/// Parses `cib-last-written`.
fn written(text: &str) -> Option<f64> {
    watch::written(text).map(|secs| secs as f64)
}

/// Returns fail counts and Systole's own metrics, which need the unpacked cluster.
fn ours(snapshot: &Snapshot, cib: &Element) -> Vec<Family> {
    let begun = Instant::now();
    let Ok(status) = status::json::status(cib, snapshot.taken, None, None) else { return Vec::new() };
    let unpacked = begun.elapsed();
    let planned = watch::planning_time(&status.cluster);
    // promtool reserves `_count` for histograms unless the metric is untyped; the name predates that rule.
    let mut fail_counts = Family {
        kind: "untyped",
        ..Family::gauge("ha_cluster_pacemaker_fail_count", "Fail count of a resource on a node")
    };
    let mut thresholds = Family::gauge(
        "ha_cluster_pacemaker_migration_threshold",
        "Number of failures after which a resource is banned from a node",
    );
    let histories = status::json::histories(&status.cluster);
    let histories = histories.unwrap_or_default();
    for node in histories["node"].as_array().into_iter().flatten() {
        for resource in node["resource_history"].as_array().into_iter().flatten() {
            let labels = [
                ("node", node["name"].as_str().unwrap_or_default()),
                ("resource", resource["id"].as_str().unwrap_or_default()),
            ];
            let number = |name: &str| resource[name].as_f64().unwrap_or(0.0);
            let failures = number("fail-count");
            fail_counts.add(&labels, if failures < 1e6 { failures } else { f64::INFINITY });
            thresholds.add(&labels, number("migration-threshold"));
        }
    }
    let mut all = vec![fail_counts, thresholds];
    let seconds = |span: Duration| span.as_secs_f64();
    all.push(
        Family::gauge("systole_planning_seconds", "Duration of a local scheduler run on the current CIB")
            .with(&[], seconds(unpacked + planned)),
    );
    all.push(
        Family::gauge("systole_cib_bytes", "Size of the serialized CIB")
            .with(&[], xml::write_compact(cib).len() as f64),
    );
    let quorate = model::parse_bool(cib.attr("have-quorum").unwrap_or("0")) == Some(true);
    all.push(
        Family::gauge("systole_quorate", "Whether the queried partition has quorum").with(&[], flag(quorate)),
    );
    all.extend(fencing(snapshot));
    all
}

fn fencing(snapshot: &Snapshot) -> Vec<Family> {
    let Some(history) = &snapshot.fencing else { return Vec::new() };
    let mut count: BTreeMap<(&str, &str), (f64, f64)> = BTreeMap::new();
    for entry in history {
        use messages::fencer::OpState;
        let outcome = match entry.state {
            OpState::Done => "done",
            OpState::Failed => "failed",
            OpState::Query | OpState::Exec | OpState::Duplicate => "pending",
        };
        let known = count.entry((&entry.target, outcome)).or_default();
        known.0 += 1.0;
        known.1 = known.1.max(entry.completed.secs as f64);
    }
    let mut fenced = Family::gauge(
        "systole_fencing_history",
        "Number of operations in the fencing history, by target and outcome",
    );
    let mut last = Family::gauge(
        "systole_fencing_last_seconds",
        "Time of a node's last fencing, in seconds since the epoch",
    );
    for ((node, outcome), (times, at)) in count {
        fenced.add(&[("node", node), ("outcome", outcome)], times);
        if outcome != "pending" {
            last.add(&[("node", node), ("outcome", outcome)], at);
        }
    }
    vec![fenced, last]
}
