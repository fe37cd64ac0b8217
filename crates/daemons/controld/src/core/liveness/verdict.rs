// SPDX-License-Identifier: GPL-2.0-or-later
//! The verdict on a node: the one decision that the DC takes about its liveness before each scheduler run.

use super::{Expected, Join, Peer, Recorded};
use std::fmt;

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

/// The reason to wait for a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum WaitReason {
    /// Quorum was just gained, and the node may be booting with the others. The DC does not run the scheduler.
    Startup,
    /// The node's controller has exited and may be respawned. The DC does not run the scheduler.
    ControllerRestart,
    /// The node is a member and has not joined. The scheduler treats it as pending.
    Join,
}

/// The reason to fence a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FenceReason {
    /// Rule L1: no DC has seen the node.
    NeverSeen,
    /// Rule L1: the node left the membership without a shutdown.
    Lost,
    /// Rule L1: the controller exited without a shutdown.
    ControllerDown,
    /// Rule L1: a Pacemaker DC rejected the node's join, or the entry has no join state.
    NotJoined,
    /// Rule L2: the node requested shutdown and did not finish it.
    LostDuringShutdown,
    /// Rule L3: the node has been active in another partition since it was fenced.
    ActiveSinceFencing,
    /// Rule L4: the controller does not answer.
    Unresponsive,
    /// Rule L5: a quorum record lists the node, and the status section has no history for it or is older.
    InQuorumRecord,
    /// Rule L5: the controller left while there was no DC.
    LostWithoutDc,
    /// Rule L5: the node's attributes show an earlier controller, of which the status section knows nothing.
    EarlierController,
    /// Rule L6: another partition may have started resources on the node.
    Unobserved,
}

impl FenceReason {
    /// Whether the node's entry reads as harmless, so that the scheduler has to be shown another one.
    pub fn overrules_entry(self) -> bool {
        matches!(self, FenceReason::Unobserved | FenceReason::EarlierController)
    }
}

impl fmt::Display for FenceReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            FenceReason::NeverSeen => "the DC has never seen it",
            FenceReason::Lost => "it left the cluster without shutting down",
            FenceReason::ControllerDown => "its controller exited without shutting down",
            FenceReason::NotJoined => "it is online but has not been allowed to join",
            FenceReason::LostDuringShutdown => "it was lost before its shutdown was complete",
            FenceReason::ActiveSinceFencing => "it has been active in another partition since it was fenced",
            FenceReason::Unresponsive => "its controller does not respond",
            FenceReason::InQuorumRecord => "it was active in the last partition with quorum",
            FenceReason::LostWithoutDc => "its controller exited while there was no DC",
            FenceReason::EarlierController => "it had a controller before this DC saw it",
            FenceReason::Unobserved => "another partition may have used it before this one had quorum",
        })
    }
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
/// Apart from the grace periods and the two cases of `overrules`, this is Pacemaker's table of node states ("Pacemaker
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
    } else {
        (reads_as_booting && recorded.had_controller).then_some(FenceReason::EarlierController)
    }
}
