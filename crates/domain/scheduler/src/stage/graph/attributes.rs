// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds an action's parameters and `CRM_meta_*` attributes. Thousands of actions repeat them, so the strings are
//! shared.

use super::GraphBuilder;
use crate::cluster::NameMap;
use crate::{Action, ActionId, MetaKey, NodeId, ResourceId, Task, Variant};
use model::FeatureSet;
use model::options::meta;
use std::collections::HashMap;
use std::sync::Arc;

/// An attribute's name and its value.
type Attribute = (Arc<str>, Arc<str>);

/// Strings shared between actions.
pub(super) struct SharedStrings {
    feature_set: Attribute,
    /// Graph attribute names, by meta-attribute name.
    names: NameMap<Arc<str>>,
    /// The attributes that each clone adds to its actions.
    clones: HashMap<ResourceId, Vec<Attribute>>,
}

impl SharedStrings {
    pub(crate) fn new(feature_set: FeatureSet) -> SharedStrings {
        let feature_set = (Arc::from("crm_feature_set"), Arc::from(feature_set.to_string()));
        SharedStrings { feature_set, names: NameMap::default(), clones: HashMap::new() }
    }

    /// Returns the `CRM_meta_*` name; `None` for internal attributes, such as fail counts.
    fn meta_name(&mut self, name: &str) -> Option<Arc<str>> {
        if let Some(known) = self.names.get(name) {
            return Some(Arc::clone(known));
        }
        if name.contains(['#', ':']) {
            return None;
        }
        let made: Arc<str> = Arc::from(format!("CRM_meta_{}", name.replace('-', "_")));
        self.names.insert(Arc::from(name), Arc::clone(&made));
        Some(made)
    }

    fn same(&mut self, name: &'static str) -> Arc<str> {
        if let Some(known) = self.names.get(name) {
            return Arc::clone(known);
        }
        let made: Arc<str> = Arc::from(name);
        self.names.insert(Arc::clone(&made), Arc::clone(&made));
        made
    }
}

/// One action's attributes before deduplication.
#[derive(Default)]
struct Collected {
    /// Take precedence over `others`.
    overrides: Vec<(Arc<str>, Arc<str>)>,
    others: Vec<(Arc<str>, Arc<str>)>,
}

impl Collected {
    /// Sorts by name. Among duplicates, the last override wins, or else the first value.
    fn sorted(self) -> Vec<(Arc<str>, Arc<str>)> {
        let mut all: Vec<_> = self.overrides.into_iter().rev().chain(self.others).collect();
        all.sort_by(|(a, _), (b, _)| a.cmp(b));
        all.dedup_by(|(later, _), (first, _)| later == first);
        all.shrink_to_fit();
        all
    }
}

