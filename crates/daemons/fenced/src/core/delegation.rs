// SPDX-License-Identifier: GPL-2.0-or-later
//! Delegation of a fencing operation: its owner queries all fencers for capable devices, then tries the peers in order
//! of preference.

use super::Fencer;
use super::operation::{Operation, Phase};
use super::peer::Choice;
use super::timeouts::with_margin;
use super::timers::Timer;
use messages::core::Level;
use messages::fencer::{ActionResult, Command, Fence, OpState, QueryReply, Request, WATCHDOG_ID, options};
use model::{ExecStatus, Now};
use std::time::Duration;

fn seconds(seconds: u32) -> Duration {
    Duration::from_secs(seconds.into())
}

impl Operation {
    /// Records that this peer performs the next step, and returns the request for it.
    fn assign(&mut self, host: &str, device: Option<String>, timeout_s: u32) -> Command {
        self.state = OpState::Exec;
        self.asked = Some(host.to_owned());
        if let Some(peer) = self.peers.iter_mut().find(|peer| peer.host == host) {
            peer.tried = true;
        }
        let (target, action) = (self.target.clone(), self.action().to_owned());
        let fence = Fence { target, action, device, tolerance_s: 0, delay_s: self.delay_s };
        let mut command = Command::new(Request::Fence(fence), self.call_id, self.options, timeout_s);
        command.client = self.client.clone();
        command.remote_op = Some(self.id.clone());
        command.origin = Some(self.origin.clone());
        command
    }
}

impl Fencer {
    pub(super) fn broadcast_query(&mut self, id: &str, now: Now) {
        let Some(operation) = self.operations.get_mut(id) else { return };
        operation.state = OpState::Query;
        operation.expected.clone_from(&self.peers);
        if self.watchdog.is_for(&operation.target) {
            // Only the target can use its watchdog, so it has to offer that device.
            operation.options |= options::ALLOW_SELF_FENCING;
        }
        self.advance_level(id);
        let Some(operation) = self.operations.get_mut(id) else { return };
        let mut query = Command::new(
            Request::Query {
                target: Some(operation.target.clone()),
                action: Some(operation.requested.clone()),
            },
            operation.call_id,
            operation.options,
            operation.base_timeout_s,
        );
        query.client = operation.client.clone();
        query.remote_op = Some(operation.id.clone());
        query.origin = Some(operation.origin.clone());
        query.relay_of.clone_from(&operation.relay_of);
        query.planned_with = operation.planned_with;
        query.reason.clone_from(&operation.reason);
        let timeout_s = operation.base_timeout_s;
        let text = format!(
            "Requesting peer fencing ({}) targeting {} | id={} state=querying base_timeout={timeout_s}s",
            operation.requested,
            operation.target,
            operation.short_id()
        );
        self.log(Level::Notice, text);
        self.send(None, query.to_peer_xml());
        self.timers.set(Timer::Query(id.to_owned()), now.instant, seconds(with_margin(timeout_s)));
    }

    /// Records a queried operation. Every fencer does this.
    pub(super) fn record_query(&mut self, command: &Command, from: &str, now: Now) {
        let Request::Query { target: Some(target), action: Some(action) } = &command.request else { return };
        let Some(id) = &command.remote_op else { return };
        if !self.operations.contains_key(id) {
            let origin = command.origin.as_deref().unwrap_or(from);
            let operation = Operation::new(id.clone(), command, target, action, origin, now);
            self.insert(operation, now);
        }
        // This operation replaces the self-fencing request that this node has relayed.
        if let Some(relayed) = command.relay_of.as_ref().filter(|_| self.is_local(target)) {
            self.forget_relayed(relayed);
        }
    }

    pub(super) fn query_answered(&mut self, from: &str, reply: QueryReply, now: Now) {
        let Some(id) = reply.remote_op else { return };
        let Some(operation) = self.operations.get_mut(&id).filter(|operation| operation.is_owner) else {
            let text = format!("Received query reply for unknown or expired operation {id}");
            self.log(Level::Debug, text);
            return;
        };
        operation.replied.insert(from.to_owned());
        let count = reply.devices.len();
        let text = format!(
            "Query result {} of {} from {from} for {}/{} ({count} devices) {id}",
            operation.replied.len(),
            operation.expected.len(),
            operation.target,
            operation.action()
        );
        if count > 0 {
            operation.add_peer(from, reply.devices);
        }
        self.log(Level::Info, text);
        self.act_on_answers(&id, Some(from), now);
    }

