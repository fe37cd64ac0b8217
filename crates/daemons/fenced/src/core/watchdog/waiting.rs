// SPDX-License-Identifier: GPL-2.0-or-later
//! Waits for a target's watchdog. The evidence is checked before and after the wait, since the target may withdraw it meanwhile.

use super::evidence::Requester;
use crate::core::Fencer;
use crate::core::operation::{Operation, Phase};
use crate::core::timeouts::with_margin;
use crate::core::timers::Timer;
use messages::core::{Level, Membership};
use messages::fencer::{ActionResult, OpState, WATCHDOG_ID, is_fencing_action};
use model::{ExecStatus, Now};
use std::time::Duration;

/// Names under which controllers register: ours and Pacemaker 3's, and that of Pacemaker 2.
const CONTROLLERS: [&str; 2] = ["pacemaker-controld", "crmd"];

/// The time between checks of a target that is still a member when the wait has ended. It adds to the recovery time.
const LINGER_CHECK_INTERVAL: Duration = Duration::from_millis(250);

impl Operation {
    fn requester(&self) -> Requester {
        let program = self.client_name().split('.').next().unwrap_or_default();
        if CONTROLLERS.contains(&program) { Requester::Controller } else { Requester::Other }
    }
}

impl Fencer {
    /// Whether the chosen peer is the target, and is to use its watchdog.
    pub(in crate::core) fn fences_itself(&self, id: &str, host: &str, device: Option<&str>) -> bool {
        let Some(operation) = self.operations.get(id) else { return false };
        let is_target =
            host.eq_ignore_ascii_case(&operation.target) && self.watchdog.is_for(&operation.target);
        let of_host = operation.peers.iter().filter(|peer| peer.host == host);
        is_target
            && match device {
                Some(device) => device == WATCHDOG_ID,
                None => of_host.flat_map(|peer| &peer.devices).any(|usable| usable.device.id == WATCHDOG_ID),
            }
    }

    /// Whether the watchdog is the next method for a target that no peer can fence, and that has not replied itself.
    pub(in crate::core) fn ends_by_itself(&self, id: &str) -> bool {
        let Some(operation) = self.operations.get(id) else { return false };
        let is_meant = match operation.devices.front() {
            Some(device) => device == WATCHDOG_ID,
            None => !operation.has_levels(),
        };
        is_meant
            && operation.phase != Phase::On
            && is_fencing_action(operation.action())
            && self.watchdog.is_for(&operation.target)
            && !(operation.target_has_replied() && self.is_active(&operation.target))
    }

    /// Returns how many seconds to wait for the target's watchdog. Without evidence, fails this step of the operation.
    fn require_evidence(&mut self, id: &str, now: Now) -> Option<u32> {
        let is_reachable = self.is_active(&self.operations.get(id)?.target);
        let operation = self.operations.get_mut(id)?;
        let (evidence, target) = (&self.watchdog.exchange.evidence, &operation.target);
        let was_asked = operation.asked.as_ref().is_some_and(|asked| asked.eq_ignore_ascii_case(target));
        let may_have_quorum = !(self.is_quorate || is_reachable || was_asked);
        let problem = match evidence.wait_s(target, self.watchdog.timeout, operation.requester()) {
            Ok(_) if may_have_quorum && evidence.is_armed(target) => {
                "its partition may be the one with quorum"
            }
            Ok(wait_s) => return Some(wait_s),
            Err(problem) => problem,
        };
        let earlier =
            operation.result.reason.as_ref().map(|reason| format!("{reason}; ")).unwrap_or_default();
        let reason = format!("{earlier}The watchdog of {target} may not fire: {problem}");
        let text = format!(
            "Cannot fence {target} by watchdog: {problem}. Start the cluster there, or power it off and run \
             'stonith_admin --confirm {target}'"
        );
        let result = ActionResult::not_done(ExecStatus::Error, reason);
        (operation.result, operation.state) = (result.clone(), OpState::Exec);
        let has_levels = operation.has_levels();
        self.log(Level::Warning, text);
        if has_levels {
            self.act_on_result(id, now);
        } else {
            self.end(id, result, now);
        }
        None
    }

