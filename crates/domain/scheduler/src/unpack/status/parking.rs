// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the parked nodes, and counts the fencings that resources' failures cause (rules P1 and P2 of `docs/internals/protocol.md`).

use super::StatusReader;
use crate::parse::whole_seconds;
use crate::{FenceSeries, NodeId, NodeKind, ResourceId, Variant};
use model::options::cluster::{NODE_PARK_THRESHOLD, NODE_PARK_WINDOW};
use model::{Flaw, flaw};
use xml::Element;

/// Fencings that are closer than this leave a service no useful time on the node, and an administrator none to log in.
pub(crate) const RAPID_FENCING_S: i64 = 600;

impl crate::Cluster {
    /// Returns `node-park-threshold`; `None` if no node may be parked.
    pub(crate) fn park_threshold(&self) -> Option<u32> {
        let threshold = u32::try_from(NODE_PARK_THRESHOLD.get(&self.options)).ok()?;
        let is_safe = self.options.fencing_enabled && !self.options.shutdown_lock && !self.unfencing;
        (threshold > 0 && is_safe && !flaw::has(Flaw::NeverParks)).then_some(threshold)
    }
}

impl StatusReader<'_> {
    pub(super) fn unpack_parking(&mut self, node: NodeId, state: &Element) {
        let series = FenceSeries::parking(&self.cluster.cib, state);
        self.status.node_mut(node).parked = series.filter(|_| self.cluster.park_threshold().is_some());
    }

    /// Counts a failed operation that requires fencing. Of several on one node, the one that continues its series counts.
    pub(super) fn count_fencing(&mut self, resource: ResourceId, node: NodeId, operation: &Element) {
        let cluster = &*self.cluster;
        if cluster.node(node).kind == NodeKind::Guest {
            return;
        }
        let bundle =
            cluster.resource(resource).parent.filter(|&id| cluster.resource(id).variant == Variant::Bundle);
        let Some(id) = cluster.resource(bundle.unwrap_or(resource)).xml.id() else { return };
        let failure = operation.attr("transition-key").unwrap_or_default().replace(' ', "");
        let state = node_state::find(&cluster.cib, &cluster.node(node).id);
        let last = state.and_then(|state| FenceSeries::recorded(&cluster.cib, state));
        let last = last.filter(|last| last.resource == id);
        let continues = last.is_some();
        let now = cluster.now.secs;
        // Another DC's clock may be ahead of this one's.
        let age_s = |last: &FenceSeries| now.saturating_sub(last.time).saturating_abs();
        let window_s = whole_seconds(NODE_PARK_WINDOW.get(&cluster.options).as_ms());
        let series = match last {
            Some(last) if last.failure == failure => last,
            Some(last) if age_s(&last) < window_s => {
                let was_parked = cluster.park_threshold().is_some_and(|threshold| last.count >= threshold);
                let is_rapid = was_parked && age_s(&last) < RAPID_FENCING_S;
                FenceSeries { count: last.count.saturating_add(1), time: now, is_rapid, failure, ..last }
            }
            _ => FenceSeries { count: 1, time: now, is_rapid: false, failure, resource: id.to_owned() },
        };
        let counted = &mut self.status.node_mut(node).fence_series;
        if continues || counted.is_none() {
            *counted = Some(series);
        }
    }
}
