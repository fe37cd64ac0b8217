// SPDX-License-Identifier: GPL-2.0-or-later
//! Explains a resource's placement and actions from the reasons that the scheduler records.
//!
//! [`explain`] covers one resource, [`overview()`] summarizes the cluster, and [`smallest_changes`] finds root causes
//! and changes that would move a resource.

mod actions;
mod blocker;
mod cause;
mod change;
mod colocated;
mod command;
mod definition;
mod describe;
mod destinations;
mod inherited;
mod leaving;
mod left_behind;
mod nodes;
mod overview;
mod related;
mod suspect;
mod tunable;
mod verify;

pub(crate) use actions::fencing;
use describe::NO_DEVICE;
pub(crate) use describe::{blockers, is_cli_constraint};
use model::options::{cluster as option, meta};

pub use change::{Budget, Change, Search, SearchRequest, smallest_changes};
pub use command::{Command, Forecast, Perform, Trial};
pub use describe::is_drbd_constraint;
pub use left_behind::{LeftBehind, left_behind};
pub(crate) use overview::reason_to_stay_down;
pub use overview::{Item, Outlook, Overview, overview};

use crate::{failure, health};
use scheduler::{Cluster, NodeId, ResourceId, Schedule, Variant};

/// Maximum number of a resource's failures that are listed.
const FAILURES_SHOWN: usize = 3;

/// Filters for an explanation.
#[derive(Clone, Debug, Default)]
pub struct Question {
    /// Only this node.
    pub node: Option<NodeId>,
    /// Only actions of this task.
    pub action: Option<String>,
}

/// A node and the resource's role on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    pub node: String,
    pub role: String,
    /// The node is lost and not yet fenced, so the role is only the last that is known.
    pub is_lost: bool,
}

/// A term of a score.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    /// Machine-readable kind of cause, such as `location`.
    pub kind: &'static str,
    /// The constraint, attribute or resource that contributed the term, if any.
    pub source: Option<String>,
    pub value: i32,
    /// Whether this term overrides all earlier terms instead of adding to them.
    pub replaces: bool,
    /// Human-readable description.
    pub text: String,
}

/// A node's eligibility for a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The resource is assigned to the node.
    Chosen,
    /// The node is eligible but was not chosen.
    Possible,
    /// The resource's score on the node is negative.
    Banned,
    /// The node cannot run any resources.
    Unavailable,
    /// The node is not among the resource's allowed nodes.
    Unknown,
}

impl Verdict {
    /// Returns the name used in reports.
    pub const fn as_str(self) -> &'static str {
        match self {
            Verdict::Chosen => "chosen",
            Verdict::Possible => "possible",
            Verdict::Banned => "banned",
            Verdict::Unavailable => "unavailable",
            Verdict::Unknown => "unknown",
        }
    }
}

/// A resource's score and eligibility on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    pub node: String,
    pub verdict: Verdict,
    /// `None` if the node is not among the resource's allowed nodes.
    pub score: Option<i32>,
    /// Reasons why the node was not chosen, bans first.
    pub reasons: Vec<String>,
    /// The terms that add up to `score`.
    pub terms: Vec<Term>,
}

/// A prerequisite of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// Display name of the action that comes first.
    pub action: String,
    /// The reason for the ordering.
    pub cause: String,
    /// ID of the ordering constraint; `None` for an implicit ordering.
    pub constraint: Option<String>,
}

/// A scheduled or blocked action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionView {
    /// `start`, `stop`, `monitor` …
    pub task: String,
    /// Zero for a non-recurring action.
    pub interval_ms: u64,
    pub node: Option<String>,
    /// Whether the action is runnable.
    pub possible: bool,
    /// The reason why the action is scheduled or blocked.
    pub why: String,
    /// Actions that must complete first.
    pub waits: Vec<Wait>,
}

/// The result of [`explain`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    pub resource: String,
    /// Variant and agent, such as `primitive ocf:heartbeat:IPaddr2` or `group`.
    pub kind: String,
    /// The parent's variant and ID.
    pub within: Option<String>,
    /// Current placement.
    pub now: Vec<Place>,
    /// A primitive may also be active on a node that has yet to probe it.
    pub is_unprobed: bool,
    /// Placement after the transition.
    pub next: Vec<Place>,
    /// Special conditions, such as maintenance mode or a failure.
    pub notes: Vec<String>,
    /// A primitive's failures that have an exit reason, newest first.
    pub failures: Vec<String>,
    /// A sentence on how the node was chosen.
    pub choice: Option<String>,
    /// Scores by node; empty for a collective resource.
    pub nodes: Vec<NodeView>,
    /// The promotion score and its terms, for an instance of a promotable clone.
    pub promotion: Option<(i32, Vec<Term>)>,
    pub actions: Vec<ActionView>,
    /// Members or instances.
    pub parts: Vec<Explanation>,
}

