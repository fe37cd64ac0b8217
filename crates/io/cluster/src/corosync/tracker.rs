// SPDX-License-Identifier: GPL-2.0-or-later
//! Turns Corosync's reports into one daemon's memberships, without I/O. The engine and the simulator both feed it.

use super::names::{DuplicateName, Listed, Names};
use super::packet::Process;
use super::view::View;
use messages::core::Membership;
use model::{Flaw, NodeName, flaw};
use std::collections::BTreeSet;
use std::time::Duration;

/// Without a quorum device, quorum follows a ring within milliseconds. A longer wait is logged.
pub const QUORUM_LATE: Duration = Duration::from_secs(2);

/// The node list, the ring, the group and quorum, as one process knows them.
#[derive(Clone, Debug)]
pub struct Tracker {
    names: Names,
    view: View,
}

impl Tracker {
    /// Starts on node `local` with this node list. Also returns the list's duplicate names.
    pub fn new(local: u32, list: Vec<Listed>) -> (Tracker, Vec<DuplicateName>) {
        let mut names = Names::default();
        let doubles = names.set_list(list);
        names.resolve(&BTreeSet::new(), &BTreeSet::new());
        (Tracker { names, view: View::new(local) }, doubles)
    }

    pub(super) fn names(&self) -> &Names {
        &self.names
    }

    pub(super) fn ring_size(&self) -> usize {
        self.view.ring_size()
    }

    /// Replaces the node list after a reload, and returns its duplicate names.
    pub fn reload(&mut self, list: Vec<Listed>) -> Vec<DuplicateName> {
        if flaw::has(Flaw::NodeListIsFixed) {
            return Vec::new();
        }
        self.view.force_report();
        self.names.set_list(list)
    }

    /// Records a change of the group's processes.
    pub fn processes(&mut self, members: &[Process], left: &[Process], joined: &[Process]) {
        self.view.processes(members, left, joined);
    }

    /// Records a new ring.
    pub fn ring(&mut self, ring: u64, nodes: &[u32]) {
        self.view.ring(ring, nodes);
    }

    /// Records the quorum of a ring.
    pub fn quorum(&mut self, ring: u64, quorate: bool) {
        self.view.quorum(ring, quorate);
    }

    /// Whether the quorum of the current ring is unknown.
    pub fn waits_for_quorum(&self) -> bool {
        self.view.waits_for_quorum()
    }

    /// Whether a ring or its quorum is still to be reported.
    pub fn is_forming(&self) -> bool {
        self.view.is_forming()
    }

    /// Handles a wait for quorum that has lasted [`QUORUM_LATE`], and returns the message for the log. Quorum stays
    /// unknown (rule Q1).
    pub fn quorum_is_late(&mut self) -> Option<String> {
        let ring = self.view.current_ring().filter(|_| self.waits_for_quorum())?;
        if flaw::has(Flaw::LateQuorumIsLost) {
            self.view.quorum(ring, false);
        }
        Some(format!("Waiting for Corosync to report quorum, which a quorum device can delay | ring={ring}"))
    }

    /// Records the name that a node's process uses, and returns the name in effect: empty if there is none.
    ///
    /// # Errors
    /// The ID of the node that has this name already.
    pub fn learn(&mut self, id: u32, name: &str) -> Result<NodeName, u32> {
        let known = self.names.of(id).cloned();
        if let Some(known) = known.clone().filter(|_| flaw::has(Flaw::NodeListIsFixed)) {
            return Ok(known);
        }
        let name = self.names.learn(id, name)?;
        if !name.is_empty() && known.as_ref() != Some(&name) {
            self.view.force_report();
        }
        Ok(name)
    }

    /// The name in effect for a node.
    pub fn name_of(&self, id: u32) -> Option<&NodeName> {
        self.names.of(id)
    }

    /// Returns the memberships that the daemon has not received yet, in order.
    pub fn take_memberships(&mut self) -> Vec<Membership> {
        if self.is_forming() {
            return Vec::new();
        }
        let (members, running) = self.view.present();
        if self.names.resolve(&members, &running) {
            self.view.force_report();
        }
        self.view.report(&self.names)
    }
}
