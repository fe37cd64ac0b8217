// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults of several steps: changes of the node list as `docs/quorum.md` describes them, and the loss of ring numbers.

use super::{Run, are_together};
use crate::machines::boot;
use crate::topology::Feature;

/// The operator's changes are attributes of this node, so it is never removed or renamed.
pub(crate) const FIXED_NODE: &str = "n1";

/// With fewer, the loss of one node is the loss of quorum.
const LISTED_MIN: usize = 3;

/// A change of the node list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Procedure {
    Add,
    Remove,
    Rename,
}

impl Run {
    /// Takes the first step.
    pub(super) fn begin(&mut self, node: String, procedure: Procedure) {
        let applies = self.world.physics.topology.has(Feature::NodeList)
            && self.names.contains(&node)
            && node != FIXED_NODE;
        if applies && self.world.is_listed(&node) != (procedure == Procedure::Add) {
            self.world.shut_down(&node);
            self.procedures.insert(node, procedure);
        }
    }

    /// Takes the remaining steps for a node that is stopped and idle, while all others are healthy.
    pub(super) fn continue_procedures(&mut self) {
        for (node, procedure) in self.procedures.clone() {
            let others: Vec<String> = self
                .names
                .iter()
                .filter(|other| **other != node && self.world.is_listed(other))
                .cloned()
                .collect();
            if !self.world.is_off(&node)
                || self.world.physics.serves(&node)
                || !are_together(&self.world, &others)
            {
                continue;
            }
            self.procedures.remove(&node);
            self.world.stop_corosync(&node);
            match procedure {
                Procedure::Remove if others.len() >= LISTED_MIN => {
                    self.world.set_listed(&node, false);
                    self.world.physics.confirm(&node);
                    self.operator.lose_disk(&self.world.physics, &node);
                    self.operator.purge(&mut self.world, FIXED_NODE, &node);
                }
                Procedure::Remove => {}
                Procedure::Add => self.add(&node),
                Procedure::Rename => self.world.rename(&node),
            }
            boot(&mut self.world, &node, &self.workload.cib);
        }
    }

    fn add(&mut self, node: &str) {
        let is_bearable = (self.world.physics.without_configuration() + 1) * 2 < self.names.len();
        self.world.physics.replace_disk(node, is_bearable);
        self.world.set_ring_number(node, None);
        self.world.set_listed(node, true);
    }

    /// Abandons all procedures, and adds the nodes that were removed.
    pub(super) fn end_procedures(&mut self) {
        self.procedures.clear();
        for node in self.names.clone() {
            if !self.world.is_listed(&node) {
                // The others may start first, and then fence it as unseen.
                self.causes.add(self.clock(), &crate::Fault::BlankDisk(node.clone()));
                self.add(&node);
            }
        }
    }

    /// Powers off all nodes, and starts `nodes` without their ring numbers.
    pub(super) fn lose_rings(&mut self, nodes: &[String]) {
        for node in &self.names {
            self.world.crash(node);
        }
        for node in &self.names {
            self.world.stop_corosync(node);
        }
        for node in nodes {
            self.world.set_ring_number(node, None);
            boot(&mut self.world, node, &self.workload.cib);
        }
    }
}
