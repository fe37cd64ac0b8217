// SPDX-License-Identifier: GPL-2.0-or-later
//! The history of resources that may run on nodes without a controller: nodes that were lost, or shut down in
//! maintenance. Also covers the unmanaged resources of active nodes, because no peer may be present when those shut
//! down.
//!
//! The status section has the same information, but is lost when all nodes restart. The resources would then be treated
//! as stopped and started a second time.

use super::unmanaged::Unmanaged;
use messages::cib::CibMetadata;
use node_state::OpRecord;
use node_state::history::may_run;
use node_state::{Entry, Fields, Replacement};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

#[derive(Clone, Debug, Default)]
pub struct LeftRunning {
    /// The reduced `node_state` elements, by node ID.
    nodes: BTreeMap<String, Element>,
    /// The IDs of those that the status section shows too.
    shown: BTreeSet<String>,
    /// `nodes` as a status section, cached.
    note: Option<Element>,
    /// The unmanaged resources of `configuration`, cached.
    unmanaged: Unmanaged,
    configuration: Option<Element>,
}

impl LeftRunning {
    /// Restores the stored history.
    pub fn new(note: Option<&Element>) -> LeftRunning {
        LeftRunning { nodes: by_node(note), note: note.cloned(), ..LeftRunning::default() }
    }

    /// The status section to store; `None` if nothing is left running.
    pub fn note(&self) -> Option<Element> {
        self.note.clone()
    }

    /// Follows a change to `cib`. `synced` is the sender's metadata if the CIB came by a sync.
    pub fn follow(&mut self, cib: &Element, mut changed: Replacement, synced: Option<&CibMetadata>) {
        if self.reconfigure(cib.child("configuration")) || synced.is_some() {
            changed.new = node_state::all(cib).cloned().collect();
        }
        if let Some(metadata) = synced {
            // A missing state was not necessarily removed: the sender may never have had it.
            self.shown.clear();
            if !metadata.is_partial {
                // The DC may not have restored the sender's stored history to the status section yet.
                self.nodes = by_node(metadata.left.as_ref());
            }
        }
        // A state that is missing or lacks history proves nothing, unless it had history before.
        for id in changed.old.iter().filter_map(Element::id) {
            if self.shown.remove(id) {
                self.nodes.remove(id);
            }
        }
        for state in &changed.new {
            let Some(id) = state.id() else { continue };
            if let Some(left) = left_by(state, &self.unmanaged) {
                self.shown.insert(id.to_owned());
                self.nodes.insert(id.to_owned(), left);
            } else if state.child("lrm").is_some() {
                self.shown.remove(id);
                self.nodes.remove(id);
            }
        }
        if !self.nodes.values().eq(self.note.iter().flat_map(Element::elements)) {
            let status = || Element::new("status").with_children(self.nodes.values().cloned());
            self.note = (!self.nodes.is_empty()).then(status);
        }
    }

    /// Returns whether the set of unmanaged resources has changed.
    fn reconfigure(&mut self, configuration: Option<&Element>) -> bool {
        let is_known = match (&self.configuration, configuration) {
            (Some(known), Some(new)) => known.ptr_eq(new),
            (known, new) => known.is_none() && new.is_none(),
        };
        if is_known {
            return false;
        }
        self.configuration = configuration.cloned();
        let unmanaged = configuration.map(Unmanaged::of).unwrap_or_default();
        let before = std::mem::replace(&mut self.unmanaged, unmanaged);
        before != self.unmanaged
    }
}

/// Indexes stored states by node ID.
fn by_node(note: Option<&Element>) -> BTreeMap<String, Element> {
    let states = note.into_iter().flat_map(Element::elements);
    states.filter_map(|state| Some((state.id()?.to_owned(), state.clone()))).collect()
}

/// Whether a `node_state` shows a node as cleanly down, with or without resources left running.
pub fn is_down(state: &Element) -> bool {
    let entry = Entry::read(state);
    entry.join.is_some() && entry.is_down() && entry.is_offline()
}

/// Reduces a `node_state` to the resources that the node has left, or would leave, running; `None` if there are none.
///
/// Lost nodes count too: one may shut down unobserved, and is then treated as cleanly down.
fn left_by(state: &Element, unmanaged: &Unmanaged) -> Option<Element> {
    let lrm = state.child("lrm")?;
    let resources = lrm.child("lrm_resources")?;
    let is_gone = Entry::read(state).is_offline();
    if !is_gone && unmanaged.is_empty() {
        return None;
    }
    let stays = |resource: &&Element| {
        is_gone || state.id().zip(resource.id()).is_some_and(|(node, resource)| unmanaged.has(node, resource))
    };
    let running =
        resources.elements().filter(stays).filter(|resource| may_run(OpRecord::all(resource)) == Some(true));
    let running: Vec<_> = running.cloned().collect();
    if running.is_empty() {
        return None;
    }
    let resources = resources.without_children().with_children(running);
    let lrm = lrm.without_children().with_child(resources);
    // The machine may be off by the time this is read.
    let fields = if is_gone { Fields { member: true, ..Fields::NONE } } else { Fields::ALL };
    let has_timestamps = Entry::has_timestamps(state)?;
    let mut state = state.without_children();
    Entry::DOWN.only(fields).write(&mut state, has_timestamps);
    Some(state.with_child(lrm))
}
