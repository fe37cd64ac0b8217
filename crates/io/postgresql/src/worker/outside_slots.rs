// SPDX-License-Identifier: GPL-2.0-or-later
//! The administrator's slots, which feed replicas and subscribers outside the cluster. Each standby has a copy of the primary's
//! physical ones, and moves it along. PostgreSQL copies the logical ones that were created with `failover`.

use super::slots::{Slot, Slots, advance, create, drop_slot, list};
use crate::journal::log;
use crate::resource::Resource;
use crate::server::read_text;
use crate::server::settings::SLOT_PREFIX;
use crate::server::sql::Session;
use agents::native::{Error, Result};
use replication::{Lsn, Report};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// Limits the slots that a report names.
const NAMES_MAX: usize = 100;

/// Mostly the parts of a [`Report`] with the same names.
#[derive(Default)]
pub struct Outside {
    pub physical_slots: Option<BTreeMap<String, Lsn>>,
    pub logical_slots: Vec<String>,
    pub idle_slots: Vec<String>,
    pub has_failover_slots: bool,
    /// A standby still has its copy of a failover slot that the primary has dropped. Only PostgreSQL's synchronization can drop
    /// that (`drop_local_obsolete_slots` in `slotsync.c`), and it naps for up to 30 s.
    pub has_obsolete_copy: bool,
}

fn outside(slots: &Slots) -> impl Iterator<Item = (&String, &Slot)> {
    slots.iter().filter(|(name, slot)| !name.starts_with(SLOT_PREFIX) && !slot.is_temporary).take(NAMES_MAX)
}

/// The file has the slots that a primary was seen to have. Any other on a standby is the administrator's own.
fn copies_file(resource: &Resource) -> PathBuf {
    resource.state_folder().join("copied-slots")
}

fn copies(resource: &Resource) -> BTreeSet<String> {
    read_text(&copies_file(resource)).unwrap_or_default().lines().map(str::to_owned).collect()
}

impl Outside {
    pub fn of_primary(slots: &Slots) -> Outside {
        let physical = outside(slots).filter(|(_, slot)| !slot.is_logical);
        let logical = || outside(slots).filter(|(_, slot)| slot.is_logical);
        Outside {
            physical_slots: Some(
                physical.map(|(name, slot)| (name.clone(), slot.start.unwrap_or_default())).collect(),
            ),
            logical_slots: logical().map(|(name, _)| name.clone()).collect(),
            idle_slots: Vec::new(),
            has_failover_slots: logical().any(|(_, slot)| slot.is_for_failover),
            has_obsolete_copy: false,
        }
    }

    pub fn of_standby(resource: &Resource, slots: &Slots, primary: Option<&Report>) -> Outside {
        let (copies, theirs) = (copies(resource), primary.and_then(|it| it.physical_slots.as_ref()));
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
        let physical = outside(slots).filter(|(_, slot)| !slot.is_logical).filter(is_usable);
        let synced = outside(slots).filter(|(_, slot)| slot.is_synced && slot.start.is_some());
        Outside {
            physical_slots: Some(physical.map(|(name, _)| (name.clone(), Lsn(0))).collect()),
            logical_slots: synced.map(|(name, _)| name.clone()).collect(),
            idle_slots: outside(slots).filter(is_idle).map(|(name, _)| name.clone()).collect(),
            has_failover_slots: false,
            has_obsolete_copy: outside(slots).any(|(name, slot)| {
                slot.is_synced && primary.is_some_and(|it| !it.logical_slots.contains(name))
            }),
        }
    }
}

/// Makes the slots of a standby that has replayed up to `end` those of its primary.
pub fn follow(
    session: &mut Session,
    resource: &Resource,
    slots: &Slots,
    primary: &Report,
    end: Lsn,
) -> Result<()> {
    let (Some(theirs), known) = (&primary.physical_slots, copies(resource)) else { return Ok(()) };
    let is_replaced = |name: &String, slot: &Slot| match slot.is_logical {
        // From this member's time as the primary. It keeps PostgreSQL from copying the present one.
        true => slot.is_for_failover && !slot.is_synced && primary.logical_slots.contains(name),
        false => known.contains(name) && !theirs.contains_key(name),
    };
    for (name, _) in outside(slots).filter(|(name, slot)| !slot.is_active && is_replaced(name, slot)) {
        log(format_args!("Dropping the slot {name}, for which the primary's counts"));
        drop_slot(session, name)?;
    }
    if !known.iter().eq(theirs.keys()) {
        let text: String = theirs.keys().flat_map(|name| [name, "\n"]).collect();
        sys::files::replace(&copies_file(resource), text.as_bytes())
            .map_err(Error::during("note the copied slots"))?;
    }
    for (name, &needed) in theirs {
        let is_reserved = needed != Lsn(0);
        match slots.get(name) {
            None => copy(session, name, needed, end)?,
            Some(slot) if slot.is_active || slot.is_logical => {}
            Some(slot) if slot.has_xmin || slot.start.is_some() != is_reserved => {
                drop_slot(session, name).and_then(|()| copy(session, name, needed, end))?;
            }
            Some(slot) => advance(session, name, slot, needed, end)?,
        }
    }
    Ok(())
}

/// A new slot begins at the last restart point. A promotion would pass that on, as a need that the others may not meet.
fn copy(session: &mut Session, name: &str, needed: Lsn, end: Lsn) -> Result<()> {
    create(session, name, needed != Lsn(0))?;
    list(session)?.get(name).map_or(Ok(()), |slot| advance(session, name, slot, needed, end))
}
