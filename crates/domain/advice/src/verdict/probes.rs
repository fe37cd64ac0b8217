// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds to a verdict what the CIB does not show: Corosync's links and votes, and the replication of Redis and PostgreSQL.

use super::{Concern, Kind, Sight, Subject, Verdict};
use crate::health::{Health, primitives};
use model::known_agents::{REDIS_PORT, Replication};
use model::status::base_name;
use scheduler::{Cluster, NodeId, ResourceId};
use std::collections::BTreeMap;

/// The answers of programs outside the cluster manager. The default is that none was asked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Probes {
    pub links: Links,
    /// `None` if Corosync was not asked or has not answered, which `links` then shows.
    pub quorum: Option<QuorumRule>,
    /// The number that each [`Primary`] asks for, or the reason why it is unknown.
    pub replicas: BTreeMap<Primary, Result<usize, String>>,
}

/// A promoted server of which the CIB does not say enough.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Primary {
    /// Asks for the number of replicas that follow it.
    Redis(RedisPrimary),
    /// Asks for the number of standbys that must confirm a commit, by the local copy of its configuration folder.
    Postgres { folder: String, standbys: usize },
}

fn paf_folder(cluster: &Cluster, id: ResourceId) -> Option<String> {
    let known = cluster.known_agent(id);
    let file = known.access_file.filter(|_| known.replication == Replication::Paf)?;
    let parameters = cluster.parameters_on(id, cluster.resource(id).state.active_on.first().copied());
    Some(file.folder(|name| parameters.get(name).map(|value| &**value)).to_owned())
}

/// Returns the folder with the configuration of each primitive under PAF.
pub fn paf_folders(cluster: &Cluster) -> BTreeMap<String, String> {
    let all = cluster.top.iter().flat_map(|&root| primitives(cluster, root));
    all.filter_map(|id| Some((base_name(&cluster.resource(id).id).to_owned(), paf_folder(cluster, id)?)))
        .collect()
}

impl Primary {
    /// Unlike `pgsql`, PAF leaves `synchronous_standby_names` as it is when standbys have gone. With `max_lag`, a standby with a
    /// negative score may still confirm commits, so their number is unknown.
    pub(crate) fn postgres(cluster: &Cluster, id: ResourceId, standbys: usize) -> Option<Primary> {
        let folder = paf_folder(cluster, id)?;
        let parameters = cluster.parameters_on(id, cluster.resource(id).state.active_on.first().copied());
        parameters
            .get("max_lag")
            .is_none_or(|bytes| **bytes == *"0")
            .then_some(Primary::Postgres { folder, standbys })
    }

