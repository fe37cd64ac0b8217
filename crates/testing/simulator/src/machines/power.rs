// SPDX-License-Identifier: GPL-2.0-or-later
//! Fence devices and their agents: the power switch, two power strips, a storage fabric, and the disk of SBD.

use super::agents::AGENT;
use super::{Due, Machines, What};
use crate::AnyEvent;
use crate::fault::Part;
use crate::topology::{Feature, RENAMED};
use crate::workload::{FABRIC_AGENT, STRIPS};
use crate::world::WATCHDOG_S;
use ::agents::{Description, End, Outcome, fence, fence_lab};
use fenced::core::{Capabilities, Effect, Event, Run};
use messages::fencer::{ActionResult, Announcement};
use model::reset_time::{DiskTimeouts, Timeouts};
use model::witness::VERDICT_TIMEOUT;
use model::{ExecStatus, Instant, Now};
use std::time::Duration;

/// The default duration of a power switch action.
const SWITCH: Duration = Duration::from_millis(500);

/// The time in which a node learns of a loss of quorum, as with Corosync's defaults on three nodes.
const UNCERTAINTY_S: u32 = 9;
/// `msgwait` of the SBD disk.
const MSGWAIT: Duration = Duration::from_secs(2 * WATCHDOG_S as u64);

/// As with `fence_scsi`, a node is unfenced automatically, and by itself.
const FABRIC_METADATA: &str = r#"<resource-agent name="fence_fabric"><parameters><parameter name="plug"/></parameters><actions>
<action name="on" automatic="1" on_target="1"/><action name="off"/><action name="monitor"/></actions></resource-agent>"#;

impl Machines {
    pub(super) fn fence_agent(&mut self, now: Now, node: &str, effect: Effect) -> Vec<(Duration, AnyEvent)> {
        let is_reading =
            matches!(effect, Effect::InspectSbd | Effect::ReadTimeouts(_) | Effect::InspectLeases);
        let late = if is_reading { self.lateness(node, Part::Readings, now.instant.elapsed()) } else { None };
        let late = late.unwrap_or_default();
        match effect {
            Effect::Describe { agent } => {
                let metadata = if agent == FABRIC_AGENT { FABRIC_METADATA } else { fence_lab::METADATA };
                let described = Description::parse(metadata).map_err(|error| error.to_string());
                let known = described.map(|description| Capabilities::from(&description));
                vec![(AGENT, Box::new(Event::Described(known)))]
            }
            Effect::Run(run) => self.run_device(now.instant, node, &run),
            Effect::InspectSbd => vec![(AGENT + late, Box::new(Event::SbdInspected(self.sbd_state(node))))],
            Effect::ReadTimeouts(_) => {
                let disk = DiskTimeouts { watchdog_s: WATCHDOG_S, msgwait_s: 2 * WATCHDOG_S };
                let disk = self.topology.has(Feature::SbdDisk).then_some(disk);
                let longer = self.verdict_waits.get(node).map(|wait| wait.saturating_sub(VERDICT_TIMEOUT));
                let uncertainty_s =
                    UNCERTAINTY_S + u32::try_from(longer.unwrap_or_default().as_secs()).unwrap_or(0);
                let timeouts = Timeouts { uncertainty_s, disk, ..Timeouts::default() };
                vec![(AGENT + late, Box::new(Event::TimeoutsRead(timeouts)))]
            }
            // The world knows which action the agent has begun.
            Effect::Kill(_) => Vec::new(),
            Effect::InspectLeases => {
                vec![(late, Box::new(Event::LeasesInspected(self.lease_reports.get(node).cloned())))]
            }
            Effect::SaveWatchdogs(list) => {
                let saved = if self.full_disks.contains(node) {
                    Err("No space left on device".to_owned())
                } else {
                    self.saved_watchdogs.insert(node.to_owned(), Announcement::list_from_xml(&list));
                    Ok(())
                };
                vec![(AGENT, Box::new(Event::WatchdogsSaved(saved)))]
            }
        }
    }

