// SPDX-License-Identifier: GPL-2.0-or-later
//! Clone notifications before and after instances start, stop, promote or demote (Pacemaker Administration, "Clone
//! Notifications").

mod late;

use super::relation;
use crate::handler::handler;
use crate::{ActionId, MetaKey, NodeId, ResourceId, Task};
use model::options::meta::NOTIFICATIONS;
use model::{Role, Score};

/// The event that a notification reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Start,
    Stop,
    Promote,
    Demote,
}

impl Event {
    /// In the order in which a transition has them.
    const ALL: [Event; 4] = [Event::Demote, Event::Stop, Event::Start, Event::Promote];

    const fn task(self) -> Task {
        match self {
            Event::Start => Task::Start,
            Event::Stop => Task::Stop,
            Event::Promote => Task::Promote,
            Event::Demote => Task::Demote,
        }
    }
}

/// The pre- and post-notification pseudo-actions for one event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notification {
    event: Event,
    before: Option<Round>,
    after: Option<Round>,
}

/// The pseudo-actions that begin and confirm one round of notifications.
#[derive(Clone, Copy, Debug)]
struct Round {
    notify: ActionId,
    confirm: ActionId,
    /// The round reports the actions of an earlier transition.
    is_late: bool,
}

/// A clone's notifications.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Notifications {
    start: Option<Notification>,
    stop: Option<Notification>,
    promote: Option<Notification>,
    demote: Option<Notification>,
}

impl Notifications {
    fn all(self) -> impl Iterator<Item = Notification> {
        [self.start, self.stop, self.promote, self.demote].into_iter().flatten()
    }
}

/// Resources, each with a node where one is known.
type Entries = Vec<(ResourceId, Option<NodeId>)>;

/// The instances of a clone, grouped by planned action and by current role.
#[derive(Clone, Debug, Default)]
struct NotifyData {
    starting: Entries,
    stopping: Entries,
    promoting: Entries,
    demoting: Entries,
    active: Entries,
    unpromoted: Entries,
    promoted: Entries,
    inactive: Entries,
    /// The `notify_*` meta-attributes passed to agents.
    attributes: Vec<(&'static str, String)>,
}

fn join<'a>(items: impl Iterator<Item = &'a str>) -> String {
    let items: Vec<&str> = items.collect();
    // Agents receive an empty list as a single space.
    if items.is_empty() { " ".to_owned() } else { items.join(" ") }
}

/// Parses the meta-attribute `notifications` into types and operations; `None` if a name is unknown.
pub(crate) fn selection(value: &str) -> Option<Vec<(&str, &str)>> {
    let is_known =
        |name: &(&str, &str)| matches!(name, ("pre" | "post", "start" | "stop" | "promote" | "demote"));
    value.split(',').map(|name| name.trim().split_once('-').filter(is_known)).collect()
}

handler! {
    struct Notifier { cluster: &, status: &mut, placement: &, actions: &mut, cache: &mut, report: &mut }
    uses factory
}

