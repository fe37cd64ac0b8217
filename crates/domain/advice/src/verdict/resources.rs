// SPDX-License-Identifier: GPL-2.0-or-later
//! Concerns about resources. The subject of each is a top-level resource.

use super::bans::Bans;
use super::failing::Failing;
use super::{Concern, Kind, Primary, RedisPrimary, Subject, postgresql};
use crate::agent_attributes::published;
use crate::blocked;
use crate::explain::is_drbd_constraint;
use crate::failure::{self};
use crate::health::tickets::{self, Step, Withheld};
use crate::health::{Health, ProblemKind, is_disabled, is_stopped, primitives};
use crate::postgresql::{Database, Placement};
use crate::replicas::{Fitness, Replica, replicas};
use model::Role;
use model::status::base_name;
use scheduler::{Cluster, ResourceId};

pub(super) fn concerns(cluster: &Cluster, health: &Health) -> Vec<Concern> {
    let (bans, withheld, mut found) = (Bans::of(cluster), Withheld::of(cluster), Vec::new());
    let failing = Failing::of(cluster);
    for &id in &cluster.top {
        let name = &cluster.resource(id).id;
        let database = Database::of(cluster, id).map(|database| (database, Placement::of(cluster, name)));
        let resource = Judged { cluster, id, name, parts: primitives(cluster, id), database };
        found.extend(resource.state(health));
        if !cluster.resource(id).state.removed {
            let subject = resource.subject();
            found.extend(resource.modes());
            found.extend(resource.ticket(&withheld).filter(|_| health.of_resource(resource.name).is_none()));
            found.extend(resource.parts.iter().filter_map(|&part| failing.concern(part, &subject)));
            found.extend(resource.parts.iter().flat_map(|&part| bans.by_failure(part, &subject)));
            found.extend(resource.parts.iter().filter_map(|&part| resource.connectivity(part)));
            found.extend(resource.replication(&bans));
            found.extend(
                resource.database.iter().flat_map(|(database, now)| postgresql::concerns(database, now)),
            );
        }
    }
    found
}

/// A top-level resource with its primitives.
struct Judged<'c> {
    cluster: &'c Cluster,
    id: ResourceId,
    name: &'c str,
    parts: Vec<ResourceId>,
    database: Option<(Database, Placement)>,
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
        } else {
            self.concern(kind, problem.to_string())
        };
        let lock = self.parts.iter().find_map(|&part| blocked::shutdown_lock(self.cluster, part));
        let command = self.parts.iter().find_map(|&part| blocked::release_command(self.cluster, part));
        let unpromoted = self.database.as_ref().filter(|_| kind == Kind::Unpromoted);
        let election = unpromoted.and_then(|(database, now)| database.missing_for_election(&now.running));
        let detail =
            lock.filter(|_| kind == Kind::Stopped).or(election.map(|why| failure::one_line(&why))).or(detail);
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

    /// Finds the unpromoted instances that could not replace a promoted one.
    fn replication(&self, bans: &Bans<'_>) -> Vec<Concern> {
        let (cluster, mut found) = (self.cluster, Vec::new());
        let Some(&part) = self.parts.iter().find(|&&part| cluster.is_promotable(part)) else { return found };
        let (promoted, others): (Vec<Replica>, _) =
            replicas(cluster, self.id).into_iter().partition(|it| it.is_promoted);
        let election = self.database.as_ref().map(|(database, now)| {
            let standbys = now.running.iter().filter(|node| now.promoted.as_ref() != Some(node));
            database.missing_for_election(&standbys.cloned().collect()).map(|why| failure::one_line(&why))
        });
        // The concern that nothing is promoted has the same reason.
        if promoted.is_empty() && matches!(election, Some(Some(_))) {
            return found;
        }
        let (mut has_successor, mut obstacle) = (false, None);
        for replica in &others {
            let node = &cluster.node(replica.node).name;
            let constraint = bans.constraint(part, replica.node, Role::Promoted);
            // If not even the promoted instance has a score, constraints choose it.
            let counts = replica.fitness != Fitness::Unrated
                || promoted.iter().any(|it| it.fitness != Fitness::Unrated);
            let objection = replica.fitness.objection().filter(|_| counts);
            let Some(why) = objection.map(str::to_owned).or(constraint.map(|id| format!("{id} forbids it")))
            else {
                has_successor = true;
                continue;
            };
            if (objection.is_some() && replica.fitness != Fitness::Following)
                || constraint.is_some_and(is_drbd_constraint)
            {
                found.push(
                    self.concern(Kind::Replica, format!("{} cannot be promoted on {node}", self.name))
                        .with_detail(why),
                );
            } else {
                obstacle.get_or_insert(format!("on {node}, {why}"));
            }
        }
        let standbys = others.iter().filter(|it| !matches!(it.fitness, Fitness::Vetoed(_))).count();
        if !promoted.is_empty() && standbys + 1 < cluster.resource(cluster.top_of(part)).children.len() {
            found.extend(Primary::postgres(cluster, part, standbys).map(|it| it.lacking_standbys(self.name)));
        }
        if let Some(primary) = promoted.first().filter(|_| !others.is_empty()) {
            let election = election.flatten();
            if (!has_successor || election.is_some()) && promoted.len() == 1 {
                let title = format!("{} has no replica that could take over", self.name);
                found.push(Concern {
                    detail: election.or(obstacle),
                    ..self.concern(Kind::NoSuccessor, title)
                });
            }
            let redis = self.parts.iter().find_map(|&part| {
                RedisPrimary::of(cluster, part, primary.node, others.iter().map(|it| it.node))
            });
            found.extend(redis.map(|primary| primary.unchecked(self.name)));
        }
        found
    }
}
