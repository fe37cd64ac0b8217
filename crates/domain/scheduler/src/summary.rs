// SPDX-License-Identifier: GPL-2.0-or-later
//! The transition summary that `crm_simulate` prints and `pacemaker-schedulerd` logs.

use crate::parse::op_key;
use crate::{Action, Cluster, MetaKey, NodeId, ResourceId, ResourcePlan, Schedule, Task, Variant};
use model::Role;
use std::fmt;

/// The changes that a transition makes.
#[derive(Clone, Debug, Default)]
pub struct Summary<'a> {
    pub nodes: Vec<NodeChange>,
    /// In scheduling order.
    pub resources: Vec<ResourceChange<'a>>,
}

impl<'a> Summary<'a> {
    pub fn new(cluster: &'a Cluster, schedule: &'a Schedule) -> Summary<'a> {
        let nodes =
            schedule.actions.iter().rev().filter_map(|action| NodeChange::new(cluster, action)).collect();
        let mut resources = Vec::new();
        for &id in &schedule.top {
            add_changes(&mut resources, cluster, schedule, id);
        }
        Summary { nodes, resources }
    }

    /// Formats one line per resource change, in aligned columns.
    pub fn resource_lines(&self) -> Vec<String> {
        // As in Pacemaker, a name that does not fit widens the column to its length plus two.
        let grow = |width: usize, name: &str| if name.len() > width { name.len() + 2 } else { width };
        let name_width = self.resources.iter().fold(5, |width, change| grow(width, change.name));
        let places: Vec<String> = self.resources.iter().map(|change| change.place.to_string()).collect();
        let place_width = places.iter().map(String::len).fold(5, usize::max);
        let line = |(change, place): (&ResourceChange<'_>, &String)| {
            let ResourceChange { word, name, .. } = change;
            let reason = change.reason_text();
            format!("{word:<8}   {name:<name_width$}   ( {place:>place_width$} ){reason}")
        };
        self.resources.iter().zip(&places).map(line).collect()
    }
}

/// The fencing or shutdown of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeChange {
    /// `Fence (reboot)`, `Shutdown`, …
    pub task: String,
    /// The node's name, followed by the launcher for a guest node.
    pub node: String,
    pub reason: Option<String>,
}

impl NodeChange {
    fn new(cluster: &Cluster, action: &Action) -> Option<NodeChange> {
        if action.resource.is_some() || action.optional {
            return None;
        }
        let task = match &action.task {
            Task::Shutdown => "Shutdown".to_owned(),
            Task::Fence => {
                let how = action.meta(MetaKey::StonithAction).unwrap_or("reboot");
                format!("Fence ({how})")
            }
            _ => return None,
        };
        let mut node = action.node.map_or("", |node| &*cluster.node(node).name).to_owned();
        // A guest is fenced through its launcher.
        if let Some(launcher) = action.node.and_then(|node| cluster.launcher_of(node)) {
            node.push_str(&format!(" (resource: {})", cluster.resource(launcher).id));
        }
        Some(NodeChange { task, node, reason: action.reason.as_ref().map(ToString::to_string) })
    }
}

impl fmt::Display for NodeChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.task, self.node)?;
        self.reason.iter().try_for_each(|reason| write!(f, " '{reason}'"))
    }
}

/// A change of a resource's node or role.
#[derive(Clone, Debug)]
pub struct ResourceChange<'a> {
    /// `Start`, `Move`, `Recover`, …
    pub word: &'static str,
    /// The resource's id.
    pub name: &'a str,
    pub place: Movement<'a>,
    pub reason: Option<String>,
    /// The change is required but unrunnable.
    pub blocked: bool,
}

impl ResourceChange<'_> {
    fn reason_text(&self) -> String {
        match (&self.reason, self.blocked) {
            (Some(reason), false) => format!("  due to {reason}"),
            (Some(reason), true) => format!("  due to {reason} (blocked)"),
            (None, false) => String::new(),
            (None, true) => "  blocked".to_owned(),
        }
    }
}

