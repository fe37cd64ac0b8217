// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that the cluster recovers without an administrator: it retries fencing (rule F6), and ends a reboot loop without
//! giving up a service (rules P1 to P4).

use super::{Run, are_together};
use crate::checks::{Kind, Violation};
use crate::fault::Fault;
use crate::machines::{Allowed, Fact, What};
use crate::topology::{Feature, REMOTE, REPLICAS};
use std::time::Duration;
use xml::Element;

/// The time from the repair of a switch to its next use: `fencing-retry-interval`, and a margin.
const RETRY_TIMEOUT: Duration = Duration::from_secs(70);

/// The span in which [`REBOOTS_MAX`] applies.
const REBOOT_WINDOW: Duration = Duration::from_secs(300);

/// The most fencings of a node with a failing probe: one for any cause, two that park it, and one after a service has needed it.
const REBOOTS_MAX: usize = 4;

fn node_states(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.child("status").into_iter().flat_map(|status| status.elements_named("node_state"))
}

impl Run {
    /// Returns a node that is off, and that the idle DC of an otherwise healthy cluster has failed to fence.
    pub(super) fn awaited_fencing(&mut self) -> Option<String> {
        let world = &self.world;
        let target = world.physics.switch_failed.iter().find(|node| world.is_off(node))?.clone();
        let others: Vec<String> = self.names.iter().filter(|node| **node != target).cloned().collect();
        let is_calm = others.len() >= 2 && are_together(world, &others) && self.causes.is_only_fault(&target);
        if !is_calm {
            return None;
        }
        let name = world.uname(&target);
        let is_expected =
            |state: &Element| state.attr("uname") == Some(&name) && state.attr("expected") == Some("member");
        let reports = self.operator.question(&mut self.world, &others);
        let dc = reports.iter().find(|report| report.state.as_deref() == Some("S_IDLE"))?;
        node_states(dc.cib.as_ref()?).any(is_expected).then_some(target)
    }

    /// Checks that the switch of such a node, which has just been repaired, is used again in time.
    pub(super) fn check_fencing_is_retried(&mut self, target: Option<String>) {
        let Some(target) = target else { return };
        self.pass_to(self.clock() + RETRY_TIMEOUT);
        if self.world.physics.switch_failed.contains(&target) {
            let text = format!("{target} is not fenced within {RETRY_TIMEOUT:?} of the repair of its switch");
            self.stalled.push(Violation { kind: Kind::Liveness, check: "fencing is retried", text });
        }
    }

    /// Checks the fencings since the last fault or command, on the nodes with a failing probe.
    pub(super) fn check_reboot_loops(&mut self) {
        let facts = self.world.physics.facts();
        let recent = facts.iter().skip(std::mem::replace(&mut self.facts_before, facts.len()));
        // No node is parked then (rule P2), so it reboots as under Pacemaker.
        if self.operator.has_shutdown_lock || self.world.physics.topology.has(Feature::Unfencing) {
            return;
        }
        for (_, node) in &self.world.physics.probe_fails {
            let is_relevant =
                |fact: &&Fact| matches!(fact.what, What::Fenced | What::Booted) && fact.node == *node;
            let mut facts = Vec::from_iter(recent.clone().filter(is_relevant));
            // A node that its watchdog has reset is fenced once more before it boots, which is one reboot.
            facts.dedup_by(|one, other| one.what == other.what);
            let times =
                Vec::from_iter(facts.iter().filter(|fact| fact.what == What::Fenced).map(|fact| fact.at));
            if times.windows(REBOOTS_MAX + 1).any(|run| run[REBOOTS_MAX].since(run[0]) < REBOOT_WINDOW) {
                let text = format!("{node} is fenced more than {REBOOTS_MAX} times in {REBOOT_WINDOW:?}");
                self.stalled.push(Violation { kind: Kind::Liveness, check: "no reboot loop", text });
            }
        }
    }

    /// Powers the remote node off and confirms that, if its watchdog is its only fencing and it was not armed while resources
    /// may have been active. The cluster cannot recover those by itself (rule F4).
    pub(super) fn confirm_disarmed_remote(&mut self) {
        let physics = &self.world.physics;
        let by = self.names.iter().find(|node| self.is_whole(node) && physics.knows_disarmed(node, REMOTE));
        let Some(by) = by.filter(|_| physics.topology.has(Feature::Watchdog)).cloned() else { return };
        self.apply(&Fault::Crash(REMOTE.to_owned()));
        let now = self.world.now().instant;
        self.world.physics.fenced(now, REMOTE);
        self.operator.confirm(&mut self.world, &by, REMOTE);
    }

    /// Releases the parked nodes, but only once every resource runs somewhere: that much the cluster has to achieve by itself.
    pub(super) fn release_parked_nodes(&mut self) {
        let machines = &self.world.physics;
        let is_served = |(resource, wanted): (&String, &Allowed)| {
            !machines.runs_on(resource).is_empty()
                && (wanted.promoted == 0 || !machines.promoted_on(resource).is_empty())
        };
        // A bundle serves with any of its containers.
        let is_service =
            |(resource, _): &(&String, &Allowed)| REPLICAS.iter().all(|(container, _)| container != resource);
        if !self.workload.wanted.iter().filter(is_service).all(is_served) {
            return;
        }
        let is_marked = |state: &&Element| {
            state.child("lrm").is_some_and(|history| history.attr(model::status::PARKED) == Some("true"))
        };
        let parked = self.last_cib.iter().flat_map(node_states).filter(is_marked);
        let parked: Vec<&str> = parked.filter_map(|state| state.attr("uname")).collect();
        let nodes = self.names.iter().map(String::as_str).chain([REMOTE]);
        let nodes = nodes.filter(|node| parked.contains(&self.world.uname(node).as_str()));
        for node in nodes.map(str::to_owned).collect::<Vec<_>>() {
            self.apply(&Fault::Release(node));
        }
    }
}