    /// Starts the wait for the target's watchdog. Returns false if there is no evidence to wait on.
    pub(in crate::core) fn await_self_fencing(&mut self, id: &str, now: Now) -> bool {
        let Some(wait_s) = self.require_evidence(id, now) else { return false };
        let Some(operation) = self.operations.get_mut(id) else { return false };
        operation.state = OpState::Exec;
        operation.awaits_answers = false;
        operation.is_target_lingering =
            self.members_without_fencer.contains(&operation.target.to_ascii_lowercase());
        let age_s = u32::try_from(operation.age_s(now)).unwrap_or(u32::MAX);
        // Later levels keep their time.
        let left_s =
            with_margin(wait_s).saturating_add(1).max(operation.total_timeout_s.saturating_sub(age_s));
        let total_s = age_s.saturating_add(left_s);
        operation.total_timeout_s = total_s;
        let text = format!(
            "Waiting {wait_s}s for {} to self-fence ({}) for client {} | id={}",
            operation.target,
            operation.action(),
            operation.client_name(),
            operation.short_id()
        );
        self.log(Level::Notice, text);
        self.timers.clear(&Timer::OnePeer(id.to_owned()));
        self.timers.set(Timer::SelfFencing(id.to_owned()), now.instant, Duration::from_secs(wait_s.into()));
        self.timers.set(Timer::Total(id.to_owned()), now.instant, Duration::from_secs(left_s.into()));
        self.notify_timeout(id, total_s);
        true
    }

    /// Asks a target to self-fence that is back without having been reset: its SBD feeds the watchdog again.
    pub(super) fn reset_survivor(&mut self, peer: &str, uptime: Duration, now: Now) {
        let has_survived = |operation: &&Operation| {
            operation.target.eq_ignore_ascii_case(peer)
                && operation.has_returned
                && operation.asked.as_deref() != Some(peer)
                && uptime > operation.age(now)
                && self.timers.is_set(&Timer::SelfFencing(operation.id.clone()))
        };
        let ids: Vec<String> =
            self.operations.values().filter(has_survived).map(|op| op.id.clone()).collect();
        for id in ids {
            self.log(Level::Notice, format!("Node {peer} has returned before its watchdog fired"));
            self.timers.clear(&Timer::SelfFencing(id.clone()));
            self.ask_target_to_self_fence(&id, peer, now);
        }
    }

    /// Notes which members have no fencer, and which targets are no longer among them.
    pub(in crate::core) fn track_lingering_targets(&mut self, membership: &Membership) {
        let lingering = membership.nodes.iter().filter(|member| member.is_member() && !member.in_group());
        self.members_without_fencer = lingering.map(|member| member.node.name.to_ascii_lowercase()).collect();
        for operation in self.operations.values_mut() {
            operation.is_target_lingering &=
                self.members_without_fencer.contains(&operation.target.to_ascii_lowercase());
        }
    }

    /// Ends the wait, unless the target is visibly still up: it may have been stopped cleanly while this node was cut off.
    pub(in crate::core) fn self_fenced(&mut self, id: &str, now: Now) {
        if self.require_evidence(id, now).is_none() {
            return;
        }
        let Some(operation) = self.operations.get_mut(id) else { return };
        if operation.is_target_lingering && self.watchdog.exchange.evidence.is_armed(&operation.target) {
            // Corosync may only be late to report the reset. Otherwise the operation times out.
            return self.timers.set(Timer::SelfFencing(id.to_owned()), now.instant, LINGER_CHECK_INTERVAL);
        }
        operation.result = ActionResult::ok();
        operation.delegate = Some(operation.target.clone());
        let text = format!(
            "Self-fencing ({}) by {} for {} assumed complete | id={}",
            operation.action(),
            operation.target,
            operation.client_name(),
            operation.short_id()
        );
        self.log(Level::Notice, text);
        self.act_on_result(id, now);
    }
}
