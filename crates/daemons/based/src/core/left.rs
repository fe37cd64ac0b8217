// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps what nodes have left running when Pacemaker was stopped there, as it is in maintenance, or when they were lost; and what
//! those would leave that are still there, as nobody may be when they go.
//!
//! The status says it, but is gone when all who knew it have been restarted. Then these services would pass for stopped, and be
//! started a second time.

use super::unmanaged::Unmanaged;
use messages::cib::CibMetadata;
use model::status::{is_called_down, may_run_after, online_since};
use model::{Interval, OcfCode};
use std::collections::BTreeMap;
use xml::Element;

/// What is known of it.
#[derive(Debug, Default)]
pub(super) struct Left {
    /// By the nodes' ids.
    nodes: BTreeMap<String, Element>,
    /// The states it was last seen in, by the same: most changes leave most of them as they were.
    seen: BTreeMap<String, Seen>,
    /// As it is to be noted.
    note: Option<Element>,
    /// What is left alone, and the configuration that says so.
    unmanaged: Unmanaged,
    configuration: Option<Element>,
}

#[derive(Debug)]
struct Seen {
    state: Element,
    /// It says that something is left running.
    has_left: bool,
    /// It was found again in the CIB that is being looked at.
    is_there: bool,
}

impl Left {
    /// As it was noted.
    pub fn new(note: Option<&Element>) -> Left {
        Left { nodes: by_node(note), note: note.cloned(), ..Left::default() }
    }

    /// What is to be noted, if there is anything: a status that has nothing else.
    pub fn note(&self) -> Option<Element> {
        self.note.clone()
    }

    /// The CIB is about to change; it may be a copy from somebody who knows all of the status, or only some of it.
    pub fn follow(&mut self, cib: &Element, copied: Option<&CibMetadata>) {
        let is_as_before = !self.reconfigure(cib.child("configuration"));
        if let Some(metadata) = copied {
            // What is missing in it was not removed: whoever sent it may never have known.
            self.seen.clear();
            if !metadata.is_partial {
                // It may have been, and a DC has not put back yet what was noted.
                self.nodes = by_node(metadata.left.as_ref());
            }
        }
        let states = cib.child("status").into_iter().flat_map(Element::elements);
        for state in states.filter(|state| state.name() == "node_state") {
            let Some(id) = state.id() else { continue };
            let mut known = self.seen.get_mut(id);
            if let Some(known) = known.as_mut().filter(|known| is_as_before && known.state.ptr_eq(state)) {
                known.is_there = true;
                continue;
            }
            let left = left_by(state, &self.unmanaged);
            let seen = Seen { state: state.clone(), has_left: left.is_some(), is_there: true };
            if let Some(left) = left {
                self.nodes.insert(id.to_owned(), left);
            } else if state.child("lrm").is_some() || known.is_some_and(|known| known.has_left) {
                // Before it has been told, a status that says nothing of a node is no proof.
                self.nodes.remove(id);
            }
            self.seen.insert(id.to_owned(), seen);
        }
        self.seen.retain(|id, seen| {
            if seen.has_left && !seen.is_there {
                self.nodes.remove(id);
            }
            std::mem::take(&mut seen.is_there)
        });
        if !self.nodes.values().eq(self.note.iter().flat_map(Element::elements)) {
            let status = || Element::new("status").with_children(self.nodes.values().cloned());
            self.note = (!self.nodes.is_empty()).then(status);
        }
    }

    /// Says whether something else is left alone now.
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

/// The states in a note, by the nodes' ids.
fn by_node(note: Option<&Element>) -> BTreeMap<String, Element> {
    let states = note.into_iter().flat_map(Element::elements);
    states.filter_map(|state| Some((state.id()?.to_owned(), state.clone()))).collect()
}

/// Whether the status says that a node is down, be it that it has left something running.
pub(super) fn is_down(state: &Element) -> bool {
    is_called_down(state.attr("join"), state.attr("expected")) && is_without_controller(state)
}

fn is_without_controller(state: &Element) -> bool {
    state.attr("crmd").is_some_and(|crmd| online_since(crmd) == 0)
}

/// A node's state with nothing but what it has left running, or would leave, if there is anything.
///
/// Whoever is lost may be shut down where nobody sees it, and then passes for down.
fn left_by(state: &Element, unmanaged: &Unmanaged) -> Option<Element> {
    let lrm = state.child("lrm")?;
    let resources = lrm.child("lrm_resources")?;
    let is_gone = is_without_controller(state);
    if !is_gone && unmanaged.is_empty() {
        return None;
    }
    let stays = |resource: &&Element| {
        is_gone || state.id().zip(resource.id()).is_some_and(|(node, resource)| unmanaged.has(node, resource))
    };
    let running = resources.elements().filter(stays).filter(|resource| may_run(resource));
    let running: Vec<_> = running.cloned().collect();
    if running.is_empty() {
        return None;
    }
    let resources = resources.without_children().with_children(running);
    let lrm = lrm.without_children().with_child(resources);
    // By the time that somebody needs this, the machine may be off.
    let no = no(state.attr("crmd")?);
    let mut state = state.without_children().with_attr("in_ccm", no.0);
    if !is_gone {
        let gone = [("crmd", no.1), ("join", "down"), ("expected", "down")];
        gone.into_iter().for_each(|(name, value)| state.set_attr(name, value));
    }
    Some(state.with_child(lrm))
}

/// How a node that is no member is described, and one without a controller, in the words that its controller is described in: since
/// Pacemaker 2.1.7 these are times.
fn no(crmd: &str) -> (&'static str, &'static str) {
    if crmd.bytes().all(|byte| byte.is_ascii_digit()) { ("0", "0") } else { ("false", "offline") }
}

/// Whether a resource may run, by what was last done to it, or seen of it.
fn may_run(resource: &Element) -> bool {
    let number = |operation: &Element, name| operation.attr(name).and_then(|text| text.parse::<i64>().ok());
    let once = resource.elements().filter(|operation| number(operation, "interval").unwrap_or(0) == 0);
    let last = once.max_by_key(|operation| number(operation, "call-id"));
    last.is_some_and(|last| {
        let rc = number(last, "rc-code").and_then(|rc| i32::try_from(rc).ok());
        let rc = rc.map_or(OcfCode::UNKNOWN, OcfCode::new);
        may_run_after(last.attr("operation").unwrap_or_default(), Interval::default(), rc)
    })
}
