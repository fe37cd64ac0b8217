// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulated disks. Only completed writes survive a crash.

use super::{Due, Machines};
use crate::AnyEvent;
use based::core::{Effect, Event};
use cib::store::StoredMetadata;
use model::Now;
use std::time::Duration;
use xml::Element;

/// The default duration of a disk write.
pub(super) const DISK: Duration = Duration::from_millis(2);

/// A stored CIB.
#[derive(Clone, Debug)]
pub struct Disk {
    /// The configuration; the status is never on disk.
    pub cib: Element,
    /// The metadata stored with the CIB.
    pub notes: StoredMetadata,
}

impl Machines {
    /// Gives a node a new disk: a blank one, or with the CIB that all had at the beginning.
    pub fn replace_disk(&mut self, node: &str, is_blank: bool) {
        self.disks.remove(node);
        self.saved_watchdogs.remove(node);
        self.blank.remove(node);
        self.blank.extend(is_blank.then(|| node.to_owned()));
    }

    /// Counts the blank disks that have not yet received the cluster's resources.
    pub fn without_configuration(&self) -> usize {
        let has_some = |disk: &Disk| disk.cib.descendants().any(|element| element.name() == "primitive");
        self.blank.iter().filter(|node| !self.disks.get(*node).is_some_and(has_some)).count()
    }

    pub(super) fn disk(&mut self, now: Now, node: &str, effect: Effect) -> Vec<(Duration, AnyEvent)> {
        match effect {
            Effect::Persist { mut cib, notes, .. } => {
                // Writes are serialized, as in the daemon.
                let begins = self.busy_until.get(node).copied().unwrap_or(now.instant).max(now.instant);
                let ends = begins + self.slow_disks.get(node).copied().unwrap_or(DISK);
                self.busy_until.insert(node.to_owned(), ends);
                let node = node.to_owned();
                let (due, result) = if self.full_disks.contains(&node) {
                    // The store reserves space for metadata.
                    (Due::Note { node, notes }, Err("No space left on device".to_owned()))
                } else {
                    if let Some(status) = cib.child_mut("status") {
                        *status = Element::new("status");
                    }
                    (Due::Write { node, disk: Disk { cib, notes } }, Ok(()))
                };
                self.later(ends, due);
                vec![(ends.since(now.instant), Box::new(Event::Persisted(result)))]
            }
            // Simulated disks keep no backups.
            Effect::ReadRevisions(_) => vec![(DISK, Box::new(Event::Revisions(Err(model::LegacyRc::ENXIO))))],
            // Simulated managers record no history, on which no decision depends.
            Effect::History(_) => Vec::new(),
            // Simulated users belong to no groups.
            Effect::LookUpGroups(names) => {
                let groups = names.into_iter().map(|name| (name, Vec::new())).collect();
                vec![(DISK, Box::new(Event::Groups(groups)))]
            }
        }
    }
}
