// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells the crate `checker` what only the simulator knows: which nodes are in contact, and when the cluster is at rest.

use super::{Run, is_in_maintenance, is_whole};
use crate::checks::{Kind, Violation};
use crate::machines::What;
use crate::topology::{Feature, RENAMED};
use checker::{Event, Placed, Rule};
use messages::core::Service;
use std::time::Duration;

/// The time in which simulated daemons react, including their backoff of 2 s.
pub(super) const LATENCY: Duration = Duration::from_secs(3);

/// The time that a node needs to join after its trouble has ended.
const JOIN: Duration = Duration::from_secs(6);

/// The time without an action after which every monitor has run, and failures have expired.
const QUIET: Duration = Duration::from_secs(100);

impl Run {
    pub(super) fn trace_contact(&mut self) {
        let mut is_stable = true;
        for node in self.names.clone() {
            let is_sound = self.is_whole(&node) && self.world.is_in_contact(&node);
            is_stable &= self.set_contact(&node, is_sound);
        }
        // The host of a connection is not known here.
        for node in self.world.physics.topology.remote_nodes() {
            let is_up = is_whole(&self.world, node, &[Service::Execd]) && !self.world.is_any_unplugged();
            self.set_contact(node, is_up && is_stable);
        }
    }

    /// Returns whether the node counts as in contact.
    fn set_contact(&mut self, node: &str, is_sound: bool) -> bool {
        let is_sound = is_sound && !self.world.physics.is_being_fenced(node);
        let (now, was_sound) = (self.clock(), !self.troubled_at.contains_key(node));
        if !is_sound {
            self.troubled_at.insert(node.to_owned(), now);
        } else if self.troubled_at.get(node).is_some_and(|at| *at + JOIN <= now) {
            self.troubled_at.remove(node);
        }
        let is_sound = !self.troubled_at.contains_key(node);
        if is_sound != was_sound && self.world.physics.has_power(node) {
            self.world
                .physics
                .trace(self.world.now().instant, Event::Contact { node: node.to_owned(), is_sound });
        }
        is_sound
    }

    /// Reports that a command is about to begin maintenance mode.
    pub(super) fn begin_maintenance(&mut self) {
        self.world.physics.trace(self.world.now().instant, Event::Maintenance(true));
        self.maintenance_at = Some(self.clock());
    }

    /// Reports the end of maintenance mode once no disk has it. A command to end it may be lost.
    pub(super) fn trace_maintenance(&mut self) {
        let has_ended = self.maintenance_at.is_some_and(|at| at + LATENCY <= self.clock())
            && self.world.physics.checker.is_stable()
            && self.world.physics.slow_disks.is_empty()
            && !is_in_maintenance(&self.world);
        if has_ended {
            self.maintenance_at = None;
            self.world.physics.trace(self.world.now().instant, Event::Maintenance(false));
        }
    }

    /// Has the status judged between two faults, if the cluster has been healthy and quiet since `since`.
    pub(super) fn trace_rest_if_quiet(&mut self, since: Duration) {
        let physics = &self.world.physics;
        let last = physics.facts().iter().rfind(|fact| !matches!(fact.what, What::Absent(_)));
        let is_quiet = last.map_or(since, |fact| since.max(fact.at.elapsed())) + QUIET <= self.clock();
        if is_quiet
            && physics.topology.has(Feature::Services)
            && !self.operator.ignores_monitors()
            && self.is_healthy()
        {
            self.trace_rest();
        }
    }

    /// Has the status of an idle DC judged.
    pub(super) fn trace_rest(&mut self) {
        let reports = self.operator.question(&mut self.world, &self.names);
        let dc = reports.into_iter().find(|report| report.state.as_deref() == Some("S_IDLE"));
        let Some(cib) = dc.and_then(|report| report.cib) else { return };
        let (cluster, _) = scheduler::unpack(&cib, self.world.now().wall);
        let mut shown = Vec::new();
        for resource in &cluster.resources {
            let Some(id) = resource.xml.id().filter(|id| self.workload.wanted.contains_key(*id)) else {
                continue;
            };
            for &node in &resource.state.active_on {
                let is_promoted = resource.state.role == model::Role::Promoted;
                shown.extend(Placed::roles(id, &cluster.node(node).name, is_promoted));
            }
        }
        let now = self.world.now().instant;
        let judged = self.world.physics.checker.observe_cib(now.elapsed(), &cib, &shown);
        judged.unwrap_or_else(|problem| unreachable!("the workload: {problem}"));
        let by_machine = |it: Placed| Placed { node: it.node.trim_end_matches(RENAMED).to_owned(), ..it };
        self.world.physics.trace(now, Event::Rest(shown.into_iter().map(by_machine).collect()));
    }

    pub(super) fn traced_violations(&self) -> impl Iterator<Item = Violation> {
        self.world.physics.checker.violations().iter().map(|found| Violation {
            kind: if found.rule == Rule::Recovery { Kind::Liveness } else { Kind::Safety },
            check: found.rule.name(),
            text: format!("{}, after {:.3?}", found.text, found.at),
        })
    }
}
