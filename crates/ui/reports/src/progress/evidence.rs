// SPDX-License-Identifier: GPL-2.0-or-later
//! Infers what the DC is waiting for from the CIB and the fencing history.

use crate::progress::{Answer, WAITS_SHOWN};
use messages::activity::{self, Action, Attempt, Fencing, Wait};
use messages::fencer::{HistoryEntry, OpState};
use model::options::cluster::FENCING_MAX_ATTEMPTS;
use model::{ExecStatus, WallTime};
use node_state::OpRecord;
use scheduler::{Cluster, CorosyncOnly, NodeId, NodeKind, QuorumPolicy, Schedule};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

/// Counts the actions that a schedule gives the DC to do. Expired failures are left out, because the DC may keep them.
pub fn due_actions(schedule: &Schedule) -> usize {
    let real = schedule.actions.iter().filter(|action| action.in_graph && !action.pseudo);
    real.filter(|action| *action.task != *"clear_failcount").count()
}

/// The signs of waiting in one version of the CIB.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    cib_version: String,
    /// The CIB is a saved scheduler input, which records its time.
    is_dated: bool,
    has_dc: bool,
    is_quorate: bool,
    ignores_quorum: bool,
    fencing_max_attempts: u32,
    nodes: BTreeMap<String, NodeEvidence>,
}

#[derive(Clone, Debug, Default)]
struct NodeEvidence {
    needs_fencing: bool,
    /// The node is joining, and may have active resources, so that starts elsewhere wait for it.
    is_unaccounted: bool,
    /// The operations that are recorded as pending, and when they began.
    pending: Vec<(Action, Option<i64>)>,
}

impl Evidence {
    pub fn of(cluster: &Cluster) -> Evidence {
        let mut nodes = BTreeMap::new();
        for (index, node) in cluster.nodes.iter().enumerate() {
            let state = &node.state;
            // A guest node is fenced by recovering its resource.
            let needs_fencing =
                state.unclean && node.kind != NodeKind::Guest && cluster.can_fence(NodeId::new(index));
            let entry = node_state::find(&cluster.cib, &node.id);
            let pending = entry.filter(|_| state.online).map(|entry| pending(&node.name, entry));
            let evidence = NodeEvidence {
                needs_fencing,
                is_unaccounted: state.unaccounted && state.corosync_only != Some(CorosyncOnly::Voter),
                pending: pending.unwrap_or_default(),
            };
            nodes.insert(node.name.to_string(), evidence);
        }
        // Looking a timeout up costs as much as a copy of the plan, so only the actions that are shown get one.
        let mut oldest: Vec<_> = nodes.values_mut().flat_map(|node| &mut node.pending).collect();
        oldest.sort_by_key(|(_, began)| *began);
        for (action, _) in oldest.into_iter().take(WAITS_SHOWN) {
            let resource = action.resource.as_deref().and_then(|id| cluster.resource_known_as(id));
            let task = if action.task == "probe" { "monitor" } else { &action.task };
            action.timeout = resource.map(|id| Duration::from_millis(cluster.timeout_ms_of(id, task)));
        }
        Evidence {
            is_dated: cluster.cib.attr("execution-date").is_some(),
            cib_version: activity::cib_version(&cluster.cib),
            has_dc: cluster.dc.is_some_and(|dc| cluster.node(dc).state.online),
            is_quorate: cluster.quorate,
            ignores_quorum: cluster.options.quorum_policy == QuorumPolicy::Ignore,
            fencing_max_attempts: u32::try_from(FENCING_MAX_ATTEMPTS.get(&cluster.options).value())
                .unwrap_or(0),
            nodes,
        }
    }

    /// Returns the evidence after a change, given that of a partial CIB which is complete for the `changed` nodes.
    #[must_use]
    pub fn updated(&self, mut partial: Evidence, changed: impl Fn(&String) -> bool) -> Evidence {
        partial.nodes.retain(|name, _| changed(name));
        let kept = self.nodes.iter().filter(|(name, _)| !changed(name));
        partial.nodes.extend(kept.map(|(name, node)| (name.clone(), node.clone())));
        partial
    }

    pub fn cib_version(&self) -> &str {
        &self.cib_version
    }

    /// Adapts the DC's waits to what only the scheduler decides: whether quorum matters, and a node without a controller.
    pub(crate) fn complete(&self, reported: &[Wait]) -> Vec<Wait> {
        let matters = |wait: &&Wait| **wait != Wait::Quorum || !self.ignores_quorum;
        let unreported = self.joins().filter(|join| reported.iter().all(|wait| wait.node() != join.node()));
        reported.iter().filter(matters).cloned().chain(unreported).collect()
    }

