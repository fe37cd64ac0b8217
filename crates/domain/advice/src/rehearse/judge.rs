// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether what was tried is enough to fence a node.

use super::{Outcome, Part, Prop, Step, Trial, WATCHDOG};
use crate::lint::{self, Severity};
use model::WallTime;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// A fence agent that turns a node off asks for its status before, while it waits, and after.
const STATUS_PER_ACTION: u64 = 4;

/// Something that would keep fencing from working, or may.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// How bad it is.
    pub severity: Severity,
    /// The node that is to be fenced.
    pub target: String,
    /// What is wrong.
    pub text: String,
    /// How to mend it.
    pub remedy: &'static str,
    /// As it is, nothing would fence the node.
    pub is_final: bool,
}

/// What there is to say about trials. `addresses`: by which names and addresses each node is known.
pub fn judge(
    cib: &Element,
    now: WallTime,
    parts: &[Part],
    trials: &[Trial],
    addresses: &BTreeMap<String, BTreeSet<String>>,
) -> Vec<Remark> {
    let mut remarks = Vec::new();
    for part in parts {
        let judged = Judged { cib, now, target: &part.target, trials, addresses };
        for step in &part.steps {
            step.devices.iter().for_each(|device| judged.device(device, &mut remarks));
        }
        if !part.steps.iter().any(|step| judged.step_works(step)) {
            let text = if part.steps.is_empty() {
                "there is no device for it".to_owned()
            } else {
                "nothing there is would fence it".to_owned()
            };
            let remedy = "until one of its devices works, nothing it may run is recovered when it is lost";
            let (severity, target) = (Severity::Danger, part.target.clone());
            remarks.push(Remark { severity, target, text, remedy, is_final: true });
        }
    }
    remarks.sort_by_key(|remark| std::cmp::Reverse(remark.severity));
    remarks
}

struct Judged<'a> {
    cib: &'a Element,
    now: WallTime,
    target: &'a str,
    trials: &'a [Trial],
    addresses: &'a BTreeMap<String, BTreeSet<String>>,
}

impl<'a> Judged<'a> {
    fn of(&self, device: &str) -> impl Iterator<Item = &'a Trial> {
        let of_device = |trial: &&Trial| trial.target == self.target && trial.device == device;
        self.trials.iter().filter(of_device).collect::<Vec<_>>().into_iter()
    }

    /// A device must be usable by somebody else than the target; its watchdog is its own.
    fn device_works(&self, device: &Prop) -> bool {
        self.of(&device.id).any(|trial| {
            trial.outcome == Outcome::Works && (device.id == WATCHDOG || trial.host != self.target)
        })
    }

    fn step_works(&self, step: &Step) -> bool {
        !step.devices.is_empty() && step.devices.iter().all(|device| self.device_works(device))
    }

    fn remark(&self, severity: Severity, text: String, remedy: &'static str) -> Remark {
        Remark { severity, target: self.target.to_owned(), text, remedy, is_final: false }
    }

    fn device(&self, device: &Prop, remarks: &mut Vec<Remark>) {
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
            "look at its address, login, keys and plug in the configuration, and whether the node reaches it";
        let severity = if works.is_empty() { Severity::Danger } else { Severity::Warning };
        for (why, hosts) in failed {
            let text = format!("{id} does not answer {}: {why}", hosts.join(", "));
            remarks.push(self.remark(severity, text, CHECK));
        }
        if id != WATCHDOG && !works.is_empty() && works.iter().all(|trial| trial.host == self.target) {
            let text = format!("only {} itself can use {id}", self.target);
            const OTHERS: &str =
                "let other nodes use it: a location constraint, or its parameters there, keep them from it";
            remarks.push(self.remark(Severity::Danger, text, OTHERS));
        }
        if let Some(address) = self.own_address(id) {
            let text = format!("{id} is reached at {address}, which is {} itself", self.target);
            const ELSEWHERE: &str =
                "give the address of the device: what runs on the node is gone when it is needed";
            remarks.push(self.remark(Severity::Danger, text, ELSEWHERE));
        }
        let slowest = works.iter().map(|trial| trial.took_ms).max().unwrap_or(0);
        let allowed = lint::fencing_timeout_ms(self.cib, self.now, id);
        if slowest.saturating_mul(STATUS_PER_ACTION) > allowed {
            let (took, allowed) = (seconds(slowest), seconds(allowed));
            let text = format!("{id} needs {took} to tell a status, and has {allowed} for all of fencing");
            const LONGER: &str =
                "raise fencing-timeout, and pcmk_reboot_timeout and pcmk_off_timeout if they are set";
            remarks.push(self.remark(Severity::Warning, text, LONGER));
        }
    }

    /// The address that a device is told, if it is one of the target.
    fn own_address(&self, device: &str) -> Option<String> {
        let own = self.addresses.get(self.target)?;
        lint::device_addresses(self.cib, self.now, device).into_iter().find(|address| own.contains(address))
    }
}

/// A span, as reports have it.
pub fn seconds(ms: u64) -> String {
    format!("{}.{} s", ms / 1000, ms % 1000 / 100)
}
