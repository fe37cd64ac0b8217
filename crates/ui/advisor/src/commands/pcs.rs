// SPDX-License-Identifier: GPL-2.0-or-later
//! Renders changes as `pcs` commands, undoing the monitor that pcs adds by default. Anything else falls back to
//! `cibadmin`.

use super::has_value;
use super::steps::{Action, Step};
use reports::objects::{Pairs, Primitive, Resource, Rest, pairs};
use shell_quoting::quote;
use xml::Element;

/// Longer commands are wrapped.
const LINE_MAX: usize = 100;

/// Returns the reason, if any, why `pcs` would corrupt this configuration, which it rewrites in full.
pub(super) fn trap(configuration: &Element) -> Option<&'static str> {
    has_value(configuration, |value| value.contains('\n'))
        .then_some("it replaces newlines in values with spaces")
}

/// Returns the commands for a step, or `None` if `pcs` cannot express it.
pub(super) fn said(step: &Step<'_>) -> Option<Vec<String>> {
    match step.action {
        Action::Make(object) => creation(step.section.name, object),
        Action::Change { from, to } => update(from, to),
        Action::Remove(object) => removal(object).map(|call| vec![call]),
        Action::Whole => None,
    }
}

fn removal(object: &Element) -> Option<String> {
    let id = name(object.id()?)?;
    Some(match object.name() {
        "primitive" if object.attr("class") == Some("stonith") => format!("pcs stonith delete {id}"),
        "primitive" | "group" | "clone" => format!("pcs resource delete {id}"),
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => {
            format!("pcs constraint delete {id}")
        }
        "tag" => format!("pcs tag delete {id}"),
        _ => return None,
    })
}

pub(super) fn creation(section: &str, object: &Element) -> Option<Vec<String>> {
    match object.name() {
        "primitive" | "group" | "clone" => resource(&Resource::of(object)?),
        "cluster_property_set" if object.id() == Some("cib-bootstrap-options") => {
            let pairs = pairs(object).filter(|pairs| !pairs.is_empty())?;
            properties(&Pairs::new(), &pairs)
        }
        "meta_attributes" => {
            let pairs = pairs(object).filter(|pairs| !pairs.is_empty())?;
            let operations = if section == "op_defaults" { " op" } else { "" };
            let start = format!("pcs resource{operations} defaults set create id={}", name(object.id()?)?);
            Some(vec![call(&start, &[format!("meta {}", words(&pairs)?), "--force".to_owned()])])
        }
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => Some(vec![constraint(object)?]),
        "tag" => {
            let mut rest = Rest::of(object)?;
            let id = name(rest.attribute("id")?)?;
            let objects = rest.children(&["obj_ref"]).into_iter().map(|object| name(object.id()?));
            let objects = objects.collect::<Option<Vec<&str>>>().filter(|objects| !objects.is_empty())?;
            rest.end()?;
            Some(vec![format!("pcs tag create {id} {}", objects.join(" "))])
        }
        _ => None,
    }
}

fn resource(resource: &Resource<'_>) -> Option<Vec<String>> {
    match resource {
        Resource::Primitive(one) => primitive(one),
        Resource::Group { id, members, meta } => {
            let id = name(id)?;
            // pcs does not allow fence devices in groups.
            if members.iter().any(|member| member.class == "stonith") {
                return None;
            }
            let mut calls = members.iter().map(primitive).collect::<Option<Vec<_>>>()?.concat();
            let ids = members.iter().map(|member| member.id).collect::<Vec<&str>>().join(" ");
            calls.push(format!("pcs resource group add {id} {ids}"));
            if !meta.is_empty() {
                calls.push(call(&format!("pcs resource meta {id}"), &[words(meta)?, "--force".to_owned()]));
            }
            Some(calls)
        }
        Resource::Clone { id, inner, meta } => {
            let mut calls = self::resource(inner)?;
            let start = format!("pcs resource clone {} {}", inner.id(), name(id)?);
            let meta = if meta.is_empty() { String::new() } else { format!("meta {}", words(meta)?) };
            calls.push(call(&start, &[meta, "--force".to_owned()]));
            Some(calls)
        }
    }
}

fn primitive(primitive: &Primitive<'_>) -> Option<Vec<String>> {
    let id = name(primitive.id)?;
    let mut parts = vec![words(&primitive.parameters)?];
    for (operation, options) in &primitive.operations {
        parts.push(format!("op {} {}", name(operation)?, words(options)?));
    }
    if !primitive.meta.is_empty() {
        parts.push(format!("meta {}", words(&primitive.meta)?));
    }
    let start = match primitive.class {
        "stonith" => format!("pcs stonith create {id} {}", quote(primitive.agent)),
        "ocf" | "systemd" | "lsb" | "service" => {
            format!("pcs resource create {id} {}", quote(&primitive.agent()))
        }
        _ => return None,
    };
    parts.push(if primitive.class == "stonith" { "--force" } else { "--no-default-ops --force" }.to_owned());
    let mut calls = vec![call(&start, &parts)];
    if primitive.operations.iter().all(|(operation, _)| *operation != "monitor") {
        calls.push(format!("pcs resource op remove {id} monitor"));
    }
    if !primitive.utilization.is_empty() {
        calls.push(call(&format!("pcs resource utilization {id}"), &[words(&primitive.utilization)?]));
    }
    Some(calls)
}

