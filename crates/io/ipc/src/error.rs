// SPDX-License-Identifier: GPL-2.0-or-later
//! IPC errors.

use crate::FrameError;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// An error from connecting to a server.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// No server is listening.
    #[error("IPC server '{name}' is not listening (is the daemon running?)")]
    NotRunning { name: String },
    /// The server rejected the client.
    #[error(
        "IPC server '{name}' refused the connection: {reason} (run as root, hacluster or a member of haclient)"
    )]
    Refused { name: String, reason: io::Error },
    /// The server could not create the connection's files.
    #[error("IPC server '{name}' has no room for the connection's buffers: free some space in /dev/shm")]
    NoSpace { name: String },
    /// The server runs as an untrusted user.
    #[error(
        "IPC server '{name}' is untrusted: process {pid} runs as user {uid} and group {gid} (expected root, \
         hacluster, group haclient or the current user)"
    )]
    Untrusted { name: String, pid: u32, uid: u32, gid: u32 },
    /// The server chose an unsupported transport.
    #[error(
        "IPC server '{name}' uses unsupported transport {transport} (0 is sockets, 1 is shared memory): \
         start it with PCMK_ipc_type=socket"
    )]
    Transport {
        name: String,
        /// Libqb's number for the transport.
        transport: i32,
    },
    /// The server's libqb handshake is invalid.
    #[error("IPC server '{name}' sent an invalid handshake: {what}")]
    Protocol { name: String, what: &'static str },
    #[error("IPC server '{name}' did not respond within {timeout:?}")]
    Timeout { name: String, timeout: Duration },
    /// The name is too long for a socket.
    #[error(
        "IPC name '{0}' is longer than 107 bytes, including any directory (is SYSTOLE_IPC_PREFIX too long?)"
    )]
    NameTooLong(String),
    #[error("cannot connect to IPC server '{name}': {source}")]
    Io { name: String, source: io::Error },
}

/// An error from starting a server.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// The name is too long for a socket.
    #[error(
        "IPC name '{0}' is longer than 107 bytes, including any directory (is SYSTOLE_IPC_PREFIX too long?)"
    )]
    NameTooLong(String),
    /// No socket directory is writable.
    #[error(
        "cannot create a socket for IPC name '{name}': none of {folders:?} is writable (grant this user write \
         access, or remove /etc/libqb/force-filesystem-sockets)"
    )]
    Closed {
        name: String,
        /// The socket directories that were tried.
        folders: Vec<PathBuf>,
    },
    /// Another server is listening on the name.
    #[error("IPC name '{0}' is already in use (is the daemon already running?)")]
    InUse(String),
    #[error("cannot listen on IPC name '{name}': {source}")]
    Io { name: String, source: io::Error },
}

/// An error on an established connection.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The server closed the connection.
    #[error("IPC server '{0}' closed the connection")]
    Disconnected(String),
    #[error("IPC server '{name}' did not respond within {timeout:?}")]
    Timeout { name: String, timeout: Duration },
    /// A message could not be encoded or decoded.
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("cannot communicate with IPC server '{name}': {source}")]
    Io { name: String, source: io::Error },
}
