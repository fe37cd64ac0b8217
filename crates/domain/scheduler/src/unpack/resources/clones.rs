// SPDX-License-Identifier: GPL-2.0-or-later
//! Creates clone instances, and matches history entries to anonymous ones.

use super::ResourceReader;
use crate::parse::is_true;
use crate::{ConfigIssue, InstanceLimits, NodeId, NodeKind, Parameters, ResourceId, Variant};
use model::options::{Key, meta};
use model::status::base_name;
use std::sync::Arc;
use xml::Element;

/// Bounds a clone's memory use; far more than any cluster has nodes.
const INSTANCES_MAX: usize = 10_000;

/// Reads a count; an invalid or negative value is zero.
fn count(values: &Parameters, key: &Key<i64>) -> usize {
    usize::try_from(key.get_or_zero(values)).unwrap_or(0)
}

/// Returns `globally-unique`, which defaults to true if `clone-node-max` exceeds 1.
pub(super) fn is_unique(meta: &Parameters) -> bool {
    match meta.get(meta::GLOBALLY_UNIQUE.name()) {
        Some(value) => is_true(Some(value)),
        // An out-of-range value is ignored.
        None => (2..=i32::MAX as usize).contains(&count(meta, &meta::CLONE_NODE_MAX)),
    }
}

/// Returns whether an agent class supports unique instances, and whether it supports promotion.
fn class_capabilities(class: &str) -> (bool, bool) {
    let is_ocf = class.eq_ignore_ascii_case("ocf");
    (is_ocf || class.eq_ignore_ascii_case("stonith"), is_ocf)
}

fn truth(value: bool) -> Arc<str> {
    Arc::from(if value { "true" } else { "false" })
}

/// Returns the primitive or group that a clone instantiates.
fn cloned_element(clone: &Element) -> Option<&Element> {
    clone.elements().find(|child| matches!(child.name(), "primitive" | "group"))
}

