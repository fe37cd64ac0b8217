// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests whether Corosync delivers messages. The token can circle while one message is lost again and again, as on a link that drops
//! large packets. The membership then looks sound, but all later messages wait until `fail_recv_const` has passed.

use super::packet::{GroupEvent, Packet};
use super::{CONNECT_TIMEOUT, Map, connect, error_of, join};
use crate::JoinError;
use ipc::Incoming;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

const ROUND_PAUSE: Duration = Duration::from_millis(100);

/// Returns once Corosync has delivered all that was sent before, and no other node asks this one to repeat any of it. There is no timeout.
pub async fn await_delivery() -> Result<(), JoinError> {
    if !Map::open().await?.is_corosync_3().await? {
        return join_group().await;
    }
    // A node sends only with the token, and first repeats what that asks for (`message_handler_orf_token` in `exec/totemsrp.c`).
    const REPEATS: &str = "stats.srp.mcast_retx";
    let mut statistics = Map::open_statistics().await?;
    loop {
        let before = statistics.get(REPEATS).await?;
        join_group().await?;
        if statistics.get(REPEATS).await? == before {
            return Ok(());
        }
        tokio::time::sleep(ROUND_PAUSE).await;
    }
}

/// A join is a message like any other, and is reported on its delivery (`message_handler_req_exec_cpg_procjoin` in Corosync's
/// `exec/cpg.c`).
async fn join_group() -> Result<(), JoinError> {
    // A process cannot join a group again until its earlier leave is delivered.
    static TESTS: AtomicU32 = AtomicU32::new(0);
    let pid = std::process::id();
    let name = format!("systole-test-{pid}-{}", TESTS.fetch_add(1, Ordering::Relaxed));
    let mut group = connect("cpg", CONNECT_TIMEOUT).await?;
    join(&mut group, &name).await?;
    loop {
        if let Incoming::Event(bytes) = group.receive().await.map_err(error_of)?
            && let Some(GroupEvent::Processes { .. }) = Packet::new(&bytes).group_event()
        {
            return Ok(());
        }
    }
}