    pub(super) fn lacking_standbys(self, resource: &str) -> Concern {
        let title = format!("the commits of {resource} may wait for a standby");
        Concern {
            probe: Some(self),
            ..Concern::new(Kind::Unchecked, Subject::Resource(resource.to_owned()), title)
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Links {
    #[default]
    NotAsked,
    Unknown(String),
    /// The local node's links to members that are down; empty if all are up.
    Known(Vec<DeadLink>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLink {
    pub number: u8,
    /// `None` for a whole ring of Corosync 2.
    pub peer: Option<String>,
}

/// The settings by which Corosync gives a partition quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumRule {
    /// The votes of all listed nodes, and those that a quorum device casts.
    pub total: u32,
    /// The votes that quorum needs now, or after a start of Corosync if those are fewer.
    pub needed: u32,
    /// A node that has started has no quorum until it has seen all others.
    pub waits_for_all: bool,
}

impl QuorumRule {
    fn concern(self) -> Option<Concern> {
        let QuorumRule { total, needed, waits_for_all } = self;
        (needed <= total / 2 && !waits_for_all).then(|| {
            Concern::new(Kind::SplitQuorum, Subject::Cluster, "two partitions can have quorum at once")
                .with_detail(format!(
                    "it needs {needed} of {total} votes, so nodes that start while cut off fence the others; \
                 set wait_for_all in corosync.conf, or restore the expected votes"
                ))
        })
    }
}

/// A promoted Redis. Its agent sets each score once, and checks a replica's link only while it demotes
/// (`CHECK_SLAVE_STATE` in `redis_monitor`), so broken replication leaves no trace in the CIB.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RedisPrimary {
    /// The node's name, which the agent gives to the replicas as their primary's address.
    pub host: String,
    pub port: u16,
    /// The nodes of the other instances.
    pub replicas: Vec<String>,
}

impl RedisPrimary {
    pub(super) fn of(
        cluster: &Cluster,
        id: ResourceId,
        node: NodeId,
        replicas: impl Iterator<Item = NodeId>,
    ) -> Option<RedisPrimary> {
        if cluster.known_agent(id).replication != Replication::Redis {
            return None;
        }
        let port = cluster.parameters_on(id, Some(node)).get("port").and_then(|port| port.parse().ok());
        Some(RedisPrimary {
            host: cluster.node(node).name.to_string(),
            port: port.unwrap_or(REDIS_PORT),
            replicas: replicas.map(|node| cluster.node(node).name.to_string()).collect(),
        })
    }

    pub(super) fn unchecked(self, resource: &str) -> Concern {
        let title = format!("{resource} is not checked for broken replication");
        let concern = Concern::new(Kind::Unchecked, Subject::Resource(resource.to_owned()), title);
        Concern { probe: Some(Primary::Redis(self)), ..concern.with_detail("its agent does not report it") }
    }
}

impl Probes {
    /// Replaces an unchecked concern with the answer; `None` if all is well.
    fn resolve(&self, concern: Concern) -> Option<Concern> {
        let (Some(primary), Subject::Resource(name)) = (&concern.probe, &concern.subject) else {
            return Some(concern);
        };
        match (primary, self.replicas.get(primary)) {
            (_, None) => Some(concern),
            (Primary::Postgres { .. }, Some(Err(why))) => Some(concern.with_detail(why)),
            (Primary::Postgres { standbys, .. }, Some(Ok(needed))) => (needed > standbys).then(|| {
                Concern::new(Kind::CommitsWait, concern.subject.clone(), format!("the commits of {name} cannot complete"))
                    .with_detail(format!("standbys that stream from the primary: {standbys}; that this node's synchronous_standby_names asks for: {needed}"))
            }),
            (Primary::Redis(RedisPrimary { host, .. }), Some(Err(why))) => {
                let detail = format!("its agent does not report it, and Redis on {host} did not say ({why})");
                Some(concern.with_detail(detail))
            }
            (Primary::Redis(RedisPrimary { host, replicas, .. }), Some(Ok(following))) => (*following < replicas.len()).then(|| {
                Concern::new(Kind::Replica, concern.subject.clone(), format!("{name} has broken replication")).with_detail(format!(
                    "Redis on {host} has {following} of {} replicas following it, and the agent may promote a stale one", replicas.len()
                ))
            }),
        }
    }
}

impl Verdict {
    /// Returns only the concerns about replication that no agent reports, with the answers of `probe`.
    pub fn of_replication(cluster: &Cluster, probe: impl FnOnce(Vec<Primary>) -> Probes) -> Verdict {
        let unchecked = Verdict::of(cluster, &Health::default(), Sight::Whole)
            .without(|it| !matches!(it.probe, Some(Primary::Redis(_))));
        match unchecked.primaries() {
            primaries if primaries.is_empty() => unchecked,
            primaries => {
                unchecked.with_probes(&Probes { replicas: probe(primaries).replicas, ..Probes::default() })
            }
        }
    }

    /// Lists the servers whose answers [`Verdict::with_probes`] needs.
    pub fn primaries(&self) -> Vec<Primary> {
        self.concerns.iter().filter_map(|concern| concern.probe.clone()).collect()
    }

    #[must_use]
    pub fn with_probes(self, probes: &Probes) -> Verdict {
        // A link names a node, which may be hidden.
        let shows_peers = self.concerns.iter().all(|concern| concern.kind != Kind::Hidden);
        let dead = |link: &DeadLink| {
            let peer = link
                .peer
                .as_ref()
                .filter(|_| shows_peers)
                .map(|peer| format!(" to {peer}"))
                .unwrap_or_default();
            Concern::new(
                Kind::Link,
                Subject::Cluster,
                format!("Corosync's link {}{peer} is down", link.number),
            )
            .with_detail("the cluster depends on the other links, if it has any")
        };
        let links = match &probes.links {
            Links::NotAsked => Vec::new(),
            Links::Unknown(why) => {
                vec![
                    Concern::new(Kind::Unchecked, Subject::Cluster, "Corosync's links are not checked")
                        .with_detail(why),
                ]
            }
            Links::Known(links) => links.iter().map(dead).collect(),
        };
        let of_corosync = links.into_iter().chain(probes.quorum.and_then(QuorumRule::concern));
        self.concerns.into_iter().filter_map(|concern| probes.resolve(concern)).chain(of_corosync).collect()
    }
}
