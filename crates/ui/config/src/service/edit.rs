// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes the settings of any resource, each in the part that it belongs to.

use super::addition::Address;
use super::find::{address_parameter, part_mut, primitives, refusal, resources};
use super::pairs::{self, META, PARAMETERS};
use super::setting::Setting;
use advice::lint::{self, Agents};
use diagnostics::Failure;
use model::ExitCode;
use model::secret::PLACEHOLDER;
use operations::listed;
use xml::Element;

pub(super) fn with_settings(
    cib: &Element,
    name: &str,
    settings: &[Setting],
    agents: &Agents,
) -> Result<Element, Failure> {
    let mut cib = cib.clone();
    let section = cib.child_or_insert("configuration").child_or_insert("resources");
    let gone = || Failure::new(ExitCode::NOSUCH, format_args!("{name} was just removed"));
    let resource = part_mut(section, name).ok_or_else(gone)?;
    settings.iter().try_for_each(|setting| apply(resource, setting, agents))?;
    Ok(cib)
}

/// Changes the one address of a service.
pub(super) fn with_address(cib: &Element, name: &str, address: &Address) -> Result<Element, Failure> {
    let parts = resources(cib).filter(|resource| resource.id() == Some(name)).flat_map(primitives);
    let owners = Vec::from_iter(parts.filter(|it| address_parameter(it).is_some()).filter_map(Element::id));
    match owners.as_slice() {
        [owner] => with_settings(cib, owner, &address.settings(), &Agents::default()),
        [] => Err(refusal(format!("{name} has no address; remove it, and add it with one"))),
        _ => Err(refusal(format!("{name} has several addresses; name one of {}", listed(&owners)))),
    }
}

/// The place in the CIB that a setting's name stands for.
#[derive(Clone, Copy)]
enum Field<'s> {
    Parameter,
    Meta,
    Operation { action: &'s str, time: &'static str },
}

pub(super) fn apply(resource: &mut Element, setting: &Setting, agents: &Agents) -> Result<(), Failure> {
    let Setting { name, value } = setting;
    let (field, owners) = place(resource, name, agents);
    if owners.len() != 1 && !matches!(field, Field::Meta) {
        let resource = resource.id().unwrap_or_default();
        return Err(refusal(match owners.is_empty() {
            true => format!("{resource} has no agent that could take {name}"),
            false => format!(
                "{name} could be meant for {}; name one of these in place of {resource}",
                listed(&owners)
            ),
        }));
    }
    for id in owners {
        let Some(owner) = part_mut(resource, &id) else { continue };
        match field {
            Field::Parameter
                if pairs::get(owner, PARAMETERS, name) == Some(PLACEHOLDER) && value != PLACEHOLDER =>
            {
                return Err(refusal(format!(
                    "cibsecret keeps {name} of {id} out of the CIB; change it with cibsecret"
                )));
            }
            Field::Parameter => pairs::set(owner, PARAMETERS, name, value),
            Field::Meta => pairs::set(owner, META, name, value),
            Field::Operation { time, .. }
                if !value.is_empty() && model::lenient::exact_interval(value).is_none() =>
            {
                return Err(Failure::usage(format_args!(
                    "{name} is {value:?}; expected a {time} such as 30s"
                )));
            }
            Field::Operation { action, time } => set_operation(owner, action, time, value),
        }
    }
    Ok(())
}

/// Returns what a name stands for in a resource, and the IDs of the parts that could have it. An address gets only what no other part takes.
fn place<'s>(resource: &Element, name: &'s str, agents: &Agents) -> (Field<'s>, Vec<String>) {
    let parts = |is_meant: &dyn Fn(&Element) -> bool| {
        let all = resource.descendants().filter(|part| merge::is_resource(part) && is_meant(part));
        Some(Vec::from_iter(all.filter_map(Element::id).map(str::to_owned))).filter(|ids| !ids.is_empty())
    };
    let declares = |part: &Element| {
        let agent = lint::agent(part).and_then(|agent| agents.described.get(&agent));
        agent.is_some_and(|agent| agent.parameters.iter().any(|parameter| parameter.name == name))
    };
    let servers = parts(&|part| part.name() == "primitive" && address_parameter(part).is_none());
    let servers = servers.or_else(|| parts(&|part| part.name() == "primitive")).unwrap_or_default();
    if let Some(mut owners) = parts(&|part| pairs::get(part, PARAMETERS, name).is_some() || declares(part)) {
        if owners.iter().any(|id| servers.contains(id)) {
            owners.retain(|id| servers.contains(id));
        }
        return (Field::Parameter, owners);
    }
    let with_meta = parts(&|part| pairs::get(part, META, name).is_some());
    match name.split_once('.') {
        _ if with_meta.is_some() || lint::is_meta_attribute(name) => {
            (Field::Meta, with_meta.unwrap_or_else(|| Vec::from_iter(resource.id().map(str::to_owned))))
        }
        Some((action @ ("start" | "stop" | "monitor" | "promote" | "demote"), "timeout")) => {
            (Field::Operation { action, time: "timeout" }, servers)
        }
        Some((action @ "monitor", "interval")) => (Field::Operation { action, time: "interval" }, servers),
        _ => (Field::Parameter, servers),
    }
}

/// Changes the first operation of that name, or adds one.
pub(super) fn set_operation(primitive: &mut Element, action: &str, field: &'static str, value: &str) {
    let is_meant = |operation: &Element| operation.attr("name") == Some(action);
    let is_there = primitive.child("operations").is_some_and(|all| all.elements().any(is_meant));
    if !is_there && value.is_empty() {
        return;
    }
    let id = format!("{}-{action}", primitive.id().unwrap_or_default());
    let operations = primitive.child_or_insert("operations");
    if !is_there {
        let interval = if action == "monitor" { "60s" } else { "0s" };
        operations.push(
            Element::new("op").with_attr("id", id).with_attr("name", action).with_attr("interval", interval),
        );
    }
    if let Some(operation) = operations.elements_mut().find(|it| is_meant(it)) {
        match value {
            "" => _ = operation.remove_attr(field),
            value => operation.set_attr(field, value),
        }
    }
}
