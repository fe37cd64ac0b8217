// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster at rest shows what really runs.

use super::Evidence;
use crate::Event;
use crate::instances::State;
use std::collections::BTreeSet;

pub(super) fn judge(evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
    let Event::Rest(shown) = event else { return Vec::new() };
    let active = evidence.instances.all().filter(|(_, instance)| instance.state == State::Active);
    let active: BTreeSet<_> = active.map(|(placed, _)| placed).collect();
    let hidden = active.difference(shown).map(|placed| format!("the status lacks {placed}"));
    let invented =
        shown.difference(&active).map(|placed| format!("the status shows {placed}, which is not active"));
    hidden.chain(invented).collect()
}
