// SPDX-License-Identifier: GPL-2.0-or-later
//! Evaluates and caches the configuration that depends on node, operation or time.

pub(crate) mod digest;
pub(crate) mod operation;

use crate::handler::handler;
use crate::parse::RuleEffects;
use crate::plan::cache::OperationConfig;
use crate::{NodeId, Parameters, ResourceId, Task};
use std::sync::Arc;
use xml::Element;

/// Returns whether all `block` children are unconditional: no rules, and no `id-ref`, whose target may have rules.
fn is_unconditional(holder: &Element, block: &str) -> bool {
    holder.elements_named(block).all(|block| block.attr("id-ref").is_none() && block.child("rule").is_none())
}

/// Whether `op_defaults` has the same result for all resources. An invalid `on-fail` is reported for each.
fn is_uniform(defaults: &Element) -> bool {
    defaults.descendants().all(|it| {
        it.name() != "rule"
            && it.attr("id-ref").is_none()
            && it.attr("name") != Some(crate::MetaKey::OnFail.name())
    })
}

/// Most resources have one or two entries in a cache, and `push` would allocate four.
fn push_exact<T>(entries: &mut Vec<T>, entry: T) {
    entries.reserve_exact(1);
    entries.push(entry);
}

/// The placeholder address of a connection that goes to its container's host.
const HOST_ADDRESS: &str = "#uname";

handler! {
    struct Resolver { cluster: &, status: &, placement: &, cache: &mut, report: &mut }
}

impl Resolver<'_> {
    /// Returns an operation's evaluated configuration. Cached, except for fence devices, where it depends on the
    /// node.
    pub(crate) fn resolve_operation(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        task: &Task,
        interval_ms: u64,
        notifies: bool,
    ) -> OperationConfig {
        let same = |terms: &&OperationConfig| {
            terms.interval_ms == interval_ms && terms.notifies == notifies && terms.task == *task
        };
        if let Some(known) = self.cache.resource(resource).operations.iter().find(same) {
            return known.clone();
        }
        let config = self.cluster.operation_config(resource, task, interval_ms, true);
        let config = config.or_else(|| {
            notifies.then(|| self.cluster.operation_config(resource, &Task::Notify, 0, true)).flatten()
        });
        let is_fence_device = self.status.resource(resource).fence_device;
        let is_default = config.is_none() && matches!(task, Task::Start | Task::Stop) && !is_fence_device;
        if is_default && let Some(known) = self.cache.default_operations.iter().find(same) {
            return known.clone();
        }
        let issues = self.report.issues.len();
        let meta = self.action_meta(resource, node, task, interval_ms, config.as_ref());
        let terms =
            OperationConfig { task: task.clone(), interval_ms, notifies, config, meta: Arc::new(meta) };
        // Do not cache an invalid configuration, so that each use reports it.
        if self.report.issues.len() == issues && !is_fence_device {
            let check = || self.cluster.defaults.operations.as_ref().is_none_or(is_uniform);
            let cached = match is_default && *self.cache.has_uniform_defaults.get_or_insert_with(check) {
                true => &mut self.cache.default_operations,
                false => &mut self.cache.resource_mut(resource).operations,
            };
            push_exact(cached, terms.clone());
        }
        terms
    }

    /// Returns a resource's parameters on a node. Cached unless rules apply.
    pub(crate) fn parameters(&mut self, resource: ResourceId, node: Option<NodeId>) -> Arc<Parameters> {
        if let Some(known) = &self.cache.resource(resource).parameters {
            return Arc::clone(known);
        }
        let mut effects = RuleEffects::since(self.report.recheck_by);
        let read = Arc::new(self.cluster.read_parameters(resource, node, &mut effects));
        self.report.absorb(effects);
        let holders = std::iter::successors(Some(resource), |&id| self.cluster.resource(id).parent);
        if holders
            .into_iter()
            .all(|id| is_unconditional(&self.cluster.resource(id).settings, "instance_attributes"))
        {
            self.cache.resource_mut(resource).parameters = Some(Arc::clone(&read));
        }
        read
    }

    /// Returns whether a connection's address depends on its container's placement.
    pub(crate) fn has_placeholder_address(&mut self, id: ResourceId) -> bool {
        let addr = |parameters: Arc<Parameters>| parameters.get("addr").map(|addr| &**addr == HOST_ADDRESS);
        self.cluster.resource(id).remote_connection && addr(self.parameters(id, None)) == Some(true)
    }

    /// Replaces a placeholder `addr` with the name of the container's host.
    pub(crate) fn with_real_address(
        &self,
        id: Option<ResourceId>,
        parameters: Arc<Parameters>,
    ) -> Arc<Parameters> {
        let open = parameters.get("addr").is_some_and(|addr| addr.eq_ignore_ascii_case(HOST_ADDRESS));
        let Some(container) = id.filter(|_| open).and_then(|id| self.cluster.resource(id).launcher) else {
            return parameters;
        };
        let host = self
            .placement
            .resource(container)
            .assigned
            .or_else(|| self.status.current_node(self.cluster, container));
        let Some(host) = host.filter(|_| self.cluster.is_container(container)) else { return parameters };
        let mut parameters = Parameters::clone(&parameters);
        parameters.insert(Arc::from("addr"), self.cluster.node(host).name.clone().into());
        Arc::new(parameters)
    }
}
