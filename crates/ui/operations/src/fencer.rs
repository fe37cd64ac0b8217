// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells the local fencer that a node is off.

use diagnostics::Failure;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::fencer::{ActionResult, Command, Fence, Request, options};
use std::time::Duration;

const FENCER: &str = "the fencer";
const TIMEOUT_S: u32 = 60;

/// Passes the administrator's word on, as `stonith_admin --confirm` does.
pub(crate) fn confirm_off(node: &str) -> Result<(), Failure> {
    let mut client = Client::connect("stonith-ng", &ClientOptions::from_environment())
        .map_err(|error| Failure::connection_failed(FENCER, &error))?;
    let mut ask = |command: Command| {
        let answer = client.request(&command.to_xml(), Some(Duration::from_secs(TIMEOUT_S.into())));
        answer.map_err(|error| Failure::request_failed(FENCER, &error))
    };
    ask(Command::new(Request::Register { client_name: "systole".into() }, 0, 0, 0))?;
    let fence = Fence { target: node.to_owned(), action: "off".into(), ..Fence::default() };
    let flags = options::MANUAL_ACK | options::SYNC | options::ALLOW_SELF_FENCING;
    let result = ActionResult::read(&ask(Command::new(Request::Fence(fence), 1, flags, TIMEOUT_S))?);
    if result.is_ok() {
        return Ok(());
    }
    let rc = result.legacy();
    let reason = result.reason.unwrap_or_else(|| rc.text().to_owned());
    Err(Failure::new(rc.exit_code(), format_args!("Cannot tell the fencer that {node} is off: {reason}")))
}
