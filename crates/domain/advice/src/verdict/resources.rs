// SPDX-License-Identifier: GPL-2.0-or-later
//! Concerns about resources. The subject of each is a top-level resource.

use super::bans::Bans;
use super::failing::Failing;
use super::{Concern, Kind, Subject};
use crate::agent_attributes::published;
use crate::blocked;
use crate::failure::{self};
use crate::health::tickets::{self, Step, Withheld};
use crate::health::{Health, ProblemKind, is_disabled, is_stopped, primitives};
use crate::replicated::{Voters, missing_for_election};
use model::status::base_name;
use model::unit::SECOND_COPIES_ATTRIBUTE;
use scheduler::{Cluster, ResourceId};

pub(super) fn concerns(cluster: &Cluster, health: &Health) -> Vec<Concern> {
    let (bans, withheld, mut found) = (Bans::of(cluster), Withheld::of(cluster), Vec::new());
    let failing = Failing::of(cluster);
    for &id in &cluster.top {
        let name = &cluster.resource(id).id;
        let resource = Judged { cluster, id, name, parts: primitives(cluster, id) };
        found.extend(resource.state(health));
        if !cluster.resource(id).state.removed {
            let subject = resource.subject();
            found.extend(resource.modes());
            found.extend(resource.ticket(&withheld).filter(|_| health.of_resource(resource.name).is_none()));
            found.extend(resource.parts.iter().filter_map(|&part| failing.concern(part, &subject)));
            found.extend(resource.parts.iter().flat_map(|&part| second_copies(cluster, part, &subject)));
            found.extend(resource.parts.iter().flat_map(|&part| bans.by_failure(part, &subject)));
            found.extend(resource.parts.iter().filter_map(|&part| resource.connectivity(part)));
        }
    }
    found
}

/// The copies of a unit that their nodes have reported, and that the DC has yet to end (rule T21).
fn second_copies(cluster: &Cluster, id: ResourceId, subject: &Subject) -> impl Iterator<Item = Concern> {
    let name = &cluster.resource(id).id;
    let nodes = cluster.nodes.iter().filter(move |node| {
        node.attributes
            .get(SECOND_COPIES_ATTRIBUTE)
            .is_some_and(|list| list.split(' ').any(|it| it == &**name))
    });
    nodes.map(move |node| {
        Concern::new(Kind::SecondCopy, subject.clone(), format!("{name} has a second copy on {}", node.name))
            .with_detail(
                "the cluster has not started it; if this lasts, that node's log says why it has not been stopped",
            )
    })
}

/// A top-level resource with its primitives.
struct Judged<'c> {
    cluster: &'c Cluster,
    id: ResourceId,
    name: &'c str,
    parts: Vec<ResourceId>,
}

impl Judged<'_> {
    fn subject(&self) -> Subject {
        Subject::Resource(self.name.to_owned())
    }

    fn concern(&self, kind: Kind, title: String) -> Concern {
        Concern::new(kind, self.subject(), title)
    }

    fn state(&self, health: &Health) -> Option<Concern> {
        let problem = health.of_resource(self.name)?;
        let kind = match problem.kind {
            ProblemKind::InTransition => return Some(self.concern(Kind::InTransition, problem.to_string())),
            ProblemKind::Unprobed => return Some(self.concern(Kind::Unprobed, problem.to_string())),
            ProblemKind::Stopped => Kind::Stopped,
            ProblemKind::NoPromotedInstance => Kind::Unpromoted,
            ProblemKind::WrongCount => Kind::Incomplete,
            ProblemKind::Failed | ProblemKind::NoQuorum | ProblemKind::Unclean | ProblemKind::Unavailable => {
                Kind::Failed
            }
        };
        let detail = failure::failures(self.cluster, self.id)
            .first()
            .map(|failed| format!("most recently, {}", failure::describe(failed)));
        let is_device = self.parts.iter().all(|&part| self.cluster.resource(part).state.fence_device);
        let concern = if is_device && detail.is_some() && kind != Kind::Incomplete {
            self.concern(Kind::FenceDevice, format!("{}, a fence device, has failed", self.name))
        } else if kind == Kind::Stopped
            && self.cluster.dc.is_none()
            && self.cluster.nodes.iter().all(|node| node.state.unclean)
        {
            // The daemons have just started, perhaps beside services that still run.
            self.concern(kind, format!("{} is not known to run", self.name))
        } else {
            self.concern(kind, problem.to_string())
        };
        let lock = self.parts.iter().find_map(|&part| blocked::shutdown_lock(self.cluster, part));
        let command = self.parts.iter().find_map(|&part| blocked::release_command(self.cluster, part));
        let election =
            || missing_for_election(self.cluster, self.id, Voters::All).filter(|_| kind == Kind::Unpromoted);
        let awaited = || self.parts.iter().find_map(|&part| blocked::awaited_node(self.cluster, part));
        let wait = if kind == Kind::Stopped { lock.or_else(awaited) } else { None };
        let detail = wait.or_else(election).or(detail);
        Some(Concern { detail, command, ..concern })
    }

    /// Names the ticket that the resource waits for at this site.
    fn ticket(&self, withheld: &Withheld<'_>) -> Option<Concern> {
        [(Step::Start, "does not run"), (Step::Promotion, "is not promoted")].into_iter().find_map(
            |(step, what)| {
                let missing = self.parts.iter().find_map(|&part| withheld.ticket(part, step))?;
                let concern = self.concern(Kind::NoTicket, format!("{} {what} at this site", self.name));
                Some(concern.with_detail(tickets::describe(missing)))
            },
        )
    }

    /// Finds the settings that keep the cluster from running or recovering the resource.
    fn modes(&self) -> impl Iterator<Item = Concern> {
        let cluster = self.cluster;
        let find = |kind, predicate: &str, applies: &dyn Fn(ResourceId) -> bool| {
            let part = self.parts.iter().find(|&&part| applies(part))?;
            let is_whole = self.parts.iter().all(|&part| applies(part));
            let name = if is_whole { self.name } else { base_name(&cluster.resource(*part).id) };
            Some(self.concern(kind, format!("{name} {predicate}")))
        };
        // The maintenance of the cluster or of a node is reported once.
        let is_unmanaged = |part| {
            let state = &cluster.resource(part).state;
            let is_implied = cluster.options.maintenance_mode
                || state.active_on.iter().any(|&node| cluster.node(node).state.maintenance);
            !(state.managed || state.blocked || is_implied)
        };
        let found = [
            find(Kind::Disabled, "is disabled", &|part| {
                is_disabled(cluster, part) && is_stopped(cluster, part)
            }),
            find(Kind::Maintenance, "is unmanaged or in maintenance mode", &is_unmanaged)
                .map(|concern| concern.with_detail("it is not started, stopped or recovered")),
            find(Kind::FailureIgnored, "has a failure that on-fail=ignore leaves unrecovered", &|part| {
                cluster.resource(part).state.failure_ignored
            }),
        ];
        found.into_iter().flatten()
    }

    fn connectivity(&self, part: ResourceId) -> Option<Concern> {
        let &node = self.cluster.resource(part).state.active_on.first()?;
        let attribute = published(self.cluster, part, Some(node)).filter(|it| it.is_connectivity)?.name;
        let node = self.cluster.node(node);
        node.attributes.get(attribute.as_str()).filter(|value| ***value == *"0")?;
        let title = format!("{} reports no connectivity on {}", self.name, node.name);
        Some(self.concern(Kind::Connectivity, title).with_detail(format!("{attribute} is 0")))
    }
}
