// SPDX-License-Identifier: GPL-2.0-or-later
//! Maps the scheduler's causes to a machine-readable kind and a human-readable description.

use super::{Term, View};
use crate::failure;
use crate::health::tickets;
use model::options::{cluster as option, meta};
use model::{OcfCode, Score};
use scheduler::{Cause, Cluster, FailedOperation, FailureKind, NodeId, QuorumPolicy, ResourceId};
use std::collections::BTreeSet;

/// ID prefixes of the constraints that `crm_resource --move` and `--ban` create.
pub(crate) const CLI_PREFIXES: [&str; 2] = ["cli-ban-", "cli-prefer-"];

/// Maximum number of nodes listed by name.
const NODES_SHOWN: usize = 4;

pub(super) const NO_DEVICE: &str =
    "fencing is enabled and no fence device is configured, so nothing is started, stopped or moved";

pub(crate) use shell_quoting::quote as shell_word;

pub use merge::state::is_drbd_constraint;

/// Returns a suffix that names the tool that created a location constraint; empty for ordinary constraints.
pub(super) fn origin(id: &str) -> &'static str {
    match id {
        _ if is_cli_constraint(id) => ", left behind by crm_resource --move or --ban",
        _ if is_drbd_constraint(id) => ", set by DRBD because other nodes' data may be out of date",
        _ => "",
    }
}

/// Whether a constraint was left behind by a move or a ban.
pub(crate) fn is_cli_constraint(id: &str) -> bool {
    CLI_PREFIXES.iter().any(|prefix| id.starts_with(prefix))
}

/// Formats a score, including `INFINITY`.
pub(crate) fn score(value: i32) -> String {
    Score::new(i64::from(value)).to_string()
}

