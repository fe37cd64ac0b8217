// SPDX-License-Identifier: GPL-2.0-or-later
//! What causes are called: a word for programs, a phrase for people.
//!
//! Decides: the words. Given: causes. Leaves to others: the numbers beside them.

use super::{Term, View};
use crate::edit;
use model::{OcfCode, Score};
use scheduler::{Cause, Cluster, FailureKind, NodeId, QuorumPolicy, ResourceId};
use std::collections::BTreeSet;

/// How constraints begin that `crm_resource --move` and `--ban` leave behind.
pub(crate) const LEFT_BEHIND: [&str; 2] = ["cli-ban-", "cli-prefer-"];

/// So many nodes are named.
const NODES_TOLD: usize = 4;

/// What is said of a cluster that is to fence and cannot.
pub(super) const NO_DEVICE: &str =
    "fencing is enabled and no fence device is configured, so nothing is started, stopped or moved";

pub(crate) use shell_quoting::quote as shell_word;

/// How the constraints begin by which DRBD keeps others from being promoted until their data are up to date.
const OF_DRBD: &str = "drbd-fence-by-handler-";

/// Whether DRBD has set a constraint, and takes it back itself.
pub(super) fn is_of_drbd(id: &str) -> bool {
    id.starts_with(OF_DRBD)
}

/// Who has set a location constraint, if it was no configuration of somebody: a phrase that follows its name.
pub(super) fn origin(id: &str) -> &'static str {
    match id {
        _ if is_left_behind(id) => ", left behind by crm_resource --move or --ban",
        _ if is_of_drbd(id) => ", set by DRBD as other nodes' data may be out of date",
        _ => "",
    }
}

/// Whether a constraint was left behind by a move or a ban.
pub(crate) fn is_left_behind(id: &str) -> bool {
    LEFT_BEHIND.iter().any(|prefix| id.starts_with(prefix))
}

/// A score as people know it.
pub(crate) fn score(value: i32) -> String {
    Score::new(i64::from(value)).to_string()
}

