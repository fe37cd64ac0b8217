// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides on a member's replication slots (rule D23).
//!
//! Every member has one for each other, so that whichever is promoted has the WAL that they need. Its own keeps the WAL that its rewind
//! would read, and what the archive still lacks. The *outside* slots are the administrator's. Each standby has a copy of the primary's
//! physical ones, and moves it along; PostgreSQL copies the logical ones that were created with `failover`.

use crate::{Lsn, Names, Position, Report, Server, State, View};
use model::NodeName;
use std::collections::{BTreeMap, BTreeSet};

/// The start of the names of the agent's slots.
pub const PREFIX: &str = "systole_";
/// Any slot may keep this much WAL.
const RETAINED_BYTES_MIN: u64 = 1 << 30;
/// Limits the slots that a report names.
const NAMES_MAX: usize = 100;

#[derive(Clone, Copy, Debug, Default)]
pub struct Slot {
    /// `None` if it keeps no WAL, or is lost.
    pub start: Option<Lsn>,
    pub is_active: bool,
    pub is_temporary: bool,
    pub is_logical: bool,
    /// The `xmin` of a former primary's slot would hold back the new primary's vacuum.
    pub has_xmin: bool,
    pub is_for_failover: bool,
    /// Whether it is PostgreSQL's copy of a failover slot.
    pub is_synced: bool,
}

/// A server's slots, and what limits them.
#[derive(Clone, Debug, Default)]
pub struct Slots {
    pub all: BTreeMap<String, Slot>,
    /// The end of the WAL that the server has written or replayed.
    pub end: Lsn,
    /// The record of the last checkpoint, and (below) the start of the WAL that the server itself needs.
    pub checkpoint: Position,
    pub redo: Lsn,
    pub free_bytes: u64,
    /// The setting `max_wal_size`.
    pub usual_bytes: u64,
    /// Whether `max_slot_wal_keep_size` is set.
    pub has_own_limit: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    Create {
        name: String,
        is_reserved: bool,
    },
    /// Has no effect on a slot that is in use.
    Drop(String),
    /// Ends its client, and drops it, because it holds too much WAL.
    GiveUp(String),
    /// Moves it forward to this position, if it is not there. Even a call that moves nothing ends the slot's idle time.
    Advance(String, Lsn),
}

impl Slots {
    /// Returns the changes of the agent's slots. `others` are the nodes that may follow this one.
    pub fn keep_own(
        &self,
        view: &View,
        others: &Names,
        archived: Option<Lsn>,
        name_of: impl Fn(&NodeName) -> String,
    ) -> Vec<Change> {
        let (own, is_standby) = (self.own_need(view), matches!(view.server, Server::Standby(_)));
        let need = |node| match view.peers.get(node) {
            // The member will not use the WAL before its copy.
            Some(report) if report.state == State::Copying && is_standby => own,
            report => report.map_or(Lsn(0), |it| it.redo),
        };
        let mut needed = BTreeMap::from_iter(others.iter().map(|node| (name_of(node), need(node))));
        needed.insert(name_of(&view.node), archived.map_or(own, |lsn| lsn.min(own)));
        let mut changes = Vec::new();
        for (name, slot) in self.all.iter().filter(|(name, slot)| name.starts_with(PREFIX) && !slot.is_active)
        {
            let Some(&need) = needed.get(name) else {
                changes.push(Change::Drop(name.clone()));
                continue;
            };
            if slot.start.is_some_and(|start| !self.exceeds_limit(need.max(start)))
                && !(slot.has_xmin && is_standby)
            {
                changes.push(self.advance(name, need));
            } else {
                changes.extend([
                    Change::Drop(name.clone()),
                    Change::Create { name: name.clone(), is_reserved: true },
                ]);
            }
        }
        let missing = needed.into_keys().filter(|name| !self.all.contains_key(name));
        changes.extend(missing.map(|name| Change::Create { name, is_reserved: true }));
        changes
    }

    /// Returns the start of the last checkpoint if all standbys have its record, and otherwise zero.
    fn own_need(&self, view: &View) -> Lsn {
        let is_shared = match &view.server {
            Server::Primary(flushed) if flushed.is_empty() => {
                view.record.as_ref().is_some_and(|it| it.members.majority() == 1)
            }
            Server::Primary(flushed) => flushed.values().all(|lsn| *lsn > self.checkpoint.lsn),
            _ => true,
        };
        if is_shared { self.redo } else { Lsn(0) }
    }

