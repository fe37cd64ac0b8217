// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads constraints. Groups, sets, tags and templates become the relations between primitives that they stand for.

use super::{Condition, Configuration};
use crate::{Action, Call, Role};
use std::fmt;
use xml::Element;

/// A role of a primitive.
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

/// An action of a primitive.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub resource: String,
    pub action: Action,
}

impl Step {
    pub fn is(&self, call: &Call) -> bool {
        self.resource == call.resource && self.action == call.action
    }

    fn inverse(&self) -> Option<Step> {
        Some(Step { resource: self.resource.clone(), action: self.action.inverse()? })
    }

    fn begins(&self) -> Option<Side> {
        Some(Side { resource: self.resource.clone(), role: self.action.begins()? })
    }
}

/// A mandatory ordering of starts or promotions: `then` needs `first`.
#[derive(Clone, Debug)]
pub(crate) struct Ordering {
    /// Any of them will do. There are several only with `require-all=false`.
    pub first: Vec<Side>,
    /// The number of their instances that `then` needs.
    pub minimum: usize,
    pub then: Side,
    pub is_symmetrical: bool,
    /// Only instances on the same node are ordered.
    pub is_interleaved: bool,
}

/// Any other ordering: if both actions take place, `first` completes before `then` begins.
#[derive(Clone, Debug)]
pub(crate) struct Sequence {
    pub first: Step,
    pub then: Step,
    pub is_interleaved: bool,
}

/// A colocation with a score of `INFINITY` or `-INFINITY`.
#[derive(Clone, Debug)]
pub(crate) struct Colocation {
    pub dependent: Side,
    pub primary: Side,
    /// Nodes with the same value count as one place; `None` if each node is a place of its own.
    pub attribute: Option<String>,
}

/// A location constraint with the score `-INFINITY`.
#[derive(Clone, Debug)]
pub(crate) struct Ban {
    pub constraint: String,
    pub side: Side,
    pub condition: Condition,
}

/// A role that needs a ticket.
#[derive(Clone, Debug)]
pub(crate) struct TicketNeed {
    pub side: Side,
    pub ticket: String,
    /// `loss-policy=freeze`: it stays as it is when the ticket is revoked.
    pub freezes: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Constraints {
    pub orderings: Vec<Ordering>,
    pub sequences: Vec<Sequence>,
    pub serialized: Vec<[String; 2]>,
    pub together: Vec<Colocation>,
    pub apart: Vec<Colocation>,
    pub bans: Vec<Ban>,
    pub tickets: Vec<TicketNeed>,
}

impl Constraints {
    pub(super) fn add_group(&mut self, members: &[String], is_cloned: bool) {
        for pair in members.windows(2) {
            let [first, then] =
                [0, 1].map(|index| Side { resource: pair[index].clone(), role: Role::Started });
            self.together.push(Colocation {
                dependent: then.clone(),
                primary: first.clone(),
                attribute: None,
            });
            self.orderings.push(Ordering {
                first: vec![first],
                minimum: 1,
                then,
                is_symmetrical: true,
                is_interleaved: is_cloned,
            });
        }
    }
}

/// A resource's ID in a constraint, with its action or role.
type Reference = (String, Option<String>);

/// A `resource_set`, or one side of a plain constraint.
struct Set {
    members: Vec<Reference>,
    is_sequential: bool,
    requires_all: bool,
}

impl Configuration {
    pub(super) fn read_constraint(&mut self, constraint: &Element) -> Result<(), String> {
        if constraint.attr("rsc-pattern").is_some() {
            return Err("the checker has no rule for 'rsc-pattern'".to_owned());
        }
        match constraint.name() {
            "rsc_order" => self.read_order(constraint),
            "rsc_colocation" => self.read_colocation(constraint),
            "rsc_location" => self.read_location(constraint),
            "rsc_ticket" => {
                let ticket = constraint.attr("ticket").unwrap_or_default();
                let freezes = constraint.attr("loss-policy") == Some("freeze");
                for reference in self.listed(constraint, "rsc-role") {
                    let needs = self.sides(&reference)?.into_iter();
                    let needs = needs.map(|side| TicketNeed { side, ticket: ticket.to_owned(), freezes });
                    self.constraints.tickets.extend(needs);
                }
                Ok(())
            }
            other => Err(format!("the checker has no rule for '{other}'")),
        }
    }