/// The nodes and roles before and after a change.
#[derive(Clone, Debug)]
pub struct Movement<'a> {
    /// The current node.
    pub from: Option<&'a str>,
    /// The destination node.
    pub to: Option<&'a str>,
    pub role: Role,
    pub next_role: Role,
    /// The roles are shown, because the resource is promotable.
    pub need_role: bool,
}

impl fmt::Display for Movement<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Movement { role, next_role: next, need_role, .. } = *self;
        let same_role = role == next;
        match (self.from, self.to) {
            (None, None) => Ok(()),
            (None, Some(to)) if need_role => write!(f, "{role} -> {next} {to}"),
            (None, Some(to)) => f.write_str(to),
            (Some(from), None) if need_role => write!(f, "{role} {from}"),
            (Some(from), None) => f.write_str(from),
            (Some(from), Some(to)) if from == to && same_role && need_role => write!(f, "{role} {from}"),
            (Some(from), Some(to)) if from == to && same_role => f.write_str(from),
            (Some(from), Some(to)) if same_role && need_role => write!(f, "{from} -> {to} {role}"),
            (Some(from), Some(to)) if same_role => write!(f, "{from} -> {to}"),
            (Some(from), Some(to)) if from == to => write!(f, "{role} -> {next} {from}"),
            (Some(from), Some(to)) => write!(f, "{role} {from} -> {next} {to}"),
        }
    }
}

/// A change before its names are resolved.
struct Line<'a> {
    word: &'static str,
    from: Option<NodeId>,
    to: Option<NodeId>,
    /// The action that makes the change.
    action: &'a Action,
    /// The action whose reason is shown, if not `action`.
    reason_of: Option<&'a Action>,
}

fn add_changes<'a>(
    changes: &mut Vec<ResourceChange<'a>>,
    cluster: &'a Cluster,
    schedule: &'a Schedule,
    id: ResourceId,
) {
    let resource = cluster.resource(id);
    let Some(placement) = schedule.placements.get(id.index()) else { return };
    if resource.variant == Variant::Bundle {
        for replica in &resource.replicas {
            let parts = [replica.ip, Some(replica.container), replica.remote, replica.child];
            for part in parts.into_iter().flatten() {
                add_changes(changes, cluster, schedule, part);
            }
        }
        return;
    }
    if resource.variant != Variant::Primitive {
        for &child in &placement.children {
            add_changes(changes, cluster, schedule, child);
        }
        return;
    }
    let plan = PrimitivePlan::new(cluster, schedule, id, placement);
    let gone = plan.current.is_none() && placement.state.removed;
    let idle = plan.current.is_none() && plan.next.is_none();
    if gone || idle || !placement.state.managed {
        return;
    }
    changes.extend(plan.lines().iter().map(|line| ResourceChange {
        word: line.word,
        name: &resource.id,
        place: plan.place(line),
        reason: line.reason_of.unwrap_or(line.action).reason.as_ref().map(ToString::to_string),
        blocked: !line.action.runnable,
    }));
}

/// The planned actions of one primitive.
struct PrimitivePlan<'a> {
    cluster: &'a Cluster,
    schedule: &'a Schedule,
    id: ResourceId,
    placement: &'a ResourcePlan,
    current: Option<NodeId>,
    next: Option<NodeId>,
    role: Role,
}

