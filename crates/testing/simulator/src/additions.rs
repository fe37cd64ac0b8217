// SPDX-License-Identifier: GPL-2.0-or-later
//! Removes Systole's additions from a message between nodes, as if a Pacemaker node had sent or read it.
//! `docs/internals/protocol.md` lists them.

use xml::Element;

/// Attributes, on any element of a message outside a CIB.
const ATTRIBUTES: [&str; 30] = [
    "cib_agreed",
    "cib_partial",
    "cib_census",
    "cib_uncounted",
    "cib_left",
    "cib_blank",
    "cib_for",
    "cib_last",
    "cib_term",
    "cib_lineage",
    "cib_names",
    "cib_resources",
    "cib_majority",
    "cib_fits",
    "cib_status",
    "cib_series",
    "cib_written",
    "cib_set_aside",
    "systole_configuration_only",
    "dc-silent",
    "dc-unwatched",
    "leave-unsure",
    "st_lasted_ms",
    "systole_config",
    "systole_evidence",
    "systole_overtaken",
    "systole_reason",
    "systole_doubts",
    "systole_untouched",
    "systole_witnesses",
];

/// The fencers' announcements.
const ELEMENT: &str = "watchdogs";

/// Additions are in a message's envelope and in the root of its payload. Below that is configuration and status.
const DEPTH: usize = 3;

/// Returns the message without additions.
pub(crate) fn strip(message: &Element) -> Element {
    let mut message = message.clone();
    strip_from(&mut message, DEPTH);
    if message.attr("crm_task") == Some("join_confirm") {
        strip_marks(&mut message);
    }
    message
}

fn strip_marks(element: &mut Element) {
    element.remove_attr(model::status::ENDING);
    element.elements_mut().for_each(strip_marks);
}

fn strip_from(element: &mut Element, depth: usize) {
    element.retain_attrs(|attribute| !ATTRIBUTES.contains(&attribute.name().as_str()));
    if element.attr("original_cib_op") == Some("cib_objection") {
        element.set_attr("original_cib_op", "cib_sync");
    }
    if depth > 1 {
        element.remove_elements(|child| child.name() == ELEMENT);
        element.elements_mut().for_each(|child| strip_from(child, depth - 1));
    }
}
