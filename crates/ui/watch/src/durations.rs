// SPDX-License-Identifier: GPL-2.0-or-later
//! The last stop and start durations of resources, for estimating downtime.

use node_state::OpRecord;
use std::collections::BTreeMap;
use xml::Element;

/// The durations of one resource; `None` if the history has no such operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Durations {
    /// The last stop, in milliseconds.
    pub stop_ms: Option<u64>,
    /// The last start.
    pub start_ms: Option<u64>,
}

/// Returns durations by resource ID. Clone instances share their base name.
pub fn durations(cib: &Element) -> BTreeMap<String, Durations> {
    let mut last: BTreeMap<(String, bool), (i64, u64)> = BTreeMap::new();
    let resources = node_state::all(cib)
        .filter_map(|state| state.descend(&["lrm", "lrm_resources"]))
        .flat_map(|list| list.elements_named("lrm_resource"));
    for resource in resources {
        let Some(id) = resource.id().and_then(|id| id.split(':').next()) else { continue };
        for operation in OpRecord::all(resource) {
            let is_start = match operation.action() {
                Some("start") => true,
                Some("stop") => false,
                _ => continue,
            };
            let Some((when, took)) = operation.changed_at().zip(operation.exec_ms()) else { continue };
            let known = last.entry((id.to_owned(), is_start)).or_insert((when, took));
            if when > known.0 {
                *known = (when, took);
            }
        }
    }
    let mut all: BTreeMap<String, Durations> = BTreeMap::new();
    for ((id, is_start), (_, took)) in last {
        let durations = all.entry(id).or_default();
        *(if is_start { &mut durations.start_ms } else { &mut durations.stop_ms }) = Some(took);
    }
    all
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn the_last_one_counts() {
        let state = |operation: &str, when: i64, took: i64| {
            format!(
                "<node_state><lrm><lrm_resources><lrm_resource id='a:0'><lrm_rsc_op operation='{operation}' \
                 last-rc-change='{when}' exec-time='{took}'/></lrm_resource></lrm_resources></lrm></node_state>"
            )
        };
        let states =
            [state("start", 5, 100), state("start", 9, 300), state("start", 7, 200), state("stop", 1, -4)];
        let cib = xml::parse(&format!("<cib><status>{}</status></cib>", states.concat())).unwrap();
        let expected = Durations { stop_ms: Some(0), start_ms: Some(300) };
        assert_eq!(durations(&cib), BTreeMap::from([("a".to_owned(), expected)]));
    }
}
