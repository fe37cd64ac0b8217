// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides whether everything that is configured runs, in the right number and role.
//!
//! Only the present state counts; the scheduler does not run. Disabled resources, standby, maintenance and a
//! ticket at another site are configuration, not problems. Operations wait for this; users are shown the [`crate::verdict`], which includes it.

mod instances;
#[cfg(test)]
mod tests;
pub(crate) mod tickets;

pub(crate) use instances::hosts;
pub use instances::{Instances, instances};

use model::Role;
use model::options::meta;
use model::status::base_name;
use scheduler::{Cluster, CorosyncOnly, Node, NodeKind, QuorumPolicy, ResourceId};
use std::fmt;
use tickets::{Step, Withheld};

/// The result of [`health`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// Sorted by subject; at most one for each.
    pub problems: Vec<Problem>,
}

/// A reason why the cluster is not healthy. It is displayed as a clause that names its subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub subject: Subject,
    pub kind: ProblemKind,
    text: String,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Cluster,
    Node(String),
    /// A top-level resource, by ID.
    Resource(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProblemKind {
    NoQuorum,
    Unclean,
    /// A cluster node is offline, joining, shutting down or parked.
    Unavailable,
    /// A resource is failed, blocked, multiply active, or on an unclean node.
    Failed,
    /// A resource may be active on a node that has not probed it since its history was erased.
    Unprobed,
    /// An action is in progress, or a disabled resource has yet to stop.
    InTransition,
    Stopped,
    NoPromotedInstance,
    /// A clone or bundle runs with the wrong number of instances, or of promoted ones.
    WrongCount,
}

impl Health {
    pub fn is_healthy(&self) -> bool {
        self.problems.is_empty()
    }

    pub fn of_node(&self, name: &str) -> Option<&Problem> {
        self.of(&Subject::Node(name.to_owned()))
    }

    /// Returns the problem of a top-level resource.
    pub fn of_resource(&self, id: &str) -> Option<&Problem> {
        self.of(&Subject::Resource(id.to_owned()))
    }

    fn of(&self, subject: &Subject) -> Option<&Problem> {
        self.problems.get(self.problems.binary_search_by(|problem| problem.subject.cmp(subject)).ok()?)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A problem without its subject.
type Finding = (ProblemKind, String);

/// Judges a cluster. The `absent` nodes are drained or down on purpose: neither they nor the instances that only they
/// could run are missed.
pub fn health(cluster: &Cluster, absent: &[&str]) -> Health {
    let mut problems = Vec::new();
    let mut add = |subject, (kind, text): Finding| problems.push(Problem { subject, kind, text });
    if !cluster.quorate && cluster.options.quorum_policy != QuorumPolicy::Ignore {
        add(Subject::Cluster, (ProblemKind::NoQuorum, "the partition has no quorum".to_owned()));
    }
    for node in cluster.nodes.iter().filter(|node| bundle_of(cluster, node).is_none()) {
        if let Some(finding) = judge_node(node, absent) {
            add(Subject::Node(node.name.to_string()), finding);
        }
    }
    let withheld = Withheld::of(cluster);
    for &id in &cluster.top {
        if let Some(finding) = judge_resource(cluster, id, absent, &withheld) {
            add(Subject::Resource(cluster.resource(id).id.to_string()), finding);
        }
    }
    problems.sort_by(|a, b| a.subject.cmp(&b.subject));
    Health { problems }
}

/// Returns the bundle that a node is a container of.
pub fn bundle_of(cluster: &Cluster, node: &Node) -> Option<ResourceId> {
    let connection =
        node.connection.filter(|&id| node.kind == NodeKind::Guest && cluster.is_of_bundle(id))?;
    cluster.resource(connection).parent
}

fn is_absent(node: &Node, absent: &[&str]) -> bool {
    absent.iter().any(|name| node.name == name)
}

fn judge_node(node: &Node, absent: &[&str]) -> Option<Finding> {
    let state = &node.state;
    let (kind, what) = match () {
        () if state.unclean => (ProblemKind::Unclean, "unclean"),
        // A remote node is judged by its connection resource, which may be disabled.
        () if node.kind != NodeKind::Cluster || is_absent(node, absent) => return None,
        () if state.parked.is_some() => (ProblemKind::Unavailable, "parked"),
        () if state.corosync_only == Some(CorosyncOnly::Voter) => return None,
        () if state.corosync_only.is_some() => (ProblemKind::Unavailable, "running only Corosync"),
        () if state.pending => (ProblemKind::Unavailable, "still joining"),
        () if !state.online => (ProblemKind::Unavailable, "offline"),
        () if state.shutdown => (ProblemKind::Unavailable, "shutting down"),
        () => return None,
    };
    Some((kind, format!("{} is {what}", node.name)))
}

fn judge_resource(
    cluster: &Cluster,
    id: ResourceId,
    absent: &[&str],
    withheld: &Withheld<'_>,
) -> Option<Finding> {
    let parts = primitives(cluster, id);
    let find = |judge: fn(&Cluster, ResourceId) -> Option<Finding>| {
        parts.iter().find_map(|&part| judge(cluster, part))
    };
    if let Some(finding) = find(failure).or_else(|| find(transition)) {
        return Some(finding);
    }
    let resource = cluster.resource(id);
    if resource.state.removed {
        return None;
    }
    let unknown = || Some((ProblemKind::Unprobed, parts.iter().find_map(|&part| unprobed(cluster, part))?));
    let is_barred = |part: ResourceId, step| withheld.ticket(part, step).is_some();
    let overstays = |&part: &ResourceId| {
        let state = &cluster.resource(part).state;
        let (step, role) = if state.role == Role::Promoted {
            (Step::Promotion, "promoted")
        } else {
            (Step::Start, "active")
        };
        let missing = withheld.ticket(part, step).filter(|_| state.managed && is_active(cluster, part))?;
        let name = base_name(&cluster.resource(part).id);
        Some((
            ProblemKind::InTransition,
            format!("{name} is still {role}, although {}", tickets::describe(missing)),
        ))
    };
    if let Some(finding) = parts.iter().find_map(overstays) {
        return Some(finding);
    }
    match instances::due(cluster, id, absent, withheld) {
        // An unprobed instance may be the missing one, or the promoted one.
        Some(instances) => unknown().or_else(|| instances.judge(&resource.id)),
        None => {
            let due = Vec::from_iter(parts.iter().copied().filter(|&part| !is_barred(part, Step::Start)));
            stopped_member(cluster, id, &due, absent).or_else(unknown)
        }
    }
}

/// Describes where a primitive may be active although the status does not show it.
pub fn unprobed(cluster: &Cluster, id: ResourceId) -> Option<String> {
    let (node, name) = (cluster.node(cluster.unprobed_on(id).next()?), base_name(&cluster.resource(id).id));
    Some(format!("{name} may be active on {}, which has yet to probe it", node.name))
}

/// Finds a member of a primitive or group that should run, and is known not to.
fn stopped_member(
    cluster: &Cluster,
    id: ResourceId,
    parts: &[ResourceId],
    absent: &[&str],
) -> Option<Finding> {
    // The other members of a group need its first.
    if is_disabled(cluster, *parts.first()?) {
        return None;
    }
    let &stopped = parts.iter().find(|&&part| is_stopped(cluster, part) && !is_disabled(cluster, part))?;
    let is_missed = absent.is_empty() || hosts(cluster, id, absent).next().is_some();
    is_missed.then(|| (ProblemKind::Stopped, format!("{} does not run", cluster.resource(stopped).id)))
}

fn failure(cluster: &Cluster, id: ResourceId) -> Option<Finding> {
    let resource = cluster.resource(id);
    let state = &resource.state;
    let nodes = || state.active_on.iter().map(|&node| cluster.node(node));
    let what = match nodes().find(|node| node.state.unclean) {
        _ if state.blocked && state.active_on.len() < 2 => "is blocked".to_owned(),
        _ if state.blocked => {
            let nodes = Vec::from_iter(nodes().map(|node| &*node.name)).join(" and ");
            format!("is blocked, and active on {nodes}; stop it by hand on all but one")
        }
        _ if state.failed && is_active(cluster, id) => "has failed".to_owned(),
        Some(node) => format!("may still be active on {}, which is unclean", node.name),
        None if state.active_on.len() > 1 && state.pending_action.is_none() => {
            format!("is active on {}", nodes().map(|node| &*node.name).collect::<Vec<&str>>().join(" and "))
        }
        None => return None,
    };
    Some((ProblemKind::Failed, format!("{} {what}", resource.id)))
}

fn transition(cluster: &Cluster, id: ResourceId) -> Option<Finding> {
    let resource = cluster.resource(id);
    let state = &resource.state;
    let text = match state.pending_action.as_deref().filter(|task| *task != "monitor").zip(state.pending_node)
    {
        Some((task, node)) => {
            format!("{task} of {} is in progress on {}", resource.id, cluster.node(node).name)
        }
        None if state.managed && is_disabled(cluster, id) && is_active(cluster, id) => {
            format!("{} is disabled, but has not stopped yet", resource.id)
        }
        None => return None,
    };
    Some((ProblemKind::InTransition, text))
}

/// Returns the primitives in a resource, itself if it is one.
pub fn primitives(cluster: &Cluster, id: ResourceId) -> Vec<ResourceId> {
    let resource = cluster.resource(id);
    match resource.agent {
        Some(_) => vec![id],
        // Resources are nested three deep at most.
        None => resource.children.iter().flat_map(|&child| primitives(cluster, child)).collect(),
    }
}

pub(crate) fn is_active(cluster: &Cluster, id: ResourceId) -> bool {
    !cluster.resource(id).state.active_on.is_empty()
}

/// Whether a primitive is known to be active nowhere.
pub(crate) fn is_stopped(cluster: &Cluster, id: ResourceId) -> bool {
    !is_active(cluster, id) && cluster.unprobed_on(id).next().is_none()
}

fn target_role(cluster: &Cluster, id: ResourceId) -> Option<Role> {
    cluster.resource(id).meta.get(meta::TARGET_ROLE.name())?.parse().ok()
}

/// Whether a resource has the `target-role` `Stopped`, of its own or inherited.
pub fn is_disabled(cluster: &Cluster, id: ResourceId) -> bool {
    target_role(cluster, id) == Some(Role::Stopped)
}
