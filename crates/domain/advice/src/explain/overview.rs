// SPDX-License-Identifier: GPL-2.0-or-later
//! Summarizes the resources that are stopped, blocked or about to change, each with its cause.

use super::change::SearchRequest;
use super::describe::without_quorum;
use super::{Budget, Place, View, smallest_changes};
use crate::failure::{self, MissingAgent};
use crate::health::{self, Problem, ProblemKind};
use crate::lint::Agents;
use crate::verdict::{Concern, Kind, Sight, Subject, Verdict};
use model::WallTime;
use scheduler::{ActionId, Cluster, NodeId, NodeKind, ResourceId, Schedule, Severity, Variant};
use xml::Element;

/// The outlook for a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// Stopped, and will not start.
    Down,
    /// At least one primitive is blocked.
    Blocked,
    /// A primitive may still be active on a lost node that cannot be fenced, so it cannot start elsewhere.
    Lost,
    Stops,
    /// Some instances stop while others keep running.
    Shrinks,
    /// Stops, then starts on another node.
    Moves,
    /// Moves by live migration.
    Migrates,
    /// Restarts in place.
    Restarts,
    Starts,
    /// An instance is promoted or demoted.
    Changes,
    /// Running, but no instance will be promoted.
    Unpromoted,
    /// A clone or bundle keeps running with the wrong number of instances, or of promoted ones.
    Incomplete,
    /// Failed, and no recovery is scheduled.
    Failed,
    /// An action is in progress, and nothing else is scheduled.
    InTransition,
    /// May be active on a node that has yet to probe it, so any plan is provisional.
    Unknown,
}

impl Outlook {
    /// Returns the code in reports, and a predicate: for a scheduled change, its infinitive.
    const fn words(self) -> (&'static str, &'static str) {
        match self {
            Outlook::Down => ("down", "does not run"),
            Outlook::Blocked => ("blocked", "is blocked"),
            Outlook::Lost => ("lost", "cannot be recovered"),
            Outlook::Stops => ("stops", "be stopped"),
            Outlook::Shrinks => ("shrinks", "run on fewer nodes"),
            Outlook::Moves => ("moves", "move"),
            Outlook::Migrates => ("migrates", "move live"),
            Outlook::Restarts => ("restarts", "be restarted"),
            Outlook::Starts => ("starts", "be started"),
            Outlook::Changes => ("changes-role", "change its role"),
            Outlook::Unpromoted => ("unpromoted", "has no promoted instance"),
            Outlook::Incomplete => ("incomplete", "is incomplete"),
            Outlook::Failed => ("failed", "needs attention"),
            Outlook::InTransition => ("in-transition", "is in transition"),
            Outlook::Unknown => ("unknown", "is in an unknown state"),
        }
    }

    pub const fn code(self) -> &'static str {
        self.words().0
    }

    /// Returns the change that is scheduled, as a verb; `None` if the outlook is a state.
    pub fn change(self) -> Option<&'static str> {
        (Outlook::Stops..=Outlook::Changes).contains(&self).then_some(self.words().1)
    }
}

impl std::fmt::Display for Outlook {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}{}", self.change().map_or("", |_| "will "), self.words().1)
    }
}

/// A resource that has a problem or is about to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    pub resource: String,
    pub outlook: Outlook,
    /// Current placement.
    pub now: Vec<Place>,
    /// Placement after the transition.
    pub next: Vec<Place>,
    /// The cause, if known.
    pub why: Option<String>,
    /// The present problem, if the outlook is only that.
    pub problem: Option<String>,
    /// The latest failure that has an exit reason, unless `why` quotes it.
    pub failure: Option<String>,
    pub missing_agent: Option<MissingAgent>,
}

/// The result of [`overview`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overview {
    /// Sorted by outlook, stopped resources first.
    pub items: Vec<Item>,
    /// Number of resources that are running and stay unchanged.
    pub healthy: usize,
    /// Includes the scheduled changes.
    pub verdict: Verdict,
    /// Cluster-wide blockers, such as a node that cannot shut down or loss of quorum.
    pub blockers: Vec<String>,
    /// Cluster nodes that cannot run anything, and other unclean nodes, with the reason.
    pub nodes: Vec<(String, String)>,
}

