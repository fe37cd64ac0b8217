// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether the instances of a promotable clone or bundle could take over, by their agent's node attributes.

use crate::failure::one_line;
use crate::health::primitives;
use crate::postgresql::Database;
use model::known_agents::Replication;
use model::status::base_name;
use model::{Role, Score};
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

/// The agent's opinion of an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fitness {
    Promotable,
    /// The instance replicates, but the agent lets only a synchronous replica take over.
    Following,
    /// The agent has set no promotion score.
    Unrated,
    /// With the evidence, as a clause.
    Vetoed(String),
}

/// An active instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replica {
    pub node: NodeId,
    pub is_promoted: bool,
    pub fitness: Fitness,
}

impl Fitness {
    /// Returns the agent's objection to a promotion, as a clause.
    pub fn objection(&self) -> Option<&str> {
        match self {
            Fitness::Promotable => None,
            Fitness::Following => Some("it is not the synchronous replica"),
            Fitness::Unrated => Some("its agent has set no promotion score"),
            Fitness::Vetoed(evidence) => Some(evidence),
        }
    }
}

/// Lists the active instances of a resource by node; none unless it is promotable.
pub fn replicas(cluster: &Cluster, id: ResourceId) -> Vec<Replica> {
    let mut by_node: BTreeMap<NodeId, Vec<ResourceId>> = BTreeMap::new();
    for part in primitives(cluster, id).into_iter().filter(|&part| cluster.is_promotable(part)) {
        for &node in &cluster.resource(part).state.active_on {
            by_node.entry(node).or_default().push(part);
        }
    }
    let database = Database::of(cluster, id);
    let judge = |members: &[ResourceId], node| {
        let (by_score, name) = (fitness(cluster, members, node), &cluster.node(node).name);
        let doubts = database.as_ref().filter(|it| by_score != Fitness::Promotable || it.is_stalled(name));
        doubts.and_then(|it| it.objection(name)).map_or(by_score, |why| Fitness::Vetoed(one_line(&why)))
    };
    let replica = |(node, members): (NodeId, Vec<ResourceId>)| Replica {
        node,
        is_promoted: members.iter().any(|&member| cluster.resource(member).state.role == Role::Promoted),
        fitness: judge(&members, node),
    };
    by_node.into_iter().map(replica).collect()
}

/// Judges the primitives of one instance on a node.
///
/// PAF's `pgsqlms` gives a standby a negative score if it is disconnected, not streaming or lagging
/// (`_check_locations`). `galera` and `mysql` delete the score.
pub(crate) fn fitness(cluster: &Cluster, members: &[ResourceId], node: NodeId) -> Fitness {
    let score_of = |&member: &ResourceId| {
        let resource = cluster.resource(member);
        let names = [resource.history_id.as_deref().unwrap_or(&resource.id), base_name(&resource.id)];
        names
            .iter()
            .find_map(|name| attribute(cluster, node, &format!("master-{name}")))?
            .parse::<Score>()
            .ok()
    };
    let by_status = members.iter().find_map(|&member| pgsql_fitness(cluster, member, node));
    by_status.unwrap_or_else(|| match members.iter().filter_map(score_of).reduce(|sum, score| sum + score) {
        None => Fitness::Unrated,
        Some(score) if score < Score::ZERO => {
            Fitness::Vetoed(format!("its agent has set the promotion score {score}"))
        }
        Some(_) => Fitness::Promotable,
    })
}

/// `ocf:heartbeat:pgsql` gives sound asynchronous replicas the score -INFINITY too (`control_slave_status`). With
/// `rep_mode=async` they elect a successor once the primary is gone (`have_master_right`). `None` if the score decides.
fn pgsql_fitness(cluster: &Cluster, id: ResourceId, node: NodeId) -> Option<Fitness> {
    let resource =
        (cluster.known_agent(id).replication == Replication::Pgsql).then(|| cluster.resource(id))?;
    let name = format!("{}-data-status", base_name(&resource.id));
    let is_async =
        || cluster.parameters_on(id, Some(node)).get("rep_mode").is_some_and(|mode| **mode == *"async");
    match attribute(cluster, node, &name)? {
        "LATEST" | "STREAMING|SYNC" => None,
        "STREAMING|ASYNC" if is_async() => Some(Fitness::Promotable),
        status if status.starts_with("STREAMING|") => Some(Fitness::Following),
        status => Some(Fitness::Vetoed(format!("{name} is {}", one_line(status)))),
    }
}

/// An agent in a container may keep its attributes on the host (`container-attribute-target`).
fn attribute<'c>(cluster: &'c Cluster, node: NodeId, name: &str) -> Option<&'c str> {
    let on = |node: NodeId| cluster.node(node).attributes.get(name).map(|value| &**value);
    on(node).or_else(|| on(cluster.node_of(cluster.launcher_of(node)?)?))
}