/// Read-only queries over a cluster and its schedule.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub cluster: &'a Cluster,
    pub schedule: &'a Schedule,
}

impl View<'_> {
    pub fn node_name(&self, id: NodeId) -> String {
        self.cluster.nodes.get(id.index()).map(|node| node.name.to_string()).unwrap_or_default()
    }

    pub fn resource_id(&self, id: ResourceId) -> String {
        self.cluster.resources.get(id.index()).map(|resource| resource.id.to_string()).unwrap_or_default()
    }

    /// The members or instances of a resource, as they were planned.
    pub fn instances(&self, id: ResourceId) -> &[ResourceId] {
        self.schedule.placements.get(id.index()).map(|placement| &*placement.children).unwrap_or_default()
    }

    /// Whether it is a clone whose instances can be promoted.
    pub fn is_promotable(&self, id: ResourceId) -> bool {
        let is_clone = self.cluster.resource(id).variant == Variant::Clone;
        is_clone && self.instances(id).iter().any(|&instance| self.promotion(instance).is_some())
    }

    /// The primitives in a resource, itself if it is one.
    pub fn primitives(&self, id: ResourceId) -> Vec<ResourceId> {
        let mut found = Vec::new();
        let mut open = vec![id];
        while let Some(id) = open.pop() {
            let Some(placement) = self.schedule.placements.get(id.index()) else { continue };
            if placement.children.is_empty() {
                found.push(id);
            }
            open.extend(placement.children.iter().rev());
        }
        found
    }
}

/// Returns the configured ID that commands use for a resource: for an instance, that of its clone or bundle.
pub(crate) fn configured_name(view: View<'_>, id: ResourceId) -> String {
    let mut named = id;
    let mut at = id;
    while let Some(parent) = view.cluster.resource(at).parent {
        if matches!(view.cluster.resource(parent).variant, Variant::Clone | Variant::Bundle) {
            named = parent;
        }
        at = parent;
    }
    view.resource_id(named)
}

/// Explains a resource. Scores are included only if `cluster` comes from [`scheduler::unpack_with_reasons`].
pub fn explain(
    cluster: &Cluster,
    schedule: &Schedule,
    resource: ResourceId,
    question: &Question,
) -> Explanation {
    // Resources are nested four deep at most (bundle, clone, group, primitive).
    View { cluster, schedule }.explain(resource, question)
}

