// SPDX-License-Identifier: GPL-2.0-or-later
//! The verdict on a node: the one decision that the DC takes about its liveness before each scheduler run.

use super::{Expected, FenceReason, Join, Peer, Recorded, WaitReason};

/// The decision about one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// The node's history in the CIB shows everything that runs there.
    Clean,
    /// The node is expected to report its state shortly.
    Wait(WaitReason),
    /// The node may run resources that the CIB does not show, and cannot be asked.
    Fence(FenceReason),
}

/// The facts about the cluster on which a verdict depends.
#[derive(Clone, Copy, Debug)]
pub struct Situation {
    /// The local partition has quorum.
    pub quorate: bool,
    /// The cluster option `startup-fencing`.
    pub startup_fencing: bool,
    /// The grace period that the node is in, if any.
    pub grace: Option<WaitReason>,
}

/// Decides about a node, given its entry in the status section (`None` if it has none).
///
/// Apart from the grace periods and the cases of `overrules`, this is Pacemaker's table of node states ("Pacemaker
/// Explained", "Node State"). A test of `dc::scheduler_input` holds it equal to the scheduler's for every entry.
pub fn verdict(peer: &Peer, recorded: Option<&Recorded>, situation: Situation) -> Verdict {
    if let Some(reason) = situation.grace {
        return Verdict::Wait(reason);
    }
    let Some(recorded) = recorded else {
        return if situation.startup_fencing { Verdict::Fence(peer.loss_reason()) } else { Verdict::Clean };
    };
    if let Some(reason) = overrules(peer, recorded, situation.quorate) {
        return Verdict::Fence(reason);
    }
    if recorded.requests_shutdown && !peer.has_stale_attributes(recorded) {
        return Verdict::Clean;
    }
    let entry = recorded.entry;
    match (entry.expected, entry.join) {
        _ if entry.member.is_none() => Verdict::Fence(peer.loss_reason()),
        (_, Some(Join::Banned)) => Verdict::Fence(FenceReason::NotJoined),
        (None, _) if entry.is_member() || entry.is_online() => Verdict::Wait(WaitReason::Join),
        (None | Some(Expected::Down), _) => Verdict::Clean,
        _ if !entry.is_member() || !entry.is_online() => Verdict::Fence(peer.loss_reason()),
        (_, Some(Join::Member)) => Verdict::Clean,
        (_, Some(Join::Down | Join::Pending)) => Verdict::Wait(WaitReason::Join),
        (_, None) => Verdict::Fence(FenceReason::NotJoined),
    }
}

/// Returns the evidence against an entry that reads as harmless. It is not written to the CIB, because it lapses when the node
/// joins, or when enough controllers do to vouch for it.
fn overrules(peer: &Peer, recorded: &Recorded, quorate: bool) -> Option<FenceReason> {
    let reads_as_booting =
        peer.is_controller_down() && !peer.is_leaving() && recorded.entry.expected.is_none();
    if quorate && peer.is_unobserved() && recorded.entry.is_down() {
        Some(FenceReason::Unobserved)
    } else if quorate && peer.is_unresponsive() && recorded.requests_shutdown {
        // It reads as shut down, but has not finished (rule L4).
        Some(FenceReason::Unresponsive)
    } else {
        (reads_as_booting && recorded.had_controller).then_some(FenceReason::EarlierController)
    }
}
