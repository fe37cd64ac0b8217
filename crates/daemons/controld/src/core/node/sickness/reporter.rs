// SPDX-License-Identifier: GPL-2.0-or-later
//! Publishes the findings of each checkup.

use super::{Checkup, REPORT_MINUTES, ROUND_TRIP_MAX, SKEW_ERROR_S, SKEW_STEP_S, TIME};
use crate::core::context::SicknessReporter;
use crate::core::daemons::Attribute;
use messages::controller::Envelope;
use messages::core::Level;
use model::sickness::{CLOCK_PROBLEM, DISK_PROBLEM, MEMORY_PROBLEM, SBD_PROBLEM, TOKEN_PROBLEM};
use xml::Element;

impl SicknessReporter<'_> {
    pub fn examined(&mut self, checkup: Checkup) {
        if self.view.shutting_down {
            return;
        }
        self.publish(DISK_PROBLEM, checkup.disk_problem);
        let (now, period) = (self.io.now.instant, format!("in the last {REPORT_MINUTES} minutes"));
        let has_killed = self.sickness.oom_kills.is_recent(checkup.oom_kills, now);
        self.publish(
            MEMORY_PROBLEM,
            has_killed.then(|| format!("the OOM killer has ended a process {period}")),
        );
        if checkup.last_pause.is_some() {
            let has_paused = self.sickness.pauses.is_recent(checkup.last_pause, now);
            let problem =
                format!("Corosync has paused for half its token timeout {period}; run systole tune");
            self.publish(TOKEN_PROBLEM, has_paused.then_some(problem));
        }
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
