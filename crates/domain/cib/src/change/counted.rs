// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of a change for which Pacemaker's nodes raise the CIB's version.
//!
//! Before 2.1.8 they overlook some added elements. The version is part of the digest, so we overlook the same
//! while such nodes are in the cluster. Without them every change counts: nodes compare CIBs by their
//! versions.

use super::{Touched, create, input, modify};
use crate::{CallOptions, Context, Operation, Request};
use xml::{Element, Node};

/// Returns the part of `touched` that counts for the version.
pub(crate) fn counted(
    old: &Element,
    new: &Element,
    touched: Touched,
    request: &Request,
    context: &Context,
) -> Touched {
    let only_adds = matches!(request.operation, Operation::Create | Operation::Modify)
        && !request.options.has(CallOptions::MIXED_UPDATE);
    if !only_adds || !context.has_pacemaker_peers || context.compat.counts_all_added_elements() {
        return touched;
    }
    let is_modification = request.operation == Operation::Modify
        || input(request, context.compat)
            .is_some_and(|input| create::is_modification(request.section.as_deref(), &input));
    if is_modification && !modify::merges(old, request, context.compat) {
        return Touched { configuration: false, ..touched };
    }
    let configurations = old.child("configuration").zip(new.child("configuration"));
    let has_attributes = |node: &Node| {
        node.element()
            .is_some_and(|added| added.descendants().any(|element| !element.attributes().is_empty()))
    };
    // Comments and missing sections are copied in, which counts as a change of the status.
    let has_comment = |node: &Node| match node {
        Node::Element(added) => added.descendants().any(|inner| inner.children().iter().any(is_comment)),
        other => is_comment(other),
    };
    let section = request.section.as_deref().filter(|_| !request.options.has(CallOptions::XPATH));
    let adds_section = is_modification && crate::find_section(old, section).is_none();
    Touched {
        any: adds_section || differs(old, new, &|node| has_attributes(node) || has_comment(node)),
        configuration: configurations.is_some_and(|(old, new)| differs(old, new, &has_attributes)),
    }
}

fn is_comment(node: &Node) -> bool {
    matches!(node, Node::Comment(_))
}

/// Whether a merge has changed an attribute, or appended a child that `counts`.
fn differs(old: &Element, new: &Element, counts: &dyn Fn(&Node) -> bool) -> bool {
    if old.ptr_eq(new) {
        return false;
    }
    let mut kept = old.children().iter().zip(new.children().iter());
    old.without_children() != new.without_children()
        || kept.any(|(old, new)| {
            old.element().zip(new.element()).is_some_and(|(old, new)| differs(old, new, counts))
        })
        || new.children().iter().skip(old.children().len()).any(counts)
}
