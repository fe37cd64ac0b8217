// SPDX-License-Identifier: GPL-2.0-or-later
//! The reason why a standby's server exits or does not get on, and the help for one that has a stopped process.

use crate::journal::last_words;
use crate::resource::Resource;
use crate::server;
use jiff::{SignedDuration, Timestamp};
use replication::{Goal, State};
use std::time::{Duration, Instant};

/// A failover is over by then, so it is not slowed down.
const PATIENCE: Duration = Duration::from_secs(1);
/// The same for a standby that does not connect, which shows an error only if that lasts.
const CONNECTION_TIME: Duration = Duration::from_secs(3);
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// The age of the oldest message that can explain the present state.
const MESSAGE_AGE: SignedDuration = SignedDuration::from_secs(15);

/// Returns the fatal message that can explain the server's present state.
pub fn recent_words(resource: &Resource) -> Option<String> {
    last_words(resource, Timestamp::now() - MESSAGE_AGE)
}

#[derive(Default)]
pub struct Explanation {
    /// The time since which the server neither streams nor leads.
    unsettled_at: Option<Instant>,
    resumed_at: Option<Instant>,
    /// The state for which the log was read, the time, and the result.
    said: Option<(State, Instant, Option<String>)>,
}

impl Explanation {
    pub fn of(&mut self, resource: &Resource, state: &State, goal: Goal) -> Option<String> {
        if matches!(state, State::Primary(_) | State::Streaming) || goal == Goal::Handover {
            *self = Explanation::default();
            return None;
        }
        let unsettled = self.unsettled_at.get_or_insert_with(Instant::now).elapsed();
        let is_due = unsettled > PATIENCE && self.resumed_at.is_none_or(|at| at.elapsed() > PATIENCE);
        if is_due && server::is_standby(resource) {
            self.resumed_at = Some(Instant::now());
            server::resume_processes(resource);
        }
        if !matches!(state, State::Starting | State::Connecting | State::Crashed) {
            return None;
        }
        self.said.take_if(|(old, at, _)| old != state || at.elapsed() > LOG_INTERVAL);
        let is_logged = match state {
            State::Crashed => goal == Goal::Standby,
            State::Connecting => unsettled > CONNECTION_TIME,
            _ => false,
        };
        let read = || (state.clone(), Instant::now(), recent_words(resource));
        let said = is_logged.then(|| self.said.get_or_insert_with(read).2.clone());
        server::full_disk(resource).or(said.flatten())
    }
}
