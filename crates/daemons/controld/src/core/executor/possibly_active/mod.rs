// SPDX-License-Identifier: GPL-2.0-or-later
//! The resources that may be active on a node, whatever is erased of their history (rule L9).
//!
//! Their entries stay in the CIB, marked as unprobed, until a result supersedes the mark. A node that shuts down may get no further
//! probe, and is judged by its history alone (rule L2), so it writes their last results back.

mod tracking;

use super::history;
use messages::execd::{Agent, OpResult};
use model::status::UNPROBED;
use model::{ExecStatus, Flaw, Instant, Now, flaw};
use node_state::history::{entries, may_be_active};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::time::Duration;
use xml::Element;

/// A resource that the DC has not probed on a member within this time is no longer configured, or not to be probed.
const REPROBE_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Clone, Debug)]
struct Record {
    agent: Agent,
    /// The last result of a one-shot operation; `None` if this controller has seen none.
    last: Option<OpResult>,
    /// The time of the clean-up; `None` once there is a later result.
    erased_at: Option<Now>,
}

#[derive(Clone, Debug, Default)]
pub(in crate::core) struct PossiblyActive {
    /// By history ID.
    records: BTreeMap<String, Record>,
    /// Some history was erased, and has not been written back for a shutdown.
    is_erased: bool,
    /// The last call that has written it back.
    restored_by: Option<i32>,
    expired_at: Option<Instant>,
}

impl PossiblyActive {
    /// Reads a remote node's `<node_state>`, which earlier connections have written.
    pub fn read(state: Option<&Element>) -> PossiblyActive {
        let entries = state.into_iter().flat_map(entries).filter(|entry| may_be_active(entry));
        let record = |entry: &Element| {
            Some((
                entry.id()?.to_owned(),
                Record { agent: super::agent_of(entry)?, last: None, erased_at: None },
            ))
        };
        PossiblyActive { records: entries.filter_map(record).collect(), ..PossiblyActive::default() }
    }

    /// Returns the `<lrm_resource>` entries to keep: of one resource, or of all.
    pub fn entries(&self, only: Option<&str>) -> Vec<Element> {
        let kept = self.records.range::<str, _>(selection(only));
        let kept = kept.filter(|_| !flaw::has(Flaw::RefreshForgetsRemote));
        kept.map(|(id, record)| history::resource_entry(id, &record.agent)).collect()
    }

    pub(super) fn agents(&self) -> impl Iterator<Item = &Agent> {
        self.records.values().map(|record| &record.agent)
    }

    /// Returns the agent of a resource that may be active.
    pub(super) fn agent(&self, id: &str) -> Option<&Agent> {
        self.records.get(id).map(|record| &record.agent)
    }

    /// Adds the marks to the `<lrm>` of a join, which replaces the one in the CIB.
    pub(super) fn mark(&self, lrm: &mut Element) {
        let resources = lrm.child_or_insert("lrm_resources");
        for (id, record) in &self.records {
            let Some(mark) = record.erased_at.map(|at| at.wall.secs) else { continue };
            match resources.child_with_id_mut("lrm_resource", id) {
                Some(entry) => entry.set_attr(UNPROBED, mark),
                None => resources.push(history::resource_entry(id, &record.agent).with_attr(UNPROBED, mark)),
            }
        }
    }

    /// Notes a result that is in the history.
    pub(super) fn supersede(&mut self, result: &OpResult) {
        if let Some(record) =
            self.records.get_mut(&result.resource).filter(|_| result.status != ExecStatus::Cancelled)
        {
            record.erased_at = None;
        }
    }

    fn erase(&mut self, only: Option<&str>, now: Now) {
        self.is_erased = true;
        for (_, record) in self.records.range_mut::<str, _>(selection(only)) {
            record.erased_at.get_or_insert(now);
        }
    }

    fn expire(&mut self, now: Instant) {
        // A refresh erases many resources at one instant.
        if self.expired_at.replace(now) == Some(now) {
            return;
        }
        self.records
            .retain(|_, record| record.erased_at.is_none_or(|at| now.since(at.instant) < REPROBE_TIMEOUT));
    }
}

/// Returns the range of one history ID, or of all.
fn selection(only: Option<&str>) -> (Bound<&str>, Bound<&str>) {
    let bound = only.map_or(Bound::Unbounded, Bound::Included);
    (bound, bound)
}