impl<'a> PrimitivePlan<'a> {
    fn new(
        cluster: &'a Cluster,
        schedule: &'a Schedule,
        id: ResourceId,
        placement: &'a ResourcePlan,
    ) -> PrimitivePlan<'a> {
        let state = &placement.state;
        let current = placement.current;
        let role = match state.role {
            // The resource is active; recovery reset its role.
            Role::Stopped if current.is_some() => Role::Started,
            role => role,
        };
        PrimitivePlan { cluster, schedule, id, placement, current, next: placement.assigned, role }
    }

    /// Finds the oldest action with this task, on `node` if given.
    fn action(&self, task: &Task, node: Option<NodeId>) -> Option<&'a Action> {
        let key = op_key(&self.cluster.resource(self.id).id, task, 0);
        let actions = self.placement.actions.iter().rev();
        let mut actions = actions.filter_map(|action| self.schedule.actions.get(action.index()));
        actions.find(|action| {
            action.key.eq_ignore_ascii_case(&key)
                && (node.is_none() || action.node.is_none() || action.node == node)
        })
    }

    fn is_moving(&self) -> bool {
        self.current.is_some() && self.next.is_some() && self.current != self.next
    }

    fn lines(&self) -> Vec<Line<'a>> {
        let start = self.action(&Task::Start, self.next);
        let start_runs = start.is_some_and(|start| start.runnable);
        let stop = self.action(&Task::Stop, if start_runs { self.current } else { None }).or_else(|| {
            let elsewhere = self.placement.state.stop_unexpected;
            if elsewhere { self.action(&Task::Stop, None) } else { None }
        });
        if self.role == self.placement.state.next_role {
            self.same_role(start, stop).into_iter().collect()
        } else {
            self.other_role(start, stop)
        }
    }

    fn line(&self, word: &'static str, action: Option<&'a Action>) -> Option<Line<'a>> {
        Some(Line { word, from: self.current, to: self.next, action: action?, reason_of: None })
    }

    fn same_role(&self, start: Option<&'a Action>, stop: Option<&'a Action>) -> Option<Line<'a>> {
        let state = &self.placement.state;
        let migrate = self.action(&Task::MigrateFrom, self.next);
        if self.current.is_some() && migrate.is_some_and(|migrate| migrate.runnable) {
            return self.line("Migrate", start);
        }
        if state.reload {
            return self.line("Reload", start);
        }
        let Some(start) = start.filter(|start| !start.optional) else {
            let (demote, promote) =
                (self.action(&Task::Demote, self.next)?, self.action(&Task::Promote, self.next)?);
            let both = !demote.optional && !promote.optional;
            let line = self.line("Re-promote", Some(promote)).filter(|_| both)?;
            return Some(Line { reason_of: Some(demote), ..line });
        };
        if !start.runnable {
            let reason_of = stop.filter(|stop| stop.reason.is_some()).unwrap_or(start);
            let line = self.line("Stop", stop)?;
            return Some(Line { to: None, reason_of: Some(reason_of), ..line });
        }
        if self.is_moving() {
            return self.line(if state.failed { "Recover" } else { "Move" }, stop);
        }
        if state.failed {
            return Some(Line { to: None, ..self.line("Recover", stop)? });
        }
        self.line("Restart", Some(start))
    }

    fn other_role(&self, start: Option<&'a Action>, stop: Option<&'a Action>) -> Vec<Line<'a>> {
        let state = &self.placement.state;
        let start_blocked = start.is_some_and(|start| !start.runnable);
        let line = match stop {
            Some(_) if state.next_role == Role::Stopped || start_blocked => {
                return state.active_on.iter().filter_map(|&node| self.stop_line(start, node)).collect();
            }
            Some(_) if state.failed && state.stop_if_failed => {
                self.line("Recover", stop).map(|line| Line { reason_of: start, ..line })
            }
            _ if self.is_moving() => self.line("Move", stop),
            _ if state.reload => self.line("Reload", start),
            Some(stop) if !stop.optional => self.line("Restart", start),
            _ if self.role == Role::Promoted => self.line("Demote", self.action(&Task::Demote, self.next)),
            _ if state.next_role == Role::Promoted => {
                self.line("Promote", self.action(&Task::Promote, self.next))
            }
            _ if self.role <= Role::Stopped && state.next_role > Role::Stopped => self.line("Start", start),
            _ => None,
        };
        line.into_iter().collect()
    }

    fn stop_line(&self, start: Option<&'a Action>, node: NodeId) -> Option<Line<'a>> {
        let stop = self.action(&Task::Stop, Some(node))?;
        let reason_of = if stop.reason.is_some() { Some(stop) } else { start };
        Some(Line { word: "Stop", from: Some(node), to: None, action: stop, reason_of })
    }

    fn place(&self, line: &Line<'_>) -> Movement<'a> {
        let (role, next_role) = (self.role, self.placement.state.next_role);
        let need_role = role > Role::Started || next_role > Role::Unpromoted;
        let name = |node: NodeId| &*self.cluster.node(node).name;
        Movement { from: line.from.map(name), to: line.to.map(name), role, next_role, need_role }
    }
}
