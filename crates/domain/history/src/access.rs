// SPDX-License-Identifier: GPL-2.0-or-later
//! Applies a user's ACLs to events. An event is visible if the user may read its subject in the present CIB.
//!
//! Permissions cannot be evaluated on an element that no longer exists, so its events are visible only to a user who may read
//! the whole CIB and is denied nothing.

use crate::line::{self, Line};
use crate::{Change, Fact, Fencing, Loss};
use model::status::base_name;
use std::borrow::Cow;
use std::collections::BTreeMap;
use xml::Element;

/// The events that one restricted user may read.
pub struct Access<'a> {
    cib: &'a Element,
    view: &'a Element,
    is_unrestricted: bool,
    /// Whether each resource's definition and histories are readable, by ID.
    resources: BTreeMap<&'a str, bool>,
    /// The entries of the status section, by node name, each with its readable part.
    nodes: BTreeMap<&'a str, (&'a Element, Option<&'a Element>)>,
}

impl<'a> Access<'a> {
    /// `view` is the part of `cib` that `user` may read.
    pub fn new(cib: &'a Element, view: &'a Element, user: &str) -> Access<'a> {
        let is_unrestricted = cib == view && !may_be_denied(cib, user);
        let mut access =
            Access { cib, view, is_unrestricted, resources: BTreeMap::new(), nodes: BTreeMap::new() };
        if !is_unrestricted {
            access.index(cib, Some(view));
        }
        access
    }

    // Recursion is bounded by the depth that the parser accepts.
    fn index(&mut self, element: &'a Element, seen: Option<&'a Element>) {
        let is_readable = match element.name() {
            "primitive" => Some(is_readable(element, seen)),
            "lrm_resource" => Some(seen == Some(element)),
            _ => None,
        };
        if let Some((id, is_readable)) = element.id().zip(is_readable) {
            *self.resources.entry(base_name(id)).or_insert(true) &= is_readable;
            return;
        }
        if let Some(name) = element.attr("uname").filter(|_| element.name() == node_state::TAG) {
            self.nodes.insert(name, (element, seen));
        }
        for child in element.elements() {
            self.index(child, seen.and_then(|seen| find(seen, child.name(), child.id())));
        }
    }

    /// Returns the readable part of a journal's line, if any.
    pub fn filter<'t>(&self, text: &'t str) -> Option<Cow<'t, str>> {
        if self.is_unrestricted {
            return Some(text.into());
        }
        let line = Line::parse(text)?;
        let rewritten = |fact| line::write_with_id(line.at_us, line.id, &fact).into();
        let is_visible = match line.fact()? {
            Fact::Operation(op) => self.shows_history(op.node, op.resource),
            Fact::Active(active) => self.shows_history(active.node, active.resource),
            Fact::Resource(resource) => self.shows_resource(resource.id),
            Fact::Node { name, .. } => self.shows_node(name),
            Fact::Loss(loss) => {
                let nodes =
                    &loss.nodes.split(' ').filter(|node| self.shows_node(node)).collect::<Vec<_>>().join(" ");
                let is_visible = !nodes.is_empty() && self.shows_node(loss.observer);
                return is_visible.then(|| rewritten(Fact::Loss(Loss { nodes, ..loss })));
            }
            Fact::Attribute(attribute) if attribute.node.is_empty() => {
                let [all, seen] = [self.cib, self.view].map(|cib| cib.descend(&["status", "tickets"]));
                all.is_some() && all == seen
            }
            Fact::Attribute(attribute) => self.shows_part(attribute.node, "transient_attributes"),
            Fact::Fencing(fencing) => {
                // A reason names a resource as its first word: "db failed there".
                let subject = base_name(fencing.reason.split(' ').next().unwrap_or_default());
                let names_resource =
                    self.resources.contains_key(subject) || fencing.reason.ends_with(" there");
                let reason =
                    if names_resource && !self.shows_resource(subject) { "" } else { fencing.reason };
                let fact = Fact::Fencing(Fencing { reason, ..fencing });
                return self.shows_node(fencing.target).then(|| rewritten(fact));
            }
            Fact::Switched { device, target } => self.shows_history(target, device),
            Fact::Gap { .. } => true,
            Fact::Change(change) => self.shows_change(&change),
        };
        is_visible.then(|| text.into())
    }

    fn shows_node(&self, name: &str) -> bool {
        self.nodes.get(name).is_some_and(|(state, seen)| is_readable(state, *seen))
    }

    fn shows_resource(&self, id: &str) -> bool {
        self.resources.get(base_name(id)) == Some(&true)
    }

    fn shows_history(&self, node: &str, resource: &str) -> bool {
        self.shows_node(node) && self.shows_resource(resource)
    }

    /// Whether a child of a `<node_state>` exists and is readable as a whole.
    fn shows_part(&self, node: &str, part: &str) -> bool {
        let Some((state, Some(seen))) = self.nodes.get(node) else { return false };
        state.child(part).is_some() && state.child(part) == seen.child(part)
    }

    fn shows_change(&self, change: &Change<'_>) -> bool {
        let Some(configuration) = self.cib.child("configuration") else { return false };
        let root = (configuration, self.view.child("configuration"));
        let found = change.steps().try_fold(root, |(parent, seen), (name, id)| {
            let by_name = || parent.elements_named("node").find(|node| node.attr("uname") == id);
            let child = if name == "node" { by_name() } else { find(parent, name, id) }?;
            Some((child, seen.and_then(|seen| find(seen, name, child.id()))))
        });
        found.is_some_and(|(element, seen)| is_readable(element, seen))
    }
}

fn find<'a>(parent: &'a Element, name: &str, id: Option<&str>) -> Option<&'a Element> {
    id.map_or_else(|| parent.child(name), |id| parent.child_with_id(name, id))
}

/// Whether a view shows an element itself. An unreadable one remains with its `id` alone if a descendant is readable.
fn is_readable(element: &Element, seen: Option<&Element>) -> bool {
    seen.is_some_and(|seen| seen == element || seen.attributes().iter().any(|it| it.name().as_str() != "id"))
}

/// Whether a role of the user, or of any group, has a `deny` permission.
fn may_be_denied(cib: &Element, user: &str) -> bool {
    let Some(acls) = cib.descend(&["configuration", "acls"]) else { return false };
    let may_apply = |holder: &&Element| match holder.name() {
        "acl_target" => holder.attr("name").or_else(|| holder.id()) == Some(user),
        name => name == "acl_group",
    };
    let references = acls.elements().filter(may_apply).flat_map(Element::elements);
    let roles = references.filter_map(|role| acls.child_with_id("acl_role", role.id()?));
    roles.flat_map(Element::elements).any(|permission| permission.attr("kind") == Some("deny"))
}