fn constraint(constraint: &Element) -> Option<String> {
    let mut rest = Rest::of(constraint)?;
    let id = name(rest.attribute("id")?)?;
    // With a role on one side, pcs adds one on the other.
    let roles = |rest: &mut Rest<'_>| match (rest.attribute("rsc-role"), rest.attribute("with-rsc-role")) {
        (None, None) => Some((String::new(), String::new())),
        (Some(first), Some(second)) => Some((format!("{first} "), format!("{second} "))),
        _ => None,
    };
    let text = match constraint.name() {
        "rsc_location" => {
            let (resource, node) = (name(rest.attribute("rsc")?)?, quote(rest.attribute("node")?));
            let (score, options) = (rest.attribute("score")?, options(&mut rest, &["resource-discovery"]));
            format!("pcs --force -- constraint location add {id} {resource} {node} {score}{options}")
        }
        "rsc_colocation" => {
            let (first, second) = (name(rest.attribute("rsc")?)?, name(rest.attribute("with-rsc")?)?);
            let (role, other) = roles(&mut rest)?;
            let score = rest.attribute("score")?;
            format!(
                "pcs --force -- constraint colocation add {role}{first} with {other}{second} {score} id={id}"
            )
        }
        "rsc_order" => {
            let (first, then) = (name(rest.attribute("first")?)?, name(rest.attribute("then")?)?);
            let action = rest.attribute("first-action").unwrap_or("start");
            let other = rest.attribute("then-action").unwrap_or(action);
            let options = options(&mut rest, &["kind", "symmetrical"]);
            format!("pcs constraint order {action} {first} then {other} {then} id={id}{options} --force")
        }
        _ => {
            let (ticket, resource) = (name(rest.attribute("ticket")?)?, name(rest.attribute("rsc")?)?);
            let role = rest.attribute("rsc-role").map(|role| format!("{role} ")).unwrap_or_default();
            let options = options(&mut rest, &["loss-policy"]);
            format!("pcs constraint ticket add {ticket} {role}{resource} id={id}{options} --force")
        }
    };
    rest.end()?;
    Some(text)
}

fn options(rest: &mut Rest<'_>, names: &[&str]) -> String {
    let given = names.iter().filter_map(|name| Some(format!(" {name}={}", quote(rest.attribute(name)?))));
    given.collect()
}

/// Renders changes to cluster properties, or to a primitive's parameters and meta-attributes; `None` for any other.
fn update(old: &Element, new: &Element) -> Option<Vec<String>> {
    if new.name() == "cluster_property_set" && new.id() == Some("cib-bootstrap-options") {
        return properties(&pairs(old)?, &pairs(new)?);
    }
    let (before, after) = (Primitive::of(old)?, Primitive::of(new)?);
    let is_same = (before.agent(), &before.operations, &before.utilization)
        == (after.agent(), &after.operations, &after.utilization);
    if !is_same {
        return None;
    }
    let kind = if after.class == "stonith" { "stonith" } else { "resource" };
    let id = name(after.id)?;
    let mut calls = Vec::new();
    for (word, old, new) in
        [("update", &before.parameters, &after.parameters), ("meta", &before.meta, &after.meta)]
    {
        let changes = changes(old, new)?;
        if !changes.is_empty() {
            calls.push(call(&format!("pcs {kind} {word} {id}"), &[changes, "--force".to_owned()]));
        }
    }
    // pcs cannot change only IDs or ordering.
    (!calls.is_empty()).then_some(calls)
}

/// Renders cluster property changes. Properties that the cluster maintains need `crm_attribute`; `pcs` cannot set them.
fn properties(old: &Pairs<'_>, new: &Pairs<'_>) -> Option<Vec<String>> {
    let ((own_before, before), (own, others)) = (split(old), split(new));
    let mut calls = Vec::new();
    let changes = changes(&before, &others)?;
    if !changes.is_empty() {
        calls.push(call("pcs property set --force", &[changes]));
    }
    for (name, value) in own.iter().filter(|pair| !own_before.contains(pair)) {
        calls.push(format!("crm_attribute --name {name} --update {}", quote(value)));
    }
    for (name, _) in own_before.iter().filter(|(name, _)| own.iter().all(|(other, _)| name != other)) {
        calls.push(format!("crm_attribute --name {name} --delete"));
    }
    Some(calls)
}

fn split<'c>(properties: &Pairs<'c>) -> (Pairs<'c>, Pairs<'c>) {
    const OWN: [&str; 5] =
        ["cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"];
    properties.iter().copied().partition(|(name, _)| OWN.contains(name))
}

/// Returns the arguments that turn `old` into `new`. An empty value removes a pair.
fn changes(old: &Pairs<'_>, new: &Pairs<'_>) -> Option<String> {
    let changed: Pairs<'_> = new.iter().copied().filter(|pair| !old.contains(pair)).collect();
    let removed = old.iter().filter(|(name, _)| !new.iter().any(|(other, _)| name == other));
    let removed = removed.map(|(name, _)| format!("{}=", quote(name)));
    let changed = Some(words(&changed)?).filter(|changed| !changed.is_empty());
    Some(changed.into_iter().chain(removed).collect::<Vec<String>>().join(" "))
}

/// Formats `name=value` arguments. Returns `None` for an unsupported name, or an empty value, which would mean removal.
fn words(pairs: &Pairs<'_>) -> Option<String> {
    let pair = |(name, value): &(&str, &str)| {
        let is_plain = name.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_' || c == '#')
            && !name.contains('=');
        (is_plain && !value.is_empty()).then(|| quote(&format!("{name}={value}")))
    };
    pairs.iter().map(pair).collect::<Option<Vec<String>>>().map(|words| words.join(" "))
}

/// Returns the name if it needs no quoting.
fn name(text: &str) -> Option<&str> {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    is_plain.then_some(text)
}

fn call(start: &str, parts: &[String]) -> String {
    let parts: Vec<&str> = parts.iter().map(String::as_str).filter(|part| !part.is_empty()).collect();
    let line = format!("{start} {}", parts.join(" "));
    if line.len() <= LINE_MAX { line } else { format!("{start} \\\n    {}", parts.join(" \\\n    ")) }
}
