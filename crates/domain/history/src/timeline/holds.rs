// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps all steps of a restart, move or drain in one incident.

use super::{Builder, Cause, Event};
use crate::{Change, ChangeKind};
use merge::HOLD_PREFIX;
use merge::hold::{HELD, STANDBY};
use std::collections::BTreeMap;

/// The longest time for which a hold lasts without a renewal, in milliseconds.
const LEASE_MAX_MS: i64 = 300_000;

#[derive(Debug, Default)]
pub(super) struct Holds<'a> {
    /// By owner: the incident, and the time at which its holds were last placed or renewed.
    operations: BTreeMap<&'a str, (usize, i64)>,
    /// The version and node of the last change of a hold, and its incident.
    last: Option<((&'a str, &'a str), usize)>,
    /// The nodes that `systole node restart` is updating, with its incident.
    updates: BTreeMap<&'a str, usize>,
}

impl Holds<'_> {
    pub fn update_of(&self, node: &str) -> Option<usize> {
        self.updates.get(node).copied()
    }
}

impl<'a> Builder<'a> {
    /// Handles a change if an operation has made it, and returns whether one has.
    pub(super) fn operation_step(&mut self, event: Event, change: Change<'a>) -> bool {
        if let Some(owner) = change.hold_owner() {
            self.hold(event, change, owner);
            return true;
        }
        let Some(node) = change.node().filter(|_| change.name == STANDBY) else { return false };
        // A drain replaces its hold with a lasting standby, which an update ends again.
        let replaced = self.holds.last.filter(|(update, _)| *update == (change.version, change.origin));
        let Some(incident) = self.holds.updates.remove(node).or(replaced.map(|(_, it)| it)) else {
            return false;
        };
        if change.new == HELD {
            self.holds.updates.insert(node, incident);
        }
        self.incidents.add(incident, event);
        self.incidents.resume(incident, event.at_ms);
        true
    }

    fn hold(&mut self, event: Event, change: Change<'a>, owner: &'a str) {
        let known = self.holds.operations.get(owner).copied();
        let holds_in_path = change.steps().filter(|(_, id)| id.is_some_and(|id| id.starts_with(HOLD_PREFIX)));
        let is_whole_hold = holds_in_path.count() == 1;
        let incident = match (known, change.kind) {
            (_, ChangeKind::Create) => {
                let cause = match change.node() {
                    Some(_) => Cause::Standby,
                    None if owner.starts_with("move-") => Cause::Move,
                    None => Cause::Restart,
                };
                let incident = known.map_or_else(|| self.incidents.open(cause, event, ""), |(it, _)| it);
                let it = self.incidents.get(incident);
                it.resource = it.resource.or(change.constrained_resource());
                let node = change.node().filter(|node| !it.nodes.contains(node));
                it.nodes.extend(node.filter(|_| it.cause == cause));
                self.incidents.resume(incident, event.at_ms + LEASE_MAX_MS);
                incident
            }
            (Some((incident, _)), ChangeKind::Modify) => {
                self.incidents.hold_until(incident, event.at_ms + LEASE_MAX_MS);
                incident
            }
            (Some((incident, renewed_ms)), _) if event.at_ms - renewed_ms <= 2 * LEASE_MAX_MS => {
                self.incidents.hold_until(incident, event.at_ms);
                incident
            }
            // A leftover is deleted.
            _ => return self.incidents.hint(event),
        };
        if is_whole_hold {
            self.incidents.add(incident, event);
        }
        self.holds.operations.insert(owner, (incident, event.at_ms));
        self.holds.last = Some(((change.version, change.origin), incident));
    }
}
