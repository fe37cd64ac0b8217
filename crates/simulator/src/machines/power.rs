// SPDX-License-Identifier: GPL-2.0-or-later
//! The power switch, and the fence agent that speaks with it.

use super::agents::AGENT;
use super::{Due, Machines};
use crate::AnyEvent;
use ::agents::{Description, End, Outcome, fence, fence_lab};
use fenced::core::{Capabilities, Effect, Event, Run};
use messages::fencer::{ActionResult, SbdState};
use model::{ExecStatus, Instant, Now};
use std::time::Duration;

/// How long the power switch takes.
const SWITCH: Duration = Duration::from_millis(500);

impl Machines {
    pub(super) fn fence_agent(&mut self, now: Now, effect: Effect) -> Vec<(Duration, AnyEvent)> {
        match effect {
            Effect::Describe { .. } => {
                let described = Description::parse(fence_lab::METADATA).map_err(|error| error.to_string());
                let known = described.map(|description| Capabilities::from(&description));
                vec![(AGENT, Box::new(Event::Described(known)))]
            }
            Effect::Run(run) => self.switch(now.instant, &run),
            // Simulated machines have no SBD.
            Effect::InspectSbd => vec![(AGENT, Box::new(Event::SbdInspected(SbdState::Absent)))],
            Effect::SaveWatchdogs(_) => vec![(AGENT, Box::new(Event::WatchdogsSaved(Ok(()))))],
        }
    }

    fn switch(&mut self, now: Instant, run: &Run) -> Vec<(Duration, AnyEvent)> {
        let cuts = matches!(run.action.as_str(), "off" | "reboot");
        let target = run.target.as_deref().unwrap_or_default();
        let takes = self.slow_switch.get(target).copied().filter(|_| cuts).unwrap_or(SWITCH);
        let is_done = !cuts || self.cut_power(now, target, takes, run.action == "reboot");
        let limit = Duration::from_secs(u64::from(run.timeout_s));
        let is_late = !limit.is_zero() && takes > limit;
        let (end, stderr) = match (is_late, is_done) {
            (true, _) => (End::TimedOut, ""),
            (false, true) => (End::Exited(0), ""),
            (false, false) => (End::Exited(1), "the relay is stuck"),
        };
        let outcome = Outcome { pid: Some(1001), end, stdout: String::new(), stderr: stderr.to_owned() };
        let event = match fence::invocation(&self.finder, &run.call(&run.parameters)) {
            Ok(invocation) => Event::exited(&invocation, outcome),
            Err(error) => {
                let result = ActionResult::not_done(ExecStatus::NotInstalled, error.to_string());
                Event::Exited { pid: None, result }
            }
        };
        vec![(if is_late { limit } else { takes }, Box::new(event))]
    }

    /// The switch is told to cut a node's power; whether it will. It does so in its own time, even if nobody waits any more.
    fn cut_power(&mut self, now: Instant, node: &str, takes: Duration, reboots: bool) -> bool {
        if let Some(left) = self.stuck.get_mut(node).filter(|left| **left > 0) {
            *left -= 1;
            return false;
        }
        if !self.lying_switch.contains(node) {
            let back_after = self.reboot_takes.filter(|_| reboots);
            self.later(now + takes / 2, Due::PowerCut { node: node.to_owned(), back_after });
            self.later(now + takes, Due::Confirm { node: node.to_owned() });
        }
        true
    }
}
