// SPDX-License-Identifier: GPL-2.0-or-later
//! What the agents of replicated services decide, and the simulation therefore cannot know.

use super::{Drill, Finding, Service};
use crate::failure::one_line;
use crate::health::primitives;
use crate::postgresql::{Database, Placement};
use crate::replicas::{Fitness, Replica, replicas};
use crate::verdict::{Kind, Primary, Probes, Subject};
use model::known_agents::Replication;
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

/// Returns the number of standbys that the commits of each clone under PAF need, as far as `probe` tells.
pub fn standbys_needed(cluster: &Cluster, probe: impl Fn(Vec<Primary>) -> Probes) -> BTreeMap<String, usize> {
    let needed = |&root: &ResourceId| {
        let primary =
            primitives(cluster, root).into_iter().find_map(|id| Primary::postgres(cluster, id, 0))?;
        Some((
            cluster.resource(root).id.to_string(),
            probe(vec![primary]).replicas.into_values().next()?.ok()?,
        ))
    };
    cluster.top.iter().filter_map(needed).collect()
}

/// Returns the replication of the first database in a resource.
fn replication(cluster: &Cluster, root: ResourceId) -> Replication {
    let mut all = primitives(cluster, root).into_iter().map(|id| cluster.known_agent(id).replication);
    all.find(|it| *it != Replication::None).unwrap_or(Replication::None)
}

/// Whether the agent's scores, and not the configuration, keep the other replicas from replacing the one on `node`.
pub(crate) fn is_up_to_agent(cluster: &Cluster, root: ResourceId, node: NodeId) -> bool {
    let all = replicas(cluster, root);
    let is_chosen_by_score = |it: &Replica| it.node != node && it.fitness == Fitness::Promotable;
    all.len() > 1 && (!all.iter().any(is_chosen_by_score) || replication(cluster, root) == Replication::Pgsql)
}

/// Lists the standbys among which the agent elects by their data at the time of the fault, whatever today's scores say.
pub(super) fn electable(cluster: &Cluster, id: ResourceId) -> impl Iterator<Item = NodeId> {
    let root = cluster.root_of(id);
    let all = if replication(cluster, root).elects_by_data() { replicas(cluster, root) } else { Vec::new() };
    all.into_iter().filter(|it| !it.is_promoted && it.fitness == Fitness::Promotable).map(|it| it.node)
}

/// Explains why nothing is promoted `after` a fault; `None` unless the reason is with the agent.
pub(super) fn without_successor(after: &Cluster, root: &str) -> Option<Finding> {
    let id = after.resource_named(root)?;
    let mut left = replicas(after, id);
    left.retain(|it| !it.is_promoted);
    // The asynchronous replicas of pgsql get a score only once the primary is gone.
    let may_be_chosen = |it: &Fitness| {
        *it == Fitness::Unrated || *it == Fitness::Promotable && replication(after, id) == Replication::Pgsql
    };
    if left.iter().any(|it| may_be_chosen(&it.fitness)) {
        return Some(Finding::unknown(format!(
            "whether {root} is promoted depends on a score that its agent has yet to set"
        )));
    }
    let objections =
        left.iter().map(|it| Some(format!("on {}, {}", after.node(it.node).name, it.fitness.objection()?)));
    let objections = objections.collect::<Option<Vec<_>>>().filter(|all| !all.is_empty())?.join("; ");
    Some(Finding::not_ready(
        format!("no replica of {root} can be promoted: {objections}"),
        "repair the replication",
    ))
}

/// `database` is the one before the fault.
fn of_native_agent(database: &Database, after: &Placement) -> Option<Finding> {
    let root = &database.root;
    let Some((node, _)) = database.primary() else {
        return Some(Finding::unknown(format!("the agent of {root} reports no primary")));
    };
    if let Some(outage) = database.outage(after) {
        let finding = Finding::not_ready(one_line(&outage), "bring the other members back");
        return Some(finding.about(root).with_risk("commits-wait", root));
    }
    let (text, remedy, risk) = match (
        database.unsafe_setting(),
        database.slots_missing_on(after.promoted.iter()).join(", "),
    ) {
        _ if after.promoted.as_ref().is_none_or(|successor| successor == node) => return None,
        (Some(setting), _) => (
            format!("could lose its last commits, with {}", one_line(&setting)),
            "turn that setting on",
            "asynchronous",
        ),
        (None, slots) if slots.is_empty() => return None,
        (None, slots) => {
            let remedy =
                "from PostgreSQL 17 on, use failover slots; otherwise create them again after each failover";
            (format!("would lose the logical replication slots {}", one_line(&slots)), remedy, "logical-slot")
        }
    };
    Some(Finding::not_ready(text, remedy).about(root).with_risk(risk, root))
}

/// Judges a service that the plan keeps running.
pub(super) fn doubt(drill: &Drill<'_>, after: &Cluster, service: &Service) -> Option<Finding> {
    let root = &service.root;
    let id = after.resource_named(root)?;
    if let Some(database) = drill.cluster.resource_named(root).and_then(|id| Database::of(drill.cluster, id))
    {
        return of_native_agent(&database, &Placement::of(after, root));
    }
    let all = replicas(after, id);
    if !service.is_promoted {
        // Unlike pgsql, PAF leaves `synchronous_standby_names` to the administrator.
        if !all.iter().any(|it| it.is_promoted) || replication(after, id) != Replication::Paf {
            return None;
        }
        let left = all.iter().filter(|it| !it.is_promoted && it.fitness == Fitness::Promotable).count();
        return match drill.evidence.standbys_needed.get(root) {
            Some(&needed) => (left < needed).then(|| {
                let text = format!("would complete no commit: synchronous_standby_names asks for more standbys than the {left} left");
                Finding::not_ready(text, "add a standby, or lower that number").about(root).with_risk("commits-wait", root)
            }),
            None => (left == 0).then(|| Finding::unknown(format!("{root} is left without a working standby, so synchronous commits would wait"))),
        };
    }
    // By its default weights, a Galera cluster needs more than half of its last members.
    if replication(after, id) == Replication::Galera && service.from.len() == 2 {
        return Some(Finding::unknown(format!(
            "{root} has only two members, and the last one may lose Galera's own quorum"
        )));
    }
    if service.to == service.from {
        let risk = replication(after, id).restart_risk()?;
        let text = format!("the primary of {root} restarts in place, which {risk}");
        return Some(Finding {
            remedy: Some("set migration-threshold=1".to_owned()),
            ..Finding::unknown(text)
        });
    }
    let successors =
        all.iter().filter(|it| it.is_promoted && !service.from.contains(&*after.node(it.node).name));
    if let Some(Fitness::Vetoed(why)) =
        successors.map(|it| &it.fitness).find(|it| matches!(it, Fitness::Vetoed(_)))
    {
        return Some(Finding::not_ready(
            format!("a replica of {root} would be promoted although {why}"),
            "repair the replication",
        ));
    }
    let subject = Subject::Resource(root.clone());
    let concern = drill.evidence.replication.concerns().iter().find(|it| it.subject == subject)?;
    Some(match concern.kind {
        Kind::Replica => Finding::not_ready(concern.to_string(), "repair the replication"),
        _ => Finding::unknown(concern.to_string()),
    })
}
