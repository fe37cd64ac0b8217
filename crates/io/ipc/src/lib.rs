// SPDX-License-Identifier: GPL-2.0-or-later
//! Local connections between daemons and tools: libqb's transports and Pacemaker's framing, server and client.
//!
//! Decides: how bytes become messages and back, in both of Pacemaker's dialects; who may connect and who is believed;
//! how much a stranger may make us hold. Given: names, options, trees. Leaves to others: what messages mean (`messages`)
//! and what is done about them (the daemons' cores).
//!
//! Our servers talk by sockets; clients talk as the server says, to C's daemons and Corosync by rings in shared memory
//! (`sys::Ring`). The control file of the socket transport is read and written, not mapped, so that a peer who truncates it
//! cannot end us. Its counters of messages on the way are left alone: they are hints for C servers, which work without.

mod address;
pub mod blocking;
mod client;
mod datagram;
mod dialect;
mod error;
mod frame;
mod link;
mod options;
mod server;
mod sockets;
mod trust;
mod wire;

pub use client::{Client, ClientEvent, probe};
pub use error::{ConnectError, ListenError, RequestError};
pub use frame::{Dialect, FrameError, MESSAGE_BYTES_MAX};
pub use link::{Heard, Link};
pub use options::{ClientOptions, ServerOptions};
pub use server::{Server, ServerEvent};
pub use sockets::Sockets;

#[cfg(test)]
#[path = "../../sys/tests/abi/mod.rs"]
mod abi;
