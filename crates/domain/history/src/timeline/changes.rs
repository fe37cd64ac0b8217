// SPDX-License-Identifier: GPL-2.0-or-later
//! Classifies changes of the configuration and of node attributes.

use super::incidents::{BURST_MS, QUIET_MS};
use super::{Builder, Cause, Event, Incident};
use crate::{Attribute, Change, ChangeKind};

impl<'a> Builder<'a> {
    pub(super) fn configuration(&mut self, event: Event, change: Change<'a>) {
        if let Some(owner) = change.hold_owner() {
            return self.hold(event, change, owner);
        }
        let cause = cause_of(&change);
        // The daemons' bookkeeping, such as `dc-version` and new nodes.
        if matches!(change.client, "crmd" | "pacemaker-controld") && cause == Cause::Configuration {
            self.incidents.mention(event, QUIET_MS);
            return;
        }
        let incident = match self.same_command(event, &change) {
            Some(incident) => self.incidents.add(incident, event),
            None => self.incidents.open(cause, event, ""),
        };
        let it = self.incidents.get(incident);
        // A move first deletes the constraints of the last one.
        let is_clearer = it.cause == Cause::Configuration || (cause == Cause::Move && !change.new.is_empty());
        if it.trigger == event.index || (cause != Cause::Configuration && is_clearer) {
            (it.cause, it.trigger, it.resource) = (cause, event.index, resource_of(&change));
            it.nodes = change.node().into_iter().collect();
        }
    }

    /// Notes a change's command, and returns the incident that the same command has just begun. One command may need several
    /// updates, which follow each other without an operation in between.
    fn same_command(&mut self, event: Event, change: &Change<'a>) -> Option<usize> {
        let command = (change.user, change.client, change.origin);
        let (_, last) =
            self.last_command.replace((command, event.index)).filter(|(known, _)| *known == command)?;
        self.incidents.latest(event.at_ms, BURST_MS / 2, |it| it.events.last() == Some(&last))
    }

    /// Keeps the steps of a restart, move or drain in one incident, until another incident comes between them.
    fn hold(&mut self, event: Event, change: Change<'a>, owner: &'a str) {
        let own = self.last_hold.filter(|(known, _)| *known == owner).map(|(_, incident)| incident);
        if let (Some(incident), ChangeKind::Modify) = (own, change.kind) {
            // A renewal has no consequences.
            return self.incidents.get(incident).events.push(event.index);
        }
        let is_release = change.kind == ChangeKind::Delete;
        let cause = match change.node() {
            Some(_) if is_release => Cause::Unstandby,
            Some(_) => Cause::Standby,
            None if owner.starts_with("move-") => Cause::Move,
            None => Cause::Restart,
        };
        // In a rolling restart, each node's drain is an incident.
        let is_same_node = |it: &Incident<'a>| change.node().is_none_or(|node| it.nodes.contains(&node));
        let continued =
            self.incidents.latest(event.at_ms, i64::MAX, is_same_node).filter(|it| own == Some(*it));
        // A drain replaces its hold with a permanent standby.
        let replaced = self.same_command(event, &change).filter(|_| is_release);
        let incident = continued
            .or(replaced)
            .unwrap_or_else(|| self.incidents.open(cause, event, change.node().unwrap_or_default()));
        self.incidents.add(incident, event);
        let resource = &mut self.incidents.get(incident).resource;
        *resource = resource.or(change.constrained_resource());
        self.last_hold = Some((owner, incident));
    }

    pub(super) fn attribute(&mut self, event: Event, attribute: Attribute<'a>) {
        let Attribute { node, name, value } = attribute;
        if let Some(operation) = name.strip_prefix("fail-count-") {
            let same = self.incidents.latest(event.at_ms, BURST_MS, |it| it.cause == Cause::Cleanup);
            let incident = same.unwrap_or_else(|| self.incidents.open(Cause::Cleanup, event, node));
            self.incidents.add(incident, event);
            let resource = &mut self.incidents.get(incident).resource;
            *resource = resource.or(operation.split('#').next());
        } else if let Some(cause) = mode_cause(name, value).filter(|_| !node.is_empty()) {
            self.incidents.open(cause, event, node);
        } else {
            self.incidents.hint(event);
        }
    }
}

fn mode_cause(name: &str, value: &str) -> Option<Cause> {
    match name {
        "standby" if model::parse_bool(value) == Some(true) => Some(Cause::Standby),
        "standby" => Some(Cause::Unstandby),
        "maintenance" => Some(Cause::Maintenance),
        _ => None,
    }
}

fn cause_of(change: &Change<'_>) -> Cause {
    match (change.path.split('/').next(), change.name) {
        (Some("nodes"), name) => mode_cause(name, change.new).unwrap_or(Cause::Configuration),
        (Some("crm_config"), "maintenance-mode") | (Some("resources"), "maintenance") => Cause::Maintenance,
        (Some("crm_config"), "last-lrm-refresh") => Cause::Cleanup,
        _ if change.moved_resource().is_some() => Cause::Move,
        _ => Cause::Configuration,
    }
}

fn resource_of<'a>(change: &Change<'a>) -> Option<&'a str> {
    let is_resource = |name| matches!(name, "primitive" | "group" | "clone" | "master" | "bundle");
    change.moved_resource().or_else(|| change.steps().rev().find(|(name, _)| is_resource(*name))?.1)
}
