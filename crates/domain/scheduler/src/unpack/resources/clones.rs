// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::ResourceReader;
use crate::notation::{base_name, is_true};
use crate::{ConfigIssue, InstanceTerms, NodeId, NodeKind, Parameters, ResourceId, Variant};
use model::options::{Key, meta};
use std::sync::Arc;
use xml::Element;

/// More instances than this of one clone are not made: no cluster has so many nodes, and each takes memory.
const INSTANCES_MAX: usize = 10_000;

/// A number of a clone's meta-attributes: what is nonsense counts as zero.
fn count(values: &Parameters, key: &Key<i64>) -> usize {
    usize::try_from(key.get_or_zero(values)).unwrap_or(0)
}

/// Whether instances are all different: as configured, else if there may be several on a node.
pub(super) fn is_unique(meta: &Parameters) -> bool {
    match meta.get(meta::GLOBALLY_UNIQUE.name()) {
        Some(value) => is_true(Some(value)),
        // (What is too many to be a number says nothing.)
        None => (2..=i32::MAX as usize).contains(&count(meta, &meta::CLONE_NODE_MAX)),
    }
}

/// Whether agents of a class tell instances apart, and whether they can be promoted.
fn abilities(class: &str) -> (bool, bool) {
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
    /// Reads a clone's terms and makes its instances; false if there is nothing to clone.
    pub(super) fn unpack_clone(&mut self, clone: ResourceId, xml: &Element) -> bool {
        let name = self.cluster.resource(clone).id.clone();
        if cloned_element(xml).is_none() {
            self.report.note_issue(ConfigIssue::error(format!("{name} has nothing to clone")));
            return false;
        }
        let terms = self.clone_terms(clone);
        let unique = self.status.resource(clone).unique;
        let resource = self.cluster.resource_mut(clone);
        resource.instances = terms;
        // A little reluctance to move, so that instances do not change places for nothing.
        resource.meta.entry(Arc::from(meta::RESOURCE_STICKINESS.name())).or_insert_with(|| Arc::from("1"));
        resource.meta.insert(Arc::from(meta::GLOBALLY_UNIQUE.name()), truth(unique));
        // Even if none shall run there is one to attach the history to.
        while self.make_instance(clone).is_some() {
            let resource = self.cluster.resource(clone);
            if resource.children.len() >= resource.instances.max {
                return true;
            }
        }
        false
    }

    fn clone_terms(&mut self, clone: ResourceId) -> InstanceTerms {
        let resource = self.cluster.resource(clone);
        let (meta, name) = (&resource.meta, resource.id.clone());
        let promotable = resource.promotable;
        let promoted = |key| if promotable { count(meta, key) } else { 0 };
        let mut terms = InstanceTerms {
            max: match meta::CLONE_MAX.configured(meta) {
                Some(_) => count(meta, &meta::CLONE_MAX),
                None => self.cluster.born_nodes().len().max(1),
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
        old.into_iter().for_each(|issue| self.report.note_once(issue));
        if !is_unique && terms.per_node > 1 {
            let issue = format!(
                "Ignoring clone-node-max of {} for {name} because anonymous clones support only one instance per node",
                terms.per_node
            );
            terms.per_node = 1;
            self.report.note_issue(ConfigIssue::error(issue));
        }
        if terms.max > INSTANCES_MAX {
            let issue = format!("Limiting clone-max of {} for {name} to {INSTANCES_MAX}", terms.max);
            terms.max = INSTANCES_MAX;
            self.report.note_issue(ConfigIssue::error(issue));
        }
        terms
    }

    /// Makes a clone's next instance. Those beyond what is configured are there to be stopped.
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

    /// Whether a primitive's agent can do what the clone it is in asks. Instances that it cannot tell apart are the same.
    pub(super) fn is_usable_in_clone(&mut self, id: ResourceId) -> bool {
        let top = self.cluster.top_of(id);
        let class = self.cluster.resource(id).xml.attr("class").unwrap_or_default().to_owned();
        let (tells_apart, promotes) = abilities(&class);
        if self.cluster.resource(top).variant == Variant::Clone
            && self.status.resource(id).unique
            && !tells_apart
        {
            let (clone, name) = (self.cluster.resource(top).id.clone(), self.cluster.resource(id).id.clone());
            let issue = format!(
                "Ignoring globally-unique for {clone} because {class} resources such as {name} can be used only as \
                 anonymous clones"
            );
            self.report.note_issue(ConfigIssue::warning(issue));
            let nodes = self.cluster.born_nodes().len();
            let terms = &mut self.cluster.resource_mut(top).instances;
            terms.per_node = 1;
            terms.max = terms.max.min(nodes);
            self.clear_unique(top);
            self.clear_unique(id);
        }
        if self.cluster.resource(top).promotable && !promotes {
            let name = self.cluster.resource(id).id.clone();
            let issue = format!(
                "Resource {name} is of type {class} and therefore cannot be used as a promotable clone resource"
            );
            self.report.note_issue(ConfigIssue::error(issue));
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

    /// The resource a history on a node is of; `None` if it is of none that is configured.
    pub(crate) fn history_owner(&mut self, node: NodeId, history_id: &str) -> Option<ResourceId> {
        let found = match self.status.resource_known_as(self.cluster, history_id) {
            // The id is now that of something else; what ran under it is unknown to the configuration.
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
            // In a bundle the node says which it is.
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

    /// The node an instance (or any member of it) is active on, or has something pending on; so far there is only one.
    fn place_so_far(&self, id: ResourceId) -> Option<NodeId> {
        let resource = self.cluster.resource(id);
        if resource.children.is_empty() {
            return self
                .status
                .resource(id)
                .active_on
                .first()
                .copied()
                .or(self.status.resource(id).pending_node);
        }
        resource.children.iter().find_map(|&child| self.place_so_far(child))
    }

    /// Which of a clone's instances, that are all the same, a history on a node is of: the one that is there already
    /// (another member of the instance has told so), else one that is nowhere yet, else one too many.
    fn anonymous_instance(&mut self, node: NodeId, clone: ResourceId, base: &str) -> Option<ResourceId> {
        let (mut here, mut idle, mut no_idle) = (None, None, false);
        for &instance in &self.cluster.resource(clone).children {
            match self.place_so_far(instance) {
                Some(place) if place == node => {
                    here = self.cluster.made_from(instance, base);
                    if here.is_some_and(|member| !self.status.resource(member).active_on.is_empty()) {
                        // A second history on the node, from when the instances were different: it has to go.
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

    /// Where fencing is not needed, and there are fewer instances than nodes, what seems to run on a lost node takes no
    /// instance's place.
    fn is_wasted_on(&self, instance: ResourceId, clone: ResourceId, node: NodeId) -> bool {
        let state = self.status.node(node);
        !self.status.resource(instance).needs_fencing
            && (!state.online || state.unclean)
            && self.cluster.node(node).kind != NodeKind::Guest
            && self.cluster.resource(clone).instances.max != self.cluster.born_nodes().len()
    }
}
