// SPDX-License-Identifier: GPL-2.0-or-later
//! Two ways to restart a resource where a hold cannot.
//!
//! No constraint or meta-attribute addresses one member of a cloned group on one node. But the scheduler restarts an
//! instance whose recorded parameter digests differ from its configuration's (`pcmk__check_action_config()` in
//! lib/pacemaker/pcmk_sched_actions.c), and the stop overwrites that record. So a *mark* on the digests restarts exactly
//! one instance and its dependents, in one transition.
//!
//! Scripts expect `crm_resource --restart` to set `target-role`, and ACLs often let operators write nothing else. That
//! setting gets a lease of its own, see [`merge::held_role`].

use super::pairs;
use super::snapshot::{Place, Places};
pub use merge::held_role::STOPPED;
use merge::held_role::{Former, HeldRole};
use model::options::meta;
use node_state::OpRecord;
use xml::Element;

const DIGESTS: [&str; 2] = ["op-digest", "op-restart-digest"];
const MARK: &str = "restart-";

pub(crate) const STARTED: &str = "Started";

const META_SET: &str = "meta_attributes";
const TARGET_ROLE: &str = meta::TARGET_ROLE.name();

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

/// Returns a place whose mark has gone without an action since `before`, by a refresh or by the join after an election.
pub(crate) fn erased(before: &Element, cib: &Element, places: &Places) -> Option<Place> {
    let unmarked = places - &still_marked(cib, places);
    let (mut before, mut cib) = (before.clone(), cib.clone());
    unmarked.into_iter().find(|place| {
        let [old, new] =
            [&mut before, &mut cib].map(|cib| last_operation(cib, &place.primitive, &place.node));
        old.zip(new).is_none_or(|(old, new)| {
            OpRecord(new).is("monitor") || old.attr("transition-key") == new.attr("transition-key")
        })
    })
}

fn last_operation<'c>(cib: &'c mut Element, primitive: &str, node: &str) -> Option<&'c mut Element> {
    let state = cib.child_mut("status")?.elements_mut().find(|state| state.attr("uname") == Some(node))?;
    let history =
        state.child_mut("lrm")?.child_mut("lrm_resources")?.child_with_id_mut("lrm_resource", primitive)?;
    history.child_with_id_mut("lrm_rsc_op", &format!("{primitive}_last_0"))
}

/// Returns a resource's ID, and those of its members with a `target-role` of their own.
pub(crate) fn role_holders(cib: &Element, resource: &str) -> Vec<String> {
    let members = definition(cib, resource).into_iter().flat_map(Element::descendants);
    let holders = members.filter(|it| is_resource(it) && (it.id() == Some(resource) || has_role(it)));
    holders.filter_map(Element::id).map(str::to_owned).collect()
}

/// Returns `cib` with these resources disabled, under the IDs that `crm_resource --set-parameter` would choose.
pub(crate) fn disabled(cib: &Element, holders: &[String]) -> Element {
    with_role(cib, holders, STOPPED)
}

pub(crate) fn with_role(cib: &Element, holders: &[String], role: &str) -> Element {
    edited(cib, holders, &mut |holder| {
        if has_role(holder) {
            let pairs = meta_sets(holder).flat_map(Element::elements_mut);
            return pairs.filter(|pair| is_role(pair)).for_each(|pair| pair.set_attr("value", role));
        }
        let set_id = default_set_id(holder);
        pairs::set(holder, [META_SET, &set_id], TARGET_ROLE, Some(role));
    })
}

/// Returns `cib` with a meta-attribute set or deleted for a resource, whose members then inherit it.
pub(crate) fn with_inherited(cib: &Element, resource: &str, name: &str, value: Option<&str>) -> Element {
    let members = definition(cib, resource).into_iter().flat_map(Element::descendants);
    let ids = Vec::from_iter(members.filter(|it| is_resource(it)).filter_map(Element::id).map(str::to_owned));
    edited(cib, &ids, &mut |holder| {
        let (set_id, value) = (default_set_id(holder), value.filter(|_| holder.id() == Some(resource)));
        pairs::set(holder, [META_SET, &set_id], name, value);
    })
}

