// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads what a CIB demands, as relations between primitives. The meanings are those of Pacemaker Explained, chapters
//! "Resource Constraints", "Collective Resources" and "Utilization and Placement Strategy".

use crate::{Action, Role};
use std::collections::BTreeMap;
use std::fmt;
use xml::Element;

/// Amounts by the name of a utilization attribute.
pub(crate) type Amounts = BTreeMap<String, u64>;

/// A primitive, with what it has from its clone or bundle.
#[derive(Clone, Debug)]
pub struct Resource {
    pub instances_max: usize,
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
        promoted_max: 1,
        is_cloned: false,
        notifies: false,
        notifications: None,
        interleaves: false,
        utilization: Amounts::new(),
        containers: Vec::new(),
    };
}

/// A primitive in a constraint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Side {
    pub resource: String,
    pub role: Role,
}

impl Side {
    pub fn is(&self, resource: &str, role: Role) -> bool {
        self.resource == resource && self.role == role
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.role.of(&self.resource))
    }
}

/// A mandatory ordering.
#[derive(Clone, Debug)]
pub(crate) struct Ordering {
    pub first: Side,
    pub then: Side,
    pub is_symmetrical: bool,
    /// Only instances on the same node are ordered.
    pub is_interleaved: bool,
}

/// A colocation with a score of `INFINITY` or `-INFINITY`.
#[derive(Clone, Debug)]
pub(crate) struct Colocation {
    pub dependent: Side,
    pub primary: Side,
}

#[derive(Clone, Debug, Default)]
pub struct Configuration {
    resources: BTreeMap<String, Resource>,
    /// The primitives of every resource, in order.
    members: BTreeMap<String, Vec<String>>,
    pub(crate) orderings: Vec<Ordering>,
    pub(crate) together: Vec<Colocation>,
    pub(crate) apart: Vec<Colocation>,
    pub(crate) serialized: Vec<[String; 2]>,
    /// By node; empty without a `placement-strategy`.
    pub(crate) capacities: BTreeMap<String, Amounts>,
}

/// A resource's ID in a constraint, with its action or role.
type Reference<'a> = (&'a str, Option<&'a str>);

