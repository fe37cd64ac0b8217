// SPDX-License-Identifier: GPL-2.0-or-later
//! Infers from a trace whether the cluster is busy, and whether its transition may have been aborted.
//!
//! An aborted transition drops its remaining actions, and the next one does not always make up for them. So some rules hold
//! only from one unplanned event to the next.

use crate::{Action, Call, Event};
use std::collections::BTreeMap;
use std::time::Duration;

/// The state of a node that is not a sound member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    /// The node has booted, and has run no agent yet.
    Joining,
    OutOfContact,
    /// The node has lost its power, and the cluster may still be waiting for its fencing.
    Lost,
    Off,
}

#[derive(Debug, Default)]
pub(crate) struct Activity {
    pub latency: Duration,
    troubles: BTreeMap<String, Trouble>,
    /// The agents that are running, and since when.
    running: BTreeMap<Call, Duration>,
    /// The last step of a transition, or unplanned event.
    busy_at: Duration,
    unplanned_at: Duration,
    /// The last unplanned event was so close to another step that the aborted transition may have initiated more.
    is_race: bool,
    /// The last event after which another node may have become the DC.
    takeover_at: Duration,
}

impl Activity {
    pub fn new(latency: Duration) -> Activity {
        Activity { latency, ..Activity::default() }
    }

    pub fn apply(&mut self, at: Duration, event: &Event, is_unplanned: bool) {
        // The events of one instant abort one transition.
        if is_unplanned && at > self.unplanned_at {
            self.is_race = at < self.busy_at + self.latency;
            (self.unplanned_at, self.busy_at) = (at, at);
        }
        match event {
            Event::On { node } => _ = self.troubles.insert(node.clone(), Trouble::Joining),
            Event::Off { node, .. } => {
                self.troubles.insert(node.clone(), Trouble::Lost);
                self.running.retain(|call, _| call.node != *node);
                self.takeover_at = at;
            }
            Event::Confirmed { node } => {
                if self.is_lost(node) {
                    self.troubles.insert(node.clone(), Trouble::Off);
                }
                self.busy_at = at;
            }
            Event::Contact { node, .. } if !self.has_power(node) => {
                _ = self.troubles.insert(node.clone(), Trouble::Lost)
            }
            Event::Contact { node, is_sound } => {
                self.troubles.remove(node);
                self.troubles.extend((!is_sound).then(|| (node.clone(), Trouble::OutOfContact)));
                self.takeover_at = at;
            }
            Event::Begin(call) => {
                self.troubles.retain(|node, trouble| *trouble != Trouble::Joining || *node != call.node);
                self.running.insert(call.clone(), at);
                self.busy_at = at;
            }
            Event::End(call, _) => {
                if let Some(began) = self.running.remove(call) {
                    self.is_race |= began <= self.unplanned_at;
                    self.busy_at = at;
                }
            }
            Event::Notified(_) => self.busy_at = at,
            Event::Rest(_) => self.busy_at = at.saturating_sub(self.latency),
            _ => {}
        }
    }

    /// Whether a node gets the orders of the DC with quorum, and reports to it.
    pub fn is_sound(&self, node: &str) -> bool {
        !self.troubles.contains_key(node)
    }

    pub fn has_power(&self, node: &str) -> bool {
        !matches!(self.troubles.get(node), Some(Trouble::Lost | Trouble::Off))
    }

    fn is_lost(&self, node: &str) -> bool {
        self.troubles.get(node) == Some(&Trouble::Lost)
    }

    /// Whether every node is sound or known to be off.
    pub fn is_stable(&self) -> bool {
        self.troubles.values().all(|trouble| *trouble == Trouble::Off)
    }

    /// Whether an action that begins now belongs to a transition that nothing has aborted.
    pub fn is_plan_current(&self, at: Duration) -> bool {
        self.is_stable() && (!self.is_race || at >= self.unplanned_at + self.latency)
    }

    pub fn unplanned_at(&self) -> Duration {
        self.unplanned_at
    }

    pub fn began(&self, call: &Call) -> Option<Duration> {
        self.running.get(call).copied()
    }

    /// Returns the agents that are running on sound nodes.
    pub fn running(&self) -> impl Iterator<Item = &Call> {
        self.running.keys().filter(|call| self.is_sound(&call.node))
    }

    fn is_of_present_dc(&self, began: Duration) -> bool {
        began > self.takeover_at + self.latency && self.is_stable()
    }

    /// Whether the transition that followed the last unplanned event has ended. Actions that it overlaps do not count.
    pub fn is_plan_done(&self, at: Duration, event: &Event) -> bool {
        let is_overlapped = |(call, &began): (&Call, &Duration)| {
            call.action != Action::Monitor && began < self.unplanned_at && self.is_of_present_dc(began)
        };
        matches!(event, Event::Rest(_))
            || at > self.busy_at + self.latency && self.is_stable() && self.running.iter().all(is_overlapped)
    }
}
