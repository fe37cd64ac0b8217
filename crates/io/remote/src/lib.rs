// SPDX-License-Identifier: GPL-2.0-or-later
//! Connections between machines: of a controller with the executor of a remote node, of a tool with the CIB manager of another
//! machine. Pacemaker's frames, mostly over TLS.
//!
//! Decides: what a frame is, who is believed, how long an introduction may take, who may log in. Given: sockets, and what
//! `/etc/default/pacemaker` or a tool's environment says ([`Settings`]). Leaves to others: what is said (`messages`), encryption
//! and passwords (`memory`).

mod channel;
mod cib;
mod connection;
mod frame;
pub mod login;
mod server;
mod settings;

pub use cib::CIB_KEYS;

pub use connection::{Connection, LinkError};
pub use frame::FrameError;
pub use server::{Guests, Host};
pub use settings::{PORT, Settings, SettingsError};
pub use sys::{TlsCredentials, TlsSide, TlsTrust};

#[cfg(test)]
#[path = "../../sys/tests/abi/mod.rs"]
mod abi;
