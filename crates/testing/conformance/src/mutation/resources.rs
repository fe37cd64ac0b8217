// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutations of resources and their operations.

use super::super::random_cib::Choices;
use super::editor::Editor;
use super::options::Values;
use xml::Element;

const BOTH: &[&str] = &["true", "false"];

/// Resource meta-attributes.
pub const META: &[Values] = &[
    ("target-role", &["Started", "Stopped", "Promoted", "Unpromoted"]),
    ("is-managed", BOTH),
    ("maintenance", BOTH),
    ("priority", &["0", "5", "-5", "100"]),
    ("resource-stickiness", &["0", "1", "100", "-1", "INFINITY", "-INFINITY"]),
    ("critical", BOTH),
    ("multiple-active", &["stop_start", "stop_only", "block", "stop_unexpected"]),
    ("requires", &["nothing", "quorum", "fencing", "unfencing"]),
    ("allow-migrate", BOTH),
    ("migration-threshold", &["0", "1", "3", "INFINITY"]),
    ("failure-timeout", &["0", "30s", "10min", "2d"]),
    ("allow-unhealthy-nodes", BOTH),
    ("provides", &["unfencing"]),
];

const CLONE: &[Values] = &[
    ("clone-max", &["0", "1", "2", "5"]),
    ("clone-node-max", &["0", "1", "2"]),
    ("clone-min", &["0", "1", "2"]),
    ("interleave", BOTH),
    ("ordered", BOTH),
    ("notify", BOTH),
    ("globally-unique", BOTH),
    ("promotable", BOTH),
    ("promoted-max", &["0", "1", "2"]),
    ("promoted-node-max", &["1", "2"]),
];

const GROUP: &[Values] = &[("ordered", BOTH), ("colocated", BOTH)];

pub fn meta_attribute(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["primitive", "group", "clone", "bundle", "template"])?;
    let nodes = editor.known.nodes.clone();
    let element = editor.at(&path)?;
    let own = match element.name() {
        "clone" => CLONE,
        "group" => GROUP,
        _ => &[],
    };
    if element.name() == "primitive" && choices.chance(4) {
        let name = format!("guest-{}", element.id()?);
        return editor.set(&path, "meta_attributes", "remote-node", &name);
    }
    if element.name() == "primitive" && choices.chance(3) {
        let container = choices.pick_any(&editor.known.primitives)?.id.clone();
        return editor.set(&path, "meta_attributes", "container", &container);
    }
    if element.name() == "bundle" && choices.chance(40) {
        return replicas(element, choices);
    }
    let table = if choices.chance(60) && !own.is_empty() { own } else { META };
    let &(name, values) = choices.pick_any(table)?;
    let value = choices.of(values);
    if choices.chance(12) {
        // Make the value conditional on a rule.
        let index = editor.at(&path)?.position("meta_attributes", xml::Ids::Any);
        let node = choices.pick(&nodes)?;
        let (block, pair, rule, inner) =
            (editor.id("ruled"), editor.id("pair"), editor.id("rule"), editor.id("expression"));
        let condition = condition(choices, node, &inner);
        let rule = Element::new("rule").with_attr("id", rule).with_child(condition);
        let pair =
            Element::new("nvpair").with_attr("id", pair).with_attr("name", name).with_attr("value", value);
        let mut made = Element::new("meta_attributes").with_attr("id", block);
        if choices.chance(50) {
            made.set_attr("score", choices.of(&["1", "INFINITY", "-1"]));
        }
        editor.at(&path)?.insert(index.unwrap_or(0), made.with_child(rule).with_child(pair));
        return Some(());
    }
    editor.set(&path, "meta_attributes", name, value)
}

/// Returns a random resource, date or node expression.
fn condition(choices: &mut Choices, node: &str, id: &str) -> Element {
    let with = |name: &'static str, attributes: &[(&'static str, &str)]| {
        let element = Element::new(name).with_attr("id", id);
        attributes.iter().fold(element, |element, &(name, value)| element.with_attr(name, value))
    };
    match choices.next(6) {
        0 => {
            with("rsc_expression", &[("class", "ocf"), ("provider", choices.of(&["pacemaker", "heartbeat"]))])
        }
        1 => with("rsc_expression", &[("type", choices.of(&["Dummy", "Stateful"]))]),
        2 => with(
            "date_expression",
            &[("operation", "gt"), ("start", choices.of(&["2001-01-01", "2040-01-01"]))],
        ),
        3 => with(
            "date_expression",
            &[("operation", "lt"), ("end", choices.of(&["2001-01-01", "2040-01-01"]))],
        ),
        4 => {
            let spec = Element::new("date_spec").with_attr("id", format!("{id}-spec"));
            let spec = spec
                .with_attr(choices.of(&["hours", "weekdays", "months"]), choices.of(&["1-5", "6", "0-12"]));
            with("date_expression", &[("operation", "date_spec")]).with_child(spec)
        }
        _ => with("expression", &[("attribute", "#uname"), ("operation", "eq"), ("value", node)]),
    }
}

