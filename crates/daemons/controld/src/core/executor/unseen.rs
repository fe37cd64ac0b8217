// SPDX-License-Identifier: GPL-2.0-or-later
//! Resources that were cleaned up here, and that nobody has looked at since.
//!
//! A clean-up removes what is known of a resource, and the DC then has it looked at anew. A node that has asked for leave is judged
//! by its history alone: if it went before that look and left its services running, in maintenance or because its controller failed,
//! they would be started elsewhere as well. So it asks only when they are on record again, and keeps them there from then on.

use crate::core::context::Context;
use crate::core::history::ResourceHistory;
use messages::core::Level;
use messages::execd::{Agent, OpResult};
use model::{ExecStatus, Instant};
use std::time::Duration;

/// What the DC has not had looked at for so long, it does not want to know.
const LOOKED_AT_WITHIN: Duration = Duration::from_secs(600);

/// What was known of a resource.
#[derive(Clone, Debug)]
pub(super) struct Unseen {
    since: Instant,
    history: ResourceHistory,
}

impl Context {
    /// A resource is forgotten.
    pub(super) fn set_aside(&mut self, id: &str) {
        if let Some(history) = self.executor.history.remove(id) {
            let unseen = Unseen { since: self.now.instant, history };
            self.executor.unseen.insert(id.to_owned(), unseen);
        }
    }

    /// An operation has ended that was under way when its resource was forgotten.
    pub(super) fn ended_unseen(&mut self, agent: &Agent, result: &OpResult) {
        let since = self.now.instant;
        let unseen = self.executor.unseen.entry(result.resource.clone());
        let unseen = unseen.or_insert_with(|| Unseen { since, history: ResourceHistory::new(agent.clone()) });
        unseen.history.record(result);
        self.recall_unseen();
    }

    /// It is known again how a resource is.
    pub(super) fn seen_again(&mut self, result: &OpResult) {
        if result.status != ExecStatus::Cancelled {
            self.executor.unseen.remove(&result.resource);
        }
    }

    /// If this node is leaving, what may still run here is known and recorded as it was.
    pub fn recall_unseen(&mut self) {
        if !self.shutting_down {
            return;
        }
        let now = self.now.instant;
        for (id, Unseen { since, history }) in std::mem::take(&mut self.executor.unseen) {
            let Some(latest) = history.latest_if_active().filter(|_| now.since(since) < LOOKED_AT_WITHIN)
            else {
                continue;
            };
            let text = format!("{id} may still run here: nobody has looked at it since it was cleaned up");
            self.log(Level::Warning, text);
            let call = self.record(&history.agent, latest, None);
            self.cib.hold_leave_for(call);
            // The next join writes what is known here over what is recorded.
            self.remember(&history.agent, latest);
        }
    }
}
