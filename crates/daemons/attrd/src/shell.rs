// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the attribute manager: command line, environment, and the loop that drives the core.

use crate::core::{Attrd, Config};
use crate::journal_file::JournalFile;
use messages::core::Service;
use model::ExitCode;
use runtime::{Daemon, Environment, command_line, flag};
use std::ffi::OsString;

/// Runs the daemon until it exits. `args[0]` is the program name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let mut environment = Environment::load("pacemaker-attrd");
    let own = [flag('s', "stand-alone", "Never write attributes to the CIB")];
    let about = "Daemon for managing Pacemaker node attributes";
    let options = match command_line(Service::Attrd, about, own, args, &mut environment) {
        Ok(options) => options,
        Err(code) => return code,
    };
    let config = Config { compat: environment.compat(), stand_alone: options.get_flag("stand-alone") };
    let daemon = Daemon::of(Service::Attrd).alone(config.stand_alone);
    let mut journal = JournalFile::in_directory(&environment.paths.run);
    let inherited = if config.stand_alone { String::new() } else { journal.inherit(environment.respawned) };
    let core = Attrd::new(config).with_journal(&inherited);
    runtime::run(daemon, &environment, core, journal)
}
