// SPDX-License-Identifier: GPL-2.0-or-later
//! The resources that may be active on a remote node (rule L9).
//!
//! A remote node does not join, so the CIB has the only record of them that outlives the connection's host. When their history is
//! erased, their entries stay, marked as unprobed.

use crate::core::context::Operations;
use messages::execd::{Agent, OpResult};
use model::status::{UNPROBED, brings_up, may_run_after};
use model::{ExecStatus, Flaw, Interval, OcfCode, flaw};
use std::collections::BTreeMap;
use xml::Element;

/// The agents of those resources, by history ID. Unlike the history cache, this is not cleared by a clean-up.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct PossiblyActive(BTreeMap<String, Agent>);

impl PossiblyActive {
    /// Reads a `<node_state>` that earlier connections have written.
    pub fn read(state: Option<&Element>) -> PossiblyActive {
        let entries = state.and_then(|state| state.descend(&["lrm", "lrm_resources"]));
        let entries = entries.into_iter().flat_map(Element::elements).filter(|entry| may_be_active(entry));
        let resource = |entry: &Element| Some((entry.id()?.to_owned(), super::agent_of(entry)?));
        PossiblyActive(entries.filter_map(resource).collect())
    }

    /// Returns the `<lrm_resource>` entries to keep: of one resource, or of all.
    pub fn entries(&self, only: Option<&str>) -> Vec<Element> {
        let kept = self.0.iter().filter(|(id, _)| only.is_none_or(|only| only == *id));
        let kept = kept.filter(|_| !flaw::has(Flaw::RefreshForgetsRemote));
        kept.map(|(id, agent)| super::history::resource_entry(id, agent)).collect()
    }
}

/// Whether a history entry shows a resource that may be active, or is still waiting for its probe.
fn may_be_active(entry: &Element) -> bool {
    let number = |op: &Element, name| op.attr(name).and_then(|text| text.parse::<i32>().ok());
    let action = |op: &Element| op.attr("operation").unwrap_or_default().to_owned();
    let one_shots = entry.elements().filter(|op| number(op, "interval").unwrap_or(0) == 0);
    let (pending, ended): (Vec<_>, Vec<_>) = one_shots.partition(|op| number(op, "op-status") == Some(-1));
    if pending.iter().any(|op| action(op) != "monitor") {
        return true;
    }
    match ended.into_iter().max_by_key(|op| number(op, "call-id")) {
        Some(last) => {
            let rc = number(last, "rc-code").map_or(OcfCode::UNKNOWN, OcfCode::new);
            may_run_after(&action(last), Interval::ZERO, rc)
        }
        None => entry.attr(UNPROBED).is_some(),
    }
}

impl Operations<'_> {
    /// Notes the beginning or the result of an operation.
    pub(super) fn track_activity(&mut self, agent: &Agent, op: &OpResult) {
        if !self.executor.site.is_remote() || !op.interval.is_zero() || !super::is_recordable(&op.action) {
            return;
        }
        let may_be_active = match op.status {
            ExecStatus::Pending if brings_up(&op.action) => true,
            ExecStatus::Pending | ExecStatus::Cancelled => return,
            // The source of a migration is stopped afterwards.
            _ => op.action == "migrate_to" || may_run_after(&op.action, op.interval, op.rc),
        };
        let is_queued =
            |next: &super::ActiveOp| next.result.resource == op.resource && brings_up(&next.result.action);
        if may_be_active {
            self.executor.possibly_active.0.insert(op.resource.clone(), agent.clone());
        } else if !self.executor.ops.iter().any(is_queued) {
            self.executor.possibly_active.0.remove(&op.resource);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_counts_until_a_result_shows_the_resource_stopped() {
        let op = |action: &str, call: i32, status: i32, rc: i32| {
            format!(
                "<lrm_rsc_op operation='{action}' interval='0' call-id='{call}' op-status='{status}' rc-code='{rc}'/>"
            )
        };
        let (marked, pending_probe) = ("systole-unprobed='1'", op("monitor", -1, -1, 193));
        for (mark, operations, expected) in [
            ("", String::new(), false),
            ("", pending_probe.clone(), false),
            ("", op("start", 5, 0, 0), true),
            ("", op("stop", -1, -1, 193), true),
            ("", op("stop", 6, 0, 1), true),
            ("", op("start", 5, 0, 1) + &op("stop", 6, 0, 0), false),
            ("", op("monitor", 2, 0, 7) + &op("migrate_from", 6, 0, 0), true),
            (marked, String::new(), true),
            (marked, pending_probe, true),
            (marked, op("monitor", 2, 0, 7), false),
        ] {
            let entry = xml::parse(&format!("<lrm_resource {mark}>{operations}</lrm_resource>")).unwrap();
            assert_eq!(may_be_active(&entry), expected, "{mark} {operations}");
        }
    }
}