impl View<'_> {
    /// Adds the description to a score term.
    pub(super) fn term(&self, of: ResourceId, node: NodeId, term: &scheduler::Term) -> Term {
        let (kind, source, text) = self.cause(of, node, term);
        Term { kind, source, value: term.value, replaces: term.replaces, text }
    }

    fn cause(
        &self,
        of: ResourceId,
        node: NodeId,
        term: &scheduler::Term,
    ) -> (&'static str, Option<String>, String) {
        let name = |id: ResourceId| self.resource_id(id);
        let own = |id: ResourceId| if id == of { "it".to_owned() } else { name(id) };
        match &term.cause {
            Cause::Node => ("node", None, self.describe_node(node)),
            Cause::Location { id, rule } => {
                let mut text = format!("location constraint {id}");
                if let Some(rule) = rule {
                    text += &self.describe_rule(rule, &[node]);
                }
                text += origin(id);
                ("location", Some(id.to_string()), text)
            }
            Cause::Health { strategy } => {
                let text = format!("node health (node-health-strategy={strategy})");
                ("health", Some(strategy.to_string()), text)
            }
            Cause::Discovery => {
                let text = "no constraint with resource-discovery=exclusive names the node".to_owned();
                ("discovery", None, text)
            }
            Cause::Stickiness => {
                let role = self.cluster.resource(of);
                let from = match role.xml.elements_named("meta_attributes").next().is_some_and(|set| {
                    set.elements().any(|pair| pair.attr("name") == Some(meta::RESOURCE_STICKINESS.name()))
                }) {
                    true => "set on the resource",
                    false => "inherited or default",
                };
                ("stickiness", None, format!("resource-stickiness ({from}) on its current node"))
            }
            Cause::FailCount { of: failed, count, threshold } => {
                let who = own(*failed);
                // A failed start sets the fail count to INFINITY.
                let text = match *count >= Score::INFINITY.value() {
                    true => {
                        format!("{who} failed here and is banned until its failures are cleaned up")
                    }
                    false => {
                        format!("{who} failed {} here, and migration-threshold is {threshold}", times(*count))
                    }
                };
                let reason = self.failures_on(*failed, node).find_map(failure::exit_reason);
                let reason = reason.map(|reason| format!(" (exit reason: {reason})")).unwrap_or_default();
                ("fail-count", Some(name(*failed)), text + &reason)
            }
            Cause::Failure { of: failed, .. }
                if self.failures_on(*failed, node).any(failure::is_agent_missing) =>
            {
                let agent = self
                    .cluster
                    .resource(*failed)
                    .agent
                    .as_ref()
                    .map(failure::agent_name)
                    .unwrap_or_default();
                let text = format!("the agent {agent} of {} is not installed here", name(*failed));
                ("failure", Some(name(*failed)), text)
            }
            Cause::Failure { of: failed, task, rc, kind } => {
                let what = match kind {
                    FailureKind::NotInstalled => "it is not installed here",
                    FailureKind::Hard => "a hard error bans it from this node",
                    FailureKind::Fatal => "a fatal error bans it from all nodes",
                    FailureKind::Stop => "a failed stop bans it from this node",
                    FailureKind::Probe => "it cannot run here",
                    FailureKind::OnFailStop => "on-fail=stop keeps it stopped",
                };
                let is_it = |known: &&FailedOperation| known.record().is(task);
                let recorded = self.failures_on(*failed, node).find(is_it);
                let rc = recorded.and_then(failure::exit_code).unwrap_or(*rc);
                let code = OcfCode::new(rc);
                let reason = recorded.and_then(failure::exit_reason).map(|reason| format!(": {reason}"));
                let reason = reason.unwrap_or_default();
                let place =
                    if recorded.is_none() && *kind == FailureKind::Fatal { "elsewhere" } else { "here" };
                let text =
                    format!("{task} of {} {place} returned {rc} ({code}{reason}): {what}", own(*failed));
                ("failure", Some(name(*failed)), text)
            }
            Cause::FailedThere { of: failed } => {
                ("failure", Some(name(*failed)), format!("{} failed here permanently", own(*failed)))
            }
            Cause::ShutdownLock { to } => {
                let text = format!("shutdown-lock: it is locked to {}", self.node_name(*to));
                ("shutdown-lock", None, text)
            }
            Cause::Ticket { id, ticket } => {
                let missing = self.cluster.missing_tickets.iter().find(|it| it.constraint == *id);
                let text = missing.map_or_else(|| format!("ticket {ticket} is missing"), tickets::describe);
                ("ticket", Some(id.to_string()), text)
            }
            Cause::Role { role } => ("role", None, self.describe_role(of, *role)),
            Cause::Removed => ("removed", None, "it is no longer configured".to_owned()),
            Cause::Unmanaged => ("unmanaged", None, "it runs here and is not managed".to_owned()),
            Cause::MultiplyActive => {
                let text = "it is active on multiple nodes, and multiple-active=stop_only".to_owned();
                ("multiple-active", None, text)
            }
            Cause::Colocation { id, with } => {
                ("colocation", Some(id.to_string()), self.describe_colocation(id, *with))
            }
            Cause::Dependent { id, of: dependent } => {
                ("dependent", Some(id.to_string()), self.describe_inherited(term, id, *dependent, node))
            }
            Cause::InstanceLimit { of: whole } => {
                ("instance-limit", Some(name(*whole)), self.describe_instance_limit(*whole, node))
            }
            Cause::InstancesPlaced { of: whole } => {
                let max = self.cluster.resource(*whole).instances.max;
                let text = format!("{} has reached its instance limit ({max})", name(*whole));
                ("clone-max", Some(name(*whole)), text)
            }
            Cause::Capacity { needs, free } => {
                let list = |amounts: &[(std::sync::Arc<str>, i64)]| {
                    let words = amounts.iter().map(|(name, amount)| format!("{name}={amount}"));
                    words.collect::<Vec<String>>().join(" ")
                };
                let left = match free.is_empty() {
                    true => "but the node has no utilization attributes".to_owned(),
                    false => format!("{} left", list(free)),
                };
                ("capacity", None, format!("insufficient capacity: {} needed, {left}", list(needs)))
            }
            Cause::ClusterNodesOnly => {
                ("cluster-nodes-only", None, "it cannot run on a remote or guest node".to_owned())
            }
            Cause::Container => ("container", None, "it is placed with its container".to_owned()),
            Cause::BundleNode => {
                ("bundle-node", None, "a bundle node runs only the bundled resource".to_owned())
            }
            Cause::PromotionScore => {
                ("promotion-score", None, "promotion score that its agent set for the node".to_owned())
            }
            Cause::PromotionUnset => {
                let text = "its agent set no promotion score for the node".to_owned();
                ("promotion-score", None, text)
            }
            Cause::PromotionPriority { of: instance } => {
                ("promotion", Some(name(*instance)), format!("promotion priority of {}", name(*instance)))
            }
            Cause::PromotionBarred => {
                let text = self.ticket_for_promotion(of);
                (
                    "ticket",
                    None,
                    text.unwrap_or_else(|| "a ticket that promotion needs is missing".to_owned()),
                )
            }
            Cause::Unknown => ("unknown", None, "not accounted for".to_owned()),
        }
    }

    /// Describes the missing ticket that keeps a resource, or its instances, from being promoted.
    pub(super) fn ticket_for_promotion(&self, id: ResourceId) -> Option<String> {
        let top = self.cluster.root_of(id);
        let mut missing = self.cluster.missing_tickets.iter();
        missing.find(|it| self.cluster.root_of(it.resource) == top).map(tickets::describe)
    }

    /// Returns a resource's failures on a node, newest first.
    fn failures_on(&self, id: ResourceId, node: NodeId) -> impl Iterator<Item = &FailedOperation> {
        let name = &self.cluster.node(node).name;
        failure::failures(self.cluster, id).into_iter().filter(move |failed| failed.node == **name)
    }

    /// Describes a rule and the values of the attributes it tests, on those nodes that agree with the first. Returns an
    /// empty string if `id` is not a rule.
    pub(super) fn describe_rule(&self, id: &str, nodes: &[NodeId]) -> String {
        let rule = self.cluster.configured(id).filter(|element| element.name() == "rule");
        let Some(rule) = rule else { return String::new() };
        let asked = rule.descendants().filter(|element| element.name() == "expression");
        let names: BTreeSet<&str> = asked
            .filter_map(|expression| expression.attr("attribute"))
            .filter(|name| !name.starts_with('#'))
            .collect();
        let values = |node: NodeId| -> Vec<String> {
            let value = |name: &&str| match self.cluster.node(node).attributes.get(*name) {
                Some(_) if model::is_secret(name) => format!("{name} is set"),
                Some(value) => format!("{name} is {value}"),
                None => format!("{name} is not set"),
            };
            names.iter().map(value).collect()
        };
        let first = nodes.first().map(|&node| values(node)).filter(|values| !values.is_empty());
        let Some(first) = first else { return format!(" (rule {id})") };
        let alike: Vec<NodeId> = nodes.iter().copied().filter(|&node| values(node) == first).collect();
        format!(" (rule {id}: {} on {})", first.join(", "), self.node_names(&alike))
    }

    /// Formats a list of node names, abbreviating a long one.
    pub(super) fn node_names(&self, nodes: &[NodeId]) -> String {
        let shown: Vec<String> = nodes.iter().take(NODES_SHOWN).map(|&node| self.node_name(node)).collect();
        match nodes.len().saturating_sub(shown.len()) {
            0 => shown.join(", "),
            more => format!("{} and {more} more", shown.join(", ")),
        }
    }

    fn describe_node(&self, node: NodeId) -> String {
        let state = &self.cluster.node(node).state;
        let words = match (state.online, state.shutdown) {
            (false, _) => "the node is not online",
            (true, true) => "the node is shutting down",
            (true, false) => "the node's base score",
        };
        words.to_owned()
    }

    fn describe_role(&self, of: ResourceId, role: model::Role) -> String {
        match self.cluster.resource(of).meta.get(meta::TARGET_ROLE.name()) {
            Some(target) if target.parse() == Ok(role) => format!("target-role is {target}"),
            _ => format!("its role is limited to {role}"),
        }
    }

    fn describe_instance_limit(&self, whole: ResourceId, node: NodeId) -> String {
        let terms = &self.cluster.resource(whole).instances;
        let reasons = self.schedule.reasons.as_ref();
        let ruled_out = reasons.and_then(|reasons| reasons.terms(whole, node)).unwrap_or_default();
        if let Some(term) = ruled_out.iter().find(|term| term.value <= Score::MINUS_INFINITY.value()) {
            return self.cause(whole, node, term).2;
        }
        let state = &self.cluster.node(node).state;
        if !state.is_available() {
            return self.unavailable(node).unwrap_or_else(|| "the node is not available".to_owned());
        }
        if scheduler::sum(&ruled_out) < 0 {
            return format!("{} as a whole avoids the node", self.resource_id(whole));
        }
        let whole = self.resource_id(whole);
        match terms.per_node {
            0 | 1 => format!("the node already has an instance of {whole}, or allows none"),
            most => format!("the node already has the maximum of {most} instances of {whole}"),
        }
    }
}

