// SPDX-License-Identifier: GPL-2.0-or-later
//! Which of the two framings a server understands.
//!
//! Our daemons understand both, and say so in the handshake. C's understand their own alone, do not say which, and take
//! the other for nonsense. So they are first asked something harmless with a header that means the same in both layouts: a
//! message without flags, of version 1. The answer comes in the server's own.

use crate::frame::{Assembler, Dialect, MESSAGE_BYTES_MAX, Received, WANTS_RESPONSE, encode_for_any};
use crate::link::{Heard, Link};
use crate::{ConnectError, RequestError};
use std::time::Duration;
use tokio::time::timeout;
use xml::Element;

/// What our daemons put into the handshake, where C has no use for it.
pub const UNDERSTANDS_BOTH: &str = "systole";

/// How long a C server may take to answer before the newer framing is taken for granted.
const PATIENCE: Duration = Duration::from_secs(1);

/// Finds out which framing the server of a service understands.
pub async fn find_out(service: &str, link: &mut Link) -> Result<Dialect, ConnectError> {
    let newest = Dialect::Multipart;
    if link.remark() == UNDERSTANDS_BOTH {
        return Ok(newest);
    }
    let invalid = |what| ConnectError::Protocol { name: service.to_owned(), what };
    let Some(question) = question(service) else { return Ok(newest) };
    // The executor hears only those who want a response: a newer one, whom that cannot be told, stays silent.
    let flags_if_older = if service == "lrmd" { WANTS_RESPONSE } else { 0 };
    let datagram = encode_for_any(&question, flags_if_older).map_err(|_| invalid("it cannot be asked"))?;
    match timeout(PATIENCE, ask(link, &datagram)).await {
        Ok(Ok(dialect)) => Ok(dialect),
        Ok(Err(_)) => Err(invalid("it hung up on the first question")),
        Err(_elapsed) => Ok(newest),
    }
}

async fn ask(link: &mut Link, question: &[u8]) -> Result<Dialect, RequestError> {
    link.expect_response();
    link.send(question).await?;
    let (mut responses, mut events) = (Assembler::new(MESSAGE_BYTES_MAX), Assembler::new(MESSAGE_BYTES_MAX));
    loop {
        let received = match link.receive().await? {
            Heard::Response(bytes) => responses.take(&bytes)?,
            Heard::Event(bytes) => events.take(&bytes)?,
        };
        if let Some(Received { dialect, .. }) = received {
            link.response_is_there();
            return Ok(dialect);
        }
    }
}

/// Something that changes nothing and is answered though nobody says that an answer is wanted.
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
        // It would have all its like answer a ping, but speaks of nodes for itself.
        "crmd" => controller_message("node-info"),
        "pacemakerd" => controller_message("ping"),
        "lrmd" => Element::new("lrmd_command")
            .with_attr("lrmd_op", "lrmd_get_recurring")
            .with_attr("lrmd_callid", "0"),
        _ => return None,
    })
}
