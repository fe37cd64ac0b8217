// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports a sick disk, exhausted memory, a wrong clock and unsafe SBD timeouts, in the log and as node attributes.
//! No decision depends on them.

use crate::core::context::SicknessReporter;
use crate::core::daemons::Attribute;
use messages::controller::Envelope;
use messages::core::Level;
use model::sbd::reset_within_s;
use model::sickness::{CLOCK_PROBLEM, DISK_PROBLEM, MEMORY_PROBLEM, SBD_PROBLEM};
use model::{Instant, Now, lenient};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

/// The payload of a `node-info` request that asks for the time, and the attribute of the reply.
const TIME: &str = "systole_time";
/// A slower reply says too little about the DC's clock.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(1);
/// The least skew that is reported, and the least change of it: each new value aborts the transition.
const SKEW_STEP_S: u64 = 5;
/// The error from the round trip and from whole seconds.
const SKEW_ERROR_S: u64 = 2;
/// How long an OOM kill is reported: two of the 5-minute checks that monitoring systems make by default.
const OOM_REPORT_MINUTES: u64 = 10;

/// The condition of the machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checkup {
    pub disk_problem: Option<String>,
    /// The kernel's count since the boot.
    pub oom_kills: Option<u64>,
    /// `None` without SBD, or if a value cannot be read.
    pub sbd: Option<SbdTimeouts>,
}

/// The values in effect for [`reset_within_s`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SbdTimeouts {
    pub watchdog_s: u32,
    /// `None` without disks.
    pub msgwait_s: Option<u32>,
    pub uncertainty_s: u32,
}

impl SbdTimeouts {
    /// `option` is `fencing-watchdog-timeout`.
    fn problem(self, option: Option<&str>) -> Option<String> {
        let SbdTimeouts { watchdog_s, msgwait_s, uncertainty_s } = self;
        let (name, wait_s) = match msgwait_s {
            Some(msgwait_s) => ("msgwait", msgwait_s.into()),
            None => {
                let configured_ms = u64::try_from(lenient::timeout_ms(option?)?);
                (
                    "stonith-watchdog-timeout",
                    configured_ms.map_or(2 * u64::from(watchdog_s), |ms| ms.div_ceil(1000)),
                )
            }
        };
        let needed_s = reset_within_s(watchdog_s, uncertainty_s);
        (wait_s < needed_s.into()).then(|| format!(
            "{name} is {wait_s} s, but a reset can take {needed_s} s (watchdog: {watchdog_s} s, loss of quorum: {uncertainty_s} s)"))
    }
}

#[derive(Debug, Default)]
pub(in crate::core) struct Sickness {
    /// By attribute name.
    published: BTreeMap<&'static str, Option<String>>,
    /// The reference and the time of the last request for the DC's clock.
    asked: Option<(String, Instant)>,
    /// The reported lead of the local clock.
    lead_s: i64,
    oom_kills: Option<u64>,
    /// When that count was last seen to rise.
    oom_killed_at: Option<Instant>,
}

impl Sickness {
    /// Kills before the first checkup have no known age, and are not reported.
    fn memory_problem(&mut self, oom_kills: Option<u64>, now: Instant) -> Option<String> {
        if self.oom_kills.is_some() && oom_kills > self.oom_kills {
            self.oom_killed_at = Some(now);
        }
        self.oom_kills = oom_kills.or(self.oom_kills);
        (now.since(self.oom_killed_at?).as_secs() < OOM_REPORT_MINUTES * 60)
            .then(|| format!("the OOM killer has ended a process in the last {OOM_REPORT_MINUTES} minutes"))
    }
}

/// Adds this node's time to a reply, if the request asks for it.
pub(in crate::core) fn add_time(request: &Envelope, reply: &mut Element, now: Now) {
    if request.payload.as_ref().is_some_and(|payload| payload.name() == TIME) {
        reply.set_attr(TIME, now.wall.secs);
    }
}

