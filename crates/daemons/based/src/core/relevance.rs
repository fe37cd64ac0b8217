// SPDX-License-Identifier: GPL-2.0-or-later
//! Classifies CIB changes, so that daemons are not woken for those that they would ignore.

use ::cib::{Operation, Request, Version};
use xml::Element;

/// The kinds of changes, from that with the fewest readers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relevance {
    /// A routine change of nothing but another node's resource history.
    PeerHistory,
    /// Any other change of the status that a daemon makes in its usual work.
    Routine,
    General,
}

impl Relevance {
    /// `cibs` are those before and after `patch`, and `local` is this node's ID.
    pub fn of(request: &Request, cibs: [&Element; 2], patch: &Element, local: Option<u32>) -> Relevance {
        if !is_routine(request, cibs) {
            Relevance::General
        } else if history_owner(patch).zip(local).is_some_and(|(owner, local)| owner.parse() != Ok(local)) {
            Relevance::PeerHistory
        } else {
            Relevance::Routine
        }
    }
}

/// Whether a controller has updated or erased a part of the status, or an attribute manager has set values there.
fn is_routine(request: &Request, [old, new]: [&Element; 2]) -> bool {
    let is_usual = matches!(
        (request.origin.client.as_deref(), request.operation),
        (Some("crmd"), Operation::Modify | Operation::Delete | Operation::CommitTransaction)
            | (Some("attrd"), Operation::Modify)
    );
    let generation = |cib| Version { num_updates: 0, ..Version::of(cib) };
    is_usual
        && generation(old) == generation(new)
        && old.attr("crm_feature_set") == new.attr("crm_feature_set")
        && old
            .child("configuration")
            .zip(new.child("configuration"))
            .is_some_and(|(old, new)| old.ptr_eq(new))
}

/// Returns a node's ID if a patchset changes its resource history, and otherwise only what every such update does.
fn history_owner(patch: &Element) -> Option<&str> {
    let (mut owner, mut has_history) = (None, false);
    for change in patch.elements_named("change") {
        let path = change.attr("path")?;
        if path == "/cib" && sets_only(change, "num_updates") {
            continue;
        }
        let (node, below) = path.strip_prefix("/cib/status/node_state[@id='")?.split_once("']")?;
        let is_history = below.starts_with("/lrm[") || below.is_empty() && change.child("lrm").is_some();
        let is_origin = below.is_empty() && sets_only(change, "crm-debug-origin");
        if !is_history && !is_origin || *owner.get_or_insert(node) != node {
            return None;
        }
        has_history |= is_history;
    }
    owner.filter(|_| has_history)
}

fn sets_only(change: &Element, name: &str) -> bool {
    change.child("change-list").is_some_and(|list| list.elements().all(|set| set.attr("name") == Some(name)))
}
