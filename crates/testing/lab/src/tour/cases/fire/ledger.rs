// SPDX-License-Identifier: GPL-2.0-or-later
//! The record of acknowledged changes. The CIB must keep every change that a node with quorum accepted. Changes may be
//! lost if the node had not joined yet, or had not yet detected its isolation.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;
use xml::Element;

/// The number of consecutive change numbers that share a property set.
const SET: u64 = 1000;
/// The delay with which a loaded host may record a loss of quorum.
const QUORUM_LOG_DELAY: Duration = Duration::from_secs(1);
/// The maximum number of lost changes in a report.
const SHOWN: usize = 10;

/// A period in which a node was isolated.
pub struct Isolation {
    pub node: String,
    pub from: Duration,
    pub to: Duration,
}

/// An acknowledged change.
struct Change<'a> {
    at: Duration,
    node: &'a str,
    writer: &'a str,
    /// The time of the request, in hundredths of a second. Increases for each writer.
    number: u64,
}

#[derive(Default)]
pub struct Ledger<'a> {
    changes: Vec<Change<'a>>,
    isolation: Vec<Isolation>,
}

impl<'a> Ledger<'a> {
    /// Parses a trace, ignoring lines before `since`.
    pub fn read(trace: &'a str, since: Duration) -> Ledger<'a> {
        let mut ledger = Ledger::default();
        for line in trace.lines() {
            let mut words = line.split_whitespace();
            let at = words.next().and_then(|at| Duration::try_from_secs_f64(at.parse().ok()?).ok());
            let Some(at) = at.filter(|at| *at >= since) else { continue };
            match *words.collect::<Vec<_>>().as_slice() {
                [node, "changed", writer, number] => {
                    let number = number.parse().unwrap_or_default();
                    ledger.changes.push(Change { at, node, writer, number });
                }
                [node, "quorum", answer] => ledger.quorum(at, node, answer == "Yes"),
                _ => {}
            }
        }
        ledger
    }

    fn quorum(&mut self, at: Duration, node: &str, has: bool) {
        let open = self
            .isolation
            .iter_mut()
            .find(|isolation| isolation.node == node && isolation.to == Duration::MAX);
        match open {
            Some(isolation) if has => isolation.to = at,
            None if !has => {
                let from = at.saturating_sub(QUORUM_LOG_DELAY);
                self.isolation.push(Isolation { node: node.to_owned(), from, to: Duration::MAX });
            }
            _ => {}
        }
    }

    /// The number of acknowledged changes.
    pub fn len(&self) -> usize {
        self.changes.len()
    }

    /// Whether the node was isolated at any time between request and reply.
    fn is_lost(&self, change: &Change<'_>, isolation: &[Isolation]) -> bool {
        let asked = Duration::from_millis(change.number.saturating_mul(10));
        let mut times =
            self.isolation.iter().chain(isolation).filter(|isolation| isolation.node == change.node);
        times.any(|isolation| isolation.from <= change.at && asked <= isolation.to)
    }

    /// Describes the acknowledged changes in `sets` that `properties` lacks. `isolation` adds to the periods of isolation
    /// found in the trace.
    pub fn missing(&self, sets: Range<u64>, isolation: &[Isolation], properties: &Element) -> Vec<String> {
        let entries = properties.elements().flat_map(Element::elements);
        let entries: BTreeMap<&str, &str> =
            entries.filter_map(|entry| Some((entry.id()?, entry.attr("value")?))).collect();
        let has = |change: &str| entries.contains_key(change);
        let is_required =
            |change: &&Change<'_>| sets.contains(&(change.number / SET)) && !self.is_lost(change, isolation);
        let mut missing = Vec::new();
        let mut last = BTreeMap::new();
        for change in self.changes.iter().filter(is_required) {
            let Change { at, node, writer, number } = change;
            let name = format!("{node}-{writer}-{number}");
            if !has(&name) {
                missing.push(format!("{name}, acknowledged at {:.2}", at.as_secs_f64()));
            }
            last.insert(format!("last-{node}-{writer}-{}", number / SET), change);
        }
        for (name, Change { at, node, writer, number }) in last {
            let found = entries.get(name.as_str()).copied().unwrap_or("nothing");
            // A later change may have been applied without acknowledgement, but only atomically.
            let is_later = found.parse().is_ok_and(|found: u64| found > *number)
                && has(&format!("{node}-{writer}-{found}"));
            if found != number.to_string() && !is_later {
                let at = at.as_secs_f64();
                missing.push(format!("{name}={number}, acknowledged at {at:.2}: it is {found}"));
            }
        }
        missing
    }
}

/// Returns the number of the set for changes requested at this time.
pub fn set_at(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX) / 10 / SET
}

