// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutations of cluster options, defaults, node attributes and node states.

use super::super::random_cib::Choices;
use super::editor::Editor;

/// An option's name and candidate values.
pub type Values = (&'static str, &'static [&'static str]);

const BOTH: &[&str] = &["true", "false"];

const CLUSTER: [Values; 31] = [
    ("no-quorum-policy", &["stop", "freeze", "ignore", "demote", "fence", "suicide"]),
    ("placement-strategy", &["default", "utilization", "minimal", "balanced"]),
    ("node-health-strategy", &["none", "migrate-on-red", "only-green", "progressive", "custom"]),
    ("node-health-base", &["0", "10", "-10"]),
    ("node-health-green", &["0", "5"]),
    ("node-health-yellow", &["0", "-5"]),
    ("node-health-red", &["-INFINITY", "-100"]),
    ("symmetric-cluster", BOTH),
    ("maintenance-mode", BOTH),
    ("stop-all-resources", BOTH),
    ("stop-removed-resources", BOTH),
    ("stop-removed-actions", BOTH),
    ("stop-orphan-resources", BOTH),
    ("stop-orphan-actions", BOTH),
    ("start-failure-is-fatal", BOTH),
    ("enable-startup-probes", BOTH),
    ("fencing-enabled", BOTH),
    ("stonith-enabled", BOTH),
    ("fencing-action", &["reboot", "off"]),
    ("concurrent-fencing", BOTH),
    ("startup-fencing", BOTH),
    ("have-watchdog", BOTH),
    ("stonith-watchdog-timeout", &["10", "0", "-1"]),
    ("shutdown-lock", BOTH),
    ("shutdown-lock-limit", &["0", "5min", "1s"]),
    ("priority-fencing-delay", &["0", "30s"]),
    ("node-pending-timeout", &["0", "1min", "2h"]),
    ("fence-remote-without-quorum", BOTH),
    ("cluster-delay", &["60s", "10s"]),
    ("default-action-timeout", &["30s"]),
    ("no-such-option", &["x"]),
];

pub fn cluster_option(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["crm_config"])?;
    let &(name, values) = choices.pick_any(&CLUSTER)?;
    editor.set(&path, "cluster_property_set", name, choices.of(values))
}

pub fn default_option(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let section = choices.of(&["rsc_defaults", "op_defaults"]);
    editor.cib.child_mut("configuration")?.child_or_insert(if section == "op_defaults" {
        "op_defaults"
    } else {
        "rsc_defaults"
    });
    let path = editor.one(choices, &[section])?;
    let (name, values) = if section == "op_defaults" {
        *choices.pick_any(&[
            ("timeout", &["45s", "90000"][..]),
            ("on-fail", &["restart", "block", "fence", "ignore"]),
            ("record-pending", BOTH),
            ("interval", &["10s"]),
        ])?
    } else {
        *choices.pick_any(super::resources::META)?
    };
    editor.set(&path, "meta_attributes", name, choices.of(values))
}

const NODE: [Values; 10] = [
    ("standby", &["on", "off", "true", "false"]),
    ("maintenance", BOTH),
    ("#health-disk", &["red", "yellow", "green", "-10", "100"]),
    ("#health-cpu", &["red", "yellow", "green", "5"]),
    ("site", &["a", "b"]),
    ("weight", &["20", "-INFINITY", "junk"]),
    ("pingd", &["0", "1", "1000"]),
    ("resource-discovery-enabled", &["false"]),
    ("terminate", &["true", "1"]),
    ("node-health-base", &["10"]),
];

pub fn node_attribute(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["node"])?;
    let &(name, values) = choices.pick_any(&NODE)?;
    editor.set(&path, "instance_attributes", name, choices.of(values))
}

