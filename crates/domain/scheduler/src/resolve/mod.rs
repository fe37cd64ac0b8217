// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

pub(crate) mod digest;
pub(crate) mod operation;

use crate::notation::RuleNews;
use crate::plan::cache::OperationTerms;
use crate::plan::{ConfigCache, Placement, Report, Status};
use crate::{Cluster, NodeId, Parameters, ResourceId, Task};
use std::sync::Arc;
use xml::Element;

/// Whether the blocks of a name are the same whatever is asked: they have no rules, and are not elsewhere (where they may
/// have).
fn is_plain(holder: &Element, block: &str) -> bool {
    holder.elements_named(block).all(|block| block.attr("id-ref").is_none() && block.child("rule").is_none())
}

/// A connection's address if it is at its container's host, wherever that is.
const HOST_ADDRESS: &str = "#uname";

pub(crate) struct Resolver<'a> {
    cluster: &'a Cluster,
    status: &'a Status,
    placement: &'a Placement,
    cache: &'a mut ConfigCache,
    report: &'a mut Report,
}

impl<'a> Resolver<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        status: &'a Status,
        placement: &'a Placement,
        cache: &'a mut ConfigCache,
        report: &'a mut Report,
    ) -> Self {
        Self { cluster, status, placement, cache, report }
    }

    /// What is configured of an operation; the same again costs little. (Of fence devices, some of it depends on the
    /// node.)
    pub(crate) fn operation_terms(
        &mut self,
        resource: ResourceId,
        node: Option<NodeId>,
        task: &Task,
        interval_ms: u64,
        notifies: bool,
    ) -> OperationTerms {
        let same = |terms: &&OperationTerms| {
            terms.interval_ms == interval_ms && terms.notifies == notifies && terms.task == *task
        };
        if let Some(known) = self.cache.resource(resource).operations.iter().find(same) {
            return known.clone();
        }
        let config = self.cluster.operation_config(resource, task, interval_ms, true);
        let config = config.or_else(|| {
            notifies.then(|| self.cluster.operation_config(resource, &Task::Notify, 0, true)).flatten()
        });
        let issues = self.report.issues.len();
        let meta = self.action_meta(resource, node, task, interval_ms, config.as_ref());
        let terms =
            OperationTerms { task: task.clone(), interval_ms, notifies, config, meta: Arc::new(meta) };
        // What is wrong with it is to be said whenever it is asked for.
        if self.report.issues.len() == issues && !self.status.resource(resource).fence_device {
            self.cache.resource_mut(resource).operations.push(terms.clone());
        }
        terms
    }

    /// The parameters of a resource on a node (rules may differ by node).
    pub(crate) fn parameters(&mut self, resource: ResourceId, node: Option<NodeId>) -> Arc<Parameters> {
        if let Some(known) = &self.cache.resource(resource).parameters {
            return Arc::clone(known);
        }
        let mut news = RuleNews::since(self.report.recheck_by);
        let read = Arc::new(self.cluster.read_parameters(resource, node, &mut news));
        self.report.heed(news);
        let holders = std::iter::successors(Some(resource), |&id| self.cluster.resource(id).parent);
        if holders.into_iter().all(|id| is_plain(&self.cluster.resource(id).xml, "instance_attributes")) {
            self.cache.resource_mut(resource).parameters = Some(Arc::clone(&read));
        }
        read
    }

    /// Whether where a connection goes to depends on where its container is.
    pub(crate) fn has_open_address(&mut self, id: ResourceId) -> bool {
        let addr = |parameters: Arc<Parameters>| parameters.get("addr").map(|addr| &**addr == HOST_ADDRESS);
        self.cluster.resource(id).remote_connection && addr(self.parameters(id, None)) == Some(true)
    }

    /// Parameters with the address at which a connection's container really is, where that was left open.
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
        parameters.insert(Arc::from("addr"), self.cluster.node(host).name.clone());
        Arc::new(parameters)
    }
}
