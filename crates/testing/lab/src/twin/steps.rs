// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps of a round. Each is a line of shell for node1: an edit as a `cibadmin` command, or a command of the other tools.

use super::edits::{self, primitives, service_of};
use super::values::{NODES, Pairs, RESOURCES, Values};
use xml::Element;

/// Many of the drawn edits are invalid, or change nothing.
const ATTEMPTS: usize = 100;

/// Returns the first step of a round, which leaves the resource `subject` running, stopped, unmanaged or failed.
pub fn condition(values: &mut Values<'_>, subject: &str) -> String {
    let set = |name: &str, value: &str| format!("crm_resource -r {subject} --meta -p {name} -v {value}");
    match values.rng.below(8) {
        0 => set("target-role", "Stopped"),
        1 => set("is-managed", "false"),
        2 => set("maintenance", "true"),
        3 | 4 => failure(values, subject),
        _ => next(values, subject),
    }
}

/// Returns a further step, most often for the resource `subject`.
pub fn next(values: &mut Values<'_>, subject: &str) -> String {
    let attempts = if values.rng.one_in(3) { 0 } else { ATTEMPTS };
    let old = values.configuration;
    match (0..attempts).find_map(|_| edits::draw(values, subject)) {
        Some(new) => {
            cibadmin(old, old, &new).unwrap_or_else(|| change("--replace --scope configuration", &new))
        }
        None => command(values, subject),
    }
}

/// Reports a failure of a resource, whose recovery may fail too.
fn failure(values: &mut Values<'_>, resource: &str) -> String {
    let primitive = primitives(values.configuration).find(|primitive| primitive.id() == Some(resource));
    let service =
        primitive.and_then(|primitive| service_of(values.configuration, primitive)).unwrap_or(resource);
    let (node, how) = (values.word(&NODES), values.word(&["start-fails", "stop-fails", "repaired"]));
    format!("twin-harm {node} {service} {how}; crm_resource -r {resource} --fail -N {node}")
}

fn command(values: &mut Values<'_>, subject: &str) -> String {
    let resource = if values.rng.one_in(3) { values.id_of(&RESOURCES) } else { subject.to_owned() };
    let node = values.word(&NODES);
    let on_node = values.word(&["", &format!(" -N {node}")]);
    let element = values.configuration.descendants().find(|element| element.id() == Some(&resource));
    let options = Pairs::of(element.map_or("", Element::name), "meta_attributes");
    let of_resource = format!("crm_resource -r {resource}");
    match values.rng.below(20) {
        0..4 => pair(values, Pairs::Parameters, &of_resource, ["-p", "-d"]),
        4..7 => pair(values, options, &format!("{of_resource} --meta"), ["-p", "-d"]),
        7 => pair(values, Pairs::Utilization, &format!("{of_resource} --utilization"), ["-p", "-d"]),
        8 => pair(values, Pairs::ClusterOptions, "crm_attribute", ["-n", "-D -n"]),
        9 | 10 => {
            let tool = format!("crm_attribute -N {node} -l {}", values.word(&["forever", "reboot"]));
            pair(values, Pairs::NodeAttributes, &tool, ["-n", "-D -n"])
        }
        11..14 => {
            let verb = values.word(&["--move", "--ban", "--clear", "--move --promoted", "--ban --promoted"]);
            format!("{of_resource} {verb}{on_node}")
        }
        14..17 => {
            let tool = values.word(&[&of_resource, &of_resource, "crm_resource"]);
            format!("{tool} {}{on_node}", values.word(&["--cleanup", "--refresh"]))
        }
        17 => failure(values, &resource),
        18 => format!("{of_resource} --force-{}", values.word(&["start", "stop", "check"])),
        _ => format!(
            "crm_ticket -t ticket --force --{}",
            values.word(&["grant", "revoke", "standby", "activate"])
        ),
    }
}

/// Sets a pair, or deletes it.
fn pair(values: &mut Values<'_>, pairs: Pairs, tool: &str, [set, delete]: [&str; 2]) -> String {
    let (name, value) = values.pair(pairs);
    match values.rng.one_in(4) {
        true => format!("{tool} {delete} '{name}'"),
        false => format!("{tool} {set} '{name}' -v '{value}'"),
    }
}

fn change(how: &str, element: &Element) -> String {
    format!("cibadmin {how} --xml-text '{}'", xml::write_compact(element).trim_end())
}

/// Returns the smallest command that turns `old` into `new`; `None` if `cibadmin` cannot address that part of the configuration.
fn cibadmin(configuration: &Element, old: &Element, new: &Element) -> Option<String> {
    let is_unique = |element: &Element| {
        let same = configuration
            .descendants()
            .filter(|other| other.id() == element.id() && other.name() == element.name());
        element.id().is_some() && same.count() == 1
    };
    let only_in = |one: &Element, other: &Element| {
        Vec::from_iter(one.elements().filter(|child| other.elements().all(|it| it != *child)).cloned())
    };
    if (old.name(), old.id()) != (new.name(), new.id()) {
        return None;
    }
    let is_section = configuration.elements().any(|section| section == old);
    let keeps_attributes =
        old.attributes().iter().all(|attribute| new.attr(attribute.name().as_str()).is_some());
    let smaller = match (&only_in(old, new)[..], &only_in(new, old)[..]) {
        ([], []) if is_unique(old) && keeps_attributes && old.elements().eq(new.elements()) => {
            Some(change("--modify", &new.without_children()))
        }
        ([gone], []) if is_unique(gone) => Some(change("--delete", &gone.without_children())),
        ([], [added]) if is_section && new.elements().next_back() == Some(added) => {
            Some(change(&format!("--create --scope {}", old.name()), added))
        }
        ([before], [after]) => cibadmin(configuration, before, after),
        _ => None,
    };
    smaller
        .or_else(|| is_unique(old).then(|| change("--replace", new)))
        .or_else(|| is_section.then(|| change(&format!("--replace --scope {}", old.name()), new)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_becomes_the_smallest_command() {
        let parse = |resources: &str| {
            xml::parse(&format!("<configuration><resources>{resources}</resources></configuration>")).unwrap()
        };
        let old = parse("<group id='g'><primitive id='a' type='x'/></group>");
        for (new, how, text) in [
            (
                "<group id='g'><primitive id='a' type='y'/></group>",
                "--modify",
                "<primitive id='a' type='y'/>",
            ),
            ("<group id='g'><primitive id='a'/></group>", "--replace", "<primitive id='a'/>"),
            ("<group id='g'/>", "--delete", "<primitive id='a' type='x'/>"),
            (
                "<group id='g'><primitive id='b'/></group>",
                "--replace",
                "<group id='g'><primitive id='b'/></group>",
            ),
            (
                "<group id='g'><primitive id='a' type='x'/></group><clone id='c'/>",
                "--create --scope resources",
                "<clone id='c'/>",
            ),
            ("<group id='h'/>", "--replace --scope resources", "<resources><group id='h'/></resources>"),
        ] {
            let expected = format!("cibadmin {how} --xml-text '{}'", text.replace('\'', "\""));
            assert_eq!(cibadmin(&old, &old, &parse(new)), Some(expected));
        }
    }
}
