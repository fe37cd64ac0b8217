// SPDX-License-Identifier: GPL-2.0-or-later
//! Evaluates fence device tests to decide whether each node could be fenced.

use super::{Device, Outcome, Step, TargetPlan, Trial, WATCHDOG};
use crate::lint::{self, Severity};
use model::WallTime;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// Estimated status queries per fencing action: an agent polls before, during and after powering off.
pub(crate) const STATUS_PER_ACTION: u64 = 4;

/// A problem that prevents fencing, or may.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub severity: Severity,
    /// The node to fence.
    pub target: String,
    pub text: String,
    pub remedy: &'static str,
    /// Whether this is the conclusion that the node cannot be fenced at all.
    pub is_final: bool,
}

/// Returns the problems that the tests reveal, most severe first. `addresses` holds each node's host names and IP
/// addresses.
pub fn evaluate(
    cib: &Element,
    now: WallTime,
    parts: &[TargetPlan],
    trials: &[Trial],
    addresses: &BTreeMap<String, BTreeSet<String>>,
) -> Vec<Problem> {
    let mut remarks = Vec::new();
    for part in parts {
        let evaluator = Evaluator { cib, now, target: &part.target, trials, addresses };
        for step in &part.steps {
            step.devices.iter().for_each(|device| evaluator.device(device, &mut remarks));
        }
        if !part.steps.iter().any(|step| evaluator.step_works(step)) {
            let text = if part.steps.is_empty() {
                "no fence device is configured for it".to_owned()
            } else {
                "no working device or level can fence it".to_owned()
            };
            let remedy = "provide a working fence device; until then, the node's resources are not recovered if it is lost";
            let (severity, target) = (Severity::Danger, part.target.clone());
            remarks.push(Problem { severity, target, text, remedy, is_final: true });
        }
    }
    remarks.sort_by_key(|remark| std::cmp::Reverse(remark.severity));
    remarks
}

struct Evaluator<'a> {
    cib: &'a Element,
    now: WallTime,
    target: &'a str,
    trials: &'a [Trial],
    addresses: &'a BTreeMap<String, BTreeSet<String>>,
}

impl<'a> Evaluator<'a> {
    fn of(&self, device: &str) -> impl Iterator<Item = &'a Trial> {
        let of_device = |trial: &&Trial| trial.target == self.target && trial.device == device;
        self.trials.iter().filter(of_device).collect::<Vec<_>>().into_iter()
    }

    /// Whether a node other than the target can use the device. A watchdog is used by the target itself.
    fn device_works(&self, device: &Device) -> bool {
        self.of(&device.id).any(|trial| {
            trial.outcome == Outcome::Works && (device.id == WATCHDOG || trial.host != self.target)
        })
    }

    fn step_works(&self, step: &Step) -> bool {
        !step.devices.is_empty() && step.devices.iter().all(|device| self.device_works(device))
    }

    fn remark(&self, severity: Severity, text: String, remedy: &'static str) -> Problem {
        Problem { severity, target: self.target.to_owned(), text, remedy, is_final: false }
    }

    fn device(&self, device: &Device, remarks: &mut Vec<Problem>) {
        let id = &device.id;
        let (mut works, mut failed) = (Vec::new(), BTreeMap::<&str, Vec<&str>>::new());
        for trial in self.of(id) {
            match &trial.outcome {
                Outcome::Works => works.push(trial),
                Outcome::Failed(why) => failed.entry(why).or_default().push(&trial.host),
                Outcome::Absent => {}
            }
        }
        const CHECK: &str =
            "check the device's address, credentials and plug, and that the node can reach it";
        let severity = if works.is_empty() { Severity::Danger } else { Severity::Warning };
        for (why, hosts) in failed {
            let text = format!("{id} failed when tested from {}: {why}", hosts.join(", "));
            remarks.push(self.remark(severity, text, CHECK));
        }
        if id != WATCHDOG && !works.is_empty() && works.iter().all(|trial| trial.host == self.target) {
            let text = format!("only {} itself can use {id}", self.target);
            const OTHERS: &str = "allow other nodes to use the device: check its location constraints and node-specific parameters";
            remarks.push(self.remark(Severity::Danger, text, OTHERS));
        }
        if let Some(address) = self.own_address(id) {
            let text = format!("{id} uses address {address}, which belongs to {} itself", self.target);
            const ELSEWHERE: &str =
                "configure the device's own address; the node's address is unreachable when the node fails";
            remarks.push(self.remark(Severity::Danger, text, ELSEWHERE));
        }
        let slowest = works.iter().map(|trial| trial.took_ms).max().unwrap_or(0);
        let allowed = lint::fencing_timeout_ms(self.cib, self.now, id);
        if slowest.saturating_mul(STATUS_PER_ACTION) > allowed {
            let (took, allowed) = (seconds(slowest), seconds(allowed));
            let text =
                format!("{id} took {took} for a status query, and the fencing timeout is only {allowed}");
            const LONGER: &str =
                "raise fencing-timeout, and pcmk_reboot_timeout and pcmk_off_timeout if they are set";
            remarks.push(self.remark(Severity::Warning, text, LONGER));
        }
    }

    /// Returns the device's configured address if it belongs to the target.
    fn own_address(&self, device: &str) -> Option<String> {
        let own = self.addresses.get(self.target)?;
        lint::device_addresses(self.cib, self.now, device).into_iter().find(|address| own.contains(address))
    }
}

/// Formats milliseconds as seconds, truncated to one decimal.
pub fn seconds(ms: u64) -> String {
    model::Interval::from_ms(ms - ms % 100).in_seconds(1)
}