    /// Delegates the operation once the replies suffice to choose a peer.
    pub(super) fn act_on_answers(&mut self, id: &str, from: Option<&str>, now: Now) {
        let Some(operation) = self.operations.get(id) else { return };
        if operation.is_ending || (operation.state != OpState::Query && !operation.awaits_answers) {
            return;
        }
        if operation.awaits_target(&self.peers) {
            return;
        }
        let is_clear = operation.all_have_replied(&self.peers)
            || operation.awaits_answers
            || if operation.has_levels() {
                operation.all_level_devices_found(&self.topology)
            } else {
                from.is_some_and(|from| operation.has_verified_device(from))
            };
        if is_clear {
            self.delegate_to_peer(id, now);
        }
    }

    pub(super) fn query_timed_out(&mut self, id: &str, now: Now) {
        let Some(operation) = self.operations.get(id) else { return };
        if operation.state != OpState::Query && !operation.awaits_answers {
            return;
        }
        if operation.awaits_target(&self.peers) {
            self.timed_out(id, "Target did not report its unfencing devices within timeout", now);
        } else if self.ends_by_itself(id) {
            self.await_self_fencing(id, now);
        } else if operation.peers.is_empty() {
            self.timed_out(id, "No capable peers replied to device query within timeout", now);
        } else {
            self.delegate_to_peer(id, now);
        }
    }

    /// Requests the next step from the best remaining peer, or fails the operation.
    pub(super) fn delegate_to_peer(&mut self, id: &str, now: Now) {
        loop {
            let Some(operation) = self.operations.get_mut(id) else { return };
            if operation.is_ending {
                return;
            }
            if operation.phase == Phase::On && self.stays_off(id) {
                if !self.device_done(id, now) {
                    return;
                }
                continue;
            }
            let Some(operation) = self.operations.get_mut(id) else { return };
            if operation.asked.is_none() {
                operation.require_automatic_devices();
            }
            let may_wait =
                self.timers.is_set(&Timer::Query(id.to_owned())) && !operation.all_have_replied(&self.peers);
            // Computed first, because choosing a peer marks its device as executed.
            let whole_s = operation.whole_timeout_s(None, &self.topology);
            let choice = operation.choose_peer(may_wait);
            operation.awaits_answers = choice == Choice::Wait;
            match choice {
                Choice::Peer(host) => {
                    let device = operation.devices.front().cloned().filter(|_| operation.has_levels());
                    if self.fences_itself(id, &host, device.as_deref()) {
                        self.ask_target_to_self_fence(id, &host, now);
                    } else {
                        self.ask(id, &host, device, whole_s, now);
                    }
                    return;
                }
                Choice::Wait => return,
                Choice::Exhausted if operation.phase == Phase::On => {
                    let device = operation.devices.front().cloned().unwrap_or_default();
                    let target = operation.target.clone();
                    self.log(
                        Level::Warning,
                        format!(
                            "Ignoring {device} 'on' failure (no capable peers) targeting {target} after successful \
                             'off'"
                        ),
                    );
                    if !self.device_done(id, now) {
                        return;
                    }
                }
                Choice::Exhausted if self.ends_by_itself(id) => {
                    self.await_self_fencing(id, now);
                    return;
                }
                Choice::Exhausted if self.has_levels(id) && self.advance_level(id) => {}
                Choice::Exhausted => {
                    self.fail_without_peer(id, now);
                    return;
                }
            }
        }
    }

