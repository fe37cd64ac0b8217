// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:systole:postgresql`: a promotable resource agent for PostgreSQL with quorum commit.
//!
//! A recovery, a rewind or a copy can take hours, and promotions wait for all starts. So `start` only launches the `worker`,
//! which carries out the decisions of [`replication::Member`]. The other `actions` give it orders over the `channel`. They stop
//! the `server` themselves, so that a stop never depends on the worker.

mod account;
mod actions;
mod attributes;
mod channel;
mod cib;
mod journal;
mod mandate;
mod monitor;
mod orders;
mod parting;
mod resource;
mod role_checks;
mod server;
mod worker;

use agents::native::{self, Parameters, Result, print};
use model::{ExitCode, OcfCode};
use std::ffi::OsString;

pub use replication::AGENT as NAME;

const META_DATA: &str = include_str!("meta-data.xml");
const USAGE: &str = "Usage: postgresql start|stop|promote|demote|monitor|reload-agent|validate-all|meta-data\n\n\
                     The resource agent ocf:systole:postgresql. Its parameters are OCF_RESKEY_ variables.\n";

/// Runs the agent; the first argument is its name, the second the action.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    native::main(NAME, arguments, run)
}

fn run(action: &str, arguments: &[String]) -> Result<OcfCode> {
    let parameters = Parameters::from_environment();
    match action {
        "start" => actions::start(&parameters)?,
        "stop" => actions::stop(&parameters)?,
        "promote" => actions::promote(&parameters)?,
        "demote" => actions::demote(&parameters)?,
        "monitor" => return monitor::monitor(&parameters),
        "reload-agent" => actions::reload(&parameters)?,
        "validate-all" => actions::validate(&parameters, native::validates_node())?,
        // A clone that was PAF's may still have `notify=true`.
        "notify" => {}
        "meta-data" => print(META_DATA)?,
        "help" | "usage" | "-h" | "--help" => print(USAGE)?,
        worker::ACTION => worker::run(&parameters)?,
        role_checks::ACTION => role_checks::serve(arguments)?,
        other => return Err(native::unsupported(NAME, other)),
    }
    Ok(OcfCode::OK)
}