/// Like [`disabled`], but the DC undoes it if it is not [`renewed`] within the lease.
pub(crate) fn disabled_for(cib: &Element, holders: &[String], lease_s: u32) -> Element {
    edited(&disabled(cib, holders), holders, &mut |holder| {
        let before = holder.id().and_then(|id| definition(cib, id));
        for set in meta_sets(holder) {
            let old_set = before.zip(set.id()).and_then(|(before, id)| before.child_with_id(META_SET, id));
            for pair in set.elements_mut().filter(|pair| is_role(pair) && HeldRole::of(pair).is_none()) {
                let Some(id) = pair.id().map(str::to_owned) else { continue };
                let former = match old_set.map(|set| set.child_with_id("nvpair", &id)) {
                    Some(Some(old)) => Former::Value(old.attr("value").unwrap_or_default().to_owned()),
                    Some(None) => Former::NoPair,
                    None => Former::NoSet,
                };
                pair.set_attr("id", HeldRole { id, lease_s, renewal: 0, former });
            }
        }
    })
}

pub(crate) fn renewed(cib: &Element, holders: &[String]) -> Element {
    with_held_ids(cib, holders, |held| HeldRole { renewal: held.renewal.wrapping_add(1), ..held }.to_string())
}

/// Whether any of these resources has a `target-role` with a lease.
pub(crate) fn is_held(cib: &Element, holders: &[String]) -> bool {
    let sets = holders.iter().filter_map(|id| definition(cib, id)).flat_map(|it| it.elements_named(META_SET));
    sets.flat_map(Element::elements).any(|pair| HeldRole::of(pair).is_some())
}

fn with_held_ids(cib: &Element, holders: &[String], id: fn(HeldRole) -> String) -> Element {
    edited(cib, holders, &mut |holder| {
        for pair in meta_sets(holder).flat_map(Element::elements_mut) {
            if let Some(held) = HeldRole::of(pair) {
                pair.set_attr("id", id(held));
            }
        }
    })
}

/// Reverts [`disabled`] or [`disabled_for`], to the values in the `original` CIB. `keeps_sets` leaves the sets that it has added.
pub(crate) fn enabled(cib: &Element, holders: &[String], original: &Element, keeps_sets: bool) -> Element {
    let is_ours = |pair: &Element| is_role(pair) && pair.attr("value") == Some(STOPPED);
    edited(&with_held_ids(cib, holders, |held| held.id), holders, &mut |holder| {
        let before = holder.id().and_then(|id| definition(original, id));
        let original = |element: &Element| {
            before?.descendants().find(|was| was.name() == element.name() && was.id() == element.id())
        };
        for set in meta_sets(holder) {
            set.remove_elements(|pair| is_ours(pair) && original(pair).is_none());
            for pair in set.elements_mut().filter(|pair| is_ours(pair)) {
                pair.set_attr_opt("value", original(pair).and_then(|was| was.attr("value")));
            }
        }
        let id = default_set_id(holder);
        holder.remove_elements(|set| {
            !keeps_sets && set.id() == Some(&id) && set.first_element().is_none() && original(set).is_none()
        });
    })
}

/// Returns `cib` with `edit` applied to these resources' elements.
fn edited(cib: &Element, resources: &[String], edit: &mut dyn FnMut(&mut Element)) -> Element {
    // Recursion is bounded by the nesting of resources.
    fn below(parent: &mut Element, resources: &[String], edit: &mut dyn FnMut(&mut Element)) {
        for child in parent.elements_mut().filter(|child| is_resource(child)) {
            if resources.iter().any(|id| child.id() == Some(id)) {
                edit(child);
            }
            below(child, resources, edit);
        }
    }
    let mut cib = cib.clone();
    below(cib.child_or_insert("configuration").child_or_insert("resources"), resources, edit);
    cib
}

fn definition<'c>(cib: &'c Element, resource: &str) -> Option<&'c Element> {
    let resources = cib.descend(&["configuration", "resources"])?;
    resources.descendants().find(|element| is_resource(element) && element.id() == Some(resource))
}

fn default_set_id(resource: &Element) -> String {
    format!("{}-{META_SET}", resource.id().unwrap_or_default())
}

fn meta_sets(resource: &mut Element) -> impl Iterator<Item = &mut Element> {
    resource.elements_mut().filter(|set| set.name() == META_SET)
}

fn has_role(resource: &Element) -> bool {
    resource.elements_named(META_SET).flat_map(Element::elements).any(is_role)
}

fn is_role(pair: &Element) -> bool {
    pair.attr("name") == Some(TARGET_ROLE)
}

fn is_resource(element: &Element) -> bool {
    matches!(element.name(), "primitive" | "group" | "clone" | "master" | "bundle")
}
