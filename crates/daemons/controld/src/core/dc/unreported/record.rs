// SPDX-License-Identifier: GPL-2.0-or-later
//! The record of owed notifications in the status section, from which another DC continues (rule T12).

use crate::core::context::CibClient;
use crate::core::daemons::Purpose;
use graph::InstanceChange;
use model::status::{INCARNATION, Incarnation};
use model::{OcfCode, TransitionKey};
use node_state::history::{entries, may_be_active};
use node_state::{Entry, OpRecord};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The attribute of `<node_state>` that lists the changes of that node's instances, as `OPERATION@RESOURCE[@KEY]`.
const UNREPORTED: &str = "systole-unreported";

/// Changes, each with the key of its action unless it is known to have begun.
pub(super) type Owed = BTreeMap<InstanceChange, Option<TransitionKey>>;

/// Reads the record of all nodes.
pub(super) fn read(cib: &Element) -> Owed {
    node_state::all(cib).flat_map(read_node).collect()
}

fn read_node(state: &Element) -> impl Iterator<Item = (InstanceChange, Option<TransitionKey>)> {
    state.attr(UNREPORTED).unwrap_or_default().split(' ').filter_map(|word| {
        let mut parts = word.split('@');
        let change = change(parts.next()?, parts.next()?, state.id()?);
        Some((change, parts.next().and_then(|key| key.parse().ok())))
    })
}

fn change(operation: &str, resource: &str, node_id: &str) -> InstanceChange {
    InstanceChange { operation: operation.into(), resource: resource.into(), node_id: node_id.into() }
}

/// Updates the nodes whose lists differ. An update cannot remove an attribute at every compatibility level, so a list becomes empty.
pub(super) fn write(cib: &mut CibClient<'_>, before: &Owed, after: &Owed) {
    let (before, after) = (lists(before), lists(after));
    for node in BTreeSet::from_iter(before.keys().chain(after.keys())) {
        if before.get(node) != after.get(node) {
            let list = after.get(node).map(|words| words.join(" ")).unwrap_or_default();
            cib.modify("status", node_state::new(node).with_attr(UNREPORTED, list), Purpose::Unreported);
        }
    }
}

fn lists(owed: &Owed) -> BTreeMap<&str, Vec<String>> {
    let mut lists = BTreeMap::<&str, Vec<String>>::new();
    for (InstanceChange { operation, resource, node_id }, key) in owed {
        let key = key.as_ref().map(|key| format!("@{key}")).unwrap_or_default();
        lists.entry(node_id).or_default().push(format!("{operation}@{resource}{}", key.trim_end()));
    }
    lists
}

/// The fate of a change that another controller has recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    Pending,
    TakenPlace,
    Void,
}

/// Judges a change by its node's history. A start or promotion counts only while it holds, because agents follow the node that it names.
pub(super) fn fate(cib: &Element, change: &InstanceChange, key: Option<&TransitionKey>) -> Fate {
    let Some(state) = node_state::find(cib, &change.node_id) else { return Fate::Void };
    let entry = entries(state).find(|entry| entry.id() == Some(&change.resource));
    let has_key = |record: &OpRecord<'_>| {
        key.is_none() || record.0.attr("transition-key").and_then(|text| text.parse().ok()).as_ref() == key
    };
    let records = entry.into_iter().flat_map(OpRecord::all);
    let record = records.filter(|it| it.is(&change.operation) && !it.is_last_failure()).find(has_key);
    let is_an_end = matches!(change.operation.as_str(), "stop" | "demote");
    let is_member = Entry::read(state).is_member();
    // A join shows a stop or demotion in progress only as a mark (rule J2).
    let is_marked = entry.and_then(|it| OpRecord::ending(OpRecord::all(it))) == Some(&change.operation);
    match record {
        Some(record) if record.is_pending() && is_member => Fate::Pending,
        Some(record) if !record.is_pending() && (is_an_end || is_member) => Fate::TakenPlace,
        _ if is_an_end && !entry.is_some_and(may_be_active) => Fate::TakenPlace,
        None if is_marked && is_member => Fate::Pending,
        _ => Fate::Void,
    }
}

/// The instances of a fenced or rebooted node whose end no transition reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::core) enum Unplanned {
    /// No transition of this controller has the fencing.
    All,
    /// The scheduler did not know of those that a refresh had left without operations.
    Unprobed,
    /// The node has joined in this boot. If its history is of another, it has come back before any fencing was recorded.
    OfEarlierBoot(String),
}

impl Unplanned {
    /// Returns the changes that the fencing implies, given the node's last entry.
    pub fn changes(&self, state: &Element) -> Vec<InstanceChange> {
        if let Unplanned::OfEarlierBoot(boot) = self
            && state.attr(INCARNATION).and_then(Incarnation::parse).is_none_or(|last| last.boot == *boot)
        {
            return Vec::new();
        }
        let node_id = state.id().unwrap_or_default();
        let mut changes = Vec::new();
        for entry in entries(state).filter(|entry| may_be_active(entry)) {
            let last = OpRecord::all(entry).filter(|it| !it.is_pending()).max_by_key(|it| it.call_id());
            if *self == Unplanned::Unprobed && last.is_some() {
                continue;
            }
            let resource = entry.id().unwrap_or_default();
            if last.is_some_and(|it| it.is("promote") || it.rc() == Some(OcfCode::RUNNING_PROMOTED)) {
                changes.push(change("demote", resource, node_id));
            }
            changes.push(change("stop", resource, node_id));
        }
        changes
    }

    /// Records those changes for the next DC.
    pub fn leave_to_next_dc(&self, cib: &mut CibClient<'_>, state: &Element) {
        let before = Owed::from_iter(read_node(state));
        let mut after = before.clone();
        after.extend(self.changes(state).into_iter().map(|change| (change, None)));
        write(cib, &before, &after);
    }
}
