// SPDX-License-Identifier: GPL-2.0-or-later
//! Recovery takes a bounded time, even while other resources keep failing.
//!
//! To know whether a resource can run would take a scheduler. So the rule looks back: if a start or promotion is possible now, it
//! has been since the last event that can affect it.

use super::Evidence;
use crate::{Action, Event};
use std::collections::BTreeMap;
use std::time::Duration;

/// The waits that leave no trace: a `failure-timeout` of a minute, or `cluster-delay` and an action's timeout.
const UNTRACED_WAIT: Duration = Duration::from_secs(90);

/// The number of other actions in a row that may come first: one in flight, and the stops of dependent resources.
const ACTIONS_AHEAD: u32 = 5;

#[derive(Debug, Default)]
pub(super) struct Recovery {
    /// The last event that can affect every resource.
    changed_at: Duration,
    /// The last action or failure of each resource.
    touched_at: BTreeMap<String, Duration>,
    /// The end and the duration of the actions since `changed_at`.
    actions: Vec<(Duration, Duration)>,
}

impl Recovery {
    pub fn judge(&mut self, evidence: &Evidence<'_>, event: &Event) -> Vec<String> {
        let at = evidence.at;
        if let Event::End(call, _) = event {
            self.actions.extend(evidence.activity.began(call).map(|began| (at, at.saturating_sub(began))));
            if evidence.is_unplanned || call.action != Action::Monitor {
                self.touched_at.insert(call.resource.clone(), at);
            }
        } else if evidence.is_unplanned
            || matches!(event, Event::Confirmed { .. })
            || !evidence.activity.is_stable()
            // Nothing is recovered in maintenance, or while the cluster is disarmed (rule N1).
            || evidence.activity.is_unmanaged
        {
            self.changed_at = at;
            self.actions.clear();
        }
        let Some(placed) = evidence.new_role(event) else { return Vec::new() };
        let needs = evidence.configuration.prerequisites(&placed.resource);
        let since =
            needs.iter().filter_map(|id| self.touched_at.get(*id)).fold(self.changed_at, |a, b| a.max(*b));
        let longest = self.actions.iter().filter(|(end, _)| *end >= since).map(|(_, took)| *took).max();
        let limit = UNTRACED_WAIT + evidence.activity.latency + longest.unwrap_or_default() * ACTIONS_AHEAD;
        let waited = at.saturating_sub(since);
        let text =
            || format!("{placed} has waited for {} s; the limit was {} s", waited.as_secs(), limit.as_secs());
        (waited > limit).then(text).into_iter().collect()
    }
}
