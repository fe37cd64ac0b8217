// SPDX-License-Identifier: GPL-2.0-or-later
//! The command-line options, help and usage errors that all daemons share.

use crate::Environment;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, ArgMatches, Command};
use messages::core::Service;
use model::ExitCode;
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;

/// Parses a daemon's `own` options and the common ones, which update `environment`.
///
/// # Errors
///
/// The code to exit with, after printing a usage error, the help or the version.
pub fn command_line(
    service: Service,
    about: &'static str,
    own: impl IntoIterator<Item = Arg>,
    args: Vec<OsString>,
    environment: &mut Environment,
) -> Result<ArgMatches, ExitCode> {
    let program = service.program();
    let command = Command::new(program)
        .about(about)
        .version(environment.level.release())
        .disable_version_flag(true)
        .disable_help_flag(true)
        .args(own)
        .arg(
            Arg::new("logfile")
                .short('l')
                .long("logfile")
                .value_name("FILE")
                .value_parser(clap::value_parser!(PathBuf))
                .help("Send the log to this file"),
        )
        .arg(
            Arg::new("verbose")
                .short('V')
                .long("verbose")
                .action(ArgAction::Count)
                .help("Log debug messages"),
        )
        .arg(
            Arg::new("help")
                .short('?')
                .short_alias('h')
                .long("help")
                .action(ArgAction::Help)
                .help("Show this help and exit"),
        )
        .arg(
            Arg::new("version")
                .short('$')
                .long("version")
                .action(ArgAction::SetTrue)
                .help("Show the version and exit"),
        );
    let matches = command.try_get_matches_from(args).map_err(|error| {
        // If printing fails, the exit code must suffice.
        if error.use_stderr() {
            let _ = writeln!(io::stderr(), "{program}: {}", words(&error));
            return ExitCode::USAGE;
        }
        let _ = error.print();
        ExitCode::OK
    })?;
    if matches.get_flag("version") {
        // Ignore a closed stdout.
        let _ = writeln!(io::stdout(), "Pacemaker {}", environment.level.release());
        return Err(ExitCode::OK);
    }
    if matches.get_count("verbose") > 0 {
        environment.log.debug = true;
    }
    if let Some(file) = matches.get_one::<PathBuf>("logfile") {
        environment.log.file = Some(file.clone());
    }
    Ok(matches)
}

/// Formats a usage error as Pacemaker's programs do.
fn words(error: &clap::Error) -> String {
    let context = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.as_str(),
        _ => "",
    };
    let named = context(ContextKind::InvalidArg);
    // clap includes the value name, as in `--logfile <FILE>`.
    let option = named.split([' ', '=']).next().unwrap_or(named);
    match error.kind() {
        ErrorKind::UnknownArgument if named.starts_with('-') => format!("Unknown option {option}"),
        ErrorKind::UnknownArgument => format!("Unsupported extra command line parameters: {named}"),
        ErrorKind::InvalidValue if context(ContextKind::InvalidValue).is_empty() => {
            format!("Missing argument for {option}")
        }
        _ => {
            let text = error.render().to_string();
            let text = text.strip_prefix("error: ").unwrap_or(&text);
            text.split("\n\n").next().unwrap_or(text).to_owned()
        }
    }
}

/// If the first argument is `question`, prints the answer and returns the exit code. Front-ends query daemons in
/// this way for their `metadata`, and the controller for its `version`.
pub fn answer(args: &[OsString], question: &str, answer: impl FnOnce() -> String) -> Option<ExitCode> {
    if args.get(1)? != question {
        return None;
    }
    let mut out = io::stdout().lock();
    let written = out.write_all(answer().as_bytes()).and_then(|()| out.flush());
    Some(if written.is_ok() { ExitCode::OK } else { ExitCode::IOERR })
}

/// Defines an option that takes no value.
pub fn flag(short: char, long: &'static str, help: &'static str) -> Arg {
    Arg::new(long).short(short).long(long).action(ArgAction::SetTrue).help(help)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(words: &[&str]) -> Result<(ArgMatches, Environment), ExitCode> {
        let mut environment = Environment::load("pacemaker-attrd");
        let args =
            std::iter::once("pacemaker-attrd").chain(words.iter().copied()).map(OsString::from).collect();
        let own = [flag('s', "stand-alone", "Without a CIB")];
        let matches = command_line(Service::Attrd, "Keeps attributes", own, args, &mut environment)?;
        Ok((matches, environment))
    }

    #[test]
    fn common_options_go_into_the_environment() {
        let (matches, environment) = read(&["-V", "--logfile", "/tmp/x", "-s"]).unwrap();
        assert!(matches.get_flag("stand-alone") && environment.log.debug);
        assert_eq!(environment.log.file, Some(PathBuf::from("/tmp/x")));
    }

    #[test]
    fn questions_and_mistakes_end_it() {
        for (words, code) in [
            (["--version"], ExitCode::OK),
            (["--help"], ExitCode::OK),
            (["-?"], ExitCode::OK),
            (["--nonsense"], ExitCode::USAGE),
            (["-l"], ExitCode::USAGE),
            (["word"], ExitCode::USAGE),
        ] {
            assert_eq!(read(&words).err(), Some(code), "{words:?}");
        }
    }
}