/// Returns the set number in an ID; `None` if the set does not belong to this test.
pub fn set_of(id: &str) -> Option<u64> {
    id.strip_prefix("fire-")?.rsplit('-').next()?.parse().ok()
}

/// Formats the report of lost changes.
pub fn shown(missing: &[String]) -> String {
    let first = missing.iter().take(SHOWN).cloned().collect::<Vec<_>>().join("; ");
    let rest = if missing.len() > SHOWN { "; ..." } else { "" };
    format!("{} acknowledged changes are lost: {first}{rest}", missing.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACE: &str = "10.00 node1 changed 1 950\n21.10 node1 changed 1 2100\n21.20 node2 agent web start\n\
                         25.60 node1 changed 1 2550\n26.20 node2 changed 1 2610\n";
    /// The properties that the trace requires from second 20 on.
    const ALL: [(&str, &str); 5] = [
        ("last-node1-1-2", "2550"),
        ("node1-1-2100", "1"),
        ("node1-1-2550", "1"),
        ("last-node2-1-2", "2610"),
        ("node2-1-2610", "1"),
    ];

    fn missing(trace: &str, isolation: &[Isolation], entries: &[(&str, &str)]) -> Vec<String> {
        let entry = |(id, value): &(&str, &str)| {
            Element::new("nvpair").with_attr("id", *id).with_attr("value", *value)
        };
        let set = Element::new("cluster_property_set").with_children(entries.iter().map(entry));
        let properties = Element::new("crm_config").with_child(set);
        Ledger::read(trace, Duration::from_secs(20)).missing(0..u64::MAX, isolation, &properties)
    }

    #[test]
    fn what_was_acknowledged_must_be_there_as_it_was() {
        assert_eq!(Ledger::read(TRACE, Duration::from_secs(20)).len(), 3);
        assert!(missing(TRACE, &[], &ALL).is_empty());
        for (gone, (name, _)) in ALL.iter().enumerate() {
            let mut some = ALL.to_vec();
            some.remove(gone);
            assert_eq!(missing(TRACE, &[], &some).len(), 1, "{name}");
        }
        let mut old = ALL;
        old[0].1 = "2100";
        assert_eq!(missing(TRACE, &[], &old), ["last-node1-1-2=2550, acknowledged at 25.60: it is 2100"]);
    }

    #[test]
    fn sets_are_known_by_their_time() {
        assert_eq!(
            (set_at(Duration::from_secs(25)), set_of("fire-node1-1-2"), set_of("x-2")),
            (2, Some(2), None)
        );
        let nothing = Element::new("crm_config");
        let ledger = Ledger::read(TRACE, Duration::from_secs(20));
        assert_eq!(
            (ledger.missing(0..2, &[], &nothing).len(), ledger.missing(2..3, &[], &nothing).len()),
            (0, 5)
        );
    }

    #[test]
    fn a_later_change_may_be_in_as_a_whole() {
        let mut entries = ALL.to_vec();
        entries[0].1 = "2700";
        assert_eq!(missing(TRACE, &[], &entries).len(), 1);
        entries.push(("node1-1-2700", "1"));
        assert!(missing(TRACE, &[], &entries).is_empty());
    }

    #[test]
    fn what_a_node_accepts_alone_is_lost() {
        let mut entries = ALL.to_vec();
        entries.remove(2);
        entries[0].1 = "2100";
        let isolation = |node: &str| {
            [Isolation { node: node.to_owned(), from: Duration::from_secs(25), to: Duration::from_secs(26) }]
        };
        assert!(missing(TRACE, &isolation("node1"), &entries).is_empty());
        assert_eq!(missing(TRACE, &isolation("node2"), &entries).len(), 2);
        // The node's own quorum reports count too: from shortly before it loses quorum until it regains it.
        for (lost, found, kept) in [("25.55", "25.58", 0), ("26.50", "27.00", 0), ("26.70", "27.00", 2)] {
            let quorum = format!("{TRACE}{lost} node1 quorum No\n{found} node1 quorum Yes\n");
            assert_eq!(missing(&quorum, &[], &entries).len(), kept, "{lost}");
        }
    }
}
