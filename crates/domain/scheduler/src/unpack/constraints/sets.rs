// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses resource sets, and converts tag and template references into sets.

use super::ConstraintReader;
use crate::parse::{flag, resolve};
use crate::{ConfigIssue, ResourceId, Topic};
use xml::Element;

/// A parsed `resource_set`.
pub(super) struct Set {
    pub id: String,
    pub xml: Element,
    /// Each reference and its resource, if found. The ID of a cloned primitive resolves only while it has a history.
    pub names: Vec<(String, Option<ResourceId>)>,
    pub sequential: Option<bool>,
}

impl Set {
    /// Returns the references that resolved.
    pub fn members(&self) -> Vec<ResourceId> {
        self.names.iter().filter_map(|(_, resource)| *resource).collect()
    }
}

impl ConstraintReader<'_> {
    /// Expands a tag or template; `None` if the name is neither.
    fn tagged(&self, name: &str) -> Option<Vec<String>> {
        if self.cluster.resource_named(name).is_some() || self.cluster.by_history.contains_key(name) {
            return None;
        }
        let references = self.cluster.tags.get(name).filter(|references| !references.is_empty())?;
        Some(references.iter().map(|reference| reference.to_string()).collect())
    }

    pub(super) fn is_tag(&self, name: &str) -> bool {
        self.tagged(name).is_some()
    }

    /// Expands a constraint's tag references into sets. Each entry of `attributes` holds an attribute that names a
    /// resource, its role or action attribute, and the latter's name in a set.
    pub(super) fn expand_tags(
        &mut self,
        xml: &Element,
        attributes: &[(&str, &'static str, &'static str)],
    ) -> Element {
        let mut out = xml.clone();
        if xml.child("resource_set").is_some() {
            return self.expand_tags_in_sets(xml).unwrap_or(out);
        }
        let names: Vec<Option<&str>> = attributes.iter().map(|(name, ..)| xml.attr(name)).collect();
        if !names.iter().any(|name| name.is_some_and(|name| self.tagged(name).is_some())) {
            return out;
        }
        for (&(attribute, companion, in_set), name) in attributes.iter().zip(names) {
            let Some(name) = name else { continue };
            let mut set = match self.tagged(name) {
                Some(names) => set_of(name, &names, Some(false)),
                // A location's single resource needs no set.
                None if attributes.len() > 1 => set_of(name, &[name.to_owned()], None),
                None => continue,
            };
            set.set_attr_opt(in_set, xml.attr(companion));
            out.remove_attr(attribute);
            out.remove_attr(companion);
            out.push(set);
        }
        out
    }

    /// Expands tags within sets. Returns `None`, expanding nothing, if any reference is unknown.
    fn expand_tags_in_sets(&mut self, xml: &Element) -> Option<Element> {
        let mut out = xml.clone();
        for set in out.elements_mut().filter(|child| child.name() == "resource_set") {
            let names: Vec<String> =
                set.elements_named("resource_ref").filter_map(|one| one.id().map(str::to_owned)).collect();
            let mut members = Vec::new();
            for name in names {
                match self.tagged(&name) {
                    Some(tagged) => members.extend(tagged),
                    None => members.push(name),
                }
            }
            for name in &members {
                if self.find_reference(name).is_none() {
                    self.report_unknown(name);
                    let id = xml.id().unwrap_or_default();
                    let issue = format!(
                        "Ignoring resource sets for constraint '{id}' because '{name}' is not a valid resource or tag"
                    );
                    self.report.add_issue(
                        ConfigIssue::error(issue)
                            .on(Topic::UnknownReference)
                            .logged_by("pcmk__expand_tags_in_sets"),
                    );
                    return None;
                }
            }
            if set.attr("id-ref").is_none() {
                let reference = |name: &String| Element::new("resource_ref").with_attr("id", name);
                set.set_children(members.iter().map(reference));
            }
        }
        Some(out)
    }

    /// Parses a constraint's sets, up to the first unresolvable `id-ref`.
    pub(super) fn sets(&mut self, xml: &Element) -> Vec<Set> {
        let cib = self.cluster.cib.clone();
        let resolved = xml.elements_named("resource_set").map_while(|element| resolve(element, &cib));
        let parse_set = |element: &Element| {
            let names = element.elements_named("resource_ref").filter_map(Element::id);
            let names = names.map(|name| (name.to_owned(), self.find_reference(name))).collect();
            let id = element.id()?.to_owned();
            Some(Set { id, xml: element.clone(), names, sequential: flag(element, "sequential") })
        };
        resolved.filter_map(parse_set).collect()
    }

    /// Returns the members before the first unknown one, and whether all were known.
    pub(super) fn members_until_unknown(&mut self, set: &Set) -> (Vec<ResourceId>, bool) {
        let known = set.names.iter().map_while(|(_, resource)| *resource).collect::<Vec<_>>();
        let Some((name, _)) = set.names.get(known.len()) else { return (known, true) };
        self.report.add_issue(ConfigIssue::error(format!("{}: No resource found for {name}", set.id)));
        (known, false)
    }
}

fn set_of(id: &str, names: &[String], sequential: Option<bool>) -> Element {
    let mut set = Element::new("resource_set").with_attr("id", id);
    set.set_attr_opt("sequential", sequential);
    let reference = |name: &String| Element::new("resource_ref").with_attr("id", name);
    set.with_children(names.iter().map(reference))
}