    fn read_order(&mut self, constraint: &Element) -> Result<(), String> {
        let then_action = constraint.attr("then-action").or(constraint.attr("first-action"));
        let plain = [("first", constraint.attr("first-action")), ("then", then_action)];
        let sets = self.sets(constraint, &plain, "action");
        let is_serialized = constraint.attr("kind") == Some("Serialize");
        for set in sets.iter().filter(|set| set.is_sequential || is_serialized) {
            for (earlier, later) in ordered_pairs(&set.members) {
                self.order(constraint, std::slice::from_ref(earlier), later)?;
            }
        }
        for (set, next) in sets.iter().zip(sets.iter().skip(1)) {
            let size = if set.requires_all { 1 } else { set.members.len().max(1) };
            for first in set.members.chunks(size) {
                next.members.iter().try_for_each(|then| self.order(constraint, first, then))?;
            }
        }
        Ok(())
    }

    /// Orders `then` after any one of `first`.
    fn order(&mut self, constraint: &Element, first: &[Reference], then: &Reference) -> Result<(), String> {
        let default = if constraint.attr("score") == Some("0") { "Optional" } else { "Mandatory" };
        let kind = constraint.attr("kind").unwrap_or(default);
        let is_symmetrical = constraint.attr("symmetrical") != Some("false");
        let all = first.iter().map(|it| self.steps(it)).collect::<Result<Vec<_>, _>>()?;
        // A group is active once its last member is.
        let choices: Vec<Vec<Step>> = match all.as_slice() {
            [only] => only.iter().map(|step| vec![step.clone()]).collect(),
            _ => vec![all.iter().filter_map(|steps| steps.last().cloned()).collect()],
        };
        for then in self.steps(then)? {
            for first in &choices {
                let is_interleaved = self.resource(&then.resource).interleaves
                    && first.iter().all(|it| self.resource(&it.resource).is_cloned);
                let needed: Option<Vec<Side>> = first.iter().map(Step::begins).collect();
                match (kind, needed.zip(then.begins())) {
                    ("Serialize", _) => {
                        let pairs = first.iter().map(|it| [it.resource.clone(), then.resource.clone()]);
                        self.constraints.serialized.extend(pairs);
                    }
                    ("Mandatory", Some((first, then))) => {
                        let minimum = match first.as_slice() {
                            [only] if !is_interleaved => self.resource(&only.resource).instances_min,
                            _ => 1,
                        };
                        let ordering = Ordering { first, minimum, then, is_symmetrical, is_interleaved };
                        self.constraints.orderings.push(ordering);
                    }
                    _ => {
                        let forward = first.iter().map(|first| (first.clone(), then.clone()));
                        let inverse = first.iter().filter_map(|first| then.inverse().zip(first.inverse()));
                        let both = forward.chain(inverse.filter(|_| is_symmetrical));
                        let sequences = both.map(|(first, then)| Sequence { first, then, is_interleaved });
                        self.constraints.sequences.extend(sequences);
                    }
                }
            }
        }
        Ok(())
    }

    fn read_colocation(&mut self, constraint: &Element) -> Result<(), String> {
        let plain = [("rsc", constraint.attr("rsc-role")), ("with-rsc", constraint.attr("with-rsc-role"))];
        let sets = self.sets(constraint, &plain, "role");
        // A member follows the one before it, but a set follows the one after it.
        let within = sets.iter().filter(|set| set.is_sequential).flat_map(|set| ordered_pairs(&set.members));
        let between = sets.iter().zip(sets.iter().skip(1)).flat_map(|(set, next)| {
            set.members.iter().flat_map(|one| next.members.iter().map(move |other| (one, other)))
        });
        let attribute = constraint.attr("node-attribute").filter(|name| *name != "#uname");
        for (dependent, primary) in within.map(|(earlier, later)| (later, earlier)).chain(between) {
            // The other members of a group follow its first.
            let firsts = self.sides(dependent)?.into_iter().zip(self.sides(primary)?).next();
            let attribute = attribute.map(str::to_owned);
            let colocation = firsts.map(|(dependent, primary)| Colocation { dependent, primary, attribute });
            match constraint.attr("score") {
                Some("INFINITY" | "+INFINITY") => self.constraints.together.extend(colocation),
                Some("-INFINITY") => self.constraints.apart.extend(colocation),
                _ => {}
            }
        }
        Ok(())
    }

