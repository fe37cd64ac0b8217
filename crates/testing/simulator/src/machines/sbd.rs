// SPDX-License-Identifier: GPL-2.0-or-later
//! The files and the shared disk of SBD.

use super::Machines;
use crate::topology::Feature;
use messages::fencer::SbdState;

impl Machines {
    /// Whether SBD is enabled on a machine.
    pub(crate) fn has_sbd(&self, node: &str) -> bool {
        self.topology.has_sbd() && !self.is_guest(node)
    }

    pub(crate) fn reaches_sbd_disk(&self, node: &str) -> bool {
        !self.without_sbd_disk.contains(node)
    }

    /// Whether a node's fencer has stored that the target's SBD was stopped, or not yet armed, while resources may be active.
    pub(crate) fn knows_disarmed(&self, node: &str, target: &str) -> bool {
        let mut saved = self.saved_watchdogs.get(node).into_iter().flatten();
        saved.any(|last| {
            last.node == target
                && matches!(last.state, SbdState::Stopped | SbdState::Starting)
                && !last.is_idle
        })
    }

    /// Whether it has stored that an administrator has stopped or disarmed that SBD while resources may be active.
    pub(crate) fn knows_unarmed(&self, node: &str, target: &str) -> bool {
        let mut saved = self.saved_watchdogs.get(node).into_iter().flatten();
        saved.any(|last| {
            last.node == target
                && (last.state.is_suspended() || last.state == SbdState::Stopped)
                && !last.is_idle
        })
    }

    pub(crate) fn sbd_state(&self, node: &str) -> SbdState {
        self.sbd_states.get(node).copied().unwrap_or(SbdState::Absent)
    }

    pub(crate) fn publish_sbd_state(&mut self, node: &str, state: SbdState) {
        if self.sbd_state(node) != state {
            self.sbd_states.insert(node.to_owned(), state);
        }
    }

    /// Whether the node with this ID stands in for a Pacemaker node.
    pub(crate) fn is_pacemaker_peer(&self, id: u32) -> bool {
        id.is_multiple_of(2) && self.topology.has(Feature::PacemakerPeers)
    }

    /// Whether a machine's disk keeps Systole's additions.
    pub(super) fn keeps_additions(&self, node: &str) -> bool {
        !node.trim_start_matches('n').parse().is_ok_and(|id| self.is_pacemaker_peer(id))
    }
}
