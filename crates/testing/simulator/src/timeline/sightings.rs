// SPDX-License-Identifier: GPL-2.0-or-later
//! Membership and quorum as controllers log them, with identical views grouped.

use super::lane::{Item, Run, list};
use messages::core::Service;
use std::time::Duration;

/// Reports within this time of the first count as the same event.
const TOGETHER: Duration = Duration::from_secs(2);

/// A membership or quorum change, and the nodes that reported it.
struct Sighting<'a> {
    at: Duration,
    what: What<'a>,
    by: Vec<&'a str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum What<'a> {
    Lost(&'a str),
    Member(&'a str),
    Quorum(bool),
}

impl<'a> What<'a> {
    fn read(text: &'a str) -> Option<What<'a>> {
        match text {
            "Quorum acquired" => return Some(What::Quorum(true)),
            "Quorum lost" => return Some(What::Quorum(false)),
            _ => {}
        }
        let (name, state) = text.strip_prefix("Node ")?.split_once(' ')?;
        let state = state.strip_prefix("state is now ")?;
        Some(if state.starts_with("lost") { What::Lost(name) } else { What::Member(name) })
    }
}

/// Returns one item per change.
pub(super) fn items(run: &Run<'_>) -> Vec<Item> {
    let mut sightings: Vec<Sighting<'_>> = Vec::new();
    for (entry, text) in run.logged(Service::Controld) {
        let Some(what) = What::read(text) else { continue };
        let (at, name) = (entry.at, run.name(entry.node));
        let mut recent = sightings.iter_mut().rev().take_while(|known| known.at + TOGETHER >= at);
        match recent.find(|known| known.what == what && !known.by.contains(&name)) {
            Some(known) => known.by.push(name),
            None => sightings.push(Sighting { at, what, by: vec![name] }),
        }
    }
    sightings.iter().map(Sighting::item).collect()
}

impl Sighting<'_> {
    fn item(&self) -> Item {
        let by = list(&self.by);
        let (kind, label, text) = match self.what {
            What::Lost(name) => {
                ("lost", format!("{name} lost"), format!("{name} left the membership, as seen by {by}"))
            }
            What::Member(name) => {
                ("member", format!("{name} joins"), format!("{name} joined the membership, as seen by {by}"))
            }
            What::Quorum(true) => (
                "quorum",
                format!("quorum: {by}"),
                format!("{by} got quorum: more than half of the nodes are together, and may act"),
            ),
            What::Quorum(false) => (
                "noquorum",
                format!("no quorum: {by}"),
                format!("{by} lost quorum: half of the nodes or more are missing, so nothing may be started"),
            ),
        };
        Item::moment(self.at, kind, label, text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_expected_of_a_node_is_no_sighting() {
        assert_eq!(What::read("Node n2 state is now lost | nodeid=2"), Some(What::Lost("n2")));
        assert_eq!(What::read("Node n2 state is now member | nodeid=2"), Some(What::Member("n2")));
        assert_eq!(What::read("Node n2 expected state is now down (was member)"), None);
    }
}
