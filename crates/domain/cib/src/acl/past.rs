// SPDX-License-Identifier: GPL-2.0-or-later
//! A user's view of an earlier CIB, such as a revision or a saved scheduler input.

use super::filter::filter_knowing;
use super::{Acl, Facts};
use std::collections::BTreeMap;
use xml::Element;

/// Returns what `user` may read of `past`; `None` if that is nothing.
///
/// The ACLs of `current` apply, and also those of that time: a rule that hid a password may have been deleted with its
/// resource. A user who had no access at all then is judged by the current ACLs alone.
pub fn view_of_past(past: &Element, current: &Element, user: Option<&str>, facts: &Facts) -> Option<Element> {
    let enforced = |cib| Acl::enforced(cib, user, facts);
    let filter = |acl: &Acl| filter_knowing(acl, past, &[past, current]);
    let Some(current) = enforced(current) else { return Some(past.clone()) };
    let then = enforced(past).and_then(|acl| filter(&acl));
    let now = filter(&current)?;
    Some(match then {
        Some(then) => intersection(&now, &then),
        None => now,
    })
}

/// Returns the parts that two views of one element have in common. Recursion is bounded by the parser's depth limit.
fn intersection(one: &Element, other: &Element) -> Element {
    if one.ptr_eq(other) {
        return one.clone();
    }
    let mut common = one.without_children();
    common.retain_attrs(|attribute| other.attr(attribute.name()).is_some());
    let key = |element: &Element| {
        (element.name().to_owned(), element.id().or(element.attr("id-ref")).map(str::to_owned))
    };
    let others: BTreeMap<_, &Element> = other.elements().map(|child| (key(child), child)).collect();
    for node in one.children().iter() {
        match node.element() {
            Some(child) => common.extend(others.get(&key(child)).map(|other| intersection(child, other))),
            None => common.push(node.clone()),
        }
    }
    common
}
