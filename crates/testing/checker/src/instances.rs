// SPDX-License-Identifier: GPL-2.0-or-later
//! The state of every resource on every node, by the reports of agents and power switches.

use crate::event::{OCF_NOT_RUNNING, OCF_RUNNING_PROMOTED, OCF_SUCCESS};
use crate::{Action, Call, Configuration, Event, Placed, Role};
use std::collections::BTreeMap;
use std::time::Duration;

/// The state of a role on a node. A role that was ended in order has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The start or promotion has begun, or has failed.
    Beginning,
    Active,
    /// The service has crashed, and no monitor has run since.
    Crashed,
    /// The monitor has reported an error.
    Failed,
    /// The monitor has found it gone. The cluster may be configured to ignore that.
    Missing,
    /// The stop or demotion has begun, or has failed.
    Ending,
    /// The node has lost its power, which nothing has confirmed.
    Lost,
    /// The node is known to have lost its power.
    Fenced,
}

impl State {
    pub fn may_run(self) -> bool {
        !matches!(self, State::Missing | State::Lost | State::Fenced)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Instance {
    pub state: State,
    pub since: Duration,
    /// The agent has reported the role as reached.
    was_active: bool,
}

/// By resource, role and node.
#[derive(Debug, Default)]
pub struct Instances(BTreeMap<String, [BTreeMap<String, Instance>; 2]>);

impl Instances {
    /// Returns the nodes on which a resource is or may be in a role.
    pub fn possible(&self, resource: &str, role: Role) -> Vec<&str> {
        self.of(resource, role).filter(|(_, it)| it.state.may_run()).map(|(node, _)| node).collect()
    }

    /// Returns the nodes on which the agent has reported a role as reached, and not yet as ended.
    pub fn confirmed(&self, resource: &str, role: Role) -> Vec<&str> {
        self.of(resource, role).filter(|(_, it)| it.is_confirmed()).map(|(node, _)| node).collect()
    }

    /// Returns all such roles.
    pub fn all_confirmed(&self) -> Vec<Placed> {
        self.all().filter(|(_, it)| it.is_confirmed()).map(|(placed, _)| placed).collect()
    }

    pub(crate) fn of(&self, resource: &str, role: Role) -> impl Iterator<Item = (&str, Instance)> + use<'_> {
        let nodes = self.0.get(resource).into_iter().flat_map(move |roles| &roles[role as usize]);
        nodes.map(|(node, instance)| (node.as_str(), *instance))
    }

    pub(crate) fn state(&self, resource: &str, role: Role, node: &str) -> Option<State> {
        Some(self.0.get(resource)?[role as usize].get(node)?.state)
    }

    pub(crate) fn may_run(&self, resource: &str, role: Role, node: &str) -> bool {
        self.state(resource, role, node).is_some_and(State::may_run)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (Placed, Instance)> {
        let roles = self.0.keys().flat_map(|resource| Role::ALL.map(|role| (resource, role)));
        roles.flat_map(|(resource, role)| {
            let placed = move |node: &str| Placed { resource: resource.clone(), role, node: node.to_owned() };
            self.of(resource, role).map(move |(node, instance)| (placed(node), instance))
        })
    }

    /// Whether an event is one that no transition expects, so that it aborts the one in progress.
    pub(crate) fn is_unplanned(&self, event: &Event) -> bool {
        match event {
            Event::End(Call { action: Action::Probe, .. }, code) => *code != OCF_NOT_RUNNING,
            Event::End(Call { action: Action::Monitor, resource, node }, code) => {
                let is_active = |role| self.state(resource, role, node) == Some(State::Active);
                let expected = if is_active(Role::Promoted) { OCF_RUNNING_PROMOTED } else { OCF_SUCCESS };
                *code != expected || !is_active(Role::Started)
            }
            Event::End(_, code) => *code != OCF_SUCCESS,
            Event::On { .. } | Event::Off { .. } | Event::Contact { .. } => true,
            Event::Change
            | Event::Refresh
            | Event::Attribute { .. }
            | Event::Ticket { .. }
            | Event::Maintenance(true) => true,
            _ => false,
        }
    }

    pub(crate) fn apply(&mut self, at: Duration, event: &Event, configuration: &Configuration) {
        match event {
            Event::Off { node, fenced } => {
                self.change(
                    at,
                    None,
                    node,
                    State::may_run,
                    if *fenced { State::Fenced } else { State::Lost },
                );
                self.change(at, None, node, |state| state == State::Missing, State::Fenced);
            }
            Event::Confirmed { node } => {
                self.change(at, None, node, |state| state == State::Lost, State::Fenced)
            }
            Event::Died { node, resource } => {
                self.change(at, Some(resource), node, |state| state == State::Active, State::Crashed);
            }
            Event::HandedOver { node, resource, target } => {
                self.remove(resource, Role::Started, node);
                self.set(at, resource, Role::Started, target, State::Active);
            }
            Event::Begin(call) => self.begin(at, call),
            Event::End(call, code) => {
                self.end(at, call, *code);
                if !self.may_run(&call.resource, Role::Started, &call.node) {
                    self.end_contents(call, configuration);
                }
            }
            _ => {}
        }
    }

    fn begin(&mut self, at: Duration, Call { node, resource, action }: &Call) {
        match (action.begins(), action.ends()) {
            (Some(role), _) if self.state(resource, role, node) != Some(State::Active) => {
                self.set(at, resource, role, node, State::Beginning);
            }
            (_, Some(role)) if self.may_run(resource, role, node) => {
                self.set(at, resource, role, node, State::Ending)
            }
            (_, Some(role)) => self.remove(resource, role, node),
            _ => {}
        }
    }

    fn end(&mut self, at: Duration, Call { node, resource, action }: &Call, code: i32) {
        match (action, code) {
            (Action::Start | Action::MigrateFrom | Action::Probe | Action::Monitor, OCF_SUCCESS) => {
                self.set(at, resource, Role::Started, node, State::Active);
                if matches!(action, Action::Probe | Action::Monitor)
                    && self.may_run(resource, Role::Promoted, node)
                {
                    self.set(at, resource, Role::Promoted, node, State::Missing);
                }
            }
            (Action::Promote, OCF_SUCCESS) => self.set(at, resource, Role::Promoted, node, State::Active),
            (Action::Probe | Action::Monitor, OCF_RUNNING_PROMOTED) => {
                Role::ALL.into_iter().for_each(|role| self.set(at, resource, role, node, State::Active));
            }
            (Action::Demote, OCF_SUCCESS) => self.remove(resource, Role::Promoted, node),
            (Action::Stop, OCF_SUCCESS) | (Action::Probe, OCF_NOT_RUNNING) => {
                Role::ALL.into_iter().for_each(|role| self.remove(resource, role, node));
            }
            (Action::Monitor | Action::Promote | Action::Demote, OCF_NOT_RUNNING) => {
                self.change(at, Some(resource), node, |state| state != State::Missing, State::Missing);
            }
            (Action::Monitor | Action::Probe | Action::Promote | Action::Demote, _) => {
                self.change(at, Some(resource), node, |state| state == State::Active, State::Failed);
            }
            _ => {}
        }
    }

    /// Resources in a container end with it.
    fn end_contents(&mut self, container: &Call, configuration: &Configuration) {
        for (id, resource) in configuration.resources() {
            if resource.containers.iter().any(|prefix| container.resource.starts_with(prefix)) {
                Role::ALL.into_iter().for_each(|role| self.remove(id, role, &container.node));
            }
        }
    }

    fn set(&mut self, at: Duration, resource: &str, role: Role, node: &str, state: State) {
        if self.state(resource, role, node) == Some(state) {
            return;
        }
        let nodes = &mut self.0.entry(resource.to_owned()).or_default()[role as usize];
        let was_active = state == State::Active || nodes.get(node).is_some_and(Instance::is_confirmed);
        nodes.insert(node.to_owned(), Instance { state, since: at, was_active });
    }

    fn remove(&mut self, resource: &str, role: Role, node: &str) {
        if let Some(roles) = self.0.get_mut(resource) {
            roles[role as usize].remove(node);
        }
    }

    /// Changes the matching states on a node, of one resource or of all.
    fn change(
        &mut self,
        at: Duration,
        only: Option<&String>,
        node: &str,
        from: fn(State) -> bool,
        to: State,
    ) {
        let resources = self.0.iter_mut().filter(|(id, _)| only.is_none_or(|only| only == *id));
        let instances = resources.flat_map(|(_, roles)| roles).filter_map(|nodes| nodes.get_mut(node));
        for instance in instances.filter(|instance| from(instance.state)) {
            (instance.state, instance.since) = (to, at);
        }
    }
}

impl Instance {
    fn is_confirmed(&self) -> bool {
        self.was_active && self.state.may_run()
    }
}
