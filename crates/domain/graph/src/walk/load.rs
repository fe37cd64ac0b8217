// SPDX-License-Identifier: GPL-2.0-or-later
//! Counts in-flight jobs and migrations per node, and enforces the limits set by the caller.

use crate::{Action, ActionKind};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Load {
    jobs: u32,
    migrations: u32,
}

impl Load {
    fn plus(self, other: Load) -> Load {
        Load {
            jobs: self.jobs.saturating_add(other.jobs),
            migrations: self.migrations.saturating_add(other.migrations),
        }
    }
}

/// The in-flight work of other transitions, which counts against the limits too.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    of: BTreeMap<String, Load>,
    pub(super) synapses: usize,
}

impl Usage {
    /// Adds the in-flight work of a transition.
    pub fn add(&mut self, walk: &super::Walk) {
        self.synapses += walk.batch();
        for (node, load) in &walk.loads.of {
            let sum = self.of.entry(node.clone()).or_default();
            *sum = sum.plus(*load);
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Loads {
    pub(super) others: Usage,
    of: BTreeMap<String, Load>,
    /// The actions of fence devices in flight. They take no slot: that of a dead device would hold up the recovery (rule F11).
    pub(super) of_devices: usize,
    limits: BTreeMap<String, Option<u32>>,
    default_limit: Option<u32>,
    migration_limit: Option<u32>,
}

impl Loads {
    pub(super) fn new(default_limit: Option<u32>, migration_limit: Option<u32>) -> Loads {
        Loads {
            others: Usage::default(),
            of: BTreeMap::new(),
            of_devices: 0,
            limits: BTreeMap::new(),
            default_limit,
            migration_limit,
        }
    }

    pub(super) fn limit(&mut self, node: &str, limit: Option<u32>) {
        self.limits.insert(node.to_owned(), limit);
    }

    /// Whether all of an action's nodes have capacity for it.
    pub(super) fn admits(&self, action: &Action) -> bool {
        if action.identity.kind != ActionKind::Resource {
            return true;
        }
        let (nodes, _) = charged(action);
        nodes.into_iter().flatten().all(|node| self.has_capacity(node, is_migration(action)))
    }

    /// Returns a node's free job slots; `None` if unlimited.
    pub(super) fn free_slots(&self, node: &str) -> Option<u32> {
        let limit = self.limits.get(node).copied().unwrap_or(self.default_limit)?;
        Some(limit.saturating_sub(self.total(node).jobs))
    }

    fn total(&self, node: &str) -> Load {
        let on = |loads: &BTreeMap<String, Load>| loads.get(node).copied().unwrap_or_default();
        on(&self.of).plus(on(&self.others.of))
    }

    fn has_capacity(&self, node: &str, migration: bool) -> bool {
        let full = self.free_slots(node) == Some(0);
        let migrations = self.total(node).migrations;
        let migrates = migration && self.migration_limit.is_some_and(|limit| migrations >= limit);
        !full && !migrates
    }

    pub(super) fn add(&mut self, action: &Action) {
        if is_of_device(action) {
            self.of_devices += 1;
        } else {
            self.change(action, |count| count.saturating_add(1));
        }
    }

    pub(super) fn remove(&mut self, action: &Action) {
        if is_of_device(action) {
            self.of_devices = self.of_devices.saturating_sub(1);
        } else {
            self.change(action, |count| count.saturating_sub(1));
        }
    }

    fn change(&mut self, action: &Action, change: fn(u32) -> u32) {
        let (nodes, migration) = charged(action);
        for node in nodes.into_iter().flatten() {
            let load = self.of.entry(node.to_owned()).or_default();
            load.jobs = change(load.jobs);
            if migration {
                load.migrations = change(load.migrations);
            }
        }
    }
}

fn is_of_device(action: &Action) -> bool {
    action.resource.as_ref().is_some_and(|resource| resource.class.as_deref() == Some("stonith"))
}

pub(super) fn is_migration(action: &Action) -> bool {
    matches!(action.identity.operation.as_str(), "migrate_to" | "migrate_from")
}

/// The node that a resource action is a job of; a migration's source.
pub(super) fn node(action: &Action) -> Option<&str> {
    let (nodes, _) = charged(action);
    nodes.into_iter().flatten().next().filter(|_| action.identity.kind == ActionKind::Resource)
}

/// Returns the nodes that an action counts against, and whether it counts as a migration. An action on a
/// remote node counts against its connection host, and a migration against both source and target.
pub(super) fn charged(action: &Action) -> ([Option<&str>; 2], bool) {
    let identity = &action.identity;
    if let Some(router) = identity.router_node.as_deref() {
        return ([Some(router), None], false);
    }
    if is_migration(action) {
        return ([action.meta("migrate_source"), action.meta("migrate_target")], true);
    }
    ([identity.node.as_ref().map(|node| node.name.as_str()), None], false)
}
