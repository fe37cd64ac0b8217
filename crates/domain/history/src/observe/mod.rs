// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives facts from two versions of a CIB. Shared subtrees are skipped, so the cost follows the change.

mod commit;
mod configuration;
mod intents;
mod nodes;
mod operations;

pub use commit::Commit;

use crate::secrets::Secrets;
use crate::{Change, ChangeKind, Fact};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use xml::{Element, Node};

/// The receiver of facts.
pub type Emit<'e> = &'e mut dyn FnMut(Fact<'_>);

/// The partition in which a CIB is observed.
#[derive(Clone, Copy, Debug)]
pub struct Partition<'a> {
    /// The members' names; `None` for saved CIBs, whose status section is the only record of the membership.
    pub members: Option<&'a [Arc<str>]>,
    pub is_quorate: bool,
}

/// The client that has made a change.
#[derive(Clone, Copy, Debug, Default)]
pub struct Author<'a> {
    pub user: &'a str,
    pub client: &'a str,
    /// The client's node.
    pub origin: &'a str,
    pub is_agent: bool,
}

/// Emits the differences of the configuration section.
pub fn configuration_changes(old: &Element, new: &Element, author: Author<'_>, emit: Emit<'_>) {
    let [before, after] = [old, new].map(|cib| cib.child("configuration"));
    let Some((before, after)) = before.zip(after).filter(|(before, after)| !before.ptr_eq(after)) else {
        return;
    };
    let version = ["admin_epoch", "epoch"].map(|name| new.attr(name).unwrap_or("0")).join(".");
    configuration::differences(before, after, author, &version, &Secrets::of(&[old, new]), emit);
    intents::changes(before, after, emit);
    for pair in changed_children(before.child("nodes"), after.child("nodes")) {
        if let Some(id) = pair.new.and_then(Element::id) {
            nodes::mode_change(old, new, id, emit);
        }
    }
}

/// Emits the values that a node has lost or gained by taking a peer's CIB, and the intents and modes that follow.
pub fn sync(old: &Element, new: &Element, node: &str, emit: Emit<'_>) {
    configuration_changes(old, new, Author { origin: node, ..Author::default() }, &mut |fact| match fact {
        Fact::Change(change) if change.old == change.new || change.kind == ChangeKind::Omitted => {}
        Fact::Change(change) => emit(Fact::Change(Change { kind: ChangeKind::Sync, ..change })),
        fact => emit(fact),
    });
}

/// Emits the changes of nodes, attributes, tickets and resource histories.
pub fn status_changes(old: &Element, new: &Element, partition: Partition<'_>, emit: Emit<'_>) {
    nodes::dc_change(old, new, emit);
    let secrets = Secrets::of(&[new]);
    for Pair { old: before, new: after } in changed_children(old.child("status"), new.child("status")) {
        match after {
            Some(after) if after.name() == "tickets" => nodes::ticket_changes(before, after, emit),
            Some(after) if after.name() == node_state::TAG => {
                let has_joined = nodes::state_change(before, after, partition, emit);
                // A saved CIB may be the first to show the last results of a node that has left since.
                if partition.members.is_some() && !nodes::is_member(after, partition) {
                    continue;
                }
                if nodes::attribute_changes(before, after, emit) {
                    nodes::mode_change(old, new, after.id().unwrap_or_default(), emit);
                }
                operations::changes(before, after, has_joined, partition, &secrets, emit);
            }
            _ => {}
        }
    }
}

/// Emits the present state, so that a timeline does not depend on events that the journal lacks or has dropped.
pub fn checkpoint(cib: &Element, partition: Partition<'_>, emit: Emit<'_>) {
    if let Some(configuration) = cib.child("configuration") {
        intents::changes(&Element::new("configuration"), configuration, emit);
    }
    for state in
        node_state::all(cib).filter(|state| nodes::is_member(state, partition) && nodes::is_online(state))
    {
        nodes::state_change(None, state, partition, emit);
        let change = nodes::mode(cib, state.id().unwrap_or_default());
        emit(Fact::Node { name: nodes::name(state), change });
        operations::all_active(state, emit);
    }
}

/// Two versions of an element; `None` where it is missing.
#[derive(Clone, Copy)]
struct Pair<'a> {
    old: Option<&'a Element>,
    new: Option<&'a Element>,
}

/// Pairs the children of two elements by name and ID, except for shared ones. Deleted children come first.
fn changed_children<'a>(old: Option<&'a Element>, new: Option<&'a Element>) -> Vec<Pair<'a>> {
    let (begin, end) = match old.zip(new) {
        Some((old, new)) if old.ptr_eq(new) => return Vec::new(),
        Some((old, new)) => old.children().shared_ends(new.children()),
        None => (0, 0),
    };
    let middle = |parent: Option<&'a Element>| {
        let nodes = parent.map(|parent| parent.children().range(begin..parent.children().len() - end));
        nodes.into_iter().flatten().filter_map(Node::element)
    };
    let mut unmatched: BTreeMap<_, VecDeque<&Element>> = BTreeMap::new();
    for child in middle(old) {
        unmatched.entry((child.name(), child.id())).or_default().push_back(child);
    }
    let pair = |new: &'a Element| {
        let old = unmatched.get_mut(&(new.name(), new.id())).and_then(VecDeque::pop_front);
        (!old.is_some_and(|old| old.ptr_eq(new))).then_some(Pair { old, new: Some(new) })
    };
    let present: Vec<Pair<'_>> = middle(new).filter_map(pair).collect();
    unmatched.into_values().flatten().map(|old| Pair { old: Some(old), new: None }).chain(present).collect()
}

/// Returns the first value of a name in an element's sets of one kind. Rules are not evaluated.
fn value_in<'a>(parent: &'a Element, sets: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = parent.elements_named(sets).flat_map(Element::elements);
    pairs.find(|pair| pair.attr("name") == Some(name))?.attr("value")
}

fn is_true(value: Option<&str>) -> bool {
    value.and_then(model::parse_bool) == Some(true)
}
