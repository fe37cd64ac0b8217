// SPDX-License-Identifier: GPL-2.0-or-later
//! Optional orderings, and those with a stop or demotion. They order two actions only if the same plan has both.

use super::Evidence;
use crate::{Call, Event};

#[derive(Debug, Default)]
pub(super) struct Sequences {
    /// The actions that the current transition has begun.
    begun: Vec<Call>,
}

impl Sequences {
    pub fn judge(&mut self, evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
        let Evidence { at, activity, configuration, .. } = evidence;
        if evidence.is_unplanned || activity.is_plan_done(*at, event) {
            self.begun.clear();
        }
        let Event::Begin(call) = event else { return Vec::new() };
        if !activity.is_sound(&call.node) {
            return Vec::new();
        }
        let mut texts = Vec::new();
        for sequence in &configuration.constraints.sequences {
            let applies = |other: &&Call| !sequence.is_interleaved || other.node == call.node;
            if sequence.then.is(call) {
                let unfinished = activity.running().filter(|it| sequence.first.is(it)).filter(applies);
                // Two DCs in a row can each order a stop, and the second has nothing left to end.
                let has_work = |it: &&Call| {
                    it.action
                        .ends()
                        .is_none_or(|role| evidence.instances.may_run(&it.resource, role, &it.node))
                };
                texts
                    .extend(unfinished.filter(has_work).map(|first| format!("{call} begins during {first}")));
            }
            if sequence.first.is(call) {
                let early = self.begun.iter().filter(|it| sequence.then.is(it)).filter(applies);
                texts.extend(early.map(|then| format!("{then} has begun before {call}")));
            }
        }
        let ordered_at = activity.ordered_at(&call.node, &call.resource, *at);
        if activity.is_plan_current(*at) && ordered_at >= activity.unplanned_at() {
            self.begun.push(call.clone());
        }
        texts
    }
}
