// SPDX-License-Identifier: GPL-2.0-or-later
//! A database under `ocf:systole:postgresql`, by the summaries that its members publish. The election is the agent's own.

use super::Postgresql;
use crate::health::primitives;
use crate::replicated::{Agent, Copy, Service};
use model::{NodeName, Role};
use replication::{
    Ailment, Attribute, Follower, Hosts, Members, Names, Primary, Proof, Replicas, Report, Reports, State,
    describe,
};
use scheduler::{Cluster, ResourceId};

#[derive(Clone, Debug)]
pub struct Database {
    /// The ID of the top-level resource.
    pub root: String,
    /// The ID of the primitive.
    pub primitive: String,
    /// Empty if the parameter `members` is invalid.
    pub wanted: Names,
    /// The nodes that follow without being members.
    pub replicas: Names,
    /// The parameter `require_second_copy`.
    pub needs_second_copy: bool,
    /// Those of the nodes on which the resource is active.
    pub reports: Reports,
}

/// The nodes on which a database runs, now or after a change.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    pub running: Names,
    pub promoted: Option<NodeName>,
}

fn is_ours(service: &Service<'_>) -> bool {
    service.agent.name() == Postgresql.name()
}

impl Placement {
    pub fn of(cluster: &Cluster, root: &str) -> Placement {
        let mut placement = Placement::default();
        let parts = cluster.resource_named(root).into_iter().flat_map(|root| primitives(cluster, root));
        for id in parts.filter(|&id| Service::of(cluster, id).is_some_and(|it| is_ours(&it))) {
            let state = &cluster.resource(id).state;
            for node in state.active_on.iter().map(|&node| cluster.node(node)).filter(|it| !it.state.unclean)
            {
                placement.running.insert(node.name.clone());
                placement.promoted =
                    placement.promoted.or((state.role == Role::Promoted).then(|| node.name.clone()));
            }
        }
        placement
    }
}

impl Database {
    /// Returns `None` unless the resource, or one of its members, has that agent.
    pub fn of(cluster: &Cluster, id: ResourceId) -> Option<Database> {
        Service::within(cluster, id).find(is_ours).map(|service| Database::read(&service))
    }

    pub(super) fn read(service: &Service<'_>) -> Database {
        let (cluster, name) = (service.cluster, Attribute::Summary.name(service.name));
        let wanted = service.parameter("members", None).and_then(|text| Hosts::parse(&text));
        let wanted = wanted.map(|hosts| hosts.names()).unwrap_or_default();
        let replicas = service.parameter("replicas", None).and_then(|text| Replicas::parse(&text, &wanted));
        let report = |node: NodeName| {
            let summary = cluster.node(cluster.node_named(&node)?).attributes.get(name.as_str())?;
            Some((node, Report::parse(summary)?))
        };
        Database {
            root: service.root.to_owned(),
            primitive: service.name.to_owned(),
            wanted,
            needs_second_copy: service
                .parameter("require_second_copy", None)
                .is_some_and(|it| model::parse_bool(&it) != Some(false)),
            replicas: replicas.map(|it| it.names()).unwrap_or_default(),
            reports: Placement::of(cluster, service.root).running.into_iter().filter_map(report).collect(),
        }
    }

    pub fn primary(&self) -> Option<(&NodeName, &Primary)> {
        self.reports.iter().find_map(|(node, report)| Some((node, report.primary()?)))
    }

    /// Returns the primary's set, or else the newest. A member that was promoted by force can have a newer one than the primary.
    pub fn members(&self) -> Option<&Members> {
        let sets =
            self.reports.values().filter_map(|it| Some((it.primary().is_some(), it.members.as_ref()?)));
        Some(sets.max()?.1)
    }

    /// Returns a setting with which a commit can be lost, and the members that have it.
    pub fn unsafe_setting(&self) -> Option<String> {
        let setting = self.reports.values().find_map(|report| report.unsafe_setting.as_ref())?;
        let nodes = self.reports.iter().filter(|(_, report)| report.unsafe_setting.as_ref() == Some(setting));
        Some(format!("{setting} on {}", NodeName::list(nodes.map(|(node, _)| node))))
    }

    /// Returns the reason why the primary cannot commit, as its agent has found it.
    pub fn ailment(&self) -> Option<(&NodeName, &Ailment)> {
        let (node, _) = self.primary()?;
        Some((node, self.reports.get(node)?.ailment.as_ref()?))
    }

