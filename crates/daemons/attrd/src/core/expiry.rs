// SPDX-License-Identifier: GPL-2.0-or-later
//! Limits the memory for deleted attributes (rule A6).

use super::handlers::Replicator;
use super::table::Attribute;
use model::Instant;
use std::time::Duration;

/// The time for which a deletion is remembered in any case. It outlasts an election of the writer and a peer's respawn.
const RETENTION: Duration = Duration::from_secs(180);
/// Up to this many older deletions are remembered too, as Pacemaker remembers all: a query finds them without a value.
pub(super) const EXPIRED_MAX: usize = 256;

fn is_expired(attribute: &Attribute, now: Instant) -> bool {
    now.since(attribute.updated_at) > RETENTION
        // The dampening also applies to later values.
        && attribute.delay.is_zero()
        && attribute.values.values().all(|value| value.current.is_none())
}

impl Replicator<'_> {
    /// Forgets the attributes that were deleted long ago, if they are many and the CIB is being written.
    pub(super) fn forget_deleted(&mut self, now: Instant) {
        if self.writership.writer.is_none() || self.writership.cib_outage.is_some() {
            return;
        }
        let is_writer = self.writership.is_writer();
        let is_unwritten = |it: &Attribute| it.is_changed || it.write_call.is_some() || it.write_at.is_some();
        let is_obsolete = |it: &Attribute| is_expired(it, now) && !(is_writer && is_unwritten(it));
        if self.attributes.values().filter(|it| is_obsolete(it)).count() > EXPIRED_MAX {
            self.attributes.retain(|_, it| !is_obsolete(it));
            self.journal.invalidate();
        }
    }
}