/// Formats a fail count as an adverb.
pub(super) fn times(count: i32) -> String {
    match count {
        1 => "once".to_owned(),
        1_000_000.. => "permanently".to_owned(),
        count => format!("{count} times"),
    }
}

/// Describes the effect of `no-quorum-policy`; `None` if the partition has quorum or ignores it.
pub(crate) fn without_quorum(cluster: &Cluster) -> Option<String> {
    let policy = cluster.options.quorum_policy;
    let what = match policy {
        _ if cluster.quorate => return None,
        QuorumPolicy::Ignore => return None,
        QuorumPolicy::Freeze => {
            "active resources keep running, no others are started, and lost nodes are not fenced"
        }
        QuorumPolicy::Stop => "all resources are stopped, and lost nodes are not fenced",
        QuorumPolicy::Demote => {
            "promoted resources are demoted, others are stopped, and lost nodes are not fenced"
        }
        QuorumPolicy::Fence => "all nodes in the partition are fenced",
    };
    let configured = option::NO_QUORUM_POLICY.text(&cluster.options);
    Some(format!("the partition has no quorum (no-quorum-policy={configured}): {what}"))
}

/// Lists the cluster-wide conditions that block actions.
pub(crate) fn blockers(cluster: &Cluster) -> Vec<String> {
    let maintenance = cluster.options.maintenance_mode;
    let maintenance =
        maintenance.then_some("the cluster is in maintenance mode: nothing is started or stopped");
    let no_device = cluster.options.fencing_enabled && !cluster.has_fencing();
    let common = maintenance.into_iter().chain(no_device.then_some(NO_DEVICE)).map(str::to_owned);
    common.chain(without_quorum(cluster)).collect()
}
