// SPDX-License-Identifier: GPL-2.0-or-later
//! Removes a resource, and all that would be left referring to it.

use super::device::TOPOLOGY;
use super::find::resources;
use merge::safeguards::devices_of;
use std::collections::BTreeSet;
use xml::Element;

/// The attributes by which a constraint names resources.
const REFERENCES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

/// The IDs of the elements that have been removed.
struct Gone(BTreeSet<String>);

impl Gone {
    fn has(&self, id: Option<&str>) -> bool {
        id.is_some_and(|id| self.0.contains(id))
    }

    fn remove(&mut self, parent: &mut Element, is_doomed: impl Fn(&Gone, &Element) -> bool) {
        parent.remove_elements(|child| {
            let is_doomed = is_doomed(self, child);
            // The ID of a reference is that of an element that may stay.
            let own = child
                .descendants()
                .filter(|it| is_doomed && !matches!(it.name(), "resource_ref" | "obj_ref"));
            self.0.extend(own.filter_map(Element::id).map(str::to_owned));
            is_doomed
        });
    }

    /// Removes a resource with the group or clone that it leaves empty. Recursion is bounded by the depth that the parser accepts.
    fn remove_resource(&mut self, parent: &mut Element, name: &str) {
        self.remove(parent, |_, child| is_only(child, name));
        for holder in parent.elements_mut().filter(|child| merge::is_resource(child)) {
            self.remove_resource(holder, name);
        }
    }

    /// Removes references from lists, and the lists that have no others.
    fn remove_members(&mut self, parent: &mut Element, tag: &str) {
        self.remove(parent, |gone, list| gone.has_all(list, tag));
        for list in parent.elements_mut() {
            list.remove_elements(|member| member.name() == tag && self.has(member.id()));
        }
    }

    fn has_all(&self, list: &Element, tag: &str) -> bool {
        let mut members = list.descendants().filter(|member| member.name() == tag).peekable();
        members.peek().is_some() && members.all(|member| self.has(member.id()))
    }
}

/// Whether a resource is the one of that name, or holds nothing else. A bundle also has its container.
fn is_only(resource: &Element, name: &str) -> bool {
    let mut members = resource.elements().filter(|member| merge::is_resource(member)).peekable();
    merge::is_resource(resource)
        && (resource.id() == Some(name)
            || resource.name() != "bundle" && members.peek().is_some() && members.all(|it| is_only(it, name)))
}

pub(super) fn without_resource(cib: &Element, name: &str) -> Element {
    let mut new = cib.clone();
    if resources(cib).all(|resource| resource.id() != Some(name)) {
        return new;
    }
    let (configuration, mut gone) = (new.child_or_insert("configuration"), Gone(BTreeSet::new()));
    gone.remove_resource(configuration.child_or_insert("resources"), name);
    if let Some(tags) = configuration.child_mut("tags") {
        gone.remove_members(tags, "obj_ref");
    }
    if let Some(constraints) = configuration.child_mut("constraints") {
        gone.remove(constraints, |gone, constraint| {
            REFERENCES.iter().any(|name| gone.has(constraint.attr(name)))
                || gone.has_all(constraint, "resource_ref")
        });
        constraints.elements_mut().for_each(|constraint| gone.remove_members(constraint, "resource_ref"));
    }
    // The other devices of a level would pass for it, as one of two power supplies would.
    if let Some(levels) = configuration.child_mut(TOPOLOGY) {
        gone.remove(levels, |gone, level| devices_of(level).any(|id| gone.has(Some(id))));
    }
    for role in configuration.child_mut("acls").into_iter().flat_map(Element::elements_mut) {
        role.remove_elements(|permission| gone.has(permission.attr("reference")));
    }
    new
}
