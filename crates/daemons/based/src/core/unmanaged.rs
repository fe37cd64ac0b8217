// SPDX-License-Identifier: GPL-2.0-or-later
//! What a configuration says is left alone: whoever is shut down leaves that running.
//!
//! Decides: what counts as such. Given: the configuration. Leaves to others: rules, by which the scheduler may see more of it.

use model::parse_bool;
use std::collections::BTreeSet;
use xml::Element;

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Unmanaged {
    /// Everything is.
    all: bool,
    /// What runs on these nodes is, by their ids.
    nodes: BTreeSet<String>,
    /// These resources are.
    resources: BTreeSet<String>,
}

impl Unmanaged {
    pub fn of(configuration: &Element) -> Unmanaged {
        let section = |name| configuration.child(name).into_iter().flat_map(Element::elements);
        let options = section("crm_config");
        let mut all =
            options.flat_map(Element::elements).any(|option| says(option, "maintenance-mode", true));
        all |= section("rsc_defaults").any(|set| is_unmanaged(set) == Some(true));
        let is_kept = |node: &&Element| node.elements().flat_map(Element::elements).any(is_in_maintenance);
        let nodes = section("nodes").filter(is_kept).filter_map(|node| Some(node.id()?.to_owned())).collect();
        let mut resources = BTreeSet::new();
        // What is in a resource is as that is, unless it says otherwise. Without recursion: no depth may be too much for the stack.
        let mut open: Vec<(&Element, bool)> =
            section("resources").map(|resource| (resource, false)).collect();
        while let Some((resource, is_around)) = open.pop() {
            let own = resource.elements_named("meta_attributes").find_map(is_unmanaged);
            let is_unmanaged = own.unwrap_or(is_around);
            if let Some(id) = resource.id().filter(|_| is_unmanaged && resource.name() == "primitive") {
                resources.insert(id.to_owned());
            }
            let members = ["primitive", "group", "clone", "master", "bundle"];
            let inside = resource.elements().filter(|element| members.contains(&element.name()));
            open.extend(inside.map(|member| (member, is_unmanaged)));
        }
        Unmanaged { all, nodes, resources }
    }

    /// Whether the cluster looks after everything.
    pub fn is_empty(&self) -> bool {
        !self.all && self.nodes.is_empty() && self.resources.is_empty()
    }

    /// Whether a resource goes on running on a node that is shut down, by what the history calls it.
    pub fn has(&self, node: &str, resource: &str) -> bool {
        let is_number = |instance: &str| instance.bytes().all(|byte| byte.is_ascii_digit());
        let instance = resource.rsplit_once(':').filter(|(_, instance)| is_number(instance));
        let name = instance.map_or(resource, |(name, _)| name);
        self.all || self.nodes.contains(node) || self.resources.contains(name)
    }
}

/// Whether one of these attributes has this name and value.
fn says(attribute: &Element, name: &str, value: bool) -> bool {
    attribute.attr("name") == Some(name) && attribute.attr("value").and_then(parse_bool) == Some(value)
}

fn is_in_maintenance(attribute: &Element) -> bool {
    says(attribute, "maintenance", true)
}

/// What a set of meta-attributes says of it, if anything.
fn is_unmanaged(set: &Element) -> Option<bool> {
    let said = |value| set.elements().any(|attribute| says(attribute, "is-managed", value));
    if said(false) || set.elements().any(is_in_maintenance) {
        return Some(true);
    }
    said(true).then_some(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_found_wherever_it_is_said() {
        let configuration = |inside: &str| {
            let text = format!("<configuration>{inside}</configuration>");
            Unmanaged::of(&xml::parse(&text).unwrap())
        };
        let set =
            |name: &str, value: &str| format!("<s id='s'><nvpair id='a' name='{name}' value='{value}'/></s>");
        let meta = |name: &str, value: &str| {
            set(name, value).replace("<s ", "<meta_attributes ").replace("</s>", "</meta_attributes>")
        };
        assert!(
            configuration(&format!("<crm_config>{}</crm_config>", set("maintenance-mode", "yes")))
                .has("1", "a")
        );
        assert!(
            !configuration(&format!("<crm_config>{}</crm_config>", set("maintenance-mode", "0")))
                .has("1", "a")
        );
        assert!(
            configuration(&format!("<rsc_defaults>{}</rsc_defaults>", meta("is-managed", "false")))
                .has("1", "a")
        );

        let node = configuration(&format!(
            "<nodes><node id='1'>{}</node><node id='2'/></nodes>",
            set("maintenance", "true")
        ));
        assert!(node.has("1", "a") && !node.has("2", "a"));

        let group = format!(
            "<resources><clone id='c'>{}<group id='g'><primitive id='a'/><primitive id='b'>{}</primitive></group></clone>\
             <primitive id='d'/></resources>",
            meta("maintenance", "true"),
            meta("is-managed", "true"),
        );
        let group = configuration(&group);
        assert!(
            group.has("1", "a") && group.has("1", "a:12") && !group.has("1", "b") && !group.has("1", "d")
        );
    }

    /// Whoever may write the CIB could end all its managers otherwise.
    #[test]
    fn no_depth_is_too_much() {
        let inner = Element::new("primitive").with_attr("id", "a");
        let groups = (0..100_000).fold(inner, |inside, _| Element::new("group").with_child(inside));
        let resources = Element::new("resources").with_child(groups);
        let unmanaged = Unmanaged::of(&Element::new("configuration").with_child(resources));
        assert!(!unmanaged.has("1", "a"));
    }
}