    /// Whether the WAL from here on takes more room than is still free.
    fn exceeds_limit(&self, start: Lsn) -> bool {
        self.end.0.saturating_sub(start.0) > self.free_bytes.max(RETAINED_BYTES_MIN)
    }

    fn advance(&self, name: &str, needed: Lsn) -> Change {
        Change::Advance(name.to_owned(), if needed <= self.end { needed } else { Lsn(0) })
    }

    fn outside(&self) -> impl Iterator<Item = (&String, &Slot)> {
        self.all.iter().filter(|(name, slot)| !name.starts_with(PREFIX) && !slot.is_temporary).take(NAMES_MAX)
    }

    /// Lists the slots that keep more WAL than the server would write between its checkpoints.
    pub fn heavy(&self) -> Vec<String> {
        let limit = self.usual_bytes.max(RETAINED_BYTES_MIN);
        let is_heavy =
            |slot: &Slot| slot.start.is_some_and(|start| self.redo.0.saturating_sub(start.0) > limit);
        self.all
            .iter()
            .filter(|(_, slot)| is_heavy(slot))
            .map(|(name, _)| name.clone())
            .take(NAMES_MAX)
            .collect()
    }

    /// Returns the changes that keep other slots than the agent's from filling the disk. A replica can catch up from the archive,
    /// so its slot begins anew.
    pub fn limit_outside(&self) -> Vec<Change> {
        let is_too_old = |start: Lsn| self.exceeds_limit(start) && start < self.redo;
        let mut changes = Vec::new();
        for (name, slot) in
            self.all.iter().filter(|(name, _)| !name.starts_with(PREFIX) && !self.has_own_limit)
        {
            if slot.start.is_some_and(is_too_old) && !slot.is_synced {
                changes.push(Change::GiveUp(name.clone()));
                if !slot.is_logical && !slot.is_temporary {
                    changes.push(Change::Create { name: name.clone(), is_reserved: false });
                }
            }
        }
        changes
    }

    /// Returns the changes that make a standby's outside slots those of its primary. `copies` are the slots that a primary was seen to have.
    pub fn follow(&self, primary: &Report, copies: &BTreeSet<String>) -> Vec<Change> {
        let Some(theirs) = &primary.physical_slots else { return Vec::new() };
        let is_replaced = |name: &String, slot: &Slot| match slot.is_logical {
            // From this member's time as the primary. It keeps PostgreSQL from copying the present one.
            true => slot.is_for_failover && !slot.is_synced && primary.logical_slots.contains(name),
            false => copies.contains(name) && !theirs.contains_key(name),
        };
        let replaced = self.outside().filter(|(name, slot)| !slot.is_active && is_replaced(name, slot));
        let mut changes = Vec::from_iter(replaced.map(|(name, _)| Change::Drop(name.clone())));
        for (name, &needed) in theirs {
            let is_reserved = needed != Lsn(0);
            let create = Change::Create { name: name.clone(), is_reserved };
            match self.all.get(name) {
                None => changes.push(create),
                Some(slot) if slot.is_active || slot.is_logical => continue,
                Some(slot) if slot.has_xmin || slot.start.is_some() != is_reserved => {
                    changes.extend([Change::Drop(name.clone()), create]);
                }
                Some(_) => {}
            }
            // A new slot begins at the last restart point. A promotion would pass that on, as a need that the others may not meet.
            changes.push(self.advance(name, needed));
        }
        changes
    }

    pub fn outside_of_primary(&self) -> Outside {
        let physical = self.outside().filter(|(_, slot)| !slot.is_logical);
        let logical = || self.outside().filter(|(_, slot)| slot.is_logical);
        Outside {
            physical_slots: Some(
                physical.map(|(name, slot)| (name.clone(), slot.start.unwrap_or_default())).collect(),
            ),
            logical_slots: logical().map(|(name, _)| name.clone()).collect(),
            idle_slots: Vec::new(),
            heavy_slots: self.heavy(),
            has_failover_slots: logical().any(|(_, slot)| slot.is_for_failover),
            has_obsolete_copy: false,
        }
    }

