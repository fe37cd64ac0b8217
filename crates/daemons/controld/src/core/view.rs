// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's knowledge of itself and the cluster. Most handlers only read it.

use super::daemons::ParkDue;
use super::liveness::{Entry, Event, Expected, Fields, KnownOff, Peer, Peers};
use super::options::Options;
use super::remote::RemoteTable;
use super::signal::StateName;
use super::{Config, Io, NodeId};
use messages::core::{ClusterNode, Level};
use model::{CompatLevel, FeatureSet, NodeName, Now, WallTime};
use std::time::Duration;
use xml::Element;

/// More than the wall clock gains between two scheduler runs when it is only slewed.
const CLOCK_STEP_MIN: Duration = Duration::from_secs(5);

/// The DC that this node follows, possibly itself.
#[derive(Clone, Debug)]
pub(super) struct KnownDc {
    pub name: NodeName,
    pub version: FeatureSet,
}

pub(super) struct View {
    pub config: Config,
    pub options: Options,
    options_read_at: Option<Now>,
    /// The earliest time from which `node-pending-timeout` counts: the end of maintenance, or a step of the clock (rule L6).
    pub pending_from: Option<WallTime>,
    /// The time zone of date rules.
    pub rule_time: rules::LocalTime,
    /// This node; `None` until it has joined the cluster layer.
    pub local: Option<ClusterNode>,
    /// The cluster's name in the cluster layer, if it has one.
    pub cluster_name: Option<String>,
    pub peers: Peers,
    pub remote_nodes: RemoteTable,
    pub dc: Option<KnownDc>,
    /// The last quorate term that this node was in, including before a restart.
    pub quorate_term: u64,
    /// The number of the present ring.
    pub ring: u64,
    pub state: StateName,
    /// A shutdown was requested.
    pub shutting_down: bool,
    /// This controller has completed a join.
    pub has_joined: bool,
    /// The number of the last join that this node led.
    pub join_id: i32,
    pub park_due: ParkDue,
}

impl View {
    pub fn new(config: Config) -> View {
        View {
            config,
            options: Options::default(),
            options_read_at: None,
            pending_from: None,
            rule_time: rules::LocalTime::default(),
            local: None,
            cluster_name: None,
            peers: Peers::default(),
            remote_nodes: RemoteTable::default(),
            dc: None,
            quorate_term: 0,
            ring: 0,
            state: StateName::Starting,
            shutting_down: false,
            has_joined: false,
            join_id: 0,
            park_due: ParkDue::default(),
        }
    }

    /// Reads the section `<crm_config>`.
    pub fn read_options(&mut self, section: Option<&Element>, now: Now) {
        let new = Options::read(section, self.compat(), now.wall, &self.rule_time);
        let has_stepped =
            |last: Now| now.wall > last.wall + (now.instant.since(last.instant) + CLOCK_STEP_MIN);
        if self.options_read_at.replace(now).is_some_and(has_stepped)
            || self.options.is_in_maintenance
            || new.is_in_maintenance
        {
            self.pending_from = Some(now.wall);
        }
        self.options = new;
    }

    pub fn compat(&self) -> CompatLevel {
        self.config.compat.level()
    }

    pub fn feature_set(&self) -> FeatureSet {
        self.compat().feature_set()
    }

    /// Returns this node's name; empty until it has one.
    pub fn local_name(&self) -> NodeName {
        self.local.as_ref().map(|node| node.name.clone()).unwrap_or_default()
    }

    /// Returns this node's ID in the CIB; empty until it has one.
    pub fn local_id(&self) -> String {
        self.local.as_ref().map(|node| node.id.to_string()).unwrap_or_default()
    }

    pub fn is_local(&self, name: &str) -> bool {
        self.local.as_ref().is_some_and(|node| node.name == name)
    }

    /// Whether no other node has a responsive controller.
    pub fn is_alone(&self) -> bool {
        self.peers.active().all(|node| self.is_local(&node.name))
    }

    pub fn dc_name(&self) -> Option<NodeName> {
        self.dc.as_ref().map(|dc| dc.name.clone())
    }

    pub fn dc_is(&self, name: &str) -> bool {
        self.dc.as_ref().is_some_and(|dc| dc.name == name)
    }

    /// Returns the name of the cluster or remote node with this ID.
    pub fn name_of(&self, id: &str) -> Option<NodeName> {
        let peer = self.peers.by_id(&NodeId::from(id)).map(|peer| peer.name().clone());
        peer.or_else(|| self.remote_nodes.name_of(id))
    }

    /// Whether `in_ccm` and `crmd` are timestamps: only if both this node's level and the DC's have them.
    pub fn has_state_timestamps(&self) -> bool {
        let has_timestamps =
            |set| CompatLevel::of_feature_set(set).is_some_and(CompatLevel::has_state_timestamps);
        let own = self.feature_set();
        has_timestamps(self.dc.as_ref().map_or(own, |dc| dc.version.min(own)))
    }

    /// Returns a node's `<node_state>` with the selected attributes; `None` if it must have none yet.
    pub fn node_state(&self, name: &str, fields: Fields, origin: &str) -> Option<Element> {
        if self.remote_nodes.is_known(name) {
            return self.remote_nodes.node_state(name, fields.member, self.has_state_timestamps(), origin);
        }
        let peer = self.peers.by_name(name)?;
        Some(self.peer_state(peer, peer.entry(self.peers.is_quorate())?.only(fields), origin))
    }

    /// Returns a cluster node's `<node_state>` with these attributes.
    pub fn peer_state(&self, peer: &Peer, entry: Entry, origin: &str) -> Element {
        let mut state = node_state::new(peer.id()).with_attr("uname", &**peer.name());
        entry.write(&mut state, self.has_state_timestamps());
        state.with_attr("crm-debug-origin", origin)
    }

    /// Applies a liveness event to a node, and logs a change of its expected state.
    pub fn observe(&mut self, io: &mut Io, name: &str, event: Event) {
        let expected = |peers: &Peers| peers.by_name(name)?.expected();
        let old = expected(&self.peers);
        self.peers.apply(name, event);
        let new = expected(&self.peers);
        if new != old {
            let [old, new] = [old, new].map(|expected| expected.map_or("none", Expected::as_str));
            io.log(Level::Info, format!("Node {name} expected state is now {new} (was {old})"));
        }
    }

    /// Returns the stamp for a node that is known to be off now.
    pub fn known_off(&self, io: &Io) -> KnownOff {
        KnownOff { at: io.now.instant, term: self.quorate_term }
    }
}