    /// Only a ban is mandatory: with `INFINITY`, a resource runs elsewhere whenever it cannot run there.
    fn read_location(&mut self, constraint: &Element) -> Result<(), String> {
        let scored = constraint.elements_named("rule").chain([constraint]);
        for part in scored.filter(|part| part.attr("score") == Some("-INFINITY")) {
            let condition = part.attr("node").map_or_else(|| Condition::read(part), Condition::node_is);
            for (id, role) in self.listed(constraint, "role") {
                let sides = self.sides(&(id, role.or(part.attr("role").map(str::to_owned))))?;
                let constraint = constraint.id().unwrap_or_default();
                let ban =
                    |side| Ban { constraint: constraint.to_owned(), side, condition: condition.clone() };
                self.constraints.bans.extend(sides.into_iter().map(ban));
            }
        }
        Ok(())
    }

    /// Returns the resources of a constraint that has only one side.
    fn listed(&self, constraint: &Element, role: &str) -> Vec<Reference> {
        let sets = self.sets(constraint, &[("rsc", constraint.attr(role))], "role");
        sets.into_iter().flat_map(|set| set.members).collect()
    }

    /// Returns a constraint's sets, or else one for each of its `plain` sides: an attribute's name, and an action or role.
    fn sets(&self, constraint: &Element, plain: &[(&str, Option<&str>)], detail: &str) -> Vec<Set> {
        let expand = |id: &str, detail: Option<&str>| {
            let ids = self.tagged.get(id).cloned().unwrap_or_else(|| vec![id.to_owned()]);
            Vec::from_iter(ids.into_iter().map(|id| (id, detail.map(str::to_owned))))
        };
        let plain = plain.iter().filter_map(|&(name, detail)| {
            Some(Set {
                members: expand(constraint.attr(name)?, detail),
                is_sequential: false,
                requires_all: true,
            })
        });
        let sets = constraint.elements_named("resource_set").map(|set| Set {
            members: set
                .elements()
                .filter_map(Element::id)
                .flat_map(|id| expand(id, set.attr(detail)))
                .collect(),
            is_sequential: set.attr("sequential") != Some("false"),
            requires_all: set.attr("require-all") != Some("false"),
        });
        plain.chain(sets).collect()
    }

    fn sides(&self, (id, role): &Reference) -> Result<Vec<Side>, String> {
        let role = match role.as_deref() {
            None | Some("Started") => Role::Started,
            Some("Promoted" | "Master") => Role::Promoted,
            Some(other) => return Err(format!("the checker has no rule for the role '{other}'")),
        };
        Ok(self.primitives(id)?.iter().map(|member| Side { resource: member.clone(), role }).collect())
    }

    fn steps(&self, (id, action): &Reference) -> Result<Vec<Step>, String> {
        let name = action.as_deref().unwrap_or("start");
        let action = Action::named(name).ok_or_else(|| format!("the checker has no rule for '{name}'"))?;
        Ok(self.primitives(id)?.iter().map(|member| Step { resource: member.clone(), action }).collect())
    }

    fn primitives(&self, id: &str) -> Result<&Vec<String>, String> {
        self.members.get(id).ok_or_else(|| format!("'{id}' is neither a primitive, a group nor a clone"))
    }
}

/// Returns each item with every later one.
fn ordered_pairs<T>(items: &[T]) -> impl Iterator<Item = (&T, &T)> {
    items
        .iter()
        .enumerate()
        .flat_map(|(index, item)| items[index + 1..].iter().map(move |later| (item, later)))
}