fn replicas(bundle: &mut Element, choices: &mut Choices) -> Option<()> {
    let container =
        bundle.elements_mut().find(|child| matches!(child.name(), "podman" | "docker" | "rkt"))?;
    let name = choices.of(&["replicas", "replicas-per-host", "promoted-max"]);
    container.set_attr(name, choices.of(&["1", "2", "3"]));
    Some(())
}

pub fn parameter(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["primitive"])?;
    let name = choices.of(&["state", "fake", "ip", "op_sleep", "passwd"]);
    editor.set(&path, "instance_attributes", name, choices.of(&["/run/x", "1", "10.0.0.7"]))
}

pub fn operation(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    const SETTINGS: &[Values] = &[
        (
            "on-fail",
            &["restart", "ignore", "block", "stop", "fence", "standby", "demote", "restart-container"],
        ),
        (
            "on-fail",
            &["restart", "ignore", "block", "stop", "fence", "standby", "demote", "restart-container"],
        ),
        ("role", &["Started", "Stopped", "Promoted", "Unpromoted"]),
        ("enabled", BOTH),
        ("record-pending", BOTH),
        ("timeout", &["7s", "120"]),
        ("start-delay", &["5s", "1h"]),
        ("interval-origin", &["2020-01-01 00:00:00Z", "12:00"]),
        ("interval", &["10s", "0", "11s", "1h"]),
        ("name", &["monitor", "start", "stop", "promote", "demote", "notify", "migrate_to", "reload"]),
        ("id", &["changed"]),
        ("description", &["some words"]),
    ];
    if let Some(path) = editor.one(choices, &["op"]).filter(|_| choices.chance(50)) {
        let &(name, values) = choices.pick_any(SETTINGS)?;
        let value = choices.of(values);
        if choices.chance(15) && matches!(name, "timeout" | "on-fail" | "enabled") {
            return editor.set(&path, "meta_attributes", name, value);
        }
        let operation = editor.at(&path)?;
        if name == "start-delay" {
            operation.remove_attr("interval-origin");
        }
        operation.set_attr(name, value);
        return Some(());
    }
    let path = editor.one(choices, &["primitive", "template"])?;
    let id = editor.id("op");
    let name =
        choices.of(&["monitor", "monitor", "monitor", "start", "stop", "promote", "demote", "migrate_from"]);
    let interval = if name == "monitor" { choices.of(&["10s", "13s", "20", "1h", "0"]) } else { "0" };
    let mut operation =
        Element::new("op").with_attr("id", id).with_attr("name", name).with_attr("interval", interval);
    for _ in 0..choices.next(3) {
        let &(name, values) = choices.pick_any(&SETTINGS[..7])?;
        operation.set_attr(name, choices.of(values));
    }
    let owner = editor.at(&path)?;
    match owner.child_mut("operations") {
        Some(operations) => operations.push(operation),
        None => owner.push(Element::new("operations").with_child(operation)),
    }
    Some(())
}

pub fn operation_gone(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["op"])?;
    editor.remove(&path)
}

pub fn resource_gone(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["primitive", "group", "clone", "bundle"])?;
    let (last, parent) = path.split_last()?;
    let within = editor.at(parent)?;
    // Remove a parent that would become empty.
    let alone = within.name() != "resources" && within.elements_named("primitive").count() < 2;
    if alone && within.name() != "bundle" {
        editor.remove(parent)
    } else {
        editor.remove(&[parent, &[*last]].concat())
    }
}

/// Wraps a top-level resource in a clone or a group.
pub fn into_clone(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["primitive", "group"])?;
    let (last, parent) = path.split_last()?;
    if editor.at(parent)?.name() != "resources" {
        return None;
    }
    let id = editor.id("around");
    let resources = editor.at(parent)?;
    let inner = resources.children().get(*last)?.element()?.clone();
    let kind = if inner.name() == "primitive" && choices.chance(40) { "group" } else { "clone" };
    resources.replace(*last, Element::new(kind).with_attr("id", id).with_child(inner));
    Some(())
}

/// Moves a primitive's agent, and sometimes its operations, into a new template.
pub fn template(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["primitive"])?;
    let id = editor.id("template");
    let primitive = editor.at(&path)?;
    primitive.attr("type")?;
    let mut template = Element::new("template").with_attr("id", &id);
    for name in ["class", "provider", "type"] {
        template.set_attr_opt(name, primitive.attr(name).map(str::to_owned));
        primitive.remove_attr(name);
    }
    primitive.set_attr("template", &id);
    if choices.chance(50)
        && let Some(index) = primitive.position("operations", xml::Ids::Any)
        && let Some(operations) = primitive.remove(index)
    {
        template.push(operations);
    }
    editor.cib.child_mut("configuration")?.child_mut("resources")?.insert(0, template);
    Some(())
}

pub fn tag(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let id = editor.id("tag");
    let mut tag = Element::new("tag").with_attr("id", id);
    for _ in 0..=choices.next(3) {
        let member = choices.pick(&editor.known.ids)?;
        if tag.child_with_id("obj_ref", member).is_none() {
            tag.push(Element::new("obj_ref").with_attr("id", member));
        }
    }
    let configuration = editor.cib.child_mut("configuration")?;
    match configuration.child_mut("tags") {
        Some(tags) => tags.push(tag),
        None => configuration.push(Element::new("tags").with_child(tag)),
    }
    Some(())
}
