// SPDX-License-Identifier: GPL-2.0-or-later
//! Advances an operation after a peer's result: to the next device, to the next level, or to its end.

use super::Fencer;
use super::operation::{Operation, Phase};
use super::timers::Timer;
use messages::core::Level;
use messages::fencer::{ActionResult, FenceReply};
use model::{ExecStatus, Now};
use xml::Element;

impl Fencer {
    /// Handles a peer's result for one step, or the broadcast result of an operation.
    pub(super) fn fence_answered(&mut self, from: &str, reply: &FenceReply, message: &Element, now: Now) {
        if reply.is_broadcast {
            self.result_received(from, reply, message, now);
            return;
        }
        let id = &reply.remote_op;
        if self.rehearsed(id, &reply.result) {
            return;
        }
        let Some(operation) = self.operations.get_mut(id).filter(|operation| operation.is_owner) else {
            let text = format!("Received peer result of unknown or expired operation {id}");
            self.log(Level::Info, text);
            return;
        };
        // A late success counts even if the step has been delegated again.
        let is_late_success = reply.result.is_ok() && operation.overdue.iter().any(|peer| peer == from);
        if operation.is_ending || !(operation.asked.as_deref() == Some(from) || is_late_success) {
            let text = format!("Result of {from} for operation {} arrived too late", operation.short_id());
            self.log(Level::Notice, text);
            return;
        }
        let expected = operation.devices.front().filter(|_| operation.has_levels());
        if let (Some(expected), Some(device)) = (expected, &reply.device)
            && expected != device
        {
            let text = format!("Received outdated reply for device {device} (instead of {expected})");
            self.log(Level::Error, text);
            return;
        }
        self.timers.clear(&Timer::OnePeer(id.clone()));
        self.timers.clear(&Timer::SelfFencing(id.clone()));
        operation.result = reply.result.clone();
        if reply.result.status != ExecStatus::NoFenceDevice {
            operation.delegate = Some(from.to_owned());
        }
        let (level, text) = step_text(operation, reply);
        self.log(level, text);
        self.act_on_result(id, now);
    }

    pub(super) fn act_on_result(&mut self, id: &str, now: Now) {
        let Some(operation) = self.operations.get_mut(id) else { return };
        let (ok, result) = (operation.result.is_ok(), operation.result.clone());
        if operation.has_levels() {
            if ok || operation.phase == Phase::On {
                if self.device_done(id, now) {
                    self.delegate_to_peer(id, now);
                }
            } else if self.advance_level(id) {
                self.delegate_to_peer(id, now);
            } else {
                self.end(id, result, now);
            }
        } else if ok || operation.result.status == ExecStatus::Timeout {
            // A timeout leaves no time for other peers.
            self.end(id, result, now);
        } else {
            self.delegate_to_peer(id, now);
        }
    }

    /// Completes a device of the level. Returns whether another remains; otherwise ends the operation with success.
    pub(super) fn device_done(&mut self, id: &str, now: Now) -> bool {
        let Some(operation) = self.operations.get_mut(id) else { return false };
        let before = operation.phase;
        let more = operation.next_device();
        let turned = (before == Phase::Off && operation.phase == Phase::On).then(|| {
            format!(
                "Remapped 'off' targeting {} complete, remapping to 'on' for {} | id={}",
                operation.target,
                operation.client_name(),
                operation.short_id()
            )
        });
        if let Some(text) = turned {
            self.log(Level::Info, text);
        }
        if !more {
            self.end(id, ActionResult::ok(), now);
        }
        more
    }

    /// Undoes any remapping and advances to the next level. Returns false if there is none.
    pub(super) fn advance_level(&mut self, id: &str) -> bool {
        self.undo_remapping(id);
        let Some(operation) = self.operations.get_mut(id) else { return false };
        let advanced = operation.next_level(&self.topology);
        let text = (operation.phase == Phase::Off).then(|| {
            let (target, id) = (&operation.target, operation.short_id());
            format!("Remapping multiple-device reboot targeting {target} to 'off' | id={id}")
        });
        text.into_iter().for_each(|text| self.log(Level::Info, text));
        advanced
    }

    /// Restores the requested action of a remapped reboot.
    pub(super) fn undo_remapping(&mut self, id: &str) {
        let Some(operation) = self.operations.get_mut(id) else { return };
        if std::mem::replace(&mut operation.phase, Phase::Requested) != Phase::Requested {
            let (target, client, id) = (&operation.target, operation.client_name(), operation.short_id());
            let text = format!("Undoing remap of reboot targeting {target} for {client} | id={id}");
            self.log(Level::Info, text);
        }
    }

    /// Whether the current device must not or cannot turn the target back on, according to its local definition.
    pub(super) fn stays_off(&mut self, id: &str) -> bool {
        let Some(operation) = self.operations.get(id) else { return false };
        let (Some(device_id), target) = (operation.devices.front().cloned(), operation.target.clone()) else {
            return false;
        };
        let device = self.devices.get(&device_id);
        let reboot = device.and_then(|device| device.parameters.get("pcmk_reboot_action"));
        let can = device.is_some_and(|device| device.flags.has(messages::fencer::SupportFlags::ON));
        let why = if reboot.is_some_and(|action| action == "off") {
            "the device is configured to stay off (pcmk_reboot_action='off')"
        } else if !can {
            "the agent doesn't support 'on'"
        } else {
            return false;
        };
        self.log(Level::Info, format!("Not turning {target} back on using {device_id} because {why}"));
        true
    }
}

/// Returns the log message for a step's result.
fn step_text(operation: &Operation, reply: &FenceReply) -> (Level, String) {
    let (target, status) = (&operation.target, status_text(&reply.result));
    let reason = reply.result.reason.as_deref();
    if operation.phase == Phase::On && !reply.result.is_ok() {
        let device = reply.device.as_deref().unwrap_or("device");
        let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
        let text = format!(
            "Ignoring {device} 'on' failure ({status}{reason}) targeting {target} after successful 'off'"
        );
        return (Level::Warning, text);
    }
    let using = reply.device.as_ref().map(|device| format!(" using {device}")).unwrap_or_default();
    let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
    let text = format!(
        "Action '{}' targeting {target}{using} on behalf of {}@{}: {}{reason}",
        operation.action(),
        operation.client_name(),
        operation.origin,
        if reply.result.is_ok() { "complete" } else { status }
    );
    (Level::Notice, text)
}

fn status_text(result: &ActionResult) -> &'static str {
    if result.status == ExecStatus::Done { result.exit.as_str() } else { result.status.as_str() }
}