impl GraphBuilder<'_> {
    pub(super) fn graph_attributes(
        &mut self,
        id: ActionId,
        strings: &mut SharedStrings,
    ) -> Vec<(Arc<str>, Arc<str>)> {
        let (resource, node) = (self.actions[id].resource, self.actions[id].node);
        let primitive = resource.filter(|&r| self.cluster.resource(r).variant == Variant::Primitive);
        let parameters = match (resource, node) {
            (Some(resource), Some(node)) => self.resolver().parameters(resource, Some(node)),
            _ => primitive.map(|resource| self.resolver().parameters(resource, None)).unwrap_or_default(),
        };
        let parameters = self.resolver().with_real_address(resource, parameters);
        let action = &self.actions[id];
        let mut all = Collected::default();
        all.others.reserve(action.extra.len() + parameters.len() + 20);
        all.others.push(strings.feature_set.clone());
        for (name, value) in action.extra.iter().chain(&*parameters) {
            all.others.push((Arc::clone(name), Arc::clone(value)));
        }
        // Merge in order of the original names, because two may map to the same graph name.
        let (mut own, common) = (action.meta.own().peekable(), action.meta.common());
        for (name, value) in common.iter().flat_map(|common| common.iter()) {
            let mut replaced = false;
            while let Some((own_name, own_value)) = own.next_if(|(own, _)| **own <= **name) {
                replaced |= *own_name == **name;
                all.others.extend(strings.meta_name(own_name).map(|name| (name, Arc::clone(own_value))));
            }
            if !replaced {
                all.others.extend(strings.meta_name(name).map(|name| (name, Arc::clone(value))));
            }
        }
        all.others
            .extend(own.filter_map(|(name, value)| Some((strings.meta_name(name)?, Arc::clone(value)))));
        if let Some(primitive) = primitive {
            self.add_primitive_attributes(primitive, strings, &mut all);
        }
        let mut holder = resource;
        while let Some(id) = holder {
            if self.cluster.resource(id).variant == Variant::Clone {
                let known = strings.clones.entry(id).or_insert_with(|| self.clone_attributes(id));
                all.overrides.extend(known.iter().cloned());
            }
            holder = self.cluster.resource(id).parent;
        }
        if let (Some(resource), Some(host)) = (resource, self.guest_host_of(action)) {
            if let Some(source) = self.cluster.attribute_source(resource) {
                let name = strings.same("CRM_meta_container_attribute_target");
                all.overrides.push((name, Arc::from(source)));
            }
            all.overrides
                .push((strings.same("CRM_meta_physical_host"), self.cluster.node(host).name.clone().into()));
        }
        all.sorted()
    }

    /// Adds the instance number, guest node, external address and container.
    fn add_primitive_attributes(&self, id: ResourceId, strings: &mut SharedStrings, all: &mut Collected) {
        let meta = &self.cluster.resource(id).meta;
        let known = [
            ("clone", "CRM_meta_clone"),
            (meta::REMOTE_NODE.name(), "CRM_meta_remote_node"),
            ("external-ip", "pcmk_external_ip"),
        ];
        for (name, attribute) in known {
            if let Some(value) = meta.get(name) {
                all.overrides.push((strings.same(attribute), Arc::clone(value)));
            }
        }
        let mut holder = Some(id);
        while let Some(id) = holder {
            if let Some(container) = self.cluster.resource(id).launcher {
                let container = Arc::clone(&self.cluster.resource(container).id);
                all.overrides.push((strings.same("CRM_meta_container"), container));
            }
            holder = self.cluster.resource(id).parent;
        }
    }

    /// Returns the clone settings that agents receive, under current and legacy names.
    fn clone_attributes(&self, id: ResourceId) -> Vec<(Arc<str>, Arc<str>)> {
        let clone = self.cluster.resource(id);
        let limits = &clone.instances;
        let mut all = Vec::new();
        let mut add = |name: &str, value: String| {
            all.push((Arc::from(format!("CRM_meta_{name}")), Arc::from(value)));
        };
        add("globally_unique", self.status.resource(id).unique.to_string());
        add("notify", clone.notify.to_string());
        add("clone_max", limits.max.to_string());
        add("clone_node_max", limits.per_node.to_string());
        if clone.promotable {
            for (name, count) in [
                ("promoted_max", limits.promoted_max),
                ("promoted_node_max", limits.promoted_per_node),
                ("master_max", limits.promoted_max),
                ("master_node_max", limits.promoted_per_node),
            ] {
                add(name, count.to_string());
            }
        }
        all
    }

    /// Returns the host of the action's guest node at the time that the action runs.
    fn guest_host_of(&self, action: &Action) -> Option<NodeId> {
        let launcher = self.cluster.launcher_of(action.node?)?;
        let task = match &action.task {
            Task::Notify | Task::Notified => {
                &Task::from(action.meta(MetaKey::NotifyOperation).unwrap_or_default())
            }
            task => task,
        };
        match task {
            Task::Stop | Task::Stopped | Task::Demote | Task::Demoted => {
                self.status.current_node(self.cluster, launcher)
            }
            Task::Start | Task::Running | Task::Monitor | Task::Promote | Task::Promoted => {
                self.placement.resource(launcher).assigned
            }
            _ => None,
        }
    }
}
