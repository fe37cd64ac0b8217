// SPDX-License-Identifier: GPL-2.0-or-later
//! The cache of evaluated parameters, operations and digests.

use crate::resolve::digest::Definition;
use crate::{NodeId, Parameters, ResourceId, Task};
use std::sync::Arc;
use xml::Element;

/// Evaluated configuration, filled on demand by the `Resolver`.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigCache {
    /// Indexed by [`ResourceId`]; grows on demand.
    pub resources: Vec<ResourceCache>,
    /// The meta-attributes of starts and stops without an `op`, if they are the same for all resources.
    pub default_operations: Vec<OperationConfig>,
    /// Whether they are; `None` until that is needed.
    pub has_uniform_defaults: Option<bool>,
    /// Private parameters may have been blanked in the CIB, so differences in them do not count.
    pub sanitized: bool,
}

impl ConfigCache {
    pub(crate) fn resource(&self, id: ResourceId) -> &ResourceCache {
        static EMPTY: ResourceCache =
            ResourceCache { operations: Vec::new(), definitions: Vec::new(), parameters: None };
        self.resources.get(id.index()).unwrap_or(&EMPTY)
    }

    pub(crate) fn resource_mut(&mut self, id: ResourceId) -> &mut ResourceCache {
        if self.resources.len() <= id.index() {
            self.resources.resize_with(id.index() + 1, ResourceCache::default);
        }
        &mut self.resources[id.index()]
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ResourceCache {
    /// Searched linearly: a resource has few operations.
    pub operations: Vec<OperationConfig>,
    /// Digests by node, task and interval.
    pub definitions: Vec<((NodeId, Task, u64), Definition)>,
    /// Set only if the parameters depend on neither node nor time.
    pub parameters: Option<Arc<Parameters>>,
}

/// The evaluated configuration of one operation.
#[derive(Clone, Debug)]
pub(crate) struct OperationConfig {
    pub task: Task,
    pub interval_ms: u64,
    /// Falls back to the configuration of the `notify` operation.
    pub notifies: bool,
    pub config: Option<Element>,
    pub meta: Arc<Parameters>,
}
