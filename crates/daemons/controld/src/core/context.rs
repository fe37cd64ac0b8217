// SPDX-License-Identifier: GPL-2.0-or-later
//! What all parts of the controller share: the present moment, the peers, the daemons it talks to, what is to go out.
//!
//! Decides nothing; it is the desk the parts work at.

use super::alerts::Alerts;
use super::attributes::Attributes;
use super::cib_calls::CibCalls;
use super::clients::Clients;
use super::executor::Executor;
use super::fencer::Fencer;
use super::options::Options;
use super::peers::Peers;
use super::remote::Remotes;
use super::state::Signal;
use super::throttle::Throttle;
use super::transition_names::TransitionNames;
use super::vigil::Vigil;
use super::{Config, Effect};
use messages::controller::{Envelope, References};
use messages::core::{ClusterNode, Level, Output, Service};
use model::{CompatLevel, FeatureSet, Instant, Now};
use std::collections::VecDeque;
use std::sync::Arc;
use xml::Element;

/// The DC this node follows.
#[derive(Clone, Debug)]
pub(super) struct Leader {
    pub name: Arc<str>,
    pub version: FeatureSet,
}

pub(super) struct Context {
    pub config: Config,
    /// Of the input that is being handled.
    pub now: Now,
    /// This node, once it has joined the cluster layer.
    pub local: Option<ClusterNode>,
    /// The cluster's name in the cluster layer; `None` if it has none.
    pub cluster_name: Option<String>,
    pub peers: Peers,
    pub leader: Option<Leader>,
    pub options: Options,
    pub alerts: Alerts,
    /// Quorum as last reported; it stays while a new membership is forming.
    pub quorate: bool,
    pub ever_quorate: bool,
    /// The last ring with quorum that this node was in, also before it was started anew.
    pub quorate_ring: u64,
    /// Somebody wants this daemon to end in good order.
    pub shutting_down: bool,
    /// It must not be started again.
    pub stay_down: bool,
    /// A DC has taken this controller in, be it itself.
    pub has_joined: bool,
    /// It has told the others not to take its request for leave for a farewell.
    pub owes_farewell: bool,
    /// The state's name, for answers and for what may be done in it.
    pub state: &'static str,
    pub cib: CibCalls,
    pub executor: Executor,
    pub remotes: Remotes,
    pub fencer: Fencer,
    pub clients: Clients,
    pub references: References,
    pub transitions: TransitionNames,
    pub throttle: Throttle,
    /// The number of the last join this node led.
    pub join_id: i32,
    pub scheduler_connected: bool,
    /// When to give up on a scheduler that is away.
    pub scheduler_wanted_by: Option<Instant>,
    /// When the DC was last heard of.
    pub vigil: Vigil,
    /// Others should lead, if there are any who can.
    pub reluctant: bool,
    /// How often nobody has led in time since there was a DC that this node has joined.
    pub waited_in_vain: u32,
    pub attributes: Attributes,
    /// Messages of ours to be routed.
    pub relays: VecDeque<Envelope>,
    pub signals: VecDeque<Signal>,
    pub outputs: VecDeque<Output<Effect>>,
    calls: i32,
}

impl Context {
    pub fn new(config: Config, now: Now) -> Context {
        Context {
            transitions: TransitionNames::new(&config.uuid),
            config,
            now,
            local: None,
            cluster_name: None,
            peers: Peers::default(),
            throttle: Throttle::default(),
            leader: None,
            options: Options::default(),
            alerts: Alerts::default(),
            quorate: false,
            ever_quorate: false,
            quorate_ring: 0,
            shutting_down: false,
            stay_down: false,
            has_joined: false,
            owes_farewell: false,
            state: "S_STARTING",
            cib: CibCalls::default(),
            executor: Executor::default(),
            remotes: Remotes::default(),
            fencer: Fencer::default(),
            clients: Clients::default(),
            references: References::default(),
            join_id: 0,
            scheduler_connected: false,
            scheduler_wanted_by: None,
            vigil: Vigil::default(),
            reluctant: false,
            waited_in_vain: 0,
            attributes: Attributes::default(),
            relays: VecDeque::new(),
            signals: VecDeque::new(),
            outputs: VecDeque::new(),
            calls: 0,
        }
    }

    /// Something for the state machine, after what it has to do already.
    pub fn raise(&mut self, signal: Signal) {
        self.signals.push_back(signal);
    }

    /// Something for the state machine, before anything else.
    pub fn raise_first(&mut self, signal: Signal) {
        self.signals.push_front(signal);
    }

    pub fn log(&mut self, level: Level, text: impl Into<String>) {
        self.outputs.push_back(Output::Log { level, text: text.into() });
    }

    pub fn feature_set(&self) -> FeatureSet {
        self.compat().feature_set()
    }

    /// This node's name; empty before it has one.
    pub fn local_name(&self) -> Arc<str> {
        self.local.as_ref().map_or_else(|| Arc::from(""), |node| Arc::clone(&node.name))
    }

    /// This node's id in the CIB.
    pub fn local_id(&self) -> String {
        self.local.as_ref().map(|node| node.id.to_string()).unwrap_or_default()
    }

    pub fn is_local(&self, name: &str) -> bool {
        self.local.as_ref().is_some_and(|node| node.name.eq_ignore_ascii_case(name))
    }

    pub fn leader_is(&self, name: &str) -> bool {
        self.leader.as_ref().is_some_and(|leader| leader.name.eq_ignore_ascii_case(name))
    }

    /// Whether `node_state` has moments (true) or words (false) for membership: only if both this node's level and the DC's have them.
    pub fn states_are_times(&self) -> bool {
        let has_timestamps =
            |set| CompatLevel::of_feature_set(set).is_some_and(CompatLevel::has_state_timestamps);
        let own = self.feature_set();
        has_timestamps(self.leader.as_ref().map_or(own, |leader| leader.version.min(own)))
    }

    /// Says something to a daemon of this node; gives the call's number.
    pub fn call(&mut self, service: Service, respond: bool, message: Element) -> i32 {
        let call = self.next_call();
        self.outputs.push_back(Output::Call { service, call, respond, message });
        call
    }

    /// A number for a call that has it inside its message too.
    pub fn next_call(&mut self) -> i32 {
        self.calls = self.calls.wrapping_add(1).max(1);
        self.calls
    }

    /// Says something to a daemon under a number taken before.
    pub fn call_numbered(&mut self, service: Service, call: i32, respond: bool, message: Element) {
        self.outputs.push_back(Output::Call { service, call, respond, message });
    }

    /// A request of ours, with a reference.
    pub fn request(&mut self, task: &str, sys_to: &str, sys_from: &str) -> Envelope {
        let reference = self.references.next(task, sys_from, self.now.wall);
        Envelope::request(task, reference, sys_to, sys_from)
    }

    /// Routes a message of ours, wherever it has to go.
    pub fn relay(&mut self, message: Envelope) {
        self.relays.push_back(message);
    }

    /// Says something to the controllers of all nodes, or of the one named in it.
    pub fn send(&mut self, message: &Envelope, origin: &str) {
        let to = message.host_to.as_deref().map(Arc::from);
        let message = message.to_xml(origin, self.feature_set());
        self.outputs.push_back(Output::Send { to, message });
    }
}
