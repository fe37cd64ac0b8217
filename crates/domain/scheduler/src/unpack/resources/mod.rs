// SPDX-License-Identifier: GPL-2.0-or-later
//! Unpacks resources, expanding templates and resolving inherited and default meta-attributes.

pub(crate) mod bundles;
mod clones;
pub(crate) mod connections;

use crate::action::notify::selection;
use crate::cluster::MultiplyActive;
use crate::handler::handler;
use crate::parse::{RuleEffects, interval_ms, is_true, parse_score, resolve, rule_input, unpack_blocks};
use crate::plan::actions::ResourceActions;
use crate::plan::placement::{Allowed, NodeTable, ResourcePlacement};
use crate::{
    Agent, Cause, ConfigIssue, InstanceLimits, NodeState, Parameters, QuorumPolicy, Resource, ResourceId,
    ResourceState, Topic, Variant,
};
use bundles::replicas_max;
use clones::is_unique;
use connections::is_connection;
use model::options::meta;
use model::{Role, Score};
use rules::Input;
use std::collections::BTreeSet;
use std::sync::Arc;
use xml::{Element, Node};

/// Returns warnings for invalid or deprecated values of the common meta-attributes.
fn validate_meta(meta: &Parameters, name: &str) -> Vec<ConfigIssue> {
    let mut issues = Vec::new();
    let mut warn = |function, issue: String| issues.push(ConfigIssue::warning(issue).logged_by(function));
    let is_default = |value: &str| value.eq_ignore_ascii_case("default");
    let explicit_default = |option: &str| {
        format!(
            "Support for setting {option} to the explicit value 'default' is deprecated and will be removed in a future \
             release (just leave it unset)"
        )
    };
    let value_of = |option: &str| meta.get(option).map(|value| &**value);
    if let Some(value) = value_of(meta::PRIORITY.name()).filter(|value| parse_score(value).is_none()) {
        warn(
            "unpack_priority",
            format!(
                "Using default (0) for resource {name} priority because '{value}' is not a valid value: Bad input value \
                 provided"
            ),
        );
    }
    for (option, function) in
        [(meta::IS_MANAGED.name(), "pe__unpack_resource"), (meta::TARGET_ROLE.name(), "get_target_role")]
    {
        if value_of(option).is_some_and(is_default) {
            warn(function, explicit_default(option));
        }
    }
    if let Some(value) = value_of(meta::MULTIPLE_ACTIVE.name()) {
        let known = meta::MULTIPLE_ACTIVE.info.kind.values();
        if !known.iter().any(|known| value.eq_ignore_ascii_case(known)) {
            let issue =
                format!("{value} is not a valid value for multiple-active, using default of \"stop_start\"");
            warn("pe__unpack_resource", issue);
        }
    }
    if let Some(value) = value_of(meta::NOTIFICATIONS.name()).filter(|value| selection(value).is_none()) {
        let expected = "names such as pre-promote or post-stop, separated by commas";
        warn(
            "pe__unpack_resource",
            format!(
                "Sending all notifications to {name} because '{value}' is not valid: expected {expected}"
            ),
        );
    }
    match value_of(meta::RESOURCE_STICKINESS.name()) {
        Some(value) if is_default(value) => {
            warn("unpack_stickiness", explicit_default(meta::RESOURCE_STICKINESS.name()))
        }
        Some(value) if parse_score(value).is_none() => warn(
            "unpack_stickiness",
            format!(
                "Using default (0) for resource {name} resource-stickiness because '{value}' is not a valid value: Bad \
                 input value provided"
            ),
        ),
        _ => {}
    }
    match value_of(meta::MIGRATION_THRESHOLD.name()) {
        Some(value) if is_default(value) => {
            warn("unpack_migration_threshold", explicit_default(meta::MIGRATION_THRESHOLD.name()));
        }
        Some(value) if parse_score(value).is_none_or(|score| score.value() < 0) => {
            let why = if parse_score(value).is_none() { "Bad input value provided" } else { "OK" };
            warn(
                "unpack_migration_threshold",
                format!(
                    "Using default (INFINITY) for resource {name} meta-attribute migration-threshold because '{value}' is \
                     not a valid value: {why}"
                ),
            );
        }
        _ => {}
    }
    issues
}

