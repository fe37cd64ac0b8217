// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates man pages and shell completion from the tools' clap definitions.

use crate::programs::{self, Program};
use crate::{manual, pager};
use clap::{Arg, Command};
use clap_complete::Shell;
use diagnostics::names;
use model::ExitCode;
use output::terminal;
use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};

/// The name of the multi-call binary.
const ALL: &str = "systole";
const SHELLS: [&str; 5] = ["bash", "elvish", "fish", "powershell", "zsh"];

/// Runs `man [NAME]`: shows a man page, or lists the pages. Output is formatted on a terminal, and roff otherwise.
pub fn man(arguments: &[OsString]) -> ExitCode {
    let Some(name) = arguments.get(1) else {
        return print(pages().map(|page| page.to_owned() + "\n").collect::<String>().as_bytes());
    };
    let Some(command) = command_of(name) else { return unknown(name) };
    let source = match manual::source(command) {
        Ok(source) => source,
        Err(error) => {
            return terminal::exit_code_after_write(Err(error), ExitCode::OK, ALL, &mut io::stderr());
        }
    };
    if !io::stdout().is_terminal() {
        return print(source.as_bytes());
    }
    let text = manual::rendered(&source, terminal::columns(), terminal::has_colours());
    match pager::show(&text) {
        Ok(()) => ExitCode::OK,
        // No pager is available.
        Err(_) => print(text.as_bytes()),
    }
}

/// Runs `completion SHELL [NAME]`. The default is `systole` with all its subcommands.
pub fn completion(arguments: &[OsString]) -> ExitCode {
    let usage = |problem: &str| {
        // If stderr is closed, the exit code still reports the error.
        let _ = writeln!(
            io::stderr(),
            "systole: {problem}\nUsage: systole completion {} [NAME]",
            SHELLS.join("|")
        );
        ExitCode::USAGE
    };
    let Some(shell) = arguments.get(1) else { return usage("missing SHELL argument") };
    let Some(shell) = shell.to_str().and_then(|shell| shell.parse::<Shell>().ok()) else {
        return usage(&format!("unsupported shell '{}'", shell.display()));
    };
    let name = arguments.get(2).cloned().unwrap_or_else(|| ALL.into());
    let command = if name == ALL { Some(all_commands()) } else { command_of(&name) };
    let Some(mut command) = command else { return unknown(&name) };
    let mut script = Vec::new();
    let program = command.get_name().to_owned();
    clap_complete::generate(shell, &mut command, program, &mut script);
    print(&script)
}

/// Returns the names of all man pages.
fn pages() -> impl Iterator<Item = &'static str> {
    let documented = programs::ALL.iter().filter(|program| program.command.is_some());
    documented.map(|program| program.page).chain([ALL])
}

fn command_of(name: &OsString) -> Option<Command> {
    let name = name.to_str()?;
    if name == ALL {
        let about = "High-availability cluster stack (multi-call binary)";
        let usage = "systole NAME [ARGUMENT]...";
        return Some(
            Command::new(ALL)
                .about(about)
                .override_usage(usage)
                .after_help(format!("Programs:\n\n{}", crate::overview())),
        );
    }
    let program =
        programs::find(name).or_else(|| programs::ALL.iter().find(|program| program.page == name))?;
    program.command.map(|command| command().name(program.page))
}

/// `systole` with the name of each program as a subcommand, and the options of each below it.
fn all_commands() -> Command {
    let program = |program: &Program| {
        let command = program.command.map_or_else(|| Command::new(program.name), |command| command());
        command.name(program.name).about(program.about)
    };
    let inner = |(name, about): (&'static str, &'static str)| {
        let command = Command::new(name).about(about);
        let shell = || Arg::new("shell").value_parser(SHELLS);
        let page = || Arg::new("name").value_parser(pages().collect::<Vec<&str>>());
        match name {
            "man" => command.arg(page()),
            "completion" => command.arg(shell()).arg(page()),
            _ => command,
        }
    };
    let inner = programs::INNER.iter().map(|(name, _, about)| (*name, *about)).map(inner);
    // Only the executor runs the agents.
    let typed = programs::ALL.iter().filter(|program| program.place != Some(programs::OCF));
    Command::new(ALL).disable_help_subcommand(true).subcommands(typed.map(program).chain(inner))
}

fn unknown(name: &OsString) -> ExitCode {
    let name = name.to_string_lossy();
    let known: Vec<&str> = programs::ALL.iter().map(|program| program.name).chain(pages()).collect();
    let meant = names::suggestion(&name, &known).map(|meant| format!(": {meant}")).unwrap_or_default();
    // If stderr is closed, the exit code still reports the error.
    let _ = writeln!(io::stderr(), "systole: no man page for '{name}'{meant} (run 'systole man' for a list)");
    ExitCode::NOSUCH
}

/// Writes to stdout, and maps a write error to an exit code.
pub fn print(text: &[u8]) -> ExitCode {
    terminal::with_stdout(|out| {
        let written = out.write_all(text).and_then(|()| out.flush());
        terminal::exit_code_after_write(written, ExitCode::OK, ALL, &mut io::stderr())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn script(shell: Shell, mut command: Command) -> String {
        let (mut script, name) = (Vec::new(), command.get_name().to_owned());
        clap_complete::generate(shell, &mut command, name, &mut script);
        String::from_utf8(script).unwrap()
    }

    #[test]
    fn every_documented_tool_has_a_page_and_completion() {
        for program in programs::ALL.iter().filter_map(|program| Some((program.name, program.command?))) {
            let (name, command) = program;
            assert_eq!(command().get_name(), name);
            command().debug_assert();
            let page = manual::source(command()).unwrap();
            let written = |argument: &clap::Arg| {
                let long = argument.get_long().map(|long| format!("--{long}"));
                long.or_else(|| argument.get_short().map(|short| format!("-{short}")))
            };
            // Some tools have no options.
            let option = command().get_arguments().filter(|it| !it.is_hide_set()).find_map(written);
            let option = option.as_deref().unwrap_or(name);
            assert!(page.contains(&option.replace('-', "\\-")) && page.contains(name), "{name}: {page}");
            let read = manual::rendered(&page, 72, false);
            let is_source = ["\\-", "\\f", "\\("].iter().any(|mark| read.contains(mark));
            assert!(read.contains(option) && !is_source, "{name}: {read}");
            assert!(script(Shell::Bash, command()).contains(option), "{name}");
        }
    }

    #[test]
    fn systole_completes_everything_that_it_calls() {
        all_commands().debug_assert();
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let script = script(shell, all_commands());
            for word in ["explain", "crm_mon", "pacemaker-based", "completion", "group-by-node"] {
                assert!(script.contains(word), "{shell}: {word}");
            }
        }
    }
}
