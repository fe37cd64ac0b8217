// SPDX-License-Identifier: GPL-2.0-or-later
//! The tools that resource agents call in most of their actions, selected by `argv[0]`.
//!
//! `systole` has them too, but relocating, paging in and unmapping that large binary takes much of such a call.
//! Installations therefore link these names to this one. None of the tools may execute its own binary as another program.

use model::ExitCode;
use std::ffi::{OsStr, OsString};
use std::io::{self, Write};
use std::path::Path;

type Main = fn(Vec<OsString>) -> ExitCode;

const TOOLS: [(&str, Main); 4] = [
    ("attrd_updater", tools::attrd_updater::main),
    ("crm_attribute", tools::crm_attribute::main),
    ("crm_master", tools::crm_master::main),
    ("crm_node", tools::crm_node::main),
];

fn main() {
    std::process::exit(dispatch(std::env::args_os().collect()).value());
}

fn dispatch(arguments: Vec<OsString>) -> ExitCode {
    let called_as = arguments.first().and_then(|path| Path::new(path).file_name()).and_then(OsStr::to_str);
    if let Some((_, main)) = TOOLS.iter().find(|(name, _)| Some(*name) == called_as) {
        return main(arguments);
    }
    let names = TOOLS.map(|(name, _)| name);
    if matches!(arguments.as_slice(), [_, command] if command == "names") {
        return writeln!(io::stdout(), "{}", names.join("\n")).map_or(ExitCode::ERROR, |()| ExitCode::OK);
    }
    let (called_as, names) = (called_as.unwrap_or_default(), names.join(", "));
    // If stderr is closed, the exit code still reports the error.
    let _ = writeln!(
        io::stderr(),
        "This program was run as '{called_as}'; expected a link to it named one of {names}"
    );
    ExitCode::USAGE
}
