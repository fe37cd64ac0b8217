// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the resource history in a node's state.

use model::status::may_run_after;
use model::{Interval, OcfCode};
use xml::Element;

/// Iterates over a state's `<lrm_resource>` entries.
pub fn entries(state: &Element) -> impl Iterator<Item = &Element> {
    state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements)
}

/// Returns an operation's numeric attribute; 0 if it has none.
pub fn number(operation: &Element, name: &str) -> i64 {
    operation.attr(name).and_then(|text| text.parse().ok()).unwrap_or(0)
}

pub fn is_probe(operation: &Element) -> bool {
    operation.attr("operation") == Some("monitor") && number(operation, "interval") == 0
}

/// Whether a resource may be active after the last of these operations that does not recur; `None` if there is none.
pub fn may_run<'a>(operations: impl Iterator<Item = &'a Element>) -> Option<bool> {
    let last = operations.filter(|it| number(it, "interval") == 0).max_by_key(|it| number(it, "call-id"))?;
    let rc = last.attr("rc-code").and_then(|rc| rc.parse().ok()).map_or(OcfCode::UNKNOWN, OcfCode::new);
    Some(may_run_after(last.attr("operation").unwrap_or_default(), Interval::ZERO, rc))
}
