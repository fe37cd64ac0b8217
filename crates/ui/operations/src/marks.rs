// SPDX-License-Identifier: GPL-2.0-or-later
//! Two ways to restart a resource where a hold cannot.
//!
//! No constraint or meta-attribute addresses one member of a cloned group on one node. But the scheduler restarts an
//! instance whose recorded parameter digests differ from its configuration's (`pcmk__check_action_config()` in
//! lib/pacemaker/pcmk_sched_actions.c), and the stop overwrites that record. So a *mark* on the digests restarts exactly
//! one instance and its dependents, in one transition.
//!
//! ACLs often let operators write `target-role` and nothing else. That setting cannot expire.

use crate::snapshot::Places;
use model::options::meta;
use xml::Element;

const DIGESTS: [&str; 2] = ["op-digest", "op-restart-digest"];
const MARK: &str = "restart-";

const TARGET_ROLE: &str = meta::TARGET_ROLE.name();
/// In lower case, unlike the value that crmsh and pcs write, so that a concurrent stop by either is not reverted.
const STOPPED: &str = "stopped";

/// Returns `cib` with the last operations at `places` marked or unmarked.
pub(crate) fn with_marks(cib: &Element, places: &Places, is_marked: bool) -> Element {
    let mut cib = cib.clone();
    for place in places {
        let Some(entry) = last_operation(&mut cib, &place.primitive, &place.node) else { continue };
        for name in DIGESTS {
            let digest = entry.attr(name).map(|digest| digest.trim_start_matches(MARK).to_owned());
            entry.set_attr_opt(
                name,
                digest.map(|digest| if is_marked { format!("{MARK}{digest}") } else { digest }),
            );
        }
    }
    cib
}

/// Returns the places whose last operation is still marked.
pub(crate) fn still_marked(cib: &Element, places: &Places) -> Places {
    let mut cib = cib.clone();
    let mut places = places.clone();
    places.retain(|place| {
        let entry = last_operation(&mut cib, &place.primitive, &place.node);
        entry.is_some_and(|entry| entry.attr(DIGESTS[0]).is_some_and(|digest| digest.starts_with(MARK)))
    });
    places
}

fn last_operation<'c>(cib: &'c mut Element, primitive: &str, node: &str) -> Option<&'c mut Element> {
    let state = cib.child_mut("status")?.elements_mut().find(|state| state.attr("uname") == Some(node))?;
    let history =
        state.child_mut("lrm")?.child_mut("lrm_resources")?.child_with_id_mut("lrm_resource", primitive)?;
    history.child_with_id_mut("lrm_rsc_op", &format!("{primitive}_last_0"))
}

/// Returns `cib` with a resource disabled, including members with a `target-role` of their own.
pub(crate) fn disabled(cib: &Element, resource: &str) -> Element {
    edited(cib, resource, &mut |element| {
        let mut has_own = false;
        visit_roles(element, &mut |owner, pair| {
            has_own |= owner == resource;
            pair.set_attr("value", STOPPED);
        });
        if has_own {
            return;
        }
        // The set is the one that `crm_resource` would use, and stays: such ACLs allow its creation, but not its removal.
        let id = format!("{resource}-meta_attributes");
        if element.child_with_id("meta_attributes", &id).is_none() {
            element.push(Element::new("meta_attributes").with_attr("id", &id));
        }
        if let Some(set) = element.child_with_id_mut("meta_attributes", &id) {
            let pair = Element::new("nvpair").with_attr("id", format!("{id}-{TARGET_ROLE}"));
            set.push(pair.with_attr("name", TARGET_ROLE).with_attr("value", STOPPED));
        }
    })
}

/// Reverts [`disabled`], to the values in the `original` CIB.
pub(crate) fn enabled(cib: &Element, resource: &str, original: &Element) -> Element {
    let is_ours =
        |pair: &Element| pair.attr("name") == Some(TARGET_ROLE) && pair.attr("value") == Some(STOPPED);
    let original =
        |pair: &Element| original.descendants().find(|was| was.name() == "nvpair" && was.id() == pair.id());
    edited(cib, resource, &mut |element| {
        for set in element.elements_mut().filter(|set| set.name() == "meta_attributes") {
            set.remove_elements(|pair| is_ours(pair) && original(pair).is_none());
        }
        visit_roles(element, &mut |_, pair| {
            if is_ours(pair) {
                pair.set_attr_opt("value", original(pair).and_then(|was| was.attr("value")));
            }
        });
    })
}

/// Returns `cib` with `edit` applied to a resource's element.
fn edited(cib: &Element, resource: &str, edit: &mut dyn FnMut(&mut Element)) -> Element {
    // Recursion is bounded by the nesting of resources.
    fn below(parent: &mut Element, resource: &str, edit: &mut dyn FnMut(&mut Element)) {
        for child in parent.elements_mut().filter(|child| is_resource(child)) {
            if child.id() == Some(resource) { edit(child) } else { below(child, resource, edit) }
        }
    }
    let mut cib = cib.clone();
    below(cib.child_or_insert("configuration").child_or_insert("resources"), resource, edit);
    cib
}

/// Calls `visit` with each `target-role` nvpair of a resource and its members, and the ID of its owner.
fn visit_roles(resource: &mut Element, visit: &mut dyn FnMut(&str, &mut Element)) {
    let owner = resource.id().unwrap_or_default().to_owned();
    for child in resource.elements_mut() {
        if is_resource(child) {
            visit_roles(child, visit);
        } else if child.name() == "meta_attributes" {
            let pairs = child.elements_mut().filter(|pair| pair.attr("name") == Some(TARGET_ROLE));
            pairs.for_each(|pair| visit(&owner, pair));
        }
    }
}

fn is_resource(element: &Element) -> bool {
    matches!(element.name(), "primitive" | "group" | "clone" | "master" | "bundle")
}
