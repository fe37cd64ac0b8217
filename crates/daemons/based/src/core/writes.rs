// SPDX-License-Identifier: GPL-2.0-or-later
//! The writes of the CIB that are due or in progress. One input causes one write at most, which has all its effects.

use super::outbox::Outbox;
use messages::core::EffectId;
use model::{ChangeId, Instant};
use std::collections::BTreeMap;

/// A write that begins when the current input has been handled.
#[derive(Clone, Debug)]
pub(super) struct Due {
    pub id: EffectId,
    /// `None` if the configuration is unchanged.
    pub last_written: Option<String>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Writes {
    due: Option<Due>,
    /// The last change in each unfinished write.
    pending: BTreeMap<EffectId, Option<ChangeId>>,
    /// The time since which the disk has had work, and has finished none.
    stalled_since: Option<Instant>,
}

impl Writes {
    pub fn request(&mut self, last_written: Option<String>, out: &mut Outbox) -> EffectId {
        let due = self.due.get_or_insert_with(|| Due { id: out.next_effect(), last_written: None });
        due.last_written = last_written.or(due.last_written.take());
        due.id
    }

    /// Returns the write to start, if one is due. `last` is the last change of the CIB.
    pub fn begin(&mut self, last: Option<ChangeId>) -> Option<Due> {
        let due = self.due.take()?;
        self.pending.insert(due.id, last);
        Some(due)
    }

    /// Returns the last change in a write that has ended.
    pub fn finish(&mut self, write: EffectId) -> Option<ChangeId> {
        self.stalled_since = None;
        self.pending.remove(&write).flatten()
    }

    /// Notes the time at the end of an input.
    pub fn observe(&mut self, now: Instant) {
        self.stalled_since = self.stalled_since.or((!self.pending.is_empty()).then_some(now));
    }

    pub const fn stalled_since(&self) -> Option<Instant> {
        self.stalled_since
    }

    pub fn is_pending(&self, write: EffectId) -> bool {
        self.pending.contains_key(&write)
    }

    pub fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }
}