/// Summarizes all top-level resources. `runs` limits the total number of scheduler runs.
pub fn overview(
    (cib, now): (&Element, WallTime),
    cluster: &Cluster,
    schedule: &Schedule,
    sight: Sight,
    agents: &Agents,
    runs: usize,
) -> Overview {
    let view = View { cluster, schedule };
    let nodes = (0..cluster.nodes.len()).map(NodeId::new);
    let nodes = nodes.filter(|&id| {
        let node = cluster.node(id);
        node.kind == NodeKind::Cluster || node.state.unclean && health::bundle_of(cluster, node).is_none()
    });
    let unavailable = nodes.filter_map(|node| Some((view.node_name(node), view.unavailable(node)?)));
    let health = health::health(cluster, &[]);
    let verdict = Verdict::of(cluster, &health, sight, agents).with_stranded(cluster, sight);
    if sight.hides_status(cib) {
        return Overview { verdict, ..Overview::default() };
    }
    let mut found = Overview { nodes: unavailable.collect(), ..Overview::default() };
    let critical = schedule.issues.iter().filter(|issue| issue.severity == Severity::Critical);
    let mut scheduled: Vec<Concern> = critical
        .clone()
        .map(|issue| Concern::new(Kind::Stalled, Subject::Cluster, issue.to_string()))
        .collect();
    found.blockers = critical.map(ToString::to_string).chain(without_quorum(cluster)).collect();
    let mut concerned = Vec::new();
    for &id in &schedule.top {
        match (view.outlook(id), health.of_resource(&cluster.resource(id).id)) {
            (_, Some(problem)) if problem.kind == ProblemKind::Unprobed => {
                concerned.push((id, lasting(problem), Some(problem)));
            }
            (Some(outlook), _) => concerned.push((id, outlook, None)),
            (None, Some(problem)) => concerned.push((id, lasting(problem), Some(problem))),
            (None, None) => found.healthy += 1,
        }
    }
    let each = runs / concerned.len().max(1);
    for (resource, outlook, problem) in concerned {
        let budget = Budget { runs: each, nodes: 0 };
        let wish = SearchRequest { cib, now, cluster, schedule, resource, to: None, budget };
        let searches = each > 0 && !matches!(outlook, Outlook::InTransition | Outlook::Unknown);
        let causes = if searches { smallest_changes(&wish, &mut |_, _| None).causes } else { Vec::new() };
        let why = causes.into_iter().next().or_else(|| match outlook {
            Outlook::InTransition | Outlook::Unknown | Outlook::Failed => None,
            Outlook::Incomplete => view.reason_for_idle_part(resource),
            _ => view.reason_for_all(resource),
        });
        let missing_agent = failure::missing_agent(cluster, resource);
        let failures = failure::failures(cluster, resource).into_iter().filter(|_| missing_agent.is_none());
        let latest = failures.filter_map(|failed| Some((failed, failure::exit_reason(failed)?))).next();
        let unquoted = latest.filter(|(_, reason)| why.as_ref().is_none_or(|why| !why.contains(reason)));
        found.items.push(Item {
            resource: view.resource_id(resource),
            outlook,
            now: view.now(resource),
            next: view.next(resource),
            why,
            problem: problem.map(ToString::to_string),
            failure: unquoted.map(|(failed, _)| failure::describe(failed)),
            missing_agent,
        });
    }
    found.items.sort_by_key(|item| item.outlook);
    let changing = found
        .items
        .iter()
        .filter(|item| item.outlook.change().is_some() && health.of_resource(&item.resource).is_none());
    scheduled.extend(changing.map(|item| {
        let title = format!("{} is due to {}", item.resource, item.outlook.change().unwrap_or_default());
        Concern::new(Kind::InTransition, Subject::Resource(item.resource.clone()), title)
    }));
    found.verdict = if sight == Sight::NoStatus { verdict } else { verdict.with(scheduled) };
    found
}

/// Explains in one sentence why a top-level resource does not run, or is not promoted.
pub(crate) fn reason_to_stay_down(cluster: &Cluster, schedule: &Schedule, id: ResourceId) -> Option<String> {
    View { cluster, schedule }.reason_for_all(id)
}

/// Classifies a problem that no scheduled action changes.
const fn lasting(problem: &Problem) -> Outlook {
    match problem.kind {
        ProblemKind::InTransition => Outlook::InTransition,
        ProblemKind::Unprobed => Outlook::Unknown,
        ProblemKind::Stopped => Outlook::Down,
        ProblemKind::NoPromotedInstance => Outlook::Unpromoted,
        ProblemKind::WrongCount => Outlook::Incomplete,
        ProblemKind::Failed | ProblemKind::NoQuorum | ProblemKind::Unclean | ProblemKind::Unavailable => {
            Outlook::Failed
        }
    }
}

