// SPDX-License-Identifier: GPL-2.0-or-later
//! An indexed view of the CIB, built once and shared by all lint rules and the finders of risks.

use super::{Agent, AgentName, Agents, Found, Recommendation};
use crate::health::Subject;
use crate::risks::{self, Hazard, Risk};
use model::lenient::timeout_ms;
use model::{WallTime, parse_bool};
use scheduler::{Cluster, ConfigIssue, Variant};
use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The input of every rule.
pub(crate) struct Facts<'a> {
    pub cib: &'a Element,
    pub now: WallTime,
    pub agents: &'a Agents,
    pub cluster: Cow<'a, Cluster>,
    unpack_issues: Vec<ConfigIssue>,
    /// The issues of unpacking and of scheduling, which runs only if a rule asks for them.
    all_issues: OnceCell<Vec<ConfigIssue>>,
    hazards: OnceCell<Vec<Hazard>>,
    /// Configured elements by their ids.
    pub by_id: BTreeMap<&'a str, &'a Element>,
    /// The enclosing group, clone or bundle, by resource ID.
    pub parents: BTreeMap<&'a str, &'a Element>,
}

/// An operation of a resource.
pub(crate) struct Operation<'a> {
    pub resource: &'a Element,
    pub xml: &'a Element,
}

impl<'a> Facts<'a> {
    pub fn new(cib: &'a Element, now: WallTime, agents: &'a Agents) -> Facts<'a> {
        let (cluster, unpack_issues) = scheduler::unpack(cib, now);
        Facts { unpack_issues, ..Facts::index(cib, Cow::Owned(cluster), agents) }
    }

    /// The result lacks the issues of unpacking, on which no risk depends.
    pub fn of(cluster: &'a Cluster, agents: &'a Agents) -> Facts<'a> {
        Facts::index(&cluster.cib, Cow::Borrowed(cluster), agents)
    }

    fn index(cib: &'a Element, cluster: Cow<'a, Cluster>, agents: &'a Agents) -> Facts<'a> {
        let mut facts = Facts {
            cib,
            now: cluster.now,
            agents,
            cluster,
            unpack_issues: Vec::new(),
            hazards: OnceCell::new(),
            all_issues: OnceCell::new(),
            by_id: BTreeMap::new(),
            parents: BTreeMap::new(),
        };
        if let Some(configuration) = cib.child("configuration") {
            // The `id` of a reference is that of its target.
            let is_reference = |name: &str| matches!(name, "obj_ref" | "resource_ref" | "role");
            for element in configuration.descendants().filter(|element| !is_reference(element.name())) {
                if let Some(id) = element.id() {
                    facts.by_id.entry(id).or_insert(element);
                }
            }
        }
        for parent in facts.section("resources").into_iter().flat_map(Element::descendants) {
            for child in parent.elements().filter(|child| is_resource(child)) {
                if let (true, Some(id)) = (is_resource(parent), child.id()) {
                    facts.parents.insert(id, parent);
                }
            }
        }
        facts
    }

    pub fn scheduler_issues(&self) -> &[ConfigIssue] {
        self.all_issues.get_or_init(|| {
            let schedule = scheduler::plan(&self.cluster, &scheduler::Options::default());
            self.unpack_issues.iter().cloned().chain(schedule.issues).collect()
        })
    }

    pub fn findings_of(&self, risk: Risk) -> impl Iterator<Item = Found> {
        let hazards = self.hazards.get_or_init(|| risks::among(self)).iter();
        hazards.filter(move |it| it.risk == risk).filter_map(|it| it.found.clone())
    }

    /// Returns the top-level resource of a resource, and the cluster for any other element.
    pub fn subject(&self, element: &Element) -> Subject {
        match is_resource(element) {
            true => Subject::Resource(
                self.holders(name(element)).last().map_or(name(element), |it| name(it)).to_owned(),
            ),
            false => Subject::Cluster,
        }
    }

    pub fn section(&self, name: &str) -> Option<&'a Element> {
        self.cib.descend(&["configuration", name])
    }

    /// The name-value pairs of the cluster's options.
    pub fn properties(&self) -> impl Iterator<Item = &'a Element> {
        let sets = self.section("crm_config").into_iter().flat_map(Element::elements);
        sets.flat_map(Element::elements).filter(|pair| pair.name() == "nvpair")
    }

    /// Finds a cluster option's nvpair, under the name that counts. Of several, that is the one whose value is in effect.
    pub fn property(&self, name: &str) -> Option<&'a Element> {
        let names = model::options::cluster_option(name).map(|it| it.names(self.cib.attr("crm_feature_set")));
        let named = |name: &str| {
            let pairs = self.properties().filter(|pair| pair.attr("name") == Some(name));
            pairs.min_by_key(|pair| pair.attr("value") != self.cluster.options.value(name))
        };
        names.unwrap_or([name; 2]).into_iter().find_map(named)
    }

    pub fn property_value(&self, name: &str) -> Option<&'a str> {
        self.property(name).and_then(|pair| pair.attr("value"))
    }

    pub fn is_fencing_enabled(&self) -> bool {
        self.cluster.options.fencing_enabled
    }

    /// Whether nodes are fenced by their own watchdogs.
    pub fn waits_for_watchdogs(&self) -> bool {
        self.cluster.options.have_watchdog && self.cluster.watchdog_timeout().is_some()
    }

    /// Cluster nodes, by their names.
    pub fn node_names(&self) -> Vec<&str> {
        let cluster = |node: &&scheduler::Node| node.kind == scheduler::NodeKind::Cluster;
        self.cluster.nodes.iter().filter(cluster).map(|node| &*node.name).collect()
    }

    /// Returns the configured resources of all variants, excluding templates.
    pub fn resources(&self) -> impl Iterator<Item = &'a Element> {
        let all = self.section("resources").into_iter().flat_map(Element::descendants);
        all.filter(|element| is_resource(element))
    }

    pub fn primitives(&self) -> impl Iterator<Item = &'a Element> {
        self.resources().filter(|resource| resource.name() == "primitive")
    }

    /// Fence devices.
    pub fn devices(&self) -> impl Iterator<Item = &'a Element> {
        self.primitives().filter(|primitive| self.class(primitive) == "stonith")
    }

    pub fn template(&self, primitive: &Element) -> Option<&'a Element> {
        self.by_id.get(primitive.attr("template")?).copied()
    }

    pub fn class(&self, primitive: &'a Element) -> &'a str {
        primitive.attr("class").or_else(|| self.template(primitive)?.attr("class")).unwrap_or_default()
    }

    /// Returns the agent of a primitive, or else of its template.
    pub fn agent_of(&self, primitive: &Element) -> Option<AgentName> {
        agent(primitive).or_else(|| agent(self.template(primitive)?))
    }

    /// Returns the meta-data of a primitive's or template's agent; `None` if it is not installed here.
    pub fn meta_data(&self, primitive: &Element) -> Option<&'a Agent> {
        self.agents.described.get(&self.agent_of(primitive)?)
    }

    /// Returns the recommendations of a primitive's agent; empty if unknown.
    pub fn advised(&self, primitive: &Element) -> &'a [Recommendation] {
        self.meta_data(primitive).map_or(&[], |agent| &agent.recommendations)
    }

    /// The value of a parameter (`instance_attributes`) or meta-attribute of a resource itself or its template.
    pub fn value(&self, resource: &'a Element, set: &str, name: &str) -> Option<&'a Element> {
        std::iter::once(resource).chain(self.template(resource)).find_map(|holder| {
            let sets = holder.elements().filter(move |element| element.name() == set);
            let pairs = sets.flat_map(|set| self.referent(set).elements());
            pairs.map(|pair| self.referent(pair)).find(|pair| pair.attr("name") == Some(name))
        })
    }

    pub fn parameter(&self, resource: &'a Element, name: &str) -> Option<&'a str> {
        self.value(resource, "instance_attributes", name).and_then(|pair| pair.attr("value"))
    }

    pub fn meta(&self, resource: &'a Element, name: &str) -> Option<&'a str> {
        self.value(resource, "meta_attributes", name).and_then(|pair| pair.attr("value"))
    }

    /// Finds an nvpair of `rsc_defaults` or `op_defaults` that no rule restricts.
    pub fn default_in(&self, section: &str, name: &str) -> Option<&'a Element> {
        let sets = self
            .section(section)?
            .elements_named("meta_attributes")
            .filter(|set| set.child("rule").is_none());
        sets.flat_map(Element::elements).find(|pair| pair.attr("name") == Some(name))
    }

    /// Returns a primitive's operations, including those inherited from its template.
    pub fn operations(&self, primitive: &'a Element) -> Vec<Operation<'a>> {
        let template = self.template(primitive);
        let own = primitive.elements_named("operations").flat_map(|list| list.elements_named("op"));
        let mut all: Vec<Operation<'a>> = own.map(|xml| Operation { resource: primitive, xml }).collect();
        let key = |op: &Element| (op.attr("name").map(str::to_owned), op.attr("role").map(str::to_owned));
        let known: BTreeSet<_> = all.iter().map(|operation| key(operation.xml)).collect();
        let inherited = template.into_iter().flat_map(|template| template.elements_named("operations"));
        for xml in inherited.flat_map(|list| list.elements_named("op")) {
            if !known.contains(&key(xml)) {
                all.push(Operation { resource: primitive, xml });
            }
        }
        all
    }

    pub fn all_operations(&self) -> Vec<Operation<'a>> {
        self.primitives().flat_map(|primitive| self.operations(primitive)).collect()
    }

    pub fn constraints(&self, name: &'a str) -> impl Iterator<Item = &'a Element> {
        self.section("constraints").into_iter().flat_map(move |section| section.elements_named(name))
    }

    /// Returns a resource's ancestors, outermost last.
    pub fn holders(&self, id: &str) -> Vec<&'a Element> {
        let mut holders = Vec::new();
        let mut at = self.parents.get(id).copied();
        while let Some(parent) = at {
            holders.push(parent);
            at = parent.id().and_then(|id| self.parents.get(id)).copied();
        }
        holders
    }

    /// Returns the ID of the top-level ancestor, or `id` if there is none.
    pub fn top(&self, id: &'a str) -> &'a str {
        self.holders(id).last().and_then(|holder| holder.id()).unwrap_or(id)
    }

    pub fn variant(&self, id: &str) -> Option<Variant> {
        let resource = self.cluster.resource_named(id)?;
        Some(self.cluster.resource(resource).variant)
    }

    /// Returns the values of the attributes `first` and `then`, and the element, for each constraint that has both.
    pub fn pairs(
        &self,
        constraint: &'a str,
        first: &str,
        then: &str,
    ) -> Vec<(&'a str, &'a str, &'a Element)> {
        self.constraints(constraint)
            .filter_map(|element| Some((element.attr(first)?, element.attr(then)?, element)))
            .collect()
    }
}

/// The agent that a primitive or template names.
pub fn agent(element: &Element) -> Option<AgentName> {
    let is_named = matches!(element.name(), "primitive" | "template");
    let name = |name: &str| element.attr(name).map(str::to_owned);
    Some((name("class").filter(|_| is_named)?, name("provider"), name("type")?))
}

pub(crate) fn is_resource(element: &Element) -> bool {
    matches!(element.name(), "primitive" | "group" | "clone" | "master" | "bundle")
}

/// A finding about an element.
pub(crate) fn at(element: &Element, text: impl Into<String>) -> Found {
    let id = element.id().or(element.attr("uname")).map(str::to_owned);
    Found::new(element.name(), id.as_deref(), text)
}

/// A finding about the configuration as a whole.
pub(crate) fn overall(element: &str, text: impl Into<String>) -> Found {
    Found::new(element, None, text)
}

pub(crate) fn is_true(value: Option<&str>) -> bool {
    value.and_then(parse_bool).unwrap_or(false)
}

pub(crate) fn is_false(value: Option<&str>) -> bool {
    value.and_then(parse_bool) == Some(false)
}

/// Parses a timeout or interval into milliseconds.
pub(crate) fn ms(text: Option<&str>) -> Option<i64> {
    text.and_then(timeout_ms)
}

/// A resource's name in messages.
pub(crate) fn name(element: &Element) -> &str {
    element.id().or(element.attr("uname")).unwrap_or_default()
}
