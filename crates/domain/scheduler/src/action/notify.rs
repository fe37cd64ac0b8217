// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::factory::ActionFactory;
use super::relation;
use crate::plan::{ActionGraph, ConfigCache, Placement, Report, Status};
use crate::{ActionId, Cluster, MetaKey, NodeId, ResourceId, Task};
use model::{Role, Score};

/// What is notified about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum About {
    Start,
    Stop,
    Promote,
    Demote,
}

impl About {
    const fn task(self) -> Task {
        match self {
            About::Start => Task::Start,
            About::Stop => Task::Stop,
            About::Promote => Task::Promote,
            About::Demote => Task::Demote,
        }
    }
}

/// The actions that stand for the notifications of all instances about one thing.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notice {
    about: About,
    before: Option<Told>,
    after: Option<Told>,
}

/// To tell, and all told.
#[derive(Clone, Copy, Debug)]
struct Told {
    tell: ActionId,
    told: ActionId,
}

/// A clone's notifications.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Notices {
    start: Option<Notice>,
    stop: Option<Notice>,
    promote: Option<Notice>,
    demote: Option<Notice>,
}

/// Resources, each with a node where one is known.
type Entries = Vec<(ResourceId, Option<NodeId>)>;

/// What all instances are and do.
#[derive(Clone, Debug, Default)]
struct News {
    starting: Entries,
    stopping: Entries,
    promoting: Entries,
    demoting: Entries,
    active: Entries,
    unpromoted: Entries,
    promoted: Entries,
    inactive: Entries,
    /// The names and values that agents are given.
    words: Vec<(&'static str, String)>,
}

fn join<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let words: Vec<&str> = words.collect();
    // An empty list is a blank, so that there is something to be given to the agent.
    if words.is_empty() { " ".to_owned() } else { words.join(" ") }
}

pub(crate) struct Notifier<'a> {
    cluster: &'a Cluster,
    status: &'a mut Status,
    placement: &'a Placement,
    actions: &'a mut ActionGraph,
    cache: &'a mut ConfigCache,
    report: &'a mut Report,
}

