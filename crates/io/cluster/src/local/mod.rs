// SPDX-License-Identifier: GPL-2.0-or-later
//! The local engine: a cluster of nodes on one machine, whose daemons connect to a hub.
//!
//! The hub ([`Hub`], or `systole local-hub`) replaces Corosync. It has a fixed node list, and numbers the nodes
//! from 1. A node is a member while any of its daemons is connected, so it is lost when all its processes die or
//! [`Hub::kill`] closes its connections. It may then rejoin, except between [`Hub::down`] and [`Hub::up`].
//! [`Hub::cut`] creates partitions, each with its own message order, membership and quorum.
//!
//! [`order`] has the logic, without I/O.

mod control;
mod frame;
mod hub;
mod link;
pub mod order;
mod program;

pub use hub::{Hub, HubError, HubOptions};
pub use link::Link;
pub use program::main;
