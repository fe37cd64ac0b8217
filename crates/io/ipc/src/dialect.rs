// SPDX-License-Identifier: GPL-2.0-or-later
//! Detects which of the two IPC framings a server uses.
//!
//! Systole's daemons accept both, and announce that in the handshake. Pacemaker's accept only their own, and do not
//! announce it. The client therefore sends a read-only probe whose header is valid in both layouts (version 1, no
//! flags), and inspects the framing of the reply.

use crate::frame::{Assembler, Dialect, MESSAGE_BYTES_MAX, Received, WANTS_RESPONSE, encode_for_any};
use crate::link::{Incoming, Link};
use crate::{ConnectError, RequestError};
use std::time::Duration;
use tokio::time::timeout;
use xml::Element;

/// The marker that Systole's daemons put into a handshake field that libqb does not use.
pub const UNDERSTANDS_BOTH: &str = "systole";

/// The time to wait for a reply to the probe before assuming the newer framing.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the framing to use with a service's server.
pub async fn detect(service: &str, link: &mut Link) -> Result<Dialect, ConnectError> {
    let newest = Dialect::Multipart;
    if link.framing_marker() == UNDERSTANDS_BOTH {
        return Ok(newest);
    }
    let invalid = |what| ConnectError::Protocol { name: service.to_owned(), what };
    let Some(question) = question(service) else { return Ok(newest) };
    // The executor replies only with `WANTS_RESPONSE`. A newer one cannot see that flag here, so the probe times
    // out.
    let flags_if_older = if service == "lrmd" { WANTS_RESPONSE } else { 0 };
    let datagram =
        encode_for_any(&question, flags_if_older).map_err(|_| invalid("cannot encode the framing probe"))?;
    match timeout(PROBE_TIMEOUT, ask(link, &datagram)).await {
        Ok(Ok(dialect)) => Ok(dialect),
        Ok(Err(_)) => Err(invalid("connection closed during the framing probe")),
        Err(_elapsed) => Ok(newest),
    }
}

async fn ask(link: &mut Link, question: &[u8]) -> Result<Dialect, RequestError> {
    link.expect_response();
    link.send(question).await?;
    let (mut responses, mut events) = (Assembler::new(MESSAGE_BYTES_MAX), Assembler::new(MESSAGE_BYTES_MAX));
    loop {
        let received = match link.receive().await? {
            Incoming::Response(bytes) => responses.take(&bytes)?,
            Incoming::Event(bytes) => events.take(&bytes)?,
        };
        if let Some(Received { dialect, .. }) = received {
            link.response_received();
            return Ok(dialect);
        }
    }
}

/// A read-only request that the service answers even without `WANTS_RESPONSE`; `None` if there is none.
fn question(service: &str) -> Option<Element> {
    let controller_message = |task| {
        Element::new("message")
            .with_attr("origin", "find_out")
            .with_attr("t", service)
            .with_attr("version", "3.0.0")
            .with_attr("subt", "request")
            .with_attr("reference", format!("{task}-systole-0-0"))
            .with_attr("crm_task", task)
            .with_attr("crm_sys_to", service)
            .with_attr("crm_sys_from", "systole")
    };
    Some(match service {
        "cib_ro" | "cib_rw" | "cib_shm" => Element::new("cib_command")
            .with_attr("t", "cib")
            .with_attr("cib_op", "cib_query")
            .with_attr("cib_callid", "0")
            .with_attr("cib_callopt", 0x102)
            .with_attr("cib_section", "/nothing"),
        "attrd" => Element::new("attrd_command")
            .with_attr("t", "attrd")
            .with_attr("src", "systole")
            .with_attr("task", "query")
            .with_attr("attr_name", "#nothing"),
        "stonith-ng" => Element::new("stonith_command")
            .with_attr("t", "stonith-ng")
            .with_attr("st_op", "st_fence_history")
            .with_attr("st_callid", "0")
            .with_attr("st_callopt", 0x100),
        // The controller would relay a ping to all its peers, but answers `node-info` locally.
        "crmd" => controller_message("node-info"),
        "pacemakerd" => controller_message("ping"),
        "lrmd" => Element::new("lrmd_command")
            .with_attr("lrmd_op", "lrmd_get_recurring")
            .with_attr("lrmd_callid", "0"),
        _ => return None,
    })
}