impl<'a> Notifier<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        status: &'a mut Status,
        placement: &'a Placement,
        actions: &'a mut ActionGraph,
        cache: &'a mut ConfigCache,
        report: &'a mut Report,
    ) -> Self {
        Self { cluster, status, placement, actions, cache, report }
    }

    pub(crate) fn create_start_stop_notices(
        &mut self,
        clone: ResourceId,
        start: [ActionId; 2],
        stop: [ActionId; 2],
    ) {
        if self.actions.resource(clone).notices.start.is_none() {
            let notice = self.notice(clone, About::Start, Some(start[0]), Some(start[1]));
            self.actions.resource_mut(clone).notices.start = notice;
        }
        if self.actions.resource(clone).notices.stop.is_some() {
            return;
        }
        let notice = self.notice(clone, About::Stop, Some(stop[0]), Some(stop[1]));
        self.actions.resource_mut(clone).notices.stop = notice;
        let notices = self.actions.resource(clone).notices;
        self.order_notices(notices.stop, notices.start);
    }

    pub(crate) fn create_promotion_notice(
        &mut self,
        clone: ResourceId,
        promote: ActionId,
        promoted: ActionId,
    ) {
        if self.actions.resource(clone).notices.promote.is_none() {
            let notice = self.notice(clone, About::Promote, Some(promote), Some(promoted));
            self.actions.resource_mut(clone).notices.promote = notice;
        }
    }

    pub(crate) fn create_demotion_notice(&mut self, clone: ResourceId, demote: ActionId, demoted: ActionId) {
        if self.actions.resource(clone).notices.demote.is_some() {
            return;
        }
        let notice = self.notice(clone, About::Demote, Some(demote), Some(demoted));
        self.actions.resource_mut(clone).notices.demote = notice;
        let Notices { start, stop, promote, demote } = self.actions.resource(clone).notices;
        for (first, then) in
            [(stop, promote), (start, promote), (demote, promote), (demote, start), (demote, stop)]
        {
            self.order_notices(first, then);
        }
    }

    /// All are told that one thing is done before any is told that another will be.
    fn order_notices(&mut self, first: Option<Notice>, then: Option<Notice>) {
        let first = first.and_then(|notice| notice.after);
        let then = then.and_then(|notice| notice.before);
        if let (Some(first), Some(then)) = (first, then) {
            self.actions.order_actions(first.told, then.tell, relation::ORDERED);
        }
    }

    fn notice(
        &mut self,
        resource: ResourceId,
        about: About,
        action: Option<ActionId>,
        complete: Option<ActionId>,
    ) -> Option<Notice> {
        if !self.cluster.resource(resource).notify {
            return None;
        }
        let before = action.map(|action| self.notice_before(resource, about, action));
        let after = complete.map(|complete| self.notice_after(resource, about, complete));
        if let (Some(before), Some(after)) = (before, after) {
            self.actions.order_actions(before.told, after.tell, relation::ORDERED);
        }
        Some(Notice { about, before, after })
    }

    fn notice_before(&mut self, resource: ResourceId, about: About, action: ActionId) -> Told {
        let tell = self.notice_action(resource, about, action, &Task::Notify, "pre", "pre");
        let told = self.notice_action(resource, about, action, &Task::Notified, "confirmed-pre", "pre");
        self.actions[tell].runnable = true;
        self.actions[told].runnable = true;
        self.actions.order_actions(tell, told, relation::ORDERED);
        self.actions.order_actions(told, action, relation::ORDERED);
        Told { tell, told }
    }

    fn notice_after(&mut self, resource: ResourceId, about: About, complete: ActionId) -> Told {
        let tell = self.notice_action(resource, about, complete, &Task::Notify, "post", "post");
        let told = self.notice_action(resource, about, complete, &Task::Notified, "confirmed-post", "post");
        let runnable = self.actions[complete].runnable;
        for action in [tell, told] {
            let action = &mut self.actions[action];
            action.priority = Score::INFINITY.value();
            action.runnable = runnable;
        }
        self.actions.order_actions(complete, tell, relation::FIRST_IMPLIES_THEN);
        self.actions.order_actions(tell, told, relation::FIRST_IMPLIES_THEN);
        Told { tell, told }
    }

    fn notice_action(
        &mut self,
        resource: ResourceId,
        about: About,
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
        action.set_meta(MetaKey::NotifyOperation, about.task().as_str());
        notice
    }

    /// Makes the notifications of all instances, now that it is known what will be done.
    pub(crate) fn create_notifications(&mut self, clone: ResourceId) {
        let Notices { start, stop, promote, demote } = self.actions.resource(clone).notices;
        for notice in [start, stop, promote, demote].into_iter().flatten() {
            let mut news = News::default();
            self.collect_news(clone, true, &mut news);
            self.word_news(clone, &notice, &mut news);
            self.tell_instances(clone, &notice, &news);
        }
    }

    /// Tells the others of a stop that is implied by fencing, once the node is fenced.
    pub(crate) fn notify_after_fencing(&mut self, stop: ActionId, resource: ResourceId, fencing: ActionId) {
        let Some(notice) = self.notice(resource, About::Stop, None, Some(fencing)) else { return };
        let mut news = News::default();
        self.collect_news(resource, false, &mut news);
        let node = self.actions[stop].node.map(|node| self.cluster.node(node).name.to_string());
        news.words.push(("notify_stop_resource", self.cluster.resource(resource).id.to_string()));
        news.words.push(("notify_stop_uname", node.unwrap_or_default()));
        self.tell_instances(self.cluster.top_of(resource), &notice, &news);
    }

    fn collect_news(&self, id: ResourceId, with_actions: bool, news: &mut News) {
        let resource = self.cluster.resource(id);
        if !resource.children.is_empty() {
            for &child in &self.placement.resource(id).children {
                self.collect_news(child, with_actions, news);
            }
            return;
        }
        let entry = (id, self.status.resource(id).active_on.first().copied());
        match self.status.resource(id).role {
            Role::Stopped => news.inactive.push(entry),
            Role::Started => news.active.push(entry),
            Role::Unpromoted => {
                news.unpromoted.push(entry);
                news.active.push(entry);
            }
            Role::Promoted => {
                news.promoted.push(entry);
                news.active.push(entry);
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
                Task::Start => news.starting.push((id, Some(node))),
                Task::Stop => news.stopping.push((id, Some(node))),
                Task::Promote => news.promoting.push((id, Some(node))),
                Task::Demote => news.demoting.push((id, Some(node))),
                _ => {}
            }
        }
    }

    /// The names of resources, and of the nodes with them: sorted, each resource once.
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

    fn word_news(&mut self, clone: ResourceId, notice: &Notice, news: &mut News) {
        let needed = match notice.about {
            About::Start => !news.starting.is_empty(),
            About::Stop => !news.stopping.is_empty(),
            About::Promote => !news.promoting.is_empty(),
            About::Demote => !news.demoting.is_empty(),
        };
        let lists: [(&mut Entries, &[(&'static str, &'static str)]); 7] = [
            (&mut news.stopping, &[("notify_stop_resource", "notify_stop_uname")]),
            (&mut news.starting, &[("notify_start_resource", "notify_start_uname")]),
            (&mut news.demoting, &[("notify_demote_resource", "notify_demote_uname")]),
            (&mut news.promoting, &[("notify_promote_resource", "notify_promote_uname")]),
            (&mut news.active, &[("notify_active_resource", "notify_active_uname")]),
            (
                &mut news.unpromoted,
                &[
                    ("notify_unpromoted_resource", "notify_unpromoted_uname"),
                    ("notify_slave_resource", "notify_slave_uname"),
                ],
            ),
            (
                &mut news.promoted,
                &[
                    ("notify_promoted_resource", "notify_promoted_uname"),
                    ("notify_master_resource", "notify_master_uname"),
                ],
            ),
        ];
        for (entries, names) in lists {
            let (resources, nodes) = self.names_of(entries, true);
            for &(resource_name, node_name) in names {
                news.words.push((resource_name, resources.clone()));
                news.words.push((node_name, nodes.clone()));
            }
        }
        news.words.push(("notify_inactive_resource", self.names_of(&mut news.inactive, false).0));
        let known = self
            .placement
            .resource(clone)
            .allowed
            .iter()
            .zip(&self.cluster.nodes)
            .filter(|(allowed, _)| allowed.is_some());
        news.words.push(("notify_available_uname", join(known.map(|(_, node)| &*node.name))));
        news.words.push(("notify_all_uname", join(self.cluster.nodes.iter().map(|node| &*node.name))));
        if self.cluster.attribute_source(clone) == Some("host") {
            let hosts = self
                .cluster
                .node_ids()
                .map(|node| &*self.cluster.node(self.status.host_of(self.cluster, node)).name);
            news.words.push(("notify_all_hosts", join(hosts)));
        }
        for told in [notice.before, notice.after].into_iter().flatten().filter(|_| needed) {
            self.actions[told.tell].optional = false;
            self.actions[told.told].optional = false;
        }
    }

    fn add_words(&mut self, id: ActionId, news: &News) {
        let action = &mut self.actions[id];
        for (name, value) in &news.words {
            action.meta.insert(*name, value.as_str());
        }
    }

    fn tell_instances(&mut self, id: ResourceId, notice: &Notice, news: &News) {
        if !self.cluster.resource(id).children.is_empty() {
            for &child in &self.placement.resource(id).children {
                self.tell_instances(child, notice, news);
            }
            return;
        }
        for index in 0..self.actions.resource(id).actions.len() {
            let action = self.actions.resource(id).actions[index];
            let known = &self.actions[action];
            let is_told_of = matches!(known.task, Task::Start | Task::Stop | Task::Promote | Task::Demote);
            if is_told_of && !known.optional && known.node.is_some() {
                self.add_words(action, news);
            }
        }
        match notice.about {
            About::Start if !news.starting.is_empty() => self.tell_of_rise(id, notice, news),
            About::Promote if !news.promoting.is_empty() => self.tell_of_rise(id, notice, news),
            About::Demote if !news.demoting.is_empty() => self.tell_of_fall(id, notice, news),
            // A stop may be implied by fencing and is told of all the same.
            About::Stop => self.tell_of_fall(id, notice, news),
            _ => {}
        }
    }

    /// Of a stop or demotion all are told that are active.
    fn tell_of_fall(&mut self, id: ResourceId, notice: &Notice, news: &News) {
        if self.status.resource(id).role == Role::Stopped {
            return;
        }
        let stop = self.actions.find_first_action(id, &Task::Stop, None);
        for node in self.status.resource(id).active_on.clone() {
            let implied = stop.is_some_and(|stop| self.actions[stop].pseudo);
            if implied && (self.status.node(node).unclean || self.status.node(node).remote_reset) {
                continue;
            }
            self.tell(id, node, notice.before, news);
            let stays = stop.is_none_or(|stop| self.actions[stop].optional);
            if notice.about == About::Demote || stays {
                self.tell_after(id, node, notice, news);
            }
        }
    }

    /// Of a start or promotion all are told that will be active; before it those that are already.
    fn tell_of_rise(&mut self, id: ResourceId, notice: &Notice, news: &News) {
        if self.status.resource(id).next_role == Role::Stopped {
            return;
        }
        let start = self.actions.find_first_action(id, &Task::Start, None);
        if start.is_some_and(|start| self.is_connection_blocked(start)) {
            return;
        }
        let Some(node) = self.placement.resource(id).assigned else { return };
        let stays = start.is_none_or(|start| self.actions[start].optional);
        if notice.about != About::Start || stays {
            self.tell(id, node, notice.before, news);
        }
        self.tell_after(id, node, notice, news);
    }

    fn tell_after(&mut self, id: ResourceId, node: NodeId, notice: &Notice, news: &News) {
        if let Some(notification) = self.tell(id, node, notice.after, news) {
            self.actions[notification].priority = Score::INFINITY.value();
        }
        let Some(told) = notice.after.map(|after| after.told) else { return };
        // Recurring operations begin once all have been told.
        for index in (0..self.actions.resource(id).actions.len()).rev() {
            let action = self.actions.resource(id).actions[index];
            let known = &self.actions[action];
            let recurs = known.meta(MetaKey::Interval).is_some_and(|interval| interval != "0");
            if recurs && known.task != Task::Cancel {
                self.actions.order_actions(told, action, relation::ORDERED);
            }
        }
    }

    fn tell(&mut self, id: ResourceId, node: NodeId, told: Option<Told>, news: &News) -> Option<ActionId> {
        let Told { tell, told } = told?;
        if !self.status.node(node).online || !self.actions[tell].runnable {
            return None;
        }
        let of_all = &self.actions[tell];
        let (optional, meta, task) = (of_all.optional, of_all.meta.clone(), of_all.task.clone());
        let part = |key: MetaKey| meta.get(key.name()).map(|value| &**value).unwrap_or_default();
        let key = format!(
            "{}_{}_notify_{}_0",
            self.cluster.resource(id).id,
            part(MetaKey::NotifyType),
            part(MetaKey::NotifyOperation)
        );
        let notification = self.factory().keyed_action(id, &key, &task, 0, Some(node), optional);
        // What is set already, such as a timeout, is the notification's own.
        let action = &mut self.actions[notification];
        action.meta.add_missing(&meta);
        self.add_words(notification, news);
        self.actions.order_actions(tell, notification, relation::ORDERED);
        self.actions.order_actions(notification, told, relation::ORDERED);
        Some(notification)
    }

    /// Whether an action is on a node that is reached through a connection which cannot be made.
    fn is_connection_blocked(&self, action: ActionId) -> bool {
        let connection = self.actions[action].node.and_then(|node| self.cluster.node(node).connection);
        let start = connection.and_then(|id| self.actions.find_first_action(id, &Task::Start, None));
        start.is_some_and(|start| !self.actions[start].runnable)
    }

    fn factory(&mut self) -> ActionFactory<'_> {
        ActionFactory::new(self.cluster, self.status, self.placement, self.actions, self.cache, self.report)
    }
}
