// SPDX-License-Identifier: GPL-2.0-or-later
//! The resources that are not due at this site, because they need a ticket that it lacks: by their own constraint, or
//! through a group, a mandatory colocation, an ordering, or the remote and guest nodes that they are bound to.

use super::{hosts, primitives};
use model::{Role, Score};
use scheduler::{Cluster, MissingTicket, NodeId, ResourceId, Variant};
use std::collections::BTreeMap;

/// What a missing ticket forbids a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Promotion,
    Start,
}

/// The primitives that wait for a ticket.
#[derive(Default)]
pub(crate) struct Withheld<'c>(BTreeMap<ResourceId, (Step, &'c MissingTicket)>);

/// A resource, what it may not do, and the ticket that it lacks for that.
type Bar<'c> = (ResourceId, Step, &'c MissingTicket);

/// `dependent` cannot take its step unless `primary` can take its own.
struct Dependency {
    primary: (ResourceId, Step),
    dependent: (ResourceId, Step),
}

impl<'c> Withheld<'c> {
    pub fn of(cluster: &'c Cluster) -> Withheld<'c> {
        let mut withheld = Withheld::default();
        if cluster.missing_tickets.is_empty() {
            return withheld;
        }
        let mut dependencies: BTreeMap<ResourceId, Vec<Dependency>> = BTreeMap::new();
        for dependency in dependencies_of(cluster) {
            dependencies.entry(dependency.primary.0).or_default().push(dependency);
        }
        let own = |ticket: &'c MissingTicket| {
            (ticket.resource, if ticket.bars_only_promotion { Step::Promotion } else { Step::Start }, ticket)
        };
        let mut open = Vec::from_iter(cluster.missing_tickets.iter().map(own));
        while !open.is_empty() {
            withheld.spread(cluster, &dependencies, open);
            open = withheld.without_hosts(cluster);
        }
        withheld
    }

    fn spread(
        &mut self,
        cluster: &Cluster,
        dependencies: &BTreeMap<ResourceId, Vec<Dependency>>,
        mut open: Vec<Bar<'c>>,
    ) {
        while let Some((id, step, ticket)) = open.pop() {
            for part in primitives(cluster, id) {
                if self.ticket(part, step).is_some() {
                    continue;
                }
                self.0.insert(part, (step, ticket));
                // A group or clone is incomplete without any of its parts.
                let holders = std::iter::successors(Some(part), |&id| cluster.resource(id).parent);
                let affected = holders.filter_map(|holder| dependencies.get(&holder)).flatten();
                let affected = affected.filter(|dependency| dependency.primary.1 <= step);
                open.extend(affected.map(|Dependency { dependent, .. }| (dependent.0, dependent.1, ticket)));
            }
        }
    }

    /// Finds the further resources whose only allowed nodes have connections that wait for a ticket.
    fn without_hosts(&self, cluster: &Cluster) -> Vec<Bar<'c>> {
        let ticket_of = |node: &scheduler::Node| self.ticket(node.connection?, Step::Start);
        if !cluster.nodes.iter().any(|node| ticket_of(node).is_some()) {
            return Vec::new();
        }
        let is_open = |id: &&ResourceId| {
            primitives(cluster, **id).iter().any(|&it| self.ticket(it, Step::Start).is_none())
        };
        let bar = |&id: &ResourceId| {
            let tickets: Option<Vec<_>> = hosts(cluster, id, &[]).map(ticket_of).collect();
            Some((id, Step::Start, *tickets?.first()?))
        };
        cluster.top.iter().filter(is_open).filter_map(bar).collect()
    }

    /// Returns the ticket without which a primitive cannot take this step.
    pub fn ticket(&self, id: ResourceId, step: Step) -> Option<&'c MissingTicket> {
        self.0.get(&id).filter(|(barred, _)| *barred >= step).map(|(_, ticket)| *ticket)
    }
}

fn dependencies_of(cluster: &Cluster) -> Vec<Dependency> {
    let of_role = |role: Role| if role == Role::Promoted { Step::Promotion } else { Step::Start };
    let of_task = |(id, task): (ResourceId, String)| match task.as_str() {
        "start" | "running" => Some((id, Step::Start)),
        "promote" | "promoted" => Some((id, Step::Promotion)),
        _ => None,
    };
    let ordered = cluster.prerequisites();
    let mut all = Vec::from_iter(ordered.filter_map(|[first, then]| {
        Some(Dependency { primary: of_task(first)?, dependent: of_task(then)? })
    }));
    for (index, node) in cluster.nodes.iter().enumerate() {
        let pair = cluster.launcher_of(NodeId::new(index)).zip(node.connection);
        all.extend(pair.map(|(guest, connection)| Dependency {
            primary: (guest, Step::Start),
            dependent: (connection, Step::Start),
        }));
    }
    for (index, resource) in cluster.resources.iter().enumerate() {
        let colocations = cluster.colocations_as_dependent(ResourceId::new(index));
        all.extend(colocations.filter(|it| it.score == Score::INFINITY).map(|it| Dependency {
            primary: (it.primary, of_role(it.primary_role)),
            dependent: (it.dependent, of_role(it.dependent_role)),
        }));
        let neighbours = resource.children.windows(2).filter(|_| resource.variant == Variant::Group);
        all.extend(
            neighbours
                .map(|it| Dependency { primary: (it[0], Step::Start), dependent: (it[1], Step::Start) }),
        );
    }
    all
}

/// Describes a missing ticket, as a clause.
pub(crate) fn describe(missing: &MissingTicket) -> String {
    let state = if missing.is_standby { "is in standby" } else { "is not granted" };
    format!("ticket {} {state} (constraint {})", missing.ticket, missing.constraint)
}
