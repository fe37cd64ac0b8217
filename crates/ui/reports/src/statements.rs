// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes common objects in crmsh's syntax, without crmsh. It tokenizes like a shell and mishandles quotes and non-ASCII text, so an
//! object with such a value gets no statement.

use crate::objects::{Pairs, Primitive, Resource, Rest, pairs};
use std::collections::BTreeMap;
use xml::Element;

/// Renders an object as complete lines of `crm` syntax.
pub fn object_lines(section: &str, object: &Element) -> Option<String> {
    match object.name() {
        "primitive" | "group" | "clone" => resource(&Resource::of(object)?),
        "node" => node(object),
        "cluster_property_set" | "meta_attributes" => set(section, object.id()?, &pairs(object)?),
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => constraint(object),
        "tag" => tag(object),
        _ => None,
    }
}

/// Renders fencing levels as one statement, which has only their order and not their numbers.
pub fn levels_lines(levels: &[&Element]) -> Option<String> {
    let mut by_target: BTreeMap<&str, BTreeMap<u32, &str>> = BTreeMap::new();
    for level in levels {
        let own = by_target.entry(name(level.attr("target")?)?).or_default();
        if own.insert(level.attr("index")?.parse().ok()?, level.attr("devices")?).is_some() {
            return None;
        }
    }
    let lines = by_target
        .into_iter()
        .map(|(target, own)| format!(" \\\n\t{target}: {}", Vec::from_iter(own.into_values()).join(" ")));
    Some(format!("fencing_topology{}\n", String::from_iter(lines)))
}

/// Renders a role, or a user's roles.
pub fn acl_lines(entry: &Element) -> Option<String> {
    let mut rest = Rest::of(entry)?;
    let keyword =
        [("acl_role", "role"), ("acl_target", "acl_target")].into_iter().find(|it| it.0 == entry.name())?.1;
    let mut text = format!("{keyword} {}", name(rest.attribute("id")?)?);
    for role in rest.children(&["role"]) {
        text += &format!(" {}", name(role.id()?)?);
    }
    for permission in rest.children(&["acl_permission"]) {
        let mut rest = Rest::of(permission)?;
        rest.attribute("id")?;
        text += &format!(" \\\n\t{} xpath:{}", rest.attribute("kind")?, word(rest.attribute("xpath")?)?);
        rest.end()?;
    }
    rest.end()?;
    Some(text + "\n")
}

fn resource(resource: &Resource<'_>) -> Option<String> {
    match resource {
        Resource::Primitive(one) => primitive(one),
        Resource::Group { id, members, meta } => {
            let lines = members.iter().map(primitive).collect::<Option<String>>()?;
            let ids = members.iter().map(|member| member.id).collect::<Vec<&str>>().join(" ");
            Some(format!("{lines}group {} {ids}{}\n", name(id)?, part("meta", meta)?))
        }
        Resource::Clone { id, inner, meta } => {
            let lines = self::resource(inner)?;
            Some(format!("{lines}clone {} {}{}\n", name(id)?, inner.id(), part("meta", meta)?))
        }
    }
}

fn primitive(primitive: &Primitive<'_>) -> Option<String> {
    let mut text = format!("primitive {} {}", name(primitive.id)?, word(&primitive.agent())?);
    text += &part("params", &primitive.parameters)?;
    text += &part("meta", &primitive.meta)?;
    text += &part("utilization", &primitive.utilization)?;
    for (operation, options) in &primitive.operations {
        text += &part(&format!("op {}", name(operation)?), options)?;
    }
    Some(text + "\n")
}

fn node(node: &Element) -> Option<String> {
    let mut rest = Rest::of(node)?;
    let (id, uname) = (name(rest.attribute("id")?)?, name(rest.attribute("uname")?)?);
    let kind = rest.attribute("type").map(|kind| format!(":{kind}")).unwrap_or_default();
    let attributes = part("attributes", &rest.pairs("instance_attributes")?)?;
    let utilization = part("utilization", &rest.pairs("utilization")?)?;
    rest.end()?;
    Some(format!("node {id}: {uname}{kind}{attributes}{utilization}\n"))
}

