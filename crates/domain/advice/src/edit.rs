// SPDX-License-Identifier: GPL-2.0-or-later
//! Small CIB edits for what-if scheduling. Each returns a copy that shares unchanged subtrees with the original, or
//! `None` if the element to edit is missing.

use model::status::base_name;
use std::cell::LazyCell;
use xml::{Element, Node};

/// Search depth limit, far above the depth of any valid CIB.
const DEPTH_MAX: usize = 64;

type Edit = Box<dyn FnOnce() -> Option<Element>>;

/// The result of an edit. An edit searches the CIB, and of thousands that are proposed only a few are tried.
pub(crate) struct Edited(LazyCell<Option<Element>, Edit>);

impl Edited {
    /// Makes the edit when its result is first needed.
    pub fn lazy(cib: &Element, edit: impl FnOnce(&Element) -> Option<Element> + 'static) -> Edited {
        let cib = cib.clone();
        Edited(LazyCell::new(Box::new(move || edit(&cib))))
    }

    pub fn get(&self) -> Option<&Element> {
        self.0.as_ref()
    }
}

impl From<Option<Element>> for Edited {
    fn from(cib: Option<Element>) -> Edited {
        Edited(LazyCell::new(Box::new(|| cib)))
    }
}

/// Returns the child indices that lead from `root` to the first matching element.
fn path_to(root: &Element, wanted: &dyn Fn(&Element) -> bool) -> Option<Vec<usize>> {
    fn search(at: &Element, wanted: &dyn Fn(&Element) -> bool, path: &mut Vec<usize>) -> bool {
        if wanted(at) {
            return true;
        }
        if path.len() >= DEPTH_MAX {
            return false;
        }
        for (index, child) in at.children().iter().enumerate() {
            if let Node::Element(child) = child {
                path.push(index);
                if search(child, wanted, path) {
                    return true;
                }
                path.pop();
            }
        }
        false
    }
    let mut path = Vec::new();
    search(root, wanted, &mut path).then_some(path)
}

/// Applies `change` to the configuration element with this ID.
pub(crate) fn with_changed(cib: &Element, id: &str, change: impl FnOnce(&mut Element)) -> Option<Element> {
    with_changed_at(cib, |element| element.id() == Some(id), change)
}

/// Applies `change` to the first configuration element that matches `wanted`.
pub(crate) fn with_changed_at(
    cib: &Element,
    wanted: impl Fn(&Element) -> bool,
    change: impl FnOnce(&mut Element),
) -> Option<Element> {
    let mut cib = cib.clone();
    let configuration = cib.child_mut("configuration")?;
    let path = path_to(configuration, &wanted)?;
    let mut at = configuration;
    for index in path {
        at = at.element_at_mut(index)?;
    }
    change(at);
    Some(cib)
}

/// Removes the configuration element with this ID.
pub(crate) fn without(cib: &Element, id: &str) -> Option<Element> {
    let mut cib = cib.clone();
    let configuration = cib.child_mut("configuration")?;
    let mut path = path_to(configuration, &|element| element.id() == Some(id))?;
    let last = path.pop()?;
    let mut at = configuration;
    for index in path {
        at = at.element_at_mut(index)?;
    }
    at.remove(last);
    Some(cib)
}

pub(crate) fn with_constraint(cib: &Element, constraint: Element) -> Option<Element> {
    let mut cib = cib.clone();
    cib.child_mut("configuration")?.child_mut("constraints")?.push(constraint);
    Some(cib)
}

/// Sets a resource's meta-attribute, or removes it if `value` is `None`.
pub(crate) fn with_meta(cib: &Element, resource: &str, name: &str, value: Option<&str>) -> Option<Element> {
    with_changed(cib, resource, |element| {
        for set in element.elements_mut().filter(|set| set.name() == "meta_attributes") {
            set.remove_elements(|pair| pair.attr("name") == Some(name));
        }
        let Some(value) = value else { return };
        let id = format!("{resource}-meta_attributes");
        let pair = Element::new("nvpair")
            .with_attr("id", format!("{id}-{name}"))
            .with_attr("name", name)
            .with_attr("value", value);
        if let Some(set) = element.child_mut("meta_attributes") {
            set.push(pair);
            return;
        }
        let set = Element::new("meta_attributes").with_attr("id", id).with_child(pair);
        element.insert(0, set);
    })
}

/// Removes a cluster option from every property set.
pub fn without_option(cib: &Element, name: &str) -> Option<Element> {
    let mut cib = cib.clone();
    for set in cib.child_mut("configuration")?.child_mut("crm_config")?.elements_mut() {
        set.remove_elements(|pair| pair.attr("name") == Some(name));
    }
    Some(cib)
}

/// Returns the name of a cluster option that is configured and counts, or else the one that all releases know.
pub(crate) fn option_name(cib: &Element, option: &model::options::OptionInfo) -> &'static str {
    let options = cib.descend(&["configuration", "crm_config"]);
    let pairs = options.into_iter().flat_map(Element::elements).flat_map(Element::elements);
    let set: Vec<&str> = pairs.filter_map(|pair| pair.attr("name")).collect();
    let mut names = option.names(cib.attr("crm_feature_set")).into_iter();
    names.find(|name| set.contains(name)).or(option.alias).unwrap_or(option.name)
}

