// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds out whether a failed reboot may have reset its target, which then needs time to boot (rule F6).
//!
//! An agent reports the same error whether it could not reach its device, or gave up waiting for it. So the DC asks the target's
//! devices for its status after each failure. One that answered both before and after an attempt was within reach, and may have
//! acted. A single answer shows only that the device is back.

use crate::core::daemons::Fencer;
use crate::core::timer::{DEVICE_CHECK_TIMEOUT, FENCER_TIMEOUT_MARGIN, FENCING_BOOT_PAUSE};
use crate::core::{Io, View};
use messages::core::{Level, Service};
use messages::fencer::{Command, QueryReply, Reply, Request, SupportFlags, WATCHDOG_ID};
use model::{ExecStatus, Flaw, Instant, flaw};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The exit code of `status` for a target that is off.
const STATUS_OFF: i32 = 2;

#[derive(Debug)]
enum Progress {
    /// The fencer has yet to list the target's devices.
    Listing {
        call: i32,
        deadline: Instant,
    },
    /// These calls to devices are open, and the others have failed.
    Asking {
        calls: BTreeSet<i32>,
        deadline: Instant,
    },
    Answered,
    Unanswered,
}

/// The check after a target's last failure.
#[derive(Debug)]
struct Check {
    /// The number of that failure in its series.
    failure: u32,
    failed_at: Instant,
    /// A device answered after the failure before.
    was_in_reach: bool,
    progress: Progress,
}

#[derive(Debug, Default)]
pub(in crate::core) struct DeviceChecks {
    by_target: BTreeMap<String, Check>,
    /// The time until which a target of the latest transition may be booting. A retry would reset it, whichever target it is for.
    boot_deadline: Option<Instant>,
}

impl DeviceChecks {
    /// Begins the check of a target whose failure has just been counted.
    pub(super) fn begin(&mut self, io: &mut Io, fencer: &Fencer, target: &str) {
        if !fencer.is_connected() || flaw::has(Flaw::RetryResetsBootingNode) {
            return;
        }
        let failure = fencer.failures.of(target).map_or(0, |series| series.count);
        let was_in_reach = self.by_target.get(target).is_some_and(|last| {
            matches!(last.progress, Progress::Answered) && last.failure.checked_add(1) == Some(failure)
        });
        let query = Request::Query { target: Some(target.to_owned()), action: Some("reboot".to_owned()) };
        let progress = Progress::Listing { call: ask(io, query), deadline: answer_due(io) };
        let check = Check { failure, failed_at: io.now.instant, was_in_reach, progress };
        self.by_target.insert(target.to_owned(), check);
    }

    /// Handles a reply of the fencer, if it belongs to a check.
    pub fn answered(&mut self, io: &mut Io, view: &View, reply: &Reply, message: &Element) {
        for (target, check) in &mut self.by_target {
            let Some(next) = check.progress.after(io, view, target, reply, message) else { continue };
            if matches!(next, Progress::Answered) && check.was_in_reach {
                self.boot_deadline = self.boot_deadline.max(Some(check.failed_at + FENCING_BOOT_PAUSE));
                let text = format!(
                    "Postponing the next attempt to fence {target} by {} minutes: its device may have reset it despite the failure",
                    FENCING_BOOT_PAUSE.as_secs() / 60
                );
                io.log(Level::Warning, text);
            }
            check.progress = next;
        }
    }

    pub(super) fn boot_deadline(&self) -> Option<Instant> {
        self.boot_deadline
    }

    /// Returns the time by which the open checks have ended; `None` if there are none.
    pub(super) fn answer_deadline(&self) -> Option<Instant> {
        self.by_target.values().filter_map(|check| check.progress.deadline()).max()
    }

    /// Drops the waits: the new transition either attempts the fencing again, or no longer needs it.
    pub(super) fn transition_began(&mut self) {
        self.boot_deadline = None;
        self.drop_open();
    }

    pub(super) fn fencer_lost(&mut self) {
        self.drop_open();
    }

    fn drop_open(&mut self) {
        self.by_target.retain(|_, check| check.progress.deadline().is_none());
    }
}

impl Progress {
    fn deadline(&self) -> Option<Instant> {
        match *self {
            Progress::Listing { deadline, .. } | Progress::Asking { deadline, .. } => Some(deadline),
            Progress::Answered | Progress::Unanswered => None,
        }
    }

    /// Returns the next state, if a reply leads to one.
    fn after(
        &mut self,
        io: &mut Io,
        view: &View,
        target: &str,
        reply: &Reply,
        message: &Element,
    ) -> Option<Progress> {
        match self {
            Progress::Listing { call, .. } if *call == reply.call_id => {
                Some(ask_devices(io, view, target, message))
            }
            Progress::Asking { calls, .. } if calls.contains(&reply.call_id) => {
                calls.remove(&reply.call_id);
                let result = &reply.result;
                if result.is_ok() || result.status == ExecStatus::Done && result.exit.value() == STATUS_OFF {
                    return Some(Progress::Answered);
                }
                calls.is_empty().then_some(Progress::Unanswered)
            }
            _ => None,
        }
    }
}

/// Asks the devices that the fencer has listed.
fn ask_devices(io: &mut Io, view: &View, target: &str, listing: &Element) -> Progress {
    let devices = QueryReply::from_xml(listing).map(|reply| reply.devices).unwrap_or_default();
    if devices.is_empty() && view.options.watchdog_timeout.is_none() {
        // Only another node can use the device, so nothing shows that it has not acted. A watchdog resets no node that is booting.
        return Progress::Answered;
    }
    let host = view.local_name().to_string();
    let mut calls = BTreeSet::new();
    for device in devices.into_iter().filter(|device| device.id != WATCHDOG_ID) {
        let action = if device.flags.has(SupportFlags::STATUS) { "status" } else { "monitor" }.to_owned();
        let (host, target) = (host.clone(), target.to_owned());
        calls.insert(ask(io, Request::Rehearse { host, device: device.id, action, target }));
    }
    if calls.is_empty() { Progress::Unanswered } else { Progress::Asking { calls, deadline: answer_due(io) } }
}

/// Sends a request whose reply comes as an event, and returns the call's number.
fn ask(io: &mut Io, request: Request) -> i32 {
    let call = io.next_call();
    let timeout_s = u32::try_from(DEVICE_CHECK_TIMEOUT.as_secs()).unwrap_or(u32::MAX);
    io.call_numbered(Service::Fenced, call, false, Command::new(request, call, 0, timeout_s).to_xml());
    call
}

fn answer_due(io: &Io) -> Instant {
    io.now.instant + DEVICE_CHECK_TIMEOUT + FENCER_TIMEOUT_MARGIN
}
