// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:systole:address`: a resource agent for IP addresses that uses netlink and packet sockets instead of a shell.
//!
//! The parameters and state files are those of `ocf:heartbeat:IPaddr2`, so either agent can stop what the
//! other has started. `parameters` and `placement` are pure, `netlink` talks to the kernel, and `actions` joins them.

mod actions;
mod announce;
mod arp;
mod error;
mod lvs;
mod ndp;
mod netlink;
mod parameters;
mod placement;
mod sender;
mod state;

use error::{Error, Result};
use model::{ExitCode, OcfCode};
use parameters::Parameters;
use std::ffi::OsString;
use std::io::{self, Write as _};

/// The name under which the agent is installed.
pub const NAME: &str = "address";

const META_DATA: &str = include_str!("meta-data.xml");
const USAGE: &str = "Usage: address start|stop|monitor|status|reload-agent|validate-all|meta-data\n\n\
                     The resource agent ocf:systole:address. Its parameters are OCF_RESKEY_ variables.\n";

/// Runs the agent; the first argument is its name, the second the action.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let arguments: Vec<_> =
        arguments.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let code = run(&arguments).unwrap_or_else(|error| {
        let prefix = std::env::var("OCF_EXIT_REASON_PREFIX");
        // If stderr is closed, the exit code still reports the error.
        let _ = writeln!(io::stderr(), "{}{}", prefix.as_deref().unwrap_or("ocf-exit-reason:"), error.reason);
        error.code
    });
    ExitCode::new(code.value())
}

fn run(arguments: &[String]) -> Result<OcfCode> {
    let text = |text: OsString| text.to_string_lossy().into_owned();
    let parameters = Parameters::new(std::env::vars_os().map(|(name, value)| (text(name), text(value))));
    let Some((action, rest)) = arguments.split_first() else {
        return Err(Error::new(OcfCode::INVALID_PARAM, "No action given (see 'address help')"));
    };
    match action.as_str() {
        "start" => actions::start(&parameters)?,
        "stop" => actions::stop(&parameters)?,
        "monitor" | "status" => return actions::monitor(&parameters),
        "validate-all" => {
            // OCF 1.1: level 0 checks only what does not depend on the node.
            let checks_node = std::env::var_os("OCF_CHECK_LEVEL").is_none_or(|level| level != "0");
            actions::validate(&parameters, checks_node)?;
        }
        // The reloadable parameters are read by each action, so there is nothing to change.
        "reload-agent" => actions::validate(&parameters, false)?,
        "meta-data" => print(META_DATA)?,
        "help" | "usage" | "-h" | "--help" => print(USAGE)?,
        sender::ACTION => sender::run(rest)?,
        other => {
            let reason = format!("Action {other:?} is not supported (see 'address help')");
            return Err(Error::new(OcfCode::UNIMPLEMENT_FEATURE, reason));
        }
    }
    Ok(OcfCode::OK)
}

fn print(text: &str) -> Result<()> {
    io::stdout().write_all(text.as_bytes()).map_err(Error::during("write to standard output"))
}