    /// Lists the primary's slots for outside replicas and subscribers of which one of these members has no usable copy.
    pub fn slots_missing_on<'n>(&self, nodes: impl Iterator<Item = &'n NodeName> + Clone) -> Vec<&str> {
        fn slots(report: &Report) -> impl Iterator<Item = &String> {
            report.logical_slots.iter().chain(report.physical_slots.iter().flat_map(|it| it.keys()))
        }
        let lacks = |node: &NodeName, slot| {
            !self.is_replica(node) && self.reports.get(node).is_none_or(|it| slots(it).all(|own| own != slot))
        };
        let all = self.reports.values().filter(|it| it.primary().is_some()).flat_map(slots);
        all.filter(|slot| nodes.clone().any(|node| lacks(node, *slot))).map(String::as_str).collect()
    }

    /// Whether a replica follows as it should. A delayed one connects to a new primary only after its delay.
    pub fn is_following(&self, node: &NodeName) -> bool {
        let follows = |report: &Report| match report.state {
            State::Streaming => !self.is_stalled(node),
            State::Connecting => report.is_delayed && report.error.is_none(),
            _ => false,
        };
        self.is_replica(node) && self.reports.get(node).is_some_and(follows)
    }

    fn is_replica(&self, node: &NodeName) -> bool {
        self.replicas.contains(node) && !self.is_member(node)
    }

    fn follower(&self, node: &NodeName) -> Option<Follower> {
        self.primary()?.1.followers.get(node).copied()
    }

    fn is_member(&self, node: &NodeName) -> bool {
        self.members().is_some_and(|members| members.names.contains(node))
    }

    /// Whether a node stores each new commit.
    fn is_current(&self, node: &NodeName) -> bool {
        let is_primary = self.reports.get(node).is_some_and(|report| report.primary().is_some());
        is_primary || self.reports.contains_key(node) && self.follower(node).is_some_and(|it| !it.is_stalled)
    }

    /// Explains the veto of a member's agent, as a clause. Its summary may be a second older than its score.
    pub fn objection(&self, node: &NodeName) -> Option<String> {
        let report = self.reports.get(node)?;
        match (&report.state, self.primary()) {
            (State::Waiting, None) if report.error.is_none() => {
                replication::without_primary(node, &self.reports, &self.wanted, &Names::new())
            }
            (State::Streaming, Some(_)) if self.is_stalled(node) => {
                Some("its replication has stalled".to_owned())
            }
            (State::Streaming, _) if report.ailment.is_some() => Some(describe(report)),
            (State::Streaming, _) if report.has_vote && self.is_member(node) => {
                let is_refused = self.reports.values().any(|other| other.unreachable.contains_key(node));
                is_refused.then(|| "the other members cannot connect to it".to_owned())
            }
            (State::Streaming, _) if report.has_vote => Some("it is not a member yet".to_owned()),
            _ => Some(describe(report)),
        }
    }

    /// The primary's word counts, since a standby that hangs may not lower its score. That of an ailing one does not.
    pub fn is_stalled(&self, node: &NodeName) -> bool {
        self.ailment().is_none() && self.follower(node).is_some_and(|it| it.is_stalled)
    }

    /// Returns what keeps all of these nodes from being elected without the others, as a clause; `None` if one can be.
    pub fn missing_for_election(&self, running: &Names) -> Option<String> {
        let candidates = self.reports.iter().filter(|(node, _)| running.contains(*node));
        // Of a member with a vote, the reason names the others.
        let reasons =
            candidates.map(|(node, report)| Some((!report.has_vote, self.missing_for(node, running)?)));
        Some(reasons.collect::<Option<Vec<_>>>()?.into_iter().min()?.1)
    }

    fn missing_for(&self, candidate: &NodeName, running: &Names) -> Option<String> {
        let lost = self.reports.keys().filter(|node| !running.contains(*node)).cloned().collect();
        replication::without_primary(candidate, &self.reports, &self.wanted, &lost)
    }

    /// Returns the reason why no commit completes with only these nodes, as a clause.
    pub fn missing_for_commits(&self, running: &Names) -> Option<String> {
        let members = self.members().filter(|_| self.primary().is_some())?;
        let is_counted = |node: &NodeName| running.contains(node) && self.is_current(node);
        let current = members.names.iter().filter(|node| is_counted(node)).count();
        let (needed, all) = (members.majority(), members.names.len());
        match self.ailment() {
            Some((node, ailment)) if *ailment != Ailment::Unconfirmed => {
                Some(format!("on {node}, {ailment}"))
            }
            _ if self.needs_second_copy && all <= 2 => {
                (self.wanted.union(&members.names).filter(|node| is_counted(node)).count() < 2)
                    .then(|| "require_second_copy is set, and no second member can store them".to_owned())
            }
            // The primary of a pair goes on alone within seconds, so only its own word shows that it cannot.
            None if members.is_pair => None,
            Some((node, _)) if let Some(partner) = members.partner(node) => Some(format!(
                "{partner} confirms none, and has neither agreed that it is out of date nor been fenced"
            )),
            _ => (!members.has_majority(is_counted)).then(|| {
                format!("each must be stored on {needed} of the {all} members, and only {current} can do so")
            }),
        }
    }

    /// Whether the primary's summary shows that commits complete, and has every standby that streams. It lags behind the scores.
    pub fn is_confirmed(&self, now: &Placement) -> bool {
        let mut streaming = self.reports.iter().filter(|(_, report)| report.state == State::Streaming);
        self.primary().map(|(node, _)| node) == now.promoted.as_ref()
            && self.missing_for_commits(&now.running).is_none()
            && streaming.all(|(node, report)| self.follower(node).is_some() && !self.is_pairing(node, report))
    }

    /// Whether a standby of two could not yet take over alone.
    fn is_pairing(&self, node: &NodeName, report: &Report) -> bool {
        self.wanted.len() == 2 && self.wanted.contains(node) && report.proof < Proof::Present
    }

    /// Whether the primary is the only member of a database that should have two.
    pub fn has_one_copy(&self) -> bool {
        self.wanted.len() == 2
            && !self.needs_second_copy
            && self.members().is_some_and(|members| members.names.len() == 1)
    }

    /// Whether a change would leave one member of a pair alone.
    pub fn loses_second_copy(&self, after: &Placement) -> bool {
        let pair = self.members().filter(|members| members.is_pair && after.promoted.is_some());
        !self.needs_second_copy && pair.is_some_and(|members| !members.names.is_subset(&after.running))
    }

    /// Returns the reason why the database would not serve after a change, as a clause about it.
    pub fn outage(&self, after: &Placement) -> Option<String> {
        let (successor, (primary, _)) = (after.promoted.as_ref()?, self.primary()?);
        let election = self.missing_for(successor, &after.running);
        let election =
            election.filter(|_| successor != primary).map(|why| format!("would get no primary: {why}"));
        // The standbys' connections to a primary that cannot commit say nothing about its successor.
        let commits = self
            .missing_for_commits(&after.running)
            .filter(|_| successor == primary || self.ailment().is_none());
        election.or(commits.map(|why| format!("would complete no commits: {why}")))
    }

    /// Lists the members, and the other nodes that run the resource.
    pub fn copies(&self) -> Vec<Copy> {
        let members = self.members().into_iter().flat_map(|members| &members.names);
        let nodes: Names =
            members.chain(&self.wanted).chain(&self.replicas).chain(self.reports.keys()).cloned().collect();
        let copy = |node: NodeName| {
            let (report, follower) = (self.reports.get(&node), self.follower(&node));
            let state = match report.map(|report| &report.state) {
                None => "absent",
                Some(State::Streaming) if self.is_stalled(&node) => "stalled",
                Some(State::Streaming) if report.is_some_and(|it| it.is_paused) => "paused",
                Some(_) if report.is_some_and(|it| it.is_delayed) && self.is_following(&node) => "delayed",
                Some(State::Copying | State::Diverged) if report.is_some_and(|it| it.error.is_some()) => {
                    "blocked"
                }
                Some(State::Empty) if report.is_some_and(|it| it.system.is_some()) => "unusable",
                Some(state) => state.name(),
            };
            let follower = follower.filter(|_| report.is_some());
            Copy {
                state,
                is_synchronous: follower.is_some_and(|it| !it.is_stalled)
                    && self.is_member(&node)
                    && state != "paused",
                lag_bytes: follower.map(|it| it.lag_bytes),
                percent: report.and_then(|report| report.percent),
                node,
            }
        };
        nodes.into_iter().map(copy).collect()
    }
}
