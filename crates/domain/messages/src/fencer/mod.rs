// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's protocol: requests ([`Command`]), replies ([`Reply`]), notifications ([`Event`]), history
//! ([`HistoryEntry`]) and peer messages ([`QueryReply`], [`FenceNotice`]).
//!
//! Timeouts and delays in this protocol are whole seconds.

mod command;
mod event;
mod history;
mod level;
mod peer;
mod request;
mod result;
mod watchdog;

pub use command::{ClientStamp, Command, ConfigVersion, FencerMessageError};
pub use event::{Event, FenceNotice, Reply, Topic, registered};
pub use history::{HistoryEntry, OpState, history_from_xml, history_to_xml};
pub use level::{Level, LevelTarget};
pub use peer::{ActionLimits, FenceReply, PeerDevice, QueryReply, RemapLimits, SupportFlags};
pub use request::{Device, Fence, Request};
pub use result::ActionResult;
pub use watchdog::{Announcement, Bulletin, RemoteReport, SbdState};

/// The element that wraps the payload of a request or reply.
pub(crate) const CALLDATA: &str = "st_calldata";

/// The name of a client that switches a node off as a test, and then watches whether it is lost (rule L3).
pub const POWER_TEST_CLIENT: &str = "systole-power-test";

/// Call option bits (`st_callopt`).
pub mod options {
    /// The target may fence itself.
    pub const ALLOW_SELF_FENCING: u32 = 1 << 1;
    /// An administrator confirms that the target is down.
    pub const MANUAL_ACK: u32 = 1 << 3;
    /// No reply.
    pub const DISCARD_REPLY: u32 = 1 << 4;
    /// A fencing topology applies (between fencers).
    pub const TOPOLOGY: u32 = 1 << 6;
    /// The target is a node ID.
    pub const TARGET_IS_NODE_ID: u32 = 1 << 9;
    /// The reply is the response, not an event.
    pub const SYNC: u32 = 1 << 12;
    /// Notify the client when the timeout changes.
    pub const TIMEOUT_UPDATES: u32 = 1 << 13;
    /// History: erase it.
    pub const CLEANUP: u32 = 1 << 19;
    /// History: of (or on) all nodes.
    pub const BROADCAST: u32 = 1 << 20;
}

/// The agent and id of the implicit device that is a node's own watchdog.
pub const WATCHDOG_ID: &str = "watchdog";

/// Whether an action takes a node down. Unfencing (`on`) does not: it needs no delay, and the target survives to
/// receive the result.
pub fn is_fencing_action(action: &str) -> bool {
    matches!(action, "off" | "reboot")
}