    /// Sends the fencing request to a peer. `whole_s` is the total timeout of the devices of all levels.
    fn ask(&mut self, id: &str, host: &str, device: Option<String>, whole_s: u32, now: Now) {
        let Some(operation) = self.operations.get_mut(id) else { return };
        let first = operation.asked.is_none();
        if first || operation.total_timeout_s == 0 {
            let of_peer_s = || operation.whole_timeout_s(Some(host), &self.topology);
            operation.total_timeout_s =
                with_margin(if operation.has_levels() { whole_s } else { of_peer_s() });
        }
        let total_s = operation.total_timeout_s;
        let timeout_s = operation.device_timeout_s(Some(host), device.as_deref(), false);
        let step_s = match &device {
            Some(device) => operation.device_timeout_s(Some(host), Some(device), true),
            None => operation.peer_timeout_s(host),
        };
        let delay_s = u32::try_from(operation.delay_s).unwrap_or(0);
        let one_s = with_margin(delay_s).saturating_add(with_margin(step_s));
        let command = operation.assign(host, device.clone(), timeout_s);
        let (action, target, client) = (operation.action(), &operation.target, operation.client_name());
        let using = device.map(|device| format!(" using {device}")).unwrap_or_default();
        let text = format!(
            "Requesting that {host} perform '{action}' action targeting {target}{using} | for client {client} \
             ({one_s}s)"
        );
        let total = format!(
            "Total timeout set to {total_s}s for peer's fencing targeting {target} for {client} | id={}",
            operation.short_id()
        );
        if first {
            self.timers.set(Timer::Total(id.to_owned()), now.instant, seconds(total_s));
            self.log(Level::Info, total);
            self.notify_timeout(id, total_s);
        }
        self.log(Level::Notice, text);
        self.timers.set(Timer::OnePeer(id.to_owned()), now.instant, seconds(one_s));
        self.send(Some(host), command.to_peer_xml());
    }

    /// Asks the target to reset itself. It cannot report success, so the wait for its watchdog decides.
    pub(super) fn ask_target_to_self_fence(&mut self, id: &str, target: &str, now: Now) {
        if !self.await_self_fencing(id, now) {
            return;
        }
        let Some(operation) = self.operations.get_mut(id) else { return };
        let command = operation.assign(target, Some(WATCHDOG_ID.to_owned()), operation.base_timeout_s);
        let text = format!(
            "Requesting that {target} perform '{}' action targeting {target} using {WATCHDOG_ID} | for client {}",
            operation.action(),
            operation.client_name()
        );
        self.log(Level::Notice, text);
        self.send(Some(target), command.to_peer_xml());
    }

    fn has_levels(&self, id: &str) -> bool {
        self.operations.get(id).is_some_and(Operation::has_levels)
    }

    fn fail_without_peer(&mut self, id: &str, now: Now) {
        let Some(operation) = self.operations.get(id) else { return };
        let using = operation.devices.front().map_or("any device", String::as_str);
        let text = format!(
            "Couldn't find anyone to fence ({}) {} using {using}",
            operation.action(),
            operation.target
        );
        self.log(Level::Notice, text);
        let Some(operation) = self.operations.get(id) else { return };
        // Report the last peer's failure. If no peer was tried, none had a capable device.
        let has_failed = operation.state == OpState::Exec && !operation.result.is_ok();
        let in_time = self.timers.is_set(&Timer::Query(id.to_owned()));
        let result = if has_failed && in_time {
            operation.result.clone()
        } else if !has_failed && (in_time || operation.asked.is_none()) {
            let reason = format!("No fence device can {} {}", operation.action(), operation.target);
            ActionResult::not_done(ExecStatus::NoFenceDevice, reason)
        } else {
            let last = operation.result.reason.as_ref().map(|reason| format!(" ({reason})"));
            let reason =
                format!("All nodes failed, or are unable, to fence target{}", last.unwrap_or_default());
            ActionResult::not_done(ExecStatus::Timeout, reason)
        };
        self.end(id, result, now);
    }

    pub(super) fn peer_timed_out(&mut self, id: &str, now: Now) {
        let Some(operation) = self.operations.get_mut(id) else { return };
        operation.result =
            ActionResult::not_done(ExecStatus::Timeout, "Peer did not return fence result within timeout");
        operation.delay_s = operation.delay_s.min(0);
        operation.overdue.extend(operation.asked.clone());
        let text = format!(
            "Peer's '{}' action targeting {} for client {} timed out | id={}",
            operation.action(),
            operation.target,
            operation.client_name(),
            operation.short_id()
        );
        self.log(Level::Notice, text);
        self.delegate_to_peer(id, now);
    }

    pub(super) fn operation_timed_out(&mut self, id: &str, now: Now) {
        let reason = "Fencing did not complete within a total timeout based on the configured timeout and retries \
                      for any devices attempted";
        self.timed_out(id, reason, now);
    }

    fn timed_out(&mut self, id: &str, reason: &str, now: Now) {
        let Some(operation) = self.operations.get(id) else { return };
        // The node is off, so fencing has succeeded even if `on` has not.
        let result = if operation.phase == Phase::On {
            ActionResult::ok()
        } else {
            ActionResult::not_done(ExecStatus::Timeout, reason)
        };
        self.end(id, result, now);
    }
}
