// SPDX-License-Identifier: GPL-2.0-or-later
//! The `pre` notifications that instances have received for actions that an abort has then cancelled (rule T6).

use graph::{Action, TransitionGraph};
use std::collections::BTreeMap;
use std::sync::Arc;

/// How often an instance receives the same notification. One repetition is what agents know from any abort under Pacemaker.
const DELIVERIES_MAX: u8 = 2;

/// A node's name and an instance's ID.
type Recipient = (String, String);

/// The last notification of each instance, if that was a `pre` notification.
#[derive(Debug, Default)]
pub(super) struct Announced(BTreeMap<Recipient, Delivered>);

#[derive(Debug)]
struct Delivered {
    attributes: Vec<(Arc<str>, Arc<str>)>,
    count: u8,
}

impl Announced {
    /// Records the success of an action.
    pub fn confirm(&mut self, action: &Action) {
        let Some(recipient) = recipient(action) else { return };
        let same = self.0.remove(&recipient).filter(|last| last.attributes == action.attributes);
        if action.meta("notify_type") == Some("pre") {
            let count = same.map_or(1, |last| last.count.saturating_add(1));
            self.0.insert(recipient, Delivered { attributes: action.attributes.clone(), count });
        }
    }

    /// Forgets the notifications that a new plan does not repeat.
    pub fn follow_plan(&mut self, graph: &TransitionGraph) {
        if self.0.is_empty() {
            return;
        }
        let mut earlier = std::mem::take(&mut self.0);
        for action in graph.synapses.iter().flat_map(|synapse| &synapse.actions) {
            let is_repeated =
                |it: &Recipient| earlier.get(it).is_some_and(|last| last.attributes == action.attributes);
            let repeated = recipient(action).filter(is_repeated);
            self.0.extend(repeated.and_then(|it| earlier.remove_entry(&it)));
        }
    }

    /// Whether an action is a notification that need not be sent again.
    pub fn has_delivered(&self, action: &Action) -> bool {
        let last = recipient(action).and_then(|it| self.0.get(&it));
        last.is_some_and(|last| last.count >= DELIVERIES_MAX && last.attributes == action.attributes)
    }
}

/// `None` unless the action is a notification.
fn recipient(action: &Action) -> Option<Recipient> {
    let node = action.identity.node.as_ref().filter(|_| action.identity.operation == "notify")?;
    Some((node.name.clone(), action.resource.as_ref()?.id.clone()))
}
