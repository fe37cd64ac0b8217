// SPDX-License-Identifier: GPL-2.0-or-later
//! Lookups of operations, parameters, node attributes and history in the snapshot.

use crate::parse::{RuleEffects, flag, interval_ms, op_key, rule_input, unpack_blocks};
use crate::{Cluster, NodeId, Parameters, PlacementStrategy, ResourceId, Task};
use model::options::meta;
use rules::{Input, Values};
use xml::Element;

impl Cluster {
    /// Returns the key of a non-recurring operation.
    pub(crate) fn key(&self, resource: ResourceId, task: &Task) -> String {
        op_key(&self.resource(resource).id, task, 0)
    }

    /// Returns `container-attribute-target`; `host` selects the attributes of a container's host.
    pub(crate) fn attribute_source(&self, id: ResourceId) -> Option<&str> {
        meta::CONTAINER_ATTRIBUTE_TARGET.configured(&self.resource(id).meta)
    }

    /// Finds the `<op>` with this name and interval (in milliseconds).
    pub(crate) fn operation_config(
        &self,
        resource: ResourceId,
        task: &Task,
        interval: u64,
        include_disabled: bool,
    ) -> Option<Element> {
        let find = |task: &str, interval: u64| {
            let matches = |op: &&Element| {
                (include_disabled || flag(op, "enabled") != Some(false))
                    && interval_ms(op.attr("interval")) == interval
                    && op.attr("name") == Some(task)
            };
            self.resource(resource).operations.iter().find(matches).cloned()
        };
        find(task, interval).or_else(|| {
            matches!(task, Task::MigrateTo | Task::MigrateFrom).then(|| find("migrate", 0)).flatten()
        })
    }

    /// Evaluates a resource's parameters for a node, without caching.
    pub(crate) fn read_parameters(
        &self,
        resource: ResourceId,
        node: Option<NodeId>,
        effects: &mut RuleEffects,
    ) -> Parameters {
        let mut parameters = Parameters::new();
        let input = Input {
            node_attributes: node.map(|node| &self.node(node).attributes as &dyn Values),
            ..rule_input(self.now, &self.cib)
        };
        let mut holder = Some(resource);
        while let Some(id) = holder {
            let holding = self.resource(id);
            unpack_blocks(&holding.xml, "instance_attributes", &input, effects, &mut parameters);
            holder = holding.parent;
        }
        parameters
    }

    /// Returns whether a node has any fail count or last-failure attribute. Most have none.
    pub(crate) fn has_failures(&self, node: NodeId) -> bool {
        let attributes = &self.node(node).attributes;
        ["fail-count-", "last-failure-"].iter().any(|&prefix| {
            let from = (std::ops::Bound::Included(prefix), std::ops::Bound::Unbounded);
            attributes.range::<str, _>(from).next().is_some_and(|(name, _)| name.starts_with(prefix))
        })
    }

    /// Returns whether a failure is dated more than its timeout into the future. A clock was wrong then, and the
    /// failure must not keep counting until that date.
    pub(crate) fn is_future_dated(&self, when: i64, timeout_s: i64) -> bool {
        when > self.now.secs.saturating_add(timeout_s)
    }

    /// The `lrm_resource`s of a node.
    pub fn node_history(&self, node_name: &str) -> impl Iterator<Item = &Element> {
        let states = self.cib.child("status").into_iter().flat_map(|s| s.elements_named("node_state"));
        let states = states.filter(move |state| state.attr("uname") == Some(node_name));
        let lists = states.filter_map(|state| state.descend(&["lrm", "lrm_resources"]));
        lists.flat_map(|list| list.elements_named("lrm_resource"))
    }

    pub(crate) fn uses_utilization(&self) -> bool {
        self.options.placement != PlacementStrategy::Default
    }

    /// Whether the node has been unfenced since it came up.
    pub(crate) fn is_unfenced(&self, node: NodeId) -> bool {
        self.node(node).attributes.get("#node-unfenced").is_some_and(|value| **value != *"0")
    }
}
