// SPDX-License-Identifier: GPL-2.0-or-later
//! Determines where a resource may be active after a partial or failed migration.

use super::StatusReader;
use super::history::compare_operations;
use super::outcome::Outcome;
use crate::{NodeId, ResourceId};
use model::{ExecStatus, NodeName, OcfCode, Role, TransitionKey};
use node_state::OpRecord;
use node_state::history::has_migrated;
use xml::Element;

impl StatusReader<'_> {
    fn history_of(&self, resource: &str, node: &str) -> Option<&Element> {
        self.cluster.node_history(node).find(|entry| entry.id() == Some(resource))
    }

    /// Finds a history entry, for migrations with `other` as the peer node. Returns `None` if several match.
    fn find_operation(
        &self,
        resource: &str,
        task: &str,
        node: &str,
        other: Option<&str>,
        wanted: Option<OcfCode>,
    ) -> Option<&Element> {
        let other_end = match task {
            "migrate_to" => "migrate_target",
            "migrate_from" => "migrate_source",
            _ => "",
        };
        let matches = |op: &&Element| {
            OpRecord(op).is(task) && (other.is_none() || other_end.is_empty() || op.attr(other_end) == other)
        };
        let mut all = self.history_of(resource, node)?.elements_named("lrm_rsc_op").filter(matches);
        let found = all.next().filter(|_| all.next().is_none())?;
        let fits = wanted.is_none() || OpRecord(found).rc() == wanted && OpRecord(found).is_done();
        fits.then_some(found)
    }

    fn is_unknown_on(&self, resource: &str, node: &str) -> bool {
        let known = |op: &Element| OpRecord(op).rc().is_some_and(|rc| rc != OcfCode::UNKNOWN);
        !self.history_of(resource, node).is_some_and(|entry| entry.elements_named("lrm_rsc_op").any(known))
    }

    /// Orders the operations of two nodes by their transitions where that is possible, because the nodes' clocks may differ.
    fn is_later(&self, resource: &str, one: &Element, other: &Element) -> bool {
        let key = |op: &Element| {
            op.attr("transition-key")?.parse::<TransitionKey>().ok().filter(|it| it.transition >= 0)
        };
        // Another DC is the later one if it has requested something on the other node since.
        let has_taken_over = |uuid: &str| {
            let history = other.attr("on_node").and_then(|node| self.history_of(resource, node));
            let mut later = history
                .into_iter()
                .flat_map(OpRecord::all)
                .filter(|op| op.call_id() > OpRecord(other).call_id());
            !OpRecord(other).is_pending() && later.any(|op| key(op.0).is_some_and(|key| *key.uuid == *uuid))
        };
        match key(one).zip(key(other)).filter(|_| one.attr("on_node") != other.attr("on_node")) {
            Some((one, other)) if one.uuid == other.uuid && one.transition != other.transition => {
                one.transition > other.transition
            }
            Some((one, other)) if one.uuid != other.uuid && has_taken_over(&one.uuid) => true,
            _ => compare_operations(one, other).is_gt(),
        }
    }

    /// Whether the resource was started, stopped or migrated on the node after an operation.
    fn changed_after(&self, resource: &str, node: &str, operation: &Element) -> bool {
        let Some(entry) = self.history_of(resource, node) else { return false };
        entry.elements_named("lrm_rsc_op").any(|op| {
            !op.ptr_eq(operation)
                && matches!(OpRecord(op).action(), Some("start" | "stop" | "migrate_to" | "migrate_from"))
                && self.is_later(resource, op, operation)
        })
    }

    fn found_stopped_after(&self, resource: &str, node: &str, operation: &Element) -> bool {
        self.find_operation(resource, "monitor", node, None, Some(OcfCode::NOT_RUNNING))
            .is_some_and(|monitor| self.is_later(resource, monitor, operation))
    }

    /// Returns whether a result newer than the migration determines the resource's state on a node.
    fn newer_state_after(
        &self,
        resource: &str,
        node: &str,
        migrate_to: Option<&Element>,
        migrate_from: Option<&Element>,
    ) -> bool {
        let Some(mut operation) = migrate_from.or(migrate_to) else { return false };
        let is_source = operation.attr("migrate_source").is_some_and(|source| NodeName::same(source, node));
        if let (Some(to), Some(_), true) = (migrate_to, migrate_from, is_source) {
            operation = to;
        }
        self.changed_after(resource, node, operation) || self.found_stopped_after(resource, node, operation)
    }

    /// Returns the source and target, if both are recorded and attribute `here` names the entry's node.
    fn migration_ends(&self, outcome: &Outcome<'_>, here: &str) -> Option<(String, String)> {
        let source = outcome.xml.attr("migrate_source")?;
        let target = outcome.xml.attr("migrate_target")?;
        let own_end = outcome.xml.attr(here)?;
        let fits = NodeName::same(own_end, &self.cluster.node(outcome.node).name);
        fits.then(|| (source.to_owned(), target.to_owned()))
    }

    pub(super) fn migration_target(&self, outcome: &Outcome<'_>) -> Option<NodeId> {
        self.cluster.node_named(outcome.xml.attr("migrate_target")?)
    }

    /// Whether a `migrate_to` may have handed the resource to a node whose state is unknown. The target's history cannot
    /// refute that: it is outdated, and only the two nodes' clocks order it.
    pub(super) fn has_unclean_target(&self, outcome: &Outcome<'_>) -> bool {
        self.migration_target(outcome).is_some_and(|node| self.status.node(node).unclean)
    }

    fn fail_and_stop(&mut self, resource: ResourceId) {
        let state = self.status.resource_mut(resource);
        state.failed = true;
        state.stop_if_failed = true;
        state.migratable = false;
    }

    pub(super) fn migrate_to_succeeded(&mut self, outcome: &Outcome<'_>) {
        let Some((source, target)) = self.migration_ends(outcome, "migrate_source") else { return };
        let resource = outcome.resource;
        let id = self.cluster.resource(resource).id.to_string();
        let entries = self.history_of(&id, &source).zip(self.history_of(&id, &target));
        if entries.is_some_and(|(here, there)| has_migrated(here, OpRecord(outcome.xml), there)) {
            return;
        }
        let source_newer = self.changed_after(&id, &source, outcome.xml);
        let from = self.find_operation(&id, "migrate_from", &target, Some(&source), None).cloned();
        if from.is_some() && source_newer {
            return;
        }
        let from_rc = from.as_ref().map_or(Some(OcfCode::OK), |op| OpRecord(op).rc());
        let from_status = from.as_ref().map_or(Some(ExecStatus::Pending), |op| OpRecord(op).status());
        let target_newer = self.newer_state_after(&id, &target, Some(outcome.xml), from.as_ref());
        if source_newer && target_newer {
            return;
        }
        if from_rc == Some(OcfCode::OK) && from_status == Some(ExecStatus::Done) {
            // Dangling migration: only the stop on the source is missing.
            self.status.resource_mut(resource).role = Role::Stopped;
            self.cluster.resource_mut(resource).dangling.push(outcome.node);
            return;
        }
        self.status.resource_mut(resource).role = Role::Started;
        let target_node = self.cluster.node_named(&target);
        let target_online = target_node.filter(|&node| self.status.node(node).online);
        let active_on_target = target_online.filter(|_| !target_newer);
        if from_status != Some(ExecStatus::Pending) {
            match active_on_target {
                Some(node) => self.add_active(resource, node, true),
                None => self.fail_and_stop(resource),
            }
            return;
        }
        if target_online.is_some() && self.is_unknown_on(&id, &target) {
            return;
        }
        if let Some(node) = active_on_target {
            self.add_active(resource, node, false);
            let source_node = self.cluster.node_named(&source).filter(|&node| self.status.node(node).online);
            if source_node.is_some() {
                let state = self.status.resource_mut(resource);
                state.migration_target = Some(node);
                state.migration_source = source_node;
            }
        } else if !source_newer {
            self.fail_and_stop(resource);
        }
    }

    pub(super) fn migrate_to_failed(&mut self, outcome: &Outcome<'_>) {
        let Some((source, target)) = self.migration_ends(outcome, "migrate_source") else { return };
        let resource = outcome.resource;
        let id = self.cluster.resource(resource).id.to_string();
        self.status.resource_mut(resource).role = Role::Started;
        let from =
            self.find_operation(&id, "migrate_from", &target, Some(&source), Some(OcfCode::OK)).cloned();
        if !self.is_unknown_on(&id, &target)
            && !self.newer_state_after(&id, &target, Some(outcome.xml), from.as_ref())
        {
            if let Some(node) = self.cluster.node_named(&target).filter(|&node| self.status.node(node).online)
            {
                self.add_active(resource, node, false);
            }
        } else if !self.changed_after(&id, &source, outcome.xml) {
            self.cluster.resource_mut(resource).dangling.push(outcome.node);
        }
    }

    pub(super) fn migrate_from_failed(&mut self, outcome: &Outcome<'_>) {
        let Some((source, target)) = self.migration_ends(outcome, "migrate_target") else { return };
        let resource = outcome.resource;
        let id = self.cluster.resource(resource).id.to_string();
        self.status.resource_mut(resource).role = Role::Started;
        let to = self.find_operation(&id, "migrate_to", &source, Some(&target), Some(OcfCode::OK)).cloned();
        if !self.is_unknown_on(&id, &source)
            && !self.newer_state_after(&id, &source, to.as_ref(), Some(outcome.xml))
            && let Some(node) = self.cluster.node_named(&source).filter(|&node| self.status.node(node).online)
        {
            self.add_active(resource, node, true);
        }
    }
}
