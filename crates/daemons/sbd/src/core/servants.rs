// SPDX-License-Identifier: GPL-2.0-or-later
//! The state machines of the servants that monitor Pacemaker and the cluster layer.
//!
//! Their processes (`watch`) and the simulator do the I/O.

use super::disarming::Order;
use super::health::{self, ActiveResources, Health, HealthReport, Past, QuorumSettings};
use messages::pacemakerd::{PingResponse, State};
use model::lease::Proof;
use model::witness::Basis;
use model::{Flaw, Instant, Now, WallTime, flaw};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// Timeout of a servant's requests.
pub const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// The name under which the Pacemaker servant connects. Pacemakerd starts the other daemons at a ping from it, and
/// exits when it has reported their stop to it.
pub const CLIENT_NAME: &str = "sbd:pcmk";

/// The settings of the Pacemaker servant.
#[derive(Clone, Debug)]
pub struct PacemakerConfig {
    /// This node's name in the CIB.
    pub node: String,
    /// Other nodes can fence this one through a disk.
    pub has_disks: bool,
    /// `SBD_SYNC_RESOURCE_STARTUP`.
    pub syncs_startup: bool,
    /// The watchdog's timeout.
    pub watchdog: Duration,
}

/// The daemon through which the node is part of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stack {
    /// `pacemakerd`.
    Cluster,
    /// `pacemaker-remoted`.
    Remote {
        /// The servant's process exists.
        is_running: bool,
    },
}

/// The conclusions from one version of the CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Findings {
    /// The node has had quorum.
    pub is_formed: bool,
    /// The CIB has no node with this name.
    pub is_unknown_node: bool,
    /// The node is a remote node.
    pub is_remote_node: bool,
    /// Resources are active on the node, or may be by now.
    pub has_resources: bool,
    /// See [`scheduler::Cluster::uses_leases`].
    pub uses_leases: bool,
    /// The result of the last test of the node's watchdog.
    pub proof: Proof,
    /// The IDs of the lost nodes that a partition with quorum is going to fence.
    pub condemned: BTreeSet<u32>,
    pub disarming: Order,
    /// A test of the watchdog is newly asked for.
    pub begins_test: bool,
    /// The node's health and its reason, if changed.
    pub new_opinion: Option<HealthReport>,
}

/// The servant that monitors Pacemaker.
#[derive(Clone, Debug)]
pub struct PacemakerServant {
    terms: PacemakerConfig,
    /// The time until which pacemakerd's last report is evidence that its daemons work.
    good_until: Option<Instant>,
    past: Past,
    stopped_cleanly: bool,
    uses_leases: bool,
    /// `None` unless the node is online. A request that it finds at its join is from before its reset.
    is_test_asked: Option<bool>,
    opinion: HealthReport,
}

impl PacemakerServant {
    /// Starts unconnected. `had_quorum`: a predecessor has seen quorum.
    pub fn new(terms: PacemakerConfig, had_quorum: bool) -> PacemakerServant {
        PacemakerServant {
            terms,
            good_until: None,
            past: Past { had_quorum, stops: false },
            stopped_cleanly: false,
            uses_leases: false,
            is_test_asked: None,
            opinion: (Health::Undecided, "not connected yet"),
        }
    }

    /// Handles pacemakerd's reply to a ping. Returns whether it reports a clean stop, at which the servant exits.
    pub fn pinged(&mut self, now: Now, reply: &PingResponse) -> bool {
        if matches!(reply.state, State::Running | State::ShuttingDown) && reply.last_good.secs > 0 {
            let age_s = u64::try_from(now.wall.secs.saturating_sub(reply.last_good.secs)).unwrap_or(0);
            let watchdog_s = u32::try_from(self.terms.watchdog.as_secs()).unwrap_or(u32::MAX);
            let patience_s = u64::from(model::sbd::patience_s(watchdog_s, self.uses_leases));
            self.good_until = Some(now.instant + Duration::from_secs(patience_s.saturating_sub(age_s)));
        }
        reply.state == State::ShutdownComplete
    }

    /// Evaluates a new version of the CIB.
    pub fn evaluate(&mut self, cib: &Element, now: WallTime) -> Findings {
        let (cluster, _) = scheduler::unpack(cib, now);
        let node = &self.terms.node;
        let opinion = health::of_node(&cluster, node, self.terms.has_disks, &mut self.past);
        self.stopped_cleanly = health::has_stopped_cleanly(&cluster, node, self.past);
        self.uses_leases = cluster.uses_leases();
        let attributes = cluster.node_named(node).map(|id| &cluster.node(id).attributes);
        let is_online = opinion.0 == Health::Healthy;
        let is_test_asked = attributes.is_some_and(|all| all.contains_key(model::sbd::TEST_ATTRIBUTE));
        let is_remote_node = cluster.node_named(node).is_some_and(|id| cluster.node(id).connection.is_some());
        // systemd stops its SBD beside its executor, whose last start may be missing from this CIB (rule F5).
        let may_get_resources = is_remote_node
            && !self.terms.has_disks
            && !self.stopped_cleanly
            && health::takes_resources(&cluster, node);
        Findings {
            disarming: Order::of(&cluster, node),
            is_formed: self.past.had_quorum,
            is_unknown_node: opinion == health::UNKNOWN_NODE,
            is_remote_node,
            has_resources: may_get_resources
                || health::active_resources(&cluster, node) != ActiveResources::None,
            uses_leases: self.uses_leases,
            proof: Proof::read(|name| attributes?.get(name).map(|value| &**value)),
            condemned: health::condemned(&cluster),
            begins_test: std::mem::replace(&mut self.is_test_asked, is_online.then_some(is_test_asked))
                == Some(false)
                && is_test_asked,
            new_opinion: (std::mem::replace(&mut self.opinion, opinion) != opinion).then_some(opinion),
        }
    }