/// Sets a cluster option in the first property set.
pub(crate) fn with_option(cib: &Element, name: &str, value: &str) -> Option<Element> {
    let mut cib = without_option(cib, name)?;
    let options = cib.child_mut("configuration")?.child_mut("crm_config")?;
    let pair = Element::new("nvpair")
        .with_attr("id", format!("cib-bootstrap-options-{name}"))
        .with_attr("name", name)
        .with_attr("value", value);
    if options.first_element().is_none() {
        options.push(Element::new("cluster_property_set").with_attr("id", "cib-bootstrap-options"));
    }
    options.elements_mut().next()?.push(pair);
    Some(cib)
}

/// Adds a placeholder fence device.
pub(crate) fn with_device(cib: &Element) -> Option<Element> {
    let mut cib = cib.clone();
    let device = Element::new("primitive")
        .with_attr("id", "systole-explain-device")
        .with_attr("class", "stonith")
        .with_attr("type", "fence_any");
    cib.child_mut("configuration")?.child_mut("resources")?.push(device);
    Some(cib)
}

/// Marks a node as an online member, and clears its `shutdown` and `terminate` attributes.
pub(crate) fn with_node_up(cib: &Element, node_id: &str) -> Option<Element> {
    let mut cib = cib.clone();
    let name =
        cib.descend(&["configuration", "nodes"])?.child_with_id("node", node_id)?.attr("uname")?.to_owned();
    let status = cib.child_mut("status")?;
    if status.child_with_id(node_state::TAG, node_id).is_none() {
        status.push(node_state::new(node_id).with_attr("uname", name));
    }
    let state = status.elements_mut().find(|state| state.id() == Some(node_id))?;
    node_state::Entry::ONLINE.write(state, false);
    if let Some(attributes) = state.child_mut("transient_attributes") {
        for set in attributes.elements_mut() {
            set.remove_elements(|pair| matches!(pair.attr("name"), Some("shutdown" | "terminate")));
        }
    }
    Some(cib)
}

/// Grants and activates a ticket.
pub(crate) fn with_ticket(cib: &Element, ticket: &str) -> Option<Element> {
    let mut cib = cib.clone();
    let status = cib.child_mut("status")?;
    if status.child("tickets").is_none() {
        status.push(Element::new("tickets"));
    }
    let tickets = status.child_mut("tickets")?;
    tickets.remove_elements(|state| state.id() == Some(ticket));
    let state = Element::new("ticket_state").with_attr("id", ticket).with_attr("granted", "true");
    tickets.push(state.with_attr("standby", "false"));
    Some(cib)
}

fn node_state_mut<'a>(cib: &'a mut Element, node: &str) -> Option<&'a mut Element> {
    cib.child_mut("status")?.elements_mut().find(|state| state.attr("uname") == Some(node))
}

/// Erases a resource's fail counts and history on a node, like `crm_resource --cleanup`.
pub(crate) fn without_failures(cib: &Element, resource: &str, node: &str) -> Option<Element> {
    cleaned_up(cib, resource, node, false)
}

/// Like a clean-up. If the probe after it will find the resource running, its history stays, without the failures.
pub fn cleaned_up(cib: &Element, resource: &str, node: &str, is_running: bool) -> Option<Element> {
    let mut cib = cib.clone();
    let base = base_name(resource);
    let is_ours = |name: &str| {
        let rest = ["fail-count-", "last-failure-"].iter().find_map(|prefix| name.strip_prefix(prefix));
        let owner = rest.map(|rest| rest.split('#').next().unwrap_or(rest));
        owner.is_some_and(|owner| owner == resource || owner.split(':').next() == Some(base))
    };
    let state = node_state_mut(&mut cib, node)?;
    if let Some(attributes) = state.child_mut("transient_attributes") {
        for set in attributes.elements_mut() {
            set.remove_elements(|pair| pair.attr("name").is_some_and(is_ours));
        }
    }
    if let Some(list) = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources")) {
        let is_its = |entry: &Element| {
            entry.id().is_some_and(|id| id == resource || id.split(':').next() == Some(base))
        };
        list.remove_elements(|entry| is_its(entry) && !is_running);
        for entry in list.elements_mut().filter(|entry| is_its(entry)) {
            entry.remove_elements(|record| record.id().is_some_and(|id| id.ends_with("_last_failure_0")));
        }
    }
    Some(cib)
}

/// Releases a parked node.
pub(crate) fn without_parking(cib: &Element, node: &str) -> Option<Element> {
    let mut cib = cib.clone();
    node_state_mut(&mut cib, node)?.child_mut("lrm")?.remove_attr(model::status::PARKED);
    Some(cib)
}

/// Removes a node attribute, whether permanent or transient.
pub(crate) fn without_node_attribute(cib: &Element, node: &str, name: &str) -> Option<Element> {
    let mut cib = cib.clone();
    let is_it = |pair: &Element| pair.attr("name") == Some(name);
    let configured = cib.child_mut("configuration").and_then(|part| part.child_mut("nodes"));
    if let Some(nodes) = configured {
        let of_node = |element: &&mut Element| element.attr("uname").or(element.attr("id")) == Some(node);
        for element in nodes.elements_mut().filter(of_node) {
            for set in element.elements_mut() {
                set.remove_elements(is_it);
            }
        }
    }
    if let Some(attributes) = node_state_mut(&mut cib, node).and_then(|s| s.child_mut("transient_attributes"))
    {
        for set in attributes.elements_mut() {
            set.remove_elements(is_it);
        }
    }
    Some(cib)
}
