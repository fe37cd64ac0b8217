// SPDX-License-Identifier: GPL-2.0-or-later
//! The message that each node's SBD broadcasts once in an interval. It is a request, a confirmation and a testimony at once.

use messages::fencer::WatchdogTest;
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

/// Limits a beacon's entries. Corosync admits 384 nodes (`PROCESSOR_COUNT_MAX` in `totem.h`).
const NODES_MAX: usize = 384;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Beacon {
    /// Grows with each beacon, and is not repeated after a restart of the sender.
    pub number: u64,
    /// The sender is reset this long after it has sent this beacon, unless a majority confirms a later one. `None` promises nothing.
    pub term: Option<Duration>,
    /// The digest of the node list by which the sender counts votes.
    pub list: u64,
    /// The sender's records of the other nodes' last beacons, by node ID.
    pub heard: BTreeMap<u32, Heard>,
    /// Set while the sender waits for its watchdog to fire.
    pub test: Option<WatchdogTest>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Heard {
    /// The number of that node's last beacon, which this confirms.
    pub number: u64,
    /// For how long the term of that beacon has been over; `None` if it is not.
    pub expired_for: Option<Duration>,
}

impl Beacon {
    pub fn to_xml(&self) -> Element {
        let entry = |(id, heard): (&u32, &Heard)| {
            let mut entry = Element::new("heard").with_attr("node", id).with_attr("number", heard.number);
            entry.set_attr_opt("expired-ms", heard.expired_for.map(|span| span.as_millis()));
            entry
        };
        let mut beacon = Element::new("lease").with_attr("number", self.number).with_attr("list", self.list);
        // Rounded up, since a shorter term would be a false promise.
        beacon.set_attr_opt("term-ms", self.term.map(|term| term.as_micros().div_ceil(1000)));
        beacon.set_attr_opt("unfed-ms", self.test.map(|test| test.unfed_ms));
        beacon.set_attr_opt("watchdog-ms", self.test.map(|test| test.timeout_ms));
        beacon.with_children(self.heard.iter().map(entry))
    }

    /// `None` for another message. A time that cannot be read counts as absent, which claims less.
    pub fn from_xml(message: &Element) -> Option<Beacon> {
        let number = |element: &Element, name| element.attr(name)?.parse::<u64>().ok();
        let span = |element: &Element, name| {
            // A year keeps all sums of times far from an overflow.
            number(element, name).map(Duration::from_millis).filter(|span| span.as_secs() < 365 * 86_400)
        };
        let entry = |entry: &Element| {
            let expired_for = span(entry, "expired-ms");
            Some((entry.attr("node")?.parse().ok()?, Heard { number: number(entry, "number")?, expired_for }))
        };
        let ms = |name| message.attr(name)?.parse().ok();
        (message.name() == "lease").then_some(Beacon {
            number: number(message, "number")?,
            term: span(message, "term-ms"),
            list: number(message, "list")?,
            heard: message.elements_named("heard").take(NODES_MAX).filter_map(entry).collect(),
            test: ms("unfed-ms")
                .zip(ms("watchdog-ms"))
                .map(|(unfed_ms, timeout_ms)| WatchdogTest { unfed_ms, timeout_ms }),
        })
    }
}
