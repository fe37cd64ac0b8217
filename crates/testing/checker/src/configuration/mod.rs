// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads what a CIB demands, as relations between primitives. The meanings are those of Pacemaker Explained, chapters
//! "Resource Constraints", "Collective Resources", "Rules" and "Utilization and Placement Strategy".

mod condition;
mod constraints;
mod relations;

pub(crate) use condition::{Condition, Value};
pub(crate) use constraints::{Colocation, Constraints, Ordering, Side};

use std::collections::BTreeMap;
use xml::Element;

/// Amounts by the name of a utilization attribute.
pub(crate) type Amounts = BTreeMap<String, u64>;

/// A primitive, with what it has from its clone or bundle.
#[derive(Clone, Debug)]
pub struct Resource {
    pub instances_max: usize,
    /// The value of `clone-min`.
    pub instances_min: usize,
    pub promoted_max: usize,
    pub is_cloned: bool,
    pub notifies: bool,
    /// The value of `notifications`; `None` for all.
    pub notifications: Option<String>,
    pub interleaves: bool,
    pub utilization: Amounts,
    /// Prefixes of the IDs of containers, for a trace that attributes a container's resources to its host.
    pub containers: Vec<String>,
}

impl Resource {
    pub const PRIMITIVE: Resource = Resource {
        instances_max: 1,
        instances_min: 1,
        promoted_max: 1,
        is_cloned: false,
        notifies: false,
        notifications: None,
        interleaves: false,
        utilization: Amounts::new(),
        containers: Vec::new(),
    };
}

#[derive(Clone, Debug, Default)]
pub struct Configuration {
    resources: BTreeMap<String, Resource>,
    /// The primitives of every resource except bundles, in order.
    members: BTreeMap<String, Vec<String>>,
    /// The resources of each tag and template.
    tagged: BTreeMap<String, Vec<String>>,
    /// The permanent attributes of each cluster node.
    nodes: BTreeMap<String, BTreeMap<String, String>>,
    pub(crate) constraints: Constraints,
    /// By node; empty without a `placement-strategy`.
    pub(crate) capacities: BTreeMap<String, Amounts>,
    /// `no-quorum-policy` forbids every start without quorum.
    pub(crate) needs_quorum: bool,
}

impl Configuration {
    /// Reads a `<configuration>`. Fails on a constraint that the checker could not judge.
    pub fn read(configuration: &Element) -> Result<Configuration, String> {
        let mut this = Configuration::default();
        let section = |name| configuration.child(name).into_iter().flat_map(Element::elements);
        let option = |wanted| value(configuration.child("crm_config")?, "cluster_property_set", wanted);
        if option("symmetric-cluster") == Some("false") {
            return Err("the checker has no rule for 'symmetric-cluster=false'".to_owned());
        }
        this.needs_quorum = matches!(option("no-quorum-policy"), None | Some("stop" | "suicide" | "fence"));
        for node in section("nodes").filter(|node| node.attr("type") != Some("remote")) {
            let name = node.attr("uname").unwrap_or_default().to_owned();
            let attributes =
                pairs(node, "instance_attributes").map(|(name, value)| (name.into(), value.into()));
            this.nodes.insert(name.clone(), attributes.collect());
            if option("placement-strategy").is_some_and(|value| value != "default") {
                this.capacities.insert(name, amounts(node));
            }
        }
        let templates = Vec::from_iter(section("resources").filter(|it| it.name() == "template"));
        for resource in section("resources") {
            this.read_resource(resource, &Resource::PRIMITIVE, &templates);
        }
        for tag in section("tags") {
            let ids = tag.elements().filter_map(Element::id).map(str::to_owned);
            this.tagged.insert(tag.id().unwrap_or_default().to_owned(), ids.collect());
        }
        for constraint in section("constraints") {
            let id = constraint.id().unwrap_or_default();
            this.read_constraint(constraint).map_err(|problem| format!("constraint {id}: {problem}"))?;
        }
        Ok(this)
    }

