// SPDX-License-Identifier: GPL-2.0-or-later
//! Lookups of operations, parameters, node attributes and history in the snapshot.

use crate::parse::{RuleEffects, flag, interval_ms, op_key, rule_input, unpack_blocks};
use crate::{Cluster, FailedOperation, NodeId, Parameters, PlacementStrategy, ResourceId, Task};
use model::options::meta;
use model::status::base_name;
use rules::{Input, Values};
use std::collections::{BTreeSet, HashMap};
use xml::Element;

impl Cluster {
    /// Returns the first configuration element with this ID.
    pub fn configured(&self, id: &str) -> Option<&Element> {
        let index = || {
            let mut all = HashMap::new();
            for element in self.cib.child("configuration").into_iter().flat_map(Element::descendants) {
                if let Some(id) = element.id() {
                    all.entry(id.into()).or_insert_with(|| element.clone());
                }
            }
            all
        };
        self.configured.get_or_init(index).get(id)
    }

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
                op.attr("name") == Some(task)
                    && interval_ms(op.attr("interval")) == interval
                    && (include_disabled || flag(op, "enabled") != Some(false))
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
            unpack_blocks(&holding.settings, "instance_attributes", &input, effects, &mut parameters);
            holder = holding.parent;
        }
        parameters
    }

    /// Returns whether a node has any fail count or last-failure attribute. Most have none.
    pub(crate) fn has_failures(&self, node: NodeId) -> bool {
        ["fail-count-", "last-failure-"]
            .iter()
            .any(|prefix| self.attributes_starting_with(node, prefix).next().is_some())
    }

    pub(crate) fn attributes_starting_with(
        &self,
        node: NodeId,
        prefix: impl AsRef<str>,
    ) -> impl Iterator<Item = (&str, &str)> {
        let from = (std::ops::Bound::Included(prefix.as_ref()), std::ops::Bound::Unbounded);
        let following =
            self.node(node).attributes.range::<str, _>(from).map(|(name, value)| (&**name, &**value));
        following.take_while(move |(name, _)| name.starts_with(prefix.as_ref()))
    }

    /// Returns the failed actions of these primitives, in the order of [`Cluster::failed`]. The instances of a clone are
    /// not told apart.
    pub fn failures_of<'n>(&self, ids: impl IntoIterator<Item = &'n str>) -> Vec<&FailedOperation> {
        let names: BTreeSet<&str> = ids.into_iter().map(base_name).collect();
        let places: BTreeSet<&usize> =
            names.into_iter().filter_map(|name| self.failed_by_name.get(name)).flatten().collect();
        places.into_iter().filter_map(|&place| self.failed.get(place)).collect()
    }

    pub(crate) fn add_failure(&mut self, failed: FailedOperation) {
        self.failed_by_name.entry(base_name(&failed.resource).into()).or_default().push(self.failed.len());
        self.failed.push(failed);
    }

    /// Returns whether a failure is dated more than its timeout into the future. A clock was wrong then, and the
    /// failure must not keep counting until that date.
    pub(crate) fn is_future_dated(&self, when: i64, timeout_s: i64) -> bool {
        when > self.now.secs.saturating_add(timeout_s)
    }

    /// The `lrm_resource`s of a node.
    pub fn node_history(&self, node_name: &str) -> impl Iterator<Item = &Element> {
        let states = node_state::all(&self.cib).filter(move |state| state.attr("uname") == Some(node_name));
        let lists = states.filter_map(|state| state.descend(&["lrm", "lrm_resources"]));
        lists.flat_map(|list| list.elements_named("lrm_resource"))
    }

    /// Returns the resources of which a node has reported a second copy (rule T21).
    pub(crate) fn second_copies_on(&self, node: NodeId) -> impl Iterator<Item = ResourceId> {
        let reported = self.node(node).attributes.get(model::unit::SECOND_COPIES_ATTRIBUTE);
        reported.into_iter().flat_map(|names| names.split(' ')).filter_map(|name| self.resource_named(name))
    }

    pub(crate) fn uses_utilization(&self) -> bool {
        self.options.placement != PlacementStrategy::Default
    }

    /// Whether the node has been unfenced since it came up.
    pub(crate) fn is_unfenced(&self, node: NodeId) -> bool {
        self.node(node).attributes.get("#node-unfenced").is_some_and(|value| **value != *"0")
    }
}
