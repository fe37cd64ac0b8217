// SPDX-License-Identifier: GPL-2.0-or-later
//! Aborts. Each applies to all transitions in progress, since all were planned without its cause.

use super::Dc;
use super::announced::Announced;
use crate::core::Io;
use crate::core::signal::Signal;
use crate::core::timer::{CONNECTION_BATCH_TIME, CONNECTION_BATCH_TIME_MAX};
use graph::walk::{Next, Walk};
use messages::core::Level;
use model::Score;

fn level_of(is_new: bool) -> Level {
    if is_new { Level::Notice } else { Level::Info }
}

impl Dc {
    /// Aborts the transitions; `Next::Restart` also triggers a scheduler run. `by` names the cause for the log.
    pub fn abort(&mut self, io: &mut Io, priority: i32, next: Next, reason: &str, by: Option<&str>) {
        let is_new = self.abort_walks(io, priority, next, reason);
        self.log_abort(io, level_of(is_new), reason, by);
    }

    /// Aborts the transitions at once, and runs the scheduler again.
    pub fn restart(&mut self, io: &mut Io, reason: &str, by: Option<&str>) {
        self.abort(io, Score::INFINITY.value(), Next::Restart, reason, by);
    }

    /// Extends the abort with which one transition has stopped itself to the others, and runs the scheduler again.
    pub(super) fn restart_silently(&mut self, io: &mut Io, reason: &str) {
        self.abort_walks(io, Score::INFINITY.value(), Next::Restart, reason);
    }

    /// Like [`Dc::restart`], but the other remote nodes in the queue are still connected (rule T10).
    pub(super) fn restart_for_arrival(&mut self, io: &mut Io, reason: &str, by: &str) {
        // Only a transition's first abort sets its deadline, so later arrivals need not scan the graphs.
        let is_first = self.transitions.iter().any(|transition| !transition.walk.is_aborted());
        let only_connects =
            is_first && self.transitions.iter().all(|transition| transition.walk.only_connects());
        let until =
            io.now.instant + if only_connects { CONNECTION_BATCH_TIME_MAX } else { CONNECTION_BATCH_TIME };
        let is_new = self.abort_each(|walk| walk.abort_sparing_connections(until, reason));
        self.replan(io);
        self.log_abort(io, level_of(is_new), reason, Some(by));
    }

    /// Handles a change of the configuration or of node attributes. Only after that do `pre` notifications still hold (rule T6).
    pub(super) fn for_changed_settings(&mut self, handle: impl FnOnce(&mut Dc)) {
        let announced = std::mem::take(&mut self.announced);
        handle(self);
        self.announced = announced;
    }

    fn abort_walks(&mut self, io: &mut Io, priority: i32, next: Next, reason: &str) -> bool {
        let is_new = self.abort_each(|walk| walk.abort(priority, next, reason));
        // With priority 0 the transitions finish first, and their end triggers the run.
        if next == Next::Restart && (priority > 0 || self.is_complete()) {
            self.replan(io);
        }
        is_new
    }

    /// Returns whether that changed any transition.
    fn abort_each(&mut self, abort: impl Fn(&mut Walk) -> bool) -> bool {
        self.quorum_recheck = None;
        self.fencing_retry.abort();
        self.announced = Announced::default();
        let mut is_new = false;
        for walk in self.transitions.walks_mut() {
            is_new |= abort(walk);
        }
        is_new
    }

    fn replan(&mut self, io: &mut Io) {
        self.restarted_at = Some(io.now.instant);
        io.raise(Signal::PeCalc);
    }

    pub(super) fn log_abort(&self, io: &mut Io, level: Level, reason: &str, by: Option<&str>) {
        let by = by.map(|by| format!(" by {by}")).unwrap_or_default();
        let text = format!(
            "Transition {} aborted{by}: {reason} | complete={}",
            self.transition_id(),
            self.is_complete()
        );
        io.log(level, text);
    }

    /// Fails the actions of a node that is gone.
    pub fn fail_actions_on(&mut self, io: &mut Io, id: &str, name: &str) {
        let mut any_failed = false;
        for walk in self.transitions.walks_mut() {
            let confirmed = walk.confirmed_count();
            for action in walk.lose_node(id, name) {
                let key = walk.action(action).map(|action| action.identity.operation_key.clone());
                let text =
                    format!("Action {action} ({}) was pending on {name} (offline)", key.unwrap_or_default());
                io.log(Level::Notice, text);
            }
            any_failed |= walk.confirmed_count() != confirmed;
        }
        if any_failed {
            self.restart_silently(io, "Node failure");
        }
    }

    /// Returns the operation of the initiated action that takes a node down, if there is one.
    pub fn down_action(&self, node_id: &str) -> Option<&str> {
        self.transitions.down_action(node_id).map(|action| action.identity.operation.as_str())
    }
}
