// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests whether Corosync delivers messages. The token can circle while one message is lost again and again, as on a link that drops
//! large packets. The membership then looks sound, but all later messages wait until `fail_recv_const` has passed.

use super::packet::{self, GroupEvent, Packet};
use super::{CONNECT_TIMEOUT, call, connect, error_of};
use crate::JoinError;
use ipc::Incoming;
use std::sync::atomic::{AtomicU32, Ordering};

/// Returns once Corosync has delivered all that was sent before. There is no timeout.
///
/// A join is a message like any other, and is reported on its delivery (`message_handler_req_exec_cpg_procjoin` in Corosync's
/// `exec/cpg.c`).
pub async fn await_delivery() -> Result<(), JoinError> {
    // A process cannot join a group again until its earlier leave is delivered.
    static TESTS: AtomicU32 = AtomicU32::new(0);
    let pid = std::process::id();
    let name = format!("systole-test-{pid}-{}", TESTS.fetch_add(1, Ordering::Relaxed));
    let mut group = connect("cpg", CONNECT_TIMEOUT).await?;
    let answer = call(&mut group, &packet::join(&name, pid)).await?;
    if let Some(error) = Packet::new(&answer).error().filter(|error| *error != packet::OK) {
        return Err(JoinError::Corosync { reason: format!("cannot join group '{name}' (error {error})") });
    }
    loop {
        if let Incoming::Event(bytes) = group.receive().await.map_err(error_of)?
            && let Some(GroupEvent::Processes { .. }) = Packet::new(&bytes).group_event()
        {
            return Ok(());
        }
    }
}
