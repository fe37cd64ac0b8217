// SPDX-License-Identifier: GPL-2.0-or-later
//! Simulated disks. Only completed writes survive a crash.

use super::{Due, Machines};
use crate::AnyEvent;
use crate::checks::Defeat;
use based::core::{Effect, Event};
use cib::store::{AsideWrite, StoredMetadata};
use messages::fencer::Announcement;
use model::Now;
use std::collections::BTreeMap;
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

/// All that the daemons have stored on a machine.
#[derive(Clone, Debug)]
pub(crate) struct Image {
    disk: Disk,
    set_aside: BTreeMap<String, Element>,
    watchdogs: Option<Vec<Announcement>>,
    pub pact: Option<arbiter::core::Pact>,
}

impl From<Disk> for Image {
    fn from(disk: Disk) -> Image {
        Image { disk, set_aside: BTreeMap::new(), watchdogs: None, pact: None }
    }
}

impl Machines {
    pub(crate) fn image(&self, node: &str) -> Option<Image> {
        Some(Image {
            disk: self.disks.get(node)?.clone(),
            set_aside: self.set_aside.get(node).cloned().unwrap_or_default(),
            watchdogs: self.saved_watchdogs.get(node).cloned(),
            pact: self.pacts.get(node).cloned(),
        })
    }

    pub(crate) fn install(&mut self, node: &str, image: Image) {
        self.replace_disk(node, false);
        self.disks.insert(node.to_owned(), image.disk);
        self.set_aside.insert(node.to_owned(), image.set_aside);
        self.pacts.extend(image.pact.map(|pact| (node.to_owned(), pact)));
        self.saved_watchdogs.extend(image.watchdogs.map(|saved| (node.to_owned(), saved)));
    }

    /// Whether a node's CIB, or a configuration that is set aside there, has an element with this ID.
    pub(crate) fn stores(&self, node: &str, id: &str) -> bool {
        let set_aside = self.set_aside.get(node).into_iter().flat_map(BTreeMap::values);
        let mut trees = self.disks.get(node).map(|disk| &disk.cib).into_iter().chain(set_aside);
        trees.any(|tree| tree.descendants().any(|element| element.id() == Some(id)))
    }

    /// Returns how long a small write takes; `None` if it fails.
    pub(crate) fn write_time(&self, node: &str) -> Option<Duration> {
        (!self.full_disks.contains(node)).then(|| self.slow_disks.get(node).copied().unwrap_or(DISK))
    }

    /// Whether a node's disk has been busy for longer than a sound one would be.
    pub(crate) fn is_disk_late(&self, node: &str) -> bool {
        self.slow_disks.contains_key(node) || self.busy_until.get(node).is_some_and(|end| *end > self.now)
    }

    pub(super) fn written(&mut self, node: String, disk: Disk, aside: Vec<AsideWrite>) {
        let files = self.set_aside.entry(node.clone()).or_default();
        for write in aside {
            match write {
                AsideWrite::Loser(cib::store::Loser { document, .. }) | AsideWrite::Keep(document) => {
                    files.insert(document.id().unwrap_or_default().to_owned(), document);
                }
                AsideWrite::Remove(id) => _ = files.remove(&id),
            }
        }
        self.disks.insert(node, disk);
    }

    /// Completes the losers of a write. Simulated disks keep no backups, so none gets a base.
    fn complete_losers(&mut self, node: &str, winner: &Element, aside: &mut Vec<AsideWrite>) -> Vec<Event> {
        let mut events = Vec::new();
        for write in aside.iter() {
            let AsideWrite::Loser(cib::store::Loser { document, .. }) = write else { continue };
            let kept = self.keeps_additions(node).then(|| document.clone());
            events.push(Event::Completed(document.id().unwrap_or_default().to_owned(), kept.clone()));
            let loser = kept.and_then(|document| document.child("cib").cloned());
            let is_new = |loser: &Element| !self.defeats.iter().any(|known| known.loser.ptr_eq(loser));
            if let Some(loser) = loser.filter(is_new) {
                let is_own = loser.descendants().any(|element| element.id() == Some("defaults"));
                self.defeats.push(Defeat { node: node.to_owned(), loser, winner: winner.clone(), is_own });
            }
        }
        aside.retain(|_| self.keeps_additions(node));
        events
    }

    /// Gives a node a new disk: a blank one, or with the CIB that all had at the beginning.
    pub fn replace_disk(&mut self, node: &str, is_blank: bool) {
        self.disks.remove(node);
        self.set_aside.remove(node);
        self.saved_watchdogs.remove(node);
        self.pacts.remove(node);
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
            Effect::Persist { mut cib, notes, mut aside, .. } => {
                let completed = self.complete_losers(node, &cib, &mut aside);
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
                    (Due::Write { node, disk: Box::new(Disk { cib, notes }), aside }, Ok(()))
                };
                self.later(ends, due);
                let completed = completed.into_iter().map(|event| (begins, event));
                let events = completed.chain([(ends, Event::Persisted(result))]);
                events.map(|(at, event)| (at.since(now.instant), Box::new(event) as AnyEvent)).collect()
            }
            // Simulated managers record no history, on which no decision depends.
            Effect::History(_) => Vec::new(),
            // Simulated disks keep no backups.
            Effect::ReadRevisions(_) => vec![(DISK, Box::new(Event::Revisions(Err(model::LegacyRc::ENXIO))))],
            // Simulated users belong to no groups.
            Effect::LookUpGroups(names) => {
                let groups = names.into_iter().map(|name| (name, Vec::new())).collect();
                vec![(DISK, Box::new(Event::Groups(groups)))]
            }
        }
    }
}
