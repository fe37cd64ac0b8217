// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns events into incidents, outages and the states of nodes and resources over time.
//!
//! Times are in milliseconds since the epoch. Events, incidents and outages refer to each other by their positions.

mod blind;
mod changes;
mod discards;
mod holds;
mod incidents;
mod lanes;
mod membership;
mod nodes;
mod operations;
mod partitions;
mod resources;

pub use incidents::{Cause, Detection, Incident};
pub use lanes::{Availability, Lane, Span, State};
pub use resources::Outage;

use crate::Fact;
use crate::line::Line;
use blind::Blind;
use discards::Discards;
use holds::Holds;
use incidents::{BURST_MS, Incidents};
use nodes::Nodes;
use partitions::Partitions;
use resources::Resources;
use std::collections::{BTreeSet, HashSet};

/// Copies of one event lie within this time of each other, in microseconds.
const COPIES_WITHIN_US: i64 = 600_000_000;

/// A cluster's history.
#[derive(Debug)]
pub struct Timeline<'a> {
    /// In order, without copies.
    pub events: Vec<Line<'a>>,
    /// In the order of their first events.
    pub incidents: Vec<Incident<'a>>,
    pub outages: Vec<Outage<'a>>,
    /// Sorted by name.
    pub nodes: Vec<Lane<'a>>,
    /// Sorted by name. The instances of a clone share a lane.
    pub resources: Vec<Lane<'a>>,
}

/// The event that is being applied.
#[derive(Clone, Copy, Debug)]
struct Event {
    index: usize,
    at_ms: i64,
}

struct Builder<'a> {
    incidents: Incidents<'a>,
    nodes: Nodes<'a>,
    resources: Resources<'a>,
    partitions: Partitions<'a>,
    /// The time of the last event before a node's start.
    last_seen_ms: i64,
    /// The user, client and node of the last change of the configuration, and its event.
    last_command: Option<((&'a str, &'a str, &'a str), usize)>,
    holds: Holds<'a>,
    blind: Blind<'a>,
    discards: Discards<'a>,
}

impl<'a> Timeline<'a> {
    /// Builds the timeline of events in any order.
    pub fn new(mut events: Vec<Line<'a>>) -> Timeline<'a> {
        // Journals are nearly sorted, and then the stable sort takes linear time.
        events.sort();
        remove_copies(&mut events);
        // Only later events show whether an operation has led to a veto, or follows from it.
        match Timeline::build(events, &BTreeSet::new()) {
            (timeline, lone) if lone.is_empty() => timeline,
            (timeline, lone) => Timeline::build(timeline.events, &lone).0,
        }
    }

    /// The events `lone` begin incidents. Also returns the vetoes of agents that belong to none.
    fn build(events: Vec<Line<'a>>, lone: &BTreeSet<usize>) -> (Timeline<'a>, BTreeSet<usize>) {
        let mut vetoes = BTreeSet::new();
        let mut builder = Builder {
            incidents: Incidents::default(),
            nodes: Nodes::default(),
            resources: Resources::default(),
            partitions: Partitions::of(&events),
            last_seen_ms: 0,
            last_command: None,
            holds: Holds::default(),
            blind: Blind::default(),
            discards: Discards::default(),
        };
        for (index, line) in events.iter().enumerate() {
            let (event, Some(fact)) = (Event { index, at_ms: line.at_ms() }, line.fact()) else { continue };
            if let Some(node) = changes::vetoed_node(&fact) {
                vetoes.insert(index);
                if lone.contains(&index)
                    && builder.incidents.latest(event.at_ms, BURST_MS, |_| true).is_none()
                {
                    builder.incidents.open(Cause::Attribute, event, node);
                }
            }
            builder.apply(event, fact);
        }
        let mut nodes = builder.nodes.finish();
        builder.blind.mask_nodes(&mut nodes);
        let (resources, outages) = builder.resources.finish(&builder.blind);
        let incidents = builder.incidents.finish(&outages);
        for index in incidents.iter().flat_map(|it| &it.events) {
            vetoes.remove(index);
        }
        (Timeline { events, incidents, outages, nodes, resources }, vetoes)
    }
}

/// Keeps the first event of each ID.
fn remove_copies(events: &mut Vec<Line<'_>>) {
    let (mut recent, mut earlier, mut recent_since_us) = (HashSet::new(), HashSet::new(), 0);
    events.retain(|line| {
        if line.at_us - recent_since_us > COPIES_WITHIN_US {
            std::mem::swap(&mut recent, &mut earlier);
            recent.clear();
            recent_since_us = line.at_us;
        }
        !earlier.contains(&line.id) && recent.insert(line.id)
    });
}

impl<'a> Builder<'a> {
    fn apply(&mut self, event: Event, fact: Fact<'a>) {
        match fact {
            Fact::Operation(op) => self.operation(event, op),
            Fact::Active(active) if self.nodes.get(active.node).is_lost() => {}
            Fact::Active(active) => {
                self.blind.seen_alive(active.node);
                self.resources.found(active, event.at_ms);
            }
            Fact::Resource(resource) => self.resources.configure(resource, event.at_ms),
            Fact::Node { name, change } => self.node_change(event, name, change),
            Fact::Loss(loss) => self.loss(event, loss),
            Fact::Attribute(attribute) => self.attribute(event, attribute),
            Fact::Fencing(fencing) => self.fencing(event, fencing),
            // Otherwise another node has recorded that time.
            Fact::Gap { since_ms } if self.last_seen_ms < since_ms => {
                self.blind.add_everywhere(since_ms..event.at_ms);
                self.resources.forget_instances(event.at_ms);
            }
            Fact::Gap { .. } | Fact::Switched { .. } => {}
            Fact::Change(change) => self.configuration(event, change),
        }
        if !matches!(fact, Fact::Node { change: crate::NodeChange::Starting, .. }) {
            self.last_seen_ms = event.at_ms;
        }
    }
}
