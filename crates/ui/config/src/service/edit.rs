// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes the settings of any resource, each in the part that it belongs to.

use super::addition::Address;
use super::find::{address_of, address_parameter, part_mut, primitives, refusal, resources};
use super::pairs::{self, META, PARAMETERS};
use super::setting::Setting;
use advice::lint::{self, Agents};
use diagnostics::Failure;
use model::ExitCode;
use model::options::meta::CHECK;
use model::secret::PLACEHOLDER;
use operations::listed;
use std::collections::BTreeMap;
use std::net::IpAddr;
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

/// Lets the checks that name an address of `old` follow its change.
pub(super) fn with_moved_checks(old: &Element, mut new: Element) -> Element {
    let host = |primitive: &Element| match address_of(primitive)?.split('/').next()?.parse().ok()? {
        IpAddr::V4(ip) => Some(ip.to_string()),
        IpAddr::V6(ip) => Some(format!("[{ip}]")),
    };
    let before = BTreeMap::from_iter(resources(old).filter_map(|it| Some((it.id()?, host(it)?))));
    let moves = resources(&new).filter_map(|it| Some((before.get(it.id()?)?, host(it)?)));
    let moves = Vec::from_iter(moves.filter(|(from, to)| *from != to));
    let moved = |resource: &Element| {
        let check = pairs::get(resource, META, CHECK.name())?;
        let moved = moves.iter().fold(check.to_owned(), |check, (from, to)| with_host(&check, from, to));
        (moved != check).then_some((resource.id()?.to_owned(), moved))
    };
    for (id, check) in Vec::from_iter(resources(&new).filter_map(moved)) {
        let section = new.child_or_insert("configuration").child_or_insert("resources");
        part_mut(section, &id).into_iter().for_each(|it| pairs::set(it, META, CHECK.name(), &check));
    }
    new
}

/// Replaces a host wherever it is no part of a longer one.
fn with_host(text: &str, from: &str, to: &str) -> String {
    let continues = |letter: char| letter.is_ascii_alphanumeric() || letter == '.';
    let (mut new, mut end) = (String::new(), 0);
    for (at, _) in text.match_indices(from) {
        if !text[..at].ends_with(continues) && !text[at + from.len()..].starts_with(continues) {
            new.extend([&text[end..at], to]);
            end = at + from.len();
        }
    }
    new + &text[end..]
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_follows_the_address_that_it_names() {
        let cib = xml::parse(
            "<cib><configuration><resources><group id='web'><meta_attributes id='m'>\
             <nvpair id='c' name='check' value='http://10.0.0.5:81/10.0.0.50'/></meta_attributes>\
             <primitive id='ip' class='ocf' provider='systole' type='address'><instance_attributes id='i'>\
             <nvpair id='a' name='ip' value='10.0.0.5'/></instance_attributes></primitive></group></resources></configuration></cib>",
        )
        .unwrap();
        let check = |address| {
            let new = with_address(&cib, "web", &Address::parse(address).unwrap()).unwrap();
            let new = with_moved_checks(&cib, new);
            resources(&new).find_map(|it| pairs::get(it, META, "check")).unwrap().to_owned()
        };
        assert_eq!(check("10.0.0.6/24"), "http://10.0.0.6:81/10.0.0.50");
        assert_eq!(check("fd00::6"), "http://[fd00::6]:81/10.0.0.50");
    }
}