impl Configuration {
    /// Reads a `<configuration>`. Fails on a constraint that the checker could not judge.
    pub fn read(configuration: &Element) -> Result<Configuration, String> {
        let mut this = Configuration::default();
        let section = |name| configuration.child(name).into_iter().flat_map(Element::elements);
        for resource in section("resources") {
            this.read_resource(resource, &Resource::PRIMITIVE);
        }
        for constraint in section("constraints") {
            let id = constraint.id().unwrap_or_default();
            this.read_constraint(constraint).map_err(|problem| format!("constraint {id}: {problem}"))?;
        }
        let strategy = configuration.child("crm_config").and_then(|options| {
            pairs(options, "cluster_property_set").find(|(name, _)| *name == "placement-strategy")
        });
        if strategy.is_some_and(|(_, value)| value != "default") {
            let capacity = |node: &Element| Some((node.attr("uname")?.to_owned(), amounts(node)));
            this.capacities = section("nodes").filter_map(capacity).collect();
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

    fn read_resource(&mut self, element: &Element, inherited: &Resource) -> Vec<String> {
        let meta =
            |wanted| pairs(element, "meta_attributes").find(|(name, _)| *name == wanted).map(|pair| pair.1);
        let number = |text: Option<&str>| text.and_then(|text| text.parse().ok());
        let id = element.id().unwrap_or_default().to_owned();
        let mut resource = inherited.clone();
        let mut members = Vec::new();
        match element.name() {
            "primitive" => {
                self.resources
                    .insert(id.clone(), Resource { utilization: amounts(element), ..resource.clone() });
                members.push(id.clone());
            }
            "clone" => {
                resource.instances_max = number(meta("clone-max")).unwrap_or(usize::MAX);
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
        members.extend(element.elements().flat_map(|child| self.read_resource(child, &resource)));
        for pair in members.windows(2).filter(|_| element.name() == "group") {
            let [first, then] =
                [0, 1].map(|index| Side { resource: pair[index].clone(), role: Role::Started });
            self.together.push(Colocation { dependent: then.clone(), primary: first.clone() });
            self.orderings.push(Ordering {
                first,
                then,
                is_symmetrical: true,
                is_interleaved: resource.is_cloned,
            });
        }
        self.members.insert(id, members.clone());
        members
    }

    fn read_constraint(&mut self, constraint: &Element) -> Result<(), String> {
        let has = |name: &&str| constraint.descendants().any(|element| element.attr(name).is_some());
        if let Some(name) = ["require-all", "node-attribute"].into_iter().find(has) {
            return Err(format!("the checker has no rule for '{name}'"));
        }
        let side = |id, detail| Some((constraint.attr(id)?, constraint.attr(detail)));
        match constraint.name() {
            "rsc_order" => {
                let (within, between) = pairs_of_sets(constraint, "action");
                let plain = side("first", "first-action").zip(side("then", "then-action"));
                let plain = plain.map(|(first, (then, action))| (first, (then, action.or(first.1))));
                let mut all = within.into_iter().chain(between).chain(plain);
                all.try_for_each(|(first, then)| self.order(constraint, first, then))
            }
            "rsc_colocation" => {
                // A member follows the one before it, but a set follows the one after it.
                let (within, between) = pairs_of_sets(constraint, "role");
                let within = within.into_iter().map(|(earlier, later)| (later, earlier));
                let plain = side("rsc", "rsc-role").zip(side("with-rsc", "with-rsc-role"));
                let mut all = within.chain(between).chain(plain);
                all.try_for_each(|(dependent, primary)| self.colocate(constraint, dependent, primary))
            }
            _ => Ok(()),
        }
    }

    fn order(
        &mut self,
        constraint: &Element,
        first: Reference<'_>,
        then: Reference<'_>,
    ) -> Result<(), String> {
        let default = if constraint.attr("score") == Some("0") { "Optional" } else { "Mandatory" };
        for first in self.sides(first)? {
            for then in self.sides(then)? {
                match constraint.attr("kind").unwrap_or(default) {
                    "Serialize" => self.serialized.push([first.resource.clone(), then.resource]),
                    "Mandatory" => self.orderings.push(Ordering {
                        is_symmetrical: constraint.attr("symmetrical") != Some("false"),
                        is_interleaved: self.resource(&first.resource).is_cloned
                            && self.resource(&then.resource).interleaves,
                        first: first.clone(),
                        then,
                    }),
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn colocate(
        &mut self,
        constraint: &Element,
        dependent: Reference<'_>,
        primary: Reference<'_>,
    ) -> Result<(), String> {
        // The other members of a group follow its first.
        let firsts = self.sides(dependent)?.into_iter().zip(self.sides(primary)?).next();
        let colocation = firsts.map(|(dependent, primary)| Colocation { dependent, primary });
        match constraint.attr("score") {
            Some("INFINITY" | "+INFINITY") => self.together.extend(colocation),
            Some("-INFINITY") => self.apart.extend(colocation),
            _ => {}
        }
        Ok(())
    }

    fn sides(&self, (id, detail): Reference<'_>) -> Result<Vec<Side>, String> {
        let role = match detail {
            None | Some("Started") => Role::Started,
            Some("Promoted") => Role::Promoted,
            Some(other) => Action::named(other)
                .and_then(Action::begins)
                .ok_or_else(|| format!("the checker has no rule for '{other}'"))?,
        };
        let members = self.members.get(id).ok_or_else(|| format!("'{id}' is not a resource"))?;
        Ok(members.iter().map(|member| Side { resource: member.clone(), role }).collect())
    }
}

type Pairs<'a> = Vec<(Reference<'a>, Reference<'a>)>;

/// Returns the pairs within each sequential set, and those between adjacent sets; each in the order of the text.
fn pairs_of_sets<'a>(constraint: &'a Element, detail: &str) -> (Pairs<'a>, Pairs<'a>) {
    let (mut within, mut between, mut previous) = (Vec::new(), Vec::new(), Vec::new());
    for set in constraint.elements_named("resource_set") {
        let mut members = Vec::new();
        for member in set.elements().filter_map(Element::id).map(|id| (id, set.attr(detail))) {
            if set.attr("sequential") != Some("false") {
                within.extend(members.iter().map(|&earlier| (earlier, member)));
            }
            between.extend(previous.iter().map(|&earlier| (earlier, member)));
            members.push(member);
        }
        previous = members;
    }
    (within, between)
}

fn pairs<'a>(element: &'a Element, set: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let all = element.elements_named(set).flat_map(Element::elements);
    all.filter_map(|pair| pair.attr("name").zip(pair.attr("value")))
}

fn amounts(element: &Element) -> Amounts {
    pairs(element, "utilization")
        .filter_map(|(name, value)| Some((name.to_owned(), value.parse().ok()?)))
        .collect()
}
