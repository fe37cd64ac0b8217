// SPDX-License-Identifier: GPL-2.0-or-later
//! Start jobs of systemd units. They belong to the machine, and outlive their action and its executor.

use super::results::Did;
use super::{Due, Machines};
use execd::core::Run;
use model::unit::{Activity, Job, Presence, presence};
use model::{Instant, OcfCode};
use std::time::Duration;

impl Machines {
    /// Returns the duration and the result of an action that waits for a job; `None` for any other.
    pub(super) fn await_job(&mut self, now: Instant, node: &str, run: &Run) -> Option<(Duration, Did)> {
        let is_its = |due: &Due| matches!(due, Due::Job { node: on, resource } if on == node && *resource == run.resource);
        let queued = self.due.iter().find(|(_, due)| is_its(due)).map(|((at, _), _)| *at);
        let starts_at = match run.action.as_str() {
            "stop" => {
                self.due.retain(|_, due| !is_its(due));
                None
            }
            "monitor" => queued.filter(|_| presence(Activity::Down, Job::Start) == Presence::Queued),
            "start" if queued.is_none() && self.role_on(&run.resource, node).is_none() => {
                let at = now + *self.queued.get(&run.resource)?;
                self.later(at, Due::Job { node: node.to_owned(), resource: run.resource.clone() });
                Some(at)
            }
            "start" => queued,
            _ => None,
        }?;
        let (takes, limit) = (starts_at.since(now), Duration::from_millis(run.timeout_ms));
        Some(if takes > limit { (limit, Did::Late) } else { (takes, Did::This(OcfCode::OK)) })
    }
}