impl View<'_> {
    /// Classifies a resource as a whole; `None` if it runs and stays unchanged.
    fn outlook(&self, id: ResourceId) -> Option<Outlook> {
        let (now, next) = (self.now(id), self.next(id));
        let leaves = self.primitives(id);
        let is_group = self.cluster.resource(id).variant == Variant::Group;
        let lacks_a_member = is_group && leaves.iter().any(|&leaf| self.destination(leaf).is_none());
        let nodes = |places: &[Place]| {
            let mut nodes: Vec<String> = places.iter().map(|place| place.node.clone()).collect();
            nodes.sort();
            nodes.dedup();
            nodes
        };
        let restarts = leaves.iter().any(|&leaf| self.is_restarted(leaf));
        let is_about_to_start = |&leaf: &ResourceId| {
            self.cluster.resource(leaf).state.active_on.is_empty() && self.destination(leaf).is_some()
        };
        let (from, to) = (nodes(&now), nodes(&next));
        match (now.is_empty(), next.is_empty()) {
            (true, true) if self.cluster.resource(id).state.removed => None,
            (true, true) => Some(Outlook::Down),
            (false, true) => Some(Outlook::Stops),
            _ if leaves.iter().any(|&leaf| self.is_lost(leaf)) => Some(Outlook::Lost),
            _ if lacks_a_member => Some(Outlook::Down),
            (true, false) => Some(Outlook::Starts),
            _ if from.iter().any(|node| !to.contains(node)) && to.iter().any(|node| !from.contains(node)) => {
                Some(if self.is_migrated(&leaves) { Outlook::Migrates } else { Outlook::Moves })
            }
            _ if from.iter().any(|node| !to.contains(node)) => Some(Outlook::Shrinks),
            // A restart interrupts service, so it outranks an additional start.
            _ if restarts => Some(Outlook::Restarts),
            _ if to.iter().any(|node| !from.contains(node)) => Some(Outlook::Starts),
            _ if leaves.iter().any(|&leaf| self.cluster.resource(leaf).state.blocked) => {
                Some(Outlook::Blocked)
            }
            _ if now != next && self.is_promotable(id) => Some(Outlook::Changes),
            // A member starts on a node that has others already.
            _ if leaves.iter().any(is_about_to_start) => Some(Outlook::Starts),
            _ if self.unpromoted(id).is_some() => Some(Outlook::Unpromoted),
            _ => None,
        }
    }

    /// Whether at least one primitive moves, and all moves are live migrations.
    fn is_migrated(&self, leaves: &[ResourceId]) -> bool {
        let placements = leaves.iter().filter_map(|id| self.schedule.placements.get(id.index()));
        let mut moving = placements.filter(|placement| placement.current != placement.assigned).peekable();
        let is_live = |id: &ActionId| {
            let action = self.schedule.action(*id);
            *action.task == *"migrate_to" && action.in_graph
        };
        moving.peek().is_some() && moving.all(|placement| placement.actions.iter().any(is_live))
    }

    pub(super) fn is_restarted(&self, id: ResourceId) -> bool {
        let Some(placement) = self.schedule.placements.get(id.index()) else { return false };
        let mut actions = placement.actions.iter().map(|&id| self.schedule.action(id));
        let stops = actions.any(|action| *action.task == *"stop" && action.in_graph && !action.pseudo);
        stops && placement.assigned.is_some() && placement.assigned == placement.current
    }

    /// Explains why a clone or bundle lacks an instance: by an allowed node that is down, or else by its first idle member.
    fn reason_for_idle_part(&self, id: ResourceId) -> Option<String> {
        let mut hosts = health::hosts(self.cluster, id, &[]).map(|node| &node.name);
        let down = hosts
            .find_map(|name| Some(format!("{name}: {}", self.unavailable(self.cluster.node_named(name)?)?)));
        if down.is_some() {
            return down;
        }
        let idle = self.primitives(id).into_iter().find(|&leaf| self.destination(leaf).is_none())?;
        Some(format!("{} does not run: {}", self.resource_id(idle), self.root_blocker(idle)?.text))
    }

    /// Explains in one sentence why a resource is blocked or changes.
    fn reason_for_all(&self, id: ResourceId) -> Option<String> {
        if let Some(root_blocker) = self.root_blocker(id) {
            return Some(root_blocker.text);
        }
        let leaves = self.primitives(id);
        if let Some(why) = leaves.iter().find(|&&leaf| self.is_lost(leaf)).and_then(|&leaf| self.choice(leaf))
        {
            return Some(why);
        }
        let blocked = leaves.iter().find(|&&leaf| self.cluster.resource(leaf).state.blocked);
        if let Some(why) = blocked
            .and_then(|&leaf| self.unmanaged_reason(leaf))
            .or_else(|| self.unpromoted(id))
            .or_else(|| self.promotion_change(id))
        {
            return Some(why);
        }
        let is_touched = |leaf: &&ResourceId| {
            let placement = self.schedule.placements.get(leaf.index());
            placement.is_some_and(|placement| placement.assigned != placement.current)
        };
        // A restarted instance matters more than a new one.
        let restarted = leaves.iter().find(|&&leaf| self.is_restarted(leaf));
        restarted
            .or_else(|| leaves.iter().find(is_touched))
            .or(leaves.first())
            .and_then(|&leaf| self.choice(leaf))
    }
}
