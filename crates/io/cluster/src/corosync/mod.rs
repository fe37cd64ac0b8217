// SPDX-License-Identifier: GPL-2.0-or-later
//! The Corosync engine, which implements the IPC protocol of Corosync's client libraries.
//!
//! Each daemon joins one closed process group (CPG), using Pacemaker's group names and message header, so that
//! Pacemaker daemons can be its peers. Node names come from cmap, and quorum from the quorum service. `tracker`,
//! `view`, `names`, `envelope` and `packet` are pure; `engine` does the I/O on its own thread.
//!
//! Corosync would queue the events of a busy daemon (`msg_send_or_queue` in `exec/ipc_glue.c`), and sharing the daemon's thread
//! would save a wake-up for each message. But a large transition then costs Corosync a third more CPU time.

mod delivery;
mod engine;
mod envelope;
mod link;
mod map;
mod names;
mod network;
mod own_name;
mod packet;
mod pieces;
mod shutdown;
mod tracker;
mod view;
mod votes;

pub use delivery::await_delivery;
pub use link::Group;
pub use map::Map;
pub use names::{DuplicateName, Listed};
pub use network::{configured_links, dead_links};
pub use own_name::{ListedNames, listed_names};
pub use packet::Process;
pub use shutdown::Shutdown;
pub use tracker::{QUORUM_LATE, Tracker};
pub use view::{NODE_DOWN, NODE_UP};
pub use votes::{Tally, has_quorum_device, tally};

use crate::JoinError;
use ipc::{ConnectError, Link, RequestError};
use packet::Packet;
use std::time::Duration;

/// The timeout for connecting to a Corosync service.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a request that Corosync deferred is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The IPC buffer size that Corosync's own clients request, in bytes. It fits the largest unfragmented message.
const MESSAGE_SIZE: u32 = 1 << 20;
/// The buffer size for services other than CPG.
const SMALL_MESSAGE_SIZE: u32 = 128 << 10;

/// Connects to a service. Fails unless it runs as root.
async fn connect(service: &str, timeout: Duration) -> Result<Link, JoinError> {
    let size = if service == "cpg" { MESSAGE_SIZE } else { SMALL_MESSAGE_SIZE };
    let mut link = Link::connect(service, size, timeout).await.map_err(|error| match error {
        ConnectError::NotRunning { .. } | ConnectError::Timeout { .. } => JoinError::CorosyncUnreachable,
        ConnectError::Untrusted { uid, .. } => JoinError::CorosyncUntrusted { uid },
        // It goes by the effective user and group alone (`cs_ipcs_connection_accept` in Corosync's `exec/ipc_glue.c`).
        ConnectError::Refused { reason, .. } => JoinError::Corosync {
            reason: format!("{reason} (run as root, or with haclient as the primary group)"),
        },
        error => JoinError::Corosync { reason: error.to_string() },
    })?;
    // During a membership change, Corosync's main thread spins at real-time priority on any request that it may not read
    // (`qb_ipcs_dispatch_connection_request` in libqb's `lib/ipcs.c`). With few CPUs, that delays the token until it is lost.
    link.use_strict_flow_control();
    match link.server().uid {
        0 => Ok(link),
        uid => Err(JoinError::CorosyncUntrusted { uid }),
    }
}

/// Sends a request until Corosync accepts it, and returns the response.
///
/// There is no timeout. During a membership change Corosync serves only `votequorum`
/// (`cs_ipcs_check_for_flow_control` in its `ipc_glue.c`), and a quorum device prolongs that by up to its
/// `sync_timeout`.
async fn call(link: &mut Link, request: &[u8]) -> Result<Vec<u8>, JoinError> {
    loop {
        let response = link.call(request).await.map_err(error_of)?;
        if !is_deferred(&response) {
            return Ok(response);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Asks CPG to add this process to a group.
async fn join(link: &mut Link, group: &str) -> Result<(), JoinError> {
    let answer = call(link, &packet::join(group, std::process::id())).await?;
    match Packet::new(&answer).error().unwrap_or_default() {
        packet::OK => Ok(()),
        error => Err(JoinError::Corosync { reason: format!("cannot join group '{group}' (error {error})") }),
    }
}

fn is_deferred(response: &[u8]) -> bool {
    matches!(Packet::new(response).error(), Some(packet::TRY_AGAIN | packet::BUSY))
}

fn error_of(error: RequestError) -> JoinError {
    match error {
        RequestError::Disconnected(_) => JoinError::CorosyncUnreachable,
        error => JoinError::Corosync { reason: error.to_string() },
    }
}