impl SicknessReporter<'_> {
    pub fn examined(&mut self, checkup: Checkup) {
        if self.view.shutting_down {
            return;
        }
        self.publish(DISK_PROBLEM, checkup.disk_problem);
        let memory_problem = self.sickness.memory_problem(checkup.oom_kills, self.io.now.instant);
        self.publish(MEMORY_PROBLEM, memory_problem);
        if let Some(sbd) = checkup.sbd {
            self.publish(SBD_PROBLEM, sbd.problem(self.view.options.watchdog_timeout.as_deref()));
        }
        match self.view.dc_name() {
            Some(dc) if self.view.is_local(&dc) => self.measured(0),
            Some(dc) => {
                let request = self
                    .io
                    .request("node-info", "crmd", "crmd")
                    .to_host(&dc)
                    .with_payload(Element::new(TIME));
                self.io.send(&request, "compare_clocks");
                self.sickness.asked = Some((request.reference, self.io.now.instant));
            }
            None => {}
        }
    }

    /// Handles any reply of a controller. A DC that does not tell its time leaves nothing to report.
    pub fn answered(&mut self, reply: &Envelope) {
        let (asked, now) =
            (self.sickness.asked.take_if(|(reference, _)| *reference == reply.reference), self.io.now);
        if asked.is_some_and(|(_, at)| now.instant.since(at) <= ROUND_TRIP_MAX) {
            let time_s = reply.payload.as_ref().and_then(|data| data.attr(TIME)?.parse().ok());
            self.measured(time_s.map_or(0, |time_s| now.wall.secs.saturating_sub(time_s)));
        }
    }

    fn measured(&mut self, lead_s: i64) {
        let reported_s = &mut self.sickness.lead_s;
        if lead_s.unsigned_abs() <= SKEW_ERROR_S {
            *reported_s = 0;
        } else if lead_s.abs_diff(*reported_s) >= SKEW_STEP_S {
            *reported_s = lead_s;
        }
        let (skew_s, direction) =
            (reported_s.unsigned_abs(), if *reported_s > 0 { "ahead of" } else { "behind" });
        self.publish(
            CLOCK_PROBLEM,
            (skew_s > 0).then(|| format!("its clock is {skew_s} s {direction} the DC's")),
        );
    }

    /// A problem is sent each time, because the node's attributes may have been erased.
    fn publish(&mut self, name: &'static str, problem: Option<String>) {
        let (local, before) = (self.view.local_name(), self.sickness.published.insert(name, problem.clone()));
        if let Some(problem) = problem {
            if before.flatten().as_ref() != Some(&problem) {
                self.io.log(Level::Warning, format!("Node {local} has a problem: {problem}"));
            }
            self.attrd().set(&[Attribute::set(&local, name, &problem)]);
        } else if before.map_or(self.view.config.respawned, |before| before.is_some()) {
            self.attrd().set(&[Attribute::unset(&local, name)]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_oom_kill_is_reported_and_only_for_a_while() {
        let mut sickness = Sickness::default();
        for (at_s, kills, is_reported) in [
            (0, Some(3), false),
            (30, None, false),
            (60, Some(4), true),
            (630, Some(4), true),
            (660, Some(4), false),
        ] {
            let now = Instant::default() + Duration::from_secs(at_s);
            assert_eq!(sickness.memory_problem(kills, now).is_some(), is_reported, "at {at_s} s");
        }
    }

    #[test]
    fn the_wait_must_cover_the_watchdog_and_the_loss_of_quorum() {
        for (msgwait_s, option, is_safe) in [
            (None, Some("18s"), false),
            (None, Some("19s"), true),
            (None, Some("-1"), false),
            (None, None, true),
            (Some(18), Some("60s"), false),
            (Some(19), None, true),
        ] {
            let problem = SbdTimeouts { watchdog_s: 5, msgwait_s, uncertainty_s: 9 }.problem(option);
            assert_eq!(problem.is_none(), is_safe, "{msgwait_s:?} {option:?}");
        }
    }
}