    fn joins(&self) -> impl Iterator<Item = Wait> {
        self.nodes
            .iter()
            .filter(|(_, node)| node.is_unaccounted)
            .map(|(name, _)| Wait::Join { node: name.clone() })
    }

    /// Infers the waits. A file does not show the state of a fencing, and many have no DC or quorum recorded.
    pub(crate) fn infer(
        &self,
        answer: &Answer,
        history: Option<&[HistoryEntry]>,
        now: WallTime,
    ) -> Vec<Wait> {
        let mut waits = Vec::new();
        if *answer != Answer::NotAsked {
            waits.extend((!self.is_quorate && !self.ignores_quorum).then_some(Wait::Quorum));
            waits.extend((!self.has_dc).then_some(Wait::Election));
            let is_idle = *answer == Answer::StateOnly { is_idle: true };
            let targets = self.nodes.iter().filter(|(_, node)| node.needs_fencing);
            let fencings = targets.map(|(name, _)| self.fencing(name, history.unwrap_or_default(), is_idle));
            // An idle DC that has never tried is not waiting for it.
            waits.extend(fencings.filter(|fencing| !is_idle || fencing.failures > 0).map(Wait::Fencing));
        }
        waits.extend(self.joins());
        let mut pending: Vec<&(Action, Option<i64>)> =
            self.nodes.values().flat_map(|node| &node.pending).collect();
        pending.sort_by_key(|(_, began)| *began);
        let is_current = self.is_dated || *answer != Answer::NotAsked;
        let age = |began: i64| {
            u64::try_from(now.secs.saturating_sub(began)).ok().filter(|_| is_current).map(Duration::from_secs)
        };
        let aged =
            |(action, began): &(Action, Option<i64>)| Action { age: began.and_then(age), ..action.clone() };
        waits.extend(pending.into_iter().map(aged).map(Wait::Action));
        waits
    }

    /// Pacemaker's DC stops retrying after `fencing-max-attempts` failures, or at once if no device can fence the target
    /// (`tengine_stonith_callback` in its `controld_fencing.c`).
    fn fencing(&self, node: &str, history: &[HistoryEntry], is_dc_idle: bool) -> Fencing {
        let entries = || history.iter().filter(|entry| entry.target == node && entry.action != "on");
        let time = |entry: &HistoryEntry| (entry.completed.secs, entry.completed.nanos);
        let last_success = entries().filter(|entry| entry.state == OpState::Done).map(time).max();
        let failed =
            || entries().filter(|entry| entry.state == OpState::Failed && Some(time(entry)) > last_success);
        let failures = u32::try_from(failed().count()).unwrap_or(u32::MAX);
        let last = failed().max_by_key(|entry| time(entry)).map(|entry| &entry.result);
        let is_exhausted = last.is_some_and(|result| {
            is_dc_idle || failures >= self.fencing_max_attempts || result.status == ExecStatus::NoFenceDevice
        });
        let attempt = match entries().any(|entry| entry.state.is_pending()) {
            true => Attempt::InProgress { age: None },
            false if is_exhausted => Attempt::GivenUp,
            false => Attempt::Unknown,
        };
        let last_error = last.map(|result| match (&result.reason, result.status) {
            (Some(reason), _) => reason.clone(),
            (None, ExecStatus::Done) => ExecStatus::Error.to_string(),
            (None, status) => status.to_string(),
        });
        Fencing { node: node.to_owned(), is_unfencing: false, failures, last_error, attempt }
    }
}

/// Lists the pending operations in a node's status entry. Those of recurring monitors hold nothing up.
fn pending(node: &str, entry: &Element) -> Vec<(Action, Option<i64>)> {
    let mut all = Vec::new();
    for history in entry.descend(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::elements) {
        for operation in OpRecord::all(history).filter(|it| it.is_pending() && it.interval().is_zero()) {
            let (Some(id), Some(task)) = (history.id(), operation.action()) else { continue };
            let action = Action {
                resource: Some(id.to_owned()),
                task: if task == "monitor" { "probe" } else { task }.to_owned(),
                node: node.to_owned(),
                age: None,
                timeout: None,
            };
            let began = operation.changed_at().filter(|&secs| secs > 0);
            all.push((action, began));
        }
    }
    all
}
