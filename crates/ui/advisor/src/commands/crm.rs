// SPDX-License-Identifier: GPL-2.0-or-later
//! Renders changes as one `crm configure load`, which is a single CIB update. crm tokenizes like a shell and mishandles
//! quotes and non-ASCII text; such values, and anything it cannot express, fall back to `cibadmin`.

use super::difference::Section;
use super::has_value;
use super::steps::{Action, Step};
use reports::objects::{Pairs, pairs};
use reports::statements::{object_lines, set};
use shell_quoting::here_document;
use xml::Element;

/// Returns the reason, if any, why `crm` cannot edit this configuration, which it must print and parse again.
pub(super) fn trap(configuration: &Element) -> Option<&'static str> {
    let is_trap = |value: &str| value.contains('\n') || value.ends_with('\\') || value.contains("\\\"");
    has_value(configuration, is_trap)
        .then_some("a value has a line feed, or a backslash before a quote or at its end")
}

/// Returns the command that loads `lines`.
pub(super) fn load(lines: &str) -> String {
    here_document("crm --force configure load update -", lines)
}

/// Renders a step as lines to load, or `None` if `crm` cannot express it.
pub(super) fn said(step: &Step<'_>) -> Option<String> {
    match step.action {
        Action::Make(object) => object_lines(step.section.name, object),
        Action::Change { to, .. } => change(step.section, to),
        Action::Remove(_) | Action::Whole => None,
    }
}

/// Renders a replacement for the object with the same ID. Excludes groups and clones, whose removed members `crm` would
/// leave behind.
fn change(section: &Section<'_>, object: &Element) -> Option<String> {
    match object.name() {
        "cluster_property_set" | "meta_attributes" => {
            // `crm` merges pairs into the existing set.
            let (old, new) = (pairs(section.before(object)?)?, pairs(object)?);
            let stays = |(name, _): &(&str, &str)| new.iter().any(|(other, _)| name == other);
            let changed: Pairs<'_> = new.iter().copied().filter(|pair| !old.contains(pair)).collect();
            old.iter().all(stays).then(|| set(section.name, object.id()?, &changed))?
        }
        "primitive" | "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => {
            object_lines(section.name, object)
        }
        _ => None,
    }
}