handler! {
    struct ResourceReader { cluster: &mut, status: &mut, placement: &mut, actions: &mut, cache: &mut, report: &mut }
    owns {
        /// Number of bundle replicas that may still be created.
        replicas_left: usize = 0,
    }
    uses resolver
}

impl ResourceReader<'_> {
    /// Unpacks all configured and implicit resources.
    pub(super) fn unpack_resources(&mut self, implicit: Vec<Element>) {
        self.replicas_left = replicas_max(&self.cluster.cib);
        let Some(section) = self.cluster.section("resources") else { return };
        self.reserve(section.elements().map(|top| 1 + top.elements_named("primitive").count()).sum());
        for element in section.elements().chain(&implicit) {
            let Some(id) = element.id().filter(|id| !id.is_empty()) else {
                let issue = format!("Ignoring <{}> resource without id", element.name());
                self.report.add_issue(ConfigIssue::error(issue));
                continue;
            };
            match element.name() {
                "template" => {
                    self.cluster.tags.entry(Arc::from(id)).or_default();
                }
                kind @ ("primitive" | "group" | "clone" | "bundle") => {
                    match self.unpack_resource(element, None) {
                        Some(resource) => self.cluster.top.push(resource),
                        None => self.report.add_issue(ConfigIssue::error(format!(
                            "Ignoring <{kind}> resource '{id}' because configuration is invalid"
                        ))),
                    }
                }
                other => {
                    let issue = format!("Ignoring <{other}> resource '{id}' because its type is unknown");
                    self.report.add_issue(ConfigIssue::error(issue));
                }
            }
        }
        self.link_containers_and_nodes();
        let priority = |id: &ResourceId| std::cmp::Reverse(self.status.resource(*id).priority);
        self.cluster.top.sort_by_key(priority);
        if self.cluster.options.fencing_enabled && !self.cluster.have_fencing {
            let issue = ConfigIssue::error(
                "Resource start-up disabled since no fencing resources have been defined. Either configure some or \
                 disable fencing with the fencing-enabled option. NOTE: Clusters with shared data need fencing to \
                 ensure data integrity.",
            ).on(Topic::NoFenceDevice);
            self.report.add_issue(issue.logged_by("unpack_resources"));
        }
    }

    /// Unpacks a resource and its children; `None` if it is invalid.
    fn unpack_resource(&mut self, original: &Element, parent: Option<ResourceId>) -> Option<ResourceId> {
        let base = original.id()?;
        let xml = self.with_template(original, base)?;
        let id: Arc<str> = match xml.attr("clone") {
            Some(number) if parent.is_some() => format!("{base}:{number}").into(),
            _ => base.into(),
        };
        if self.cluster.by_id.contains_key(&id) {
            self.report.add_issue(ConfigIssue::error(format!("Ignoring resource with duplicate ID '{id}'")));
            return None;
        }
        let index = self.new_resource(&xml, Arc::clone(&id), parent);
        self.cluster.by_id.insert(id, index);
        self.read_meta(index);
        self.read_state(index);
        let usable = match self.cluster.resource(index).variant {
            Variant::Primitive => self.is_usable_in_clone(index),
            Variant::Group => self.unpack_members(index, &xml),
            Variant::Clone => self.unpack_clone(index, &xml),
            Variant::Bundle => self.unpack_bundle(index, &xml),
        };
        if !usable {
            self.forget_resources_from(index);
            return None;
        }
        self.allow_default_nodes(index);
        if xml.attr("template").is_none()
            && let Some(template) = original.attr("template")
        {
            let derived = self.cluster.tags.entry(Arc::from(template)).or_default();
            let base = Arc::from(original.id().unwrap_or_default());
            // Only the instances of a clone repeat an ID.
            if original.attr("clone").is_none() || !derived.iter().rev().any(|known| *known == base) {
                derived.push(base);
            }
        }
        Some(index)
    }

    /// Adds a resource to the arena and to each per-resource table.
    fn new_resource(&mut self, xml: &Element, id: Arc<str>, parent: Option<ResourceId>) -> ResourceId {
        let variant = match xml.name() {
            "group" => Variant::Group,
            "clone" => Variant::Clone,
            "bundle" => Variant::Bundle,
            _ => Variant::Primitive,
        };
        let operations = configured_operations(&self.cluster.cib, xml);
        let agent = (variant == Variant::Primitive).then(|| Agent {
            class: Arc::from(xml.attr("class").unwrap_or_default()),
            provider: xml.attr("provider").map(Arc::from),
            name: Arc::from(xml.attr("type").unwrap_or_default()),
        });
        let mut settings = xml.clone();
        if variant == Variant::Group {
            settings.remove_elements(|child| child.name() == "primitive");
        }
        let index = ResourceId::new(self.cluster.resources.len());
        self.cluster.resources.push(Resource {
            id,
            history_id: None,
            variant,
            parent,
            children: Vec::new(),
            xml: xml.clone(),
            settings,
            operations,
            agent,
            meta: Parameters::new(),
            utilization: Parameters::new(),
            instances: InstanceLimits::default(),
            replicas: Vec::new(),
            possible_on: Vec::new(),
            state: ResourceState::default(),
            remote_connection: is_connection(xml),
            replica: None,
            nested: false,
            reconnect_ms: 0,
            promotable: false,
            notify: false,
            interleave: false,
            multiply_active: MultiplyActive::default(),
            colocated: false,
            ordered: false,
            launcher: None,
            launched: Vec::new(),
            dangling: Vec::new(),
        });
        self.status.resources.push(ResourceState { role: Role::Stopped, ..ResourceState::default() });
        self.placement.resources.push(ResourcePlacement { unassigned: true, ..ResourcePlacement::default() });
        self.actions.resources.push(ResourceActions::default());
        index
    }

    /// Avoids copying the tables as they grow, with room for as many clone instances. Memory that stays unused is never touched.
    fn reserve(&mut self, configured: usize) {
        self.cluster.resources.reserve(2 * configured);
        self.status.resources.reserve(2 * configured);
        self.placement.resources.reserve(2 * configured);
        self.actions.resources.reserve(2 * configured);
        self.cluster.by_id.reserve(configured);
    }

    /// Discards an invalid resource and its descendants.
    fn forget_resources_from(&mut self, index: ResourceId) {
        self.cluster.resources.truncate(index.index());
        self.status.resources.truncate(index.index());
        self.placement.resources.truncate(index.index());
        self.actions.resources.truncate(index.index());
        self.cache.resources.truncate(index.index());
        self.cluster.by_id.retain(|_, id| *id < index);
    }

    fn unpack_members(&mut self, group: ResourceId, xml: &Element) -> bool {
        let resource = self.cluster.resource_mut(group);
        resource.ordered = meta::GROUP_ORDERED.get(&resource.meta);
        resource.colocated = meta::GROUP_COLLOCATED.get(&resource.meta);
        for (option, is_set) in [
            (meta::GROUP_ORDERED.name(), resource.ordered),
            (meta::GROUP_COLLOCATED.name(), resource.colocated),
        ] {
            if !is_set {
                self.report.warn_deprecated(format!(
                    "Support for the '{option}' group meta-attribute is deprecated and will be removed in a future release \
                     (use a resource set instead)"
                ));
            }
        }
        for element in xml.elements_named("primitive") {
            let mut element = element.clone();
            element.set_attr_opt("clone", xml.attr("clone"));
            if let Some(member) = self.unpack_resource(&element, Some(group)) {
                self.cluster.resource_mut(group).children.push(member);
            }
        }
        if self.cluster.resource(group).children.is_empty() {
            let issue = format!("Group {} has no members", self.cluster.resource(group).id);
            self.report.add_issue(ConfigIssue::error(issue));
            return false;
        }
        true
    }

    /// Merges a resource's template into its element; `None` if the reference is invalid.
    fn with_template(&mut self, original: &Element, id: &str) -> Option<Element> {
        let Some(reference) = original.attr("template") else { return Some(original.clone()) };
        let section = self.cluster.section("resources");
        let template = section.as_ref().and_then(|s| s.child_with_id("template", reference));
        let Some(template) = template.filter(|_| reference != id) else {
            let issue = if reference == id {
                format!("The resource object '{id}' should not reference itself")
            } else {
                format!("No template named '{reference}'")
            };
            self.report.add_issue(ConfigIssue::error(issue));
            return None;
        };
        let mut merged = Element::new(original.name_shared().clone());
        merged.replace_attrs(template);
        merged.set_attr("id", id);
        merged.set_attr_opt("clone", original.attr("clone"));
        let own_operations = original.child("operations");
        for child in template.elements() {
            // If the resource has operations, the template's are merged with them below.
            if child.name() != "operations" || own_operations.is_none() {
                merged.push(child.clone());
            }
        }
        for child in original.elements() {
            let is_operations = child.name() == "operations";
            match template.child("operations").filter(|_| is_operations) {
                Some(theirs) => merged.push(merge_operations(child, theirs)),
                None => merged.push(child.clone()),
            }
        }
        Some(merged)
    }

    fn read_meta(&mut self, id: ResourceId) {
        let mut meta = Parameters::new();
        let mut utilization = Parameters::new();
        let mut effects = RuleEffects::since(self.report.recheck_by);
        let resource = self.cluster.resource(id);
        for attribute in resource.xml.attributes() {
            meta.insert(attribute.name().to_shared(), Arc::from(attribute.value()));
        }
        let plain = rule_input(self.cluster.now, &self.cluster.cib);
        let input = Input {
            standard: resource.xml.attr("class"),
            provider: resource.xml.attr("provider"),
            agent: resource.xml.attr("type"),
            ..plain
        };
        unpack_blocks(&resource.xml, "meta_attributes", &input, &mut effects, &mut meta);
        let mut ancestor = resource.parent;
        let mut inherited = Parameters::new();
        while let Some(parent) = ancestor {
            unpack_blocks(
                &self.cluster.resource(parent).settings,
                "meta_attributes",
                &input,
                &mut effects,
                &mut inherited,
            );
            ancestor = self.cluster.resource(parent).parent;
        }
        for (name, value) in inherited {
            meta.entry(name).or_insert(value);
        }
        if let Some(defaults) = &self.cluster.defaults.resources {
            unpack_blocks(defaults, "meta_attributes", &input, &mut effects, &mut meta);
        }
        if let Some(parent) = resource.parent {
            for (name, value) in &self.cluster.resource(parent).meta {
                meta.entry(name.clone()).or_insert_with(|| value.clone());
            }
        }
        unpack_blocks(&resource.xml, "utilization", &plain, &mut effects, &mut utilization);
        self.report.absorb(effects);
        let resource = self.cluster.resource_mut(id);
        resource.meta = meta;
        resource.utilization = utilization;
    }

    fn read_state(&mut self, id: ResourceId) {
        let resource = self.cluster.resource(id);
        let values = &resource.meta;
        let mut state = self.status.resource(id).clone();

        state.priority = meta::PRIORITY.get(values).value();
        state.critical = meta::CRITICAL.get_or_zero(values);
        let is_remote = resource.remote_connection;
        let is_guest = meta::CONTAINER.configured(values).is_some();
        // Remote connections migrate by default, because the node's resources keep running meanwhile.
        let floats = is_remote && !is_guest && meta::ALLOW_MIGRATE.configured(values).is_none();
        state.migratable = meta::ALLOW_MIGRATE.get(values) || floats;
        state.managed = match meta::IS_MANAGED.text(values) {
            text if text.eq_ignore_ascii_case("default") => meta::IS_MANAGED.default_value(),
            text => is_true(Some(text)),
        };
        if meta::MAINTENANCE.get(values) || self.cluster.options.maintenance_mode {
            state.managed = false;
            state.maintenance = true;
        }
        let multiply_active =
            match meta::MULTIPLE_ACTIVE.configured(values).map(str::to_ascii_lowercase).as_deref() {
                Some("stop_only") => MultiplyActive::StopOnly,
                Some("block") => MultiplyActive::Block,
                Some("stop_unexpected") => MultiplyActive::StopUnexpected,
                _ => MultiplyActive::Restart,
            };
        state.stickiness = meta::RESOURCE_STICKINESS.get(values);
        let threshold = meta::MIGRATION_THRESHOLD.parsed(values).filter(|threshold| threshold.value() >= 0);
        state.migration_threshold =
            threshold.unwrap_or_else(|| meta::MIGRATION_THRESHOLD.default_value()).value();
        state.failure_timeout_ms = meta::FAILURE_TIMEOUT.get(values).as_ms();
        let notify = meta::NOTIFY.get(values);
        let interleave = meta::INTERLEAVE.get(values);
        let in_clone = self.cluster.resource(self.cluster.top_of(id)).variant == Variant::Clone;
        state.unique = !in_clone || is_unique(&resource.meta);
        let promotable = in_clone && meta::PROMOTABLE.get(values);
        let class = resource.xml.attr("class").unwrap_or_default();
        state.fence_device = class.eq_ignore_ascii_case("stonith");
        let requires = meta::REQUIRES.configured(values).map(str::to_owned);
        let name = resource.id.clone();
        let issues = validate_meta(&resource.meta, &name);
        self.cluster.have_fencing |= state.fence_device;
        issues.into_iter().for_each(|issue| self.report.add_issue(issue));
        self.read_requires(&mut state, requires.as_deref(), is_remote, &name);
        *self.status.resource_mut(id) = state;
        let resource = self.cluster.resource_mut(id);
        resource.multiply_active = multiply_active;
        resource.notify = notify;
        resource.interleave = interleave;
        resource.promotable = promotable;
        if let Some(role) = self.status.target_role(self.cluster, self.report, id, true) {
            self.status.resource_mut(id).next_role = role;
        }
        if is_remote && !is_guest {
            self.read_reconnect_interval(id);
        }
    }

    /// Uses `reconnect_interval` as the failure timeout, which delays the next attempt.
    fn read_reconnect_interval(&mut self, id: ResourceId) {
        let parameters = self.resolver().parameters(id, None);
        if let Some(value) = parameters.get("reconnect_interval") {
            let interval = interval_ms(Some(value));
            self.cluster.resource_mut(id).reconnect_ms = interval;
            self.status.resource_mut(id).failure_timeout_ms = interval;
        }
    }

    fn read_requires(&mut self, state: &mut ResourceState, value: Option<&str>, is_remote: bool, name: &str) {
        let fencing = self.cluster.options.fencing_enabled;
        let default = if state.fence_device || is_remote {
            "quorum"
        } else if self.cluster.unfencing {
            "unfencing"
        } else if fencing {
            "fencing"
        } else if self.cluster.options.quorum_policy == QuorumPolicy::Ignore {
            "nothing"
        } else {
            "quorum"
        };
        let lower = value.map(str::to_ascii_lowercase);
        let chosen = match lower.as_deref() {
            Some(known @ ("nothing" | "quorum" | "fencing" | "unfencing")) => known,
            Some(other) => {
                let issue =
                    format!("Resetting 'requires' for {name} to '{default}' because '{other}' is not valid");
                self.report.add_issue(ConfigIssue::error(issue).logged_by("unpack_requires"));
                default
            }
            None => default,
        };
        let topic = (chosen == "fencing" || !state.fence_device).then_some(Topic::FencingDisabled);
        let mut warn = |issue: String| {
            self.report.add_issue(ConfigIssue::warning(issue).on(topic).logged_by("unpack_requires"));
        };
        match chosen {
            "quorum" => state.needs_quorum = true,
            "fencing" => {
                state.needs_fencing = true;
                if !fencing {
                    warn(format!("{name} requires fencing but fencing is disabled"));
                }
            }
            "unfencing" if state.fence_device || !fencing => {
                state.needs_quorum = true;
                let why = if state.fence_device {
                    "fencing devices cannot require unfencing"
                } else {
                    "fencing is disabled"
                };
                warn(format!("Resetting \"requires\" for {name} to \"quorum\" because {why}"));
            }
            "unfencing" => {
                state.needs_fencing = true;
                state.needs_unfencing = true;
            }
            _ => {}
        }
    }

    fn allow_default_nodes(&mut self, id: ResourceId) {
        let config = self.cluster.resource(id);
        let guest =
            config.remote_connection && self.cluster.resource(id).meta.contains_key(meta::CONTAINER.name());
        let symmetric = self.cluster.options.symmetric;
        // A guest connection follows its container to any node.
        let allow = symmetric || guest;
        let fill = |(node, state): (&crate::Node, &NodeState), known: Option<Allowed>| {
            let never = node.reserved || symmetric && state.never_probed;
            known.or_else(|| (allow && !never).then(|| state.as_allowed()))
        };
        let mut known = std::mem::take(&mut self.placement.resource_mut(id).allowed);
        known.resize(self.cluster.nodes.len(), None);
        let nodes = self.cluster.nodes.iter().zip(&self.status.nodes);
        let table: NodeTable = nodes.zip(known).map(|(node, known)| fill(node, known)).collect();
        self.placement.resource_mut(id).allowed = table;
        self.placement.record_changes(id, || Cause::Node);
    }

    pub(super) fn unpack_tags(&mut self) {
        let Some(section) = self.cluster.section("tags") else { return };
        for tag in section.elements_named("tag") {
            let Some(id) = tag.id() else { continue };
            let references = tag.elements_named("obj_ref").filter_map(Element::id).map(Arc::from);
            let known = self.cluster.tags.entry(Arc::from(id)).or_default();
            for reference in references {
                if !known.contains(&reference) {
                    known.push(reference);
                }
            }
        }
    }

    /// Creates a resource that exists only in the history.
    pub(super) fn removed_resource(&mut self, entry: &Element) -> Option<ResourceId> {
        let mut xml = Element::new("primitive");
        xml.replace_attrs(entry);
        // Another resource, such as a group, may have taken over the ID.
        let taken =
            entry.id().and_then(|id| self.cluster.by_id.remove(id).map(|other| (Arc::from(id), other)));
        let id = self.unpack_resource(&xml, None);
        self.cluster.by_id.extend(taken);
        let id = id?;
        self.activate_removed_node(id);
        self.cluster.top.push(id);
        let state = self.status.resource_mut(id);
        state.removed = true;
        state.removed_filler = entry.attr("container").is_some();
        if self.cluster.options.stop_removed {
            self.placement
                .add_location(self.cluster, self.status, id, None, Score::MINUS_INFINITY, || Cause::Removed);
        } else {
            self.status.resource_mut(id).managed = false;
        }
        Some(id)
    }
}

/// Adds the template's operations that the resource does not override.
fn merge_operations(own: &Element, template: &Element) -> Element {
    let key = |op: &Element| {
        let role = op.attr("role").and_then(|role| role.parse::<Role>().ok());
        let role =
            role.filter(|role| !matches!(role, Role::Started | Role::Unpromoted)).unwrap_or(Role::Unknown);
        (op.attr("name").unwrap_or_default().to_owned(), role)
    };
    let known: BTreeSet<(String, Role)> = own.elements().map(key).collect();
    let inherited = template.elements().filter(|op| !known.contains(&key(op)));
    own.clone().with_children(inherited.cloned().map(Node::from))
}

/// Returns a resource's `<op>` elements, following `id-ref`.
fn configured_operations(cib: &Element, xml: &Element) -> Vec<Element> {
    let holder = xml.child("operations").and_then(|ops| resolve(ops, cib));
    holder.map(|ops| ops.elements_named("op").cloned().collect()).unwrap_or_default()
}