    /// Begins a device's action on `node`. Returns how long it takes, and whether it succeeds.
    fn operate(&mut self, now: Instant, node: &str, run: &Run) -> (Duration, bool) {
        let target = run.target.as_deref().unwrap_or_default().trim_end_matches(RENAMED);
        let is_strip = STRIPS.contains(&run.device.as_str());
        match (run.agent.as_str(), run.action.as_str()) {
            ("fence_disks", _) if !self.reaches_sbd_disk(node) => return (SWITCH, false),
            ("fence_disks", "off" | "reboot") => {
                self.poisoned.insert(target.to_owned());
                return (MSGWAIT, true);
            }
            (FABRIC_AGENT, "off") => _ = self.detached.insert(target.to_owned()),
            (FABRIC_AGENT, "on") if target == node => {
                self.detached.remove(target);
                self.fact(now, target, What::Unfenced);
            }
            (FABRIC_AGENT, "on") => return (SWITCH, false),
            (_, "off") if is_strip => {
                self.later(
                    now + SWITCH / 2,
                    Due::Outlet { node: target.to_owned(), strip: run.device.clone() },
                );
            }
            // The other strip keeps the node running.
            (_, "reboot") if is_strip => {}
            (_, "off" | "reboot") => {
                let takes = self.slow_switch.get(target).copied().unwrap_or(SWITCH);
                return (takes, self.cut_power(now, target, takes, run.action == "reboot"));
            }
            (_, "status") if !is_strip && self.stuck.get(target).is_some_and(|left| *left > 0) => {
                return (SWITCH, false);
            }
            (_, "on") => {
                self.outlets_off.remove(&(target.to_owned(), run.device.clone()));
                let reboot = self.reboot_takes.filter(|_| !self.has_power(target));
                self.switched_on.extend(reboot.map(|takes| (target.to_owned(), takes)));
            }
            _ => {}
        }
        (SWITCH, true)
    }

    /// A node has a power supply at each strip, and runs until both are off.
    pub(super) fn outlet_off(&mut self, at: Instant, node: String, strip: String) {
        self.outlets_off.insert((node.clone(), strip));
        if self.has_no_outlet(&node) {
            self.later(at, Due::PowerCut { node: node.clone(), back_after: None });
            self.later(at + SWITCH / 2, Due::Confirm { node });
        }
    }

    fn has_no_outlet(&self, node: &str) -> bool {
        self.outlets_off.iter().filter(|(off, _)| off == node).count() == STRIPS.len()
    }

    /// An administrator who starts a node switches its outlets on, if it has none.
    pub(super) fn restore_power(&mut self, node: &str) {
        if self.has_no_outlet(node) {
            self.outlets_off.retain(|(off, _)| off != node);
        }
    }

    fn run_device(&mut self, now: Instant, node: &str, run: &Run) -> Vec<(Duration, AnyEvent)> {
        let (takes, is_done) = self.operate(now, node, run);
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

    /// Begins cutting a node's power, and returns whether that will succeed. The switch completes even after a timeout.
    fn cut_power(&mut self, now: Instant, node: &str, takes: Duration, reboots: bool) -> bool {
        self.fence_targets.insert(node.to_owned());
        if let Some(left) = self.stuck.get_mut(node).filter(|left| **left > 0) {
            *left -= 1;
            self.switch_failed.insert(node.to_owned());
            return false;
        }
        self.switch_failed.remove(node);
        if !self.lying_switch.contains(node) {
            let back_after = self.reboot_takes.filter(|_| reboots);
            self.later(now + takes / 2, Due::PowerCut { node: node.to_owned(), back_after });
            self.later(now + takes, Due::Confirm { node: node.to_owned() });
        }
        !self.misreporting_switch.contains(node)
    }
}