/// Renders cluster options or defaults.
pub fn set(section: &str, id: &str, pairs: &Pairs<'_>) -> Option<String> {
    let word = if section == "crm_config" { "property" } else { section };
    (!pairs.is_empty()).then(|| Some(format!("{word} {}:{}\n", name(id)?, part("", pairs)?)))?
}

fn constraint(constraint: &Element) -> Option<String> {
    let mut rest = Rest::of(constraint)?;
    let id = name(rest.attribute("id")?)?;
    let text = match constraint.name() {
        "rsc_location" => {
            let (resource, node) = (name(rest.attribute("rsc")?)?, name(rest.attribute("node")?)?);
            let score = rest.attribute("score")?;
            let mut options = String::new();
            for option in ["role", "resource-discovery"] {
                if let Some(value) = rest.attribute(option) {
                    options += &format!(" {option}={}", name(value)?);
                }
            }
            format!("location {id} {resource}{options} {score}: {node}")
        }
        "rsc_colocation" => {
            let score = rest.attribute("score")?;
            let first = with_suffix(&mut rest, "rsc", "rsc-role")?;
            let second = with_suffix(&mut rest, "with-rsc", "with-rsc-role")?;
            format!("colocation {id} {score}: {first} {second}")
        }
        "rsc_order" => {
            let kind = rest.attribute("kind").map(|kind| format!(" {kind}:")).unwrap_or_default();
            let first = with_suffix(&mut rest, "first", "first-action")?;
            let then = with_suffix(&mut rest, "then", "then-action")?;
            let both = rest.attribute("symmetrical").filter(|value| matches!(*value, "true" | "false"));
            let both = both.map(|value| format!(" symmetrical={value}")).unwrap_or_default();
            format!("order {id}{kind} {first} {then}{both}")
        }
        _ => {
            let ticket = name(rest.attribute("ticket")?)?;
            let resource = with_suffix(&mut rest, "rsc", "rsc-role")?;
            let policy = rest.attribute("loss-policy");
            let policy = policy.map(|policy| format!(" loss-policy={policy}")).unwrap_or_default();
            format!("rsc_ticket {id} {ticket}: {resource}{policy}")
        }
    };
    rest.end()?;
    Some(text + "\n")
}

fn with_suffix(rest: &mut Rest<'_>, resource: &str, suffix: &str) -> Option<String> {
    let resource = name(rest.attribute(resource)?)?;
    Some(rest.attribute(suffix).map_or_else(|| resource.to_owned(), |suffix| format!("{resource}:{suffix}")))
}

fn tag(tag: &Element) -> Option<String> {
    let mut rest = Rest::of(tag)?;
    let mut text = format!("tag {}:", name(rest.attribute("id")?)?);
    for object in rest.children(&["obj_ref"]) {
        text += &format!(" {}", name(object.id()?)?);
    }
    rest.end()?;
    Some(text + "\n")
}

/// Renders a continuation line with a keyword and its pairs. Empty without pairs, except for an operation.
fn part(word: &str, pairs: &Pairs<'_>) -> Option<String> {
    if pairs.is_empty() && !word.starts_with("op ") {
        return Some(String::new());
    }
    let mut text = format!(" \\\n\t{word}");
    for (name, value) in pairs {
        let is_plain =
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.#".contains(c));
        if !is_plain {
            return None;
        }
        text += &format!(" {name}={}", self::word(value)?);
    }
    Some(text.replace("\t ", "\t"))
}

/// Returns the name if it needs no quoting.
fn name(text: &str) -> Option<&str> {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    is_plain.then_some(text)
}

fn word(text: &str) -> Option<String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.:/,+%@=".contains(c);
    let is_sayable = |c: char| matches!(c, ' '..='~') && !matches!(c, '"' | '\\');
    if !text.is_empty() && text.chars().all(is_plain) {
        return Some(text.to_owned());
    }
    text.chars().all(is_sayable).then(|| format!("\"{text}\""))
}