    pub fn outside_of_standby(&self, primary: Option<&Report>, copies: &BTreeSet<String>) -> Outside {
        let theirs = primary.and_then(|it| it.physical_slots.as_ref());
        // A new slot begins at the last restart point, which can be beyond what a slow replica still needs.
        let is_usable = |(name, slot): &(&String, &Slot)| {
            let needed = theirs.and_then(|theirs| theirs.get(*name));
            copies.contains(*name) && needed.is_none_or(|needed| slot.start.unwrap_or_default() <= *needed)
        };
        let is_idle = |(name, slot): &(&String, &Slot)| {
            !slot.is_active
                && !slot.is_synced
                && slot.start.is_some()
                && (slot.is_logical || !copies.contains(*name))
        };
        let physical = self.outside().filter(|(_, slot)| !slot.is_logical).filter(is_usable);
        let synced = self.outside().filter(|(_, slot)| slot.is_synced && slot.start.is_some());
        Outside {
            physical_slots: Some(physical.map(|(name, _)| (name.clone(), Lsn(0))).collect()),
            logical_slots: synced.map(|(name, _)| name.clone()).collect(),
            idle_slots: self.outside().filter(is_idle).map(|(name, _)| name.clone()).collect(),
            heavy_slots: self.heavy(),
            has_failover_slots: false,
            has_obsolete_copy: self.outside().any(|(name, slot)| {
                slot.is_synced && primary.is_some_and(|it| !it.logical_slots.contains(name))
            }),
        }
    }
}

/// Mostly the parts of a [`Report`] with the same names.
#[derive(Default)]
pub struct Outside {
    pub physical_slots: Option<BTreeMap<String, Lsn>>,
    pub logical_slots: Vec<String>,
    pub idle_slots: Vec<String>,
    pub heavy_slots: Vec<String>,
    pub has_failover_slots: bool,
    /// A standby still has its copy of a failover slot that the primary has dropped. Only PostgreSQL's synchronization can drop
    /// that (`drop_local_obsolete_slots` in `slotsync.c`), and it naps for up to 30 s.
    pub has_obsolete_copy: bool,
}

/// Returns the standbys that must have stored a change before a subscriber gets it. PostgreSQL waits for all of them
/// (`synchronized_standby_slots`), so they are those that stream, provided that they make a majority with the primary.
pub fn ahead_of_subscribers(node: &NodeName, own: &Report) -> Names {
    let Some(members) = &own.members else { return Names::new() };
    let streams = |other: &NodeName| {
        own.primary().and_then(|it| it.followers.get(other)).is_some_and(|it| !it.is_stalled)
    };
    let are_enough = members.has_majority(|other| other == node || streams(other));
    members.names.iter().filter(|other| *other != node && (streams(other) || !are_enough)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::tests::peer;
    use crate::{Follower, Primary};

    const GIB: u64 = 1 << 30;

    #[test]
    fn a_slot_is_named_before_it_is_given_up() {
        let at = |held: u64, free: u64, is_logical, has_own_limit| {
            let slot = Slot { start: Some(Lsn(GIB)), is_logical, ..Slot::default() };
            let (all, end) = ([("old".to_owned(), slot)].into(), Lsn(GIB + held * GIB));
            let slots =
                Slots { all, end, redo: end, free_bytes: free * GIB, has_own_limit, ..Slots::default() };
            (slots.heavy().len(), slots.limit_outside())
        };
        assert_eq!(at(1, 0, false, false), (0, vec![]));
        assert_eq!(at(5, 5, false, false), (1, vec![]));
        assert_eq!(at(6, 4, false, true), (1, vec![]));
        let (give_up, renew) =
            (Change::GiveUp("old".into()), Change::Create { name: "old".into(), is_reserved: false });
        assert_eq!(at(6, 4, true, false), (1, vec![give_up.clone()]));
        assert_eq!(at(6, 4, false, false), (1, vec![give_up, renew]));
    }

    #[test]
    fn subscribers_wait_for_a_majority_but_not_for_a_lost_standby() {
        let awaited = |streaming: &[&str]| {
            let followers = streaming.iter().map(|&node| (node.into(), Follower::default())).collect();
            let own = Report {
                state: State::Primary(Primary { followers, ..Primary::default() }),
                ..peer(&[(1, 10)])
            };
            NodeName::list(&ahead_of_subscribers(&"a".into(), &own))
        };
        assert_eq!(awaited(&["c"]), "c");
        assert_eq!(awaited(&[]), awaited(&["b", "c"]));
    }
}