fn set_transient(editor: &mut Editor, choices: &mut Choices, name: &str, value: &str) -> Option<()> {
    let path = editor.one(choices, &["node_state"])?;
    let state = editor.at(&path)?;
    let id = state.id()?.to_owned();
    let index = match state.position("transient_attributes", xml::Ids::Any) {
        Some(index) => index,
        None => {
            state.insert(0, xml::Element::new("transient_attributes").with_attr("id", id));
            0
        }
    };
    editor.set(&[path.as_slice(), &[index]].concat(), "instance_attributes", name, value)
}

pub fn transient_attribute(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let now: i64 = editor.cib.attr("execution-date")?.parse().ok()?;
    if choices.chance(30) {
        let since = [0, now - 60, now - 100_000][choices.next(3)];
        return set_transient(editor, choices, "shutdown", &since.to_string());
    }
    let &(name, values) = choices.pick_any(&NODE)?;
    let value = choices.of(values);
    set_transient(editor, choices, name, value)
}

pub fn fail_count(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let now: i64 = editor.cib.attr("execution-date")?.parse().ok()?;
    let id = choices.pick_any(&editor.known.primitives)?.id.clone();
    let operation = choices.of(&["monitor_10000", "start_0", "stop_0", "monitor_0", "promote_0"]);
    let count = choices.of(&["1", "3", "1000000", "INFINITY", "0"]);
    let ago = [10, 1_000, 100_000][choices.next(3)];
    // Set both attributes on one node, or only the fail count.
    let path = editor.one(choices, &["instance_attributes"]).filter(|path| path.first() == Some(&1));
    let (counted, last) = (format!("fail-count-{id}#{operation}"), format!("last-failure-{id}#{operation}"));
    match path {
        Some(path) => {
            let (_, owner) = path.split_last()?;
            editor.set(owner, "instance_attributes", &counted, count)?;
            editor.set(owner, "instance_attributes", &last, &(now - ago).to_string())
        }
        None => set_transient(editor, choices, &counted, count),
    }
}

pub fn utilization(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["node", "primitive"])?;
    let name = choices.of(&["cpu", "memory", "capacity"]);
    editor.set(&path, "utilization", name, choices.of(&["1", "2", "4", "0", "1000", "-1"]))
}

pub fn node_state(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let now: i64 = editor.cib.attr("execution-date")?.parse().ok()?;
    if choices.chance(15) {
        let quorum = choices.chance(50);
        editor.cib.set_attr("have-quorum", if quorum { "1" } else { "0" });
        return Some(());
    }
    let path = editor.one(choices, &["node_state"])?;
    if choices.chance(6) {
        return editor.remove(&path);
    }
    let since = (now - [30, 5_000, 100_000][choices.next(3)]).to_string();
    let state = editor.at(&path)?;
    if state.attr("remote_node").is_some() {
        let name = choices.of(&["in_ccm", "node_in_maintenance", "node_fenced"]);
        state.set_attr(name, choices.of(&["true", "false", "1", "0"]));
        return Some(());
    }
    match choices.next(8) {
        // Consistent states.
        0 => set_all(
            state,
            [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "member")],
        ),
        1 => {
            set_all(state, [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")])
        }
        2 => set_all(
            state,
            [("in_ccm", &*since), ("crmd", &*since), ("join", "member"), ("expected", "member")],
        ),
        3 => set_all(state, [("in_ccm", &*since), ("crmd", "0"), ("join", "down"), ("expected", "member")]),
        4 => set_all(
            state,
            [("in_ccm", "true"), ("crmd", "online"), ("join", "member"), ("expected", "member")],
        ),
        // Arbitrary combinations.
        5 => state.set_attr("in_ccm", choices.of(&["true", "false", "0", &since])),
        6 => state.set_attr("crmd", choices.of(&["online", "offline", "0", &since])),
        _ => {
            let name = choices.of(&["join", "expected"]);
            state.set_attr(name, choices.of(&["member", "down", "pending", "banned"]));
        }
    }
    Some(())
}

fn set_all(state: &mut xml::Element, attributes: [(&'static str, &str); 4]) {
    attributes.into_iter().for_each(|(name, value)| state.set_attr(name, value));
}