impl Notifier<'_> {
    pub(crate) fn create_start_stop_notices(
        &mut self,
        clone: ResourceId,
        start: [ActionId; 2],
        stop: [ActionId; 2],
    ) {
        if self.actions.resource(clone).notifications.start.is_none() {
            let notice = self.notice(clone, Event::Start, Some(start[0]), Some(start[1]));
            self.actions.resource_mut(clone).notifications.start = notice;
        }
        if self.actions.resource(clone).notifications.stop.is_some() {
            return;
        }
        let notice = self.notice(clone, Event::Stop, Some(stop[0]), Some(stop[1]));
        self.actions.resource_mut(clone).notifications.stop = notice;
        let notifications = self.actions.resource(clone).notifications;
        self.order_notices(notifications.stop, notifications.start);
    }

    pub(crate) fn create_promotion_notice(
        &mut self,
        clone: ResourceId,
        promote: ActionId,
        promoted: ActionId,
    ) {
        if self.actions.resource(clone).notifications.promote.is_none() {
            let notice = self.notice(clone, Event::Promote, Some(promote), Some(promoted));
            self.actions.resource_mut(clone).notifications.promote = notice;
        }
    }

    pub(crate) fn create_demotion_notice(&mut self, clone: ResourceId, demote: ActionId, demoted: ActionId) {
        if self.actions.resource(clone).notifications.demote.is_some() {
            return;
        }
        let notice = self.notice(clone, Event::Demote, Some(demote), Some(demoted));
        self.actions.resource_mut(clone).notifications.demote = notice;
        let Notifications { start, stop, promote, demote } = self.actions.resource(clone).notifications;
        for (first, then) in
            [(stop, promote), (start, promote), (demote, promote), (demote, start), (demote, stop)]
        {
            self.order_notices(first, then);
        }
    }

    /// Orders one event's post-notifications before another's pre-notifications.
    fn order_notices(&mut self, first: Option<Notification>, then: Option<Notification>) {
        let first = first.and_then(|notice| notice.after);
        let then = then.and_then(|notice| notice.before);
        if let (Some(first), Some(then)) = (first, then) {
            self.actions.order_actions(first.confirm, then.notify, relation::ORDERED);
        }
    }

    fn notice(
        &mut self,
        resource: ResourceId,
        event: Event,
        action: Option<ActionId>,
        complete: Option<ActionId>,
    ) -> Option<Notification> {
        if !self.cluster.resource(resource).notify {
            return None;
        }
        let before = action.map(|action| self.notice_before(resource, event, action));
        let after = complete.map(|complete| self.notice_after(resource, event, complete));
        if let (Some(before), Some(after)) = (before, after) {
            self.actions.order_actions(before.confirm, after.notify, relation::ORDERED);
        }
        Some(Notification { event, before, after })
    }

    fn notice_before(&mut self, resource: ResourceId, event: Event, action: ActionId) -> Round {
        let notify = self.notice_action(resource, event, action, &Task::Notify, "pre", "pre");
        let confirm = self.notice_action(resource, event, action, &Task::Notified, "confirmed-pre", "pre");
        self.actions[notify].runnable = true;
        self.actions[confirm].runnable = true;
        self.actions.order_actions(notify, confirm, relation::ORDERED);
        self.actions.order_actions(confirm, action, relation::ORDERED);
        Round { notify, confirm, is_late: false }
    }

    fn notice_after(&mut self, resource: ResourceId, event: Event, complete: ActionId) -> Round {
        let notify = self.notice_action(resource, event, complete, &Task::Notify, "post", "post");
        let confirm =
            self.notice_action(resource, event, complete, &Task::Notified, "confirmed-post", "post");
        let runnable = self.actions[complete].runnable;
        for action in [notify, confirm] {
            let action = &mut self.actions[action];
            action.priority = Score::INFINITY.value();
            action.runnable = runnable;
        }
        self.actions.order_actions(complete, notify, relation::FIRST_IMPLIES_THEN);
        self.actions.order_actions(notify, confirm, relation::FIRST_IMPLIES_THEN);
        Round { notify, confirm, is_late: false }
    }

    fn notice_action(
        &mut self,
        resource: ResourceId,
        event: Event,
        action: ActionId,
        task: &Task,
        kind: &str,
        when: &str,
    ) -> ActionId {
        let (optional, of) = (self.actions[action].optional, self.actions[action].task.clone());
        let key = format!("{}_{kind}_notify_{of}_0", self.cluster.resource(resource).id);
        let notice = self.factory().keyed_action(resource, &key, task, 0, None, optional);
        let action = &mut self.actions[notice];
        action.pseudo = true;
        action.set_meta(MetaKey::NotifyKeyType, kind);
        action.set_meta(MetaKey::NotifyKeyOperation, of.as_str());
        action.set_meta(MetaKey::NotifyType, when);
        action.set_meta(MetaKey::NotifyOperation, event.task().as_str());
        notice
    }

    /// Creates the notifications of all instances. Their other actions must be final.
    pub(crate) fn create_notifications(&mut self, clone: ResourceId) {
        for notice in self.actions.resource(clone).notifications.all() {
            let mut data = NotifyData::default();
            self.collect_data(clone, true, &mut data);
            self.format_data(clone, &notice, &mut data);
            self.notify_instances(clone, &notice, &data);
        }
    }

    /// Creates post-notifications for a stop that is implied by fencing.
    pub(crate) fn notify_after_fencing(&mut self, stop: ActionId, resource: ResourceId, fencing: ActionId) {
        let Some(notice) = self.notice(resource, Event::Stop, None, Some(fencing)) else { return };
        let mut data = NotifyData::default();
        self.collect_data(resource, false, &mut data);
        let node = self.actions[stop].node.map(|node| self.cluster.node(node).name.to_string());
        data.attributes.push(("notify_stop_resource", self.cluster.resource(resource).id.to_string()));
        data.attributes.push(("notify_stop_uname", node.unwrap_or_default()));
        self.notify_instances(self.cluster.top_of(resource), &notice, &data);
    }

    fn collect_data(&self, id: ResourceId, with_actions: bool, data: &mut NotifyData) {
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            for &child in &self.placement.resource(id).children {
                self.collect_data(child, with_actions, data);
            }
            return;
        }
        let entry = (id, self.status.resource(id).active_on.first().copied());
        match self.status.resource(id).role {
            Role::Stopped => data.inactive.push(entry),
            Role::Started => data.active.push(entry),
            Role::Unpromoted => {
                data.unpromoted.push(entry);
                data.active.push(entry);
            }
            Role::Promoted => {
                data.promoted.push(entry);
                data.active.push(entry);
            }
            Role::Unknown => {}
        }
        for &action in self.actions.resource(id).actions.iter().filter(|_| with_actions) {
            let action = &self.actions[action];
            let Some(node) = action.node.filter(|_| !action.optional) else { continue };
            let implied = action.task == Task::Stop && self.status.node(node).unclean;
            if !implied && !action.runnable {
                continue;
            }
            match &action.task {
                Task::Start => data.starting.push((id, Some(node))),
                Task::Stop => data.stopping.push((id, Some(node))),
                Task::Promote => data.promoting.push((id, Some(node))),
                Task::Demote => data.demoting.push((id, Some(node))),
                _ => {}
            }
        }
    }

    /// Returns sorted, space-separated lists of resource IDs and node names, with each resource once.
    fn names_of(&self, entries: &mut Entries, need_node: bool) -> (String, String) {
        let key = |&(id, node): &(ResourceId, Option<NodeId>)| {
            let node_id = node.map(|node| self.cluster.node(node).id.clone());
            (self.cluster.resource(id).id.clone(), node_id)
        };
        entries.sort_by_cached_key(key);
        let mut seen = None;
        let mut listed = Vec::new();
        for &(id, node) in entries.iter() {
            if need_node && node.is_none() || seen == Some(id) {
                continue;
            }
            seen = Some(id);
            listed.push((id, node));
        }
        let resources = join(listed.iter().map(|&(id, _)| &*self.cluster.resource(id).id));
        let nodes = listed.iter().filter_map(|&(_, node)| Some(&*self.cluster.node(node?).name));
        (resources, join(nodes))
    }

    fn format_data(&mut self, clone: ResourceId, notice: &Notification, data: &mut NotifyData) {
        let needed = match notice.event {
            Event::Start => !data.starting.is_empty(),
            Event::Stop => !data.stopping.is_empty(),
            Event::Promote => !data.promoting.is_empty(),
            Event::Demote => !data.demoting.is_empty(),
        };
        let lists: [(&mut Entries, &[(&'static str, &'static str)]); 7] = [
            (&mut data.stopping, &[("notify_stop_resource", "notify_stop_uname")]),
            (&mut data.starting, &[("notify_start_resource", "notify_start_uname")]),
            (&mut data.demoting, &[("notify_demote_resource", "notify_demote_uname")]),
            (&mut data.promoting, &[("notify_promote_resource", "notify_promote_uname")]),
            (&mut data.active, &[("notify_active_resource", "notify_active_uname")]),
            (
                &mut data.unpromoted,
                &[
                    ("notify_unpromoted_resource", "notify_unpromoted_uname"),
                    ("notify_slave_resource", "notify_slave_uname"),
                ],
            ),
            (
                &mut data.promoted,
                &[
                    ("notify_promoted_resource", "notify_promoted_uname"),
                    ("notify_master_resource", "notify_master_uname"),
                ],
            ),
        ];
        for (entries, names) in lists {
            let (resources, nodes) = self.names_of(entries, true);
            for &(resource_name, node_name) in names {
                data.attributes.push((resource_name, resources.clone()));
                data.attributes.push((node_name, nodes.clone()));
            }
        }
        data.attributes.push(("notify_inactive_resource", self.names_of(&mut data.inactive, false).0));
        let known = self
            .placement
            .resource(clone)
            .allowed
            .iter()
            .zip(&self.cluster.nodes)
            .filter(|(allowed, _)| allowed.is_some());
        data.attributes.push(("notify_available_uname", join(known.map(|(_, node)| &*node.name))));
        data.attributes.push(("notify_all_uname", join(self.cluster.nodes.iter().map(|node| &*node.name))));
        if self.cluster.attribute_source(clone) == Some("host") {
            let hosts = self
                .cluster
                .node_ids()
                .map(|node| &*self.cluster.node(self.status.host_of(self.cluster, node)).name);
            data.attributes.push(("notify_all_hosts", join(hosts)));
        }
        for round in [notice.before, notice.after].into_iter().flatten().filter(|_| needed) {
            self.actions[round.notify].optional = false;
            self.actions[round.confirm].optional = false;
        }
    }

    fn add_attributes(&mut self, id: ActionId, data: &NotifyData) {
        let action = &mut self.actions[id];
        for (name, value) in &data.attributes {
            action.meta.insert(*name, value.as_str());
        }
    }

    fn notify_instances(&mut self, id: ResourceId, notice: &Notification, data: &NotifyData) {
        if !self.cluster.resource(id).children.is_empty() {
            for &child in &self.placement.resource(id).children {
                self.notify_instances(child, notice, data);
            }
            return;
        }
        for index in 0..self.actions.resource(id).actions.len() {
            let action = self.actions.resource(id).actions[index];
            let known = &self.actions[action];
            let is_notified = matches!(known.task, Task::Start | Task::Stop | Task::Promote | Task::Demote);
            if is_notified && !known.optional && known.node.is_some() {
                self.add_attributes(action, data);
            }
        }
        match notice.event {
            Event::Start if !data.starting.is_empty() => self.notify_start_or_promote(id, notice, data),
            Event::Promote if !data.promoting.is_empty() => self.notify_start_or_promote(id, notice, data),
            Event::Demote if !data.demoting.is_empty() => self.notify_stop_or_demote(id, notice, data),
            // A stop implied by fencing is notified too.
            Event::Stop => self.notify_stop_or_demote(id, notice, data),
            _ => {}
        }
    }

    /// Notifies an active instance of a stop or demotion.
    fn notify_stop_or_demote(&mut self, id: ResourceId, notice: &Notification, data: &NotifyData) {
        if self.status.resource(id).role == Role::Stopped {
            return;
        }
        let stop = self.actions.find_first_action(id, &Task::Stop, None);
        for node in self.status.resource(id).active_on.clone() {
            let implied = stop.is_some_and(|stop| self.actions[stop].pseudo);
            if implied && (self.status.node(node).unclean || self.status.node(node).remote_reset) {
                continue;
            }
            self.notify(id, node, notice.before, data);
            let stays = stop.is_none_or(|stop| self.actions[stop].optional);
            if notice.event == Event::Demote || stays {
                self.notify_after(id, node, notice, data);
            }
        }
    }

    /// Notifies an instance that will be active of a start or promotion. An instance that is itself starting gets no
    /// pre-start notification.
    fn notify_start_or_promote(&mut self, id: ResourceId, notice: &Notification, data: &NotifyData) {
        if self.status.resource(id).next_role == Role::Stopped {
            return;
        }
        let start = self.actions.find_first_action(id, &Task::Start, None);
        if start.is_some_and(|start| self.is_connection_blocked(start)) {
            return;
        }
        let Some(node) = self.placement.resource(id).assigned else { return };
        let stays = start.is_none_or(|start| self.actions[start].optional);
        if notice.event != Event::Start || stays {
            self.notify(id, node, notice.before, data);
        }
        self.notify_after(id, node, notice, data);
    }

    fn notify_after(&mut self, id: ResourceId, node: NodeId, notice: &Notification, data: &NotifyData) {
        if let Some(notification) = self.notify(id, node, notice.after, data) {
            self.actions[notification].priority = Score::INFINITY.value();
        }
        let Some(confirm) = notice.after.map(|after| after.confirm) else { return };
        // Recurring operations start after all notifications have completed.
        for index in (0..self.actions.resource(id).actions.len()).rev() {
            let action = self.actions.resource(id).actions[index];
            let known = &self.actions[action];
            let recurs = known.meta(MetaKey::Interval).is_some_and(|interval| interval != "0");
            if recurs && known.task != Task::Cancel {
                self.actions.order_actions(confirm, action, relation::ORDERED);
            }
        }
    }

    fn notify(
        &mut self,
        id: ResourceId,
        node: NodeId,
        round: Option<Round>,
        data: &NotifyData,
    ) -> Option<ActionId> {
        let Round { notify, confirm, is_late } = round?;
        if !self.status.node(node).online || !self.actions[notify].runnable {
            return None;
        }
        let of_all = &self.actions[notify];
        let (optional, meta, task) = (of_all.optional, of_all.meta.clone(), of_all.task.clone());
        let part = |key: MetaKey| meta.get(key.name()).map(|value| &**value).unwrap_or_default();
        let (when, operation) = (part(MetaKey::NotifyType), part(MetaKey::NotifyOperation));
        let resource = self.cluster.resource(id);
        let selected = NOTIFICATIONS.configured(&resource.meta).and_then(selection);
        if selected.is_some_and(|selected| !selected.contains(&(when, operation))) {
            return None;
        }
        let key = format!("{}_{when}_notify_{operation}_0", resource.id);
        let notification = match is_late {
            true => self.factory().separate_action(id, &key, &task, Some(node)),
            false => self.factory().keyed_action(id, &key, &task, 0, Some(node), optional),
        };
        // The notification's own attributes, such as its timeout, take precedence.
        let action = &mut self.actions[notification];
        action.meta.add_missing(&meta);
        self.add_attributes(notification, data);
        self.actions.order_actions(notify, notification, relation::ORDERED);
        self.actions.order_actions(notification, confirm, relation::ORDERED);
        Some(notification)
    }

    /// Returns whether the action's node depends on a connection whose start is unrunnable.
    fn is_connection_blocked(&self, action: ActionId) -> bool {
        let connection = self.actions[action].node.and_then(|node| self.cluster.node(node).connection);
        let start = connection.and_then(|id| self.actions.find_first_action(id, &Task::Start, None));
        start.is_some_and(|start| !self.actions[start].runnable)
    }
}
