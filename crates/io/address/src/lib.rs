// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:systole:address`: a resource agent for IP addresses that uses netlink and packet sockets instead of a shell.
//!
//! The parameters and state files are those of `ocf:heartbeat:IPaddr2`, so either agent can stop what the
//! other has started. `parameters` and `placement` are pure, `netlink` talks to the kernel, and `actions` joins them.

mod actions;
mod announce;
mod arp;
mod lvs;
mod ndp;
mod netlink;
mod parameters;
mod placement;
mod sender;
mod state;

use agents::native::{self, Parameters, Result, print};
use model::{ExitCode, OcfCode};
use std::ffi::OsString;

/// The name under which the agent is installed.
pub const NAME: &str = "address";

const META_DATA: &str = include_str!("meta-data.xml");
const USAGE: &str = "Usage: address start|stop|monitor|status|reload-agent|validate-all|meta-data\n\n\
                     The resource agent ocf:systole:address. Its parameters are OCF_RESKEY_ variables.\n";

/// Runs the agent; the first argument is its name, the second the action.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    native::main(NAME, arguments, run)
}

fn run(action: &str, rest: &[String]) -> Result<OcfCode> {
    let parameters = Parameters::from_environment();
    match action {
        "start" => actions::start(&parameters)?,
        "stop" => actions::stop(&parameters)?,
        "monitor" | "status" => return actions::monitor(&parameters),
        "validate-all" => actions::validate(&parameters, native::validates_node())?,
        // The reloadable parameters are read by each action, so there is nothing to change.
        "reload-agent" => actions::validate(&parameters, false)?,
        "meta-data" => print(META_DATA)?,
        "help" | "usage" | "-h" | "--help" => print(USAGE)?,
        sender::ACTION => sender::run(rest)?,
        other => return Err(native::unsupported(NAME, other)),
    }
    Ok(OcfCode::OK)
}
