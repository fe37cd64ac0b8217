// SPDX-License-Identifier: GPL-2.0-or-later
//! The multi-call binary that contains every daemon and tool.
//!
//! It dispatches on `argv[0]` or, when run as `systole`, on the first argument. Installed names are hard links rather
//! than symbolic links, so that `/proc/PID/exe` identifies the daemon.

mod documents;
mod manual;
mod pager;
mod programs;

use diagnostics::names;
use model::ExitCode;
use output::{fold, terminal};
use programs::Program;
use std::ffi::{OsStr, OsString};
use std::io::{self, Write};
use std::path::Path;

#[global_allocator]
static ALLOCATOR: sys::Allocator = sys::Allocator::new();

fn main() {
    let code = dispatch(std::env::args_os().collect());
    std::process::exit(code.value());
}

fn dispatch(mut arguments: Vec<OsString>) -> ExitCode {
    let called_as = arguments.first().and_then(|path| Path::new(path).file_name()).and_then(OsStr::to_str);
    if let Some(program) = called_as.and_then(programs::installed) {
        return (program.main)(arguments);
    }
    // `argv[0]` is not a program name, so dispatch on the first argument.
    if !arguments.is_empty() {
        arguments.remove(0);
    }
    let Some(name) = arguments.first().and_then(|name| name.to_str()) else {
        return refuse(&usage());
    };
    match name {
        "help" if let Some(program) = arguments.get(1).and_then(|name| programs::find(name.to_str()?)) => {
            (program.main)(vec![program.name.into(), "--help".into()])
        }
        "-h" | "--help" | "help" => documents::print(usage().as_bytes()),
        "--help-all" => {
            documents::print(fold::hanging(&overview(), terminal::columns(), |_| false).as_bytes())
        }
        "-V" | "--version" | "version" => {
            documents::print(concat!("systole ", env!("CARGO_PKG_VERSION"), "\n").as_bytes())
        }
        "names" => {
            let installed = programs::ALL.iter().filter_map(|program| Some((program.place?, program.name)));
            let lines: String = installed.map(|(place, name)| format!("{place} {name}\n")).collect();
            documents::print(lines.as_bytes())
        }
        "man" => documents::man(&arguments),
        "completion" => documents::completion(&arguments),
        name => match programs::find(name) {
            Some(program) => (program.main)(arguments),
            None => refuse(&unknown(name)),
        },
    }
}

fn refuse(text: &str) -> ExitCode {
    // If stderr is closed, the exit code still reports the error.
    let _ = io::stderr().write_all(text.as_bytes());
    ExitCode::USAGE
}

fn unknown(name: &str) -> String {
    let inner = programs::INNER.iter().map(|(name, ..)| *name);
    let known: Vec<&str> = programs::ALL.iter().map(|program| program.name).chain(inner).collect();
    // A subcommand that is typed alone is no misspelling.
    let has_it = |program: &&Program| {
        let command = program.command.filter(|_| program.place.is_none()).map(|command| command());
        let words = command.iter().flat_map(clap::Command::get_positionals);
        words.flat_map(clap::Arg::get_possible_values).any(|word| word.get_name() == name)
    };
    let owners = Vec::from_iter(programs::ALL.iter().filter(has_it).map(|it| format!("{} {name}", it.name)));
    let meant = match owners.is_empty() {
        true => names::suggestion(name, &known).map(|meant| format!(": {meant}")).unwrap_or_default(),
        false => format!(": did you mean {}?", owners.join(", or ")),
    };
    let everyday = Vec::from_iter(programs::EVERYDAY.iter().flat_map(|(_, names)| names.iter().copied()));
    let list = format!("(the usual ones: {}; 'systole --help-all' lists all)", everyday.join(", "));
    format!("systole: unknown command '{name}'{meant}\n{}\n", terminal::fit_error(list))
}

fn usage() -> String {
    let mut text = String::from("Usage: systole COMMAND [ARGUMENT]...\n");
    for (task, names) in programs::EVERYDAY {
        text += &format!("{task}:\n");
        let commands = names.iter().filter_map(|name| programs::find(name));
        text.extend(commands.map(|it| format!("  {:<12}  {}\n", it.name, it.about)));
    }
    text += "Each has --help. 'systole --help-all' lists all others, such as web and demo.\n";
    fold::hanging(&text, terminal::columns(), |_| false)
}

/// Lists all programs with their summaries, Systole's own commands first.
fn overview() -> String {
    let line = |name: &str, about: &str| format!("  {name:<23}  {about}\n");
    let lines = |is_wanted: fn(&Program) -> bool| -> String {
        let wanted = programs::ALL.iter().filter(|program| is_wanted(program));
        wanted.map(|program| line(program.name, program.about)).collect()
    };
    let inner = programs::INNER.iter();
    let inner: String = inner.map(|(name, words, about)| line(&format!("{name}{words}"), about)).collect();
    format!(
        "Systole commands:\n\n{}\nHelp and shell integration:\n\n{inner}\nPacemaker's programs (also without \
         'systole'):\n\n{}\nResource agents (ocf:systole:NAME):\n\n{}\nInternal programs:\n\n{}",
        lines(|program| program.place.is_none() && program.command.is_some()),
        lines(|program| program.place.is_some_and(|place| place != programs::OCF)
            && program.name != "fence_lab"),
        lines(|program| program.place == Some(programs::OCF)),
        lines(|program| program.place.is_none() && program.command.is_none() || program.name == "fence_lab"),
    )
}
