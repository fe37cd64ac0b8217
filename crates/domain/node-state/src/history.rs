// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the resource history in a node's state.

use crate::OpRecord;
use model::status::may_run_after;
use model::{Interval, OcfCode};
use xml::Element;

/// Iterates over a state's `<lrm_resource>` entries.
pub fn entries(state: &Element) -> impl Iterator<Item = &Element> {
    state.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements)
}

/// Whether a resource may be active after the last of these operations that does not recur; `None` if there is none.
pub fn may_run<'a>(records: impl Iterator<Item = OpRecord<'a>>) -> Option<bool> {
    let last = records.filter(|it| it.interval().is_zero()).max_by_key(|it| it.call_id().unwrap_or(0))?;
    Some(may_run_after(
        last.action().unwrap_or_default(),
        Interval::ZERO,
        last.rc().unwrap_or(OcfCode::UNKNOWN),
    ))
}
