// SPDX-License-Identifier: GPL-2.0-or-later
//! Resource meta-attributes and their defaults as suspected causes.

use super::{Class, Scope, Suspect};
use crate::edit::{self, Edited};
use crate::explain::change::Candidate;
use crate::explain::command::{self, Command};
use crate::explain::describe::shell_word;
use model::options::meta;
use model::status::base_name;
use scheduler::{ResourceId, Variant};
use std::collections::BTreeSet;
use xml::Element;

/// Each entry is (meta-attribute, values that block a resource, value that unblocks it).
const HOLDS: [(&str, &[&str], &str); 3] = [
    ("target-role", &["Stopped", "Unpromoted", "Slave"], "Started"),
    ("is-managed", &["false"], "true"),
    ("maintenance", &["true"], "false"),
];

fn holds_up(name: &str, value: &str, holds: &[&str]) -> bool {
    match name {
        "target-role" => holds.iter().any(|hold| hold.eq_ignore_ascii_case(value)),
        _ => model::parse_bool(value)
            .is_some_and(|value| holds.contains(&if value { "true" } else { "false" })),
    }
}

impl Scope<'_> {
    pub(super) fn settings(&self) -> Vec<Suspect> {
        let mut found = Vec::new();
        let mut seen = BTreeSet::new();
        for index in 0..self.view.cluster.resources.len() {
            let id = ResourceId::new(index);
            let Some(distance) = self.distance(id) else { continue };
            let name = self.view.resource_id(id);
            let name = base_name(&name).to_owned();
            if seen.insert(name.clone()) {
                found.extend(HOLDS.iter().filter_map(|hold| self.setting(id, &name, distance, *hold)));
            }
        }
        found.extend(self.defaults());
        found.extend(self.clones());
        found
    }

    /// Finds clones that restart on all nodes after a change on one, because they are not interleaved.
    fn clones(&self) -> Vec<Suspect> {
        let view = self.view;
        let clones = view.schedule.top.iter().copied().filter(|&id| {
            let resource = view.cluster.resource(id);
            let is_interleaved =
                resource.meta.get(meta::INTERLEAVE.name()).and_then(|value| model::parse_bool(value));
            resource.variant == Variant::Clone
                && is_interleaved != Some(true)
                && self.distance(id).is_some_and(|distance| distance < 2)
                && view.primitives(id).iter().filter(|&&part| view.is_restarted(part)).count() > 1
        });
        let suspect = |id: ResourceId| {
            let name = view.resource_id(id);
            Suspect {
                class: Class::Setting,
                distance: self.distance(id).unwrap_or(0),
                why: format!(
                    "{name} is not interleaved: a change to its dependency on one node restarts it on all nodes"
                ),
                remedy: Candidate {
                    text: format!("set interleave=true on {name}"),
                    commands: command::set_meta(&name, "interleave", Some("true")),
                    cib: edit::with_meta(self.cib, &name, "interleave", Some("true")).into(),
                    is_done_by_nodes: false,
                },
            }
        };
        clones.map(suspect).collect()
    }

    fn setting(
        &self,
        id: ResourceId,
        name: &str,
        distance: usize,
        (meta, holds, free): (&'static str, &[&str], &'static str),
    ) -> Option<Suspect> {
        let resource = self.view.cluster.resource(id);
        let own = self.view.cluster.configured(name).and_then(|element| own_value(element, meta));
        let inherited = resource.meta.get(meta).map(|value| &**value);
        let value = own.or(inherited).filter(|value| holds_up(meta, value, holds))?;
        // A value inherited from the parent is reported for the parent.
        let is_inherited = own.is_none();
        let from_parent = resource.parent.is_some_and(|parent| {
            let parent = self.view.cluster.resource(parent).meta.get(meta);
            parent.is_some_and(|parent| **parent == *value)
        });
        if is_inherited && from_parent {
            return None;
        }
        let owner = name.to_owned();
        let cib = Edited::lazy(self.cib, move |cib| {
            edit::with_meta(cib, &owner, meta, is_inherited.then_some(free))
        });
        let mut commands = match meta {
            "target-role" if value.eq_ignore_ascii_case("Stopped") => {
                vec![Command::Operation(format!("systole start {}", shell_word(name)))]
            }
            "maintenance" => vec![command::end_maintenance(Some(name))],
            _ => Vec::new(),
        };
        let text = if is_inherited {
            format!("set {meta}={free} on {name}")
        } else {
            commands.extend(command::set_meta(name, meta, None));
            format!("remove {meta}={value} from {name}")
        };
        commands.extend(command::set_meta(name, meta, Some(free)));
        // Ours come first, also those that set the value.
        commands.sort_by_key(|command| matches!(command, Command::Tool(_)));
        let why = match meta {
            "target-role" => format!("target-role of {name} is {value}"),
            "is-managed" => format!("{name} is not managed (is-managed={value})"),
            _ => format!("{name} is in maintenance ({meta}={value})"),
        };
        Some(Suspect {
            class: Class::Setting,
            distance,
            why,
            remedy: Candidate { text, commands, cib, is_done_by_nodes: false },
        })
    }

    /// Finds blocking values in `rsc_defaults`.
    fn defaults(&self) -> Vec<Suspect> {
        let sets = self.cib.descend(&["configuration", "rsc_defaults"]);
        let pairs = sets.into_iter().flat_map(Element::elements).flat_map(Element::elements);
        let held = pairs.filter_map(|pair| {
            let (name, value) = (pair.attr("name")?, pair.attr("value")?);
            HOLDS.iter().any(|(hold, values, _)| *hold == name && holds_up(name, value, values)).then(|| {
                Suspect {
                    class: Class::Setting,
                    distance: 0,
                    why: format!("{name} is {value} for all resources (rsc_defaults)"),
                    remedy: Candidate {
                        text: format!("remove {name}={value} from rsc_defaults"),
                        commands: vec![Command::Tool(format!(
                            "crm_attribute --type rsc_defaults --name {name} --delete"
                        ))],
                        cib: pair.id().and_then(|id| edit::without(self.cib, id)).into(),
                        is_done_by_nodes: false,
                    },
                }
            })
        });
        held.collect()
    }
}

fn own_value<'a>(element: &'a Element, name: &str) -> Option<&'a str> {
    let pairs = element.elements_named("meta_attributes").flat_map(Element::elements);
    pairs.into_iter().find(|pair| pair.attr("name") == Some(name))?.attr("value")
}
