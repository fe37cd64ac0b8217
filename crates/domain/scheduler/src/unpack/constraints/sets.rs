// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::ConstraintReader;
use crate::notation::{flag, resolve};
use crate::{ConfigIssue, ResourceId};
use xml::Element;

/// A set taken apart.
pub(super) struct Set {
    pub id: String,
    pub xml: Element,
    /// What is in it, as it is named there. There may be no such resource: the names of instances are known only while these
    /// have a history.
    pub names: Vec<(String, Option<ResourceId>)>,
    pub sequential: Option<bool>,
}

impl Set {
    /// Those that exist.
    pub fn members(&self) -> Vec<ResourceId> {
        self.names.iter().filter_map(|(_, resource)| *resource).collect()
    }
}

impl ConstraintReader<'_> {
    /// What a tag or template stands for, if a name is one.
    fn tagged(&self, name: &str) -> Option<Vec<String>> {
        if self.cluster.resource_named(name).is_some() || self.cluster.by_history.contains_key(name) {
            return None;
        }
        let references = self.cluster.tags.get(name).filter(|references| !references.is_empty())?;
        Some(references.iter().map(|reference| reference.to_string()).collect())
    }

    /// Whether a name stands for a set of resources.
    pub(super) fn is_tag(&self, name: &str) -> bool {
        self.tagged(name).is_some()
    }

    /// Replaces tags in a constraint's sets, and attributes that name tags, by sets. `attributes` are those that name
    /// resources, each with the attribute that goes with it and what that is called in a set.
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

    /// Replaces tags in sets; `None` if one of the sets names what does not exist: then no tag anywhere in them is known.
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
                if self.constrained_quietly(name).is_none() {
                    self.note_unknown(name);
                    let id = xml.id().unwrap_or_default();
                    let issue = format!(
                        "Ignoring resource sets for constraint '{id}' because '{name}' is not a valid resource or tag"
                    );
                    self.report.note_issue(ConfigIssue::error(issue).logged_by("pcmk__expand_tags_in_sets"));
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

    /// The sets of a constraint, up to one that refers to what is none.
    pub(super) fn sets(&mut self, xml: &Element) -> Vec<Set> {
        let cib = self.cluster.cib.clone();
        let resolved = xml.elements_named("resource_set").map_while(|element| resolve(element, &cib));
        let take_apart = |element: &Element| {
            let names = element.elements_named("resource_ref").filter_map(Element::id);
            let names = names.map(|name| (name.to_owned(), self.constrained_quietly(name))).collect();
            let id = element.id()?.to_owned();
            Some(Set { id, xml: element.clone(), names, sequential: flag(element, "sequential") })
        };
        resolved.filter_map(take_apart).collect()
    }

    /// Those of a set that come before the first that does not exist, and whether there is none.
    pub(super) fn members_until_unknown(&mut self, set: &Set) -> (Vec<ResourceId>, bool) {
        let known = set.names.iter().map_while(|(_, resource)| *resource).collect::<Vec<_>>();
        let Some((name, _)) = set.names.get(known.len()) else { return (known, true) };
        self.report.note_issue(ConfigIssue::error(format!("{}: No resource found for {name}", set.id)));
        (known, false)
    }
}

fn set_of(id: &str, names: &[String], sequential: Option<bool>) -> Element {
    let mut set = Element::new("resource_set").with_attr("id", id);
    set.set_attr_opt("sequential", sequential);
    let reference = |name: &String| Element::new("resource_ref").with_attr("id", name);
    set.with_children(names.iter().map(reference))
}