    /// Whether the node has had quorum.
    pub fn is_formed(&self) -> bool {
        self.past.had_quorum
    }

    /// Whether having no connection to the CIB manager is a clean stop, which ends the servant.
    pub fn disconnect_is_clean(&self, stack: Stack) -> bool {
        self.stopped_cleanly && !(self.terms.syncs_startup && stack == Stack::Cluster)
    }

    /// Whether to drop a CIB connection that does not reply. A new one goes through the cluster node that has taken the
    /// remote connection over, if any has.
    pub fn reconnects_after_timeout(&self, stack: Stack) -> bool {
        stack != Stack::Cluster && !self.stopped_cleanly
    }

    /// Returns the report of one loop. A connection without notifications may be a dead one, so health needs a reply
    /// from the CIB manager in this loop (rule F5).
    pub fn health(&self, now: Instant, stack: Stack, cib_has_replied: bool) -> Health {
        let is_remote_running = stack == Stack::Remote { is_running: true };
        let daemons_work = is_remote_running || self.good_until.is_some_and(|until| now < until);
        let is_in_touch = cib_has_replied || (is_remote_running && flaw::has(Flaw::RemoteSilenceIsHealth));
        if daemons_work && is_in_touch { self.opinion.0 } else { Health::Undecided }
    }
}

/// The servant that monitors the cluster layer.
#[derive(Clone, Copy, Debug)]
pub struct ClusterServant {
    /// The size of the group; `None` until the current connection has reported it.
    members: Option<usize>,
    /// The group has had more than one member. Outlives connections and servants (rule F5).
    saw_peers: bool,
    basis: Basis,
}

impl ClusterServant {
    /// Starts unconnected. `saw_peers`: a predecessor has seen more than one member.
    pub fn new(saw_peers: bool) -> ClusterServant {
        ClusterServant {
            members: None,
            saw_peers: saw_peers && !flaw::has(Flaw::SbdForgetsPeers),
            basis: Basis::Votes,
        }
    }

    /// Handles the loss of the connection to Corosync.
    pub fn disconnected(&mut self) {
        *self = ClusterServant::new(self.saw_peers);
    }

    /// Records the size of the group. Returns whether the cluster has formed, which the inquisitor has to know.
    pub fn membership(&mut self, members: usize, basis: Basis) -> bool {
        (self.members, self.basis) = (Some(members), basis);
        self.saw_peers |= members > 1;
        members > 1
    }

    /// Returns the size of the group and the health for one loop; `None` if the size is unknown, or if `layer` is
    /// `None` because Corosync has not replied.
    pub fn health_report(
        &self,
        layer: Option<QuorumSettings>,
        watchdog_s: u32,
    ) -> Option<(usize, HealthReport)> {
        let (members, layer) = self.members.zip(layer)?;
        // With a witness, no node counts on the watchdog of one that has quorum (rule W7).
        let layer = QuorumSettings { two_node: layer.two_node && self.basis == Basis::Votes, ..layer };
        Some((members, health::of_layer(layer, members, self.saw_peers, watchdog_s)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reconnect_does_not_forget_the_other_node() {
        let layer = Some(QuorumSettings { two_node: true, device_s: None });
        let mut servant = ClusterServant::new(false);
        assert!(servant.membership(2, Basis::Votes));
        servant.disconnected();
        assert_eq!(servant.health_report(layer, 5), None);
        assert!(!servant.membership(1, Basis::Votes));
        assert_eq!(servant.health_report(layer, 5).map(|(_, opinion)| opinion.0), Some(Health::Unhealthy));
        servant.membership(1, Basis::Witness);
        assert_eq!(servant.health_report(layer, 5).map(|(_, opinion)| opinion.0), Some(Health::Healthy));
    }

    #[test]
    fn health_needs_a_reply_and_a_recent_report_of_pacemakerd() {
        let watchdog = Duration::from_secs(5);
        let terms = PacemakerConfig { node: "n1".into(), has_disks: false, syncs_startup: true, watchdog };
        let mut servant = PacemakerServant::new(terms, false);
        servant.opinion = (Health::Healthy, "online");
        let now = Now { wall: WallTime::from_secs(100), ..Now::default() };
        let last_good = WallTime::from_secs(98);
        assert!(
            !servant
                .pinged(now, &PingResponse { subsystem: String::new(), state: State::Running, last_good })
        );
        let health = |after_s, stack, replied| {
            servant.health(now.instant + Duration::from_secs(after_s), stack, replied)
        };
        assert_eq!(health(2, Stack::Cluster, true), Health::Healthy);
        assert_eq!(health(3, Stack::Cluster, true), Health::Undecided);
        assert_eq!(health(9, Stack::Remote { is_running: true }, true), Health::Healthy);
        assert_eq!(health(0, Stack::Remote { is_running: true }, false), Health::Undecided);
    }
}