impl ResourceReader<'_> {
    /// Reads a clone's limits and creates its instances. Returns false if it has no valid child.
    pub(super) fn unpack_clone(&mut self, clone: ResourceId, xml: &Element) -> bool {
        let name = self.cluster.resource(clone).id.clone();
        if cloned_element(xml).is_none() {
            self.report.add_issue(ConfigIssue::error(format!("{name} has nothing to clone")));
            return false;
        }
        let limits = self.instance_limits(clone);
        let unique = self.status.resource(clone).unique;
        let resource = self.cluster.resource_mut(clone);
        resource.instances = limits;
        // A stickiness of 1 keeps instances from swapping nodes needlessly.
        resource.meta.entry(Arc::from(meta::RESOURCE_STICKINESS.name())).or_insert_with(|| Arc::from("1"));
        resource.meta.insert(Arc::from(meta::GLOBALLY_UNIQUE.name()), truth(unique));
        // Create one instance even with `clone-max=0`, to attach history to.
        while self.make_instance(clone).is_some() {
            let resource = self.cluster.resource(clone);
            if resource.children.len() >= resource.instances.max {
                return true;
            }
        }
        false
    }

    fn instance_limits(&mut self, clone: ResourceId) -> InstanceLimits {
        let resource = self.cluster.resource(clone);
        let (meta, name) = (&resource.meta, resource.id.clone());
        let promotable = resource.promotable;
        let promoted = |key| if promotable { count(meta, key) } else { 0 };
        let mut limits = InstanceLimits {
            max: match meta::CLONE_MAX.configured(meta) {
                Some(_) => count(meta, &meta::CLONE_MAX),
                None => self.cluster.known_nodes().len().max(1),
            },
            per_node: count(meta, &meta::CLONE_NODE_MAX),
            promoted_max: promoted(&meta::PROMOTED_MAX),
            promoted_per_node: promoted(&meta::PROMOTED_NODE_MAX),
            ordered: meta::CLONE_ORDERED.get(meta),
        };
        let legacy = [meta::PROMOTED_MAX, meta::PROMOTED_NODE_MAX]
            .map(|key| (key.info.alias.unwrap_or_default(), key.name()));
        let old: Vec<String> = legacy
            .iter()
            .filter(|(old, new)| promotable && meta.contains_key(*old) && !meta.contains_key(*new))
            .map(|(old, new)| {
                format!(
                    "Support for the {old} meta-attribute (such as in {name}) is deprecated and will be removed in a future \
                     release. Use the {new} meta-attribute instead."
                )
            })
            .collect();
        let is_unique = self.status.resource(clone).unique;
        old.into_iter().for_each(|issue| self.report.warn_deprecated(issue));
        if !is_unique && limits.per_node > 1 {
            let issue = format!(
                "Ignoring clone-node-max of {} for {name} because anonymous clones support only one instance per node",
                limits.per_node
            );
            limits.per_node = 1;
            self.report.add_issue(ConfigIssue::error(issue));
        }
        if limits.max > INSTANCES_MAX {
            let issue = format!("Limiting clone-max of {} for {name} to {INSTANCES_MAX}", limits.max);
            limits.max = INSTANCES_MAX;
            self.report.add_issue(ConfigIssue::error(issue));
        }
        limits
    }

    /// Creates the next instance. One beyond `clone-max` is marked removed, so that it is stopped.
    fn make_instance(&mut self, clone: ResourceId) -> Option<ResourceId> {
        let resource = self.cluster.resource(clone);
        let (number, max) = (resource.children.len(), resource.instances.max);
        let mut xml = cloned_element(&resource.xml)?.clone();
        xml.set_attr("clone", number.to_string());
        let instance = self.unpack_resource(&xml, Some(clone))?;
        self.cluster.resource_mut(clone).children.push(instance);
        if number >= max {
            self.mark_removed(instance);
        }
        self.cluster
            .resource_mut(instance)
            .meta
            .insert(Arc::from(meta::CLONE_MAX.name()), Arc::from(max.to_string()));
        Some(instance)
    }

    fn mark_removed(&mut self, id: ResourceId) {
        self.status.resource_mut(id).removed = true;
        for child in self.cluster.resource(id).children.clone() {
            self.mark_removed(child);
        }
    }

    /// Returns false if a promotable clone's agent cannot promote. Makes the clone anonymous if the agent does not
    /// support unique instances.
    pub(super) fn is_usable_in_clone(&mut self, id: ResourceId) -> bool {
        let top = self.cluster.top_of(id);
        if self.cluster.resource(top).variant != Variant::Clone {
            return true;
        }
        let class = self.cluster.resource(id).xml.attr("class").unwrap_or_default().to_owned();
        let (supports_unique, promotes) = class_capabilities(&class);
        if self.status.resource(id).unique && !supports_unique {
            let (clone, name) = (self.cluster.resource(top).id.clone(), self.cluster.resource(id).id.clone());
            let issue = format!(
                "Ignoring globally-unique for {clone} because {class} resources such as {name} can be used only as \
                 anonymous clones"
            );
            self.report.add_issue(ConfigIssue::warning(issue));
            let nodes = self.cluster.known_nodes().len();
            let limits = &mut self.cluster.resource_mut(top).instances;
            limits.per_node = 1;
            limits.max = limits.max.min(nodes);
            self.clear_unique(top);
            self.clear_unique(id);
        }
        if self.cluster.resource(top).promotable && !promotes {
            let name = self.cluster.resource(id).id.clone();
            let issue = format!(
                "Resource {name} is of type {class} and therefore cannot be used as a promotable clone resource"
            );
            self.report.add_issue(ConfigIssue::error(issue));
            return false;
        }
        true
    }

    fn clear_unique(&mut self, id: ResourceId) {
        let resource = self.cluster.resource_mut(id);
        self.status.resource_mut(id).unique = false;
        resource.meta.insert(Arc::from(meta::GLOBALLY_UNIQUE.name()), truth(false));
        for child in resource.children.clone() {
            self.clear_unique(child);
        }
    }

    /// Finds the resource that a history entry belongs to; `None` if it is not configured.
    pub(crate) fn history_owner(&mut self, node: NodeId, history_id: &str) -> Option<ResourceId> {
        let found = match self.status.resource_known_as(self.cluster, history_id) {
            // A collective resource has taken over the ID, so the entry belongs to a removed primitive.
            Some(id) if self.cluster.resource(id).variant != Variant::Primitive => return None,
            Some(id) => id,
            None => {
                let first = self.cluster.resource_named(&format!("{}:0", base_name(history_id)))?;
                if self.status.resource(first).unique
                    || self.cluster.resource(first).variant != Variant::Primitive
                {
                    return None;
                }
                first
            }
        };
        let top = self.cluster.top_of(found);
        let anonymous =
            self.cluster.resource(top).variant == Variant::Clone && !self.status.resource(top).unique;
        let owner = match self.cluster.resource(top).parent.filter(|_| anonymous) {
            // In a bundle, the node identifies the instance.
            Some(bundle) => {
                self.cluster.resource(bundle).replicas.iter().find(|r| r.node == Some(node))?.child?
            }
            None if anonymous => self.anonymous_instance(node, top, base_name(history_id))?,
            None => found,
        };
        let resource = self.cluster.resource(owner);
        if *resource.id != *history_id && resource.history_id.as_deref() != Some(history_id) {
            let name: Arc<str> = Arc::from(history_id);
            self.cluster.resource_mut(owner).history_id = Some(name.clone());
            self.cluster.by_history.entry(name).or_insert(owner);
        }
        Some(owner)
    }

    /// Returns the node on which an instance or a member is active or pending. There is at most one at this point.
    fn occupied_node(&self, id: ResourceId) -> Option<NodeId> {
        let (resource, state) = (self.cluster.resource(id), self.status.resource(id));
        if !state.has_occupied_child {
            return state.active_on.first().copied().or(state.pending_node);
        }
        resource.children.iter().find_map(|&child| self.occupied_node(child))
    }

    /// Selects the anonymous instance for a node's history: the one already on the node through another member, else
    /// an inactive one, else a new surplus one.
    fn anonymous_instance(&mut self, node: NodeId, clone: ResourceId, base: &str) -> Option<ResourceId> {
        let (mut here, mut idle, mut no_idle) = (None, None, false);
        for &instance in &self.cluster.resource(clone).children {
            match self.occupied_node(instance) {
                Some(place) if place == node => {
                    here = self.cluster.made_from(instance, base);
                    if here.is_some_and(|member| !self.status.resource(member).active_on.is_empty()) {
                        // A second entry on this node dates from when the clone was unique; that instance must stop.
                        no_idle = true;
                        here = None;
                    }
                    if here.is_some() {
                        break;
                    }
                }
                Some(_) => {}
                None if !no_idle && idle.is_none() && !self.status.resource(instance).blocked => {
                    let elsewhere = |id: &ResourceId| {
                        self.status.resource(*id).pending_node.is_some_and(|other| other != node)
                    };
                    idle = self.cluster.made_from(instance, base).filter(|id| !elsewhere(id));
                }
                None => {}
            }
        }
        let found = here.or(idle.filter(|_| !no_idle)).filter(|&id| !self.is_wasted_on(id, clone, node));
        match found {
            Some(id) => Some(id),
            None => {
                let extra = self.make_instance(clone)?;
                self.cluster.made_from(extra, base)
            }
        }
    }

    /// Returns whether history on a lost node should not use up an instance: the resource needs no fencing, and
    /// `clone-max` differs from the node count.
    fn is_wasted_on(&self, instance: ResourceId, clone: ResourceId, node: NodeId) -> bool {
        let state = self.status.node(node);
        !self.status.resource(instance).needs_fencing
            && (!state.online || state.unclean)
            && self.cluster.node(node).kind != NodeKind::Guest
            && self.cluster.resource(clone).instances.max != self.cluster.known_nodes().len()
    }
}