impl View<'_> {
    /// A term with its words.
    pub(super) fn term(&self, of: ResourceId, node: NodeId, term: &scheduler::Term) -> Term {
        let (kind, source, text) = self.cause(of, node, &term.cause);
        Term { kind, source, value: term.value, replaces: term.replaces, text }
    }

    fn cause(&self, of: ResourceId, node: NodeId, cause: &Cause) -> (&'static str, Option<String>, String) {
        let name = |id: ResourceId| self.resource_id(id);
        let own = |id: ResourceId| if id == of { "it".to_owned() } else { name(id) };
        match cause {
            Cause::Node => ("node", None, self.node_words(node)),
            Cause::Location { id, rule } => {
                let mut text = format!("location constraint {id}");
                if let Some(rule) = rule {
                    text += &self.rule_words(rule, &[node]);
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
                    set.elements().any(|pair| pair.attr("name") == Some("resource-stickiness"))
                }) {
                    true => "its own",
                    false => "inherited or default",
                };
                ("stickiness", None, format!("resource-stickiness ({from}), as it runs here"))
            }
            Cause::FailCount { of: failed, count, threshold } => {
                let who = own(*failed);
                // A failed start counts as so many.
                let text = match *count >= Score::INFINITY.value() {
                    true => {
                        format!("{who} failed here, and may not come back before its failures are cleaned up")
                    }
                    false => {
                        format!("{who} failed {} here, and migration-threshold is {threshold}", times(*count))
                    }
                };
                ("fail-count", Some(name(*failed)), text)
            }
            Cause::Failure { of: failed, task, rc, kind } => {
                let what = match kind {
                    FailureKind::NotInstalled => "it is not installed here",
                    FailureKind::Hard => "it cannot work here",
                    FailureKind::Fatal => "it cannot work anywhere",
                    FailureKind::Stop => "a failed stop keeps it off the node",
                    FailureKind::Probe => "it cannot run here",
                    FailureKind::OnFailStop => "on-fail=stop keeps it down",
                };
                let code = OcfCode::new(*rc);
                let text = format!("{task} of {} here returned {rc} ({code}): {what}", own(*failed));
                ("failure", Some(name(*failed)), text)
            }
            Cause::FailedThere { of: failed } => {
                ("failure", Some(name(*failed)), format!("{} failed here for good", own(*failed)))
            }
            Cause::ShutdownLock { to } => {
                let text = format!("shutdown lock: it waits for {}", self.node_name(*to));
                ("shutdown-lock", None, text)
            }
            Cause::Ticket { id, ticket } => {
                ("ticket", Some(id.to_string()), format!("ticket {ticket} is not granted (constraint {id})"))
            }
            Cause::Role { role } => ("role", None, self.role_words(of, *role)),
            Cause::Removed => ("removed", None, "it is no longer configured".to_owned()),
            Cause::Unmanaged => ("unmanaged", None, "it runs here and is not managed".to_owned()),
            Cause::MultiplyActive => {
                let text = "it is active more than once, and multiple-active=stop_only".to_owned();
                ("multiple-active", None, text)
            }
            Cause::Colocation { id, with } => {
                ("colocation", Some(id.to_string()), self.colocation_words(id, *with))
            }
            Cause::Dependent { id, of: dependent } => {
                let text = match &**id {
                    "#group-members" => {
                        format!("what {}, after it in the group, thinks of the node", name(*dependent))
                    }
                    _ => format!(
                        "what {}, which is colocated with it ({id}), thinks of the node",
                        name(*dependent)
                    ),
                };
                ("dependent", Some(id.to_string()), text)
            }
            Cause::InstanceLimit { of: whole } => {
                ("instance-limit", Some(name(*whole)), self.limit_words(*whole, node))
            }
            Cause::InstancesPlaced { of: whole } => {
                let max = self.cluster.resource(*whole).instances.max;
                let text = format!("{} has all its instances already ({max})", name(*whole));
                ("clone-max", Some(name(*whole)), text)
            }
            Cause::Capacity { needs, free } => {
                let list = |amounts: &[(std::sync::Arc<str>, i64)]| {
                    let words = amounts.iter().map(|(name, amount)| format!("{name}={amount}"));
                    words.collect::<Vec<String>>().join(" ")
                };
                let left = match free.is_empty() {
                    true => "and nothing is configured of the node (utilization)".to_owned(),
                    false => format!("{} left", list(free)),
                };
                ("capacity", None, format!("not enough room: {} needed, {left}", list(needs)))
            }
            Cause::ClusterNodesOnly => {
                ("cluster-nodes-only", None, "it cannot be on a remote or guest node".to_owned())
            }
            Cause::Container => ("container", None, "it is where its container is".to_owned()),
            Cause::BundleNode => {
                ("bundle-node", None, "only what is in the bundle runs on the bundle's node".to_owned())
            }
            Cause::PromotionScore => {
                ("promotion-score", None, "promotion score that its agent set for the node".to_owned())
            }
            Cause::PromotionUnset => {
                let text = "its agent set no promotion score for the node".to_owned();
                ("promotion-score", None, text)
            }
            Cause::PromotionPriority { of: instance } => (
                "promotion",
                Some(name(*instance)),
                format!("how much {} wants to be promoted", name(*instance)),
            ),
            Cause::PromotionBarred => {
                ("ticket", None, "a ticket that promotion needs is not granted".to_owned())
            }
            Cause::Unknown => ("unknown", None, "not accounted for".to_owned()),
        }
    }

    /// Which rule, and what the nodes have of the attributes it asks for, as far as they have the same; empty for what is no rule.
    pub(super) fn rule_words(&self, id: &str, nodes: &[NodeId]) -> String {
        let rule = edit::find(&self.cluster.cib, id).filter(|element| element.name() == "rule");
        let Some(rule) = rule else { return String::new() };
        let asked = rule.descendants().filter(|element| element.name() == "expression");
        let names: BTreeSet<&str> = asked
            .filter_map(|expression| expression.attr("attribute"))
            .filter(|name| !name.starts_with('#'))
            .collect();
        let values = |node: NodeId| -> Vec<String> {
            let value = |name: &&str| match self.cluster.node(node).attributes.get(*name) {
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

    /// Nodes by their names; of many, how many more there are.
    pub(super) fn node_names(&self, nodes: &[NodeId]) -> String {
        let told: Vec<String> = nodes.iter().take(NODES_TOLD).map(|&node| self.node_name(node)).collect();
        match nodes.len().saturating_sub(told.len()) {
            0 => told.join(", "),
            more => format!("{} and {more} more", told.join(", ")),
        }
    }

    fn node_words(&self, node: NodeId) -> String {
        let state = &self.cluster.node(node).state;
        let words = match (state.online, state.shutdown) {
            (false, _) => "the node is not online",
            (true, true) => "the node is shutting down",
            (true, false) => "the node by itself",
        };
        words.to_owned()
    }

    fn role_words(&self, of: ResourceId, role: model::Role) -> String {
        match self.cluster.resource(of).meta.get("target-role") {
            Some(target) if target.parse() == Ok(role) => format!("target-role is {target}"),
            _ => format!("it is not to be more than {role}"),
        }
    }

    fn limit_words(&self, whole: ResourceId, node: NodeId) -> String {
        let terms = &self.cluster.resource(whole).instances;
        let reasons = self.schedule.reasons.as_ref();
        let ruled_out = reasons.and_then(|reasons| reasons.terms(whole, node)).unwrap_or_default();
        if let Some(term) = ruled_out.iter().find(|term| term.value <= Score::MINUS_INFINITY.value()) {
            return self.cause(whole, node, &term.cause).2;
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
            0 | 1 => format!("another instance of {whole} is there, or it must not be"),
            most => format!("{most} instances of {whole}, as many as may be, are there"),
        }
    }
}

/// How often.
pub(super) fn times(count: i32) -> String {
    match count {
        1 => "once".to_owned(),
        1_000_000.. => "for good".to_owned(),
        count => format!("{count} times"),
    }
}

/// What a partition without quorum does and does not, in a sentence; none if it has quorum or needs none.
pub(crate) fn without_quorum(cluster: &Cluster) -> Option<String> {
    let policy = cluster.options.quorum_policy;
    let what = match policy {
        _ if cluster.quorate => return None,
        QuorumPolicy::Ignore => return None,
        QuorumPolicy::Freeze => "what runs here stays, nothing else is started, and no lost node is fenced",
        QuorumPolicy::Stop => "what runs here is stopped, and no lost node is fenced",
        QuorumPolicy::Demote => {
            "what is promoted here is demoted, all else stopped, and no lost node is fenced"
        }
        QuorumPolicy::Fence => "the nodes here are fenced",
    };
    let configured = cluster.options.value("no-quorum-policy").unwrap_or("stop");
    Some(format!("the partition has no quorum (no-quorum-policy={configured}): {what}"))
}

/// What holds for all resources alike, and keeps the cluster from what it would do.
pub(crate) fn held_back(cluster: &Cluster) -> Vec<String> {
    let maintenance = cluster.options.maintenance_mode;
    let maintenance =
        maintenance.then_some("the cluster is in maintenance mode: nothing is started or stopped");
    let no_device = cluster.options.fencing_enabled && !cluster.has_fencing();
    let common = maintenance.into_iter().chain(no_device.then_some(NO_DEVICE)).map(str::to_owned);
    common.chain(without_quorum(cluster)).collect()
}