impl View<'_> {
    fn explain(&self, id: ResourceId, question: &Question) -> Explanation {
        let resource = self.cluster.resource(id);
        let parts: Vec<ResourceId> =
            self.schedule.placements.get(id.index()).map(|p| p.children.clone()).unwrap_or_default();
        let is_leaf = parts.is_empty();
        Explanation {
            resource: resource.id.to_string(),
            kind: self.kind(id),
            within: resource.parent.map(|parent| {
                format!("{} {}", self.cluster.resource(parent).variant.as_str(), self.resource_id(parent))
            }),
            now: self.now(id),
            is_unprobed: self
                .primitives(id)
                .iter()
                .any(|&part| self.cluster.unprobed_on(part).next().is_some()),
            next: self.next(id),
            notes: self.notes(id),
            failures: if is_leaf { self.failures(id) } else { Vec::new() },
            choice: if is_leaf { self.choice(id) } else { self.choice_of_part(id) },
            nodes: if is_leaf { self.nodes(id, question.node) } else { Vec::new() },
            promotion: self.promotion(id),
            actions: if is_leaf { self.actions(id, question) } else { Vec::new() },
            parts: parts.into_iter().map(|part| self.explain(part, question)).collect(),
        }
    }

    /// Explains a collective resource by its first stopped member, or else by its first member's placement.
    fn choice_of_part(&self, id: ResourceId) -> Option<String> {
        if let Some(part) = self.inactive_part(id) {
            let root_blocker = self.root_blocker(part)?;
            return Some(format!("{} does not run: {}", self.resource_id(part), root_blocker.text));
        }
        let parts = self.primitives(id);
        let part = parts.into_iter().find(|&part| self.destination(part).is_some())?;
        Some(format!("{}: {}", self.resource_id(part), self.choice(part)?))
    }

    fn kind(&self, id: ResourceId) -> String {
        let resource = self.cluster.resource(id);
        let Some(agent) = resource.agent.as_ref().filter(|_| resource.variant == Variant::Primitive) else {
            return resource.variant.as_str().to_owned();
        };
        match &agent.provider {
            Some(provider) => format!("primitive {}:{provider}:{}", agent.class, agent.name),
            None => format!("primitive {}:{}", agent.class, agent.name),
        }
    }

    fn now(&self, id: ResourceId) -> Vec<Place> {
        let state = |id: ResourceId| &self.cluster.resource(id).state;
        // Agents report an unpromoted instance as started.
        let role = |id: ResourceId| match state(id).role {
            model::Role::Started if self.chain(id).any(|id| self.is_promotable(id)) => {
                model::Role::Unpromoted
            }
            role => role,
        };
        self.places(id, |id| state(id).active_on.clone(), role)
    }

    fn next(&self, id: ResourceId) -> Vec<Place> {
        // An unmanaged resource that is multiply active stays so.
        let is_left = |id: ResourceId| {
            let placement = self.schedule.placements.get(id.index());
            placement.is_some_and(|placement| !placement.state.managed && placement.state.active_on.len() > 1)
        };
        let nodes = |id: ResourceId| match is_left(id) {
            true => self.cluster.resource(id).state.active_on.clone(),
            false => self.destination(id).into_iter().collect(),
        };
        self.places(id, nodes, |id| self.destined_role(id))
    }

    fn places(
        &self,
        id: ResourceId,
        nodes: impl Fn(ResourceId) -> Vec<NodeId>,
        role: impl Fn(ResourceId) -> model::Role,
    ) -> Vec<Place> {
        let mut places: Vec<Place> = Vec::new();
        for primitive in self.primitives(id) {
            for node in nodes(primitive) {
                let state = &self.cluster.node(node).state;
                let is_lost = state.unclean && !state.online;
                let place = Place { node: self.node_name(node), role: role(primitive).to_string(), is_lost };
                if place.role != "Stopped" && !places.contains(&place) {
                    places.push(place);
                }
            }
        }
        places
    }

    fn failures(&self, id: ResourceId) -> Vec<String> {
        if failure::missing_agent(self.cluster, id).is_some() {
            return Vec::new();
        }
        let all = failure::failures(self.cluster, id).into_iter();
        let own = all.filter(|failed| failed.resource == *self.cluster.resource(id).id);
        own.filter(|failed| failure::exit_reason(failed).is_some())
            .take(FAILURES_SHOWN)
            .map(failure::describe)
            .collect()
    }

    fn notes(&self, id: ResourceId) -> Vec<String> {
        let resource = self.cluster.resource(id);
        let state = &resource.state;
        let mut notes = Vec::new();
        if state.removed {
            notes.push("it was removed from the configuration but still has operation history".to_owned());
        }
        let policy = option::NO_QUORUM_POLICY.text(&self.cluster.options);
        if !self.cluster.quorate && resource.parent.is_none() && policy != "ignore" {
            notes.push(format!("the partition has no quorum (no-quorum-policy={policy})"));
        }
        let instances = resource.parent.is_none().then(|| health::instances(self.cluster, id, &[])).flatten();
        let mismatch =
            instances.filter(|instances| instances.active > 0).and_then(|instances| instances.mismatch());
        notes.extend(mismatch.map(|mismatch| format!("it has {mismatch}")));
        if resource.variant != Variant::Primitive {
            notes.extend(self.unpromoted(id).map(|why| format!("no instance will be promoted: {why}")));
            return notes;
        }
        notes.extend(health::unprobed(self.cluster, id));
        notes.extend(crate::blocked::release_command(self.cluster, id).map(|command| {
            let first = if state.active_on.len() > 1 {
                "stop it by hand on all nodes but one"
            } else {
                "fix the cause"
            };
            format!("it is blocked: the cluster takes no action on it; {first}, and run: {command}")
        }));
        if self.cluster.options.disarmed.is_some() {
            notes.push(
                "recovery is suspended: nothing is started or stopped until systole disarm --end".to_owned(),
            );
        } else if self.cluster.options.maintenance_mode {
            notes.push("the whole cluster is in maintenance mode: nothing is started or stopped".to_owned());
        } else if state.maintenance {
            notes.push(
                "it or its node is in maintenance mode: the cluster does not start or stop it".to_owned(),
            );
        } else if !state.managed && !state.blocked {
            notes.push(
                "it is not managed (is-managed=false): the cluster does not start or stop it".to_owned(),
            );
        }
        if self.cluster.options.fencing_enabled && !self.cluster.has_fencing() {
            notes.push(NO_DEVICE.to_owned());
        }
        if state.failed {
            notes.push("it has failed and needs recovery".to_owned());
        }
        if let Some(target) = resource.meta.get(meta::TARGET_ROLE.name()).filter(|role| &***role != "Started")
        {
            notes.push(format!("target-role is {target}"));
        }
        let leaving = state
            .lock_node
            .filter(|&node| self.cluster.node(node).state.online && !state.active_on.is_empty());
        notes.extend(
            leaving.map(|node| format!("it is locked to {}, which is being shut down", self.node_name(node))),
        );
        notes.extend(crate::blocked::shutdown_lock(self.cluster, id));
        notes
    }
}
