// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides whether a systemd unit counts as running, from its state and its queued job (rule T4).
//!
//! A job belongs to systemd, and outlives the action and the executor that queued it. While it waits for the units
//! that it is ordered after, its own unit stays `inactive` (`job_is_runnable` in systemd's `src/core/job.c`).

use crate::{Flaw, flaw};

/// The transient node attribute with the IDs of the resources, separated by spaces, whose units have started on a node where the cluster
/// does not run them (rule T21).
pub const SECOND_COPIES_ATTRIBUTE: &str = "#second-copies";
/// The action that stops such a copy, and the meta-attribute by which the scheduler asks for it.
pub const END_COPY_ACTION: &str = "systole_end_copy";

/// The time for which a started unit can still fail its start: the longest that Pacemaker waits (rule T9).
pub const SETTLING_TIME: std::time::Duration = std::time::Duration::from_secs(2);
/// The parameter of a start that is to last that much longer than the job of its service.
pub const SETTLE_PARAMETER: &str = "CRM_meta_systole_settle";

/// Whether the agents of a class are systemd units. A `service` is one unless it resolves to an init script.
pub fn is_unit_class(class: &str) -> bool {
    ["systemd", "service"].iter().any(|unit| class.eq_ignore_ascii_case(unit))
}

/// A unit's state, without its job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    /// Active or reloading.
    Up,
    /// Starting, stopping, or waiting for an automatic restart.
    Changing,
    /// Inactive or failed.
    Down,
}

impl Activity {
    /// Reads `ActiveState` and `SubState` (org.freedesktop.systemd1(5)).
    pub fn parse(active_state: &str, sub_state: &str) -> Activity {
        match active_state {
            "active" | "reloading" | "refreshing" => Activity::Up,
            "activating" | "deactivating" => Activity::Changing,
            // `Restart=` has no job at first, and passes through `dead-before-auto-restart` or
            // `failed-before-auto-restart`, which are not `activating` (systemd's `src/core/service.c`).
            _ if sub_state.contains("auto-restart") => Activity::Changing,
            _ => Activity::Down,
        }
    }
}

/// The effect of a queued job on a unit that is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Job {
    /// There is no job, or one that leaves the unit down.
    None,
    Start,
}

impl Job {
    /// Reads a job's type, which is empty without a job. A type that we do not know may start the unit.
    pub fn parse(job_type: &str) -> Job {
        match job_type {
            "" | "stop" | "reload" | "verify-active" | "nop" => Job::None,
            _ => Job::Start,
        }
    }
}

/// A unit's state for the cluster's purposes. Only `Running` and `Stopped` may be reported to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    Running,
    /// Every action waits for the outcome.
    Changing,
    /// Down, but about to start. A probe or monitor waits for the outcome, and a stop cancels the job.
    Queued,
    Stopped,
}

/// Decides what a unit counts as. Both arguments must be from the same moment.
pub fn presence(activity: Activity, job: Job) -> Presence {
    match (activity, job) {
        (Activity::Up, _) => Presence::Running,
        (Activity::Changing, _) => Presence::Changing,
        (Activity::Down, Job::Start) if !flaw::has(Flaw::QueuedJobIgnored) => Presence::Queued,
        (Activity::Down, _) => Presence::Stopped,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_is_stopped_only_if_nothing_will_start_it() {
        for (active_state, sub_state, job_type, expected) in [
            ("inactive", "dead", "", Presence::Stopped),
            ("failed", "failed", "", Presence::Stopped),
            ("inactive", "dead", "stop", Presence::Stopped),
            ("inactive", "dead", "reload", Presence::Stopped),
            ("inactive", "dead", "start", Presence::Queued),
            ("failed", "failed", "restart", Presence::Queued),
            ("inactive", "dead", "reload-or-start", Presence::Queued),
            ("inactive", "dead-before-auto-restart", "", Presence::Changing),
            ("failed", "failed-before-auto-restart", "", Presence::Changing),
            ("activating", "auto-restart", "", Presence::Changing),
            ("deactivating", "stop-sigterm", "restart", Presence::Changing),
            ("active", "running", "stop", Presence::Running),
            ("reloading", "reload", "reload", Presence::Running),
        ] {
            let found = presence(Activity::parse(active_state, sub_state), Job::parse(job_type));
            assert_eq!(found, expected, "{active_state} ({sub_state}) with job '{job_type}'");
        }
    }
}
