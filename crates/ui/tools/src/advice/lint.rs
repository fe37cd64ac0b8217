// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole lint`. The report itself is in [`reports::lint`].

use super::document;
use ::advice::lint::{self, Rule};
use reports::lint::Description;
use crate::command_line::{self, CommonOptions, Tool};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use output::{Output, style};
use std::ffi::OsString;
use std::io::{self, Read};
use std::path::PathBuf;

/// Find what is dangerous or doubtful in a configuration
///
/// Looks for settings that are valid and yet put data or service at risk: fencing that is off or cannot reach a node,
/// clones that restart what follows them, monitors that cannot work, constraints that contradict each other or were left
/// behind by a move, and more. Each finding has the id of its rule, the place, what may come of it, and how to mend it.
///
/// Where an agent is installed here, operations are compared with what its meta-data advise.
///
/// The configuration is a file, or what CIB_file or CIB_shadow name, or that of the cluster. Nothing is changed.
///
/// Exit codes: 0 if there is nothing, or notices only; 1 if the worst is a warning; 2 if something is dangerous; 64 for
/// wrong usage, 65 if the file cannot be read, 78 if the configuration is not valid (see 'systole validate').
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Check a file before it is loaded:

\tsystole lint new.xml

Check the cluster, but for two rules:

\tsystole lint --ignore SL022 --ignore ordered-not-colocated

What a rule is about:

\tsystole lint --explain SL005

All rules:

\tsystole lint --list")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Ignore a rule, by its id or name (may be given more than once, or with commas)
    #[arg(short = 'i', long, value_name = "RULE", value_delimiter = ',')]
    ignore: Vec<String>,
    /// Say what a rule is about, by its id or name, and exit
    #[arg(short = 'e', long, value_name = "RULE")]
    explain: Option<String>,
    /// List all rules and exit
    #[arg(short = 'l', long)]
    list: bool,
    /// Say only what was found, without consequences and remedies
    #[arg(short = 'q', long)]
    quiet: bool,
    /// The file (decompressed if its name ends in .bz2; "-" for stdin)
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
}

impl Tool for Options {
    const NAME: &'static str = "lint";
    const CALL: &'static str = "systole lint";
    const USAGE: &'static str = "[OPTION...] [FILE]";

    fn common(&self) -> &CommonOptions {
        &self.common
    }

    fn is_quiet(&self) -> bool {
        self.quiet
    }
}

/// The program.
pub fn main(args: Vec<OsString>) -> ExitCode {
    command_line::main(&args, |options, out| work(options, &mut io::stdin(), out))
}

/// Its definition, for the man page and completion.
pub fn command() -> clap::Command {
    command_line::documentation::<Options>()
}

fn work(options: &Options, stdin: &mut dyn Read, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let style = style(out, options.common.is_to_file());
    if options.list {
        for rule in lint::rules() {
            out.say(&Description { rule, brief: true, style })?;
        }
        return Ok(ExitCode::OK);
    }
    if let Some(name) = &options.explain {
        out.say(&Description { rule: known(name)?, brief: false, style })?;
        return Ok(ExitCode::OK);
    }
    for name in &options.ignore {
        known(name)?;
    }
    let document = document(options.file.as_deref(), stdin)?;
    reports::lint::report(&document, options.file.as_deref(), &options.ignore, style, out)
}

fn known(name: &str) -> Result<&'static Rule, Failure> {
    let unknown = || Failure::usage(format_args!("there is no rule '{name}' (--list shows those there are)"));
    lint::rule(name).ok_or_else(unknown)
}

