// SPDX-License-Identifier: GPL-2.0-or-later
//! The reasons for a verdict.

use std::fmt;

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
        matches!(self, FenceReason::Unobserved | FenceReason::EarlierController | FenceReason::Unresponsive)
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