    /// Returns a resource for changes, and adds it as a primitive if it is new.
    pub fn resource_mut(&mut self, id: &str) -> &mut Resource {
        self.resources.entry(id.to_owned()).or_insert(Resource::PRIMITIVE)
    }

    /// Returns a resource. Any that is not configured counts as a primitive.
    pub(crate) fn resource(&self, id: &str) -> &Resource {
        static UNKNOWN: Resource = Resource::PRIMITIVE;
        self.resources.get(id).unwrap_or(&UNKNOWN)
    }

    pub(crate) fn resources(&self) -> impl Iterator<Item = (&String, &Resource)> {
        self.resources.iter()
    }

    pub(crate) fn cluster_nodes(&self) -> impl Iterator<Item = &String> {
        self.nodes.keys()
    }

    pub(crate) fn is_cluster_node(&self, node: &str) -> bool {
        self.nodes.contains_key(node)
    }

    /// Returns a permanent or built-in attribute. Any other may be a transient one.
    pub(crate) fn attribute<'a>(&'a self, node: &'a str, name: &str) -> Value<'a> {
        match name {
            "#uname" => Value::Is(node),
            "#kind" => Value::Is(if self.is_cluster_node(node) { "cluster" } else { "remote" }),
            _ => {
                self.nodes.get(node).and_then(|all| all.get(name)).map_or(Value::Unknown, |it| Value::Is(it))
            }
        }
    }

    /// Returns the primitives of a resource, in order.
    fn read_resource(
        &mut self,
        element: &Element,
        inherited: &Resource,
        templates: &[&Element],
    ) -> Vec<String> {
        let meta = |wanted| value(element, "meta_attributes", wanted);
        let number = |text: Option<&str>| text.and_then(|text| text.parse().ok());
        let id = element.id().unwrap_or_default().to_owned();
        let mut resource = inherited.clone();
        let mut members = Vec::new();
        match element.name() {
            "primitive" => {
                if let Some(template) = templates.iter().find(|it| it.id() == element.attr("template")) {
                    resource.utilization = amounts(template);
                    self.tagged
                        .entry(template.id().unwrap_or_default().to_owned())
                        .or_default()
                        .push(id.clone());
                }
                resource.utilization.extend(amounts(element));
                self.resources.insert(id.clone(), resource.clone());
                members.push(id.clone());
            }
            "clone" => {
                resource.instances_max = number(meta("clone-max")).unwrap_or(usize::MAX);
                resource.instances_min = number(meta("clone-min")).unwrap_or(1).max(1);
                resource.promoted_max = number(meta("promoted-max")).unwrap_or(1);
                resource.is_cloned = true;
                resource.notifies = meta("notify") == Some("true");
                resource.notifications = meta("notifications").map(str::to_owned);
                resource.interleaves = meta("interleave") == Some("true");
            }
            "bundle" => {
                resource.instances_max =
                    number(element.elements().find_map(|it| it.attr("replicas"))).unwrap_or(1);
                resource.is_cloned = true;
            }
            "group" => {}
            _ => return members,
        }
        members.extend(element.elements().flat_map(|child| self.read_resource(child, &resource, templates)));
        if element.name() == "group" {
            self.constraints.add_group(&members, resource.is_cloned);
        }
        // A constraint on a bundle is about its containers' hosts, which a trace does not show.
        if element.name() != "bundle" {
            self.members.insert(id, members.clone());
        }
        members
    }
}

pub(crate) fn pairs<'a>(element: &'a Element, set: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let all = element.elements_named(set).flat_map(Element::elements);
    all.filter_map(|pair| pair.attr("name").zip(pair.attr("value")))
}

fn value<'a>(element: &'a Element, set: &'a str, wanted: &str) -> Option<&'a str> {
    pairs(element, set).find(|(name, _)| *name == wanted).map(|(_, value)| value)
}

fn amounts(element: &Element) -> Amounts {
    pairs(element, "utilization")
        .filter_map(|(name, value)| Some((name.to_owned(), value.parse().ok()?)))
        .collect()
}
