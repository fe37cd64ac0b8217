// SPDX-License-Identifier: GPL-2.0-or-later
//! Client of the local attribute manager.

use diagnostics::Failure;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::attrd::{Body, Message};
use model::ExitCode;
use std::time::Duration;
use xml::Element;

const MANAGER: &str = "the attribute manager";

/// Reply timeout for requests with a sync point.
const SYNC_TIMEOUT: Duration = Duration::from_secs(20);

/// Sends a request to the attribute manager and returns the reply. Fails if the request is rejected.
pub fn ask(program: &str, body: Body) -> Result<Element, Failure> {
    let timeout = body.sync_point().map(|_| SYNC_TIMEOUT);
    let mut client = Client::connect("attrd", &ClientOptions::from_environment())
        .map_err(|error| Failure::connection_failed(MANAGER, &error))?;
    let message = Message::new(program, body).to_xml("create_attrd_op");
    let answer =
        client.request(&message, timeout).map_err(|error| Failure::request_failed(MANAGER, &error))?;
    let status = answer.attr("status").filter(|_| answer.name() == "ack");
    let status = status.and_then(|text| text.parse().ok()).map(ExitCode::new);
    match status {
        None | Some(ExitCode::OK | ExitCode::INDETERMINATE) => Ok(answer),
        Some(code) => Err(Failure::bare(code)),
    }
}
