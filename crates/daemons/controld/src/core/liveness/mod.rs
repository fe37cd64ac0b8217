// SPDX-License-Identifier: GPL-2.0-or-later
//! The one owner of the question "may this node be running something that the CIB does not show?"
//!
//! The rest of the controller reports [`Event`]s about a [`Peer`], writes its [`Entry`] to the status section, and acts on its
//! [`verdict()`]. Nothing here logs, sends or reads a clock, so the model checker drives this code directly.
//! The rules are L1 to L8 of `docs/internals/protocol.md`.

mod grace;
mod node_list;
mod peer;
mod peers;
mod reason;
mod recorded;
mod takeover;
mod verdict;

pub use super::node_id::NodeId;
pub use node_list::cluster_node;
pub use node_state::{Entry, Expected, Fields, Join, Since};
pub use peer::{Change, Event, JoinPhase, KnownOff, Peer};
pub use peers::{Peers, Testimony};
pub use reason::{FenceReason, WaitReason};
pub use recorded::{FEATURE_SET, Recorded};
pub use takeover::{JoinReports, Takeover};
pub use verdict::{Situation, Verdict, verdict};
